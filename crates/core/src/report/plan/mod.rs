//! The report of `leeward plan` and `leeward propose`. The field names are part of the JSON output.
//!
//! A plan changes the files of the base, the branch that the GitOps controller applies. It adds an
//! overlay (a Kustomize Component) to each affected root (a kustomization that is deployed).

mod change;
mod checks;
mod diff;
mod live;
mod manual;
mod outcome;
mod text;
mod title;

use serde::Serialize;

use super::clock::ClockReport;
use super::next_step;
use super::revision::{NamedCommit, abbreviate_commit};
use crate::lifecycle::StageNumber;
use crate::model::finding::Finding;
use crate::model::incident::{Action, Stage};
use crate::model::repair::RepairedSetting;
use crate::plan::BackupChange;
use crate::suggestion::Hint;
pub(super) use checks::is_summarized;
pub use diff::{changed_lines, unified_diff};
pub(crate) use manual::ManualStep;
pub use manual::{ManualChange, ManualForm};
pub use outcome::ClusterOutcome;
pub(crate) use outcome::Destination;
pub(super) use title::Effect;

/// A planned recovery, and for `propose` its commit and pull request.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct PlanReport {
    pub incident: String,
    pub action: Action,
    pub stage: Stage,
    /// The storage that failed.
    pub storage: String,
    /// The name of the storage or target that backups move to.
    pub target: String,
    /// For a repair, the settings that the incident changes in any of the clusters.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub settings: Vec<RepairedSetting>,
    pub reason: String,
    pub base: NamedCommit,
    /// The Kustomize implementation that built the result.
    pub builder: String,
    pub clusters: Vec<ClusterReport>,
    /// The risk clock of each diagnosed cluster, at the time of the diagnosis.
    pub clock: Vec<ClockReport>,
    /// The findings that do not belong to one cluster.
    pub findings: Vec<Finding>,
    /// With `--pr`, the warnings from comparing the commit with the live objects.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub live_warnings: Vec<LiveWarning>,
    /// The files that change; empty if the plan is refused or the base has them already.
    pub files: Vec<ChangedFileReport>,
    pub proof: BuildProof,
    pub proposal: Option<ProposalReport>,
    #[serde(flatten, serialize_with = "next_step::serialize")]
    pub next: Option<Hint>,
    /// The lines of the script for `--direct`, which makes the change without Git.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[serde(rename = "direct")]
    pub direct_script: Vec<String>,
    /// The blocks to paste, if the plan is for clusters that leeward cannot change in Git.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub manual: Vec<ManualChange>,
    /// Why leeward refused the plan, or why the push or the pull request failed.
    pub refusal: Option<RefusalReport>,
}

/// A warning of the preview, such as a manual change that the merge reverts.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct LiveWarning {
    /// The cluster, object or root that it is about. Empty if it is about none of them.
    pub(crate) subject: String,
    #[serde(flatten)]
    pub(crate) finding: Finding,
}

/// The error that ended the run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct RefusalReport {
    pub error: String,
    pub hint: Option<Hint>,
}

/// The commit of a proposal, and where it was published.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct ProposalReport {
    /// `committed`, `already proposed` or `in the base`.
    pub outcome: String,
    pub commit: String,
    pub branch: String,
    /// Whether the remote has the commit; `None` if it was not pushed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub pushed: Option<bool>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub remote: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub pull_request: Option<PullRequestResult>,
    /// The URL for opening the pull request by hand, if leeward could not open it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub compare_url: Option<String>,
}

/// A pull request after a run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct PullRequestResult {
    pub number: u64,
    pub url: String,
    /// The operation of this run: `created`, `updated`, `reopened`, `closed` or `none`.
    pub operation: String,
    /// `open`, `draft`, `closed` or `merged`.
    pub state: String,
    /// The commit of the merge, if the forge names it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub merged_as: Option<String>,
}

impl PullRequestResult {
    /// Returns whether the pull request is closed without having been merged.
    pub(super) fn is_closed(&self) -> bool {
        self.state == "closed"
    }

    pub(super) fn was_closed_by_this_run(&self) -> bool {
        self.operation == "closed"
    }

    /// Returns the line that says what this run did to the pull request, or why it did nothing.
    fn describe(&self) -> String {
        let outcome = match (self.operation.as_str(), self.state.as_str()) {
            ("created", _) => "opened",
            ("none", "open" | "draft") => "unchanged",
            ("none", "closed") => {
                return format!("not opened: {} had the same plan and was closed", self.url);
            }
            ("none", state) => state,
            (operation, _) => operation,
        };
        let merge_note = (self.merged_as.as_deref())
            .map_or_default(|commit| format!(" as {}", abbreviate_commit(commit)));

        format!("{outcome:<9} {}{merge_note}", self.url)
    }
}

/// The result of building the changed files and comparing the build with the plan.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum BuildProof {
    /// The build meets every postcondition.
    Holds {
        /// The number of postconditions.
        conditions: usize,
        /// How many roots read a changed file and could not be built before either.
        #[serde(skip_serializing_if = "is_zero")]
        unbuilt: usize,
    },
    /// The plan was refused, so nothing was built.
    NotTried,
}

#[expect(
    clippy::trivially_copy_pass_by_ref,
    reason = "serde passes a reference to the field"
)]
fn is_zero(number: &usize) -> bool {
    *number == 0
}

/// The plan for one cluster.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct ClusterReport {
    pub cluster: String,
    /// The position of the stage among the merges of a recovery or a failback.
    pub stage_number: StageNumber,
    /// The storages that the failure covers.
    #[serde(rename = "from")]
    pub failed_storages: Vec<String>,
    pub changes: Vec<BackupChange>,
    /// Schedules that stay as they are.
    pub unchanged_schedules: Vec<String>,
    pub is_refused: bool,
    pub findings: Vec<Finding>,
    /// How the kustomization includes the overlay, with the reason if it is not as a component.
    pub activation: Option<String>,
    /// A unified diff of the cluster object, with secrets redacted.
    pub diff: String,
    #[serde(skip)]
    pub outcome: ClusterOutcome,
}

impl ClusterReport {
    /// Returns the name for people, which is never a placeholder.
    pub(super) fn display_name(&self) -> &str {
        self.outcome.unnamed.as_deref().unwrap_or(&self.cluster)
    }
}

/// A file that changes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct ChangedFileReport {
    pub path: String,
    /// The kind of change: `new`, `removed`, `+ 2 lines`.
    #[serde(rename = "what")]
    pub change_summary: String,
}

impl PlanReport {
    /// Returns what a repair changes, for example `s3.region of minio-a`.
    pub(super) fn describe_repair(&self) -> String {
        let storage = &self.storage;
        let mut names: Vec<&str> = (self.settings.iter())
            .map(|setting| setting.field.as_str())
            .collect();
        names.dedup();

        match names.as_slice() {
            [] => format!("the settings of {storage}"),
            [only] => format!("{only} of {storage}"),
            [first, second] => format!("{first} and {second} of {storage}"),
            several => format!("{} settings of {storage}", several.len()),
        }
    }
}
