//! Stage `resume` completes an incident whose first stage, `protect`, is merged.
//!
//! - After an outage, a key rotation or a repair, it turns point-in-time recovery on again.
//! - In a *planned move* away from a storage that works, `protect` only added the new storages (the
//!   *target*). This stage switches the schedules and binlogs to them.
//!
//! Binlogs may only go to the storage that a backup has tested, because a broken binlog storage
//! stops every backup (docs/internals/operator.md 9, 12.10).
//!
//! Throughout, `merged` is the incident's record on the deployed branch, and `current` is the
//! backup spec there. Most functions refuse a `current` that has changed since stage `protect`.

use serde_json::{Value, json};

use crate::lifecycle::has_resume_stage;
use crate::model::backup::{BackupSpec, Storage, unknown_backup_type};
use crate::model::cluster::Cluster;
use crate::model::finding::{Finding, ids};
use crate::model::incident::{Action, Incident, MovedSchedule, Stage};
use crate::plan::affected::AffectedSet;
use crate::plan::binlog_switch::BinlogSwitch;
use crate::plan::changes::diff_specs;
use crate::plan::desired::{DesiredState, parse_spec};
use crate::plan::drift::find_returned_schedule;
use crate::plan::hints::{leave_buffer_command, protect_command};
use crate::plan::request::{PlanSubject, StageRequest};
use crate::plan::retention;
use crate::redact::Resolved;
use crate::suggestion::{Flag, Hint};

pub(super) fn desired_state(
    request: &StageRequest,
    subject: &PlanSubject,
) -> Result<DesiredState, Finding> {
    let Some(merged) = &subject.incident_in_base else {
        let message = format!(
            "stage protect of incident `{}` is not merged yet",
            request.incident
        );
        return Err(Finding::refuse(ids::STAGE_ORDER, message)
            .hint(Hint::flag(Flag::STAGE, Stage::Protect.as_str())));
    };

    if merged.pitr.was_enabled && merged.action == Action::Buffer {
        let message = "volumes cannot hold binlogs: move the backups to S3 to turn point-in-time recovery on again";
        return Err(Finding::refuse(ids::BUFFER_RESUME, message).hint(leave_buffer_command(merged)));
    }

    if !has_resume_stage(merged) {
        let message = "nothing to resume: this incident did not turn point-in-time recovery off";
        return Err(Finding::refuse(ids::STAGE_UNKNOWN, message));
    }

    let current = &subject.current.backup;
    refuse_missing_storage(merged, current)?;
    let mut block = current.value.clone();
    if merged.action == Action::Move {
        refuse_if_later_incident_moved_backups(merged, &subject.other_incidents)?;
        refuse_changed_schedules(merged, current)?;
        refuse_changed_binlog_storage(merged, current)?;
        switch_to_target(&mut block, merged, &subject.other_incidents);
    } else {
        refuse_if_later_incident_moved_binlogs(merged, current, &subject.other_incidents)?;
        refuse_wrong_binlog_storage(merged, &subject.current)?;
        refuse_returned_schedule(merged, current, &subject.other_incidents)?;
        if let Some(enabled) = block.pointer_mut("/pitr/enabled") {
            *enabled = Value::Bool(true);
        }
    }

    let backup = parse_spec(&block)?;
    let incident = Incident {
        stage: Stage::Resume,
        confirmed_backup: choose_confirmed_backup(request, subject, merged),
        schedules: schedules_to_record(merged, subject),
        needs_full_backup: BinlogSwitch::find(Stage::Resume, subject)
            .map_or(merged.needs_full_backup, |switch| switch.has_expired()),
        ..merged.clone()
    };

    let affected = AffectedSet {
        storages: merged.affected.storages.clone(),
        endpoint: merged.affected.endpoint.clone(),
    };
    let changes = diff_specs(&subject.without_overlay.backup, &backup, &incident)?;
    Ok(DesiredState {
        affected,
        backup,
        incident,
        changes,
    })
}

/// Returns the name of the Backup to record as evidence that the target works.
fn choose_confirmed_backup(
    request: &StageRequest,
    subject: &PlanSubject,
    merged: &Incident,
) -> Option<String> {
    if let Some(checked_backup) = subject.proof.backup() {
        return Some(checked_backup.to_owned());
    }
    if let Some(named_by_user) = &request.confirmed_backup {
        return Some(named_by_user.clone());
    }

    // If this stage is proposed again, keep the Backup that it recorded. Stage `protect` records
    // none, so a name in its record was added by hand and is ignored.
    if merged.stage == Stage::Resume {
        merged.confirmed_backup.clone()
    } else {
        None
    }
}

