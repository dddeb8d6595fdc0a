//! The situation of one cluster after a run of `advance`.

use jiff::Timestamp;
use schemars::JsonSchema;
use serde::Serialize;

use super::evidence::{Conclusion, describe_trust};
use crate::model::duration::format_time;
use crate::suggestion::Hint;

/// Whether anybody has to act, ordered by urgency.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum AdvanceState {
    /// There is nothing to do.
    Idle,
    /// An incident is in progress, and a later run continues it.
    Waiting,
    /// Something could not be read or written, so the state is unknown.
    CannotTell,
    /// The incident does not continue until a person decides or repairs something.
    NeedsPerson,
}

impl AdvanceState {
    pub fn exit_code(self) -> u8 {
        match self {
            Self::Idle | Self::Waiting => 0,
            Self::NeedsPerson => 1,
            Self::CannotTell => 4,
        }
    }
}

impl_as_str! { pub AdvanceState:
    Idle "nothing to do", Waiting "waiting", CannotTell "cannot tell", NeedsPerson "needs a person"
}

/// The reason why a cluster is in its state.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Reason {
    /// Idle: no failure is visible, and no incident is open.
    NoFailure,
    /// Idle: the cluster runs on a site that this run does not cover.
    OtherSite,

    /// Waiting for a person to merge a pull request.
    Approval,
    /// Waiting for Flux or Argo CD, the operator or the binlog collector.
    Rollout,
    /// Waiting for a backup or for its binlogs.
    Backup,
    /// Waiting before another test backup, because the last one failed.
    Retry,
    /// Waiting for the other clusters of the incident.
    OtherClusters,
    /// Waiting for the original storage to respond.
    OriginalStorage,
    /// Waiting until the original storage has worked for long enough.
    Stabilizing,
    /// Waiting for a temporary fault to pass.
    TemporaryFault,
    /// Waiting for a run without `--dry-run`.
    DryRun,

    /// Cannot tell: a request to a site, the forge or Git failed.
    RequestFailed,

    /// Needs a person: the cause is unclear, or no pull request can fix it.
    Diagnosis,
    /// Needs a person: the proposal was closed or reverted.
    Declined,
    /// Needs a person: a check of `verify` failed, or has waited for too long.
    Verification,
    /// Needs a person: the limit of test backups is reached.
    TooManyAttempts,
    /// Needs a person: the plan of the next stage is refused.
    Refused,
    /// Needs a person: the overlay was edited, is overridden or does not build.
    Overlay,
    /// Needs a person: the original storage failed while its failback was under review.
    StorageFailedAgain,
}

impl Reason {
    pub fn state(self) -> AdvanceState {
        match self {
            Self::NoFailure | Self::OtherSite => AdvanceState::Idle,
            Self::Approval
            | Self::Rollout
            | Self::Backup
            | Self::Retry
            | Self::OtherClusters
            | Self::OriginalStorage
            | Self::Stabilizing
            | Self::TemporaryFault
            | Self::DryRun => AdvanceState::Waiting,
            Self::RequestFailed => AdvanceState::CannotTell,
            Self::Diagnosis
            | Self::Declined
            | Self::Verification
            | Self::TooManyAttempts
            | Self::Refused
            | Self::Overlay
            | Self::StorageFailedAgain => AdvanceState::NeedsPerson,
        }
    }

    /// Returns whether the cluster is on its way to the next stage, with no sign of trouble.
    pub(crate) fn is_on_track(self) -> bool {
        matches!(self, Self::Rollout | Self::Backup | Self::Stabilizing)
    }
}

/// The situation of one cluster.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
pub struct Progress {
    /// The reason for the state.
    pub reason: Reason,
    /// A human-readable description of the cluster's state.
    pub message: String,
    /// The event that the cluster waits for; null unless it is waiting.
    pub waiting_for: Option<String>,
    /// The commands or fixes for a person. They are optional while the cluster is waiting.
    pub hints: Vec<Hint>,
}

