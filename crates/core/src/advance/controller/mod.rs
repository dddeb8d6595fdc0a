//! Decides in each run of `advance` whether every cluster is protected, and what to do if it is not.
//!
//! [`decide`] is a pure function from [`ObservedCluster`] values to [`Decision`] values. If it needs
//! a costly fact, it returns a [`Request`]. The caller adds the fact and calls it again.
//!
//! The rules are methods of the `Reconciler` in `reconciler`. For each cluster:
//!
//! 1. `verdict` lists its risks, and `grace` decides which of them may still pass by themselves.
//! 2. `incidents` and `original` find the next step of each open incident.
//! 3. `failure` and `protection` may replace that step, because working backups come first. `way_out`
//!    chooses where the backups of a failed storage go, and `open_rescue` watches until the merge.
//! 4. `alarms` fails the run for a risk that none of these steps will remove, and `direct_failover` for a
//!    patched cluster without a backup. `deadline` fails it for any risk that lasts too long.
//!
//! `fleet`, `exposure`, `batches` and `pull_requests` compare clusters.
//!
//! `docs/reference/advance.md` states the guarantees that hold in every state. `tests/advance_model`
//! checks them.

mod alarms;
mod batches;
mod coverage;
mod deadline;
mod decision;
mod direct_failover;
mod exposure;
mod facts;
mod failure;
mod fleet;
mod grace;
mod grace_period;
mod incidents;
mod observed;
mod open_rescue;
mod original;
mod probe_backups;
mod protection;
mod pull_requests;
mod reconciler;
mod risk;
mod symptoms;
mod verdict;
mod way_out;

use crate::advance::{AdvanceState, Progress, Protection, ProtectionState, Reason};
use crate::lifecycle::Rollout;
use fleet::Fleet;
use reconciler::{Interrupt, Reconciler};

pub use decision::{
    ChosenTarget, Deadline, Decision, DiagnosisRef, Entry, IncidentPlan, NewBackup, NewIncident,
    NextStage, ProbeRecord, Review, Step, Unchecked,
};
pub use facts::{
    Diagnosed, Fact, Facts, Presence, Read, Rejection, Request, StoredData, TargetQuery, Targets,
    Verification, recommend_move,
};
pub use incidents::await_approval;
pub use observed::{ClusterObjects, Commands, ObservedCluster, OpenIncident, Run, UnreadCluster};
pub use pull_requests::{IncidentChoice, PullRequests, RescueGroup, StageGroup};

