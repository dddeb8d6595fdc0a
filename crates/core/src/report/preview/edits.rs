//! Breaks the changes of an object into edits of single values.
//!
//! A [`FieldChange`] holds a whole list or a whole new mapping. Edits are smaller, so that clusters
//! which differ in one value can share all others.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;
use similar::{ChangeTag, TextDiff};

use super::difference::{to_yaml, values_on_one_line};
use crate::model::object::PXC_KIND;
use crate::preview::{FieldChange, NAME_POINTER, ObjectAction, ObjectPreview};

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Sign {
    Added,
    Removed,
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum EditKind {
    /// A value that fits on one line is replaced.
    Replace { before: String, after: String },
    /// A value that fits on one line is added or removed.
    Value(Sign, String),
    /// One value inside a mapping that is added or removed, as `FIELD: VALUE`.
    Member(Sign, String),
    /// The lines that differ in a longer value.
    Lines(Vec<(Sign, String)>),
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Edit {
    /// Items of a list appear by name, as in `spec.backup.schedule[daily]`.
    pub(super) path: String,
    pub(super) kind: EditKind,
    pub(super) is_backup_setting: bool,
    /// Whether the change in Git touches the field.
    pub(super) is_intended: bool,
}

/// Returns the edits that the controller will make when it creates or updates an object. Falls back
/// to the change in Git if they cannot be predicted.
pub(super) fn from_object(object: &ObjectPreview) -> Vec<Edit> {
    let changes: &[FieldChange] = match object.action {
        ObjectAction::Delete => &[],
        ObjectAction::CannotTell if object.action_in_git() == ObjectAction::Delete => &[],
        ObjectAction::CannotTell => &object.intended_changes,
        _ => &object.effective_changes,
    };

    let mut edits = Vec::new();
    // Skip the object's name, because the heading of its section shows it.
    for change in changes
        .iter()
        .filter(|change| change.pointer != NAME_POINTER)
    {
        let mut collector = Collector {
            edits: &mut edits,
            is_cluster: object.id.kind == PXC_KIND,
            is_intended: object.action == ObjectAction::Create
                || super::difference::overlaps_any(change, &object.intended_changes),
        };
        collector.add_change(change);
    }
    edits
}

struct Collector<'a> {
    edits: &'a mut Vec<Edit>,
    is_cluster: bool,
    is_intended: bool,
}

impl Collector<'_> {
    fn add_change(&mut self, change: &FieldChange) {
        let (before, after) = (change.before.as_ref(), change.after.as_ref());
        // Split a new object, or its new `spec`, into fields. Each gets its own path, so that
        // `push` can recognize the backup settings.
        if let ("" | "spec", None, Some(Value::Object(fields))) = (&*change.path, before, after) {
            for (field, value) in fields {
                self.add_whole(&join(&change.path, field), Sign::Added, value);
            }
            return;
        }

        let count = self.edits.len();
        self.compare(&change.path, before, after);
        if self.edits.len() == count {
            // The field changes, but redaction has made both sides equal. Still show that it
            // changes.
            let (before, after) = ("(hidden)".to_owned(), "(hidden)".to_owned());
            self.push(&change.path, EditKind::Replace { before, after });
        }
    }

    fn compare(&mut self, path: &str, before: Option<&Value>, after: Option<&Value>) {
        match (before, after) {
            _ if before == after => {}
            (None, None) => {}
            (None, Some(value)) => self.add_whole(path, Sign::Added, value),
            (Some(value), None) => self.add_whole(path, Sign::Removed, value),
            (Some(Value::Object(before)), Some(Value::Object(after))) => {
                for field in before.keys().chain(after.keys()).collect::<BTreeSet<_>>() {
                    self.compare(&join(path, field), before.get(field), after.get(field));
                }
            }
            (Some(before), Some(after)) => match (named_items(before), named_items(after)) {
                (Some(before), Some(after)) => self.compare_items(path, &before, &after),
                _ => self.replace(path, before, after),
            },
        }
    }

    /// Matches items by name. An item that takes the position of a removed one, and shares a value
    /// with it, counts as renamed.
    fn compare_items(&mut self, path: &str, before: &[NamedItem<'_>], after: &[NamedItem<'_>]) {
        let old: BTreeMap<_, _> = before.iter().copied().collect();
        let new: BTreeMap<_, _> = after.iter().copied().collect();

        let mut renamed = BTreeSet::new();
        for (index, (name, item)) in before.iter().enumerate() {
            let counterpart = new.get(name).copied().or_else(|| {
                let (new_name, successor) = after.get(index).filter(|(new_name, successor)| {
                    !old.contains_key(new_name) && share_a_value(item, successor)
                })?;
                renamed.insert(*new_name);
                Some(*successor)
            });
            self.compare(&format!("{path}[{name}]"), Some(item), counterpart);
        }
        for (name, item) in after {
            if !old.contains_key(name) && !renamed.contains(name) {
                self.add_whole(&format!("{path}[{name}]"), Sign::Added, item);
            }
        }

        let order = |items: &[NamedItem<'_>]| {
            let names = items.iter().map(|(name, _)| *name);
            let kept = names.filter(|name| old.contains_key(name) && new.contains_key(name));
            kept.collect::<Vec<_>>().join(", ")
        };
        let (before, after) = (order(before), order(after));
        if before != after {
            self.push(
                &format!("{path} (order)"),
                EditKind::Replace { before, after },
            );
        }
    }

    fn replace(&mut self, path: &str, before: &Value, after: &Value) {
        if let Some((before, after)) = values_on_one_line(Some(before), Some(after)) {
            self.push(path, EditKind::Replace { before, after });
            return;
        }

        let (before, after) = (to_yaml(before), to_yaml(after));
        let lines = TextDiff::from_lines(&before, &after)
            .iter_all_changes()
            .filter_map(|line| {
                let sign = match line.tag() {
                    ChangeTag::Insert => Sign::Added,
                    ChangeTag::Delete => Sign::Removed,
                    ChangeTag::Equal => return None,
                };
                Some((sign, line.value().trim_end().to_owned()))
            })
            .collect();
        self.push(path, EditKind::Lines(lines));
    }

    fn add_whole(&mut self, path: &str, sign: Sign, value: &Value) {
        let mut leaves = Vec::new();
        flatten(String::new(), value, &mut leaves);
        for (field, text) in leaves {
            let kind = if field.is_empty() {
                EditKind::Value(sign, text)
            } else {
                EditKind::Member(sign, format!("{field}: {text}"))
            };
            self.push(path, kind);
        }
    }

    fn push(&mut self, path: &str, kind: EditKind) {
        let is_in_backup = path == "spec.backup" || path.starts_with("spec.backup.");
        self.edits.push(Edit {
            path: path.to_owned(),
            kind,
            is_backup_setting: self.is_cluster && is_in_backup,
            is_intended: self.is_intended,
        });
    }
}

