//! Chooses where backups go when their storage has failed, or is only a buffer.
//!
//! The original storage comes first if it is known to work, and then the targets. If none of them can be
//! used, an original storage that this machine cannot judge is still worth a try.

use std::collections::BTreeSet;

use jiff::{SignedDuration, Timestamp};

use super::incidents::{await_approval, hold_merge};
use super::observed::needs_write_probe;
use super::original::Original;
use super::reconciler::{Interrupt, Reconciler};
use super::{
    ChosenTarget, DiagnosisRef, IncidentPlan, NewIncident, NextStage, OpenIncident, Rejection,
    Step, TargetQuery, Targets,
};
use crate::advance::{Attempts, Reason, buffer_flags};
use crate::failure::refused;
use crate::lifecycle::Rollout;
use crate::model::backup::Storage;
use crate::model::finding::Level;
use crate::model::incident::{Action, Stage};
use crate::model::server_id::ServerId;
use crate::readiness::{
    Health, TargetObstacle, check_target_choice, choose_target, keep_better_targets,
};
use crate::report::PullRequestStatus;
use crate::suggestion::{Flag, Hint};

/// While no storage works, the original one gets a test backup this often after the usual attempts.
const EARLY_RETURN_PAUSE: SignedDuration = SignedDuration::from_hours(8);

pub(super) struct FailedStorage<'a> {
    pub(super) storage: &'a Storage,
    pub(super) action: Action,
    pub(super) diagnosis: Option<DiagnosisRef>,
    /// The time of the diagnosed cluster's last good backup. Proposals from before this time were
    /// about another outage.
    pub(super) last_good_backup: Option<Timestamp>,
}

impl<'a> Reconciler<'a> {
    /// Returns the step that moves the backups off a failed storage: an early failback, or a new
    /// incident. Returns `None` if the current step of an existing incident is still the best one.
    pub(super) fn find_way_out(
        &mut self,
        failed: &FailedStorage<'_>,
    ) -> Result<Option<Step>, Interrupt> {
        let storage = failed.storage;
        let current = self.cluster.incident_with_target(&storage.name);
        let originals = match current {
            Some(open) => self.list_possible_originals(open)?,
            None => Vec::new(),
        };
        if let Some(open) = current
            && let Some(original) = originals
                .iter()
                .find(|original| self.is_known_to_work(original))
            && let Some(step) = self.return_early(open, original)
        {
            return Ok(Some(step));
        }

        let incident = self.plan_move(failed, current)?;
        if let Some(open) = current.filter(|_| !matches!(incident.plan, IncidentPlan::Move(_))) {
            for original in &originals {
                if let Some(step) = self.return_early(open, original) {
                    return Ok(Some(step));
                }
            }

            // There is nowhere else to go. If the target's probe does not fail, let the stage
            // continue its test backups, because only they can show that the target has recovered.
            let health = self.trusted_health(&storage.name);
            if !self.is_settled() && !matches!(health, Health::Fails(_)) {
                return Ok(None);
            }
        }
        Ok(Some(Step::OpenIncident(Box::new(incident))))
    }

