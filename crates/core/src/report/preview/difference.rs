//! Formats the change of one field: on one line for scalars, or as a diff of the YAML.

use serde_json::Value;
use similar::{ChangeTag, TextDiff};

use crate::preview::{FieldChange, pointers_overlap};
use crate::report::Style;

/// The number of unchanged lines around each hunk.
const CONTEXT_LINES: usize = 2;

/// Returns the lines of a change. The first one has the field's path and ends with `note`.
pub(super) fn lines(change: &FieldChange, note: Option<&str>) -> Vec<(Style, String)> {
    let note = note.unwrap_or_default();
    let path = &change.path;
    let manager = manager_suffix(change);
    if let Some((before, after)) = values_on_one_line(change.before.as_ref(), change.after.as_ref())
    {
        return vec![(
            Style::Plain,
            format!("{path}  {before} → {after}{manager}{note}"),
        )];
    }

    let before = change.before.as_ref().map(to_yaml);
    let after = change.after.as_ref().map(to_yaml);
    let diff = TextDiff::from_lines(
        before.as_deref().unwrap_or_default(),
        after.as_deref().unwrap_or_default(),
    );
    let mut lines = vec![(Style::Plain, format!("{path}{manager}{note}"))];
    for (index, hunk) in diff.grouped_ops(CONTEXT_LINES).iter().enumerate() {
        if index > 0 {
            lines.push((Style::Plain, "    …".to_owned()));
        }

        for line in hunk
            .iter()
            .flat_map(|operation| diff.iter_changes(operation))
        {
            let style = match line.tag() {
                ChangeTag::Insert => Style::Added,
                ChangeTag::Delete => Style::Removed,
                ChangeTag::Equal => Style::Plain,
            };
            lines.push((
                style,
                format!("  {} {}", line.tag(), line.value().trim_end()),
            ));
        }
    }

    lines
}

/// Returns whether one of `others` changes the same field, a part of it, or a field that contains it.
pub(super) fn overlaps_any(change: &FieldChange, others: &[FieldChange]) -> bool {
    others
        .iter()
        .any(|other| pointers_overlap(&other.pointer, &change.pointer))
}

/// Returns both values as YAML, or `None` if one has several lines.
pub(super) fn values_on_one_line(
    before: Option<&Value>,
    after: Option<&Value>,
) -> Option<(String, String)> {
    let one_line = |value: Option<&Value>| {
        let yaml = value.map_or_else(|| "none".to_owned(), to_yaml);
        (yaml.lines().count() == 1).then(|| yaml.trim_end().to_owned())
    };
    Some((one_line(before)?, one_line(after)?))
}

/// Names the field manager that changed the live value, if it is known.
fn manager_suffix(change: &FieldChange) -> String {
    change
        .changed_by
        .as_ref()
        .map_or_default(|manager| format!(" ({manager})"))
}

pub(super) fn to_yaml(value: &Value) -> String {
    serde_yaml::to_string(value).expect("every JSON value is valid YAML")
}
