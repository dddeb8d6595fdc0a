//! Applies, reverts and reads the JSON patches (RFC 6902) that leeward renders.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use crate::model::backup_source::BACKUP_POINTER;
use crate::model::object::child_pointer;
use crate::model::{json_pointer, yaml};

/// Returns the operations of a patch file.
pub fn parse(patch: &[u8]) -> Option<Vec<Value>> {
    let mut documents = yaml::parse_documents(std::str::from_utf8(patch).ok()?).ok()?;
    match documents.pop()? {
        Value::Array(operations) => Some(operations),
        _ => None,
    }
}

/// Applies operations on the fields of mappings. Returns `None` if one of them fails.
pub(super) fn apply(document: &mut Value, operations: &[Value]) -> Option<()> {
    for operation in operations {
        let path = operation["path"].as_str()?;
        let value = &operation["value"];

        match operation["op"].as_str()? {
            "test" if document.pointer(path).unwrap_or(&Value::Null) == value => {}
            "add" | "replace" => set(document, path, Some(value))?,
            "remove" => set(document, path, None)?,
            _ => return None,
        }
    }
    Some(())
}

fn set(document: &mut Value, path: &str, value: Option<&Value>) -> Option<()> {
    let (parent, key) = json_pointer::split_last(path)?;
    let fields = document.pointer_mut(parent)?.as_object_mut()?;

    match value {
        Some(value) => fields.insert(key, value.clone()),
        None => fields.remove(&key),
    };
    Some(())
}

/// Undoes `operations`, which have a `test` of the old value before each `replace` and `remove`.
/// `backup` is the JSON pointer to the backup settings.
///
/// # Errors
/// Returns the path of a field that has neither its old nor its new value.
pub(super) fn revert(
    document: &mut Value,
    operations: &[Value],
    backup: &str,
) -> Result<(), String> {
    let operations = follow_schedules(document, operations, backup);

    for (index, operation) in operations.iter().enumerate().rev() {
        let path = operation["path"].as_str().unwrap_or_default();
        let test = index.checked_sub(1).map(|previous| &operations[previous]);
        let old = test
            .filter(|test| test["op"] == "test" && test["path"] == path)
            .map(|test| &test["value"]);
        let (old, new) = match operation["op"].as_str() {
            Some("add") => (None, Some(&operation["value"])),
            Some("replace") => (old, Some(&operation["value"])),
            Some("remove") => (old, None),
            _ => continue,
        };

        let current = document.pointer(path);
        // The patch created this mapping empty. If it now holds other fields, keep it.
        let is_used_parent = new == Some(&json!({})) && current != new;
        if current == old || is_used_parent {
            continue;
        }
        if current != new || set(document, path, old).is_none() {
            return Err(path.to_owned());
        }
    }
    Ok(())
}

/// Gives the operations on each schedule the index that it has in `document`, where the user may
/// have added or removed others. Drops those on a schedule that is gone.
fn follow_schedules(document: &Value, operations: &[Value], backup: &str) -> Vec<Value> {
    let prefix = format!("{backup}/schedule/");
    let split = |operation: &Value| {
        let path = operation["path"].as_str()?.strip_prefix(&prefix)?;
        let (index, field) = path.split_once('/')?;
        Some((index.to_owned(), field.to_owned()))
    };

    // The last operation on a name has the new name.
    let mut names = BTreeMap::new();
    for operation in operations {
        if let Some((index, _)) = split(operation).filter(|(_, field)| field == "name") {
            names.insert(index, &operation["value"]);
        }
    }

    let schedules = document.pointer(&format!("{backup}/schedule"));
    let schedules = schedules
        .and_then(Value::as_array)
        .map_or_default(Vec::as_slice);
    let follow = |operation: &Value| {
        let mut operation = operation.clone();
        if let Some((index, field)) = split(&operation) {
            let name = names.get(&index)?;
            let index = schedules
                .iter()
                .position(|schedule| schedule["name"] == **name)?;
            operation["path"] = format!("{prefix}{index}/{field}").into();
        }
        Some(operation)
    };
    operations.iter().filter_map(follow).collect()
}

/// Returns the changes that a patch makes to backup settings as operations on a cluster object,
/// whether it is written for that object or for Helm values.
pub fn backup_operations(operations: &[Value]) -> Vec<Value> {
    let path = |operation: &Value| operation["path"].as_str().unwrap_or_default().to_owned();
    if operations
        .iter()
        .any(|operation| path(operation).starts_with(BACKUP_POINTER))
    {
        return operations.to_vec();
    }

    let from_text = text_operations(operations);
    let changes = from_text
        .as_deref()
        .unwrap_or(operations)
        .iter()
        .filter(|operation| operation["op"] != "test" && operation["value"] != json!({}));
    changes
        .filter_map(|operation| {
            let path = path(operation);
            let (_, inside) = path.split_once("/backup/")?;

            let mut operation = operation.clone();
            operation["path"] = format!("{BACKUP_POINTER}/{inside}").into();
            Some(operation)
        })
        .collect()
}

/// Returns the changes inside a string of values, if the patch replaces such a string.
fn text_operations(operations: &[Value]) -> Option<Vec<Value>> {
    let [.., test, replace] = operations else {
        return None;
    };
    if !replace["path"].as_str()?.ends_with("/helm/values") {
        return None;
    }

    let parse = |operation: &Value| {
        yaml::parse_helm_values(operation["value"].as_str()?)
            .ok()?
            .pop()
    };
    let mut differences = Vec::new();
    collect_differences(&parse(test)?, &parse(replace)?, "", &mut differences);
    Some(differences)
}

/// Appends an `add` for each field of `new` that differs from `old`. A new storage is one field.
fn collect_differences(old: &Value, new: &Value, path: &str, operations: &mut Vec<Value>) {
    let is_new_storage = old.is_null()
        && json_pointer::split_last(path).is_some_and(|(parent, _)| parent.ends_with("/storages"));

    match new {
        _ if old == new => {}
        Value::Object(fields) if !is_new_storage => {
            for (key, value) in fields {
                collect_differences(&old[key], value, &child_pointer(path, key), operations);
            }
        }
        _ => operations.push(json!({"op": "add", "path": path, "value": new})),
    }
}