impl Progress {
    pub const END_OF_RETENTION: &str = "the end of the retention for the backups from the outage";
    pub(crate) const NEXT_SCHEDULED_BACKUP: &str = "the next scheduled backup";

    /// Returns the awaited event, unless it needs a repair or can be days away.
    pub fn imminent_event(&self) -> Option<&str> {
        let event = self.waiting_for.as_deref()?;
        let is_distant = matches!(self.reason, Reason::OriginalStorage | Reason::OtherClusters)
            || [Self::END_OF_RETENTION, Self::NEXT_SCHEDULED_BACKUP].contains(&event);
        (!is_distant).then_some(event)
    }

    pub fn new(reason: Reason, message: impl Into<String>) -> Self {
        Self {
            reason,
            message: message.into(),
            waiting_for: None,
            hints: Vec::new(),
        }
    }

    #[must_use]
    pub fn waiting_for(mut self, event: impl Into<String>) -> Self {
        self.waiting_for = Some(event.into());
        self
    }

    #[must_use]
    pub fn hints(mut self, hints: impl IntoIterator<Item = impl Into<Hint>>) -> Self {
        self.hints.extend(hints.into_iter().map(Into::into));
        self
    }

    #[must_use]
    pub fn hint(self, hint: impl Into<Hint>) -> Self {
        self.hints([hint])
    }
}

/// Whether a cluster has a recent backup of its present history, working storages, the settings of
/// Git, and its binlogs.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum ProtectionState {
    /// Every condition holds, and leeward has read the newest backup in its bucket.
    Protected,
    /// The operator reports success and no condition is known to fail, but one is taken on trust.
    Reported,
    /// A condition does not hold.
    Unprotected,
    /// A read has failed or was inconclusive, or the cluster is paused.
    #[default]
    Unknown,
}

impl ProtectionState {
    /// Returns whether nobody has to worry about the cluster, as far as this run can see.
    pub fn is_good(self) -> bool {
        matches!(self, Self::Protected | Self::Reported)
    }
}

/// The verdict on one cluster.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, JsonSchema)]
pub struct Protection {
    /// Whether the cluster is protected.
    // The field is private, so that only `from_evidence` can give good news.
    state: ProtectionState,
    /// The evidence, for people.
    pub message: String,
    /// Since when the cluster has not been protected, at the latest. Null if it is, or if the team has
    /// chosen this state.
    #[serde(default)]
    pub since: Option<Timestamp>,
    /// When the newest successful backup ended; null if there is none, or the cluster was not read.
    #[serde(default)]
    pub last_backup_at: Option<Timestamp>,
}

impl Protection {
    pub fn state(&self) -> ProtectionState {
        self.state
    }

    pub fn unprotected(message: impl Into<String>) -> Self {
        Self::new(ProtectionState::Unprotected, message)
    }

    pub fn unknown(message: impl Into<String>) -> Self {
        Self::new(ProtectionState::Unknown, message)
    }

    /// Returns the verdict on a cluster without a known risk, whose newest backup ended at `backed_up_at`.
    pub(crate) fn from_evidence(conclusion: Conclusion, backed_up_at: Option<Timestamp>) -> Self {
        let time = backed_up_at.map_or_else(|| "an unknown time".to_owned(), format_time);
        match conclusion {
            Conclusion::Proven => Self::new(
                ProtectionState::Protected,
                format!("the newest backup is from {time}"),
            ),
            Conclusion::Trusted(trusted) => Self::new(
                ProtectionState::Reported,
                format!(
                    "the newest Backup succeeded at {time}; {}",
                    describe_trust(&trusted)
                ),
            ),
            Conclusion::Unknown(reason) => Self::unknown(reason),
        }
    }

    fn new(state: ProtectionState, message: impl Into<String>) -> Self {
        Self {
            state,
            message: message.into(),
            ..Self::default()
        }
    }
}
