//! Finds the next step of each open incident of a cluster, and judges its open pull request.

use super::facts::is_outage;
use super::reconciler::{Interrupt, Reconciler};
use super::{Entry, Fact, NextStage, OpenIncident, Review, Step, Unchecked, Verification};
use crate::advance::{MergedStage, Progress, Reason, StageStep};
use crate::lifecycle::{NextStep, Rollout};
use crate::model::backup::Storage;
use crate::model::finding::{Level, ids};
use crate::model::incident::{Action, Incident, Stage};
use crate::model::observed::BackupObject;
use crate::readiness::Health;
use crate::report::PullRequestStatus;
use crate::suggestion::{Flag, Subcommand};

/// Returns the result of a cluster with an open pull request.
pub fn await_approval(summary: impl Into<String>, pull: &PullRequestStatus) -> Progress {
    Progress::new(Reason::Approval, summary).waiting_for(format!("approval of {}", pull.url))
}

/// Returns the result of a cluster whose pull request would fail because of `problem`.
pub(super) fn hold_merge(problem: &str, pull: &PullRequestStatus) -> Progress {
    let message = format!("{problem}: do not merge {} now", pull.url);
    Progress::new(Reason::StorageFailedAgain, message)
        .hint("repair that storage; a later run then withdraws this warning")
}

impl<'a> Reconciler<'a> {
    /// Adds an entry for each incident that needs attention.
    pub(super) fn follow_incidents(&mut self) -> Result<(), Fact> {
        for (index, open) in self.cluster.incidents.iter().enumerate() {
            let pull = open.pull_request().filter(|pull| pull.is_open());
            let result = match (open.rollout, pull) {
                (Rollout::Proposed, Some(pull)) if self.has_lost_its_base(&open.incident) => {
                    Ok(self.report_outdated_pull(open, pull))
                }
                (Rollout::Proposed, Some(pull)) => self.review_first_stage(open, pull),
                (Rollout::Merged(_), Some(pull)) => self.review_later_stage(open, pull),
                (Rollout::Merged(_), None) => self
                    .continue_merged(open)
                    .map(|step| Entry::new(None, step)),
                (Rollout::Drifted | Rollout::Unbuildable, _) => {
                    let progress = self.report_overlay(open, pull);
                    Ok(Entry::new(None, Step::Report(progress)))
                }
                (Rollout::Superseded | Rollout::Reverted, Some(pull))
                    if open.open_pull_request(Stage::Resume).is_some() =>
                {
                    Ok(self.report_outdated_pull(open, pull))
                }
                // A closed or reverted change matters only if backups fail.
                (Rollout::Proposed, None)
                | (Rollout::Superseded | Rollout::Reverted | Rollout::Removed, _) => continue,
            };

            let mut entry = match result {
                Ok(entry) => entry,
                Err(interrupt) => Entry::new(None, interrupt.into_step()?),
            };
            entry.incident = Some(index);
            entry.is_obsolete = self.is_obsolete(open);
            self.decision.entries.push(entry);
        }
        Ok(())
    }

    fn report_overlay(&self, open: &OpenIncident, pull: Option<&PullRequestStatus>) -> Progress {
        if let Some(pull) = open.open_pull_request(Stage::Failback)
            && let Health::Fails(cause) = self.original_health(&open.first_in_chain)
        {
            return hold_merge(&cause.description_for("the original storage"), pull);
        }
        if let Some(pull) = pull {
            return await_approval(&open.description, pull);
        }
        let status = self.cluster.commands.leeward(Subcommand::Status);
        Progress::new(Reason::Overlay, &open.description)
            .hint(status.flag(Flag::INCIDENT, &open.incident.id))
    }

    /// Returns whether Git has already left the storages that an unmerged incident leaves, as after the
    /// revert or the failback of an earlier incident.
    fn has_lost_its_base(&self, incident: &Incident) -> bool {
        let declared = self.cluster.declared;
        let is_left = |name: &String| {
            // A storage for binlogs is also unused while they are paused.
            if incident.schedules.is_empty() {
                !declared.storages.contains_key(name)
            } else {
                !declared.uses(name)
            }
        };
        incident.action.is_outage() && incident.affected.storages.iter().all(is_left)
    }

