//! Moves schedules and point-in-time recovery to another place: another S3 place, volumes, or a listed storage.
//! Every new entry says in full where its bytes go; only fields about pods are copied from the entry that failed.

mod entry;
mod kept;

pub(crate) use entry::POD_FIELDS;
pub use kept::kept_target;
use serde_json::{Value, json};

use super::affected::Affected;
use super::binlogs::Binlogs;
use super::draft::Draft;
use super::request::{Request, Subject};
use super::{retention, schedule};
use crate::model::backup::{Schedule, Storage};
use crate::model::cron;
use crate::model::finding::Finding;
use crate::model::incident::{Action, MovedSchedule, To};
use crate::model::version::Rules;

/// Returns the draft with every covered schedule, and PITR where it is covered, on the target.
pub(super) fn failover(
    request: &Request,
    subject: &Subject,
    affected: &Affected,
    draft: Draft,
) -> Result<Draft, Finding> {
    let Some(target) = &subject.target else {
        return Err(Finding::refuse("target-missing", "the target is missing").hint("--to TARGET"));
    };
    let place = entry::Place::new(subject, target)?;
    refuse_same_endpoint((request.action, affected), target.name(), &place)?;
    let mut draft = Draft { to: To { target: target.name().to_owned(), ..draft.to }, ..draft };
    let backup = &subject.bare.backup;
    let moved: Vec<&Schedule> = backup.schedules.iter().filter(|schedule| affected.covers(&schedule.storage)).collect();
    let split = place.can_split() && crons_meet(&moved, subject, target.name());
    for schedule in &moved {
        let original = schedule::original(&schedule.name, &subject.history);
        let entry = place.entry(split.then_some(original), &backup.storages[&schedule.storage])?;
        put_storage(&mut draft.block, &entry, subject.rules)?;
        move_schedule(request, subject, schedule, &entry.name, &mut draft)?;
        if !draft.to.storages.contains(&entry.name) {
            draft.to.storages.push(entry.name);
        }
    }
    move_pitr(request, subject, affected, &place, &mut draft)?;
    Ok(draft)
}

/// Refuses a target on the endpoint that the backups leave.
fn refuse_same_endpoint(
    (action, affected): (Action, &Affected),
    name: &str,
    place: &entry::Place,
) -> Result<(), Finding> {
    if place.endpoint().as_deref() != Some(&affected.endpoint) {
        return Ok(());
    }
    let which = if action.is_outage() { "the failed endpoint" } else { "the endpoint that the backups leave" };
    let fact = format!("target `{name}` is on `{}`, {which}", affected.endpoint);
    Err(Finding::refuse("target-is-failed-place", fact).hint("choose a target on another endpoint"))
}

/// Returns whether two of the moved schedules, or one of them and one that writes there already, can share a minute.
fn crons_meet(moved: &[&Schedule], subject: &Subject, storage: &str) -> bool {
    let resident: Vec<&Schedule> = subject.bare.backup.schedules_on(storage).collect();
    let meets = |(index, schedule): (usize, &&Schedule)| {
        let others = moved[index + 1..].iter().chain(&resident);
        others.into_iter().any(|other| cron::can_meet(&schedule.cron, &other.cron))
    };
    moved.iter().enumerate().any(meets)
}

/// Adds a storage entry, without the fields about pods that the operator does not know, and without a `verifyTLS` that
/// says what it does anyway; one that says the same is reused.
fn put_storage(block: &mut Value, entry: &Storage, rules: Rules) -> Result<(), Finding> {
    let storages = child(block, "storages");
    match storages.get(&entry.name) {
        None => {
            let mut value = entry.value.clone();
            let is_needed = |field: &str| field == entry.kind() || field == "verifyTLS" && !entry.verifies_tls();
            value
                .as_object_mut()
                .into_iter()
                .for_each(|fields| fields.retain(|field, _| rules.knows(field) || is_needed(field)));
            storages.insert(entry.name.clone(), value);
            Ok(())
        }
        Some(value) if says_the_same(&Storage { name: entry.name.clone(), value: value.clone() }, entry) => Ok(()),
        Some(_) => {
            let fact = format!("the cluster already has a storage `{}` with other settings", entry.name);
            Err(Finding::refuse("storage-taken", fact).hint("rename the target in leeward.yaml"))
        }
    }
}

