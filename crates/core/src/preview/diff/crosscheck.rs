//! Compares the intended changes of an object (in Git) with the effective ones (in the cluster).
//!
//! Warns about every intended change that has no effect, and every effect that was not intended.
//! *Drift* is a manual change in the cluster, which the apply may revert.

use serde_json::Value;

use super::field_path::{FieldPath, is_within, pointers_overlap};
use super::normalize::normalized;
use crate::model::finding::Finding;
use crate::preview::api_server::builtin;
use crate::preview::api_server::managed_fields::item_key;
use crate::preview::object::prediction::ApplyInput;
use crate::preview::redaction::PreviewRedactor;
use crate::preview::schema::{ListMerge, SchemaNode};
use crate::preview::{FieldChange, ObjectPreview};

/// Longer values are truncated in findings.
const MAX_VALUE_CHARS: usize = 60;

/// The inputs of the comparison.
pub(crate) struct Crosscheck<'a> {
    pub(crate) input: &'a ApplyInput<'a>,
    /// Holds the intended changes, the drift and the effective changes.
    pub(crate) preview: &'a ObjectPreview,
    /// The object after the apply.
    pub(crate) predicted: Value,
    /// Why the controller skips the object or some of its fields.
    pub(crate) skip_reason: Option<&'a str>,
    pub(crate) redactor: &'a PreviewRedactor,
    /// JSON pointers of the controller's tracking labels and annotations.
    pub(crate) tracking_pointers: Vec<String>,
}

impl Crosscheck<'_> {
    pub(crate) fn findings(&self) -> Vec<Finding> {
        let ineffective = self
            .preview
            .intended_changes
            .iter()
            .filter(|change| !self.takes_effect(change));
        let why = self.skip_reason.unwrap_or("another field manager owns it");
        let finding = |change: &FieldChange| {
            Finding::warn(
                "intended-vanishes",
                format!("`{}` will not change: {why}", change.path),
            )
        };

        ineffective
            .map(finding)
            .chain(self.unintended_changes())
            .chain(self.missing_tracking_finding())
            .collect()
    }

    /// Returns whether the predicted object reflects an intended change.
    fn takes_effect(&self, change: &FieldChange) -> bool {
        let path = FieldPath::parse(&change.pointer);
        let found = path.get(&self.predicted).filter(|value| !value.is_null());
        let mut sent = normalized(self.input.sent);
        builtin::apply_defaults(self.input.id, self.input.schema, &mut sent);
        let wanted = path.get(&sent).filter(|value| !value.is_null());
        match (wanted, found) {
            (None, None) => true,
            // Git sets the field. The prediction must have that value, and none of the list items
            // that Git removed.
            (Some(wanted), Some(found)) => {
                let node = self.input.schema.root.descendant(path.steps());
                let dropped = change
                    .before
                    .as_ref()
                    .map(|before| removed_items(before, wanted, node))
                    .unwrap_or_default();
                is_subset(wanted, found, node)
                    && !dropped.iter().any(|item| contains_item(found, item, node))
            }
            (Some(_), None) => false,
            // Git removes the field, but it still exists. That is fine if it only holds entries
            // that others added.
            (None, Some(found)) => match &change.before {
                Some(before) => !any_part_remains(before, found),
                None => true,
            },
        }
    }

    /// Returns whether a manual change is still there after the apply.
    fn survives(&self, drift: &FieldChange) -> bool {
        let path = FieldPath::parse(&drift.pointer);
        match (&drift.after, path.get(&self.predicted)) {
            (Some(edited), Some(found)) => is_subset(
                edited,
                found,
                self.input.schema.root.descendant(path.steps()),
            ),
            // A field that was removed by hand stays removed.
            (None, None) => true,
            _ => false,
        }
    }

    /// Warns about effective changes that revert drift or have no counterpart in Git.
    fn unintended_changes(&self) -> Vec<Finding> {
        let ObjectPreview {
            intended_changes: intended,
            drift,
            effective_changes: effective,
            ..
        } = self.preview;
        let reverted: Vec<&FieldChange> =
            drift.iter().filter(|drift| !self.survives(drift)).collect();
        let mut findings = Vec::new();

        for change in effective
            .iter()
            .filter(|change| !is_tracking_only(change, &self.tracking_pointers))
        {
            let drifted = reverted
                .iter()
                .find(|drift| pointers_overlap(&drift.pointer, &change.pointer));
            let is_intended = intended
                .iter()
                .any(|intended| pointers_overlap(&intended.pointer, &change.pointer));
            let mut masked = change.clone();
            self.redactor.redact_change(self.input.id, &mut masked);
            let description = format!(
                "{} {} → {}",
                change.path,
                format_value(masked.before.as_ref()),
                format_value(masked.after.as_ref())
            );

            let message = match drifted {
                Some(manual_change) => {
                    let message =
                        format!("merging this also reverts a manual change: {description}");
                    match &manual_change.changed_by {
                        Some(author) => format!("{message} ({author})"),
                        None => message,
                    }
                }
                None if is_intended => continue,
                None => format!(
                    "merging this also changes live fields that are not part of it: {description}"
                ),
            };

            findings.push(Finding::warn("effective-beyond-intended", message));
        }

        findings
    }

    /// Notes the tracking labels and annotations that the apply has to add.
    fn missing_tracking_finding(&self) -> Option<Finding> {
        let is_missing = |change: &&FieldChange| {
            is_tracking_only(change, &self.tracking_pointers) && change.before.is_none()
        };
        let missing = self
            .preview
            .effective_changes
            .iter()
            .filter(is_missing)
            .map(|change| format!("`{}`", change.path));

        let missing: Vec<String> = missing.collect();
        if missing.is_empty() {
            return None;
        }
        let paths = missing.join(", ");
        let message = format!(
            "the live object lacks labels or annotations of its controller, which the apply \
             adds: {paths}"
        );
        Some(Finding::note("marks-missing", message))
    }
}

