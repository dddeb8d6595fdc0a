//! Edits JSON values by the field paths that leeward prints in findings.

use serde_json::Value;

/// Removes the field at a path such as `spec.list[].name`, where `[]` means every item of the list.
pub(crate) fn remove(value: &mut Value, path: &str) {
    let Some((parent, rest)) = path.split_once('.') else {
        drop(value.as_object_mut().and_then(|fields| fields.remove(path)));
        return;
    };

    match parent.strip_suffix("[]") {
        Some(list) => value[list]
            .as_array_mut()
            .into_iter()
            .flatten()
            .for_each(|item| remove(item, rest)),
        None => remove(&mut value[parent], rest),
    }
}