/// Returns whether two entries write to one place with the same keys and the same trust.
fn says_the_same(a: &Storage, b: &Storage) -> bool {
    let ca = |storage: &Storage| storage.value.pointer("/s3/caBundle").cloned();
    a.kind() == b.kind()
        && a.place() == b.place()
        && a.credentials_secret() == b.credentials_secret()
        && a.verifies_tls() == b.verifies_tls()
        && ca(a) == ca(b)
        && (a.kind() != "filesystem" || a.value.get("volume") == b.value.get("volume"))
}

/// Renames a schedule, points it at a storage and spells out its retention. In a planned move it keeps name and retention:
/// its old backups go one by one.
fn move_schedule(
    request: &Request,
    subject: &Subject,
    was: &Schedule,
    storage: &str,
    draft: &mut Draft,
) -> Result<(), Finding> {
    let is_planned = request.action == Action::Move;
    let original = if is_planned { &was.name } else { schedule::original(&was.name, &subject.history) };
    let now = if is_planned { was.name.clone() } else { schedule::renamed(original, &request.incident) };
    if !is_planned {
        schedule::check_length(&was.name)?;
        schedule::check_name(&now, &schedule::taken(&subject.bare.backup, &subject.history))?;
    }
    let mut retention_was = Value::Null;
    let entries = draft.block.get_mut("schedule").and_then(Value::as_array_mut).into_iter().flatten();
    for entry in entries.filter_map(Value::as_object_mut) {
        if entry.get("name").and_then(Value::as_str) == Some(&was.name) {
            retention::restore(entry, &subject.history);
            retention_was = entry.get("retention").or(entry.get("keep")).cloned().unwrap_or_default();
            entry.insert("name".to_owned(), json!(now));
            entry.insert("storageName".to_owned(), json!(storage));
            if !is_planned {
                retention::keep(entry, request.action, request.retention, subject.rules);
            }
        }
    }
    draft.moved.push(MovedSchedule { was: original.to_owned(), now, storage_was: was.storage.clone(), retention_was });
    Ok(())
}

/// Turns PITR off and points it at the new place for binlogs, where its storage is covered or a buffer forbids it.
fn move_pitr(
    request: &Request,
    subject: &Subject,
    affected: &Affected,
    place: &entry::Place,
    draft: &mut Draft,
) -> Result<(), Finding> {
    let backup = &subject.bare.backup;
    let Some(binlogs) = Binlogs::of(subject) else { return Ok(()) };
    let moves = binlogs.move_with(affected);
    if binlogs.is_on() && (request.action == Action::Buffer || moves) {
        child(&mut draft.block, "pitr").insert("enabled".to_owned(), Value::Bool(false));
    }
    if request.action == Action::Buffer || !moves {
        return Ok(());
    }
    let failed = backup.storages.get(binlogs.storage).unwrap_or(&backup.storages[&subject.storage]);
    let mut entry = place.binlogs(failed)?;
    // The neighbour of a listed storage may have that name, and holds older binlogs.
    let is_taken = |one: &Storage| one.name == entry.name && !says_the_same(one, &entry);
    if place.listed().is_some() && backup.storages.values().any(is_taken) {
        entry.name = format!("{}-{}", entry.name, request.incident);
    }
    put_storage(&mut draft.block, &entry, subject.rules)?;
    child(&mut draft.block, "pitr").insert("storageName".to_owned(), json!(entry.name));
    draft.to.binlogs = entry.name;
    Ok(())
}

/// Returns a mapping inside the block, made where it is absent.
fn child<'a>(block: &'a mut Value, field: &str) -> &'a mut serde_json::Map<String, Value> {
    if !block.is_object() {
        *block = json!({});
    }
    let value = &mut block[field];
    if !value.is_object() {
        *value = json!({});
    }
    value.as_object_mut().expect("it was made an object above")
}
