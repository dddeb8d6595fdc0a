//! Fields by the paths that findings use.

use serde_json::Value;

/// Removes a field: `spec.list[].name`.
pub(crate) fn remove(value: &mut Value, path: &str) {
    let Some((above, below)) = path.split_once('.') else {
        drop(value.as_object_mut().and_then(|fields| fields.remove(path)));
        return;
    };
    match above.strip_suffix("[]") {
        Some(list) => value[list].as_array_mut().into_iter().flatten().for_each(|item| remove(item, below)),
        None => remove(&mut value[above], below),
    }
}
