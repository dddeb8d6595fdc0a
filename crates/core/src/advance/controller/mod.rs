//! Decides in each run of `advance` whether every cluster is protected, and what to do if it is not.
//!
//! [`decide`] is a pure function from [`ObservedCluster`] values to [`Decision`] values. If it needs
//! a costly fact, it returns a [`Request`]. The caller adds the fact and calls it again.
//!
//! For each cluster, `incidents` and `original` find the next step of each open incident. Then
//! `failure` and `protection` may replace that step, because working backups come first. `way_out`
//! chooses where the backups of a failed storage go. `fleet`, `exposure` and `batches` compare
//! clusters.
//!
//! `docs/reference/advance.md` states the five guarantees that hold in every state.
//! `tests/advance_model` checks them.

mod batches;
mod decision;
mod exposure;
mod facts;
mod failure;
mod fleet;
mod incidents;
mod observed;
mod original;
mod probe_backups;
mod protection;
mod symptoms;
mod way_out;

use crate::advance::{Progress, Reason};
use fleet::Fleet;

pub use decision::{
    ChosenTarget, Decision, DiagnosisRef, Entry, IncidentPlan, NewBackup, NewIncident, NextStage,
    ProbeRecord, Review, Step, Unchecked,
};
pub use facts::{
    Diagnosed, Fact, Facts, Read, Rejection, Request, StoredData, TargetQuery, Targets,
    Verification, recommend_move,
};
pub use incidents::await_approval;
pub use observed::{ClusterObjects, Commands, ObservedCluster, OpenIncident, Run};

/// Returns one decision for each cluster. That of a cluster which was not read is empty.
///
/// # Errors
/// Returns the missing facts. Facts that can make others unnecessary are requested first.
pub fn decide(
    run: &Run<'_>,
    clusters: &[&ObservedCluster<'_>],
) -> Result<Vec<Decision>, Vec<Request>> {
    let fleet = Fleet::new(clusters, run.now);
    let mut decisions = Vec::new();
    let mut requests = Vec::new();

    for (index, cluster) in clusters.iter().enumerate() {
        let Some(live) = cluster.live else {
            decisions.push(Decision::default());
            continue;
        };
        let reconciler = Reconciler {
            run,
            fleet: &fleet,
            index,
            cluster,
            live,
            decision: Decision::default(),
        };
        match reconciler.reconcile() {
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
    Ok(decisions)
}

/// Builds the decision for one cluster.
struct Reconciler<'a> {
    run: &'a Run<'a>,
    fleet: &'a Fleet<'a>,
    /// The cluster's position in the fleet.
    index: usize,
    cluster: &'a ObservedCluster<'a>,
    live: ClusterObjects<'a>,
    decision: Decision,
}

/// The reason why a rule ends early.
enum Interrupt {
    Missing(Fact),
    /// A fact could not be read, which becomes the cluster's result.
    Unread(Progress),
}

impl Interrupt {
    fn into_step(self) -> Result<Step, Fact> {
        match self {
            Self::Missing(fact) => Err(fact),
            Self::Unread(progress) => Ok(Step::Report(progress)),
        }
    }
}

impl Reconciler<'_> {
    fn reconcile(mut self) -> Result<Decision, Fact> {
        self.follow_incidents()?;
        if self.decision.entries.is_empty() {
            let progress = Progress::new(Reason::NoFailure, "no failed backup");
            let entry = Entry::new(None, Step::Report(progress));
            self.decision.entries.push(entry);
        }
        self.record_passed_probes();

        if let Some(rescue) = self.find_rescue_under_review() {
            self.pause_earlier_incidents(&rescue);
        } else {
            match self.protect() {
                Ok(Some(step)) => self.replace_step(step),
                Ok(None) => {}
                Err(interrupt) => self.replace_step(interrupt.into_step()?),
            }
        }

        self.limit_test_backups();
        Ok(self.decision)
    }

    /// Returns the step that has to come before those of the incidents.
    fn protect(&mut self) -> Result<Option<Step>, Interrupt> {
        if self.is_rolling_out() {
            return Ok(self.check_during_rollout()?.map(Step::Report));
        }

        let drift = self.check_drift()?;
        let response = self.respond_to_failure(drift.is_some())?;
        match (response, drift) {
            (Some(step), _) if step.opens_pull_request() => Ok(Some(step)),
            (_, Some(drift)) => Ok(Some(Step::Report(drift))),
            (Some(step), None) => Ok(self.leave_buffer()?.or(Some(step))),
            (None, None) => match self.check_protection()? {
                Some(progress) => Ok(Some(Step::Report(progress))),
                None => self.leave_buffer(),
            },
        }
    }
}
