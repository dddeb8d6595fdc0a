//! Computes the changes between two backup specs, in the order in which they are written to the
//! overlay, the kustomize patch that leeward generates for an incident.
//!
//! A difference that leeward never makes is refused: it means that someone edited the overlay.

use std::collections::BTreeSet;

use serde::Serialize;
use serde_json::Value;

use super::hints::protect_command;
use crate::model::backup::{BackupSpec, Schedule, Storage};
use crate::model::finding::{Finding, ids};
use crate::model::incident::{Action, Incident};

/// One change to `spec.backup`. `was` is the value before it, and `now` the value after it.
/// If the merge of a repair removes a field, `now` is null.
#[derive(Debug, Clone, PartialEq, Serialize)]
#[serde(tag = "kind", rename_all = "kebab-case")]
pub enum BackupChange {
    AddStorage {
        name: String,
        value: Value,
        role: StorageRole,
    },
    RemoveStorage {
        name: String,
    },
    /// Sets a field of an existing storage.
    SetStorageField {
        storage: String,
        /// The path to the field inside the storage.
        field: Vec<String>,
        was: Option<Value>,
        now: Value,
    },
    /// Points a schedule at another storage, usually under a new name.
    MoveSchedule {
        was: Schedule,
        now: Schedule,
    },
    /// Sets a field of `pitr`.
    SetPitr {
        field: String,
        was: Option<Value>,
        now: Value,
    },
}

/// The purpose of a new storage.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum StorageRole {
    /// Full backups on S3.
    Backups,
    Binlogs,
    /// Full backups on volumes.
    Buffer,
}

impl BackupChange {
    pub fn any_moves_schedule(changes: &[Self]) -> bool {
        (changes.iter()).any(|change| matches!(change, Self::MoveSchedule { .. }))
    }

    /// Returns a copy with `transform` applied to every string in its values, for redaction.
    #[must_use]
    pub fn map_strings(&self, transform: &dyn Fn(&str) -> String) -> Self {
        let mut copy = self.clone();
        match &mut copy {
            Self::RemoveStorage { .. } => {}
            Self::AddStorage { value, .. } => *value = map_strings(value, transform),
            Self::SetStorageField { was, now, .. } | Self::SetPitr { was, now, .. } => {
                *was = was.as_ref().map(|was| map_strings(was, transform));
                *now = map_strings(now, transform);
            }
            Self::MoveSchedule { was, now } => {
                for schedule in [was, now] {
                    schedule.value = map_strings(&schedule.value, transform);
                }
            }
        }

        copy
    }
}

fn map_strings(value: &Value, transform: &dyn Fn(&str) -> String) -> Value {
    match value {
        Value::String(text) => Value::String(transform(text)),
        Value::Array(items) => items
            .iter()
            .map(|item| map_strings(item, transform))
            .collect(),
        Value::Object(fields) => fields
            .iter()
            .map(|(name, value)| (name.clone(), map_strings(value, transform)))
            .collect(),
        other => other.clone(),
    }
}

/// Returns the changes that turn `before` into `after`.
pub(super) fn diff_specs(
    before: &BackupSpec,
    after: &BackupSpec,
    incident: &Incident,
) -> Result<Vec<BackupChange>, Finding> {
    diff(before, after, incident, None)
}

/// Like [`diff_specs`], for a `before` that can have an earlier stage of the incident. A repair may
/// remove the fields that its earlier stage added.
pub(super) fn diff_on_merge(
    before: &BackupSpec,
    after: &BackupSpec,
    incident: &Incident,
) -> Result<Vec<BackupChange>, Finding> {
    let removed = (incident.action == Action::Repair).then_some(&Value::Null);
    diff(before, after, incident, removed)
}

/// `removed` is the value that stands for a removed field. Without it, a removal is refused.
fn diff(
    before: &BackupSpec,
    after: &BackupSpec,
    incident: &Incident,
    removed: Option<&Value>,
) -> Result<Vec<BackupChange>, Finding> {
    let mut changes = added_storages(before, after, incident);
    changes.extend(changed_storage_fields(before, after, incident, removed)?);
    changes.extend(moved_schedules(before, after, incident)?);
    changes.extend(changed_pitr_fields(before, after, incident, removed)?);
    Ok(changes)
}

/// Returns the new storages, with the one for binlogs last.
fn added_storages(
    before: &BackupSpec,
    after: &BackupSpec,
    incident: &Incident,
) -> Vec<BackupChange> {
    let role = |name: &str, kind: &str| match kind {
        "filesystem" => StorageRole::Buffer,
        _ if name == incident.destination.binlog_storage => StorageRole::Binlogs,
        _ => StorageRole::Backups,
    };
    let new_storages = after
        .storages
        .values()
        .filter(|storage| !before.storages.contains_key(&storage.name));
    let to_change = |storage: &Storage| BackupChange::AddStorage {
        name: storage.name.clone(),
        value: storage.value.clone(),
        role: role(&storage.name, storage.kind()),
    };
    let (binlogs, backups): (Vec<_>, Vec<_>) =
        new_storages.partition(|storage| storage.name == incident.destination.binlog_storage);

    backups.into_iter().chain(binlogs).map(to_change).collect()
}

