//! The report of `leeward status`. The field names are part of the JSON output.
//!
//! "The base" is the branch that the GitOps controller applies.

mod text;

use jiff::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::clock::ClockReport;
use super::finding::FindingReport;
use super::{Report, StyledText, next_step};
use crate::model::incident::{Action, Stage};
use crate::redact;
use crate::suggestion::{Hint, SuggestedCommand};

/// The open incidents of a repository.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct StatusReport {
    /// The name of the base.
    pub base: String,
    /// The commit of the base.
    pub commit: String,
    /// The context and the API server that were read, if any.
    #[serde(rename = "live")]
    pub live_source: Option<String>,
    /// When this was read, RFC 3339, UTC.
    #[serde(rename = "at")]
    pub read_at: String,
    /// One entry for each incident and cluster, the oldest first.
    pub incidents: Vec<IncidentStatus>,
    /// The commands to run now. Clusters that are ready for the same stage share one, because they
    /// share its branch.
    #[serde(default)]
    pub next_commands: Vec<Hint>,
    /// How many more incidents the flags left out.
    #[serde(rename = "left_out")]
    pub hidden_incident_count: usize,
    /// Findings about the search for incidents.
    pub findings: Vec<FindingReport>,
}

/// The state of an incident in Git.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "kebab-case")]
#[schemars(rename = "Standing")]
pub enum IncidentGitState {
    /// On a branch of leeward, not in the base.
    Proposed,
    /// Proposed a week ago or more, and not merged.
    Abandoned,
    /// In the base, as leeward wrote it, and in effect.
    InBase,
    /// In the base, with files that were edited by hand.
    Edited,
    /// In the base, and something else in the base overrides it.
    WithoutEffect,
    /// In the base, which cannot be built: whether it is in effect is not known.
    EffectUnknown,
    /// In the base, and a later incident moved the backups on.
    Superseded,
    /// It was in the base and was reverted or removed.
    #[serde(rename = "taken-out")]
    Removed,
    /// In the base, but the cluster is no longer there.
    ClusterGone,
    /// Its file in the base cannot be read.
    Unreadable,
}

/// An incident of a cluster.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "IncidentLine")]
pub struct IncidentStatus {
    /// The id of the incident.
    pub incident: String,
    /// The cluster: `namespace/name`, with its root in front if that is not unique; null if its
    /// file cannot be read.
    pub cluster: Option<String>,
    /// The cluster as `ROOT:NAMESPACE/NAME`, if another root has one with the same namespace and
    /// name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub qualified_cluster: Option<String>,
    /// The kind of recovery.
    pub action: Option<Action>,
    /// Its state in Git.
    #[serde(rename = "standing")]
    pub git_state: IncidentGitState,
    /// That state in a sentence.
    #[serde(rename = "fact")]
    pub state_description: String,
    /// The stage in the base, else the proposed one.
    pub stage: Option<Stage>,
    /// 2 if the incident has a resume stage, otherwise 1.
    #[serde(rename = "stages")]
    pub stage_count: u8,
    /// The diagnosed cause, or the reason that the user gave.
    pub cause: String,
    /// When it was opened, RFC 3339, UTC.
    pub opened_at: Option<String>,
    /// How long ago that was.
    pub age_seconds: Option<i64>,
    /// The storages that failed.
    #[serde(rename = "from")]
    pub failed_storages: Vec<String>,
    /// Their endpoint.
    pub endpoint: String,
    /// The target that backups move to.
    #[serde(rename = "to")]
    pub target: String,
    /// The settings that a repair changes, such as `s3.region`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub settings: Vec<String>,
    /// The newer proposal, if there is one.
    pub proposed: Option<ProposalStatus>,
    /// The pull request of the stage in the base, if the forge was asked and has one.
    pub pull_request: Option<PullRequestStatus>,
    /// The later incident that moved the backups on.
    pub superseded_by: Option<String>,
    /// The live state of the cluster, if it was read.
    pub live: Option<LiveStatus>,
    /// The data at risk and the time that is left.
    pub clock: Option<ClockReport>,
    /// The precondition of the next command.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub waiting_for: Option<Advice>,
    /// Steps that the next command does not cover.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub notes: Vec<Advice>,
    /// The next command for this cluster alone.
    #[serde(
        flatten,
        serialize_with = "next_step::serialize",
        deserialize_with = "next_step::deserialize"
    )]
    #[schemars(with = "next_step::Next")]
    pub next: Option<Hint>,
}

/// An explanation, with a command that acts on it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Advice {
    /// The explanation.
    pub(crate) message: String,
    /// The command, if there is one.
    pub(crate) hint: Option<Hint>,
}

impl Advice {
    pub(crate) fn new(message: String, command: Option<SuggestedCommand>) -> Self {
        let hint = command.map(Hint::from);
        Self {
            message,
            hint: hint.map(|hint| hint.redacted(redact::redact_url_credentials)),
        }
    }
}

/// A branch that is not in the base.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "ProposedLine")]
pub struct ProposalStatus {
    /// The stage.
    pub stage: Stage,
    /// The branch.
    pub branch: String,
    /// Whether the branch is at least a week old, or its pull request was closed.
    pub is_abandoned: bool,
    /// Its newest commit.
    pub commit: String,
    /// The time of that commit, RFC 3339, UTC.
    #[serde(rename = "at")]
    pub committed_at: String,
    /// Its pull request, if the forge was asked and has one.
    pub pull_request: Option<PullRequestStatus>,
    /// The URL for opening a pull request.
    pub compare_url: Option<String>,
}