    /// Reports a pull request that builds on settings which Git no longer has.
    fn report_outdated_pull(&self, open: &OpenIncident, pull: &PullRequestStatus) -> Entry {
        let id = &open.incident.id;
        let event = match open.rollout {
            Rollout::Proposed => "leaves a storage that Git no longer uses",
            Rollout::Reverted => "was reverted",
            _ => "was followed by another one",
        };
        let message = format!("incident `{id}` {event}: do not merge {}", pull.url);
        let withdraw = self.cluster.commands.leeward(Subcommand::Withdraw);
        let progress = Progress::new(Reason::Overlay, message).hint(withdraw.operand(id));
        Entry::new(None, Step::Report(progress))
    }

    fn review_first_stage(
        &mut self,
        open: &OpenIncident,
        pull: &PullRequestStatus,
    ) -> Result<Entry, Interrupt> {
        let incident = &open.incident;
        let mut entry = Entry::new(None, Step::Report(await_approval("", pull)));
        let is_outage = incident.action.is_outage();

        let mut failure = None;
        if is_outage {
            match self.review_target(open, pull)? {
                Ok(is_extendable) => entry.is_extendable = is_extendable,
                Err(step) => failure = Some(step),
            }
        }
        // Only the branch shows the destination of other actions, or a target that a person has defined.
        if failure.is_none() && (!entry.is_extendable || incident.cause.name.is_empty()) {
            failure = self.review_destination(incident, pull)?;
        }
        if let Some(step) = failure {
            return Ok(Entry {
                review: Some(Review::DestinationFails),
                ..Entry::new(None, step)
            });
        }

        entry.review = Some(Review::Unchanged);
        if is_outage && let Some((review, evidence)) = self.find_recovery(incident) {
            let message = format!("{evidence}, so the proposal may not be needed");
            let mut progress = await_approval(message, pull);
            // Without a new backup, a withdrawal would also block the rescue if the storage fails again.
            if review == Review::StorageHasBackup {
                let withdraw = self.cluster.commands.leeward(Subcommand::Withdraw);
                progress = progress.hint(withdraw.operand(&incident.id));
            }
            entry.step = Step::Report(progress);
            entry.review = Some(review);
        }
        Ok(entry)
    }

    /// Returns the step that holds the merge if the destination on the branch fails its test.
    fn review_destination(
        &mut self,
        incident: &Incident,
        pull: &PullRequestStatus,
    ) -> Result<Option<Step>, Interrupt> {
        let Some(result) = self.destination(&incident.id)? else {
            return Ok(None);
        };

        if result.id == ids::TARGET_NOT_CHECKED {
            self.decision.unchecked.push(Unchecked {
                // Without `readSecrets`, the user has chosen to leave keys untested.
                level: if self.run.reads_secrets {
                    Level::Warn
                } else {
                    result.level
                },
                subject: format!("the destination of {}", pull.url),
                reason: result.message.clone(),
            });
        }
        Ok((result.level == Level::Refuse)
            .then(|| Step::Report(hold_merge(&result.message, pull).hints(result.hint.clone()))))
    }

    fn review_later_stage(
        &mut self,
        open: &'a OpenIncident,
        pull: &PullRequestStatus,
    ) -> Result<Entry, Interrupt> {
        let verification = self.verification(&open.incident.id)?;
        let is_leaving_target =
            open.incident.writes_to_target() && open.open_pull_request(Stage::Failback).is_some();
        let problem = if is_leaving_target {
            self.recheck_original(open, verification)
        } else if let Some(name) = open.binlog_only_target()
            && let Health::Fails(cause) = self.trusted_health(name)
        {
            Some(cause.description_for(name))
        } else {
            self.find_failing_storage()
        };

        let (progress, review) = if let Some(problem) = problem {
            (hold_merge(&problem, pull), Review::DestinationFails)
        } else {
            let summary = match self.judge_stage(open, verification) {
                StageStep::Proven { summary, .. } => summary,
                StageStep::Stay(progress) => progress.message,
                StageStep::TakeTestBackup => String::new(),
            };
            (await_approval(summary, pull), Review::Unchanged)
        };
        Ok(Entry {
            review: Some(review),
            ..Entry::new(None, Step::Report(progress))
        })
    }

