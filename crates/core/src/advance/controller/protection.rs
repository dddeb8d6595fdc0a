//! Looks for problems that leave no failed object behind, such as drift from Git or a backup that
//! is gone from its bucket. Also names what could not be checked.

use super::reconciler::{Interrupt, Reconciler};
use super::risk::Risk;
use super::{Fact, OpenIncident, Step, StoredData, Unchecked};
use crate::advance::{AdvanceState, MAX_ROLLOUT_TIME, Progress, Reason};
use crate::model::backup::{BackupSpec, Storage};
use crate::model::finding::Level;
use crate::model::observed::BackupObject;
use crate::next_step::full_backup_command;
use crate::plan::has_storages_of_git;
use crate::readiness::{Health, check_paused_binlogs};
use crate::suggestion::{Flag, SuggestedCommand};

impl<'a> Reconciler<'a> {
    /// Returns whether no stage is still waiting for the backup that proves it.
    pub(super) fn is_settled(&self) -> bool {
        let mut entries = self.decision.entries.iter();
        !self.is_testing_stage()
            && entries.all(|entry| entry.step.reason() != Some(Reason::Verification))
    }

    /// Returns whether the test backups of a stage are trying the storages in use.
    fn is_testing_stage(&self) -> bool {
        self.decision.entries.iter().any(|entry| {
            let has_failed_test = matches!(
                entry.step.reason(),
                Some(Reason::Retry | Reason::TooManyAttempts)
            );
            // Once a stage is proven, its test backups try the original storage.
            matches!(entry.step, Step::TestStage(None))
                || (has_failed_test && !self.is_stage_proven(entry))
        })
    }

    /// Reports a live cluster that sends backups or binlogs elsewhere than Git says.
    pub(super) fn check_drift(&self) -> Result<Option<Progress>, Interrupt> {
        let Some(intended) = self.live.intended else {
            return Ok(None);
        };
        let Some(difference) = describe_difference(self.live.spec, intended) else {
            return Ok(None);
        };

        // The controller is suspended during a restore.
        if let Some(grace) = &self.cluster_grace
            && self.find_unprotected_restore().is_some()
        {
            return Ok(Some(grace.to_progress(difference)));
        }

        // `verify` has compared the cluster with a merged stage. An open pull request does not act on that.
        let main = &self.decision.entries[self.main_entry()];
        if self.incident_of(main).is_some_and(OpenIncident::is_merged)
            && let Step::Report(progress) = &main.step
            && progress.reason != Reason::Approval
        {
            return Ok(Some(progress.clone()));
        }

        let declared = self.cluster.declared;
        let settled = self.settled_spec()?;
        if settled.is_none_or(|settled| describe_difference(settled, declared).is_some()) {
            let progress = Progress::new(Reason::Rollout, difference);
            return Ok(Some(
                progress.waiting_for("Flux or Argo CD to apply the change"),
            ));
        }

        Ok(Some(match self.find_storage_fault() {
            Some((name, _)) => {
                let message = format!(
                    "{difference}; `{name}` fails its probe, so change Git as soon as the forge allows, and before the controller applies it again"
                );
                Progress::new(Reason::Diagnosis, message).hint(self.failover_command(name))
            }
            None => Progress::new(Reason::Diagnosis, difference).hint(
                "resume the controller that applies the cluster's folder, or commit the live settings",
            ),
        }))
    }

    pub(super) fn backup_command(&self, storage: &String) -> SuggestedCommand {
        let meta = &self.live.state.meta;
        let site = self.cluster.commands.site_flags();
        full_backup_command(&meta.namespace, &meta.name, Some(storage), &site)
    }

