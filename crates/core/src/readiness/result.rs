//! The result of one check, and how results combine into an answer.

use jiff::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::integrity::Unchecked;
use crate::model::evidence::Trust;
use crate::model::finding::Finding;
use crate::model::live::ErrorReason;
use crate::suggestion::Hint;

/// The state of a check, a cluster or a whole run, from best to worst.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "kebab-case")]
pub enum Readiness {
    /// The check passed.
    Ready,
    /// The check has not run. For a cluster or a run, all that was left out is taken on trust.
    NotChecked,
    /// A read has failed or was skipped, or its result is inconclusive.
    CannotTell,
    /// The check found a problem.
    NotReady,
}

impl_as_str! { pub Readiness:
    Ready "ready", NotChecked "not-checked", CannotTell "cannot-tell", NotReady "not-ready"
}

impl Readiness {
    pub(crate) const WORST_FIRST: [Self; 4] = [
        Self::NotReady,
        Self::CannotTell,
        Self::NotChecked,
        Self::Ready,
    ];

    /// Returns the exit code, as listed in `docs/reference/command-line.md`.
    pub fn exit_code(self) -> u8 {
        match self {
            Self::Ready | Self::NotChecked => 0,
            Self::NotReady => 1,
            Self::CannotTell => 4,
        }
    }

    /// Returns whether somebody has to act.
    pub fn is_problem(self) -> bool {
        self >= Self::CannotTell
    }
}

/// One of the two questions that `check` answers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Question {
    Restore,
    Failover,
}

impl_as_str!(pub(crate) Question: Restore "restore", Failover "failover");

impl Question {
    /// Returns the worst state among the results for this question.
    pub(crate) fn answer(self, results: &[CheckResult]) -> Readiness {
        results
            .iter()
            .filter(|result| result.check.question() == self)
            .filter(|result| !(result.check.is_optional() && result.state == Readiness::NotChecked))
            .map(|result| result.state)
            .max()
            .unwrap_or(Readiness::NotChecked)
    }
}

/// The condition that a check tests.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "kebab-case")]
pub enum CheckKind {
    /// The newest backup is complete.
    Backup,
    /// The newest backup is as recent as the schedules promise.
    Schedule,
    /// The binlogs continue the newest backup.
    Binlogs,
    /// The storages that the schedules write to accept their keys.
    Storage,
    /// There is a target on another server.
    Target,
    /// The recovery passes its guards and its proof.
    Plan,
    /// The target's Secrets or its `StorageClass` exist.
    Objects,
    /// The target accepts the key.
    Access,
    /// The target stores a test object.
    Write,
    /// The target's key and leeward's own tokens do not expire soon.
    KeyExpiry,
    /// The target's certificate does not expire soon.
    Certificate,
    /// The token may open a pull request.
    Forge,
    /// The files that a recovery changes are what deploys the cluster.
    Source,
    /// The images, the operator and its CRDs work together.
    Versions,
}

impl_as_str! { pub CheckKind:
    Backup "backup", Schedule "schedule", Binlogs "binlogs", Storage "storage",
    Target "target", Plan "plan",
    Objects "objects", Access "access", Write "write", KeyExpiry "key-expiry",
    Certificate "certificate", Forge "forge", Source "source", Versions "versions"
}

impl CheckKind {
    pub(crate) fn question(self) -> Question {
        match self {
            Self::Backup | Self::Schedule | Self::Binlogs | Self::Storage | Self::Versions => {
                Question::Restore
            }
            Self::Target
            | Self::Plan
            | Self::Objects
            | Self::Access
            | Self::Write
            | Self::KeyExpiry
            | Self::Certificate
            | Self::Forge
            | Self::Source => Question::Failover,
        }
    }

    /// Returns whether a cluster can be ready without this check. A test key needs the user's consent,
    /// most servers do not report when a key expires, forges hide the rights of some tokens, and
    /// the tag of an image need not show a version. A target that stores no test object fails `Access`.
    pub(super) fn is_optional(self) -> bool {
        matches!(
            self,
            Self::Write | Self::KeyExpiry | Self::Forge | Self::Versions
        )
    }

