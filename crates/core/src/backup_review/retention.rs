//! Finds the changes of schedules that make retention delete backups.
//!
//! The operator prunes the Backups of a schedule by its name, on whichever storage they are
//! (docs/internals/operator.md 5).

use super::edit::Edit;
use super::frequency::average_interval;
use super::place::{Place, move_command, warn_about_unknown_place};
use super::stake::describe_backups;
use crate::model::backup::Schedule;
use crate::model::cron::Cron;
use crate::model::duration::format_duration;
use crate::model::finding::{Finding, ids};
use crate::model::observed::BackupObject;
use crate::model::server_id::ServerMatch;
use crate::suggestion::Hint;

/// A new cron expression gets no warning if the retained backups still cover at least this
/// percentage of the time span that they covered before.
const UNCHANGED_SPAN_PERCENT: i64 = 80;
const RENAME_HINT: &str =
    "give the schedule a new name in the same change, because its old backups are then not pruned";

pub(super) fn check(edit: &Edit<'_>) -> Vec<Finding> {
    let mut findings = Vec::new();
    for new in &edit.after.backup.schedules {
        match edit.before.backup.schedule(&new.name) {
            Some(old) => {
                findings.extend(check_move(edit, old, new));
                findings.extend(check_retention(edit, old, new));
            }
            None => findings.extend(check_former_name(edit, new)),
        }
    }

    let is_gone = |old: &&Schedule| edit.after.backup.schedule(&old.name).is_none();
    for old in edit.before.backup.schedules.iter().filter(is_gone) {
        let message = format!(
            "the existing backups of `{}` are no longer pruned",
            old.name
        );
        findings.push(Finding::note(ids::RETENTION_FROZEN, message));
    }
    findings
}

/// Warns if a schedule keeps its name on another storage.
fn check_move(edit: &Edit<'_>, old: &Schedule, new: &Schedule) -> Option<Finding> {
    let is_intended = edit.intent.covers(&old.storage) && edit.intent.covers(&new.storage);
    if old.storage == new.storage || is_intended || !deletes_existing_backups(old, new) {
        return None;
    }

    let from = edit.before.backup.storages.get(&old.storage)?;
    let to = edit.after.backup.storages.get(&new.storage)?;
    match Place::of_backups(edit.before, from).compare(&Place::of_backups(edit.after, to)) {
        ServerMatch::Same => return None,
        ServerMatch::Unknown => {
            return Some(warn_about_unknown_place(&format!(
                "schedule `{}`",
                new.name
            )));
        }
        ServerMatch::Different => {}
    }

    let message = format!(
        "schedule `{}` moves to `{}` under the same name, so its retention deletes its backups on `{}`, one for each new backup. A new name keeps them{}",
        new.name,
        to.name,
        from.name,
        (edit.stake).describe(|backup| is_from(backup, old) && backup.storage != to.name)
    );
    // The suggested command moves every schedule of the storage. So offer it only if the change
    // moves all of them to `to`.
    let goes_along = |other: &Schedule| {
        let moved = edit.after.backup.schedule(&other.name);
        moved.is_some_and(|moved| moved.storage == to.name)
    };
    let hint = move_command(edit.before, from, to)
        .filter(|_| edit.before.backup.schedules_on(&from.name).all(goes_along))
        .map_or_else(|| Hint::from(RENAME_HINT), Hint::from);
    Some(Finding::warn(ids::RETENTION_CONTINUES, message).hint(hint))
}

/// Warns if a new schedule has the name of an earlier one, whose Backups it would prune.
fn check_former_name(edit: &Edit<'_>, new: &Schedule) -> Option<Finding> {
    let (count, _) = new.retention();
    count?;
    let backups = edit.stake.select(|backup| is_from(backup, new))?;
    if backups.is_empty() {
        return None;
    }

    let message = format!(
        "an earlier schedule was also named `{}`, so the retention of the new one deletes its backups{}",
        new.name,
        describe_backups(&backups)
    );
    Some(Finding::warn(ids::RETENTION_CONTINUES, message).hint("give the schedule another name"))
}