type NamedItem<'a> = (&'a str, &'a Value);

/// Returns the items of a list in which each has a distinct `name`.
fn named_items(list: &Value) -> Option<Vec<NamedItem<'_>>> {
    let mut names = BTreeSet::new();
    list.as_array()?
        .iter()
        .map(|item| {
            let name = item.get("name")?.as_str()?;
            names.insert(name).then_some((name, item))
        })
        .collect()
}

fn share_a_value(first: &Value, second: &Value) -> bool {
    let mut fields = first.as_object().into_iter().flatten();
    fields.any(|(field, value)| second.get(field) == Some(value))
}

/// Collects the path and the one-line text of each value inside `value`.
fn flatten(path: String, value: &Value, leaves: &mut Vec<(String, String)>) {
    match (value, named_items(value)) {
        (Value::Object(fields), _) if !fields.is_empty() => {
            for (field, value) in fields {
                flatten(join(&path, field), value, leaves);
            }
        }
        (_, Some(items)) if !items.is_empty() => {
            for (name, item) in items {
                flatten(format!("{path}[{name}]"), item, leaves);
            }
        }
        _ => {
            let yaml = to_yaml(value);
            let text = if yaml.lines().count() == 1 && !value.is_array() {
                yaml.trim_end().to_owned()
            } else {
                value.to_string()
            };
            leaves.push((path, text));
        }
    }
}

fn join(path: &str, field: &str) -> String {
    if path.is_empty() {
        field.to_owned()
    } else {
        format!("{path}.{field}")
    }
}
