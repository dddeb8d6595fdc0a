//! Kubernetes objects as JSON values with an id.
//!
//! These values are only for reading. leeward edits the user's files as text, to preserve comments
//! and formatting.

use std::fmt;

use serde::Serialize;
use serde_json::Value;

/// The API group of the operator's kinds.
pub const PXC_GROUP: &str = "pxc.percona.com";
pub const PXC_KIND: &str = "PerconaXtraDBCluster";
pub const BACKUP_KIND: &str = "PerconaXtraDBClusterBackup";
pub const RESTORE_KIND: &str = "PerconaXtraDBClusterRestore";

/// The identity of a Kubernetes object.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize)]
pub struct ObjectId {
    /// API group, empty for core kinds.
    pub group: String,
    pub kind: String,
    pub namespace: Option<String>,
    pub name: String,
    /// The API version without the group. It is the last field, so that all versions of an object
    /// sort together.
    pub version: String,
}

/// Group, kind, namespace and name. The version is left out, because the API server converts
/// between versions.
pub type UnversionedKey<T> = (T, T, Option<T>, T);

impl ObjectId {
    pub fn namespaced(group: &str, version: &str, kind: &str, namespace: &str, name: &str) -> Self {
        Self {
            group: group.to_owned(),
            version: version.to_owned(),
            kind: kind.to_owned(),
            namespace: Some(namespace.to_owned()),
            name: name.to_owned(),
        }
    }

    /// Returns a key that is equal for all API versions of the object.
    pub(crate) fn key(&self) -> UnversionedKey<&str> {
        (
            &self.group,
            &self.kind,
            self.namespace.as_deref(),
            &self.name,
        )
    }

    pub fn owned_key(&self) -> UnversionedKey<String> {
        (
            self.group.clone(),
            self.kind.clone(),
            self.namespace.clone(),
            self.name.clone(),
        )
    }

    pub fn is_secret(&self) -> bool {
        self.group.is_empty() && self.kind == "Secret"
    }

    pub fn api_version(&self) -> String {
        api_version(&self.group, &self.version)
    }
}

/// Appends an escaped field name to a JSON pointer (RFC 6901).
pub fn child_pointer(pointer: &str, field: &str) -> String {
    format!("{pointer}/{}", field.replace('~', "~0").replace('/', "~1"))
}

/// Joins a group and a version into an `apiVersion`.
pub fn api_version(group: &str, version: &str) -> String {
    if group.is_empty() {
        version.to_owned()
    } else {
        format!("{group}/{version}")
    }
}

impl fmt::Display for ObjectId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.namespace {
            Some(namespace) => write!(f, "{} {namespace}/{}", self.kind, self.name),
            None => write!(f, "{} {}", self.kind, self.name),
        }
    }
}

/// A Kubernetes object in the output of a build.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct Object {
    pub id: ObjectId,
    pub value: Value,
}

impl Object {
    /// Wraps a manifest. Missing parts of the id become empty strings.
    pub fn new(value: Value) -> Self {
        let text = |pointer: &str| value.pointer(pointer).and_then(Value::as_str);
        let api_version = text("/apiVersion").unwrap_or_default();
        let (group, version) = api_version.split_once('/').unwrap_or(("", api_version));
        let id = ObjectId {
            group: group.to_owned(),
            version: version.to_owned(),
            kind: text("/kind").unwrap_or_default().to_owned(),
            namespace: text("/metadata/namespace")
                .filter(|namespace| !namespace.is_empty())
                .map(str::to_owned),
            name: text("/metadata/name").unwrap_or_default().to_owned(),
        };

        Self { id, value }
    }

    /// Returns whether this is a `PerconaXtraDBCluster`.
    pub fn is_cluster(&self) -> bool {
        self.id.group == PXC_GROUP && self.id.kind == PXC_KIND
    }

    /// Returns the string at a JSON pointer.
    pub fn string_at(&self, pointer: &str) -> Option<&str> {
        self.value.pointer(pointer).and_then(Value::as_str)
    }

    /// Returns the name of this Secret, or of the Secret that an operator generates from this
    /// object.
    pub(crate) fn provided_secret_name(&self) -> Option<&str> {
        let name = self.id.name.as_str();
        match self.id.kind.as_str() {
            "Secret" if self.id.is_secret() => Some(name),
            "ExternalSecret" => Some(self.string_at("/spec/target/name").unwrap_or(name)),
            "SealedSecret" => Some(
                self.string_at("/spec/template/metadata/name")
                    .unwrap_or(name),
            ),
            "VaultStaticSecret" | "VaultDynamicSecret" => self.string_at("/spec/destination/name"),
            _ => None,
        }
    }
}
