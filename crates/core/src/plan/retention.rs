//! Sets the retention of moved schedules.
//!
//! Every field is written explicitly. The schedules are an atomic list, so a field that the API
//! server fills with its default would show up as a permanent difference from Git
//! (docs/internals/operator.md 10).

use serde_json::{Map, Value, json};

use super::desired::DesiredState;
use super::request::PlanSubject;
use crate::model::backup::Schedule;
use crate::model::finding::{Finding, ids};
use crate::model::incident::{Action, Incident, MovedSchedule};
use crate::model::version::VersionRules;

/// Gives a schedule back the retention that it had before a buffer shortened it.
pub(super) fn restore_after_buffer(
    schedule: &mut Map<String, Value>,
    other_incidents: &[Incident],
) {
    let buffers = other_incidents
        .iter()
        .filter(|incident| incident.action == Action::Buffer);
    let has_name = |name: &str| schedule.get("name").is_some_and(|current| current == name);
    let Some(moved) = buffers
        .flat_map(|buffer| &buffer.schedules)
        .find(|moved| has_name(&moved.new_name))
    else {
        return;
    };

    restore_recorded(schedule, moved);
}

/// Gives a schedule the retention that an incident recorded for it.
pub(super) fn restore_recorded(schedule: &mut Map<String, Value>, moved: &MovedSchedule) {
    schedule.retain(|field, _| field != "retention" && field != "keep");
    if !moved.original_retention.is_null() {
        // The record holds either the number from `keep` or the whole `retention` block.
        let field = if moved.original_retention.is_number() {
            "keep"
        } else {
            "retention"
        };
        schedule.insert(field.to_owned(), moved.original_retention.clone());
    }
}

/// Gives a schedule the retention that it has in a merged buffer. The volumes may have no room for more.
pub(super) fn keep_merged(schedule: &mut Map<String, Value>, merged: &Schedule) {
    for field in ["retention", "keep"] {
        match merged.value.get(field) {
            Some(value) => schedule.insert(field.to_owned(), value.clone()),
            None => schedule.remove(field),
        };
    }
}

/// Writes the retention in the form that the operator supports. `requested` overrides the number of
/// backups.
///
/// If the version is only assumed, a schedule gets `keep`, which all known versions support, unless it
/// already has `retention`.
pub(super) fn set_retention(
    schedule: &mut Map<String, Value>,
    action: Action,
    requested: Option<u32>,
    rules: VersionRules,
    is_version_assumed: bool,
) {
    let is_known = !is_version_assumed || schedule.contains_key("retention");
    if is_known && rules.crd_has_field("retention") {
        write_retention_block(schedule, action, requested);
    } else if let Some(count) = requested {
        schedule.insert("keep".to_owned(), json!(count));
    }
}

/// Writes a complete `retention` block, based on the existing one or on the deprecated `keep`.
fn write_retention_block(
    schedule: &mut Map<String, Value>,
    action: Action,
    requested: Option<u32>,
) {
    let original = schedule
        .get("retention")
        .filter(|value| value.is_object())
        .cloned();
    let keep = schedule
        .get("keep")
        .and_then(Value::as_u64)
        .filter(|count| *count > 0);
    let original_field = |name: &str| {
        original
            .as_ref()
            .and_then(|original| original.get(name))
            .cloned()
    };

    let Some(count) = requested
        .map(Value::from)
        .or_else(|| original_field("count"))
        .or_else(|| keep.map(Value::from))
    else {
        // The schedule keeps all backups.
        return;
    };

    // `--retention` limits the space of a buffer, which needs the deletion from storage. From 1.19 on,
    // nothing else removes the volumes (docs/internals/operator.md 3).
    let deletes_from_storage = if action == Action::Buffer && requested.is_some() {
        Value::Bool(true)
    } else {
        original_field("deleteFromStorage").unwrap_or(Value::Bool(true))
    };
    let kind = original_field("type").unwrap_or_else(|| json!("count"));
    schedule.insert(
        "retention".to_owned(),
        json!({"type": kind, "count": count, "deleteFromStorage": deletes_from_storage}),
    );

    schedule.remove("keep");
}

/// Warns that old backups are pruned again after a failback, because the schedules get their
/// original names back.
pub(super) fn check_pruning_resumes(
    subject: &PlanSubject,
    desired: &DesiredState,
) -> Option<Finding> {
    let resumes_pruning = |schedule: &&Schedule| {
        let is_renamed = subject.current.backup.schedule(&schedule.name).is_none();
        is_renamed && schedule.prunes_data()
    };
    let names: Vec<&str> = desired
        .backup
        .schedules
        .iter()
        .filter(resumes_pruning)
        .map(|schedule| schedule.name.as_str())
        .collect();

    let mut message = format!(
        "retention of `{}` resumes: each new backup deletes the oldest one",
        names.join("`, `")
    );
    if !subject.has_lost_old_backup {
        message.push_str(
            ". Whether the backups from before the incident still have their data was not checked",
        );
    }
    (!names.is_empty()).then(|| Finding::warn(ids::RETENTION_CONTINUES, message))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::version::Version;

    fn with_retention(
        schedule: &Value,
        action: Action,
        requested: Option<u32>,
        version: &str,
    ) -> Value {
        let rules = VersionRules::new(Some(Version::parse(version).unwrap()), None).unwrap();
        let mut schedule = schedule.as_object().unwrap().clone();
        set_retention(&mut schedule, action, requested, rules, false);
        Value::Object(schedule)
    }

    #[test]
    fn writes_defaults_explicitly() {
        let explicit =
            json!({"retention": {"type": "count", "count": 7, "deleteFromStorage": true}});
        assert_eq!(
            with_retention(
                &json!({"retention": {"type": "count", "count": 7}}),
                Action::Failover,
                None,
                "1.20"
            ),
            explicit
        );
        assert_eq!(
            with_retention(&json!({"keep": 7}), Action::Failover, None, "1.18"),
            explicit
        );

        let frozen =
            json!({"retention": {"type": "count", "count": 7, "deleteFromStorage": false}});
        assert_eq!(
            with_retention(&frozen, Action::Failover, None, "1.19"),
            frozen
        );
        assert_eq!(
            with_retention(&json!({}), Action::Failover, None, "1.19"),
            json!({})
        );
    }

    #[test]
    fn a_buffer_keeps_the_declared_retention_unless_the_user_lowers_it() {
        let declared =
            json!({"retention": {"type": "count", "count": 48, "deleteFromStorage": false}});
        assert_eq!(
            with_retention(&declared, Action::Buffer, None, "1.19"),
            declared
        );

        assert_eq!(
            with_retention(&declared, Action::Buffer, Some(2), "1.19"),
            json!({"retention": {"type": "count", "count": 2, "deleteFromStorage": true}})
        );
    }

    #[test]
    fn uses_keep_for_an_operator_without_retention() {
        assert_eq!(
            with_retention(&json!({"keep": 7}), Action::Failover, None, "1.17"),
            json!({"keep": 7})
        );
        assert_eq!(
            with_retention(&json!({"keep": 7}), Action::Buffer, Some(2), "1.17"),
            json!({"keep": 2})
        );
    }
}
