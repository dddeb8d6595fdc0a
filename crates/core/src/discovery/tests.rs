//! The fixtures for tests of discovery: small in-memory repositories, and Flux and Argo CD objects.
//!
//! A root is a folder that is deployed as a unit, and its owner is the object that deploys it.

mod build_inputs;
mod deployers;
mod live_applications;
mod owners;
mod plain_folders;
mod roots;
mod secrets;
mod sources;
mod unreadable;

use std::collections::BTreeMap;
use std::sync::Arc;

use leeward_kustomize::files::{Memory, ReadError};
use leeward_kustomize::restrict::Restrictor;

use super::*;
use crate::failure::{FailureKind, hint_of, kind_of};
use crate::model::path::RepoPath;

const CLUSTER: &str =
    "apiVersion: pxc.percona.com/v1\nkind: PerconaXtraDBCluster\nmetadata: {name: cluster1}\n";

/// A URL for the remote of a [`TestRepo`].
const THIS_REPO: &str = "https://github.com/shop/gitops.git";

/// A tree in memory with symbolic links and submodules.
#[derive(Default)]
struct TestRepo {
    files: Memory,
    links: BTreeMap<String, Entry>,
    /// The addresses of the repository.
    remotes: Vec<String>,
}

impl Files for TestRepo {
    fn entry(&self, path: &str) -> Result<Option<Entry>, ReadError> {
        let is_in_submodule = |(submodule, entry): (&String, &Entry)| {
            *entry == Entry::Submodule && path.starts_with(&format!("{submodule}/"))
        };
        match self.links.get(path) {
            Some(link) => Ok(Some(link.clone())),
            None if self.links.iter().any(is_in_submodule) => Err(ReadError {
                path: path.to_owned(),
                reason: "in a submodule".to_owned(),
            }),
            None => self.files.entry(path),
        }
    }

    fn read(&self, path: &str) -> Result<Arc<[u8]>, ReadError> {
        self.files.read(path)
    }

    fn list(&self, path: &str) -> Result<Vec<(String, Entry)>, ReadError> {
        self.files.list(path)
    }
}

impl TestRepo {
    fn new(files: &[(&str, &str)]) -> Self {
        let files = files
            .iter()
            .map(|(path, text)| ((*path).to_owned(), text.as_bytes().to_vec()));
        Self {
            files: Memory(files.collect()),
            ..Self::default()
        }
    }

    fn with_link(mut self, path: &str, target: &str) -> Self {
        self.links.insert(
            path.to_owned(),
            Entry::Link {
                target: target.to_owned(),
            },
        );
        self
    }

    /// Adds or replaces a file.
    fn write(&mut self, path: &str, bytes: Vec<u8>) {
        self.files.0.insert(path.to_owned(), bytes);
    }

    /// Adds a Git remote.
    fn with_remote(mut self, address: &str) -> Self {
        self.remotes.push(address.to_owned());
        self
    }

    fn paths(&self) -> Vec<(String, Entry)> {
        let files = self
            .files
            .0
            .keys()
            .map(|path| (path.clone(), Entry::File { id: None }));
        files.chain(self.links.clone()).collect()
    }

    fn discover(&self) -> RepoDiscovery {
        discover(self, &self.paths(), &self.remotes).unwrap()
    }

    fn root_at(&self, root: &str) -> Result<Root, anyhow::Error> {
        IndexedTree::read(self, &self.paths(), &self.remotes)?.root_at(&path(root))
    }

    /// Returns the build inputs of `root`, separated by spaces.
    fn build_inputs(&self, root: &str) -> String {
        let needed = list_build_inputs(self, &path(root)).unwrap();
        needed
            .iter()
            .map(RepoPath::as_str)
            .collect::<Vec<_>>()
            .join(" ")
    }

    /// Returns the message with which listing the build inputs of `root` is refused.
    fn build_inputs_error(&self, root: &str) -> String {
        let error = list_build_inputs(self, &path(root)).unwrap_err();
        assert_eq!(kind_of(&error), FailureKind::Refused, "{error:#}");
        format!("{error:#}")
    }
}

fn path(text: &str) -> RepoPath {
    RepoPath::parse(text).unwrap()
}

/// Returns the paths of the roots, separated by spaces. Roots without a kustomization are in
/// brackets.
fn root_paths(discovery: &RepoDiscovery) -> String {
    let name = |root: &Root| match root.kustomization {
        Some(_) => root.path.to_string(),
        None => format!("[{}]", root.path),
    };
    discovery
        .roots
        .iter()
        .map(name)
        .collect::<Vec<_>>()
        .join(" ")
}

/// Returns the paths of the roots without an owner.
fn unowned_root_paths(discovery: &RepoDiscovery) -> String {
    let roots = discovery.roots.iter().filter(|root| root.owner.is_none());
    roots
        .map(|root| root.path.to_string())
        .collect::<Vec<_>>()
        .join(" ")
}

/// Returns the message of the finding with this id.
fn finding_message<'a>(discovery: &'a RepoDiscovery, id: &str) -> &'a str {
    let finding = discovery.findings.iter().find(|finding| finding.id == id);
    &finding
        .unwrap_or_else(|| panic!("no `{id}` in {:?}", discovery.findings))
        .message
}

fn finding_ids(discovery: &RepoDiscovery) -> Vec<&'static str> {
    discovery
        .findings
        .iter()
        .map(|finding| finding.id)
        .collect()
}

/// A Flux Kustomization that deploys `folder` of this repository.
fn flux(name: &str, folder: &str) -> String {
    flux_with_spec(name, folder, "")
}

/// Like [`flux`], with further YAML lines in `spec`, each indented by two spaces.
fn flux_with_spec(name: &str, folder: &str, extra_spec: &str) -> String {
    format!(
        "apiVersion: kustomize.toolkit.fluxcd.io/v1\nkind: Kustomization\nmetadata: {{name: {name}, namespace: \
         flux-system}}\nspec:\n  path: {folder}\n  sourceRef: {{kind: GitRepository, name: flux-system}}\n{extra_spec}"
    )
}

/// An Argo CD Application with `source` fields.
fn argo(name: &str, source: &str) -> String {
    format!(
        "apiVersion: argoproj.io/v1alpha1\nkind: Application\nmetadata: {{name: {name}, namespace: argocd}}\nspec:\n  \
         destination: {{namespace: pxc}}\n  syncPolicy: {{automated: {{}}}}\n  source: {source}\n"
    )
}
