//! Fails the run if a cluster has been without protection for `alarmAfterMinutes`, whatever is under way.
//!
//! One risk can follow another, so the first run that finds one records the time on the newest Backup.
//! The first run that finds the cluster protected clears that record.

use jiff::Timestamp;

use super::reconciler::Reconciler;
use super::risk::Risk;
use super::{Entry, Fact, Presence, ProbeRecord, Step};
use crate::advance::{Progress, ProtectionState, Reason};
use crate::model::duration::{format_duration, format_time};
use crate::model::incident::{Action, Stage};
use crate::model::observed::{BackupObject, BackupState, RestoreObject, UNPROTECTED_ANNOTATION};
use crate::suggestion::{Flag, Hint};

impl Reconciler<'_> {
    /// Adds two times to the verdict: since when the cluster has not been protected, and when its
    /// last backup ended. Also lists the annotations that record the first time for later runs.
    pub(super) fn add_times_to_verdict(&mut self) {
        let is_good = self.decision.protection.state().is_good();
        let since = (!is_good && !self.is_chosen()).then(|| self.find_beginning());
        self.decision.deadline.records = self.list_records(since);

        self.decision.protection.since = since;
        self.decision.protection.last_backup_at =
            self.newest_backup().and_then(BackupObject::ended_at);
    }

    pub(super) fn check_deadline(&mut self) -> Result<(), Fact> {
        let Some(since) = self.decision.protection.since else {
            return Ok(());
        };
        let limit = self.run.alarm_delay();
        if self.run.now.duration_since(since) < limit {
            return Ok(());
        }
        self.decision.deadline.has_passed = true;
        if self.is_restoring() || self.has_promising_backup()? {
            return Ok(());
        }

        let verdict = if self.decision.protection.state() == ProtectionState::Unknown {
            "the protection has been unknown"
        } else {
            "not protected"
        };
        let message = format!(
            "{verdict} since {}, which exceeds the limit of {} (`alarmAfterMinutes`); {}",
            format_time(since),
            format_duration(limit.as_secs()),
            self.describe_last_backup()
        );
        let alarm = Progress::new(Reason::Diagnosis, message).hint(self.suggest_inspection());
        self.decision.deadline.alarm = Some(alarm);
        Ok(())
    }

    /// Returns whether the team has chosen all that the cluster lacks: by a pause, by having no schedule,
    /// or by merging a buffer, which cannot take binlogs.
    fn is_chosen(&self) -> bool {
        let is_paused = self.live.state.is_paused;
        let is_on_buffer = self.cluster.incidents.iter().any(|open| {
            open.is_merged()
                && open.incident.action == Action::Buffer
                && !open.incident.stage.has_reached(Stage::Failback)
        });
        let is_chosen = |risk: &Risk<'_>| match risk {
            Risk::NoSchedule => true,
            Risk::NewHistory(restore) => {
                restore.is_finished() && (is_paused || self.live.spec.schedules.is_empty())
            }
            Risk::BinlogsPaused(_) => is_on_buffer,
            _ => false,
        };
        (is_paused || !self.risks.is_empty()) && self.risks.iter().all(is_chosen)
    }

    /// Returns when the cluster lost its protection: the earliest time that an annotation or a live
    /// object shows. The count starts again after a pause and after a restore.
    fn find_beginning(&self) -> Timestamp {
        let state = self.live.state;
        let recorded = self
            .live
            .records
            .into_iter()
            .flat_map(|records| records.values());
        let shown = self.risks.iter().filter_map(|risk| match risk {
            Risk::NewHistory(restore) => restore.meta.created_at,
            Risk::BackupsBlocked => state.in_state_since(&["error"]),
            Risk::BinlogsPaused(_) => self.cluster.facts.merged_at(),
            // The time of a missed run proves nothing, because the schedule may be newer than that.
            _ => None,
        });
        // A cluster that has a schedule but no successful backup may have had no Backup to hold a
        // record. So count from its creation.
        let lacks_backup = self.newest_backup().is_none() && !self.live.spec.schedules.is_empty();
        let created_at = state.meta.created_at.filter(|_| lacks_backup);

        // A record has whole seconds.
        let now = Timestamp::from_second(self.run.now.as_second()).unwrap_or(self.run.now);
        let restores = self.restores().iter();
        let restored_at = restores.filter_map(RestoreObject::succeeded_at).max();
        let earliest = recorded.copied().chain(shown).chain(created_at).min();
        earliest
            .map(|time| {
                restored_at
                    .max(state.resumed_at())
                    .map_or(time, |end| end.max(time))
            })
            .map_or(now, |time| time.min(now))
    }

    /// Returns the annotation that records `since` on the newest Backup, because an older Backup
    /// may be deleted. If `since` is `None`, returns the updates that clear all such annotations.
    fn list_records(&self, since: Option<Timestamp>) -> Vec<ProbeRecord> {
        let Some(records) = self.live.records else {
            return Vec::new();
        };
        let to_record = |backup: &String| ProbeRecord {
            backup: backup.clone(),
            annotation: UNPROTECTED_ANNOTATION,
            times: Vec::from_iter(since),
        };
        if since.is_none() {
            return records.keys().map(to_record).collect();
        }

        let backups = self.live.backups.iter();
        let newest = backups.max_by_key(|backup| backup.meta.created_at);
        let name = newest.map(|backup| &backup.meta.name);
        let outdated = name.filter(|name| records.get(*name) != since.as_ref());
        outdated.map(to_record).into_iter().collect()
    }

    fn is_restoring(&self) -> bool {
        self.find_unprotected_restore()
            .is_some_and(RestoreObject::is_running)
    }

    /// Returns whether a backup is starting or running, and no attempt at it has failed.
    fn has_promising_backup(&self) -> Result<bool, Fact> {
        let is_first_attempt = |storage: &str| {
            !self
                .clock
                .has_failed_last_backup(self.live.backups_on(storage))
        };
        let is_first_test = |entry: &Entry| match &entry.step {
            Step::TestStage(Some(storage)) => is_first_attempt(storage),
            Step::TestStage(None) => {
                let mut storages = self.cluster.scheduled_storages();
                storages.all(|storage| is_first_attempt(&storage.name))
            }
            _ => false,
        };
        let mut starting = self.decision.backup.iter();
        if starting.any(|backup| is_first_attempt(&backup.storage))
            || self.decision.entries.iter().any(is_first_test)
            || (self.risks.is_empty() && self.awaits_probe_backup())
        {
            return Ok(true);
        }

        for backup in self.live.backups {
            // While the cluster is not ready, the operator starts no Backup and suspends the others.
            let is_active = backup.state == BackupState::Running || self.live.state.is_ready();
            if is_active
                && self.clock.is_in_progress(backup)
                && is_first_attempt(&backup.storage)
                && self.count_failed_pods(backup)? == Some(0)
            {
                return Ok(true);
            }
        }
        Ok(false)
    }

    fn describe_last_backup(&self) -> String {
        match self.newest_backup().and_then(BackupObject::ended_at) {
            Some(time) => {
                let age = format_duration(self.run.now.duration_since(time).as_secs());
                format!("the last backup is {age} old")
            }
            None => "the cluster has no backup".to_owned(),
        }
    }

    /// Returns the command that says more about the verdict.
    fn suggest_inspection(&self) -> Hint {
        let commands = self.cluster.commands;
        let facts = &self.cluster.facts;
        let has_unread_data = facts.stored_data.as_ref().is_some_and(|stored| {
            stored.backup != Ok(Presence::Readable) || stored.uploads.is_err()
        });

        let restore = self.find_unprotected_restore();
        if restore.is_some_and(|restore| restore.state.is_empty()) {
            self.operator_command().into()
        } else if self.risks.is_empty() && matches!(facts.restores, Some(Err(_))) {
            "allow the account to list the Restores in the cluster's namespace".into()
        } else if has_unread_data {
            commands.list_backups().switch(Flag::VERIFY).into()
        } else {
            commands.diagnose().into()
        }
    }
}