/// A pull request.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "PullRequestLine")]
pub struct PullRequestStatus {
    /// Its number.
    pub number: u64,
    /// Its URL.
    pub url: String,
    /// `open`, `draft`, `closed`, `merged`.
    pub state: String,
}

impl PullRequestStatus {
    /// Returns whether the pull request can still be merged, which includes a draft.
    pub fn is_open(&self) -> bool {
        self.state == "open" || self.state == "draft"
    }

    /// Returns whether the pull request was closed without a merge.
    pub fn is_closed(&self) -> bool {
        self.state == "closed"
    }
}

/// The live state of a cluster.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "LiveLine")]
pub struct LiveStatus {
    /// `status.state`; null if the cluster does not exist or could not be read.
    pub state: Option<String>,
    /// Whether the operator has reconciled the current generation.
    pub is_observed: bool,
    /// Its newest Backups, the newest first.
    pub backups: Vec<LiveBackup>,
    /// The newest Backup that proves the new storage: succeeded, in the location that Git names, and
    /// made for the change in the base. Null if that Backup is known to be damaged, or to be
    /// followed by a gap in the binlogs.
    pub confirmed_backup: Option<String>,
    /// Whether the cluster has the change and the base does not: the controller undoes it, unless
    /// the change is merged first.
    #[serde(default)]
    #[serde(rename = "is_ahead")]
    pub is_ahead_of_git: bool,
    /// The Backups on storages that the incident left and that nothing writes to any more.
    #[serde(default)]
    pub old_backups: Vec<String>,
    /// The command that shows how long they are kept; null if there are none.
    #[serde(default)]
    #[serde(rename = "old_backups_shown_by")]
    pub list_old_backups_command: Option<String>,
    /// The errors of reads that failed.
    #[serde(rename = "trouble")]
    pub read_errors: Vec<String>,
}

/// A Backup.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct LiveBackup {
    /// Its name.
    pub name: String,
    /// Its storage.
    pub storage: String,
    /// `status.state`.
    pub state: String,
    /// Its creation time.
    pub created: Option<Timestamp>,
}

// The text after the stage in the column `STAGE`.
impl_as_str! { pub IncidentGitState:
    Proposed "proposed", Abandoned "abandoned", InBase "", Edited "edited by hand", WithoutEffect "without effect",
    EffectUnknown "effect unknown", Superseded "superseded", Removed "taken out", ClusterGone "cluster gone",
    Unreadable "unreadable"
}

impl IncidentStatus {
    /// Returns whether the incident only needs its next merge or stage, and no repair in Git.
    pub fn is_on_track(&self) -> bool {
        matches!(
            self.git_state,
            IncidentGitState::Proposed | IncidentGitState::InBase | IncidentGitState::Superseded
        )
    }

    /// Returns the stage and its state: `protect, edited by hand`.
    fn describe_stage(&self) -> String {
        let is_only_proposed = matches!(
            self.git_state,
            IncidentGitState::Proposed | IncidentGitState::Abandoned
        );
        // If nothing is merged yet, `stage` and `git_state` already describe the proposal.
        let next_proposal = match &self.proposed {
            Some(proposed) if !is_only_proposed => {
                let state = if proposed.is_abandoned {
                    "abandoned"
                } else {
                    "proposed"
                };
                format!("{} {state}", proposed.stage.as_str())
            }
            _ => String::new(),
        };

        let parts = [
            self.stage.map_or("", Stage::as_str),
            self.git_state.as_str(),
            next_proposal.as_str(),
        ];
        parts
            .into_iter()
            .filter(|part| !part.is_empty())
            .collect::<Vec<_>>()
            .join(", ")
    }

    /// Returns the cluster's name, with its root if the name alone is ambiguous.
    fn cluster_name(&self) -> Option<&str> {
        (self.qualified_cluster.as_deref()).or(self.cluster.as_deref())
    }

    /// Returns, for example, `minio-a and 1 more → minio-b`.
    fn describe_route(&self) -> String {
        let from = match self.failed_storages.as_slice() {
            [] => "-".to_owned(),
            [only] => only.clone(),
            [first, others @ ..] => format!("{first} and {} more", others.len()),
        };
        let is_failback = self.stage == Some(Stage::Failback);

        match (self.action, self.target.as_str()) {
            (None, _) => "-".to_owned(),
            (Some(Action::Rotate), _) if is_failback => format!("{from}: old keys"),
            (Some(Action::Repair), _) if is_failback => format!("{from}: old settings"),
            // A later incident may have moved the backups on, so they need not come from `target`.
            _ if is_failback => format!("back to {from}"),
            (Some(Action::Rotate), "") => format!("{from}: new keys"),
            (Some(Action::Rotate), to) => format!("{from}: keys of {to}"),
            (Some(Action::Repair), _) => format!("{from}: {}", self.settings.join(", ")),
            (_, to) => format!("{from} → {to}"),
        }
    }

    /// Returns the pull request of the proposed stage, or else that of the merged one.
    fn latest_pull_request(&self) -> Option<&PullRequestStatus> {
        let proposed = self
            .proposed
            .as_ref()
            .and_then(|proposed| proposed.pull_request.as_ref());
        proposed.or(self.pull_request.as_ref())
    }
}

impl Report for StatusReport {
    const KIND: &'static str = "Status";

    fn heading(&self) -> String {
        "Backup incidents".to_owned()
    }

    fn styled_text(&self, with_details: bool) -> StyledText {
        text::render(self, with_details)
    }
}

#[cfg(test)]
mod tests;
