//! The work of one run for one cluster and incident.

use std::cell::LazyCell;
use std::collections::BTreeMap;

use leeward_core::advance::controller::{
    Deadline, Decision, NewBackup, OpenIncident, ProbeRecord, Review, Step,
};
use leeward_core::advance::{Progress, Reason};
use leeward_core::model::cluster::{Cluster, ClusterId};
use leeward_core::report::{ClusterProgress, ClusterProtection, PullRequestStatus};
use leeward_core::suggestion::SuggestedCommand;

use super::outcome::Outcome;
use super::run_log::RunLog;
use super::snapshot::Snapshot;
use super::subject::Subject;

pub(super) type Deadlines<'a> = BTreeMap<&'a ClusterId, Deadline>;

pub(super) struct Task<'a> {
    pub(super) subject: &'a Subject<'a>,
    pub(super) cluster: &'a Cluster,
    /// Whether the live cluster was read. If not, the cluster stays in its open pull request, and
    /// the result of a proposal does not replace its report entry.
    pub(super) is_read: bool,
    pub(super) incident: Option<&'a OpenIncident>,
    /// What the controller has decided.
    step: Step,
    /// What the run has achieved. `None` if it has not acted for this task.
    outcome: Option<Outcome>,
    /// The state that selects the comment on the incident's pull request.
    pub(super) review: Option<Review>,
    /// The `plan --direct` command that moves the backups if the pull request cannot be opened.
    pub(super) direct_failover: Option<SuggestedCommand>,
    /// The test backup to create for the cluster.
    pub(super) backup: Option<NewBackup>,
    /// The annotations to write to the cluster's Backups, which tell later runs about probes.
    pub(super) records: Vec<ProbeRecord>,
    /// The id of the incident that this run has proposed for the cluster.
    pub(super) new_incident: Option<String>,
    pub(super) pull_request: Option<PullRequestStatus>,
}

/// Returns one task for each entry of the decisions, in their order. The last task of each cluster
/// also carries the cluster's test backup and probe records. Also returns the deadline of each
/// cluster.
pub(super) fn list_tasks<'a>(
    snapshot: &'a Snapshot<'a>,
    subjects: &'a [Subject<'a>],
    decisions: Vec<Decision>,
    log: &mut RunLog,
) -> (Vec<Task<'a>>, Deadlines<'a>) {
    let mut tasks = Vec::new();
    let mut deadlines = Deadlines::new();
    for (subject, decision) in subjects.iter().zip(decisions) {
        let incidents = snapshot.incidents.get(&subject.cluster.id);
        let incidents = incidents.map_or(&[][..], Vec::as_slice);
        if decision.entries[0].step.reason() != Some(Reason::OtherSite) {
            log.protection.push(ClusterProtection {
                cluster: subject.cluster.id.to_string(),
                name: subject.name.clone(),
                context: subject.access.context.clone(),
                verdict: decision.protection,
            });
        }

        for entry in decision.entries {
            let incident = entry.incident.map(|index| &incidents[index]);
            let pull = incident.and_then(OpenIncident::pull_request);
            tasks.push(Task {
                incident,
                review: entry.review,
                pull_request: pull.filter(|_| subject.live.is_some()).cloned(),
                ..Task::new(subject, entry.step)
            });
        }

        let last = tasks.last_mut().expect("each cluster has an entry");
        last.backup = decision.backup;
        last.records = decision.records;
        log.add_unchecked(&subject.name, decision.unchecked);
        deadlines.insert(&subject.cluster.id, decision.deadline);
    }
    (tasks, deadlines)
}

impl<'a> Task<'a> {
    /// Returns a task that belongs to no incident.
    pub(super) fn new(subject: &'a Subject<'a>, step: Step) -> Self {
        Self {
            subject,
            cluster: subject.cluster,
            is_read: subject.live.is_some(),
            incident: None,
            step,
            outcome: None,
            review: None,
            direct_failover: None,
            backup: None,
            records: Vec::new(),
            new_incident: None,
            pull_request: None,
        }
    }

    /// Returns the decided step, unless the run has already acted for this task.
    pub(super) fn pending_step(&self) -> Option<&Step> {
        self.outcome.is_none().then_some(&self.step)
    }

    pub(super) fn record(&mut self, outcome: Outcome) {
        self.outcome = Some(outcome);
    }

    /// Records the result of a proposal, and the pull request that the report shows.
    pub(super) fn record_proposal(&mut self, outcome: Outcome, pull: Option<&PullRequestStatus>) {
        if self.is_read {
            self.record(outcome);
            self.pull_request = pull.cloned();
        }
    }

    /// Returns `None` while a step is still to be taken.
    pub(super) fn reason(&self) -> Option<Reason> {
        match &self.outcome {
            Some(outcome) => Some(outcome.to_progress().reason),
            None => self.step.reason(),
        }
    }

    /// Returns the state of the cluster after the action, or else the one that was decided.
    fn result(&self, uses_forge: bool) -> Progress {
        match (&self.outcome, &self.step) {
            (Some(Outcome::Skipped(_)), _) if !uses_forge => {
                Progress::new(Reason::RequestFailed, "the next step needs the forge")
            }
            (Some(outcome), _) => outcome.to_progress(),
            (None, Step::Report(progress)) => progress.clone(),
            (None, _) => Progress::new(Reason::RequestFailed, "the next step was not taken"),
        }
    }

    /// Adds the advice that applies to the result, and makes each command work outside the job.
    fn to_progress(&self, snapshot: &Snapshot<'_>) -> Progress {
        let result = self.result(snapshot.request.uses_forge);
        let direct_failover =
            (self.direct_failover.clone()).filter(|_| result.reason == Reason::RequestFailed);
        let revocation = (self.incident)
            .filter(|open| result.reason == Reason::Approval && open.may_revoke_old_key())
            .map(|open| snapshot.revoke_command(&open.incident));

        let advice = if direct_failover.is_some() {
            "; `plan --direct` prints a script that moves the backups without Git"
        } else if revocation.is_some() {
            "; disable the old key if it still works"
        } else {
            ""
        };

        let site = LazyCell::new(|| self.subject.access.with_named_context().to_flags());
        let hints = (result.hints.into_iter())
            .chain(direct_failover.map(Into::into))
            .map(|hint| snapshot.restore_base(hint).on_site(&site))
            .chain(revocation.map(Into::into));
        Progress {
            message: format!("{}{advice}", result.message),
            hints: hints.collect(),
            ..result
        }
    }

    pub(super) fn into_report(self, snapshot: &Snapshot<'_>) -> ClusterProgress {
        let progress = self.to_progress(snapshot);
        let continued = self.incident.filter(|_| self.new_incident.is_none());

        ClusterProgress {
            cluster: self.cluster.id.to_string(),
            name: self.subject.name.clone(),
            context: self.subject.access.context.clone(),
            stage: (continued.filter(|open| open.is_merged())).map(|open| open.incident.stage),
            incident: (continued.map(|open| open.incident.id.clone())).or(self.new_incident),
            state: progress.reason.state(),
            progress,
            pull_request: self.pull_request,
            manual: None,
        }
    }
}