    fn judge_stage(&self, open: &OpenIncident, verification: &Verification) -> StageStep {
        let storages = open.incident.proof_storages(self.cluster.declared);
        let backups = self.live.backups;
        let followed = verification.backup.as_ref();

        let stage = MergedStage {
            state: open.state,
            merged_at: verification.merged_at,
            storages: &storages,
            has_schedule: self.can_await_schedule(&storages),
            change_digest: &verification.change_digest,
            verdict: &verification.verdict,
            backup: backups
                .iter()
                .find(|backup| Some(&backup.meta.name) == followed),
            restorability: verification.restorability.as_ref(),
            backups,
            verify: &self.cluster.commands.verify(&open.incident.id),
        };
        stage.decide(self.run.now)
    }

    pub(super) fn is_stage_proven(&self, entry: &Entry) -> bool {
        self.incident_of(entry).is_some_and(|open| {
            self.verification(&open.incident.id)
                .is_ok_and(|verification| {
                    matches!(
                        self.judge_stage(open, verification),
                        StageStep::Proven { .. }
                    )
                })
        })
    }

    /// Returns whether a schedule writes to `storages`, and their last backup is recent and has succeeded.
    /// The storage that a stage has left may have failed, so its backups do not count.
    fn can_await_schedule(&self, storages: &[String]) -> bool {
        let is_there = |backup: &BackupObject| storages.contains(&backup.storage);
        let there = self.live.backups.iter().filter(|backup| is_there(backup));
        let history = self.schedule_history(self.run.now).counting(is_there);

        let mut scheduled = self.cluster.scheduled_storages();
        scheduled.any(|storage| storages.contains(&storage.name))
            && there.clone().any(BackupObject::is_restorable)
            && !self.clock.has_failed_last_backup(there)
            && history.find_missed_run().is_none()
    }

    fn continue_merged(&mut self, open: &'a OpenIncident) -> Result<Step, Interrupt> {
        let id = &open.incident.id;
        let verification = self.verification(id)?;
        let stage_step = self.judge_stage(open, verification);
        if open.is_on_target() && !matches!(stage_step, StageStep::Proven { .. }) {
            self.record_original_probes(open, verification);
        }
        let (next, summary) = match stage_step {
            StageStep::Stay(progress) => return Ok(Step::Report(progress)),
            StageStep::TakeTestBackup => return Ok(Step::TestStage(None)),
            StageStep::Proven { next, summary } => (next, summary),
        };
        if open.is_stage_reverted {
            let propose = self.cluster.commands.propose(id, Stage::Resume);
            let progress = Progress::new(Reason::Declined, &open.description).hint(propose);
            return Ok(Step::Report(progress));
        }

        let step = match next {
            NextStep::Propose(stage) => Step::Propose(NextStage {
                incident: id.clone(),
                stage,
                ready_at: verification.merged_at.max(verification.first_proof_at),
                summary,
                replaces_plan: false,
            }),
            NextStep::AwaitOriginalStorage => self.await_original(open, verification, &summary),
            _ => Step::Report(Progress::new(Reason::NoFailure, summary)),
        };

        if let Step::Propose(next) = &step
            && let Some(rejection) = self.stage_rejection(&next.incident, next.stage)?
        {
            return Ok(Step::Declined(next.stage, rejection.clone()));
        }
        Ok(step)
    }

