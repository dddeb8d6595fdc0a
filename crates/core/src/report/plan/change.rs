//! Formats the changes of a plan for `--details`, and those of a repair for the summary.

use std::collections::BTreeMap;

use serde_json::Value;

use crate::model::location::mask_user_info;
use crate::plan::BackupChange;

/// Returns the lines of one change.
pub(super) fn lines(change: &BackupChange) -> Vec<String> {
    match change {
        BackupChange::AddStorage { name, value, .. } => {
            vec![
                format!("storage   + {name}"),
                format!("          {}", describe_location(value)),
            ]
        }
        BackupChange::RemoveStorage { name } => vec![format!("storage   - {name}")],
        BackupChange::SetStorageField {
            storage,
            field,
            was,
            now,
        } => {
            let field = field.join(".");
            vec![format!(
                "storage   {storage}: {field} {} → {}",
                format_value(was.as_ref()),
                format_value(Some(now))
            )]
        }
        BackupChange::MoveSchedule { was, now } => {
            let renamed = if was.name == now.name {
                String::new()
            } else {
                format!(", renamed {}", now.name)
            };
            let moved = format!(
                "schedule  {}: {} → {}{renamed}",
                was.name, was.storage, now.storage
            );
            let before = retention(&was.value);
            let after = retention(&now.value);
            let retention_change =
                (before != after).then(|| format!("          retention {before} → {after}"));

            std::iter::once(moved).chain(retention_change).collect()
        }
        BackupChange::SetPitr { field, was, now } => {
            vec![format!(
                "pitr      {field} {} → {}",
                format_value(was.as_ref()),
                format_value(Some(now))
            )]
        }
    }
}

/// Returns the old and the new value of each repaired field, for example `minio-a, minio-a-binlogs:
/// s3.region unset → eu-west-1`. Storages with the same changes are named together.
pub(super) fn summarize_settings(changes: &[BackupChange]) -> Vec<String> {
    let describe = |field: &str, was: &Option<Value>, now: &Value| {
        let (was, now) = (format_value(was.as_ref()), format_value(Some(now)));
        format!("{field} {was} → {now}")
    };

    let mut by_storage: BTreeMap<&str, Vec<String>> = BTreeMap::new();
    let mut of_collector = Vec::new();
    for change in changes {
        match change {
            BackupChange::SetStorageField {
                storage,
                field,
                was,
                now,
            } => {
                let text = describe(&field.join("."), was, now);
                by_storage.entry(storage).or_default().push(text);
            }
            BackupChange::SetPitr { field, was, now } if field != "enabled" => {
                of_collector.push(describe(&format!("pitr.{field}"), was, now));
            }
            _ => {}
        }
    }

    let mut by_text: BTreeMap<String, Vec<&str>> = BTreeMap::new();
    for (storage, texts) in by_storage {
        by_text.entry(texts.join(", ")).or_default().push(storage);
    }
    by_text
        .into_iter()
        .map(|(text, storages)| format!("{}: {text}", storages.join(", ")))
        .chain(of_collector)
        .collect()
}

fn describe_location(value: &Value) -> String {
    let text = |pointer: &str| {
        value
            .pointer(pointer)
            .and_then(Value::as_str)
            .unwrap_or("default")
    };

    if value.get("type").and_then(Value::as_str) == Some("filesystem") {
        let claim = "/volume/persistentVolumeClaim";
        let size = format!("{claim}/resources/requests/storage");
        let class = format!("{claim}/storageClassName");
        return format!(
            "a volume of {} for each backup, StorageClass {}",
            text(&size),
            text(&class)
        );
    }

    format!(
        "s3 {}, bucket {}",
        mask_user_info(text("/s3/endpointUrl")),
        text("/s3/bucket")
    )
}

fn format_value(value: Option<&Value>) -> String {
    match value {
        None | Some(Value::Null) => "unset".to_owned(),
        Some(Value::String(text)) => text.clone(),
        Some(value) => value.to_string(),
    }
}

/// Formats the retention of a schedule, from `retention` or the older field `keep`.
pub(super) fn retention(schedule: &Value) -> String {
    match (schedule.get("retention"), schedule.get("keep")) {
        (Some(retention), _) => {
            let deletes =
                retention.get("deleteFromStorage").and_then(Value::as_bool) != Some(false);
            let count = format_value(retention.get("count"));
            if deletes {
                count
            } else {
                format!("{count} (data kept)")
            }
        }
        (None, Some(keep)) => keep.to_string(),
        (None, None) => "unlimited".to_owned(),
    }
}
