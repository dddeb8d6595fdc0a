//! Stage `resume`: the base's state of an incident with point-in-time recovery on, at the place that was proven and at no
//! other. A wrong place stops every backup (docs/operator.md 9, 12.10). In a planned move, schedules and binlogs go there now.

use jiff::Timestamp;
use serde_json::{Value, json};

use super::affected::Affected;
use super::changes::changes;
use super::desired::{Desired, read};
use super::drift::find_returned_schedule;
use super::incident::again;
use super::request::{Request, Subject};
use super::retention;
use crate::lifecycle::has_resume_stage;
use crate::model::backup::{Backup, Storage};
use crate::model::finding::Finding;
use crate::model::incident::{Action, Incident, MovedSchedule, Stage};
use crate::model::shell::quoted;

/// Returns what stage `resume` wants.
pub(super) fn resume(request: &Request, subject: &Subject) -> Result<Desired, Finding> {
    let Some(opened) = &subject.incident_in_base else {
        let fact = format!("stage protect of incident `{}` is not merged yet", request.incident);
        return Err(Finding::refuse("stage-order", fact).hint("--stage protect"));
    };
    if opened.pitr.was_enabled && opened.action == Action::Buffer {
        let fact = "volumes cannot hold binlogs: move the backups to S3 to turn point-in-time recovery on again";
        let storage = opened.to.storages.first().map_or("STORAGE", String::as_str);
        let cluster = quoted(&opened.cluster.shown());
        let storage = quoted(storage);
        let hint = format!("leeward propose --cluster {cluster} --storage {storage} --to TARGET");
        return Err(Finding::refuse("buffer-resume", fact).hint(hint));
    }
    if !has_resume_stage(opened) {
        let fact = "nothing to resume: this incident did not turn point-in-time recovery off";
        return Err(Finding::refuse("stage-unknown", fact));
    }
    let current = &subject.current.backup;
    refuse_gone(opened, current)?;
    let mut block = current.value.clone();
    if opened.action == Action::Move {
        refuse_left(opened, &subject.history)?;
        refuse_changed(opened, current)?;
        switch(&mut block, opened, &subject.history);
    } else {
        refuse_taken_over(opened, current, &subject.history)?;
        refuse_elsewhere(opened, current)?;
        refuse_returned(opened, current, &subject.history)?;
        if let Some(enabled) = block.pointer_mut("/pitr/enabled") {
            *enabled = Value::Bool(true);
        }
    }
    let backup = read(&block)?;
    // What a stage before this one says of a Backup is nobody's word: only `resume` writes it.
    let believed = opened.confirmed_backup.clone().filter(|_| opened.stage == Stage::Resume);
    let incident = Incident {
        stage: Stage::Resume,
        confirmed_backup: subject.proof.backup().map(str::to_owned).or(request.confirmed_backup.clone()).or(believed),
        schedules: remaining_schedules(opened, subject),
        ..opened.clone()
    };
    let affected = Affected { storages: opened.from.storages.clone(), endpoint: opened.from.endpoint.clone() };
    let changes = changes(&subject.bare.backup, &backup, &incident)?;
    Ok(Desired { affected, backup, incident, changes })
}

/// Returns the moved schedules of an outage without those that were deleted from the manifests since.
fn remaining_schedules(opened: &Incident, subject: &Subject) -> Vec<MovedSchedule> {
    let current = &subject.current.backup;
    let mut remaining = opened.schedules.clone();
    remaining
        .retain(|moved| current.schedule(&moved.now).is_some() || subject.bare.backup.schedule(&moved.was).is_some());

    // Another incident may have renamed a schedule, and a planned move finds storages by a schedule's position.
    let is_certain = opened.action.is_outage() && subject.history.is_empty() && !remaining.is_empty();
    if is_certain { remaining } else { opened.schedules.clone() }
}

/// Refuses to resume again while a moved schedule is back on the failed storage: this stage would leave it there.
fn refuse_returned(opened: &Incident, current: &Backup, history: &[Incident]) -> Result<(), Finding> {
    let returned = find_returned_schedule(opened, current, history).filter(|_| opened.stage == Stage::Resume);
    let Some(schedule) = returned else { return Ok(()) };

    let fact = format!("schedule `{}` writes to `{}` again", schedule.name, schedule.storage);
    Err(Finding::refuse("schedule-changed", fact).hint(again(opened)))
}

/// Refuses an incident if a storage of it failed meanwhile and a later one moved the backups.
pub(super) fn refuse_left(opened: &Incident, history: &[Incident]) -> Result<(), Finding> {
    let Some(later) = history.iter().find(|later| later.moved_on_from(opened)) else { return Ok(()) };
    let fact = format!("the later incident `{}` has already moved the backups", later.id);
    Err(Finding::refuse("incident-moved", fact).hint(format!("--incident {}", quoted(&later.id))))
}

