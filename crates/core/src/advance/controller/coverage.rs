//! Checks that each schedule has a recent backup at an address that responds.
//!
//! The address of a Backup comes from its status, because the storage that the Backup names may
//! have another address by now.

use jiff::Timestamp;

use super::reconciler::Reconciler;
use super::risk::Risk;
use crate::advance::hung_backups::find_hung_backup;
use crate::model::backup::{Schedule, Storage};
use crate::model::cron::Cron;
use crate::model::observed::BackupObject;
use crate::readiness::{Health, ScheduleHistory};

impl<'a> Reconciler<'a> {
    /// Returns the most basic reason why the backups are not those that the schedules promise.
    pub(super) fn check_coverage(&self) -> Option<Risk<'a>> {
        let spec = self.live.spec;
        let Some(first) = spec.schedules.first() else {
            return Some(Risk::NoSchedule);
        };
        if self.newest_backup().is_none() {
            return Some(Risk::NoBackup);
        }
        let mut backups = self
            .live
            .backups
            .iter()
            .filter(|backup| backup.is_restorable());
        if backups.all(|backup| matches!(self.health_at(backup), Some(Health::Fails(_)))) {
            return Some(Risk::NoReachableBackup);
        }

        if let Some(backup) = find_hung_backup(spec, self.live.backups, self.run.now) {
            return Some(Risk::BackupHung(backup));
        }
        if let Some(run) = self.schedule_history(self.run.now).find_missed_run() {
            return Some(Risk::Overdue(run));
        }

        let history = self.schedule_history(self.run.now);
        let missed = history
            .counting(|backup| self.is_reachable(backup))
            .find_missed_run();
        let uncovered = missed
            .map(|run| run.schedule)
            .or_else(|| {
                spec.schedules
                    .iter()
                    .find(|schedule| self.lacks_first_backup(schedule))
            })
            .or_else(|| self.is_restored_after_reachable_backups().then_some(first));
        uncovered.map(|schedule| Risk::NoBackupFor(&schedule.storage))
    }

    pub(super) fn schedule_history(&self, now: Timestamp) -> ScheduleHistory<'a> {
        ScheduleHistory::new(self.live.spec, self.live.backups, now)
    }

    /// Returns the health of the storage that holds `backup`, or `None` if no storage has the
    /// address of the Backup any more.
    fn health_at(&self, backup: &BackupObject) -> Option<Health> {
        let storage = backup.find_storage(self.live.spec)?;
        Some(self.trusted_health(&storage.name))
    }

    /// Returns whether the storage that holds `backup` counts as reachable. A storage in use always
    /// does, because its failure is reported as a separate risk. Any other storage has to have
    /// passed a probe, or be a volume.
    fn is_reachable(&self, backup: &BackupObject) -> bool {
        backup.find_storage(self.live.spec).is_some_and(|storage| {
            self.live.spec.uses(&storage.name)
                || self.cluster.health(&storage.name).has_passed()
                || storage.is_volume()
        })
    }

    /// Returns whether the server of a schedule that is ever due has no backup of the cluster. One backup
    /// is enough for all storages on a server, and for all volumes.
    fn lacks_first_backup(&self, schedule: &Schedule) -> bool {
        let spec = self.live.spec;
        let Some(storage) = spec.storages.get(&schedule.storage) else {
            return false;
        };
        let is_beside = |other: &Storage| {
            other.name == storage.name
                || (other.is_volume() && storage.is_volume())
                || other.endpoint() == storage.endpoint()
        };
        let is_ever_due = |cron: Cron| cron.runs_after(self.run.now).next().is_some();

        let mut backups = self
            .live
            .backups
            .iter()
            .filter(|backup| backup.is_restorable());
        !backups.any(|backup| backup.find_storage(spec).is_some_and(is_beside))
            && Cron::parse(&schedule.cron).is_some_and(is_ever_due)
    }

    /// Returns whether no reachable backup continues the history since the last restore.
    fn is_restored_after_reachable_backups(&self) -> bool {
        let backups = self.live.backups.iter();
        let backed_up_at = backups
            .filter(|backup| backup.is_restorable() && self.is_reachable(backup))
            .filter_map(BackupObject::ended_at)
            .max();
        let since = backed_up_at.max(self.live.state.meta.created_at);
        let mut restores = self.restores().iter();
        restores.any(|restore| restore.has_succeeded_since(since))
    }
}