/// Warns if a schedule keeps fewer backups, a shorter time, or less of their data.
fn check_retention(edit: &Edit<'_>, old: &Schedule, new: &Schedule) -> Option<Finding> {
    let name = &new.name;
    if old.value == new.value || edit.intent.sets_retention_of(name) {
        return None;
    }
    if count_value(old).is_string() || count_value(new).is_string() {
        let message =
            format!("the retention of schedule `{name}` changes, and Git does not show its count");
        let hint = "before you merge, compare the new count with that in the live cluster";
        return (count_value(old) != count_value(new))
            .then(|| Finding::warn(ids::NOT_CHECKED, message).hint(hint));
    }

    let (old_count, _) = old.retention();
    let (count, deletes_data) = new.retention();
    let count = count?;
    if !deletes_data && !deletes_existing_backups(old, new) {
        return None;
    }

    let backups = edit
        .stake
        .select(|backup| is_from(backup, old))
        .unwrap_or_default();
    let message = if old_count.is_none_or(|old_count| count < old_count) {
        let excess = backups
            .len()
            .saturating_sub(usize::try_from(count).unwrap_or(usize::MAX));
        format!(
            "schedule `{name}` keeps {count} instead of {} backups, so the operator deletes the older ones right after the merge{}",
            old_count.map_or_else(|| "all".to_owned(), |count| count.to_string()),
            describe_backups(&backups[..excess])
        )
    } else if let Some((before, after)) = find_shorter_span(old, new) {
        format!(
            "schedule `{name}` runs more often, so its {count} backups reach back {} instead of {}{}",
            format_duration(after),
            format_duration(before),
            describe_backups(&backups)
        )
    } else if deletes_data && !old.prunes_data() {
        let message = format!(
            "schedule `{name}` has left the data of pruned backups in the storage, and now deletes it"
        );
        return Some(
            Finding::warn(ids::RETENTION_SHRINKS, message).hint("keep `deleteFromStorage: false`"),
        );
    } else {
        return None;
    };
    Some(Finding::warn(ids::RETENTION_SHRINKS, message).hint(RENAME_HINT))
}

/// Returns whether the retention of `new` deletes the data of Backups from `old`. That depends on
/// `deleteFromStorage` of `old`, because a Backup gets the finalizer that deletes its data when it
/// is created.
fn deletes_existing_backups(old: &Schedule, new: &Schedule) -> bool {
    let (count, _) = new.retention();
    let has_count = count.is_some() || count_value(new).is_string();
    has_count && old.value["retention"]["deleteFromStorage"] != false
}

/// Returns the count as it is written, which is a string if it has a variable.
fn count_value(schedule: &Schedule) -> &serde_json::Value {
    (schedule.value.pointer("/retention/count")).unwrap_or(&schedule.value["keep"])
}

/// Returns the time spans, in seconds, that the retained backups of `old` and `new` cover, if that
/// of `new` is considerably shorter.
fn find_shorter_span(old: &Schedule, new: &Schedule) -> Option<(i64, i64)> {
    if old.cron == new.cron {
        return None;
    }
    let (before, after) = (retention_span(old)?, retention_span(new)?);
    (after.saturating_mul(100) < before.saturating_mul(UNCHANGED_SPAN_PERCENT))
        .then_some((before, after))
}

/// Returns the average number of seconds for which a schedule keeps a backup.
fn retention_span(schedule: &Schedule) -> Option<i64> {
    let (count, _) = schedule.retention();
    let interval = average_interval(&Cron::parse(&schedule.cron)?)?;
    Some(interval.saturating_mul(i64::try_from(count?).ok()?))
}

fn is_from(backup: &BackupObject, schedule: &Schedule) -> bool {
    backup.schedule.as_ref() == Some(&schedule.name)
}
