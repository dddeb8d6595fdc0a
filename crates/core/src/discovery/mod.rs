//! Finds the database clusters in a Git tree and works out how they are deployed.
//!
//! - A *root* is a folder that is deployed as a unit: a kustomization, or a folder of plain manifests.
//! - An *owner* is the Flux Kustomization or Argo CD Application that deploys a root.
//! - A *site* is the Kubernetes cluster that a root is deployed to.
//!
//! `scan` finds the cluster manifests, `graph` the kustomizations that include them, and `owners` the folders that are
//! deployed. `root_selection` combines the three. A path that a controller generates at run time is never guessed.
//! `unmanaged` and `helm` find the clusters outside all roots.

use memchr::memmem;

use crate::kustomize::files::{Entry, Files};
use crate::model::finding::Finding;
use crate::model::path::RepoPath;

mod application_set;
pub(crate) mod argo;
mod build_inputs;
mod config_objects;
mod created;
mod deploy_source;
mod deployment;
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
mod plain;
mod rendering;
mod resolve;
mod root;
mod root_selection;
mod scan;
mod secret;
mod site;
mod source_ignore;
mod transform_effect;
mod tree;
mod unmanaged;
mod variables;

#[cfg(test)]
mod tests;

pub use argo::sources as argo_sources;
pub use build_inputs::closure;
pub use created::CreatedKustomization;
pub use incident::{IncidentFile, incidents};
pub use inventory::{Installation, Inventory};
pub use resolve::{PathKind, Resolved, read, resolve};
pub use root::{Controller, Owner, Root, Transform, TransformEffect};
pub use secret::{Sealing, SealingController, SecretForm, SecretLookup, SecretSource, SecretSources, SecretTree};
pub use site::Site;
pub use tree::SurveyedTree;
pub use unmanaged::{ClusterOrigin, UnmanagedCluster};

/// The roots and incidents found in a tree.
#[derive(Debug, Clone, PartialEq)]
// RENAME: RepoDiscovery
pub struct Survey {
    /// The roots that contain a cluster, sorted by path.
    pub roots: Vec<Root>,
    /// Assumptions and warnings for the reviewer of a change.
    pub findings: Vec<Finding>,
    /// The incidents recorded in the tree.
    pub incidents: Vec<IncidentFile>,
}

/// Returns whether any YAML or JSON file contains `text`.
///
/// # Errors
/// Fails when a file cannot be read.
// RENAME: any_manifest_contains
pub fn mentions(files: &dyn Files, paths: &[(String, Entry)], text: &str) -> anyhow::Result<bool> {
    let finder = memmem::Finder::new(text);
    for (path, _) in paths.iter().filter(|(path, entry)| matches!(entry, Entry::File { .. }) && scan::is_yaml(path)) {
        if finder.find(&files.read(path)?).is_some() {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Finds the roots and incidents of a tree. `paths` lists its files, links and submodules, and `remotes` its Git URLs.
///
/// # Errors
/// Fails when a file cannot be read.
// RENAME: discover
pub fn survey(files: &dyn Files, paths: &[(String, Entry)], remotes: &[String]) -> anyhow::Result<Survey> {
    SurveyedTree::read(files, paths, remotes)?.survey()
}

/// Returns every root that a controller deploys or that contains a cluster, sorted by path.
///
/// # Errors
/// Fails when a file cannot be read.
// RENAME: find_deployed_roots
pub fn deployed(files: &dyn Files, paths: &[(String, Entry)], remotes: &[String]) -> anyhow::Result<Vec<Root>> {
    SurveyedTree::read(files, paths, remotes)?.deployed()
}

/// Returns the root at `path`, with its owners.
///
/// # Errors
/// Fails if `path` is not a folder, has two kustomization files, or has neither a kustomization nor a cluster.
// RENAME: find_root_at
pub fn named_root(
    files: &dyn Files,
    paths: &[(String, Entry)],
    remotes: &[String],
    path: &RepoPath,
) -> anyhow::Result<Root> {
    SurveyedTree::read(files, paths, remotes)?.named_root(path)
}