/// Returns one decision for each cluster, and the pull requests that they share.
///
/// # Errors
/// Returns the missing facts. Facts that can make others unnecessary are requested first.
pub fn decide(
    run: &Run<'_>,
    clusters: &[&ObservedCluster<'_>],
) -> Result<(Vec<Decision>, PullRequests), Vec<Request>> {
    let fleet = Fleet::new(clusters, run.now);
    let mut decisions = Vec::new();
    let mut requests = Vec::new();

    for (index, cluster) in clusters.iter().enumerate() {
        let result = match cluster.live {
            Some(live) => Reconciler {
                run,
                fleet: &fleet,
                index,
                cluster,
                live,
                clock: live.clock(run.now),
                risks: Vec::new(),
                cluster_grace: None,
                decision: Decision::default(),
            }
            .reconcile(),
            None => report_unread(cluster),
        };
        match result {
            Ok(decision) => decisions.push(decision),
            Err(fact) => requests.push(Request {
                cluster: index,
                fact,
            }),
        }
    }

    if let Some(first) = requests.iter().map(|request| request.fact.rank()).min() {
        requests.retain(|request| request.fact.rank() == first);
        return Err(requests);
    }
    batches::align_stages(run, clusters, &mut decisions);
    batches::suggest_staying(clusters, &mut decisions);
    let pull_requests = pull_requests::group(run, clusters, &decisions);
    Ok((decisions, pull_requests))
}

/// A cluster that Git has had only for a short time need not exist yet.
fn report_unread(cluster: &ObservedCluster<'_>) -> Result<Decision, Fact> {
    let unread = cluster
        .unread
        .as_ref()
        .expect("a cluster without live objects has a reason");
    let is_new = unread.is_absent
        && matches!(
            cluster
                .facts
                .settled_spec
                .as_ref()
                .ok_or(Fact::SettledSpec)?,
            Ok(None)
        );
    let (progress, message) = if is_new {
        let progress = Progress::new(Reason::Rollout, &unread.progress.message);
        (
            progress.waiting_for("Flux or Argo CD to create the cluster"),
            "the cluster is new in Git",
        )
    } else {
        (unread.progress.clone(), "the cluster was not read")
    };

    let mut incidents = cluster.incidents.iter();
    let current = incidents.rposition(|open| open.is_merged() || open.rollout == Rollout::Proposed);
    Ok(Decision {
        protection: Protection::new(ProtectionState::Unknown, message),
        entries: vec![Entry::new(current, Step::Report(progress))],
        ..Decision::default()
    })
}

impl Reconciler<'_> {
    fn reconcile(mut self) -> Result<Decision, Fact> {
        self.judge_protection()?;
        self.date_verdict();
        self.cluster_grace = self.find_cluster_grace();

        self.follow_incidents()?;
        self.postpone_stages();
        if self.decision.entries.is_empty() {
            let progress = Progress::new(Reason::NoFailure, "no failed backup");
            let entry = Entry::new(None, Step::Report(progress));
            self.decision.entries.push(entry);
        }
        self.record_probes();

        if let Some((rescue, pull)) = self.find_rescue_under_review() {
            self.pause_earlier_incidents(pull);
            match self.watch_during_review(rescue) {
                Ok(()) => {}
                Err(Interrupt::Unread(progress)) => self.add_alarm(progress),
                Err(Interrupt::Missing(fact)) => return Err(fact),
            }
        } else {
            match self.protect() {
                Ok(Some(step)) => self.replace_step(step),
                Ok(None) => {}
                Err(interrupt) => self.replace_step(interrupt.into_step()?),
            }
        }

        self.limit_test_backups();
        self.raise_alarm();
        self.request_backup_after_direct_failover();
        self.check_deadline()?;
        self.name_unread_workloads();
        Ok(self.decision)
    }

    /// Returns the step that has to come before those of the incidents.
    fn protect(&mut self) -> Result<Option<Step>, Interrupt> {
        if self.is_rolling_out() {
            return Ok(self.check_during_rollout()?.map(Step::Report));
        }

        let drift = self.check_drift()?;
        let response = self.respond_to_failure(drift.is_some())?;
        let main = &self.decision.entries[self.main_entry()];
        let awaits_approval = main.step.reason() == Some(Reason::Approval);
        match (response, drift) {
            // A later stage cannot reach a cluster that does not follow Git.
            (Some(step @ Step::Propose(_)), Some(drift))
                if drift.reason.state() == AdvanceState::NeedsPerson =>
            {
                let alarm = Entry::new(None, Step::Report(drift));
                self.decision.entries.push(alarm);
                Ok(Some(step))
            }
            (Some(step), _) if step.opens_pull_request() => Ok(Some(step)),
            // Other clusters may need the merge.
            (_, Some(drift)) if awaits_approval => {
                self.add_alarm(drift);
                Ok(None)
            }
            (_, Some(drift)) => Ok(Some(Step::Report(drift))),
            (Some(step), None) => Ok(self.leave_buffer()?.or(Some(step))),
            (None, None) => match self.check_protection()? {
                // The pull request stays under review while the backup runs.
                Some(progress) if awaits_approval && progress.reason == Reason::Backup => Ok(None),
                Some(progress) => Ok(Some(Step::Report(progress))),
                None => self.leave_buffer(),
            },
        }
    }
}