    /// Checks a cluster that shows no failure. Returns the result that replaces its step, or `None`
    /// if its incidents may continue.
    pub(super) fn check_protection(&mut self) -> Result<Option<Progress>, Interrupt> {
        let main = &self.decision.entries[self.main_entry()].step;
        let state = main.reason().map(Reason::state);
        if let Some(grace) = &self.cluster_grace {
            let problem = "the cluster cannot take a backup now";
            let progress = grace.to_progress(match self.find_storage_fault() {
                Some((name, cause)) => format!("{}, and {problem}", cause.description_for(name)),
                None => problem.to_owned(),
            });
            return Ok((state == Some(AdvanceState::Idle)).then_some(progress));
        }
        if self.live.state.is_paused {
            self.name_unchecked(Level::Note, "the backups", "the cluster is paused");
            return Ok(None);
        }
        // The steps of an incident already respond to a failed backup or a shared fault.
        if self.has_failed_backup() || self.find_shared_fault().is_some() {
            return Ok(None);
        }
        let lost = self.check_stored_data()?;
        if lost.is_some() {
            return Ok(lost);
        }
        if self.is_testing_stage() {
            // The cluster's other incidents may be ready for their next stage.
            if let Some(problem) = self.find_failing_storage() {
                self.postpone_proposals(&problem);
            }
            return Ok(None);
        }

        let pending = self.check_probes();
        if pending.is_none()
            && let Some(progress) = self.start_base_backup()
        {
            return Ok(Some(progress));
        }
        if state == Some(AdvanceState::NeedsPerson) {
            return Ok(None);
        }

        // No stage may build on a storage that fails. One that cannot be judged has its own proof.
        if let Some(problem) = self.find_failing_storage()
            && (pending.is_some() || state.is_none())
        {
            let progress = Progress::new(Reason::TemporaryFault, problem);
            return Ok(pending.or(Some(progress.waiting_for("a backup"))));
        }
        if state == Some(AdvanceState::Idle) && pending.is_none() {
            self.name_unprobed_parts();
        }
        Ok(pending.filter(|_| state == Some(AdvanceState::Idle)))
    }

    fn postpone_proposals(&mut self, problem: &str) {
        for entry in &mut self.decision.entries {
            if matches!(entry.step, Step::Propose(_)) {
                let progress = Progress::new(Reason::TemporaryFault, problem);
                entry.step = Step::Report(progress.waiting_for("a backup"));
            }
        }
    }

    /// Starts a backup if none protects new writes: after a restore, after a gap in the binlogs, and for a
    /// schedule without a recent backup.
    pub(super) fn start_base_backup(&mut self) -> Option<Progress> {
        let (purpose, risk) = self
            .risks
            .iter()
            .find_map(|risk| Some((self.find_purpose(risk)?, risk)))?;
        let problem = risk.to_string();
        if let Some(progress) = self.await_running_backup(&problem) {
            return Some(progress);
        }

        let storage = match risk {
            Risk::NoBackupFor(storage) => self.find_working_storage(storage),
            Risk::Overdue(run) => self.find_working_storage(&run.schedule.storage),
            Risk::BackupUnreadable(backup, _) => self.find_working_storage(&backup.storage),
            _ => self.choose_backup_storage(),
        }?;
        if !self.cluster.is_managed {
            let command = self.backup_command(&storage.name);
            return Some(Progress::new(Reason::Diagnosis, problem).hint(command));
        }
        self.live
            .state
            .is_ready()
            .then(|| self.attempt_backup(purpose, &storage.name, &problem))
    }

