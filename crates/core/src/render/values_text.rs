//! Edits the lines of Helm values, which may be a string of YAML inside another YAML document.

use serde_json::{Value, json};

use super::json_patch;
use super::merge_patch::SCHEDULE_RENAMES;
use super::yaml_edit::YamlFile;
use crate::failure::{Failure, refused};
use crate::model::helm::ValuesLocation;
use crate::redact::secret_values;

/// Edits the document at `index` in a file so that it has the value `expanded`. If the file has the
/// Helm values as a string, `expanded` has them as parsed YAML. Returns `None` if the document's
/// lines cannot be edited.
pub fn edit_file(
    bytes: &[u8],
    index: usize,
    location: &ValuesLocation,
    mut expanded: Value,
) -> Option<Vec<u8>> {
    let mut file = YamlFile::parse_for(bytes, location)?;

    if location.is_text {
        let old = file
            .documents()
            .get(index)?
            .pointer(&location.pointer)?
            .as_str()?;
        let values = expanded.pointer_mut(&location.pointer)?;
        let new = edit_text(old, values.take())?;
        *values = new.as_str().into();

        let mut documents = file.documents().to_vec();
        documents[index] = expanded.clone();
        if let Some(edited) = replace_block(bytes, location, old, &new, &documents) {
            return Some(edited);
        }
    }

    file.set_document(index, expanded, SCHEDULE_RENAMES)?;
    file.to_bytes()
}

fn edit_text(text: &str, values: Value) -> Option<String> {
    let mut file = YamlFile::parse_helm_values(text.as_bytes())?;
    file.set_document(0, values, SCHEDULE_RENAMES)?;
    String::from_utf8(file.to_bytes()?).ok()
}

/// Replaces the lines of a block scalar, if the file then parses to `expected`.
fn replace_block(
    bytes: &[u8],
    location: &ValuesLocation,
    old: &str,
    new: &str,
    expected: &[Value],
) -> Option<Vec<u8>> {
    let text = std::str::from_utf8(bytes).ok()?;
    let line_end = if text.contains("\r\n") { "\r\n" } else { "\n" };
    let first_line = old.lines().find(|line| !line.is_empty())?;

    let mut indents: Vec<&str> = (text.lines())
        .filter_map(|line| line.strip_suffix(first_line))
        .filter(|indent| indent.bytes().all(|byte| byte == b' '))
        .collect();
    indents.sort_unstable();
    indents.dedup();

    indents.into_iter().find_map(|indent| {
        let indented = |block: &str| {
            let lines = block.lines().map(|line| match line {
                "" => String::new(),
                line => format!("{indent}{line}"),
            });
            lines.collect::<Vec<_>>().join(line_end)
        };

        let old = indented(old);
        text.match_indices(&old).find_map(|(start, _)| {
            let edited = [&text[..start], &indented(new), &text[start + old.len()..]].concat();
            let file = YamlFile::parse_for(edited.as_bytes(), location)?;
            (file.documents() == expected).then(|| edited.into_bytes())
        })
    })
}

/// Converts operations inside a string of values to a `test` and a `replace` of the whole string.
pub(super) fn replace_operations(
    location: &ValuesLocation,
    document: &Value,
    operations: &[Value],
) -> Result<[Value; 2], Failure> {
    let cannot_edit = |reason: &str| {
        refused(format!(
            "the `values` string of `{}` {reason}",
            location.object
        ))
        .hint("write it as `valuesObject` first, or get the block to paste from `plan --manual`")
    };

    let old = document.pointer(&location.pointer).unwrap_or(&Value::Null);
    let secrets = secret_values(old);
    if !secrets.is_empty() {
        let has_secret = |line: &str| secrets.iter().any(|secret| line.contains(secret));
        let position = (old
            .as_str()
            .unwrap_or_default()
            .lines()
            .position(has_secret))
        .map_or_default(|index| format!(" in its line {}", index + 1));
        return Err(cannot_edit(&format!(
            "has a password or key{position}, which a patch would have to repeat"
        )));
    }

    let mut expanded = location.expand(document)?;
    let new = json_patch::apply(&mut expanded, operations)
        .and_then(|()| edit_text(old.as_str()?, expanded.pointer(&location.pointer)?.clone()))
        .ok_or_else(|| cannot_edit("cannot be edited line by line"))?;

    Ok([
        json!({"op": "test", "path": location.pointer, "value": old}),
        json!({"op": "replace", "path": location.pointer, "value": new}),
    ])
}
