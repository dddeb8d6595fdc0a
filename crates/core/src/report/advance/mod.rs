//! The report of `leeward advance`. The field names are part of the JSON output.

mod metrics;
mod protection;
mod text;

use schemars::JsonSchema;
use serde::Serialize;

use super::finding::FindingReport;
use super::{ManualChange, PullRequestStatus};
use crate::model::incident::Stage;
use crate::model::progress::{AdvanceState, Progress, Reason};
use crate::redact::{redact_lines, redact_url_credentials};
pub use protection::{AdvanceOutcome, ClusterProtection};

/// The steps that a run has taken, and the situation of each cluster afterwards.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
pub struct AdvanceReport {
    /// The most urgent state among the clusters. It decides the exit code.
    pub state: AdvanceState,
    /// Whether the steps were only planned.
    pub dry_run: bool,
    /// The name of the base branch.
    pub base: String,
    /// The commit of the base.
    pub commit: String,
    /// When the clusters were read, RFC 3339, UTC.
    #[serde(rename = "at")]
    pub read_at: String,
    /// The steps, in order.
    pub steps: Vec<AdvanceStep>,
    /// One entry for each cluster, or for each of its open incidents. A problem that a pull request
    /// does not solve has an entry of its own.
    pub clusters: Vec<ClusterProgress>,
    /// Warnings about the repository and the proposals.
    pub findings: Vec<FindingReport>,
}

/// A step of the life cycle.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
pub struct AdvanceStep {
    /// The kind of step.
    pub kind: StepKind,
    /// The step in a sentence.
    pub message: String,
    /// The clusters, as `ROOT:NAMESPACE/NAME`.
    pub clusters: Vec<String>,
}

/// The kinds of steps.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum StepKind {
    /// A cause was diagnosed. This writes nothing.
    Diagnosis,
    /// A pull request was opened, updated or closed.
    PullRequest,
    /// A test backup was started.
    TestBackup,
    /// A merged branch was deleted.
    BranchDeletion,
}

/// The situation of a cluster in one incident.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
pub struct ClusterProgress {
    /// The cluster, as `ROOT:NAMESPACE/NAME`; without the root if leeward cannot change it.
    pub cluster: String,
    /// The name for people, with the site.
    pub name: String,
    /// The kubeconfig context; null for the current one.
    pub context: Option<String>,
    /// The id of the incident; null if there is none.
    pub incident: Option<String>,
    /// The merged stage; null if none is merged.
    pub stage: Option<Stage>,
    /// Whether anybody has to act.
    pub state: AdvanceState,
    #[serde(flatten)]
    pub progress: Progress,
    /// The pull request that awaits approval or was closed.
    pub pull_request: Option<PullRequestStatus>,
    /// The change to make by hand, for a failing cluster that leeward cannot change in Git.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub manual: Option<ManualChange>,
}

impl AdvanceReport {
    /// Returns whether only a person can take the next step, which includes approving it.
    pub fn awaits_person(&self) -> bool {
        self.clusters.iter().any(|cluster| {
            cluster.state == AdvanceState::NeedsPerson
                || cluster.progress.reason == Reason::Approval
        })
    }

    /// Removes secrets from the messages, which quote logs, controllers and forges.
    #[must_use]
    pub(crate) fn redacted(mut self) -> Self {
        for step in &mut self.steps {
            step.message = redact_lines(&step.message);
        }
        for ClusterProgress { progress, .. } in &mut self.clusters {
            progress.message = redact_lines(&progress.message);
            for hint in &mut progress.hints {
                *hint = hint.clone().redacted(redact_url_credentials);
            }
        }
        self
    }
}
