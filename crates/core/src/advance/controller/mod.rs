//! Decides in each run of `advance` whether every cluster is protected, and what to do if it is not.
//!
//! [`decide`] is a pure function from [`ObservedCluster`] values to [`Decision`] values. If it needs
//! a costly fact, it returns a [`Request`]. The caller adds the fact and calls it again.
//!
//! - A *risk* is a reason why a cluster is not protected.
//! - A *rescue* is an unmerged incident that would get the cluster's backups running again.
//! - A decision has *entries*, each with one step. Each is one line of the report.
//!
//! The rules are methods of the `Reconciler` in `reconciler`. For each cluster:
//!
//! 1. `verdict` lists its risks, and `grace` decides which of them may still pass by themselves.
//!    Without a risk, `evidence` decides whether the cluster is known to be protected.
//! 2. `incidents` and `original` find the next step of each open incident.
//! 3. `failure` and `protection` may replace that step, because working backups come first.
//!    `way_out` chooses where the backups of a failed storage go. While a rescue awaits approval,
//!    `open_rescue` keeps checking the cluster, and finds out whether the rescue is still needed.
//! 4. `alarms` fails the run if none of these steps will remove a risk. `direct_failover` fails it
//!    if the cluster was failed over without Git, as with `plan --direct`, and has no backup on its
//!    new storage yet. `deadline` fails it if any risk lasts too long.
//!
//! The modules `fleet`, `exposure`, `batches` and `pull_requests` make the decisions that depend on
//! more than one cluster.
//!
//! `docs/reference/advance.md` states the guarantees that hold in every state. `tests/advance_model`
//! checks them.

mod alarms;
mod batches;
mod coverage;
mod deadline;
mod decision;
mod direct_failover;
mod evidence;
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
mod stalled_jobs;
mod symptoms;
mod verdict;
mod way_out;

pub use decision::{
    ChosenTarget, Deadline, Decision, DiagnosisRef, Entry, IncidentPlan, NewBackup, NewIncident,
    NextStage, ProbeRecord, Review, Step, Unchecked,
};
pub use facts::{
    BackupJob, Diagnosed, Fact, Facts, Presence, Rejection, Request, StoredData, TargetQuery,
    Targets, Verification, recommend_move,
};
use fleet::Fleet;
pub use incidents::await_approval;
pub use observed::{ClusterObjects, Commands, ObservedCluster, OpenIncident, Run, UnreadCluster};
pub use pull_requests::{IncidentChoice, PullRequests, RescueGroup, StageGroup};
use reconciler::{Interrupt, Reconciler};

use crate::advance::{AdvanceState, Progress, Protection, Reason};
use crate::lifecycle::Rollout;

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

/// Returns the decision for a cluster that was not read. If it is absent and was only just added to
/// Git, the run waits for the controller to create it.
fn report_unread(cluster: &ObservedCluster<'_>) -> Result<Decision, Fact> {
    let unread = cluster
        .unread
        .as_ref()
        .expect("a cluster without live objects has a reason");
    let (progress, message) = if unread.is_absent && is_new_in_git(cluster)? {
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
        protection: Protection::unknown(message),
        entries: vec![Entry::new(current, Step::Report(progress))],
        ..Decision::default()
    })
}

/// Returns whether the cluster was added to Git so recently that Flux or Argo CD may not have
/// created it yet. That is the case if the cluster is missing from the newest commit that is old
/// enough to have been rolled out.
fn is_new_in_git(cluster: &ObservedCluster<'_>) -> Result<bool, Fact> {
    let settled_spec = cluster
        .facts
        .settled_spec
        .as_ref()
        .ok_or(Fact::SettledSpec)?;
    Ok(settled_spec.as_ref().is_ok_and(Option::is_none))
}

impl Reconciler<'_> {
    fn reconcile(mut self) -> Result<Decision, Fact> {
        // 1. Judge whether the cluster is protected.
        self.judge_protection()?;
        self.add_times_to_verdict();
        self.cluster_grace = self.find_cluster_grace();

        // 2. Find the next step of each open incident.
        self.follow_incidents()?;
        self.postpone_stages();
        if self.decision.entries.is_empty() {
            let progress = Progress::new(Reason::NoFailure, "no failed backup");
            let entry = Entry::new(None, Step::Report(progress));
            self.decision.entries.push(entry);
        }
        self.record_probes();

        // 3. Get backups running again, which may replace that step.
        if let Some((rescue, pull)) = self.find_rescue_under_review() {
            self.pause_earlier_incidents(pull);
            match self.watch_during_review(rescue) {
                Ok(()) => {}
                Err(Interrupt::Unread(progress)) => self.add_alarm(progress),
                Err(Interrupt::Missing(fact)) => return Err(fact),
            }
        } else {
            match self.find_urgent_step() {
                Ok(Some(step)) => self.replace_step(step),
                Ok(None) => {}
                Err(interrupt) => self.replace_step(interrupt.into_step()?),
            }
        }

        self.limit_test_backups();

        // 4. Fail the run for each risk that no step will remove in time.
        self.raise_alarm();
        self.request_backup_after_direct_failover();
        self.check_deadline()?;
        self.name_unread_workloads();
        Ok(self.decision)
    }

    /// Returns the step that has to come before those of the incidents.
    fn find_urgent_step(&mut self) -> Result<Option<Step>, Interrupt> {
        if self.is_rolling_out() {
            return Ok(self.check_during_rollout()?.map(Step::Report));
        }

        // Drift means that the live backup settings differ from those in Git.
        let drift = self.check_drift()?;
        let response = self.respond_to_failure(drift.is_some())?;
        let main = &self.decision.entries[self.main_entry()];
        let awaits_approval = main.step.reason() == Some(Reason::Approval);
        match (response, drift) {
            // Propose the stage, but also raise an alarm: its merge has no effect until a person
            // makes the cluster follow Git again.
            (Some(step @ Step::Propose(_)), Some(drift))
                if drift.reason.state() == AdvanceState::NeedsPerson =>
            {
                let alarm = Entry::new(None, Step::Report(drift));
                self.decision.entries.push(alarm);
                Ok(Some(step))
            }
            (Some(step), _) if step.opens_pull_request() => Ok(Some(step)),
            // Report the drift beside the open pull request, not instead of it, because other
            // clusters may need that pull request.
            (_, Some(drift)) if awaits_approval => {
                self.add_alarm(drift);
                Ok(None)
            }
            (_, Some(drift)) => Ok(Some(Step::Report(drift))),
            // If the backups go to a buffer and an S3 target works now, moving there comes first.
            (Some(step), None) => Ok(self.leave_buffer()?.or(Some(step))),
            (None, None) => match self.check_protection()? {
                // A running backup does not replace the step that waits for approval.
                Some(progress) if awaits_approval && progress.reason == Reason::Backup => Ok(None),
                Some(progress) => Ok(Some(Step::Report(progress))),
                None => self.leave_buffer(),
            },
        }
    }
}
