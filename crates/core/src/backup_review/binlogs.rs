//! Finds the changes that end or interrupt point-in-time recovery (docs/internals/operator.md 9).

use super::edit::Edit;
use super::place::{Place, move_command, warn_about_unknown_place};
use crate::model::backup::{Schedule, Storage};
use crate::model::cluster::Cluster;
use crate::model::finding::{Finding, ids};
use crate::model::server_id::ServerMatch;
use crate::suggestion::Hint;

pub(super) fn check(edit: &Edit<'_>) -> Option<Finding> {
    let old = binlog_storage(edit.before)?;
    if !edit.after.backup.pitr.enabled {
        return warn_about_end(edit, old);
    }

    // A storage that is missing, or that cannot hold binlogs, gets its own warning.
    let new = binlog_storage(edit.after)
        .filter(|new| !new.is_volume() && !edit.after.is_location_missing(new))?;
    let is_intended = if old.name == new.name {
        edit.intent.writes_entry(&old.name)
    } else {
        edit.intent.covers(&old.name) && edit.intent.covers(&new.name)
    };
    if is_intended {
        return None;
    }

    match Place::of_binlogs(edit.before, old).compare(&Place::of_binlogs(edit.after, new)) {
        ServerMatch::Same => check_left_behind(edit, old, new),
        // If the storage keeps its name, `storages::check` already reports the unknown address.
        ServerMatch::Unknown => {
            (old.name != new.name).then(|| warn_about_unknown_place("the binlogs"))
        }
        ServerMatch::Different => Some(warn_about_new_folder(edit, old)),
    }
}

fn warn_about_end(edit: &Edit<'_>, old: &Storage) -> Option<Finding> {
    let message = "point-in-time recovery is turned off, so a restore loses every transaction after its full backup";
    let hint = "keep `pitr.enabled: true`; if you turn it on again later, take a full backup then";
    (!edit.intent.covers(&old.name)).then(|| Finding::warn(ids::PITR_GAP, message).hint(hint))
}

fn warn_about_new_folder(edit: &Edit<'_>, old: &Storage) -> Finding {
    let message = format!(
        "the binlogs go to another folder, and a restore reads only one: those of `{}` so far stay behind, and existing backups may not reach the new ones{}",
        old.name,
        edit.stake.describe(|_| true)
    );
    let hint = "if you intend this, use an empty folder, keep a storage for the old one, and take a full backup right after the merge";
    Finding::warn(ids::PITR_GAP, message).hint(hint)
}

/// Warns if the last schedule leaves the server that has the binlogs.
fn check_left_behind(edit: &Edit<'_>, old: &Storage, new: &Storage) -> Option<Finding> {
    let binlogs = Place::of_binlogs(edit.after, new);
    let shares_server = |cluster: &Cluster, storage: &Storage| {
        Place::of_backups(cluster, storage).compare_servers(&binlogs)
    };

    let left = schedule_storages(edit.before)
        .find(|storage| shares_server(edit.before, storage) == ServerMatch::Same)?;
    // Find a schedule that has moved: one that was on `left`, or a new one. If the change only
    // removes a schedule, there is nothing to warn about.
    let is_moved = |schedule: &&Schedule| {
        let old = edit.before.backup.schedule(&schedule.name);
        old.is_none_or(|old| old.storage == left.name)
    };
    let moved = edit.after.backup.schedules.iter().find(is_moved)?;
    let target = edit.after.backup.storages.get(&moved.storage)?;
    let has_left = schedule_storages(edit.after)
        .all(|storage| shares_server(edit.after, storage) == ServerMatch::Different);
    if !has_left || edit.intent.covers(&left.name) {
        return None;
    }

    let message = format!(
        "the backups move to another server, but the binlogs stay on `{}`: if the old server is turned off or fails, no backup runs on any storage",
        old.name
    );
    let hint = move_command(edit.before, left, target).map_or_else(
        || Hint::from("move the binlogs too, once a full backup has succeeded on the new server"),
        Hint::from,
    );
    Some(Finding::warn(ids::PITR_STAYS, message).hint(hint))
}

fn binlog_storage(cluster: &Cluster) -> Option<&Storage> {
    cluster
        .backup
        .storages
        .get(cluster.backup.active_pitr_storage()?)
}

fn schedule_storages(cluster: &Cluster) -> impl Iterator<Item = &Storage> {
    let backup = &cluster.backup;
    (backup.schedules.iter()).filter_map(|schedule| backup.storages.get(&schedule.storage))
}
