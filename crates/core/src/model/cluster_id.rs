//! The identity of a cluster: its root, its namespace and its name.

use std::fmt;

use serde::Serialize;

use super::path::RepoPath;
use super::selector::Selector;

/// The identity of a cluster. Namespace and name alone are not unique, because the roots for
/// different Kubernetes clusters often include the same manifests.
///
/// [`crate::fleet::Fleet`] decides which root a live object comes from.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize)]
pub struct ClusterId {
    /// The root that deploys the cluster.
    pub root: RepoPath,
    /// The namespace from the build, or else from the Flux or Argo CD object that deploys the root.
    pub namespace: Option<String>,
    pub name: String,
}

impl ClusterId {
    /// Returns `namespace/name`, with `-` for an unknown namespace.
    pub fn namespaced_name(&self) -> String {
        format!("{}/{}", self.namespace.as_deref().unwrap_or("-"), self.name)
    }

    /// Returns whether the cluster is in `namespace`, or Git does not say where it is.
    pub fn may_be_in(&self, namespace: &str) -> bool {
        self.namespace
            .as_deref()
            .is_none_or(|known| known == namespace)
    }

    /// Returns whether `selector`, in the form `[ROOT:][NAMESPACE/]NAME`, matches this cluster.
    pub fn matches_selector(&self, selector: &str) -> bool {
        let Selector {
            root,
            namespace,
            name,
            ..
        } = Selector::new(selector);
        let own_namespace = self.namespace.as_deref().unwrap_or("-");

        self.name == name
            && namespace.is_none_or(|selected| selected == own_namespace)
            && root.is_none_or(|text| RepoPath::parse(text).is_ok_and(|path| path == self.root))
    }
}

impl fmt::Display for ClusterId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.root, self.namespaced_name())
    }
}
