//! The entries of `leeward.yaml` that settle a source.

use std::fmt;

use serde_json::{Value, json};

use crate::model::config::HelmValuesEntry;
use crate::model::path::RepoPath;

/// An item of a top-level list. It is displayed as one line of YAML.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Declaration {
    DeployedRoot(RepoPath),
    NotCluster(RepoPath),
    Release(HelmValuesEntry),
}

impl Declaration {
    /// Returns the name of the list.
    pub fn field(&self) -> &'static str {
        match self {
            Self::DeployedRoot(_) => "deployedRoots",
            Self::NotCluster(_) => "notClusters",
            Self::Release(_) => "helmValues",
        }
    }

    pub fn item(&self) -> Value {
        match self {
            Self::DeployedRoot(path) | Self::NotCluster(path) => json!(path.to_string()),
            Self::Release(entry) => json!(entry),
        }
    }
}

impl fmt::Display for Declaration {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // A JSON string is also a quoted YAML scalar.
        match self.item() {
            Value::Object(fields) => {
                let fields: Vec<String> = fields
                    .iter()
                    .map(|(name, value)| format!("{name}: {value}"))
                    .collect();
                write!(f, "{}: [{{{}}}]", self.field(), fields.join(", "))
            }
            item => write!(f, "{}: [{item}]", self.field()),
        }
    }
}
