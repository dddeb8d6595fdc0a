//! Decides whether a verdict (the results of `verify`, fresh or from a file) allows proposing the
//! next stage of a recovery.
//!
//! No check may have failed or be waiting, and the checks in [`MUST_PASS`] must have passed. The
//! others may be inconclusive, for example because of a missing permission.

use super::verdict::{CheckName, Outcome, Verdict};

/// The checks that establish a backup in the right location.
///
/// `Applied` (Flux or Argo CD reports the change) is not needed, because `Intended` sees the change
/// in the live cluster. The rest concern point-in-time recovery or are implied by a good backup.
const MUST_PASS: [CheckName; 5] = [
    CheckName::Merged,
    CheckName::Intended,
    CheckName::Observed,
    CheckName::Backup,
    CheckName::Location,
];

/// Returns whether a check blocks the next stage even if it is only inconclusive.
pub(crate) fn must_pass(check: CheckName) -> bool {
    MUST_PASS.contains(&check)
}

/// A check that blocks the next stage.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum BlockingCheck {
    /// The verdict does not include this check.
    Missing(CheckName),
    NotPassed(CheckName, Outcome),
}

/// Returns the first check that blocks the next stage, if any.
pub(crate) fn find_blocking_check(checks: &[(CheckName, Outcome)]) -> Option<BlockingCheck> {
    for &(name, outcome) in checks {
        if matches!(outcome, Outcome::Failed | Outcome::Waiting) {
            return Some(BlockingCheck::NotPassed(name, outcome));
        }
    }

    let outcome_of = |name| {
        checks
            .iter()
            .find(|(other, _)| *other == name)
            .map(|(_, outcome)| *outcome)
    };

    for name in MUST_PASS {
        match outcome_of(name) {
            Some(Outcome::Passed) => {}
            Some(outcome) => return Some(BlockingCheck::NotPassed(name, outcome)),
            None => return Some(BlockingCheck::Missing(name)),
        }
    }

    // `Applied` may be inconclusive, but it must have run.
    match outcome_of(CheckName::Applied) {
        Some(_) => None,
        None => Some(BlockingCheck::Missing(CheckName::Applied)),
    }
}

impl Verdict {
    pub(crate) fn allows_next_stage(&self) -> bool {
        let checks: Vec<(CheckName, Outcome)> = self
            .checks
            .iter()
            .map(|check| (check.name, check.outcome))
            .collect();
        find_blocking_check(&checks).is_none()
    }
}

#[cfg(test)]
mod tests {
    use super::CheckName::{
        Applied, Backup, Binlogs, Collector, Intended, Location, Lock, Merged, Objects, Observed,
        Secret,
    };
    use super::Outcome::{CannotTell, Failed, Passed, Waiting};
    use super::*;

    const ALL: [CheckName; 11] = [
        Merged, Applied, Intended, Observed, Secret, Lock, Collector, Backup, Location, Objects,
        Binlogs,
    ];

    /// Returns the blocking check if `name` has `outcome` and all other checks passed.
    fn blocker_if(name: CheckName, outcome: Outcome) -> Option<BlockingCheck> {
        let with_outcome =
            |other: &CheckName| (*other, if *other == name { outcome } else { Passed });
        find_blocking_check(&ALL.iter().map(with_outcome).collect::<Vec<_>>())
    }

    #[test]
    fn required_checks_must_pass_and_no_check_may_fail_or_wait() {
        for name in ALL {
            assert_eq!(blocker_if(name, Passed), None);
            for outcome in [Waiting, Failed] {
                assert_eq!(
                    blocker_if(name, outcome),
                    Some(BlockingCheck::NotPassed(name, outcome))
                );
            }

            // An inconclusive check only blocks if it must pass.
            let expected = MUST_PASS
                .contains(&name)
                .then_some(BlockingCheck::NotPassed(name, CannotTell));
            assert_eq!(blocker_if(name, CannotTell), expected, "{}", name.as_str());

            // A missing check only blocks if it must pass, or if it is `Applied`.
            let rest: Vec<_> = ALL
                .iter()
                .filter(|other| **other != name)
                .map(|other| (*other, Passed))
                .collect();
            let is_needed = MUST_PASS.contains(&name) || name == Applied;

            assert_eq!(
                find_blocking_check(&rest),
                is_needed.then_some(BlockingCheck::Missing(name)),
                "{}",
                name.as_str()
            );
        }
    }
}
