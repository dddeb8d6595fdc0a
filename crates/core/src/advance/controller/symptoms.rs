//! Decides whether a cluster needs a diagnosis.

use jiff::Timestamp;

use super::StoredData;
use super::reconciler::{Interrupt, Reconciler};
use crate::integrity::OPERATOR_SELECTOR;
use crate::model::backup::Storage;
use crate::model::observed::BackupState;
use crate::model::symptoms::has_symptoms;
use crate::readiness::{ExpectedActivity, NextRun};
use crate::suggestion::SuggestedCommand;

/// The reason to diagnose a cluster.
pub(super) enum Symptom<'a> {
    /// The cluster is in state `error`, or a Backup has failed.
    Failure,
    /// A backup has failed on this storage, which the diagnosis would not choose by itself. It is
    /// usually a test backup.
    FailedTest(&'a Storage),
    /// A scheduled run has created no Backup.
    MissedRun(NextRun<'a>),
    /// Binlogs have stopped without an error. The command shows the collector.
    MissingBinlogs(String, SuggestedCommand),
    /// The probe of this storage fails, and so does the backup of another cluster, or no backup can test it.
    SharedFault(&'a Storage),
}

impl Symptom<'_> {
    /// Returns `None` if the diagnosis has to find the storage.
    pub(super) fn storage(&self) -> Option<&Storage> {
        match self {
            Self::FailedTest(storage) | Self::SharedFault(storage) => Some(storage),
            Self::Failure | Self::MissedRun(..) | Self::MissingBinlogs(..) => None,
        }
    }
}

impl<'a> Reconciler<'a> {
    /// Returns whether the cluster's newest Backup has failed, or the state `error` has lasted.
    pub(super) fn has_failed_backup(&self) -> bool {
        self.find_failure().is_some()
    }

    fn find_failure(&self) -> Option<Symptom<'a>> {
        // A Backup that has finally failed needs no wait. One that is stuck may wait for the cluster or
        // for the operator, and then says nothing about its storage.
        let may_pass = self.cluster_grace.is_some()
            || self.has_just_recovered()
            || self.find_ignored_backup().is_some();
        if may_pass
            && self
                .failed_backups()
                .all(|backup| backup.state != BackupState::Failed)
        {
            return None;
        }

        let (live, now, since) = (self.live, self.run.now, self.cluster.facts.merged_at());
        let declared = self.cluster.declared;
        let failure = has_symptoms(live.state, live.backups, declared, since, now)
            .then_some(Symptom::Failure);

        // A diagnosis starts from the newest Backup, whose storage a revert may have removed.
        let newest = live
            .backups
            .iter()
            .max_by_key(|backup| backup.meta.created_at);
        let is_removed =
            newest.is_some_and(|backup| !declared.storages.contains_key(&backup.storage));
        if failure.is_some() && !is_removed {
            return failure;
        }

        let failed = self
            .failed_backups()
            .next()
            .filter(|_| !live.state.is_paused);
        failed
            .map(|backup| &declared.storages[&backup.storage])
            .map(Symptom::FailedTest)
            .or(failure)
    }

    /// Returns the time by which a symptom must have begun to count now.
    pub(super) fn before_failover_delay(&self) -> Timestamp {
        let now = self.run.now;
        now.saturating_sub(self.run.failover_delay()).unwrap_or(now)
    }

    /// Returns the command that shows the operator, which may run in another namespace than the cluster.
    pub(super) fn operator_command(&self) -> SuggestedCommand {
        SuggestedCommand::kubectl("get")
            .operand("pods")
            .switch("--all-namespaces")
            .flag("--selector", OPERATOR_SELECTOR)
            .append(&self.cluster.commands.site_flags())
    }

    pub(super) fn find_symptom(&self) -> Result<Option<Symptom<'a>>, Interrupt> {
        let failure = self.find_failure();
        if failure.is_some() || !self.is_settled() || self.live.state.is_paused {
            return Ok(failure);
        }
        if let Some(storage) = self.find_shared_fault() {
            return Ok(Some(Symptom::SharedFault(storage)));
        }

        // After a restore, do not diagnose a missed run or missing binlogs. The backup that follows
        // the restore ends both symptoms.
        if self.find_grace().is_some() || self.find_unprotected_restore().is_some() {
            return Ok(None);
        }

        let site = self.cluster.commands.site_flags();
        let activity = ExpectedActivity {
            cluster: self.live.state,
            spec: self.live.spec,
            backups: self.live.backups,
            merged_at: self.cluster.facts.merged_at(),
            now: self.before_failover_delay(),
        };
        if let Some(run) = activity.first_missed_run() {
            return Ok(Some(Symptom::MissedRun(run)));
        }

        // Binlogs cannot continue a backup that is gone.
        let stored = self.stored_data()?;
        let stored = stored.filter(|stored| !stored.is_backup_gone() && !self.has_just_recovered());
        let problem = stored.and_then(StoredData::binlog_problem);
        Ok(problem.map(|problem| {
            let meta = &self.live.state.meta;
            let logs = SuggestedCommand::kubectl("logs")
                .operand(format!("deployment/{}-pitr", meta.name))
                .flag("--namespace", &meta.namespace);
            Symptom::MissingBinlogs(problem, logs.append(&site))
        }))
    }
}
