//! Names the fields of a failed storage that the storage which replaces it does not have.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::GuardContext;
use crate::model::backup::Storage;
use crate::model::finding::{Finding, ids};
use crate::model::incident::Stage;
use crate::model::storage_field::{Purpose, StorageField};
use crate::plan::POD_FIELDS;

pub(super) fn check(context: &GuardContext) -> Vec<Finding> {
    if context.request.stage != Stage::Protect {
        return Vec::new();
    }

    let incident = &context.desired.incident;
    let before = &context.subject.without_overlay.backup;
    let after = &context.desired.backup;
    let mut replacements: BTreeMap<&str, &str> = BTreeMap::new();
    for moved in &incident.schedules {
        if let Some(schedule) = after.schedule(&moved.new_name) {
            replacements.insert(&moved.original_storage, &schedule.storage);
        }
    }
    replacements
        .entry(&incident.pitr.original_storage)
        .or_insert(&incident.destination.binlog_storage);

    let storages = replacements
        .into_iter()
        .filter_map(|(old, new)| before.storages.get(old).zip(after.storages.get(new)));
    storages
        .filter_map(|(old, new)| report_dropped_fields(old, new))
        .collect()
}

/// Reports the fields of `old` that `new` lacks. The finding is a warning if leeward does not know
/// one of them, because backups may depend on it. Otherwise it is a note.
fn report_dropped_fields(old: &Storage, new: &Storage) -> Option<Finding> {
    let kept = list_fields(new);
    let mut dropped = list_fields(old);
    dropped.retain(|field| !kept.contains(field) && !is_location(field));
    // Volumes have no server.
    if new.is_volume() {
        dropped.remove("verifyTLS");
    }
    if dropped.is_empty() {
        return None;
    }

    let names: Vec<String> = dropped
        .iter()
        .map(|field| format!("`{}`", field.escape_debug()))
        .collect();
    let message = format!(
        "storage `{}` does not get {} of `{}`",
        new.name,
        names.join(", "),
        old.name
    );
    let is_known = |field: &&str| POD_FIELDS.contains(field) || StorageField::find(field).is_some();
    if dropped.iter().all(is_known) {
        return Some(Finding::note(ids::FIELD_DROPPED, message));
    }

    let message = format!("{message}; it is not known whether backups need that");
    let hint =
        "if they do, add a storage with these settings to the cluster, and name it with --to";
    Some(Finding::warn(ids::FIELD_DROPPED, message).hint(hint))
}

fn is_location(name: &str) -> bool {
    StorageField::find(name).is_some_and(|field| field.purpose == Purpose::Location)
}

/// Returns the names of the fields that are set in a storage, or in its block `s3` or `azure`.
fn list_fields(storage: &Storage) -> BTreeSet<&str> {
    let blocks = [&storage.value, &storage.value[storage.kind()]];
    let fields = blocks.into_iter().filter_map(Value::as_object).flatten();
    fields
        .filter(|(name, value)| *name != storage.kind() && is_set_by_user(value))
        .map(|(name, _)| name.as_str())
        .collect()
}

fn is_set_by_user(value: &Value) -> bool {
    match value {
        Value::Null => false,
        Value::Array(items) => !items.is_empty(),
        Value::Object(entries) => entries.keys().any(|key| !key.starts_with("leeward/")),
        _ => true,
    }
}
