//! Which cluster an object of a controller applies to, and which folders, as far as it tells: the objects of one name on
//! two clusters are not one. Asked by `moved`, and before a root is previewed. Must never tell two clusters apart by what
//! only one of them says.

use std::collections::BTreeMap;

use serde_json::Value;

use super::settings_argo::{ARGO_GROUP, ArgoSettings};
use super::settings_flux::{FluxSettings, GROUP};
use crate::model::object::Object;

/// How an Application names the cluster of Argo CD itself.
const LOCAL: [&str; 2] = ["https://kubernetes.default.svc", "in-cluster"];

/// What is said of the cluster that an object of a controller applies to, by name; nothing if nobody knows.
type Cluster = BTreeMap<&'static str, Value>;

/// Where an object of a controller applies what.
#[derive(Debug, Clone, Default, PartialEq)]
pub(super) struct Reach {
    cluster: Cluster,
    /// The folders that it applies as the base has it; empty where the base does not say.
    before: Vec<String>,
    /// The folders that it applies as the head has it.
    after: Vec<String>,
}

impl Reach {
    /// Returns where an object of a controller applies what, as it is known to be.
    pub(super) fn of(owner: &Value) -> Self {
        Self { cluster: cluster(owner), ..Self::default() }
    }

    /// Adds the folders that the base and the head name.
    pub(super) fn in_git(&mut self, before: Option<&Value>, after: Option<&Value>) {
        let folders = |owner: Option<&Value>| owner.map(folders).unwrap_or_default();
        (self.before, self.after) = (folders(before), folders(after));
    }

    /// Returns whether two are surely of two clusters; `is_one_name` says that their objects have one name, which one
    /// cluster has once.
    pub(super) fn is_apart(&self, other: &Self, is_one_name: bool) -> bool {
        let differ = |one: &[String], other: &[String]| are_apart(one, other);
        let are_two = differ(&self.before, &other.before) || differ(&self.after, &other.after);
        is_other(&self.cluster, &other.cluster) || (is_one_name && are_two)
    }
}

/// Returns whether two are surely not the same cluster: of one name, different things are said.
fn is_other(one: &Cluster, other: &Cluster) -> bool {
    one.iter().any(|(name, value)| other.get(name).is_some_and(|other| other != value))
}

/// Returns whether a live object of a controller is surely not the one that the base names so: it applies other folders, or
/// to another cluster.
pub fn is_elsewhere(base: &Value, live: &Value) -> bool {
    are_apart(&folders(base), &folders(live)) || is_other(&cluster(base), &cluster(live))
}

/// Returns whether two sets of folders have none in common, where both have one.
fn are_apart(one: &[String], other: &[String]) -> bool {
    !one.is_empty() && !other.is_empty() && !one.iter().any(|path| other.contains(path))
}

/// Returns the folders that an object of a controller applies.
fn folders(owner: &Value) -> Vec<String> {
    match Object::new(owner.clone()).id.group.as_str() {
        GROUP => FluxSettings::of(owner).path.into_iter().collect(),
        ARGO_GROUP => ArgoSettings::of(owner, None).sources.into_iter().map(|(path, _)| path).collect(),
        _ => Vec::new(),
    }
}

/// Returns the cluster that an object of a controller applies to.
fn cluster(owner: &Value) -> Cluster {
    let said = |pointer: &str| owner.pointer(pointer).filter(|value| !value.is_null() && **value != "").cloned();
    match Object::new(owner.clone()).id.group.as_str() {
        // Its own, or the one of the kubeconfig.
        GROUP if owner.get("spec").is_some() => {
            [("kubeConfig", said("/spec/kubeConfig").unwrap_or_default())].into_iter().collect()
        }
        ARGO_GROUP => {
            let named = ["server", "name"].map(|name| (name, said(&format!("/spec/destination/{name}"))));
            let is_local =
                named.iter().zip(LOCAL).any(|((_, value), local)| value.as_ref().is_some_and(|value| value == local));
            let local = ["server", "name"].into_iter().zip(LOCAL).map(|(name, local)| (name, Value::from(local)));
            if is_local {
                local.collect()
            } else {
                named.into_iter().filter_map(|(name, value)| Some((name, value?))).collect()
            }
        }
        _ => Cluster::new(),
    }
}
