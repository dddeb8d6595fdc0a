//! The survey: a tree of files → the roots that reach a cluster, who deploys them, the incidents that stand in Git.
//!
//! Clusters are found from blobs that name the kind and followed upward through `resources`, `components` and `bases`
//! (`graph`); Flux Kustomizations and Argo CD Applications of the same tree say which of those kustomizations are
//! deployed, and whether they mean this repository (`flux`, `argo` → `deploy_source` → `owners`); `roots` puts both together. [`closure()`] is the way back down: every file
//! a build of a root reads. Must never guess a path that a controller makes up at run time.
//!
//! `hierarchy` renders the controllers' objects for each site. `unmanaged` and `helm` find the clusters outside all roots.

use memchr::memmem;

use crate::kustomize::files::{Entry, Files};
use crate::model::finding::Finding;
use crate::model::path::RepoPath;

mod application_set;
pub(crate) mod argo;
mod closure;
mod config_objects;
mod created;
mod deploy_source;
mod documents;
mod flux;
mod graph;
mod helm;
mod hierarchy;
mod incident;
mod inventory;
pub mod kustomization;
mod manifest_file;
mod owners;
mod patch;
mod plain;
mod rendering;
mod resolve;
mod root;
mod roots;
mod scan;
mod secret;
mod site;
mod source_ignore;
mod unmanaged;
mod variables;

#[cfg(test)]
mod tests;

pub use argo::sources as argo_sources;
pub use closure::closure;
pub use created::CreatedKustomization;
pub use incident::{IncidentFile, incidents};
pub use inventory::{Installation, Inventory};
pub use resolve::{PathKind, Resolved, read, resolve};
pub use root::{Controller, Owner, Root, Transform, TransformEffect};
pub use roots::SurveyedTree;
pub use secret::{Sealing, SealingController, SecretForm, SecretLookup, SecretSource, SecretSources, SecretTree};
pub use site::Site;
pub use unmanaged::{ClusterOrigin, UnmanagedCluster};

/// What a tree holds for leeward.
#[derive(Debug, Clone, PartialEq)]
pub struct Survey {
    /// The roots that can reach a cluster, sorted by path.
    pub roots: Vec<Root>,
    /// What the approver has to know about how they were found.
    pub findings: Vec<Finding>,
    /// The incidents whose overlays stand in the tree.
    pub incidents: Vec<IncidentFile>,
}

/// Returns whether a manifest in a tree has a text in it.
///
/// # Errors
/// Fails when a file cannot be read.
pub fn mentions(files: &dyn Files, paths: &[(String, Entry)], text: &str) -> anyhow::Result<bool> {
    let finder = memmem::Finder::new(text);
    for (path, _) in paths.iter().filter(|(path, entry)| matches!(entry, Entry::File { .. }) && scan::is_yaml(path)) {
        if finder.find(&files.read(path)?).is_some() {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Surveys a tree; `paths` lists every file, link and submodule in it, `remotes` the addresses of its repository.
///
/// # Errors
/// Fails when a file cannot be read.
pub fn survey(files: &dyn Files, paths: &[(String, Entry)], remotes: &[String]) -> anyhow::Result<Survey> {
    SurveyedTree::read(files, paths, remotes)?.survey()
}

/// Returns every root of a tree that a controller's object names or that reaches a cluster, sorted by path.
///
/// # Errors
/// Fails when a file cannot be read.
pub fn deployed(files: &dyn Files, paths: &[(String, Entry)], remotes: &[String]) -> anyhow::Result<Vec<Root>> {
    SurveyedTree::read(files, paths, remotes)?.deployed()
}

/// Returns the root at a path that a person or an incident names, with those who deploy it.
///
/// # Errors
/// Refuses a path that is not a folder, a folder with two kustomization files, and one without a kustomization or cluster.
pub fn named_root(
    files: &dyn Files,
    paths: &[(String, Entry)],
    remotes: &[String],
    path: &RepoPath,
) -> anyhow::Result<Root> {
    SurveyedTree::read(files, paths, remotes)?.named_root(path)
}
