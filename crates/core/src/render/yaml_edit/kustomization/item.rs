//! An entry of `components` or `patches` in a kustomization, as YAML lines and as a parsed value.

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

pub(super) const COMPONENTS: &str = "components";
pub(super) const PATCHES: &str = "patches";

/// Selects the objects that a patch applies to. The caller anchors and escapes the fields that are
/// regular expressions.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PatchTarget {
    pub group: String,
    pub version: Option<String>,
    pub kind: String,
    pub name: String,
    /// Set if the object already has a namespace when the patch is applied.
    pub namespace: Option<String>,
}

/// A reference to a component, or to a patch file with its target.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct KustomizationItem {
    /// The folder or the file, relative to the kustomization.
    pub path: String,
    /// `None` for a component.
    pub target: Option<PatchTarget>,
}

impl KustomizationItem {
    /// Returns the key of the list it belongs to.
    pub fn key(&self) -> &'static str {
        if self.target.is_some() {
            PATCHES
        } else {
            COMPONENTS
        }
    }

    /// Returns the entry in block style, without indentation and line endings. Every value is
    /// quoted.
    pub(super) fn lines(&self) -> Vec<String> {
        let quote = |text: &str| format!("\"{}\"", text.replace('\\', "\\\\").replace('"', "\\\""));
        let Some(target) = &self.target else {
            return vec![format!("- {}", quote(&self.path))];
        };

        let fields = target
            .fields()
            .map(|(key, text)| format!("    {key}: {}", quote(text)));
        [
            format!("- path: {}", quote(&self.path)),
            "  target:".to_owned(),
        ]
        .into_iter()
        .chain(fields)
        .collect()
    }

    /// Returns the value a parser must read from the lines.
    pub(super) fn value(&self) -> Value {
        match &self.target {
            None => json!(self.path),
            Some(target) => {
                let target: serde_json::Map<_, _> = target
                    .fields()
                    .map(|(key, text)| (key.to_owned(), json!(text)))
                    .collect();
                json!({ "path": self.path, "target": target })
            }
        }
    }

    /// Reads a list entry. Returns `None` if it has other fields than leeward writes.
    pub(super) fn from_value(entry: &Value) -> Option<Self> {
        match entry.as_str() {
            Some(path) => Some(Self {
                path: path.to_owned(),
                target: None,
            }),
            None => Self::deserialize(entry).ok(),
        }
    }
}

impl PatchTarget {
    /// Returns the fields in the order they are written.
    fn fields(&self) -> impl Iterator<Item = (&'static str, &str)> {
        let fields = [
            ("group", Some(&self.group)),
            ("version", self.version.as_ref()),
            ("kind", Some(&self.kind)),
            ("name", Some(&self.name)),
            ("namespace", self.namespace.as_ref()),
        ];
        fields
            .into_iter()
            .filter_map(|(key, text)| Some((key, text?.as_str())))
    }
}
