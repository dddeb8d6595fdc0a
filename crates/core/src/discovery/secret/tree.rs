//! The files, roots and clusters in which the source of a Secret is searched.

use std::collections::BTreeMap;

use leeward_kustomize::files::{Entry, Files};

use crate::discovery::Root;
use crate::model::cluster::{Cluster, ClusterId};
use crate::model::object::Object;

/// The input of `SecretSources::read`.
pub struct SecretTree<'a> {
    pub files: &'a dyn Files,
    pub paths: &'a [(String, Entry)],
    /// Every root (folder that is deployed as a unit), with or without a cluster.
    pub roots: &'a [Root],
    pub clusters: &'a [Cluster],
    /// The kubeconfig contexts of the clusters, where they are known.
    pub contexts: &'a BTreeMap<ClusterId, String>,
    /// Builds a root as its controller applies it. Returns `None` if the build fails.
    pub build: &'a dyn Fn(&Root) -> Option<Vec<Object>>,
}
