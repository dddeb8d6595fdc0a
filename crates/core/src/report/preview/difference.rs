//! One field that differs, in lines: a word for each side, or what differs as YAML.

use serde_json::Value;
use similar::TextDiff;

use crate::preview::Change;

/// How many lines around a difference are shown.
const CONTEXT: usize = 2;

/// Returns a change in lines; `note` is what has to be known of it.
pub(super) fn lines(change: &Change, note: &str) -> Vec<String> {
    let by = change.by.as_ref().map(|by| format!(" ({by})")).unwrap_or_default();
    let before = yaml(change.before.as_ref());
    let after = yaml(change.after.as_ref());
    if [&before, &after].iter().all(|side| side.lines().count() == 1) {
        return vec![format!("{}  {} → {}{by}{note}", change.path, before.trim_end(), after.trim_end())];
    }
    let side = |text: String, value: &Option<Value>| if value.is_some() { text } else { String::new() };
    let before = side(before, &change.before);
    let after = side(after, &change.after);
    let diff = TextDiff::from_lines(&before, &after);
    let mut lines = vec![format!("{}{by}{note}", change.path)];
    for (number, group) in diff.grouped_ops(CONTEXT).iter().enumerate() {
        lines.extend((number > 0).then(|| "    …".to_owned()));
        let changes = group.iter().flat_map(|op| diff.iter_changes(op));
        lines.extend(changes.map(|line| format!("  {} {}", line.tag(), line.value().trim_end())));
    }
    lines
}

/// Returns a value as YAML, `none` where there is none.
fn yaml(value: Option<&Value>) -> String {
    value.map_or_else(|| "none\n".to_owned(), |value| serde_yaml::to_string(value).expect("JSON is YAML"))
}
