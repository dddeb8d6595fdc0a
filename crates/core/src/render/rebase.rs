//! Adapts the JSON patch of a merged recovery (its overlay) after the user added, removed or
//! reordered schedules, or changed a retention.
//!
//! The patch addresses schedules by index, so such edits break it. The adapted patch is never
//! committed: it is built to recover the intended state, from which a later stage renders a new
//! overlay.

use serde_json::{Value, json};

use crate::model::cluster::Cluster;
use crate::model::incident::Incident;
use crate::model::yaml;

/// Returns the patch with the indices that its schedules have in `cluster`, which is built without
/// the overlay.
///
/// Returns `None` if a moved schedule may have been renamed, or if leeward did not write the patch.
pub fn rebase_patch(patch: &[u8], incident: &Incident, cluster: &Cluster) -> Option<Vec<u8>> {
    let document = yaml::parse_documents(std::str::from_utf8(patch).ok()?)
        .ok()?
        .pop()?;
    let prefix = format!("{}/schedule/", cluster.backup_source.json_pointer);
    let index_of = |operation| split_path(operation, &prefix).map(|(index, _)| index);
    let field_of = |operation| split_path(operation, &prefix).map_or("", |(_, field)| field);
    let operations: Vec<&Value> = document.as_array()?.iter().collect();

    let schedules = &cluster.backup.schedules;
    // A schedule on a failed storage that the incident does not list may be a listed one, renamed.
    let may_have_renamed_schedule = schedules.iter().any(|schedule| {
        incident.affected.storages.contains(&schedule.storage)
            && !incident
                .schedules
                .iter()
                .any(|moved| moved.original_name == schedule.name)
    });

    let mut rebased = Vec::new();
    let mut recorded_schedules = incident.schedules.iter();
    // Each group holds the operations on one schedule, or a run of operations on other fields.
    for group in operations.chunk_by(|left, right| index_of(*left) == index_of(*right)) {
        if index_of(group[0]).is_none() {
            rebased.extend(group.iter().copied().cloned());
            continue;
        }

        // The group usually tests the name of its schedule. If it does not, use the incident's
        // record, which lists the schedules in the same order. Every group consumes one entry of
        // the record.
        let tests = || {
            group
                .iter()
                .copied()
                .filter(|operation| operation["op"] == "test")
        };
        let tested_name = tests()
            .find(|test| field_of(*test) == "name")
            .and_then(|test| test["value"].as_str());
        let recorded_name = &recorded_schedules.next()?.original_name;
        let name = tested_name.unwrap_or(recorded_name);
        let index = match schedules.iter().position(|schedule| schedule.name == name) {
            Some(index) => index,
            None if may_have_renamed_schedule => return None,
            // The user deleted the schedule, so drop its operations.
            None => continue,
        };

        // A retention that was edited since wins over that of the overlay.
        let is_retention = |operation| matches!(field_of(operation), "retention" | "keep");
        let is_retention_edited = tests().any(|test| {
            is_retention(test) && schedules[index].value[field_of(test)] != test["value"]
        });

        rebased.push(json!({"op": "test", "path": format!("{prefix}{index}/name"), "value": name}));
        for &operation in group {
            if is_retention_edited && is_retention(operation) {
                continue;
            }
            let mut moved = operation.clone();
            moved["path"] = format!("{prefix}{index}/{}", field_of(operation)).into();
            rebased.push(moved);
        }
    }

    serde_json::to_vec(&rebased).ok()
}

/// Returns the index and the field of the schedule that an operation applies to.
fn split_path<'a>(operation: &'a Value, prefix: &str) -> Option<(&'a str, &'a str)> {
    operation["path"]
        .as_str()?
        .strip_prefix(prefix)?
        .split_once('/')
}
