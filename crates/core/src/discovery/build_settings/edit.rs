//! The edits that controllers make to a kustomization before they build it.

use leeward_kustomize::files::Files;
use serde_json::{Map, Value, json};

use crate::model::object::Object;
use crate::model::path::RepoPath;
use crate::model::yaml;

/// One change to the fields of a kustomization.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Edit {
    /// Replaces a string, such as `namespace`.
    Set { field: &'static str, text: String },
    /// Adds an entry to the end of a list, such as `patches`.
    Append { field: &'static str, entry: Value },
    /// Adds keys to a mapping, such as `commonLabels`.
    Extend {
        field: &'static str,
        entries: Map<String, Value>,
    },
    /// Updates the entry of a list that has the same `name`, or adds it. A null value removes a
    /// key, and the keys that `entry` lacks stay.
    Update {
        field: &'static str,
        entry: Map<String, Value>,
    },
    /// Adds an entry to `components`.
    Component { path: String, is_optional: bool },
}

impl Edit {
    pub(super) fn apply(&self, kustomization: &mut Map<String, Value>) {
        match self {
            Self::Set { field, text } => *field_mut(kustomization, field) = json!(text),
            Self::Append { field, entry } => append(kustomization, field, entry.clone()),
            Self::Component { path, .. } => append(kustomization, "components", json!(path)),
            Self::Extend { field, entries } => {
                let value = field_mut(kustomization, field);
                match value.as_object_mut() {
                    Some(existing) => existing.extend(entries.clone()),
                    None => *value = Value::Object(entries.clone()),
                }
            }
            Self::Update { field, entry } => update(kustomization, field, entry),
        }
    }

    /// Returns the path of the component that the edit adds.
    pub(super) fn component(&self) -> Option<&str> {
        match self {
            Self::Component { path, .. } => Some(path),
            _ => None,
        }
    }

    /// Returns whether the edit adds an optional component that `folder` lacks.
    pub(super) fn is_skipped(&self, files: &dyn Files, folder: &RepoPath) -> anyhow::Result<bool> {
        let Self::Component {
            path,
            is_optional: true,
        } = self
        else {
            return Ok(false);
        };
        match folder.join(path) {
            Ok(component) => Ok(files.entry(component.as_str())?.is_none()),
            Err(_) => Ok(true),
        }
    }

    /// Returns equivalent edits in which each strategic merge patch has a `target`. kustomize fails
    /// if a patch without one matches no object.
    pub(super) fn with_explicit_targets(&self) -> Vec<Self> {
        let documents = match self {
            Self::Append {
                field: "patches",
                entry,
            } if entry["target"].is_null() => {
                let text = entry["patch"].as_str().unwrap_or_default();
                yaml::parse_documents(text).unwrap_or_default()
            }
            _ => Vec::new(),
        };
        if documents.is_empty() || !documents.iter().all(Value::is_object) {
            return vec![self.clone()];
        }

        let to_edit = |patch: Value| {
            let Object { id, value } = Object::new(patch);
            let mut target = json!({"kind": id.kind, "name": regex::escape(&id.name)});
            if !id.group.is_empty() {
                target["group"] = json!(regex::escape(&id.group));
            }
            if let Some(namespace) = id.namespace {
                target["namespace"] = json!(regex::escape(&namespace));
            }
            Self::Append {
                field: "patches",
                entry: json!({"patch": value.to_string(), "target": target}),
            }
        };
        documents.into_iter().map(to_edit).collect()
    }
}

/// Returns a field, which is null if it was missing. kustomize ignores the case of field names, so
/// the spelling of the file is kept.
fn field_mut<'a>(kustomization: &'a mut Map<String, Value>, name: &str) -> &'a mut Value {
    let written = kustomization
        .keys()
        .find(|key| key.eq_ignore_ascii_case(name));
    let key = written.map_or_else(|| name.to_owned(), String::clone);
    kustomization.entry(key).or_insert(Value::Null)
}

/// Appends `entry` to the list in `field`, and creates the list if it is missing. A field that is
/// not a list stays as it is, so that the build reports it.
fn append(kustomization: &mut Map<String, Value>, field: &str, entry: Value) {
    match field_mut(kustomization, field) {
        Value::Array(entries) => entries.push(entry),
        missing @ Value::Null => *missing = json!([entry]),
        _ => {}
    }
}

fn update(kustomization: &mut Map<String, Value>, field: &str, entry: &Map<String, Value>) {
    let entries = field_mut(kustomization, field).as_array_mut();
    let existing = entries
        .into_iter()
        .flatten()
        .filter_map(Value::as_object_mut)
        .find(|existing| existing.get("name") == entry.get("name"));

    if let Some(existing) = existing {
        existing.extend(entry.clone());
        existing.retain(|_, value| !value.is_null());
    } else {
        let mut entry = entry.clone();
        entry.retain(|_, value| !value.is_null());
        append(kustomization, field, Value::Object(entry));
    }
}
