//! The cluster and folders that an owner (a Kustomization or Application) deploys.
//!
//! A repository can hold owners with the same name for several clusters. Two owners count as
//! different only if both specify a setting and the values disagree.

use std::collections::BTreeMap;

use serde_json::Value;

use crate::model::object::Object;
use crate::preview::argocd::settings::{ARGO_GROUP, ArgoSettings};
use crate::preview::flux::settings::{FLUX_GROUP, FluxSettings};

/// The two ways in which `spec.destination` can refer to the cluster that Argo CD runs in.
const LOCAL_DESTINATION: [(&str, &str); 2] = [
    ("server", "https://kubernetes.default.svc"),
    ("name", "in-cluster"),
];

/// The settings that identify a target cluster, by field name. Empty if the cluster is unknown.
type ClusterSettings = BTreeMap<&'static str, Value>;

/// The target cluster and source folders of an owner.
#[derive(Debug, Clone, Default, PartialEq)]
pub(crate) struct DeployTarget {
    cluster: ClusterSettings,
    /// The folders before the change. Empty if unknown.
    base_folders: Vec<String>,
    /// The folders after the change.
    head_folders: Vec<String>,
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
        self.base_folders = before.map(source_folders).unwrap_or_default();
        self.head_folders = after.map(source_folders).unwrap_or_default();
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
pub fn is_different_owner(base: &Value, live: &Value) -> bool {
    are_disjoint(&source_folders(base), &source_folders(live))
        || clusters_differ(&target_cluster(base), &target_cluster(live))
}

/// Returns whether both lists are non-empty and have no folder in common.
fn are_disjoint(first: &[String], second: &[String]) -> bool {
    !first.is_empty() && !second.is_empty() && !first.iter().any(|path| second.contains(path))
}

fn source_folders(owner: &Value) -> Vec<String> {
    match Object::new(owner.clone()).id.group.as_str() {
        FLUX_GROUP => FluxSettings::from_kustomization(owner)
            .path
            .into_iter()
            .collect(),
        ARGO_GROUP => ArgoSettings::from_application(owner, None)
            .sources
            .into_iter()
            .map(|source| source.folder)
            .collect(),
        _ => Vec::new(),
    }
}

fn target_cluster(owner: &Value) -> ClusterSettings {
    let setting = |pointer: &str| {
        owner
            .pointer(pointer)
            .filter(|value| !value.is_null() && **value != "")
            .cloned()
    };

    match Object::new(owner.clone()).id.group.as_str() {
        // Without `kubeConfig`, Flux applies to the cluster that it runs in. Null stands for that
        // cluster. Without a `spec`, only the owner's name is known.
        FLUX_GROUP if owner.get("spec").is_some() => {
            let kube_config = setting("/spec/kubeConfig").unwrap_or(Value::Null);
            ClusterSettings::from([("kubeConfig", kube_config)])
        }
        ARGO_GROUP => {
            let mut destination = ClusterSettings::new();
            for (field, local) in LOCAL_DESTINATION {
                let Some(value) = setting(&format!("/spec/destination/{field}")) else {
                    continue;
                };
                // Return both spellings of the local cluster, so that it is comparable with an
                // owner that uses either field.
                if value == local {
                    return LOCAL_DESTINATION
                        .map(|(field, local)| (field, Value::from(local)))
                        .into();
                }
                destination.insert(field, value);
            }

            destination
        }
        _ => ClusterSettings::new(),
    }
}
