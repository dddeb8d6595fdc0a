//! Compares the intended changes of an object (in Git) with the effective ones (in the cluster).
//!
//! Warns about every intended change that has no effect, and every effect that was not intended.
//! *Drift* is a manual change in the cluster, which the apply may revert.

use serde_json::Value;

use super::field_path::{FieldPath, is_within, pointers_overlap};
use super::normalize::normalized;
use super::subset::{find_item, is_subset};
use crate::model::finding::{Finding, ids};
use crate::preview::api_server::builtin;
use crate::preview::object::prediction::ApplyInput;
use crate::preview::origins::Origins;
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
    pub(crate) origins: &'a Origins,
    /// JSON pointers of the labels and annotations with which the controller tracks its objects.
    pub(crate) tracking_pointers: Vec<String>,
}

impl Crosscheck<'_> {
    pub(crate) fn findings(&self) -> Vec<Finding> {
        let mut findings = self.ineffective_change_warnings();
        findings.extend(self.unintended_change_warnings());
        findings.extend(self.missing_tracking_finding());
        findings
    }

    fn ineffective_change_warnings(&self) -> Vec<Finding> {
        // Unless the controller skips a field, only shared ownership can keep it from changing.
        let why = self.skip_reason.unwrap_or("another field manager owns it");
        self.preview
            .intended_changes
            .iter()
            .filter(|change| !self.takes_effect(change))
            .map(|change| {
                let message = format!("`{}` will not change: {why}", change.path);
                Finding::warn(ids::INTENDED_VANISHES, message)
            })
            .collect()
    }

    /// Returns whether the predicted object reflects an intended change.
    fn takes_effect(&self, change: &FieldChange) -> bool {
        let path = FieldPath::parse(&change.pointer);
        let predicted = path.get(&self.predicted).filter(|value| !value.is_null());
        let mut sent = normalized(self.input.sent);
        builtin::apply_defaults(self.input.id, self.input.schema, &mut sent);
        let in_git = path.get(&sent).filter(|value| !value.is_null());
        match (in_git, predicted) {
            (None, None) => true,
            // Git sets the field. The prediction must have that value, and none of the list items
            // that Git removed.
            (Some(in_git), Some(predicted)) => {
                let node = self.input.schema.root.descendant(path.steps());
                let removed = change
                    .before
                    .as_ref()
                    .map_or_default(|before| removed_items(before, in_git, node));
                is_subset(in_git, predicted, node)
                    && !removed
                        .iter()
                        .any(|item| contains_item(predicted, item, node))
            }
            (Some(_), None) => false,
            // Git removes the field, but it still exists. That is fine if it only holds entries
            // that others added.
            (None, Some(predicted)) => match &change.before {
                Some(before) => !any_part_remains(before, predicted),
                None => true,
            },
        }
    }

    /// Returns whether a manual change is still there after the apply.
    fn survives(&self, drift: &FieldChange) -> bool {
        let path = FieldPath::parse(&drift.pointer);
        let node = self.input.schema.root.descendant(path.steps());
        match (&drift.after, path.get(&self.predicted)) {
            (Some(edited), Some(predicted)) => is_subset(edited, predicted, node),
            // A field that was removed by hand stays removed.
            (None, None) => true,
            _ => false,
        }
    }

    /// Warns about effective changes that revert drift or have no counterpart in Git.
    fn unintended_change_warnings(&self) -> Vec<Finding> {
        let ObjectPreview {
            intended_changes: intended,
            drift,
            effective_changes: effective,
            ..
        } = self.preview;
        let reverted_drift: Vec<&FieldChange> =
            drift.iter().filter(|drift| !self.survives(drift)).collect();
        let mut findings = Vec::new();

        for change in effective
            .iter()
            .filter(|change| !is_tracking_only(change, &self.tracking_pointers))
        {
            let reverted_change = reverted_drift
                .iter()
                .find(|drift| pointers_overlap(&drift.pointer, &change.pointer));
            let is_intended = intended
                .iter()
                .any(|intended| pointers_overlap(&intended.pointer, &change.pointer));
            let mut redacted = change.clone();
            self.redactor
                .redact_change(self.input.id, &mut redacted, self.origins);
            let description = format!(
                "{} {} → {}",
                change.path,
                format_value(redacted.before.as_ref()),
                format_value(redacted.after.as_ref())
            );

            let message = match reverted_change {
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

            findings.push(Finding::warn(ids::EFFECTIVE_BEYOND_INTENDED, message));
        }

        findings
    }

    /// Notes the tracking labels and annotations that the apply has to add.
    fn missing_tracking_finding(&self) -> Option<Finding> {
        let is_missing = |change: &&FieldChange| {
            is_tracking_only(change, &self.tracking_pointers) && change.before.is_none()
        };
        let missing: Vec<String> = self
            .preview
            .effective_changes
            .iter()
            .filter(is_missing)
            .map(|change| format!("`{}`", change.path))
            .collect();
        if missing.is_empty() {
            return None;
        }
        let paths = missing.join(", ");
        let message = format!(
            "the live object lacks labels or annotations of its controller, which the apply \
             adds: {paths}"
        );
        Some(Finding::note(ids::MARKS_MISSING, message))
    }
}

/// Returns whether part of a removed value is still in `actual`. Additional map keys belong to
/// other managers.
fn any_part_remains(before: &Value, actual: &Value) -> bool {
    match (before, actual) {
        (Value::Object(before), Value::Object(actual)) => before.iter().any(|(key, value)| {
            actual
                .get(key)
                .is_some_and(|actual| any_part_remains(value, actual))
        }),
        _ => true,
    }
}

/// Returns the items of a non-atomic list that are in `before` but not in `expected`.
fn removed_items(before: &Value, expected: &Value, node: &SchemaNode) -> Vec<Value> {
    if node.server_merge == ListMerge::Atomic {
        return Vec::new();
    }
    before
        .as_array()
        .into_iter()
        .flatten()
        .filter(|item| !contains_item(expected, item, node))
        .cloned()
        .collect()
}

fn contains_item(list: &Value, item: &Value, node: &SchemaNode) -> bool {
    find_item(list, item, node).is_some()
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
