//! Formats the change of one field: on one line for scalars, or as a diff of the YAML.

use serde_json::Value;
use similar::{ChangeTag, TextDiff};

use crate::preview::FieldChange;
use crate::report::Style;

/// The number of unchanged lines around each hunk.
const CONTEXT_LINES: usize = 2;

/// Returns the lines of a change. The first one has the field's path and ends with `note`.
pub(super) fn lines(change: &FieldChange, note: Option<&str>) -> Vec<(Style, String)> {
    let note = note.unwrap_or_default();
    let path = &change.path;
    let manager = change
        .changed_by
        .as_ref()
        .map(|manager| format!(" ({manager})"))
        .unwrap_or_default();
    let before = change.before.as_ref().map(to_yaml);
    let after = change.after.as_ref().map(to_yaml);

    let fits_one_line = before
        .iter()
        .chain(&after)
        .all(|yaml| yaml.lines().count() == 1);
    if fits_one_line {
        let before = before.as_deref().map_or("none", str::trim_end);
        let after = after.as_deref().map_or("none", str::trim_end);
        return vec![(
            Style::Plain,
            format!("{path}  {before} → {after}{manager}{note}"),
        )];
    }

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

fn to_yaml(value: &Value) -> String {
    serde_yaml::to_string(value).expect("every JSON value is valid YAML")
}
