//! Finds the changes of storages that make existing backups harder to restore
//! (docs/internals/operator.md 5).

use super::edit::Edit;
use super::place::{Place, move_command, warn_about_unknown_place};
use super::stake::describe_backups;
use crate::model::backup::Storage;
use crate::model::finding::{Finding, ids};
use crate::model::server_id::ServerMatch;
use crate::suggestion::Hint;

pub(super) fn check(edit: &Edit<'_>) -> Vec<Finding> {
    let storages = edit.before.backup.storages.values();
    storages
        .filter(|old| !edit.intent.writes_entry(&old.name))
        .filter_map(|old| match edit.after.backup.storages.get(&old.name) {
            Some(new) => check_address(edit, old, new),
            None => check_removal(edit, old),
        })
        .collect()
}

/// Warns if a storage that has data gets another address under its name.
fn check_address(edit: &Edit<'_>, old: &Storage, new: &Storage) -> Option<Finding> {
    let name = &old.name;
    let backups = edit
        .stake
        .select(|backup| backup.storage == *name)
        .unwrap_or_default();
    // A storage without a location gets its own warning.
    let has_data = edit.before.backup.uses(name) || !backups.is_empty();
    if !has_data || edit.before.is_location_missing(old) || edit.after.is_location_missing(new) {
        return None;
    }

    match Place::of_backups(edit.before, old).compare(&Place::of_backups(edit.after, new)) {
        ServerMatch::Same => return None,
        ServerMatch::Unknown => {
            return Some(warn_about_unknown_place(&format!("storage `{name}`")));
        }
        ServerMatch::Different => {}
    }
    // If the storage has only binlogs, `binlogs::check` reports the new address.
    if edit.before.backup.sends_only_binlogs_to(name) && backups.is_empty() {
        return None;
    }

    let is_pruned = |schedule| {
        let schedule = edit.after.backup.schedule(schedule);
        schedule.is_some_and(|schedule| schedule.storage == *name && schedule.prunes_data())
    };
    let mut schedules = edit.before.backup.schedules_on(name);
    let pruning = if schedules.any(|schedule| is_pruned(&schedule.name)) {
        ", retention deletes them there"
    } else {
        ""
    };
    let message = format!(
        "storage `{name}` gets another address under the same name: restores of its Backups still need the old one{pruning}, and a running backup records the wrong one{}",
        describe_backups(&backups)
    );
    let hint = move_command(edit.before, old, new).map_or_else(
        || {
            Hint::from(
                "keep this storage, add one with the new address, and give its schedules new names",
            )
        },
        Hint::from,
    );
    Some(Finding::warn(ids::ADDRESS_EDITED, message).hint(hint))
}

/// Warns if a storage is removed although Backups or binlogs are there.
fn check_removal(edit: &Edit<'_>, old: &Storage) -> Option<Finding> {
    let name = &old.name;
    // A storage that is still in use gets its own warning.
    if edit.after.backup.uses(name) {
        return None;
    }

    let backups = edit.stake.select(|backup| backup.storage == *name);
    let has_binlogs = edit.before.backup.active_pitr_storage() == Some(name);
    let has_backups = match &backups {
        Some(backups) => !backups.is_empty(),
        None if edit.before.backup.uses(name) => !edit.before.backup.sends_only_binlogs_to(name),
        None => {
            let message = format!("whether Backups still need the removed storage `{name}`");
            return Some(Finding::note(ids::NOT_CHECKED, message));
        }
    };

    let consequence = if has_backups {
        "restores of its Backups lose its TLS setting, and a running backup fails"
    } else if has_binlogs {
        "a restore can no longer name its binlogs"
    } else {
        return None;
    };
    let message = format!(
        "storage `{name}` is removed, so {consequence}{}",
        describe_backups(&backups.unwrap_or_default())
    );
    let hint = "keep the unused entry and its Secret until you no longer need the data there";
    Some(Finding::warn(ids::STORAGE_REMOVED, message).hint(hint))
}
