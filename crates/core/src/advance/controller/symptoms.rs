//! Decides whether a cluster needs a diagnosis.

use super::{Interrupt, Reconciler};
use crate::integrity::OPERATOR_SELECTOR;
use crate::model::backup::Storage;
use crate::model::symptoms::{has_failed_last_backup, has_symptoms};
use crate::readiness::ExpectedActivity;
use crate::suggestion::SuggestedCommand;

/// The reason to diagnose a cluster.
pub(super) enum Symptom<'a> {
    /// The cluster is in state `error`, or a Backup has failed.
    Failure,
    /// A backup has failed on this storage, which the diagnosis would not choose by itself. It is
    /// usually a test backup.
    FailedTest(&'a Storage),
    /// Backups or binlogs have stopped without an error. The command shows what should produce them.
    Silence(String, SuggestedCommand),
    /// The probe of this storage fails, and so does the backup of another cluster.
    SharedFault(&'a Storage),
}

impl Symptom<'_> {
    /// Returns `None` if the diagnosis has to find the storage.
    pub(super) fn storage(&self) -> Option<&Storage> {
        match self {
            Self::FailedTest(storage) | Self::SharedFault(storage) => Some(storage),
            Self::Failure | Self::Silence(..) => None,
        }
    }
}

impl<'a> Reconciler<'a> {
    /// Returns whether the cluster is in state `error`, or its newest Backup has failed.
    pub(super) fn has_failed_backup(&self) -> bool {
        self.find_failure().is_some()
    }

    fn find_failure(&self) -> Option<Symptom<'a>> {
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

        let has_failed_test = |storage: &&Storage| {
            let backups = live.backups.iter();
            let there = backups
                .filter(|backup| backup.storage == storage.name && backup.meta.created_at >= since);
            !live.state.is_paused && has_failed_last_backup(there, now)
        };
        let mut storages = self.cluster.used_storages();
        storages
            .find(has_failed_test)
            .map(Symptom::FailedTest)
            .or(failure)
    }

    pub(super) fn find_symptom(&self) -> Result<Option<Symptom<'a>>, Interrupt> {
        let failure = self.find_failure();
        if failure.is_some() || !self.is_settled() || self.live.state.is_paused {
            return Ok(failure);
        }
        if let Some(storage) = self.find_shared_fault() {
            return Ok(Some(Symptom::SharedFault(storage)));
        }

        let site = self.cluster.commands.site_flags();
        let activity = ExpectedActivity {
            cluster: self.live.state,
            spec: self.live.spec,
            backups: self.live.backups,
            merged_at: self.cluster.facts.merged_at(),
            now: self.run.now,
        };
        if let Some(problem) = activity.find_missed_run() {
            // The operator may run in another namespace than the cluster.
            let pods = SuggestedCommand::kubectl("get")
                .operand("pods")
                .switch("--all-namespaces")
                .flag("--selector", OPERATOR_SELECTOR);
            return Ok(Some(Symptom::Silence(problem, pods.append(&site))));
        }

        // Binlogs cannot continue a backup that is gone.
        let stored = self.stored_data()?;
        let stored = stored.filter(|stored| stored.is_backup_gone != Ok(true));
        let problem = stored.and_then(|stored| stored.binlog_problem.clone().ok()?);
        Ok(problem.map(|problem| {
            let meta = &self.live.state.meta;
            let logs = SuggestedCommand::kubectl("logs")
                .operand(format!("deployment/{}-pitr", meta.name))
                .flag("--namespace", &meta.namespace);
            Symptom::Silence(problem, logs.append(&site))
        }))
    }
}
