//! The work of one run for one cluster and incident.

use std::cell::LazyCell;

use super::RunLog;
use super::deadlines::Deadlines;
use super::snapshot::Snapshot;
use super::subject::Subject;
use crate::advance::controller::{Decision, NewBackup, OpenIncident, ProbeRecord, Review, Step};
use crate::advance::{Progress, Reason};
use crate::errors::to_failure;
use crate::failure::{Failure, FailureKind, external};
use crate::model::cluster::Cluster;
use crate::model::live::RequestError;
use crate::report::{ClusterProgress, ClusterProtection, PullRequestStatus};
use crate::suggestion::{Hint, SuggestedCommand};

pub(super) struct Task<'a> {
    pub(super) subject: &'a Subject<'a>,
    pub(super) cluster: &'a Cluster,
    /// Whether its site was read. If not, it stays in its open pull request, and keeps its report.
    pub(super) is_read: bool,
    pub(super) incident: Option<&'a OpenIncident>,
    pub(super) step: Step,
    pub(super) review: Option<Review>,
    /// The way to move the backups if the pull request cannot be opened.
    pub(super) direct_failover: Option<SuggestedCommand>,
    pub(super) backup: Option<NewBackup>,
    pub(super) records: Vec<ProbeRecord>,
    /// The id of the incident that this run has proposed for the cluster.
    pub(super) new_incident: Option<String>,
    pub(super) pull_request: Option<PullRequestStatus>,
}

/// Returns one task for each entry of the decisions, in their order. The last of a subject has
/// the cluster's writes to Backups. Also returns the deadline of each cluster.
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
            review: None,
            direct_failover: None,
            backup: None,
            records: Vec::new(),
            new_incident: None,
            pull_request: None,
        }
    }

    /// Records the result of a proposal.
    pub(super) fn finish(&mut self, progress: Progress, pull: Option<&PullRequestStatus>) {
        if self.is_read {
            self.step = Step::Report(progress);
            self.pull_request = pull.cloned();
        }
    }

    /// Returns `None` while a step is still to be taken.
    pub(super) fn reason(&self) -> Option<Reason> {
        self.step.reason()
    }

    pub(super) fn into_report(self, snapshot: &Snapshot<'_>) -> ClusterProgress {
        let Step::Report(mut progress) = self.step else {
            unreachable!("a run takes every step before it reports");
        };
        if !snapshot.request.uses_forge && progress.reason == Reason::DryRun {
            progress = Progress::new(Reason::RequestFailed, "the next step needs the forge");
        }
        if progress.reason == Reason::RequestFailed
            && let Some(command) = self.direct_failover
        {
            progress
                .message
                .push_str("; `plan --direct` prints a script that moves the backups without Git");
            progress = progress.hint(command);
        }

        let access = &self.subject.access;
        let site = LazyCell::new(|| access.with_named_context().to_flags());
        progress.hints = (progress.hints.into_iter())
            .map(|hint| snapshot.restore_base(hint).on_site(&site))
            .collect();
        if let Some(open) = self.incident.filter(|open| open.may_revoke_old_key())
            && progress.reason == Reason::Approval
        {
            progress
                .message
                .push_str("; disable the old key if it still works");
            progress
                .hints
                .push(snapshot.revoke_command(&open.incident).into());
        }
        let continued = self.incident.filter(|_| self.new_incident.is_none());

        ClusterProgress {
            cluster: self.cluster.id.to_string(),
            name: self.subject.name.clone(),
            context: access.context.clone(),
            stage: (continued.filter(|open| open.is_merged())).map(|open| open.incident.stage),
            incident: (continued.map(|open| open.incident.id.clone())).or(self.new_incident),
            state: progress.reason.state(),
            progress,
            pull_request: self.pull_request,
            manual: None,
        }
    }
}

pub(super) fn request_failure(error: RequestError) -> Failure {
    external(error.message).optional_hint(error.hint)
}

/// Reports that another workflow has failed for a cluster. `command` repeats what was tried.
pub(super) fn report_error(error: &anyhow::Error, command: &SuggestedCommand) -> Progress {
    report_failure(&to_failure(error), command)
}

pub(super) fn report_failure(failure: &Failure, command: &SuggestedCommand) -> Progress {
    let reason = match failure.kind {
        FailureKind::External => Reason::RequestFailed,
        FailureKind::Refused | FailureKind::Usage => Reason::Refused,
    };
    Progress::new(reason, &failure.message).hint(complete_hint(failure.hint.as_ref(), command))
}

/// Turns a hint of another command into one that works by itself. Flags belong to `command`, not to
/// `advance`.
pub(super) fn complete_hint(hint: Option<&Hint>, command: &SuggestedCommand) -> Hint {
    match hint {
        Some(Hint::Flags(flags)) => command.clone().replace_flags(flags).into(),
        Some(hint) => hint.clone(),
        None => command.clone().into(),
    }
}