    pub(super) fn incident_of(&self, entry: &Entry) -> Option<&'a OpenIncident> {
        Some(&self.cluster.incidents[entry.incident?])
    }

    /// Returns the action of an entry's incident if that has no merged stage yet.
    pub(super) fn proposed_action(&self, entry: &Entry) -> Option<Action> {
        let open = self.incident_of(entry)?;
        (open.rollout == Rollout::Proposed).then_some(open.incident.action)
    }

    /// Returns the unmerged incident that moves the backups, unless its target has failed or it is outdated.
    pub(super) fn find_rescue_under_review(&self) -> Option<(&'a Incident, &'a PullRequestStatus)> {
        let entry = self.decision.entries.iter().find(|entry| {
            self.proposed_action(entry).is_some_and(Action::is_outage)
                && !matches!(
                    entry.step.reason(),
                    Some(Reason::StorageFailedAgain | Reason::Overlay)
                )
        })?;
        let open = self.incident_of(entry)?;
        Some((&open.incident, open.pull_request()?))
    }

    /// Returns whether a merged change is still being applied, so that the failure which it fixes
    /// is expected to be visible. Returns false if a storage that the live cluster uses is down, or
    /// if the cluster has entered the state `error` since the merge and has no grace period left.
    pub(super) fn is_rolling_out(&self) -> bool {
        let is_down = |storage: &Storage| {
            let health = self.trusted_health(&storage.name);
            matches!(health, Health::Fails(cause) if is_outage(cause))
                && self.live.spec.uses(&storage.name)
        };
        let has_new_error = self.cluster_grace.is_none()
            && self.live.state.in_state_since(&["error"]) > self.cluster.facts.merged_at();

        let mut entries = self.decision.entries.iter();
        entries.any(|entry| entry.step.reason() == Some(Reason::Rollout))
            && !has_new_error
            && !self.cluster.used_storages().any(is_down)
    }

    /// Stops the steps that would use the storage which `rescue` leaves, or remove the overlay that it
    /// builds on.
    pub(super) fn pause_earlier_incidents(&mut self, rescue: &PullRequestStatus) {
        self.decision.backup = None;
        for index in 0..self.decision.entries.len() {
            let entry = &self.decision.entries[index];
            let Some(open) = self.incident_of(entry).filter(|open| open.is_merged()) else {
                continue;
            };

            // People also leave a buffer that works, and until then it needs a backup.
            let is_on_working_buffer = open.incident.action == Action::Buffer
                && open.is_on_target()
                && !self.has_failed_backup();
            let is_active = matches!(entry.step.reason(), None | Some(Reason::StorageFailedAgain));
            let is_failing_back = entry.step.reason() == Some(Reason::Approval)
                && open.open_pull_request(Stage::Failback).is_some();

            let entry = &mut self.decision.entries[index];
            if is_failing_back {
                // An earlier warning against that merge stays.
                entry.review = None;
            }
            if is_failing_back || (is_active && !is_on_working_buffer) {
                entry.step = Step::Report(await_approval("", rescue));
            }
        }
    }

    /// Returns the position of the entry that reports the cluster's protection: that of a proposed
    /// repair or rotation, or else that of the newest merged incident.
    pub(super) fn main_entry(&self) -> usize {
        let entries = &self.decision.entries;
        let position = (0..entries.len()).max_by_key(|&index| {
            let entry = &entries[index];
            let action = self.proposed_action(entry);
            let opened_at = self.incident_of(entry).map(|open| &open.incident.opened_at);
            (
                action.is_some_and(Action::is_in_place),
                action.is_none(),
                opened_at,
            )
        });
        position.unwrap_or_default()
    }

    /// Makes `step` the step of the main entry, and postpones the test backups and proposals of the
    /// incidents. Does nothing if `step` conflicts with an unmerged failover or buffer.
    pub(super) fn replace_step(&mut self, step: Step) {
        let main = self.main_entry();
        let entries = &self.decision.entries;
        let is_held = |entry: &Entry| self.proposed_action(entry).is_some_and(Action::is_outage);

        // An unmerged failover or buffer gets here only if its target has failed or it is outdated.
        // A person has to close its pull request first, because no cluster may be in two pull
        // requests.
        let needs_new_incident = matches!(step, Step::OpenIncident(_));
        if is_held(&entries[main]) || (needs_new_incident && entries.iter().any(is_held)) {
            return;
        }

        for entry in &mut self.decision.entries {
            if matches!(entry.step, Step::TestStage(_) | Step::Propose(_)) {
                entry.step = await_backup();
            }
        }
        self.decision.entries[main].step = step;
    }

    /// Lets a run start one test backup at most, however many incidents ask for one.
    pub(super) fn limit_test_backups(&mut self) {
        let allowed = usize::from(self.decision.backup.is_none());
        let entries = self.decision.entries.iter_mut();
        let tests = entries.filter(|entry| matches!(entry.step, Step::TestStage(_)));
        for entry in tests.skip(allowed) {
            entry.step = await_backup();
        }
    }
}

pub(super) fn await_backup() -> Step {
    Step::Report(Progress::new(Reason::Backup, "").waiting_for("a backup"))
}
