//! Tests of whole previews, by subject.

mod existence;
mod manual_changes;
mod origins;
mod updates;

use serde_json::Value;

use super::ObjectPreview;
use super::diff::crosscheck;

/// Formats each change that the apply makes to the live object as `path before → after`.
fn format_effective_changes(object: &ObjectPreview) -> Vec<String> {
    let text = |value: &Option<Value>| crosscheck::format_value(value.as_ref());
    object
        .effective_changes
        .iter()
        .map(|change| {
            format!(
                "{} {} → {}",
                change.path,
                text(&change.before),
                text(&change.after)
            )
        })
        .collect()
}
