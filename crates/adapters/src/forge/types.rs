//! Types for pull requests and comments that are the same for all forges.

use leeward_core::failure::Failure;
use leeward_core::model::incident::Stage;
use leeward_core::model::name::IncidentId;

/// Hidden in a description, so that later runs can recognize the pull request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Marker {
    /// `INCIDENT/STAGE`.
    pub(super) name: String,
    /// Tells apart different plans for the same stage, which share a branch.
    pub(super) plan: Option<String>,
}

impl Marker {
    pub fn new(incident: &IncidentId, stage: Stage) -> Self {
        Self {
            name: format!("{}/{}", incident.as_str(), stage.as_str()),
            plan: None,
        }
    }

    /// Sets a text that identifies the plan. Only its digest is stored.
    #[must_use]
    pub fn with_plan(self, identity: &str) -> Self {
        Self {
            plan: Some(identity.to_owned()),
            ..self
        }
    }
}

/// The desired content of a pull request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PullRequestSpec {
    pub title: String,
    /// Markdown, without the hidden markers.
    pub body: String,
    /// The source branch, which is in the same project.
    pub head: String,
    pub base: String,
    /// Labels to add. Existing ones are kept.
    pub labels: Vec<String>,
    /// Reviewers to add. On GitHub, `ORG/TEAM` names a team.
    pub reviewers: Vec<String>,
    /// Whether to open it as a draft. Updates do not change the draft state.
    pub is_draft: bool,
    /// Whether this run moved the branch. Among concurrent runs, that one opens the pull request
    /// and the others wait a few seconds, because simultaneous requests make Gitea open duplicates.
    pub moved_branch: bool,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum PullRequestState {
    Open,
    /// Open as a draft.
    Draft,
    /// Closed without a merge.
    Closed,
    Merged {
        /// The resulting commit on the base branch, if the forge reports it.
        commit: Option<String>,
    },
}

impl PullRequestState {
    /// Returns whether it can still be merged.
    pub fn is_open(&self) -> bool {
        matches!(self, Self::Open | Self::Draft)
    }
}

/// An existing pull request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PullRequest {
    pub number: u64,
    /// The URL of its web page.
    pub url: String,
    /// The title without a draft prefix.
    pub title: String,
    pub body: String,
    pub state: PullRequestState,
    pub head: String,
    pub base: String,
    pub labels: Vec<String>,
    /// The requested reviewers. Teams are written as `ORG/TEAM`.
    pub reviewers: Vec<String>,
    pub author: Author,
    pub created_at: Option<jiff::Timestamp>,
    /// Whether it has the marker and its author could be the token's user. Only then does leeward
    /// edit it.
    pub is_ours: bool,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Author {
    pub(crate) name: String,
    pub(crate) is_bot: bool,
}

/// What to do if the pull request is already closed or merged. The default is to do nothing.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct ReopenPolicy {
    /// Reopen a closed pull request.
    pub reopen: bool,
    /// Open a new pull request after a merged one, because its change is no longer in the base.
    pub open_another: bool,
}

impl ReopenPolicy {
    /// Returns whether to propose again after a pull request that is closed or merged.
    pub(super) fn allows_proposal(self, state: &PullRequestState) -> bool {
        if *state == PullRequestState::Closed {
            self.reopen
        } else {
            self.open_another
        }
    }
}

/// The action that leeward took on a pull request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PullRequestAction {
    Created,
    Updated,
    Reopened,
    Closed,
    Nothing,
}

leeward_core::impl_as_str!(pub PullRequestAction:
    Created "created", Updated "updated", Reopened "reopened", Closed "closed", Nothing "none"
);

/// The result of opening, updating or closing a pull request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PullRequestOutcome {
    pub pull: PullRequest,
    pub action: PullRequestAction,
    /// Failures to add labels or reviewers. The pull request exists regardless.
    pub warnings: Vec<Failure>,
}

/// An existing comment.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Comment {
    pub(super) id: u64,
    pub(super) body: String,
    pub(super) author: Author,
}

/// The number of comments that a run changed.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct CommentCounts {
    pub created: usize,
    pub updated: usize,
    /// Surplus parts and duplicates.
    pub removed: usize,
}

impl CommentCounts {
    /// Summarizes the counts as the value of a CI step output.
    pub fn as_str(self) -> &'static str {
        match self {
            Self {
                created: 0,
                updated: 0,
                removed: 0,
            } => "none",
            Self {
                created: 1..,
                updated: 0,
                removed: 0,
            } => "created",
            _ => "updated",
        }
    }
}
