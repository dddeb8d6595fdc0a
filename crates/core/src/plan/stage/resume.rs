//! Stage `resume` turns point-in-time recovery on again. In a planned move, it switches schedules
//! and binlogs to the target.
//!
//! Binlogs may only go to the storage that a backup has tested, because a broken binlog storage
//! stops every backup (docs/operator.md 9, 12.10).
//!
//! Throughout, `merged` is the incident's record on the deployed branch, and `current` is the
//! backup spec there. Most functions refuse a `current` that has changed since stage `protect`.

use jiff::Timestamp;
use serde_json::{Value, json};

use crate::lifecycle::has_resume_stage;
use crate::model::backup::{BackupSpec, Storage};
use crate::model::finding::Finding;
use crate::model::incident::{Action, Incident, MovedSchedule, Stage};
use crate::plan::affected::AffectedSet;
use crate::plan::changes::diff_specs;
use crate::plan::desired::{DesiredState, parse_spec};
use crate::plan::drift::find_returned_schedule;
use crate::plan::hints::{leave_buffer_command, protect_command};
use crate::plan::request::{PlanSubject, StageRequest};
use crate::plan::retention;
use crate::suggestion::Hint;

pub(super) fn desired_state(
    request: &StageRequest,
    subject: &PlanSubject,
) -> Result<DesiredState, Finding> {
    let Some(merged) = &subject.incident_in_base else {
        let message = format!(
            "stage protect of incident `{}` is not merged yet",
            request.incident
        );
        return Err(Finding::refuse("stage-order", message)
            .hint(Hint::flag("--stage", Stage::Protect.as_str())));
    };

    if merged.pitr.was_enabled && merged.action == Action::Buffer {
        let message = "volumes cannot hold binlogs: move the backups to S3 to turn point-in-time recovery on again";
        return Err(Finding::refuse("buffer-resume", message).hint(leave_buffer_command(merged)));
    }

    if !has_resume_stage(merged) {
        let message = "nothing to resume: this incident did not turn point-in-time recovery off";
        return Err(Finding::refuse("stage-unknown", message));
    }

    let current = &subject.current.backup;
    refuse_missing_storage(merged, current)?;
    let mut block = current.value.clone();
    if merged.action == Action::Move {
        refuse_superseded(merged, &subject.other_incidents)?;
        refuse_changed_writers(merged, current)?;
        switch_to_target(&mut block, merged, &subject.other_incidents);
    } else {
        refuse_taken_over(merged, current, &subject.other_incidents)?;
        refuse_wrong_binlog_storage(merged, current)?;
        refuse_returned_schedule(merged, current, &subject.other_incidents)?;
        if let Some(enabled) = block.pointer_mut("/pitr/enabled") {
            *enabled = Value::Bool(true);
        }
    }

    let backup = parse_spec(&block)?;

    // Prefer a Backup that was checked, then one that the user names, then the recorded one. Stage
    // protect records none, so a name in its file was added by hand and is ignored.
    let recorded_backup = if merged.stage == Stage::Resume {
        merged.confirmed_backup.clone()
    } else {
        None
    };
    let incident = Incident {
        stage: Stage::Resume,
        confirmed_backup: subject
            .proof
            .backup()
            .map(str::to_owned)
            .or(request.confirmed_backup.clone())
            .or(recorded_backup),
        schedules: remaining_schedules(merged, subject),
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

/// Returns the moved schedules of an outage without those that were deleted from the manifests
/// since.
fn remaining_schedules(merged: &Incident, subject: &PlanSubject) -> Vec<MovedSchedule> {
    let current = &subject.current.backup;
    let mut remaining = merged.schedules.clone();
    remaining.retain(|moved| {
        current.schedule(&moved.new_name).is_some()
            || subject
                .without_overlay
                .backup
                .schedule(&moved.original_name)
                .is_some()
    });

    // Keep the full list in three cases: a planned move matches schedules to storages by position,
    // another incident may have renamed a schedule that looks deleted, or no schedule would remain.
    let can_drop_deleted =
        merged.action.is_outage() && subject.other_incidents.is_empty() && !remaining.is_empty();
    if can_drop_deleted {
        remaining
    } else {
        merged.schedules.clone()
    }
}

/// Refuses to resume again while a moved schedule is back on the failed storage: this stage would
/// leave it there.
fn refuse_returned_schedule(
    merged: &Incident,
    current: &BackupSpec,
    history: &[Incident],
) -> Result<(), Finding> {
    if merged.stage != Stage::Resume {
        return Ok(());
    }
    let Some(schedule) = find_returned_schedule(merged, current, history) else {
        return Ok(());
    };

    let message = format!(
        "schedule `{}` writes to `{}` again",
        schedule.name, schedule.storage
    );
    Err(Finding::refuse("schedule-changed", message).hint(protect_command(merged)))
}

/// Refuses to continue an incident if a later one has moved its backups again.
pub(super) fn refuse_superseded(merged: &Incident, history: &[Incident]) -> Result<(), Finding> {
    let Some(later) = history.iter().find(|later| later.supersedes(merged)) else {
        return Ok(());
    };
    let message = format!(
        "the later incident `{}` has already moved the backups",
        later.id
    );
    Err(Finding::refuse("incident-moved", message).hint(Hint::flag("--incident", &later.id)))
}

/// Refuses a planned move if its schedules or binlog storage have been changed since stage protect.
fn refuse_changed_writers(merged: &Incident, current: &BackupSpec) -> Result<(), Finding> {
    let find_recorded = |name: &str| merged.schedules.iter().find(|moved| moved.new_name == name);
    for schedule in &current.schedules {
        let is_on_old_storage = merged.affected.storages.contains(&schedule.storage);
        let is_on_target = merged.destination.storages.contains(&schedule.storage);
        let message = match find_recorded(&schedule.name) {
            None if is_on_old_storage && !merged.has_moved() => {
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

        return Err(Finding::refuse("schedule-changed", message).hint(protect_command(merged)));
    }

    let binlogs = current.pitr.storage.as_deref().unwrap_or_default();
    if merged.moves_binlogs()
        && binlogs != merged.pitr.original_storage
        && binlogs != merged.destination.binlog_storage
    {
        let message = format!("point-in-time recovery now uses storage `{binlogs}`");
        return Err(Finding::refuse("pitr-elsewhere", message).hint(protect_command(merged)));
    }

    Ok(())
}

/// Points the schedules and the binlogs of a planned move at their new storages.
fn switch_to_target(block: &mut Value, merged: &Incident, history: &[Incident]) {
    // There is either one storage per schedule, in the same order, or a single shared one.
    let storage_at = |index: usize| {
        merged
            .destination
            .storages
            .get(index)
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
            retention::restore_after_buffer(schedule, history);
            schedule.insert("storageName".to_owned(), json!(storage));
        }
    }

    if merged.moves_binlogs() {
        block["pitr"]["storageName"] = json!(merged.destination.binlog_storage);
    }
}

/// Refuses if a storage that the incident added has been removed.
fn refuse_missing_storage(merged: &Incident, current: &BackupSpec) -> Result<(), Finding> {
    let names = merged
        .destination
        .storages
        .iter()
        .chain([&merged.destination.binlog_storage]);
    let is_missing = |name: &&String| !name.is_empty() && !current.storages.contains_key(*name);
    let Some(name) = names.into_iter().find(is_missing) else {
        return Ok(());
    };
    let message = format!("storage `{name}`, which stage protect added, is no longer in Git");
    Err(Finding::refuse("storage-gone", message).hint(protect_command(merged)))
}

/// Refuses if a later incident has moved the binlogs. That incident has to be resumed instead.
fn refuse_taken_over(
    merged: &Incident,
    current: &BackupSpec,
    history: &[Incident],
) -> Result<(), Finding> {
    let opened_at = |incident: &Incident| incident.opened_at.parse::<Timestamp>().ok();
    let owns_binlog_storage = |incident: &&Incident| {
        !incident.destination.binlog_storage.is_empty()
            && current.pitr.storage.as_ref() == Some(&incident.destination.binlog_storage)
    };
    let later = history
        .iter()
        .filter(owns_binlog_storage)
        .find(|incident| opened_at(incident) > opened_at(merged));
    let Some(later) = later else { return Ok(()) };

    let message = format!(
        "the later incident `{}` moved point-in-time recovery to `{}`",
        later.id, later.destination.binlog_storage
    );
    Err(Finding::refuse("pitr-elsewhere", message).hint(Hint::flag("--incident", &later.id)))
}

/// Refuses if binlogs would go to a storage other than the incident's, or to the failed endpoint.
fn refuse_wrong_binlog_storage(merged: &Incident, current: &BackupSpec) -> Result<(), Finding> {
    let pitr_storage = current.pitr.storage.as_deref().unwrap_or_default();
    if pitr_storage != merged.destination.binlog_storage {
        let message = format!(
            "point-in-time recovery uses storage `{pitr_storage}` in Git, but incident `{}` proved `{}`",
            merged.id, merged.destination.binlog_storage
        );
        return Err(Finding::refuse("pitr-elsewhere", message).hint(protect_command(merged)));
    }

    let endpoint = current
        .storages
        .get(pitr_storage)
        .map(Storage::endpoint)
        .unwrap_or_default();
    if merged.action != Action::Rotate && endpoint == merged.affected.endpoint {
        let message = format!(
            "point-in-time recovery would go to `{pitr_storage}` on `{endpoint}`, the failed endpoint"
        );
        return Err(Finding::refuse("pitr-elsewhere", message).hint(protect_command(merged)));
    }

    Ok(())
}
