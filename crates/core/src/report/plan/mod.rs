//! What `leeward plan` and `leeward propose` say: for each cluster what changes and what the guards saw, the files, the proof,
//! and what became of the proposal. Comes after [`crate::plan`]. Must never show a plan that a guard refused as one that holds.

mod change;
mod diff;
mod text;

pub use diff::{changed_lines, unified};

use serde::Serialize;

use super::clock::ClockReport;
use super::revision::BaseLine;
use super::{Report, next_step};
use crate::model::finding::Finding;
use crate::model::incident::{Action, Stage};
use crate::plan::Change;
use crate::suggestion::Hint;

/// What `plan` and `propose` say.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct PlanReport {
    pub incident: String,
    /// What is done.
    pub action: Action,
    pub stage: Stage,
    /// The storage that failed.
    pub storage: String,
    /// Where backups go.
    pub target: String,
    pub reason: String,
    /// The base: its name and commit.
    pub base: BaseLine,
    /// Which builder built.
    pub builder: String,
    /// One part a cluster.
    pub clusters: Vec<ClusterReport>,
    /// How much time there was when the incident was diagnosed, a clock for each cluster that was looked at.
    pub clock: Vec<ClockReport>,
    /// What the whole run found.
    pub findings: Vec<Finding>,
    /// The files that change; empty if the plan is refused or the base has them already.
    pub files: Vec<FileLine>,
    /// How far the proof got.
    pub proof: Proof,
    /// What `propose` committed.
    pub proposal: Option<ProposalLine>,
    /// What to type next.
    #[serde(flatten, serialize_with = "next_step::serialize")]
    pub next: Option<Hint>,
    /// The lines of a script that makes the change without Git, if that was asked for.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub direct: Vec<String>,
    /// Why the plan is refused, or why the remote or the forge has not taken it; `None` if all went well.
    pub refusal: Option<RefusalLine>,
}

/// Why a plan is not carried out.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct RefusalLine {
    /// The fact.
    pub error: String,
    /// What solves it.
    pub hint: Option<Hint>,
}

/// What `propose` came to.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct ProposalLine {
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
    pub pull_request: Option<PullLine>,
    /// The page on which a person opens the pull request, if leeward could not.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub compare_url: Option<String>,
}

/// A pull request after a run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct PullLine {
    pub number: u64,
    /// Its page.
    pub url: String,
    /// What was done: `created`, `updated`, `reopened`, `closed`, `none`.
    pub operation: String,
    /// Where it stands: `open`, `draft`, `closed`, `merged`.
    pub state: String,
    /// The commit of the merge, if the forge names it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub merged_as: Option<String>,
}

/// How far a proof got.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Proof {
    /// Built again, every post-condition holds.
    Holds {
        /// How many.
        conditions: usize,
        /// How many roots read a changed file and could not be built before either.
        #[serde(skip_serializing_if = "is_zero")]
        unbuilt: usize,
    },
    /// A guard refused: nothing was built.
    NotTried,
}

/// Returns whether a number says nothing.
#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde passes fields so")]
fn is_zero(number: &usize) -> bool {
    *number == 0
}

/// What changes for one cluster.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct ClusterReport {
    pub cluster: String,
    /// Which stage of how many.
    pub stage_number: (u8, u8),
    /// The storages that the failure covers.
    pub from: Vec<String>,
    pub changes: Vec<Change>,
    /// Schedules that stay as they are.
    pub unchanged_schedules: Vec<String>,
    pub is_refused: bool,
    /// What the guards saw.
    pub findings: Vec<Finding>,
    /// How the overlay takes effect, and why not in the usual way.
    pub activation: Option<String>,
    /// Unified diff of the object, masked.
    pub diff: String,
}

/// A file that changes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct FileLine {
    pub path: String,
    /// `new`, `removed`, `+ 2 lines`.
    pub what: String,
}

impl Report for PlanReport {
    const KIND: &'static str = "Plan";

    /// Returns what is proposed: `Failover: incident minio-a-1122, stage protect`.
    fn heading(&self) -> String {
        let (first, rest) = self.action.word().split_at(1);
        format!("{}{rest}: incident {}, stage {}", first.to_uppercase(), self.incident, self.stage.word())
    }

    fn text(&self, with_details: bool) -> String {
        text::plan(self, with_details)
    }
}