    pub fn ready(self, message: impl Into<String>) -> CheckResult {
        self.result(Readiness::Ready, message)
    }

    pub fn not_checked(self, message: impl Into<String>) -> CheckResult {
        self.result(Readiness::NotChecked, message)
    }

    /// Returns the result of a check that was skipped because of `trust`. It raises no alarm.
    pub fn trusted(self, trust: Trust, message: impl Into<String>) -> CheckResult {
        CheckResult {
            trust: Some(trust),
            ..self.not_checked(message)
        }
    }

    /// Returns the result of a check that lacks a read, and has found no problem without it.
    pub(super) fn lacking(self, reason: ErrorReason, message: impl Into<String>) -> CheckResult {
        match reason {
            ErrorReason::NotRequested => self.trusted(Trust::NoKeys, message),
            ErrorReason::NotModelled => self.trusted(Trust::Unsupported, message),
            _ => self.not_checked(message),
        }
    }

    pub fn cannot_tell(self, message: impl Into<String>) -> CheckResult {
        self.result(Readiness::CannotTell, message)
    }

    pub fn not_ready(self, problem: &str, message: impl Into<String>) -> CheckResult {
        CheckResult {
            problem: Some(problem.to_owned()),
            ..self.result(Readiness::NotReady, message)
        }
    }

    /// Fails the check with a finding of the planner.
    pub fn failed_by(self, finding: &Finding) -> CheckResult {
        self.not_ready(finding.id, &finding.message)
            .optional_hint(finding.hint.as_ref())
    }

    /// Returns the result of a check that could not run.
    pub fn prevented_by(self, obstacle: &Unchecked) -> CheckResult {
        let result = if obstacle.reason.is_failure() {
            self.cannot_tell(&obstacle.message)
        } else {
            self.lacking(obstacle.reason, &obstacle.message)
        };
        result.optional_hint(obstacle.hint.as_ref())
    }

    fn result(self, state: Readiness, message: impl Into<String>) -> CheckResult {
        CheckResult {
            check: self,
            state,
            problem: None,
            message: message.into(),
            hint: None,
            target: None,
            expires_at: None,
            proxy: None,
            trust: None,
        }
    }
}

/// The result of one check. A check can have several, such as one for each target.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[must_use]
pub struct CheckResult {
    /// The condition that was tested.
    pub check: CheckKind,
    /// The outcome.
    pub state: Readiness,
    /// The stable id of the problem; null unless the state is `not-ready`.
    pub problem: Option<String>,
    /// The outcome, for people.
    #[serde(rename = "fact")]
    pub message: String,
    /// The fix, or a way to make the check possible.
    pub hint: Option<Hint>,
    /// The name of the target that was checked, if any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub target: Option<String>,
    /// When the key or the certificate expires, if that is known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expires_at: Option<Timestamp>,
    /// The proxy that the probe went through; absent if it used none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub proxy: Option<String>,
    /// Why a check that has not run need not fail the run.
    #[serde(skip)]
    pub trust: Option<Trust>,
}

impl CheckResult {
    pub fn hint(self, hint: impl Into<Hint>) -> Self {
        self.optional_hint(Some(hint))
    }

    pub fn optional_hint(mut self, hint: Option<impl Into<Hint>>) -> Self {
        self.hint = hint.map(Into::into);
        self
    }

    /// Returns the result of a check that can only run once this one passes.
    pub fn skip_dependent(&self, check: CheckKind) -> Self {
        match self.state {
            Readiness::NotChecked | Readiness::CannotTell => Self {
                check,
                ..self.clone()
            },
            Readiness::Ready | Readiness::NotReady => {
                check.not_checked(format!("check `{}` has to pass first", self.check.as_str()))
            }
        }
    }

    /// Sets the hint of a problem that has none yet.
    pub fn fallback_hint(self, hint: impl Into<Hint>) -> Self {
        if self.state.is_problem() && self.hint.is_none() {
            return self.hint(hint);
        }
        self
    }
}
