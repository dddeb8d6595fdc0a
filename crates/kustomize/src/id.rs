//! The identity of an object: group, version, kind, name and namespace.

use std::collections::HashSet;
use std::sync::{Arc, LazyLock};

/// The `apiVersion` and kind of each type that kustomize knows to be cluster-scoped. See
/// `tables/SOURCE.md`.
static CLUSTER_SCOPED: LazyLock<HashSet<(&str, &str)>> = LazyLock::new(|| {
    include_str!("tables/cluster_scoped.txt")
        .lines()
        .filter_map(|line| line.split_once(' '))
        .collect()
});

/// kustomize's placeholder for the namespace of a cluster-scoped object.
pub(super) const NO_NAMESPACE: &str = "_non_namespaceable_";

/// Group, version and kind.
#[derive(Debug, Clone, PartialEq, Eq, Hash, PartialOrd, Ord, Default)]
pub struct Gvk {
    /// The API group, "" for the core.
    pub group: Arc<str>,
    /// The version.
    pub version: Arc<str>,
    /// The kind.
    pub kind: Arc<str>,
}

impl Gvk {
    /// Returns the parts of an `apiVersion` and a kind.
    pub fn new(api_version: &str, kind: &str) -> Self {
        let (group, version) = api_version.split_once('/').unwrap_or(("", api_version));
        Self {
            group: group.into(),
            version: version.into(),
            kind: kind.into(),
        }
    }

    pub(super) fn parts(&self) -> [&str; 3] {
        [&self.group, &self.version, &self.kind]
    }

    /// Whether the kind is certainly cluster-scoped.
    pub fn is_cluster_scoped(&self) -> bool {
        let api_version = self.api_version();
        CLUSTER_SCOPED.contains(&(api_version.as_str(), &*self.kind))
    }

    pub(super) fn api_version(&self) -> String {
        if self.group.is_empty() {
            self.version.to_string()
        } else {
            format!("{}/{}", self.group, self.version)
        }
    }
}

/// Whether group, version and kind match a selector, whose empty parts match anything.
pub(super) fn is_selected(parts: [&str; 3], selector: [&str; 3]) -> bool {
    selector
        .iter()
        .zip(parts)
        .all(|(wanted, part)| wanted.is_empty() || *wanted == part)
}

/// The identity of an object.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct Id {
    /// Group, version, kind.
    pub gvk: Gvk,
    /// The name.
    pub name: Arc<str>,
    /// The namespace as written, "" for none.
    pub namespace: Arc<str>,
    /// Whether the kind is certainly cluster-scoped; earlier ids of an object count as namespaced,
    /// as in kustomize.
    pub(super) is_cluster_scoped: bool,
}

impl Id {
    /// Returns the namespace that counts when ids are compared.
    pub(super) fn effective_namespace(&self) -> &str {
        if self.is_cluster_scoped {
            NO_NAMESPACE
        } else if self.namespace.is_empty() {
            "default"
        } else {
            &self.namespace
        }
    }

    /// Whether two ids are the same object.
    pub(super) fn equals(&self, other: &Self) -> bool {
        self.name == other.name
            && self.gvk == other.gvk
            && self.effective_namespace() == other.effective_namespace()
    }

    /// Returns the parts that `equals` compares, for use as a hash key.
    pub(super) fn key(&self) -> (Gvk, Arc<str>, Arc<str>) {
        (
            self.gvk.clone(),
            Arc::clone(&self.name),
            Arc::from(self.effective_namespace()),
        )
    }
}

impl std::fmt::Display for Id {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(
            out,
            "{}/{} {}",
            self.gvk.api_version(),
            self.gvk.kind,
            self.name
        )?;

        if self.namespace.is_empty() {
            Ok(())
        } else {
            write!(out, " in {}", self.namespace)
        }
    }
}
