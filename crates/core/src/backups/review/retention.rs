//! Estimates when retention would delete a Backup if no incident had renamed its schedule.

use super::{DeletionReview, Expiry};
use crate::backups::time_after_runs;
use crate::model::backup::Schedule;
use crate::model::cron::Cron;
use crate::model::observed::BackupObject;

/// Of two schedules, the one that first completes this many runs is the more frequent one.
const COMPARED_RUNS: u64 = 10;

impl<'a> DeletionReview<'a> {
    /// Returns how long a Backup has to stay. A newer backup that has lost its data does not shorten that.
    pub(super) fn promised_expiry(self, backup: &BackupObject) -> Expiry {
        self.expiry(backup, |newer| !self.is_damaged(newer))
    }

    /// Returns how long a Backup can be relied on. The operator counts damaged backups too.
    pub(super) fn earliest_expiry(self, backup: &BackupObject) -> Expiry {
        self.expiry(backup, |_| true)
    }

    /// Returns the schedule that created a Backup, under its own name or under that of an incident.
    pub(super) fn schedule_of(self, backup: &BackupObject) -> Option<&'a Schedule> {
        let name = backup.schedule.as_ref()?;
        let original = || self.incidents.original_schedules.get(name);
        self.spec
            .schedule(name)
            .or_else(|| self.spec.schedule(original()?))
    }

    fn expiry(self, backup: &BackupObject, counts: impl Fn(&BackupObject) -> bool) -> Expiry {
        let is_test = backup.tested_change.is_some();
        let schedule = if is_test {
            let schedules = self.spec.schedules.iter();
            schedules.min_by_key(|schedule| self.after_runs(schedule, COMPARED_RUNS))
        } else {
            self.schedule_of(backup)
        };
        let Some(schedule) = schedule else {
            return Expiry::Never;
        };
        let (Some(keep_count), deletes_data) = schedule.retention() else {
            return Expiry::Never;
        };
        // This retention deletes only the Backup and leaves its data. The script would delete the
        // data of a test backup or a volume too, so those never expire.
        if !deletes_data && (is_test || backup.is_on_volume()) {
            return Expiry::Never;
        }

        let newer_count = self
            .successful()
            .filter(|other| other.meta.created_at > backup.meta.created_at)
            // Retention selects by either kind of label (docs/internals/operator.md 2).
            .filter(|other| is_test || other.has_legacy_labels == backup.has_legacy_labels)
            .filter(|other| self.schedule_of(other) == Some(schedule) && counts(other))
            .count();
        self.after_runs(schedule, keep_count.saturating_sub(newer_count as u64))
    }

    fn after_runs(self, schedule: &Schedule, runs: u64) -> Expiry {
        if runs == 0 {
            return Expiry::Due;
        }
        time_after_runs(runs, Cron::parse(&schedule.cron).as_ref(), self.now)
            .map_or(Expiry::Never, Expiry::At)
    }
}