/// Refuses a planned move if somebody changed meanwhile what writes to the old storage.
fn refuse_changed(opened: &Incident, current: &Backup) -> Result<(), Finding> {
    let known = |name: &str| opened.schedules.iter().find(|moved| moved.now == name);
    for schedule in &current.schedules {
        let is_old = opened.from.storages.contains(&schedule.storage);
        let is_new = opened.to.storages.contains(&schedule.storage);
        let fact = match known(&schedule.name) {
            None if is_old && !opened.has_moved() => {
                format!("schedule `{}` is new and would stay on `{}`", schedule.name, schedule.storage)
            }
            Some(_) if !is_old && !is_new => {
                format!("schedule `{}` now writes to `{}`", schedule.name, schedule.storage)
            }
            _ => continue,
        };
        return Err(Finding::refuse("schedule-changed", fact).hint(again(opened)));
    }
    let binlogs = current.pitr.storage.as_deref().unwrap_or_default();
    if opened.moves_binlogs() && ![&opened.pitr.storage_was, &opened.to.binlogs].iter().any(|name| **name == binlogs) {
        let fact = format!("point-in-time recovery now uses storage `{binlogs}`");
        return Err(Finding::refuse("pitr-elsewhere", fact).hint(again(opened)));
    }
    Ok(())
}

/// Points the schedules and the binlogs of a planned move at their new storages.
fn switch(block: &mut Value, opened: &Incident, history: &[Incident]) {
    // One storage for all, or one for each schedule.
    let home = |index: usize| opened.to.storages.get(index).or(opened.to.storages.first());
    let schedules = block.get_mut("schedule").and_then(Value::as_array_mut).into_iter().flatten();
    for schedule in schedules {
        let moved = opened.schedules.iter().position(|moved| schedule["name"] == moved.now.as_str());
        if let (Some(home), Some(schedule)) = (moved.and_then(home), schedule.as_object_mut()) {
            retention::restore(schedule, history);
            schedule.insert("storageName".to_owned(), json!(home));
        }
    }
    if opened.moves_binlogs() {
        block["pitr"]["storageName"] = json!(opened.to.binlogs);
    }
}

/// Refuses where a storage of the incident is gone.
fn refuse_gone(opened: &Incident, current: &Backup) -> Result<(), Finding> {
    let names = opened.to.storages.iter().chain([&opened.to.binlogs]);
    let gone = |name: &&String| !name.is_empty() && !current.storages.contains_key(*name);
    let Some(name) = names.into_iter().find(gone) else { return Ok(()) };
    let fact = format!("storage `{name}`, which stage protect added, is no longer in Git");
    Err(Finding::refuse("storage-gone", fact).hint(again(opened)))
}

/// Refuses where a later incident took the binlogs over: it resumes them, at its own place.
fn refuse_taken_over(opened: &Incident, current: &Backup, history: &[Incident]) -> Result<(), Finding> {
    let at = |incident: &Incident| incident.opened_at.parse::<Timestamp>().ok();
    let has_binlogs = |incident: &&Incident| {
        !incident.to.binlogs.is_empty() && current.pitr.storage.as_ref() == Some(&incident.to.binlogs)
    };
    let later = history.iter().filter(has_binlogs).find(|incident| at(incident) > at(opened));
    let Some(later) = later else { return Ok(()) };
    let fact = format!("the later incident `{}` moved point-in-time recovery to `{}`", later.id, later.to.binlogs);
    Err(Finding::refuse("pitr-elsewhere", fact).hint(format!("--incident {}", quoted(&later.id))))
}

/// Refuses where point-in-time recovery names another storage than the incident's, or the place that failed.
fn refuse_elsewhere(opened: &Incident, current: &Backup) -> Result<(), Finding> {
    let named = current.pitr.storage.as_deref().unwrap_or_default();
    if named != opened.to.binlogs {
        let fact = format!(
            "point-in-time recovery uses storage `{named}` in Git, but incident `{}` proved `{}`",
            opened.id, opened.to.binlogs
        );
        return Err(Finding::refuse("pitr-elsewhere", fact).hint(again(opened)));
    }
    let endpoint = current.storages.get(named).map(Storage::endpoint).unwrap_or_default();
    if opened.action != Action::Rotate && endpoint == opened.from.endpoint {
        let fact = format!("point-in-time recovery would go to `{named}` on `{endpoint}`, the failed endpoint");
        return Err(Finding::refuse("pitr-elsewhere", fact).hint(again(opened)));
    }
    Ok(())
}
