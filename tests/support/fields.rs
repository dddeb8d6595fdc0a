//! Edits JSON values by the field paths that leeward prints in findings.

use serde_json::Value;

/// Removes the field at a path such as `spec.list[].name`, where `[]` means every item of the list.
pub(crate) fn remove(value: &mut Value, path: &str) {
    let Some((parent, rest)) = path.split_once('.') else {
        if let Some(fields) = value.as_object_mut() {
            fields.remove(path);
        }
        return;
    };

    match parent.strip_suffix("[]") {
        Some(list) => {
            if let Some(items) = value[list].as_array_mut() {
                for item in items {
                    remove(item, rest);
                }
            }
        }
        None => remove(&mut value[parent], rest),
    }
}
