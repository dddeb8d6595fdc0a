//! What is inserted: its list, its lines as leeward writes them, its value as a parser must read them.
//! Fixed text is plain, every interpolated scalar is double-quoted.

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

/// The lists that an item can go into.
pub(super) const KEYS: [&str; 2] = ["components", "patches"];

/// The objects a patch applies to, as texts; the caller anchors and escapes what kustomize reads as a regular expression.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PatchTarget {
    pub group: String,
    pub version: Option<String>,
    pub kind: String,
    pub name: String,
    /// Where the object has one at that point of the build.
    pub namespace: Option<String>,
}

/// What is inserted: a folder of kind Component, or a patch file with what it applies to.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Item {
    /// The folder or the file, relative to the kustomization.
    pub path: String,
    /// What a patch applies to; `None` for a component.
    pub target: Option<PatchTarget>,
}

impl Item {
    /// Returns the key of the list it belongs to.
    pub fn key(&self) -> &'static str {
        KEYS[usize::from(self.target.is_some())]
    }

    /// Returns the lines of the list element, without indentation and line endings.
    pub(super) fn lines(&self) -> Vec<String> {
        let quoted = |text: &str| format!("\"{}\"", text.replace('\\', "\\\\").replace('"', "\\\""));
        let Some(target) = &self.target else { return vec![format!("- {}", quoted(&self.path))] };
        let fields = target.fields().map(|(key, text)| format!("    {key}: {}", quoted(text)));
        [format!("- path: {}", quoted(&self.path)), "  target:".to_owned()].into_iter().chain(fields).collect()
    }

    /// Returns the value a parser must read from the lines.
    pub(super) fn value(&self) -> Value {
        match &self.target {
            None => json!(self.path),
            Some(target) => {
                let target: serde_json::Map<_, _> =
                    target.fields().map(|(key, text)| (key.to_owned(), json!(text))).collect();
                json!({ "path": self.path, "target": target })
            }
        }
    }

    /// Returns the item a list element says, `None` when it says more or less than leeward writes.
    pub(super) fn of(listed: &Value) -> Option<Self> {
        match listed.as_str() {
            Some(path) => Some(Self { path: path.to_owned(), target: None }),
            None => Self::deserialize(listed).ok(),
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
        fields.into_iter().filter_map(|(key, text)| Some((key, text?.as_str())))
    }
}
