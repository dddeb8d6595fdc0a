//! Selects the clusters that need a diagnosis, from the cluster object and its Backups alone.
//!
//! A diagnosis reads logs and probes storages, which is too much work for every cluster in every run.

use jiff::{SignedDuration, Timestamp};

use crate::model::backup::BackupSpec;
use crate::model::observed::{BackupObject, BackupState, ClusterState};

/// A rollout that is still waiting this long after the merge does not finish by itself.
pub const MAX_ROLLOUT_TIME: SignedDuration = SignedDuration::from_hours(1);

/// A Backup that has not begun to run after this long is stuck.
const MAX_START_DELAY: SignedDuration = SignedDuration::from_mins(30);
/// A Backup that has not ended after this long is stuck.
const MAX_RUN_TIME: SignedDuration = SignedDuration::from_hours(24);

/// Returns whether the cluster is in state `error`, or the newest Backup on a storage of `spec` has
/// failed or is stuck. A failing binlog collector shows as the state `error`.
///
/// Backups from before `since` are ignored, because an incident has already responded to them. So are
/// unsuccessful test backups, which have their own retries.
pub fn has_symptoms(
    cluster: &ClusterState,
    backups: &[BackupObject],
    spec: &BackupSpec,
    since: Option<Timestamp>,
    now: Timestamp,
) -> bool {
    if cluster.is_paused {
        return false;
    }

    let is_failing = |storage: &String| {
        let relevant = backups.iter().filter(|backup| {
            let counts = backup.state == BackupState::Succeeded || backup.tested_change.is_none();
            counts && backup.storage == *storage && backup.meta.created_at >= since
        });
        has_failed_last_backup(relevant, now)
    };

    let mut used_storages = spec.storages.keys().filter(|name| spec.uses(name));
    cluster.is_in_error() || used_storages.any(is_failing)
}

/// Returns whether the newest of `backups` that has an outcome has failed or is stuck.
pub(crate) fn has_failed_last_backup<'a>(
    backups: impl Iterator<Item = &'a BackupObject>,
    now: Timestamp,
) -> bool {
    find_failed_last_backup(backups, now).is_some()
}

/// Like [`has_failed_last_backup`], but returns that Backup.
pub(crate) fn find_failed_last_backup<'a>(
    backups: impl Iterator<Item = &'a BackupObject>,
    now: Timestamp,
) -> Option<&'a BackupObject> {
    let is_unsuccessful =
        |backup: &BackupObject| backup.state == BackupState::Failed || is_stuck(backup, now);
    backups
        .filter(|backup| backup.state == BackupState::Succeeded || is_unsuccessful(backup))
        .max_by_key(|backup| backup.meta.created_at)
        .filter(|backup| is_unsuccessful(backup))
}

/// Returns whether a Backup has not ended, and still has time to.
pub(crate) fn is_in_progress(backup: &BackupObject, now: Timestamp) -> bool {
    !backup.state.is_finished() && !is_stuck(backup, now)
}

/// Returns whether a Backup should have begun to run or have ended by now.
pub(crate) fn is_stuck(backup: &BackupObject, now: Timestamp) -> bool {
    let limit = match backup.state {
        BackupState::New | BackupState::Suspended | BackupState::Starting => MAX_START_DELAY,
        BackupState::Running | BackupState::Other => MAX_RUN_TIME,
        BackupState::Failed | BackupState::Succeeded => return false,
    };
    (backup.meta.created_at).is_some_and(|created| now.duration_since(created) > limit)
}
