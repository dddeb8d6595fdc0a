//! Formats the changes of a plan for `--details`.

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
        None => "unset".to_owned(),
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