/// Returns whether part of a removed value is still in `found`. Additional map keys belong to other
/// managers.
fn any_part_remains(before: &Value, found: &Value) -> bool {
    match (before, found) {
        (Value::Object(before), Value::Object(found)) => before.iter().any(|(key, value)| {
            found
                .get(key)
                .is_some_and(|found| any_part_remains(value, found))
        }),
        _ => true,
    }
}

/// Returns whether `found` contains all of `wanted`. Maps and non-atomic lists may have additional
/// entries.
pub(crate) fn is_subset(wanted: &Value, found: &Value, node: &SchemaNode) -> bool {
    match (wanted, found) {
        (Value::Object(wanted), Value::Object(fields)) => wanted.iter().all(|(key, value)| {
            value.is_null()
                || fields
                    .get(key)
                    .is_some_and(|found| is_subset(value, found, node.child_or_any(key)))
        }),
        (Value::Array(wanted), Value::Array(_)) if node.server_merge != ListMerge::Atomic => {
            wanted.iter().all(|item| {
                find_item(found, item, node)
                    .is_some_and(|found| is_subset(item, found, node.item_or_any()))
            })
        }
        _ => node.are_equivalent(wanted, found),
    }
}

/// Returns the items of a non-atomic list that are in `before` but not in `wanted`.
fn removed_items(before: &Value, wanted: &Value, node: &SchemaNode) -> Vec<Value> {
    if node.server_merge == ListMerge::Atomic {
        return Vec::new();
    }
    before
        .as_array()
        .into_iter()
        .flatten()
        .filter(|item| !contains_item(wanted, item, node))
        .cloned()
        .collect()
}

fn contains_item(list: &Value, item: &Value, node: &SchemaNode) -> bool {
    find_item(list, item, node).is_some()
}

/// Finds the item of a non-atomic list that has the same merge key as `item`.
fn find_item<'a>(list: &'a Value, item: &Value, node: &SchemaNode) -> Option<&'a Value> {
    let step = item_key(item, &node.server_merge)?;
    list.as_array()?
        .iter()
        .find(|other| item_key(other, &node.server_merge).as_ref() == Some(&step))
}

/// Returns whether a change affects only tracking labels or annotations.
fn is_tracking_only(change: &FieldChange, tracking_pointers: &[String]) -> bool {
    let is_tracking = |pointer: &str| {
        tracking_pointers
            .iter()
            .any(|tracking_pointer| is_within(pointer, tracking_pointer))
    };
    let path = FieldPath::parse(&change.pointer);
    // A change can also add or remove the whole map of labels or annotations.
    let has_only_tracking = |value: &Option<Value>| match value {
        Some(Value::Object(fields)) => fields
            .keys()
            .all(|key| is_tracking(&path.child(key).pointer())),
        Some(_) => false,
        None => true,
    };

    is_tracking(&change.pointer)
        || (has_only_tracking(&change.before) && has_only_tracking(&change.after))
}

/// Formats a value for a finding, truncating it if necessary.
pub(crate) fn format_value(value: Option<&Value>) -> String {
    let text = match value {
        None => return "none".to_owned(),
        Some(Value::String(text)) => text.clone(),
        Some(value) => value.to_string(),
    };
    if text.chars().count() <= MAX_VALUE_CHARS {
        return text;
    }

    format!(
        "{}…",
        text.chars().take(MAX_VALUE_CHARS).collect::<String>()
    )
}

#[cfg(test)]
mod properties;