/// Returns the schedules in the incident's record. Leaves out those that the user has deleted
/// since, where that is safe.
fn schedules_to_record(merged: &Incident, subject: &PlanSubject) -> Vec<MovedSchedule> {
    // A planned move matches schedules to storages by their position in this list.
    if !merged.action.is_outage() {
        return merged.schedules.clone();
    }
    // Another incident may have renamed a schedule, which then only looks deleted.
    if !subject.other_incidents.is_empty() {
        return merged.schedules.clone();
    }

    let current = &subject.current.backup;
    let without_overlay = &subject.without_overlay.backup;
    let mut remaining = merged.schedules.clone();
    remaining.retain(|moved| {
        current.schedule(&moved.new_name).is_some()
            || without_overlay.schedule(&moved.original_name).is_some()
    });

    // An empty list would read as an incident that never moved a schedule.
    if remaining.is_empty() {
        return merged.schedules.clone();
    }
    remaining
}

/// Refuses to resume again while a moved schedule is back on the failed storage: this stage would
/// leave it there.
fn refuse_returned_schedule(
    merged: &Incident,
    current: &BackupSpec,
    other_incidents: &[Incident],
) -> Result<(), Finding> {
    if merged.stage != Stage::Resume {
        return Ok(());
    }
    let Some(schedule) = find_returned_schedule(merged, current, other_incidents) else {
        return Ok(());
    };

    let message = format!(
        "schedule `{}` writes to `{}` again",
        schedule.name, schedule.storage
    );
    Err(Finding::refuse(ids::SCHEDULE_CHANGED, message).hint(protect_command(merged)))
}

/// Refuses to continue an incident if a later one has moved its backups again.
pub(super) fn refuse_if_later_incident_moved_backups(
    merged: &Incident,
    other_incidents: &[Incident],
) -> Result<(), Finding> {
    let Some(later) = other_incidents
        .iter()
        .find(|later| later.supersedes(merged))
    else {
        return Ok(());
    };
    let message = format!(
        "the later incident `{}` has already moved the backups",
        later.id
    );
    Err(Finding::refuse(ids::INCIDENT_MOVED, message).hint(Hint::flag(Flag::INCIDENT, &later.id)))
}

/// Refuses a planned move if a schedule was added on the old storage, or if one that it moves was
/// pointed at a third storage.
fn refuse_changed_schedules(merged: &Incident, current: &BackupSpec) -> Result<(), Finding> {
    // Once the switch is merged, a new schedule only gets a warning, from `check_added_schedules`.
    let is_switch_pending = !merged.writes_to_target();
    let find_recorded = |name: &str| merged.schedules.iter().find(|moved| moved.new_name == name);
    for schedule in &current.schedules {
        let is_on_old_storage = merged.affected.storages.contains(&schedule.storage);
        let is_on_target = merged.destination.storages.contains(&schedule.storage);
        let message = match find_recorded(&schedule.name) {
            None if is_on_old_storage && is_switch_pending => {
                format!(
                    "schedule `{}` is new and would stay on `{}`",
                    schedule.name, schedule.storage
                )
            }
            Some(_) if !is_on_old_storage && !is_on_target => {
                format!(
                    "schedule `{}` now writes to `{}`",
                    schedule.name, schedule.storage
                )
            }
            _ => continue,
        };

        return Err(Finding::refuse(ids::SCHEDULE_CHANGED, message).hint(protect_command(merged)));
    }

    Ok(())
}

/// Refuses a planned move if the binlogs go to neither their old storage nor their new one.
fn refuse_changed_binlog_storage(merged: &Incident, current: &BackupSpec) -> Result<(), Finding> {
    let pitr_storage = current.pitr.storage.as_deref().unwrap_or_default();
    if merged.redirects_binlogs()
        && pitr_storage != merged.pitr.original_storage
        && pitr_storage != merged.destination.binlog_storage
    {
        let message = format!("point-in-time recovery now uses storage `{pitr_storage}`");
        return Err(Finding::refuse(ids::PITR_ELSEWHERE, message).hint(protect_command(merged)));
    }

    Ok(())
}

/// Points the schedules and the binlogs of a planned move at their new storages.
fn switch_to_target(block: &mut Value, merged: &Incident, other_incidents: &[Incident]) {
    // There is either one storage per group of schedules, in the same order, or a single shared one.
    let groups = number_groups(block, &merged.schedules);
    let storage_at = |index: usize| {
        merged
            .destination
            .storages
            .get(groups[index])
            .or(merged.destination.storages.first())
    };
    let schedules = block
        .get_mut("schedule")
        .and_then(Value::as_array_mut)
        .into_iter()
        .flatten();

    for schedule in schedules {
        let position = merged
            .schedules
            .iter()
            .position(|moved| schedule["name"] == moved.new_name.as_str());
        if let Some(storage) = position.and_then(storage_at)
            && let Some(schedule) = schedule.as_object_mut()
        {
            retention::restore_after_buffer(schedule, other_incidents);
            schedule.insert("storageName".to_owned(), json!(storage));
        }
    }

    if merged.redirects_binlogs() {
        block["pitr"]["storageName"] = json!(merged.destination.binlog_storage);
    }
}

