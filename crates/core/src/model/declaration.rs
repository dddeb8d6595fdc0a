//! The entries of `leeward.yaml` that settle a source.

use std::collections::BTreeMap;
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

    /// Returns one line of YAML for each list that has items.
    pub fn to_lines(declarations: &[Self]) -> Vec<String> {
        let mut lists: BTreeMap<&str, Vec<String>> = BTreeMap::new();
        for declaration in declarations {
            lists
                .entry(declaration.field())
                .or_default()
                .push(declaration.item_text());
        }
        lists
            .iter()
            .map(|(field, items)| format!("{field}: [{}]", items.join(", ")))
            .collect()
    }

    /// A JSON string is also a quoted YAML scalar.
    fn item_text(&self) -> String {
        match self.item() {
            Value::Object(fields) => {
                let fields: Vec<String> = fields
                    .iter()
                    .map(|(name, value)| format!("{name}: {value}"))
                    .collect();
                format!("{{{}}}", fields.join(", "))
            }
            item => item.to_string(),
        }
    }
}

impl fmt::Display for Declaration {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: [{}]", self.field(), self.item_text())
    }
}
