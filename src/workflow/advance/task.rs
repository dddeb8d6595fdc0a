//! The work of one run for one cluster and incident.

use jiff::Timestamp;

use super::silence::Silence;
use super::snapshot::Snapshot;
use crate::advance::{Progress, Reason};
use crate::errors::to_failure;
use crate::failure::{Failure, FailureKind};
use crate::model::cluster::Cluster;
use crate::model::incident::Stage;
use crate::report::{ClusterProgress, PullRequestStatus};
use crate::suggestion::{Hint, SuggestedCommand};
use crate::workflow::status::OpenIncident;

pub(super) struct Task<'a> {
    pub(super) cluster: &'a Cluster,
    /// Whether its site was read. If not, it stays in its open pull request, and keeps its report.
    pub(super) is_read: bool,
    pub(super) incident: Option<&'a OpenIncident>,
    /// When the incident's current stage was merged.
    pub(super) merged_at: Option<Timestamp>,
    /// The backups or binlogs that are missing although nothing has failed.
    pub(super) silence: Option<Silence>,
    pub(super) step: Step,
    /// The id of the incident that this run has proposed for the cluster.
    pub(super) new_incident: Option<String>,
    pub(super) pull_request: Option<PullRequestStatus>,
}

pub(super) enum Step {
    /// This run has nothing more to do.
    Report(Progress),
    /// `None` selects a storage of the current stage.
    TakeTestBackup(Option<String>),
    Propose(NextStage),
}

/// A stage whose precondition is met.
pub(super) struct NextStage {
    /// The incident to continue. A failback continues the first of several outages in a row.
    pub(super) incident: String,
    pub(super) stage: Stage,
    pub(super) ready_at: Option<Timestamp>,
    /// The evidence in a few words.
    pub(super) summary: String,
}

impl<'a> Task<'a> {
    pub(super) fn new(cluster: &'a Cluster, progress: Progress) -> Self {
        Self {
            cluster,
            is_read: true,
            incident: None,
            merged_at: None,
            silence: None,
            step: Step::Report(progress),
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
        match &self.step {
            Step::Report(progress) => Some(progress.reason),
            Step::TakeTestBackup(_) | Step::Propose(_) => None,
        }
    }

    pub(super) fn into_report(self, snapshot: &Snapshot<'_>) -> ClusterProgress {
        let Step::Report(mut progress) = self.step else {
            unreachable!("a run takes every step before it reports");
        };
        let access = snapshot.access(self.cluster);
        progress.hints = (progress.hints.into_iter())
            .map(|hint| snapshot.restore_base(hint).on_site(&access.to_flags()))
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
            name: snapshot.display_name(self.cluster),
            context: access.context,
            stage: (continued.filter(|open| open.is_merged())).map(|open| open.incident.stage),
            incident: (continued.map(|open| open.incident.id.clone())).or(self.new_incident),
            state: progress.reason.state(),
            progress,
            pull_request: self.pull_request,
            manual: None,
        }
    }
}

/// Returns the event that a cluster with an open pull request waits for.
pub(super) fn await_approval(summary: impl Into<String>, pull: &PullRequestStatus) -> Progress {
    Progress::new(Reason::Approval, summary).waiting_for(format!("approval of {}", pull.url))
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
