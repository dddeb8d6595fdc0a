//! Finds the database clusters in a Git tree and works out how they are deployed.
//!
//! - A *root* is a folder that is deployed as a unit: a kustomization, or a folder of plain
//!   manifests.
//! - An *owner* is the Flux Kustomization or Argo CD Application that deploys a root.
//! - A *sync* is one owner applying one folder.
//! - A *site* is the Kubernetes cluster that a root is deployed to.
//!
//! `scan` finds the cluster manifests, `graph` the kustomizations that include them, and `owners`
//! the folders that are deployed. `root_selection` combines the three, and `build_settings` reads
//! how an owner builds its folder. A path that depends on live data is never guessed.
//! `unmanaged_search` and `helm` find the clusters outside all roots, and `gaps` the broken files
//! that may hide one.
//! `remote` brings in remote bases.
//! `classify` decides what a file is, `script` what scripts deploy, and `usage` what is in use.

use leeward_kustomize::files::{Entry, Files};
use memchr::memmem;

mod advice;
mod application_set;
pub(crate) mod argo;
mod artifact;
mod build_inputs;
pub(crate) mod build_settings;
mod chart_inputs;
mod classify;
mod config_objects;
mod created;
mod deploy_source;
mod deployers;
mod documents;
mod file_filter;
mod flux;
mod folder_sync;
mod former_root;
mod gaps;
mod graph;
mod helm;
mod hierarchy;
mod ignored_fields;
mod incident;
mod inventory;
pub mod kustomization;
pub(crate) mod live_owner;
mod manifest_file;
mod owner_search;
mod owners;
mod parents;
mod plain;
mod read_error;
pub mod remote;
mod remote_clusters;
mod rendering;
mod resolve;
mod restores;
mod root;
mod root_selection;
mod scan;
mod script;
mod secret;
mod site;
mod source_ignore;
mod tree;
mod unmanaged;
mod unmanaged_search;
mod unowned_file;
mod usage;
mod variables;

#[cfg(test)]
mod tests;

pub use application_set::{LiveApplications, UnsettledSet};
pub use build_inputs::{FOLDER_FIELDS, list_build_inputs, list_local_inputs};
pub use build_settings::{BuildSettings, PreparedBuild};
pub use classify::Tool;
pub use created::CreatedKustomization;
pub use deployers::{Deployers, SiteOwner, Stranding};
pub use former_root::FormerRoot;
pub(crate) use gaps::Gaps;
pub use incident::{IncidentFile, find_incident_files, follow_moved_root};
pub use inventory::{Installation, Inventory};
pub use read_error::UnreadableFile;
pub use resolve::{PathKind, read_build_input, resolve};
pub use root::{Controller, Owner, Root};
pub(crate) use root::{Transform, TransformEffect};
pub(crate) use root_selection::RepoDiscovery;
pub use scan::has_yaml_or_json_name;
pub(crate) use secret::{Sealing, SecretForm, SecretSource};
pub use secret::{SecretLookup, SecretSources, SecretTree};
pub use site::Site;
pub(crate) use site::deploys_remotely;
pub use tree::IndexedTree;
pub use unmanaged::{ClusterOrigin, UnmanagedCluster};
pub use unowned_file::UnownedFile;

/// Returns whether any YAML or JSON file contains `text`.
///
/// # Errors
/// Fails when a file cannot be read.
pub fn any_manifest_contains(
    files: &dyn Files,
    paths: &[(String, Entry)],
    text: &str,
) -> anyhow::Result<bool> {
    let finder = memmem::Finder::new(text);
    for (path, _) in paths
        .iter()
        .filter(|(path, entry)| matches!(entry, Entry::File { .. }) && has_yaml_or_json_name(path))
    {
        if finder.find(&files.read(path)?).is_some() {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Finds the roots and incidents of a tree. `paths` lists its files, links and submodules, and
/// `remotes` its Git URLs.
///
/// # Errors
/// Fails when a file cannot be read.
pub fn discover(
    files: &dyn Files,
    paths: &[(String, Entry)],
    remotes: &[String],
) -> anyhow::Result<RepoDiscovery> {
    IndexedTree::read(files, paths, remotes)?.discover()
}
