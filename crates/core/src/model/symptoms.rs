//! Selects the clusters that need a diagnosis, from the cluster object and its Backups alone.
//!
//! A diagnosis reads logs and probes storages, which is too much work for every cluster in every run.

use jiff::{SignedDuration, Timestamp};

use crate::model::backup::{BackupSpec, Storage};
use crate::model::observed::{BackupObject, BackupState, ClusterState};

/// A rollout that is still waiting this long after the merge does not finish by itself.
pub const MAX_ROLLOUT_TIME: SignedDuration = SignedDuration::from_hours(1);

/// A Backup that has not begun to run after this long is stuck.
pub(crate) const MAX_START_DELAY: SignedDuration = SignedDuration::from_mins(30);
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

    let clock = BackupClock::new(spec, backups, now);
    // Use the live settings to find the Backups whose storage has changed its address since. `spec`
    // may be from Git, where addresses can have variables.
    let live = cluster.backup().ok();
    let has_moved =
        |backup: &BackupObject| live.as_ref().is_some_and(|live| backup.has_moved(live));
    let is_failing = |storage: &Storage| {
        let relevant = backups.iter().filter(|backup| {
            let counts = backup.state == BackupState::Succeeded || backup.tested_change.is_none();
            counts
                && backup.storage == storage.name
                && backup.meta.created_at >= since
                && !has_moved(backup)
        });
        clock.has_failed_last_backup(relevant)
    };

    let storages = spec.storages.values();
    let mut used_storages = storages.filter(|storage| spec.uses(&storage.name));
    cluster.is_in_error() || used_storages.any(is_failing)
}

/// Decides whether the Backups of a cluster still have time to start and to end.
#[derive(Clone, Copy)]
pub(crate) struct BackupClock {
    now: Timestamp,
    /// The last moment at which a Backup held the lock of `allowParallel: false`.
    locked_until: Option<Timestamp>,
}

impl BackupClock {
    /// Returns a clock that does not count the time in which a Backup waits for its turn.
    pub(crate) fn new(spec: &BackupSpec, backups: &[BackupObject], now: Timestamp) -> Self {
        if spec.allows_parallel() {
            return Self::without_queue(now);
        }

        let released = Self {
            now,
            locked_until: backups
                .iter()
                .filter_map(|backup| backup.completed_at)
                .max(),
        };
        let is_held = backups
            .iter()
            .any(|backup| backup.state == BackupState::Running && released.is_in_progress(backup));
        if is_held {
            Self {
                now,
                locked_until: Some(now),
            }
        } else {
            released
        }
    }

    /// Returns a clock that counts from the creation of each Backup. It suits test backups, which
    /// are created only while no other Backup runs.
    pub(crate) fn without_queue(now: Timestamp) -> Self {
        Self {
            now,
            locked_until: None,
        }
    }

    /// Returns since when no other Backup has kept this one from starting.
    pub(crate) fn turn_since(self, backup: &BackupObject) -> Option<Timestamp> {
        backup.meta.created_at?;
        backup.meta.created_at.max(self.locked_until)
    }

    /// Returns whether a Backup should have begun to run or have ended by now.
    pub(crate) fn is_stuck(self, backup: &BackupObject) -> bool {
        let (since, limit) = match backup.state {
            BackupState::New | BackupState::Starting => (self.turn_since(backup), MAX_START_DELAY),
            BackupState::Suspended => (backup.meta.created_at, MAX_START_DELAY),
            BackupState::Running | BackupState::Other => (backup.meta.created_at, MAX_RUN_TIME),
            BackupState::Failed | BackupState::Succeeded => return false,
        };
        since.is_some_and(|since| self.now.duration_since(since) > limit)
    }

    /// Returns whether a Backup has not ended, and still has time to.
    pub(crate) fn is_in_progress(self, backup: &BackupObject) -> bool {
        !backup.state.is_finished() && !self.is_stuck(backup)
    }

    /// Returns whether the newest of `backups` that has an outcome has failed or is stuck.
    pub(crate) fn has_failed_last_backup<'a>(
        self,
        backups: impl Iterator<Item = &'a BackupObject>,
    ) -> bool {
        self.find_failed_last_backup(backups).is_some()
    }

    /// Like [`Self::has_failed_last_backup`], but returns that Backup.
    pub(crate) fn find_failed_last_backup<'a>(
        self,
        backups: impl Iterator<Item = &'a BackupObject>,
    ) -> Option<&'a BackupObject> {
        let is_unsuccessful =
            |backup: &BackupObject| backup.state == BackupState::Failed || self.is_stuck(backup);
        backups
            .filter(|backup| backup.state == BackupState::Succeeded || is_unsuccessful(backup))
            .max_by_key(|backup| backup.meta.created_at)
            .filter(|backup| is_unsuccessful(backup))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// One Backup was created at 21:00, and another has had no status since 21:05.
    fn is_second_stuck(allows_parallel: bool, first_end: Option<&str>, now: &str) -> bool {
        let time = |clock: &str| format!("2026-11-22T{clock}:00Z");
        let first_status = match first_end {
            Some(end) => json!({"state": "Succeeded", "completed": time(end)}),
            None => json!({"state": "Running"}),
        };
        let backups = [
            json!({"metadata": {"creationTimestamp": time("21:00")}, "status": first_status}),
            json!({"metadata": {"creationTimestamp": time("21:05")}}),
        ];
        let backups = backups.map(|object| BackupObject::from_value(&object));
        let spec = BackupSpec::from_value(&json!({"allowParallel": allows_parallel})).unwrap();

        BackupClock::new(&spec, &backups, time(now).parse().unwrap()).is_stuck(&backups[1])
    }

    #[test]
    fn the_time_in_the_queue_does_not_count() {
        assert!(!is_second_stuck(false, None, "22:10"));
        assert!(!is_second_stuck(false, Some("22:30"), "22:55"));
        assert!(is_second_stuck(false, Some("22:30"), "23:05"));
    }

    #[test]
    fn parallel_backups_have_no_queue() {
        assert!(is_second_stuck(true, None, "21:40"));
    }
}
