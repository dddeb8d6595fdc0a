//! Adapts the JSON patch of a merged incident to later edits of the user's manifests.
//!
//! The patch redirects backup schedules to another storage. It addresses them by index, and guards
//! each change with a `test` operation on the old value. So it stops applying once the user adds,
//! removes or reorders schedules, or changes a retention.
//!
//! The adapted patch is never committed. leeward only builds it, to learn which state the incident
//! intends, and renders a new patch from that.

use serde_json::{Value, json};

use crate::model::backup::Schedule;
use crate::model::cluster::Cluster;
use crate::model::incident::Incident;
use crate::model::yaml;

/// An operation of the patch on one field of a schedule.
struct ScheduleOperation<'a> {
    /// The schedule's index when the patch was written.
    index: &'a str,
    field: &'a str,
    operation: &'a Value,
}

impl<'a> ScheduleOperation<'a> {
    /// Returns `None` unless the path of `operation` is `prefix` followed by `INDEX/FIELD`.
    fn parse(operation: &'a Value, prefix: &str) -> Option<Self> {
        let path = operation["path"].as_str()?;
        let (index, field) = path.strip_prefix(prefix)?.split_once('/')?;
        Some(Self {
            index,
            field,
            operation,
        })
    }

    fn is_test(&self) -> bool {
        self.operation["op"] == "test"
    }

    /// Returns whether the field is `retention`, or `keep`, its older form.
    fn is_on_retention(&self) -> bool {
        matches!(self.field, "retention" | "keep")
    }
}

/// Returns `patch` with the indices that its schedules have in `cluster`, which is built without
/// the patch.
///
/// Returns `None` if the user may have renamed one of these schedules, or if leeward did not write
/// the patch.
pub fn rebase_patch(patch: &[u8], incident: &Incident, cluster: &Cluster) -> Option<Vec<u8>> {
    let text = std::str::from_utf8(patch).ok()?;
    let document = yaml::parse_documents(text).ok()?.pop()?;
    let prefix = format!("{}/schedule/", cluster.backup_source.json_pointer);
    let have_same_index = |left: &Value, right: &Value| {
        let left = ScheduleOperation::parse(left, &prefix);
        let right = ScheduleOperation::parse(right, &prefix);
        left.map(|left| left.index) == right.map(|right| right.index)
    };

    let schedules = &cluster.backup.schedules;
    let mut rebased = Vec::new();
    // The incident's record lists the schedules in the same order as the patch.
    let mut recorded_schedules = incident.schedules.iter();
    for group in document.as_array()?.chunk_by(have_same_index) {
        let operations: Vec<ScheduleOperation> = group
            .iter()
            .filter_map(|operation| ScheduleOperation::parse(operation, &prefix))
            .collect();
        if operations.is_empty() {
            // This group changes other fields, such as the storages, and has no index to adapt.
            rebased.extend_from_slice(group);
            continue;
        }

        let recorded_name = &recorded_schedules.next()?.original_name;
        let name = find_name_in_test(&operations).unwrap_or(recorded_name);
        let index = match schedules.iter().position(|schedule| schedule.name == name) {
            Some(index) => index,
            None if may_have_renamed_schedule(schedules, incident) => return None,
            // The user deleted the schedule, so drop its operations.
            None => continue,
        };

        // A retention that the user has edited since wins over that of the patch.
        let keeps_users_retention = is_retention_edited(&schedules[index], &operations);

        rebased.push(json!({"op": "test", "path": format!("{prefix}{index}/name"), "value": name}));
        for original in &operations {
            if keeps_users_retention && original.is_on_retention() {
                continue;
            }
            let mut reindexed = original.operation.clone();
            reindexed["path"] = format!("{prefix}{index}/{}", original.field).into();
            rebased.push(reindexed);
        }
    }

    serde_json::to_vec(&rebased).ok()
}

/// Returns the name that a `test` operation expects the schedule to have.
fn find_name_in_test<'a>(operations: &[ScheduleOperation<'a>]) -> Option<&'a str> {
    let test = operations
        .iter()
        .find(|operation| operation.is_test() && operation.field == "name")?;
    test.operation["value"].as_str()
}

/// Returns whether a failed storage has a schedule that the incident does not list. That may be a
/// listed schedule under a new name.
fn may_have_renamed_schedule(schedules: &[Schedule], incident: &Incident) -> bool {
    let is_listed = |name: &str| {
        incident
            .schedules
            .iter()
            .any(|listed| listed.original_name == name)
    };
    schedules.iter().any(|schedule| {
        incident.affected.storages.contains(&schedule.storage) && !is_listed(&schedule.name)
    })
}

/// Returns whether the retention of `schedule` differs from the one that `operations` were written
/// for.
fn is_retention_edited(schedule: &Schedule, operations: &[ScheduleOperation]) -> bool {
    let is_on_field = |field: &str| operations.iter().any(|operation| operation.field == field);
    // Writing `retention` always removes `keep`, so a `keep` that the patch leaves alone is new.
    if is_on_field("retention") && !is_on_field("keep") && !schedule.value["keep"].is_null() {
        return true;
    }

    let mut on_retention = operations
        .iter()
        .filter(|operation| operation.is_on_retention());
    on_retention.any(
        |ScheduleOperation {
             field, operation, ..
         }| {
            let current = &schedule.value[*field];
            match operation["op"].as_str() {
                Some("test") => *current != operation["value"],
                // The patch uses `add` only for a field that the schedule did not have.
                Some("add") => !current.is_null() && *current != operation["value"],
                _ => false,
            }
        },
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the operations that turn `keep: 3` into a `retention`.
    fn replace_keep() -> [Value; 3] {
        [
            json!({"op": "add", "path": "/0/retention", "value": {"count": 3}}),
            json!({"op": "test", "path": "/0/keep", "value": 3}),
            json!({"op": "remove", "path": "/0/keep"}),
        ]
    }

    /// Returns the operation that gives a retention to a schedule that had none.
    fn add_retention() -> [Value; 1] {
        [json!({"op": "add", "path": "/0/retention", "value": {"count": 2}})]
    }

    /// Returns whether a schedule with the fields `retention_fields` counts as edited.
    fn is_edited(patch: &[Value], retention_fields: Value) -> bool {
        let schedule = Schedule {
            name: "daily".to_owned(),
            cron: "0 0 * * *".to_owned(),
            storage: "minio-a".to_owned(),
            value: retention_fields,
        };
        let operations: Vec<_> = patch
            .iter()
            .map(|operation| ScheduleOperation::parse(operation, "/").unwrap())
            .collect();
        is_retention_edited(&schedule, &operations)
    }

    #[test]
    fn the_retention_that_the_patch_was_written_for_is_not_an_edit() {
        assert!(!is_edited(&replace_keep(), json!({"keep": 3})));
        assert!(!is_edited(&add_retention(), json!({})));
    }

    #[test]
    fn a_changed_retention_is_an_edit() {
        assert!(is_edited(&replace_keep(), json!({"keep": 30})));
    }

    #[test]
    fn an_added_retention_is_an_edit() {
        assert!(is_edited(
            &replace_keep(),
            json!({"keep": 3, "retention": {"count": 30}})
        ));
        assert!(is_edited(
            &add_retention(),
            json!({"retention": {"count": 30}})
        ));
        assert!(is_edited(&add_retention(), json!({"keep": 30})));
    }
}