    /// Returns the purpose of the backup that removes a risk, if one is due now.
    fn find_purpose(&self, risk: &Risk<'_>) -> Option<&'static str> {
        let created_at = self.live.state.meta.created_at;
        // A new cluster gets time for its first backups, but not for those that it has lost since.
        let mut backups = self.live.backups.iter();
        let is_established = created_at
            .is_some_and(|time| self.run.now.duration_since(time) >= MAX_ROLLOUT_TIME)
            || backups.any(|backup| backup.is_restorable() && backup.has_moved(self.live.spec));
        let may_start = is_established
            && self.cluster.is_managed
            && self.is_settled()
            && !self.is_stage_awaiting_backup();

        match risk {
            Risk::NewHistory(restore) if restore.is_finished() => Some("restored"),
            Risk::BinlogGap(_) => Some("gap"),
            Risk::NoBackup | Risk::NoReachableBackup | Risk::NoBackupFor(_) if may_start => {
                Some("first")
            }
            // A run that was missed before a merge gets no diagnosis, but still needs its backup.
            Risk::Overdue(_) if may_start => {
                let history = self.schedule_history(self.before_failover_delay());
                history.find_missed_run().map(|_| "first")
            }
            // Wait for the failover delay before a new backup, because a server that is busy or
            // restarts may soon serve the old one again.
            Risk::BackupUnreadable(..) if may_start => {
                let since = self.decision.protection.since?;
                (since <= self.before_failover_delay()).then_some("retry")
            }
            _ => None,
        }
    }

    /// Returns whether a merged stage follows a Backup that has not ended. A concurrent run may have
    /// created it after this one has listed the Backups.
    fn is_stage_awaiting_backup(&self) -> bool {
        let has_ended = |name: &String| {
            let mut backups = self.live.backups.iter();
            backups.any(|backup| backup.meta.name == *name && backup.state.is_finished())
        };
        let stages = self.cluster.facts.verifications.values().flatten();
        !stages
            .filter_map(|stage| stage.backup.as_ref())
            .all(has_ended)
    }

    /// Returns a storage of the schedules that does not fail. Binlogs cannot continue a backup on a
    /// volume, so those come last.
    fn choose_backup_storage(&self) -> Option<&'a Storage> {
        let storages = self.cluster.scheduled_storages();
        storages
            .filter_map(|storage| self.find_working_storage(&storage.name))
            .min_by_key(|storage| storage.is_volume())
    }

