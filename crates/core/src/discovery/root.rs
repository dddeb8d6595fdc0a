//! What the survey hands on: roots, and who deploys them.

use std::fmt;

use super::flux::is_given;
use super::{argo, plain};
use crate::failure::{Failure, refused};
use crate::kustomize::is_remote;
use crate::kustomize::restrict::Restrictor;
use crate::model::path::RepoPath;
use crate::model::substitution::Substitution;

/// What applies Git to the cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Controller {
    Flux,
    ArgoCd,
}

impl fmt::Display for Controller {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Flux => "Flux",
            Self::ArgoCd => "Argo CD",
        })
    }
}

/// The object that makes a controller deploy a root.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Owner {
    pub controller: Controller,
    /// `Kustomization flux-system/pxc`, `Application argocd/pxc`.
    pub object: String,
    pub file: RepoPath,
    /// The whole object as Git has it.
    pub manifest: serde_json::Value,
    /// Flux: `spec.targetNamespace`, which overrides every namespace of the build. Argo CD:
    /// `spec.destination.namespace`, which only fills missing ones.
    pub namespace: Option<String>,
    /// What Flux' `spec.postBuild` substitutes, where it is set.
    pub substitutes: Option<Substitution>,
    /// What the controller does to the objects after the build.
    pub transforms: Vec<Transform>,
    /// What keeps the controller from applying a merged change by itself: `spec.suspend: true`, no automated sync.
    pub suspended: Option<String>,
}

impl Owner {
    /// Returns whether two are the same object of a controller, whatever it says.
    pub fn is_same(&self, other: &Self) -> bool {
        (&self.object, self.controller) == (&other.object, other.controller)
    }
}

/// One thing the controller does to the objects after the build.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Transform {
    /// The field of the owner that asks for it: `spec.patches[0]`.
    pub field: String,
    pub effect: TransformEffect,
}

/// What a transform can do to a recovery.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum TransformEffect {
    /// It can change, drop or keep unapplied the backup block of a cluster.
    BackupBlock,
    /// It can rename clusters or Secrets.
    Names,
    Other,
}

/// A kustomization that is deployed by itself, or a folder of plain manifests in its place.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Root {
    pub path: RepoPath,
    /// Its kustomization file; `None` for a folder of plain manifests.
    pub kustomization: Option<RepoPath>,
    /// Who deploys it, as far as the tree tells.
    pub owner: Option<Owner>,
    /// Further objects that deploy the same folder.
    pub other_owners: Vec<Owner>,
    /// What its build may read.
    pub restrictor: Restrictor,
    /// For plain folders: what the controller applies there today, files and folders with a kustomization of their own.
    pub manifests: Vec<RepoPath>,
    /// Those of `manifests` that contain a cluster.
    pub cluster_manifests: Vec<RepoPath>,
    /// For plain folders with an unknown controller: further manifests that only some controllers apply.
    pub possible_manifests: Vec<RepoPath>,
    /// The field that makes Argo CD apply them as they are, also beside a kustomization: `spec.source.directory`.
    pub fixed_by: Option<String>,
    /// Why the controller may apply other files than `manifests`, as a sentence.
    pub manifests_unsure: Option<String>,
}

impl Root {
    /// Returns a root that nobody owns so far.
    pub(super) fn new(path: RepoPath, kustomization: Option<RepoPath>) -> Self {
        Self { path, kustomization, ..Self::default() }
    }

    pub(super) fn adopt(&mut self, owner: Owner) {
        if owner.controller == Controller::Flux {
            self.restrictor = Restrictor::None;
        }
        if self.owner.is_none() {
            self.owner = Some(owner);
        } else if !self.owners().any(|known| *known == owner) {
            self.other_owners.push(owner);
        }
    }

    pub fn owners(&self) -> impl Iterator<Item = &Owner> {
        self.owner.iter().chain(&self.other_owners)
    }

    /// Returns paths below the root as entries of `resources`.
    pub fn to_resource_entries(&self, paths: &[RepoPath]) -> Vec<String> {
        let relative = paths.iter().filter_map(|path| path.below(&self.path));
        // kustomize would try to fetch a name such as `db@eu.yaml`.
        relative.map(|path| if is_remote(path) { format!("./{path}") } else { path.to_owned() }).collect()
    }

    /// Returns the JSON manifests, which Argo CD applies from a plain folder and Flux does not.
    pub fn find_json_manifests(&self) -> impl Iterator<Item = &RepoPath> {
        self.manifests.iter().filter(|file| plain::extension(file.as_str()) == "json")
    }

    /// Returns an Application whose `kustomize` settings make Argo CD fail on a folder without a kustomization.
    pub fn find_owner_requiring_kustomization(&self) -> Option<&Owner> {
        self.owners().find(|owner| {
            argo::sources(&owner.manifest["spec"]).iter().any(|(_, source)| is_given(&source["kustomize"]))
        })
    }

    /// Returns why leeward cannot create a kustomization in this plain folder, and what would settle it.
    pub fn conversion_refusal(&self) -> Option<Failure> {
        if let (Some(field), Some(owner)) = (&self.fixed_by, &self.owner) {
            let fact = format!(
                "Argo CD applies the files in `{}` as they are, because of `{field}` in `{}`: a kustomization there has no effect",
                self.path, owner.file
            );
            // Without the field, Argo CD reads the top of the folder alone, and deletes what it no longer finds.
            let below = self.to_resource_entries(&self.manifests);
            let says = match self.manifests_unsure {
                Some(_) => "lists all that is applied from there today".to_owned(),
                None => format!("says only `resources: {}`", serde_json::json!(below)),
            };
            return Some(refused(fact).hint(format!(
                "in one commit, remove `{field}` from {} and write a kustomization.yaml in `{}` that {says}",
                owner.file, self.path
            )));
        }

        let reason = self.manifests_unsure.as_ref()?;
        let folder = &self.path;
        let candidates = self.to_resource_entries(&[&self.manifests[..], &self.possible_manifests[..]].concat());
        Some(refused(format!("cannot tell what is applied from `{folder}` today: {reason}")).hint(format!(
            "commit a kustomization.yaml in `{folder}` that lists exactly what is deployed from there; \
             the candidates are `resources: {}`",
            serde_json::json!(candidates)
        )))
    }

    /// Returns why the root cannot get an overlay as it is: it has no kustomization.
    pub fn refusal(&self) -> Option<Failure> {
        if self.kustomization.is_some() {
            return None;
        }
        if let Some(refusal) = self.conversion_refusal() {
            return Some(refusal);
        }

        let fact = match &self.owner {
            Some(owner) => format!(
                "`{}` has no kustomization: {} `{}` applies its manifests as they are",
                self.path, owner.controller, owner.object
            ),
            None => format!(
                "`{}` has no kustomization, and no Flux or Argo CD object in the repository deploys it",
                self.path
            ),
        };
        Some(refused(fact).hint("--create-kustomization"))
    }
}