fn changed_storage_fields(
    before: &BackupSpec,
    after: &BackupSpec,
    incident: &Incident,
    removed: Option<&Value>,
) -> Result<Vec<BackupChange>, Finding> {
    let mut changes = Vec::new();
    for (name, storage) in &before.storages {
        let Some(updated) = after.storages.get(name) else {
            return Err(unexpected_difference(
                incident,
                &format!("storage `{name}` is gone"),
            ));
        };

        let mut fields = Vec::new();
        diff_fields(&storage.value, &updated.value, &mut Vec::new(), &mut fields);
        for FieldDifference {
            path,
            before: was,
            after: now,
        } in fields
        {
            let Some(now) = now.or(removed.cloned()) else {
                return Err(unexpected_difference(
                    incident,
                    &format!("`{}` of storage `{name}` is gone", path.join("/")),
                ));
            };

            changes.push(BackupChange::SetStorageField {
                storage: name.clone(),
                field: path,
                was,
                now,
            });
        }
    }

    Ok(changes)
}

/// A field with two different values. `None` means that the field is absent.
struct FieldDifference {
    path: Vec<String>,
    before: Option<Value>,
    after: Option<Value>,
}

/// Compares two mappings recursively, and appends to `differences`. Lists are compared as a whole.
/// `path` is the stack of field names that leads to the two values.
fn diff_fields(
    before: &Value,
    after: &Value,
    path: &mut Vec<String>,
    differences: &mut Vec<FieldDifference>,
) {
    match (before.as_object(), after.as_object()) {
        (Some(before), Some(after)) => {
            for key in before.keys().chain(after.keys()).collect::<BTreeSet<_>>() {
                path.push(key.clone());
                match (before.get(key), after.get(key)) {
                    (Some(old), Some(new)) => diff_fields(old, new, path, differences),
                    // Report each field of a new mapping separately.
                    (None, Some(new)) if new.is_object() => {
                        let empty = Value::Object(serde_json::Map::default());
                        diff_fields(&empty, new, path, differences);
                    }
                    (old, new) => differences.push(FieldDifference {
                        path: path.clone(),
                        before: old.cloned(),
                        after: new.cloned(),
                    }),
                }

                path.pop();
            }
        }
        _ if before != after => {
            differences.push(FieldDifference {
                path: path.clone(),
                before: Some(before.clone()),
                after: Some(after.clone()),
            });
        }
        _ => {}
    }
}

/// Compares the schedules by position, since their names can change.
fn moved_schedules(
    before: &BackupSpec,
    after: &BackupSpec,
    incident: &Incident,
) -> Result<Vec<BackupChange>, Finding> {
    if before.schedules.len() != after.schedules.len() {
        return Err(unexpected_difference(
            incident,
            "the number of schedules differs",
        ));
    }

    let pairs = before
        .schedules
        .iter()
        .zip(&after.schedules)
        .filter(|(was, now)| was != now);
    Ok(pairs
        .map(|(was, now)| BackupChange::MoveSchedule {
            was: was.clone(),
            now: now.clone(),
        })
        .collect())
}

/// Compares the point-in-time recovery settings. Only `enabled` and `storageName` may change, and
/// in a repair the two times.
fn changed_pitr_fields(
    before: &BackupSpec,
    after: &BackupSpec,
    incident: &Incident,
    removed: Option<&Value>,
) -> Result<Vec<BackupChange>, Finding> {
    let mut fields = Vec::new();
    diff_fields(
        &before.pitr.value,
        &after.pitr.value,
        &mut Vec::new(),
        &mut fields,
    );

    // The fields are sorted, so a reviewer sees `enabled` before `storageName`.
    let mut changes = Vec::new();
    for difference in fields {
        let field = difference.path.join("/");
        let may_change = match field.as_str() {
            "enabled" | "storageName" => true,
            "timeoutSeconds" | "timeBetweenUploads" => !incident.settings.is_empty(),
            _ => false,
        };
        let (true, Some(now)) = (may_change, difference.after.or(removed.cloned())) else {
            return Err(unexpected_difference(
                incident,
                &format!("`{field}` of pitr differs"),
            ));
        };
        changes.push(BackupChange::SetPitr {
            field,
            was: difference.before,
            now,
        });
    }

    Ok(changes)
}

fn unexpected_difference(incident: &Incident, difference: &str) -> Finding {
    Finding::refuse(
        ids::OVERLAY_CHANGED,
        format!("{difference} between the cluster with and without the overlay of this incident"),
    )
    .hint(protect_command(incident))
}
