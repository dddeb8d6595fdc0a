//! The result of each check of `verify`, and the overall verdict.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::model::live::RequestError;
use crate::suggestion::Hint;

/// The checks, in the order in which they run.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "kebab-case")]
pub enum CheckName {
    /// The change is in the base branch.
    Merged,
    /// Flux or Argo CD applied a revision that contains the change.
    Applied,
    /// The live cluster has every backup setting that Git declares.
    Intended,
    /// The operator reconciled the cluster.
    Observed,
    /// The Secrets of the storages exist.
    Secret,
    /// No other backup holds the lock that a new one needs.
    Lock,
    /// The binlog collector is running or removed, as planned.
    Collector,
    /// A backup succeeded on the new target.
    Backup,
    /// The backup reports the location that Git declares.
    #[serde(rename = "place")]
    Location,
    /// All data of the backup is in the bucket.
    Objects,
    /// The collected binlogs continue the backup without a gap.
    Binlogs,
}

impl_as_str! { pub CheckName:
    Merged "merged", Applied "applied", Intended "intended", Observed "observed", Secret "secret", Lock "lock",
    Collector "collector", Backup "backup", Location "place", Objects "objects", Binlogs "binlogs"
}

/// The outcome of a check, ordered from best to worst.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "kebab-case")]
pub enum Outcome {
    /// The condition is met.
    Passed,
    /// The check is inconclusive, for example because a permission or an API is missing.
    CannotTell,
    /// The condition is not met yet, but may be later.
    Waiting,
    /// The condition will not be met without intervention.
    Failed,
}

impl Outcome {
    /// Returns the exit code (docs/internals/architecture.md, "Errors"). A check that is still
    /// waiting counts as a failure.
    pub fn exit_code(self) -> u8 {
        match self {
            Self::Passed => 0,
            Self::Failed | Self::Waiting => 1,
            Self::CannotTell => 4,
        }
    }
}

impl_as_str!(pub Outcome: Passed "passed", CannotTell "cannot tell", Waiting "waiting", Failed "failed");

/// The result of one check.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Check {
    /// The check that ran.
    pub name: CheckName,
    /// Its outcome.
    pub outcome: Outcome,
    /// The observation that led to the outcome.
    #[serde(rename = "fact")]
    pub message: String,
    /// A command, flag or field that fixes the problem or makes the check conclusive.
    pub hint: Option<Hint>,
}

impl Check {
    pub fn passed(name: CheckName, message: impl Into<String>) -> Self {
        Self {
            name,
            outcome: Outcome::Passed,
            message: message.into(),
            hint: None,
        }
    }

    pub fn failed(name: CheckName, message: impl Into<String>) -> Self {
        Self {
            name,
            outcome: Outcome::Failed,
            message: message.into(),
            hint: None,
        }
    }

    pub fn waiting(name: CheckName, message: impl Into<String>) -> Self {
        Self {
            name,
            outcome: Outcome::Waiting,
            message: message.into(),
            hint: None,
        }
    }

    pub fn cannot_tell(name: CheckName, message: impl Into<String>) -> Self {
        Self {
            name,
            outcome: Outcome::CannotTell,
            message: message.into(),
            hint: None,
        }
    }

    /// Returns an inconclusive check for a failed read of `subject`.
    pub(crate) fn unread(name: CheckName, subject: &str, error: &RequestError) -> Self {
        Self {
            hint: error.hint.clone(),
            ..Self::cannot_tell(name, format!("{subject} was not read: {}", error.message))
        }
    }

    #[must_use]
    pub(crate) fn hint(mut self, hint: impl Into<Hint>) -> Self {
        self.hint = Some(hint.into());
        self
    }

    /// Sets the hint if one is given, and otherwise keeps the current one.
    #[must_use]
    pub(crate) fn optional_hint(self, hint: Option<impl Into<Hint>>) -> Self {
        match hint {
            Some(hint) => self.hint(hint),
            None => self,
        }
    }
}

/// The results of all checks for one cluster.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Verdict {
    /// In the order in which they ran. A check is omitted if it depends on one that failed or is
    /// waiting.
    pub checks: Vec<Check>,
}

impl Verdict {
    pub fn add(&mut self, check: Check) {
        self.checks.push(check);
    }

    /// Returns whether no check so far has failed or is waiting.
    pub fn can_continue(&self) -> bool {
        matches!(self.outcome(), Outcome::Passed | Outcome::CannotTell)
    }

    /// Returns the worst outcome. A verdict without checks is inconclusive.
    pub fn outcome(&self) -> Outcome {
        self.checks
            .iter()
            .map(|check| check.outcome)
            .max()
            .unwrap_or(Outcome::CannotTell)
    }

    pub fn check(&self, name: CheckName) -> Option<&Check> {
        self.checks.iter().find(|check| check.name == name)
    }
}

#[cfg(test)]
mod tests {
    use super::Outcome::{CannotTell, Failed, Passed, Waiting};
    use super::*;

    #[test]
    fn the_worst_check_is_the_verdict_and_the_exit_code() {
        let combine = |outcomes: &[Outcome]| {
            let check = |outcome: &Outcome| Check {
                outcome: *outcome,
                ..Check::passed(CheckName::Merged, "x")
            };
            let outcome = Verdict {
                checks: outcomes.iter().map(check).collect(),
            }
            .outcome();
            (outcome, outcome.exit_code())
        };

        assert_eq!(combine(&[Passed, Passed]), (Passed, 0));
        assert_eq!(combine(&[Passed, CannotTell, Passed]), (CannotTell, 4));
        assert_eq!(combine(&[CannotTell, Waiting]), (Waiting, 1));
        assert_eq!(combine(&[Waiting, Failed, CannotTell]), (Failed, 1));
        assert_eq!(combine(&[]), (CannotTell, 4));
    }
}
