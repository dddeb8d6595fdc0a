//! The cluster and folders that an owner (a Kustomization or Application) deploys.
//!
//! A repository can hold owners with the same name for several clusters. Two owners count as
//! different only if both specify a setting and the values disagree.

use std::collections::BTreeMap;

use serde_json::Value;

use crate::model::argo::{ARGO_GROUP, Application, LOCAL_DESTINATION};
use crate::model::flux::{FLUX_GROUP, FluxObject};
use crate::model::object::Object;
use crate::model::path::RepoPath;

/// The settings that identify a target cluster, by field name. Empty if the cluster is unknown.
type ClusterSettings = BTreeMap<&'static str, Value>;

/// The target cluster and source folders of an owner.
#[derive(Debug, Clone, Default, PartialEq)]
pub(crate) struct DeployTarget {
    cluster: ClusterSettings,
    /// The folders before the change. Empty if unknown.
    base_folders: Vec<RepoPath>,
    /// The folders after the change.
    head_folders: Vec<RepoPath>,
}

impl DeployTarget {
    /// Reads the target cluster. The folders stay unknown until `set_folders` is called.
    pub(crate) fn from_owner(owner: &Value) -> Self {
        Self {
            cluster: target_cluster(owner),
            ..Self::default()
        }
    }

    /// Reads the folders from the owner's manifests before and after the change.
    pub(crate) fn set_folders(&mut self, before: Option<&Value>, after: Option<&Value>) {
        self.base_folders = before.map_or_default(source_folders);
        self.head_folders = after.map_or_default(source_folders);
    }

    /// Returns whether the owner deploys the root before the change, but not after it.
    pub(crate) fn is_leaving(&self) -> bool {
        !self.base_folders.is_empty() && self.head_folders.is_empty()
    }

    /// Returns whether two owners certainly deploy to different clusters. An owner's name is unique
    /// within a cluster, so the same name with different folders also implies two clusters.
    pub(crate) fn is_other_cluster(&self, other: &Self, same_owner_name: bool) -> bool {
        let folders_differ = are_disjoint(&self.base_folders, &other.base_folders)
            || are_disjoint(&self.head_folders, &other.head_folders);
        clusters_differ(&self.cluster, &other.cluster) || (same_owner_name && folders_differ)
    }
}

fn clusters_differ(first: &ClusterSettings, second: &ClusterSettings) -> bool {
    first
        .iter()
        .any(|(name, value)| second.get(name).is_some_and(|second| second != value))
}

/// Returns whether a `live` owner only shares its name with the one in Git: its folders or target
/// cluster differ.
pub(crate) fn is_different_owner(base: &Value, live: &Value) -> bool {
    are_disjoint(&source_folders(base), &source_folders(live))
        || clusters_differ(&target_cluster(base), &target_cluster(live))
}

/// Returns whether both lists are non-empty and have no folder in common.
fn are_disjoint(first: &[RepoPath], second: &[RepoPath]) -> bool {
    !first.is_empty() && !second.is_empty() && !first.iter().any(|path| second.contains(path))
}

fn source_folders(owner: &Value) -> Vec<RepoPath> {
    match Object::new(owner.clone()).id.group.as_str() {
        FLUX_GROUP => FluxObject(owner).folder().into_iter().collect(),
        ARGO_GROUP => Application(owner)
            .folder_sources()
            .into_iter()
            .map(|source| source.folder)
            .collect(),
        _ => Vec::new(),
    }
}

fn target_cluster(owner: &Value) -> ClusterSettings {
    match Object::new(owner.clone()).id.group.as_str() {
        // Without `kubeConfig`, Flux applies to the cluster that it runs in. Null stands for that
        // cluster. Without a `spec`, only the owner's name is known.
        FLUX_GROUP if owner.get("spec").is_some() => {
            let kube_config = FluxObject(owner).kube_config().cloned().unwrap_or_default();
            ClusterSettings::from([("kubeConfig", kube_config)])
        }
        ARGO_GROUP => {
            let mut fields: Vec<_> = Application(owner).destinations().collect();
            // Return both spellings of the local cluster, so that it is comparable with an owner
            // that uses either field.
            if fields.iter().any(|field| LOCAL_DESTINATION.contains(field)) {
                fields = LOCAL_DESTINATION.to_vec();
            }
            fields
                .into_iter()
                .map(|(field, value)| (field, value.into()))
                .collect()
        }
        _ => ClusterSettings::new(),
    }
}