    /// Returns the storage of this name, if Git has a schedule for it and it does not fail.
    pub(super) fn find_working_storage(&self, name: &str) -> Option<&'a Storage> {
        let mut storages = self.cluster.scheduled_storages();
        storages
            .find(|storage| storage.name == name)
            .filter(|_| !matches!(self.trusted_health(name), Health::Fails(_)))
    }

    pub(super) fn find_lost_backup(&self) -> Option<&'a BackupObject> {
        self.risks.iter().find_map(|risk| match risk {
            Risk::BackupLost(backup) => Some(*backup),
            _ => None,
        })
    }

    /// Checks during a rollout that the newest backup is still in its bucket. The check starts once
    /// the cluster has the merged settings, because the rest of the rollout cannot bring a lost
    /// backup back.
    pub(super) fn check_during_rollout(&mut self) -> Result<Option<Progress>, Interrupt> {
        let is_applied = describe_difference(self.live.spec, self.cluster.declared).is_none();
        if !is_applied || self.newest_readable_backup().is_none() {
            return Ok(None);
        }
        self.check_stored_data()
    }

    /// Starts or awaits a probe backup if a storage in use has not passed its probe.
    pub(super) fn check_probes(&mut self) -> Option<Progress> {
        let mut pending = None;
        for storage in self.cluster.scheduled_storages() {
            if let Some(cause) = self.cluster.health(&storage.name).fault() {
                pending = pending.or_else(|| self.settle_doubt(storage, cause));
            }
        }

        // The storage of the binlogs usually shares its fault with those of the schedules.
        let spec = self.cluster.declared;
        let mut scheduled = self.cluster.scheduled_storages();
        if let Some(storage) = spec
            .active_pitr_storage()
            .and_then(|name| spec.storages.get(name))
            && let Some(cause) = self.cluster.health(&storage.name).fault()
            && scheduled.all(|other| self.cluster.health(&other.name).fault() != Some(cause))
        {
            self.settle_doubt(storage, cause);
        }
        pending
    }

    /// Returns the newest successful Backup on S3, among the storages in use that pass their probe.
    pub(super) fn newest_readable_backup(&self) -> Option<&'a BackupObject> {
        let backups = self.live.backups.iter();
        backups
            .filter(|backup| backup.is_restorable() && self.cluster.declared.uses(&backup.storage))
            .filter(|backup| self.cluster.health(&backup.storage).has_passed())
            .filter(|backup| !backup.has_moved(self.live.spec))
            .max_by_key(|backup| backup.ended_at())
    }

    /// Returns `None` if the buckets cannot or need not be read.
    pub(super) fn stored_data(&self) -> Result<Option<&'a StoredData>, Fact> {
        let mut health = self
            .cluster
            .used_storages()
            .map(|storage| self.cluster.health(&storage.name));
        if !self.run.reads_secrets || self.live.state.is_paused || !health.any(Health::has_passed) {
            return Ok(None);
        }

        let known = self.cluster.facts.stored_data.as_ref();
        known.map(Some).ok_or_else(|| {
            let backup = self.newest_readable_backup();
            Fact::StoredData(backup.map(|backup| backup.meta.name.clone()))
        })
    }

    /// Replaces a backup that its bucket has lost. A person has to learn of that too, because the
    /// older backups are usually gone as well.
    fn check_stored_data(&mut self) -> Result<Option<Progress>, Interrupt> {
        let Some(stored) = self.stored_data()? else {
            return Ok(None);
        };

        // Until a stage has its backup, the earlier data may need a key that no longer works.
        if self.is_settled() && !stored.is_backup_gone() {
            if let Err(reason) = &stored.uploads {
                self.name_unchecked(Level::Warn, "the binlogs", reason);
            }
            if let Err(reason) = &stored.backup {
                self.name_unchecked(Level::Warn, "the newest backup", reason);
            }
        }
        let Some(backup) = self.find_lost_backup() else {
            return Ok(None);
        };

        let storage = &backup.storage;
        let mut message = Risk::BackupLost(backup).to_string();
        if self.cluster.is_managed {
            message = self.retry_backup(storage, &message).message;
        }
        let verify = self.cluster.commands.list_backups().switch(Flag::VERIFY);
        Ok(Some(Progress::new(Reason::Diagnosis, message).hint(verify)))
    }

    /// Names what a cluster without any failure may still lack.
    fn name_unprobed_parts(&mut self) {
        if self.cluster.declared.schedules.is_empty() {
            let reason = "the cluster has no backup schedule";
            return self.name_unchecked(Level::Warn, "the age of the backups", reason);
        }
        if !self.live.backups.iter().any(BackupObject::is_restorable) {
            self.name_unchecked(Level::Note, "the backups", "none has succeeded yet");
        }

        for storage in self.cluster.used_storages() {
            let (subject, reason) = match self.cluster.health(&storage.name) {
                Health::Works => ("the free space", "a probe only reads"),
                Health::Responds if !self.run.reads_secrets => (
                    "the keys, the stored data and the free space",
                    "`readSecrets` is off",
                ),
                Health::Responds => ("the keys", "they could not be read"),
                Health::NotProbed => (
                    "the storage",
                    "it is not on S3, or its settings could not be read",
                ),
                Health::Fails(_) | Health::CannotJudge(_) => continue,
            };
            self.name_unchecked(Level::Note, subject, reason);
        }
    }

    pub(super) fn name_unchecked(&mut self, level: Level, subject: &str, reason: &str) {
        let unchecked = Unchecked {
            level,
            subject: subject.to_owned(),
            reason: reason.to_owned(),
        };
        if !self.decision.unchecked.contains(&unchecked) {
            self.decision.unchecked.push(unchecked);
        }
    }
}

/// Describes how the `live` settings fall short of those in `git`, by the rules of `check`.
pub(super) fn describe_difference(live: &BackupSpec, git: &BackupSpec) -> Option<String> {
    let list_used = |spec: &BackupSpec| {
        let names = spec.storages.keys().filter(|name| spec.uses(name));
        let names: Vec<String> = names.map(|name| format!("`{name}`")).collect();
        (!names.is_empty()).then(|| names.join(" and "))
    };

    if let Some(paused) = check_paused_binlogs(git, Some(live), &[]) {
        return Some(paused.message);
    }
    if has_storages_of_git(live, git) {
        return None;
    }

    let in_git = list_used(git)?;
    Some(match list_used(live) {
        Some(used) if used == in_git => format!("the location of {used} differs from Git"),
        Some(used) => format!("Git sends backups to {in_git}, but the live cluster to {used}"),
        None => format!("Git sends backups to {in_git}, but the live cluster has no schedule"),
    })
}