    /// Returns the storages that the incident has left, unless they fail or a person has declined their
    /// failback.
    fn list_possible_originals(
        &self,
        open: &'a OpenIncident,
    ) -> Result<Vec<Original<'a>>, Interrupt> {
        let verification = self.verification(&open.incident.id)?;
        let mut originals = Vec::new();
        for undone in self.cluster.possible_failbacks() {
            if undone.action.is_outage()
                && !matches!(self.original_health(undone), Health::Fails(_))
                && self.stage_rejection(&undone.id, Stage::Failback)?.is_none()
            {
                originals.push(self.original(open, undone, verification));
            }
        }
        Ok(originals)
    }

    fn is_known_to_work(&self, original: &Original<'_>) -> bool {
        let health = self.original_health(original.undone);
        match original.outcomes(self.run.now).first() {
            Some(newest) => newest.is_restorable(),
            // Without the key, a probe cannot write.
            None if needs_write_probe(original.undone) => health == Health::Works,
            None => health.has_passed(),
        }
    }

    /// Returns the next step of a failback without a stable period, or `None` if its test backups fail.
    fn return_early(&mut self, open: &OpenIncident, original: &Original<'_>) -> Option<Step> {
        let storage = original.storage();
        let name = storage.name();
        let summary = format!("the target has failed, so backups return to {name}");
        let proposed = open.open_pull_request(Stage::Failback);
        let outcomes = original.outcomes(self.run.now);

        // A collector that cannot upload blocks every backup (docs/internals/operator.md 9). The
        // failback turns it off, which an earlier plan does not.
        if self.live.state.is_in_error() && self.cluster.declared.pitr.enabled {
            return Some(Step::Propose(NextStage {
                replaces_plan: proposed.is_some(),
                ..original.propose(None, summary)
            }));
        }
        // Git has just turned that collector off, and a failback would keep it.
        if self.live.state.is_in_error() && self.live.spec.pitr.enabled {
            return None;
        }
        if outcomes
            .first()
            .is_some_and(|newest| newest.is_restorable())
        {
            return Some(match proposed {
                Some(pull) => Step::Report(await_approval(summary, pull)),
                None => Step::Propose(original.propose(None, summary)),
            });
        }

        let problem = format!("the target has failed, and {name} may work again");
        let digest = self.digest(&["early return", &original.undone.id]);
        let attempts = Attempts::find(self.live.backups, storage.storages, &digest);
        let progress = match attempts.check(&problem, storage.test_backup, self.run.now) {
            Ok(()) => Some(self.start_backup("return", &digest, name, &problem)),
            Err(progress) if progress.reason == Reason::Retry => {
                self.await_running_backup(&problem)
            }
            // The usual attempts are used up. Keep trying at long intervals, but return `None` so
            // that the alarm stays: these attempts are unlikely to succeed.
            Err(_) => {
                let last_attempt = outcomes.first().and_then(|backup| backup.ended_at());
                if last_attempt
                    .is_some_and(|time| self.run.now.duration_since(time) >= EARLY_RETURN_PAUSE)
                {
                    self.start_backup("return", &digest, name, &problem);
                }
                None
            }
        };
        progress.map(Step::Report)
    }

    /// Plans the incident that moves the backups from the failed storage to a target. `current` is
    /// the earlier incident, if the failed storage is its target.
    fn plan_move(
        &self,
        failed: &FailedStorage<'_>,
        current: Option<&OpenIncident>,
    ) -> Result<NewIncident, Interrupt> {
        let storage = failed.storage.name.clone();
        let server = self.cluster.server_of(failed.storage);
        let since = self.last_success_on(&server).max(failed.last_good_backup);
        let (rejection, mut earlier_ids) = self.find_rejection(&storage, &server, since)?;
        // Do not reuse the id of `current`. The incidents of a chain are ordered by the times at
        // which they were opened.
        earlier_ids.extend(current.map(|open| open.incident.id.clone()));

        let find_target = || {
            // With `targetOrder`, the probes decide again for each cluster that fails later.
            let chosen = self.fleet.chosen_target(&server, failed.action);
            let targets = self.targets(TargetQuery {
                endpoint: failed.storage.endpoint(),
                chosen: chosen
                    .filter(|_| !self.run.config.has_target_order())
                    .cloned(),
                prefers_buffer: failed.action == Action::Buffer,
            })?;
            Ok::<_, Interrupt>(self.choose(targets, None))
        };
        let plan = match rejection {
            None => match find_target()? {
                Ok(target) => IncidentPlan::Move(target),
                Err(obstacle) => IncidentPlan::Blocked(obstacle.into()),
            },
            Some(rejection) => IncidentPlan::Declined {
                // A closed pull request is reopened with its own target.
                target: match rejection.pull_request {
                    Some(_) => None,
                    None => find_target()?.ok().map(|target| target.name),
                },
                rejection,
                needs_new_key: false,
            },
        };

        Ok(NewIncident {
            action: failed.action,
            storage,
            server,
            diagnosis: failed.diagnosis.clone(),
            earlier_ids,
            replaces: None,
            plan,
        })
    }

    /// Chooses one of `targets`. If `buffer` names the buffer in use, only a target that is better
    /// than that buffer counts.
    fn choose(
        &self,
        targets: &Targets,
        buffer: Option<&str>,
    ) -> Result<ChosenTarget, TargetObstacle> {
        let config = self.run.config;
        let Some(first) = targets.rehearsals.first() else {
            let failure = refused("`leeward.yaml` has no target on another server");
            return Err(TargetObstacle::PlanFailed(failure.hint(buffer_flags())));
        };
        if let Some(choice) = check_target_choice(config, &targets.rehearsals) {
            let failure = refused(choice.message).hint(Hint::flag(Flag::TO, &first.target));
            return Err(TargetObstacle::PlanFailed(failure));
        }

        let mut candidates = targets.candidates();
        if let Some(buffer) = buffer {
            keep_better_targets(&mut candidates, config, buffer);
        }
        let choice = choose_target(&candidates)?;
        Ok(ChosenTarget {
            name: choice.rehearsal.target.clone(),
            storages: choice.recovery.storages.clone(),
            findings: choice.findings,
        })
    }

    /// Returns a person's decision against a change for this failure, and the ids of the proposals
    /// that were closed before `since`.
    pub(super) fn find_rejection(
        &self,
        storage: &str,
        server: &ServerId,
        since: Option<Timestamp>,
    ) -> Result<(Option<Rejection>, BTreeSet<String>), Interrupt> {
        let mut earlier_ids = BTreeSet::new();
        for open in self.cluster.incidents {
            let incident = &open.incident;
            let is_rejected = open.is_declined() || open.rollout == Rollout::Reverted;
            if !is_rejected || self.cluster.server_at(&incident.affected.endpoint) != *server {
                continue;
            }

            let rejection = Rejection {
                incident: incident.id.clone(),
                proposed_at: incident.opening_time(),
                pull_request: open.pull_request().filter(|_| open.is_declined()).cloned(),
                is_obsolete: false,
            };
            if rejection.proposed_at > since {
                return Ok((Some(rejection), earlier_ids));
            }
            if open.is_declined() {
                earlier_ids.insert(rejection.incident);
            }
        }

        for rejection in self.closed_rescues(storage, since)? {
            let is_current = rejection.proposed_at.is_none() || rejection.proposed_at >= since;
            if is_current && !rejection.is_obsolete {
                return Ok((Some(rejection.clone()), earlier_ids));
            }
            earlier_ids.insert(rejection.incident.clone());
        }
        Ok((None, earlier_ids))
    }

    /// Proposes an S3 target for backups that go to a buffer, if one works by now.
    pub(super) fn leave_buffer(&self) -> Result<Option<Step>, Interrupt> {
        let main = &self.decision.entries[self.main_entry()];
        // The buffer gets its first backup before anything else, and a failback that has begun continues.
        let may_leave = self.decision.backup.is_none()
            && matches!(
                main.step.reason(),
                Some(
                    Reason::OriginalStorage
                        | Reason::Retry
                        | Reason::TooManyAttempts
                        | Reason::Verification
                        | Reason::Diagnosis
                )
            );
        let buffer = self
            .incident_of(main)
            .filter(|open| open.is_on_target() && open.incident.action == Action::Buffer)
            .filter(|_| may_leave && self.run.config.has_s3_target());
        let Some(OpenIncident { incident, .. }) = buffer else {
            return Ok(None);
        };
        let mut storages = self.cluster.used_storages();
        let Some(storage) =
            storages.find(|storage| incident.destination.storages.contains(&storage.name))
        else {
            return Ok(None);
        };

        // The buffer keeps receiving backups, so staying there needs no further decision.
        let server = self.cluster.server_of(storage);
        let opened_at = incident.opening_time();
        let (None, mut earlier_ids) = self.find_rejection(&storage.name, &server, opened_at)?
        else {
            return Ok(None);
        };
        earlier_ids.insert(incident.id.clone());

        let targets = self.targets(TargetQuery {
            endpoint: storage.endpoint(),
            chosen: None,
            prefers_buffer: false,
        })?;
        let target = self.choose(targets, Some(&incident.destination.target));
        Ok(target.ok().map(|target| {
            Step::OpenIncident(Box::new(NewIncident {
                action: Action::Failover,
                storage: storage.name.clone(),
                server,
                diagnosis: None,
                earlier_ids,
                replaces: None,
                plan: IncidentPlan::Move(target),
            }))
        }))
    }

    /// Probes the target of an unmerged failover or buffer. Returns whether its plan still passes, or as
    /// the inner error the step that follows if the target has failed.
    pub(super) fn review_target(
        &self,
        open: &OpenIncident,
        pull: &PullRequestStatus,
    ) -> Result<Result<bool, Step>, Interrupt> {
        let incident = &open.incident;
        let name = &incident.destination.target;
        let endpoint = &incident.affected.endpoint;
        let query = |chosen| TargetQuery {
            endpoint: endpoint.clone(),
            chosen,
            prefers_buffer: incident.action == Action::Buffer,
        };

        let own = self.targets(query(Some(name.clone())))?;
        let probe = own.probes.get(name);
        let Some(refusal) = probe.filter(|probe| probe.level == Level::Refuse) else {
            let mut rehearsals = own.rehearsals.iter();
            let is_planned = rehearsals.any(|plan| plan.target == *name && plan.outcome.is_ok());
            return Ok(Ok(is_planned));
        };

        // Without a diagnosis, a person has chosen the target, and may know better than the probe.
        let storage = incident.original_storages().into_iter().next();
        if let Some(storage) = storage.filter(|_| !incident.cause.name.is_empty())
            && !self.is_obsolete(open)
            && let Ok(target) = self.choose(self.targets(query(None))?, None)
        {
            // The new description needs the evidence again.
            let subject = Some(storage.clone());
            self.diagnosis(subject.clone())?;
            return Ok(Err(Step::OpenIncident(Box::new(NewIncident {
                action: incident.action,
                storage,
                server: self.cluster.server_at(endpoint),
                diagnosis: Some(DiagnosisRef {
                    cluster: self.index,
                    storage: subject,
                }),
                earlier_ids: BTreeSet::new(),
                replaces: Some(incident.id.clone()),
                plan: IncidentPlan::Move(target),
            }))));
        }

        let problem = format!("target `{name}` fails its probe");
        let progress = hold_merge(&problem, pull).hints(refusal.hint.clone());
        Ok(Err(Step::Report(progress)))
    }
}
