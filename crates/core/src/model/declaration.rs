//! The entries of `leeward.yaml` that declare whether a file or folder is the source of a cluster.

use std::collections::BTreeMap;
use std::fmt;

use serde_json::{Value, json};

use crate::model::config::{HelmValuesEntry, RELEASE_PLACEHOLDERS};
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
    pub(crate) fn field(&self) -> &'static str {
        match self {
            Self::DeployedRoot(_) => "deployedRoots",
            Self::NotCluster(_) => "notClusters",
            Self::Release(_) => "helmValues",
        }
    }

    pub(crate) fn item(&self) -> Value {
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

    fn item_text(&self) -> String {
        // A JSON string is also a quoted YAML scalar.
        let item = self.item();
        if !item.is_object() {
            return item.to_string();
        }

        let format_field = |name: &str| match item.get(name)? {
            Value::String(text) if RELEASE_PLACEHOLDERS.contains(&text.as_str()) => {
                Some(format!("{name}: {text}"))
            }
            value => Some(format!("{name}: {value}")),
        };
        let fields: Vec<String> = ["file", "release", "namespace", "chartVersion"]
            .into_iter()
            .filter_map(format_field)
            .collect();
        format!("{{{}}}", fields.join(", "))
    }
}

impl fmt::Display for Declaration {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: [{}]", self.field(), self.item_text())
    }
}
