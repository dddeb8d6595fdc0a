//! Gives restarts, rollouts and restores a bounded time to pass before they count as failures.

use jiff::{SignedDuration, Timestamp};

use super::Step;
use super::grace_period::GracePeriod;
use super::reconciler::Reconciler;
use super::risk::Risk;
use crate::advance::{MAX_ROLLOUT_TIME, Progress, Reason};
use crate::lifecycle::Rollout;
use crate::model::cause::Cause;
use crate::readiness::Health;
use crate::suggestion::Flag;

const MAX_RESTORE_TIME: SignedDuration = SignedDuration::from_hours(24);

/// The longest time for which the kubelet delays the restart of a crashed container.
const MAX_RESTART_DELAY: SignedDuration = SignedDuration::from_mins(5);

impl Reconciler<'_> {
    /// Returns a grace period that lasts for `limit` from `since`. Returns `None` once that time
    /// has passed, or if `since` is unknown.
    pub(super) fn grace_period(
        &self,
        reason: Reason,
        event: &str,
        since: Option<Timestamp>,
        limit: SignedDuration,
    ) -> Option<GracePeriod> {
        let deadline = since?.checked_add(limit).ok()?;
        // The clocks of the site and of this machine may differ, but not by more than the limit.
        let remaining = deadline.duration_since(self.run.now);
        (remaining.is_positive() && remaining <= limit * 2).then(|| GracePeriod {
            reason,
            event: event.to_owned(),
            deadline,
            hint: None,
        })
    }

    /// Returns the grace period of a storage that has failed at `since`.
    pub(super) fn storage_grace_period(
        &self,
        storage: &str,
        since: Option<Timestamp>,
    ) -> Option<GracePeriod> {
        let event = format!("`{storage}` to recover");
        let limit = self.run.failover_delay();
        let grace = self.grace_period(Reason::TemporaryFault, &event, since, limit)?;
        let diagnose = self.cluster.commands.diagnose();
        Some(GracePeriod {
            hint: Some(diagnose.flag(Flag::STORAGE, storage)),
            ..grace
        })
    }

    /// Returns a storage of the schedules or of the binlogs that fails its probe, and the cause.
    pub(super) fn find_storage_fault(&self) -> Option<(&str, Cause)> {
        let mut storages = self.cluster.used_storages();
        storages.find_map(|storage| match self.trusted_health(&storage.name) {
            Health::Fails(cause) => Some((storage.name.as_str(), cause)),
            _ => None,
        })
    }

    /// Returns why the cluster need not be able to take a backup now.
    pub(super) fn find_cluster_grace(&self) -> Option<GracePeriod> {
        let state = self.live.state;

        if state.is_in_error() {
            let since = state.in_state_since(&["error"]);
            // A restore cannot finish while the collector crashes, so it is no reason to wait longer.
            if let Some((storage, _)) = self.find_storage_fault() {
                return self.storage_grace_period(storage, since);
            }

            let mut limit = self.run.failover_delay();
            // The collector is still down for a while after its storage has returned.
            if !limit.is_zero() {
                limit += MAX_RESTART_DELAY;
            }
            let grace = self.grace_period(
                Reason::TemporaryFault,
                "the cluster to recover",
                since,
                limit,
            );
            if grace.is_some() {
                return grace;
            }
        }

        if let Some(restore) = self.find_unprotected_restore()
            && !restore.is_finished()
        {
            let since = restore.meta.created_at;
            return self.grace_period(
                Reason::Rollout,
                "the restore to finish",
                since,
                MAX_RESTORE_TIME,
            );
        }
        if state.is_ready() || state.is_paused {
            return None;
        }

        let is_new = self.newest_backup().is_none();
        let since = state
            .in_state_since(&["initializing", "stopping"])
            .max(state.meta.created_at.filter(|_| is_new));
        // The operator adds no condition while it resizes the volumes.
        let first_seen_at = self
            .decision
            .protection
            .since
            .filter(|_| state.state == "initializing");
        let since = since.or(first_seen_at);
        self.grace_period(
            Reason::Rollout,
            "the cluster to become ready",
            since,
            MAX_ROLLOUT_TIME,
        )
    }

    /// Returns whether waiting Backups and the collector may not have started yet.
    pub(super) fn has_just_recovered(&self) -> bool {
        let since = self.live.state.in_state_since(&["ready"]);
        since.is_some_and(|since| {
            self.run.now.duration_since(since).abs() < self.run.failover_delay()
        })
    }

    /// Returns the grace period of the cluster, or else that of a storage whose probe has begun to fail.
    pub(super) fn find_grace(&self) -> Option<GracePeriod> {
        if self.cluster_grace.is_some() || self.has_failed_backup() {
            return self.cluster_grace.clone();
        }
        let mut storages = self.cluster.scheduled_storages();
        storages.find_map(|storage| self.find_storage_grace(storage))
    }

    /// Postpones the steps and the failed checks of merged stages, because `verify` expects a ready
    /// cluster and a working storage.
    pub(super) fn postpone_stages(&mut self) {
        let Some(grace) = self.find_grace() else {
            return;
        };
        // Only a restore explains why the cluster differs from Git.
        let has_drift = self.risks.iter().any(|risk| matches!(risk, Risk::Drift(_)));
        if has_drift && self.find_unprotected_restore().is_none() {
            return;
        }

        // An inconclusive probe does not stop a stage, which has a backup as its proof.
        let is_blocked = self.cluster_grace.is_some() || self.find_failing_storage().is_some();
        for entry in &mut self.decision.entries {
            let is_merged = entry.incident.is_some_and(|index| {
                matches!(self.cluster.incidents[index].rollout, Rollout::Merged(_))
            });
            let message = match &entry.step {
                Step::TestStage(_) | Step::Propose(_) if is_blocked => "the next step is postponed",
                Step::Report(Progress {
                    reason:
                        Reason::Verification | Reason::RequestFailed | Reason::StorageFailedAgain,
                    message,
                    ..
                }) if is_merged => message,
                _ => continue,
            };
            // Always report `TemporaryFault`, even if the grace period has the reason `Rollout`.
            // For a merged stage, `Rollout` would mean that the merge is still being applied.
            entry.step = Step::Report(Progress {
                reason: Reason::TemporaryFault,
                ..grace.to_progress(message)
            });
        }
    }
}