/// Returns the number of each schedule's group. A schedule is a group of its own, unless a schedule of
/// its old storage has an unknown type. Those of that storage then form one group.
fn number_groups(block: &Value, moved: &[MovedSchedule]) -> Vec<usize> {
    let has_unknown_type = |moved: &&MovedSchedule| {
        let mut schedules = block["schedule"].as_array().into_iter().flatten();
        schedules.any(|schedule| {
            schedule["name"] == moved.new_name.as_str() && unknown_backup_type(schedule).is_some()
        })
    };
    let shared: Vec<&String> = moved
        .iter()
        .filter(has_unknown_type)
        .map(|moved| &moved.original_storage)
        .collect();

    let mut first_members: Vec<&MovedSchedule> = Vec::new();
    let mut numbers = Vec::new();
    for schedule in moved {
        let storage = &schedule.original_storage;
        let group = first_members
            .iter()
            .position(|first| first.original_storage == *storage && shared.contains(&storage));
        numbers.push(group.unwrap_or(first_members.len()));
        if group.is_none() {
            first_members.push(schedule);
        }
    }
    numbers
}

/// Refuses if a storage that the incident added has been removed.
fn refuse_missing_storage(merged: &Incident, current: &BackupSpec) -> Result<(), Finding> {
    let names = merged
        .destination
        .storages
        .iter()
        .chain([&merged.destination.binlog_storage]);
    // `binlog_storage` is empty if the binlogs do not move.
    let is_missing = |name: &&String| !name.is_empty() && !current.storages.contains_key(*name);
    let Some(name) = names.into_iter().find(is_missing) else {
        return Ok(());
    };
    let message = format!("storage `{name}`, which stage protect added, is no longer in Git");
    Err(Finding::refuse(ids::STORAGE_GONE, message).hint(protect_command(merged)))
}

/// Refuses if a later incident has moved the binlogs. That incident has to be resumed instead.
fn refuse_if_later_incident_moved_binlogs(
    merged: &Incident,
    current: &BackupSpec,
    other_incidents: &[Incident],
) -> Result<(), Finding> {
    // Parsing cannot fail here, because the time was validated when the record was read.
    let opened_at = |incident: &Incident| incident.opening_time();
    let owns_binlog_storage = |incident: &&Incident| {
        !incident.destination.binlog_storage.is_empty()
            && current.pitr.storage.as_ref() == Some(&incident.destination.binlog_storage)
    };
    let later = other_incidents
        .iter()
        .filter(owns_binlog_storage)
        .find(|incident| opened_at(incident) > opened_at(merged));
    let Some(later) = later else { return Ok(()) };

    let message = format!(
        "the later incident `{}` moved point-in-time recovery to `{}`",
        later.id, later.destination.binlog_storage
    );
    Err(Finding::refuse(ids::PITR_ELSEWHERE, message).hint(Hint::flag(Flag::INCIDENT, &later.id)))
}

/// Refuses if binlogs would go to a storage other than the incident's, or to the failed endpoint.
fn refuse_wrong_binlog_storage(merged: &Incident, cluster: &Cluster) -> Result<(), Finding> {
    let current = &cluster.backup;
    let pitr_storage = current.pitr.storage.as_deref().unwrap_or_default();
    if pitr_storage != merged.destination.binlog_storage {
        let message = format!(
            "point-in-time recovery uses storage `{pitr_storage}` in Git, but incident `{}` proved `{}`",
            merged.id, merged.destination.binlog_storage
        );
        return Err(Finding::refuse(ids::PITR_ELSEWHERE, message).hint(protect_command(merged)));
    }

    // The binlogs of a rotation or a repair stay on the same server.
    if merged.action.is_in_place() {
        return Ok(());
    }

    let endpoint = current
        .storages
        .get(pitr_storage)
        .map_or_default(Storage::endpoint);
    if cluster.server_at(&endpoint) == cluster.server_at(&merged.affected.endpoint) {
        let message = format!(
            "point-in-time recovery would go to `{pitr_storage}` on `{}`, the failed endpoint",
            Resolved::new(endpoint)
        );
        return Err(Finding::refuse(ids::PITR_ELSEWHERE, message).hint(protect_command(merged)));
    }

    Ok(())
}
