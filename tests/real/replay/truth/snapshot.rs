//! One commit, and what a single owner deploys from it.

use std::collections::BTreeMap;
use std::rc::Rc;

use serde_json::Value;

use super::application_set::Expander;
use super::builder::{Build, Builder};
use super::declarations::{Declarations, OwnerKind, owner_kind};
use super::deployment::{Deployment, Recipe};
use super::inputs::{InputFinder, Inputs};
use super::repository::Repository;
use super::tree::{File, Tree, has_extension};
use super::{application, flux};
use crate::replay::object::ObjectId;

/// A file without one of these has no owner, source or bootstrap settings, and need not be parsed.
const DECLARATION_MARKS: [&str; 5] = [
    "kustomize.toolkit.fluxcd.io/v",
    "argoproj.io/v",
    "GitRepository",
    "ArtifactGenerator",
    "FluxInstance",
];

pub(super) struct Snapshot<'a> {
    pub(super) repository: &'a Repository,
    pub(super) commit: String,
    pub(super) tree: Tree,
    /// The documents, as written, of each file that may have an owner or a source.
    pub(super) written: BTreeMap<String, Rc<Vec<Value>>>,
    builder: &'a Builder<'a>,
    expander: &'a Expander<'a>,
}

impl<'a> Snapshot<'a> {
    pub(super) fn read(
        repository: &'a Repository,
        builder: &'a Builder<'a>,
        expander: &'a Expander<'a>,
        commit: &str,
    ) -> Self {
        let tree = repository.tree(commit);
        let may_declare = |file: &File| {
            let content = repository.text(file);
            DECLARATION_MARKS.iter().any(|mark| content.contains(mark))
        };
        let written = tree
            .files
            .iter()
            .filter(|(path, file)| has_extension(path, &["yaml", "yml"]) && may_declare(file))
            .map(|(path, file)| (path.clone(), repository.documents(file)))
            .collect();

        Self {
            repository,
            commit: commit.to_owned(),
            tree,
            written,
            builder,
            expander,
        }
    }

    pub(super) fn written_objects(&self) -> impl Iterator<Item = &Value> {
        self.written.values().flat_map(|objects| objects.iter())
    }

    pub(super) fn build(&self, deployment: &Deployment) -> Rc<Build> {
        self.builder.build(self.repository, deployment)
    }

    /// Returns what an owner deploys from this repository.
    pub(super) fn deployments(&self, site: &Declarations, owner: &Value) -> Vec<Deployment> {
        match owner_kind(owner) {
            Some(OwnerKind::Kustomization) => Vec::from_iter(flux::deployment(self, site, owner)),
            Some(OwnerKind::Application) => application::deployments(self, owner),
            Some(OwnerKind::ApplicationSet) => self.generated_deployments(site, owner),
            None => Vec::new(),
        }
    }

    /// Describes the build of a file, or of a folder that no owner deploys.
    pub(super) fn plain_deployment(&self, path: &str) -> Deployment {
        let mut finder = InputFinder::new(self.repository, &self.tree);
        let recipe = if self.tree.kustomization(path).is_some() {
            finder.add_kustomization(path);
            Recipe::Kustomize(Value::Null)
        } else {
            finder.add_file(path);
            Recipe::Manifests
        };
        Deployment::new(String::new(), path, finder.finish(), recipe)
    }

    fn generated_deployments(&self, site: &Declarations, set: &Value) -> Vec<Deployment> {
        let owner = ObjectId::of(set).to_string();
        let applications = self.expander.applications(self, site, set);
        let applications = applications.unwrap_or_else(|error| {
            println!("    {owner} is not followed: {error}");
            Vec::new()
        });

        let mut deployments: Vec<Deployment> = applications
            .iter()
            .flat_map(|generated| application::deployments(self, generated))
            .collect();
        // The controller adds the finalizer, unless the policy says otherwise.
        for deployment in &mut deployments {
            deployment.deletes_with_owner |=
                set["spec"]["syncPolicy"]["preserveResourcesOnDeletion"] != true;
        }

        // Generated Applications are not in Git, so a preview may show them or not.
        deployments.push(Deployment {
            is_certain: false,
            ..Deployment::new(
                owner,
                "",
                Inputs::default(),
                Recipe::Generated(applications),
            )
        });
        deployments
    }
}
