//! Keeps a check that has not run from counting as good news.

use std::collections::BTreeSet;

use super::{CheckKind, CheckResult, Question, Readiness};
use crate::model::evidence::{Conclusion, Evidence, Trust};
use crate::suggestion::{Flag, Hint};

/// The reads that the team has turned off in writing.
#[derive(Debug, Clone, Copy, Default)]
pub struct WaivedReads {
    /// `--git-only`.
    pub sites: bool,
    /// `readSecrets: false`. A `leeward.yaml` without that field has chosen nothing.
    pub keys: bool,
}

impl WaivedReads {
    fn to_evidence(self, result: &CheckResult) -> Evidence {
        match result.trust {
            _ if result.state == Readiness::Ready => Evidence::Read,
            _ if self.sites => Evidence::Trusted(Trust::GitOnly),
            Some(trust) if trust != Trust::NoKeys || self.keys => Evidence::Trusted(trust),
            _ => Evidence::Missing(result.message.clone()),
        }
    }
}

impl Question {
    /// Returns the checks that every cluster needs for a good answer.
    fn required_checks(self) -> &'static [CheckKind] {
        match self {
            Self::Restore => &[CheckKind::Backup, CheckKind::Schedule, CheckKind::Binlogs],
            Self::Failover => &[CheckKind::Plan],
        }
    }
}

/// Turns each skipped check of one cluster into `CannotTell`, unless it has a [`Trust`] that applies.
/// Returns those reasons. The checks of a question that already has a problem stay as they are.
pub(crate) fn require_evidence(
    results: &mut Vec<CheckResult>,
    waived: WaivedReads,
) -> BTreeSet<Trust> {
    // An entry with a problem need not be a cluster. It can be the namespace of the drills.
    let has_problem = results.iter().any(|result| result.state.is_problem());
    let mut trusted = BTreeSet::new();
    for question in [Question::Restore, Question::Failover] {
        if question.answer(results).is_problem() {
            continue;
        }
        for &check in question.required_checks() {
            if !has_problem && results.iter().all(|result| result.check != check) {
                results.push(check.not_checked("the check has not run"));
            }
        }

        let is_needed = |result: &CheckResult| {
            result.check.question() == question && !result.check.is_optional()
        };
        let needed = results.iter().filter(|result| is_needed(result));
        match needed.map(|result| waived.to_evidence(result)).collect() {
            Conclusion::Proven => {}
            Conclusion::Trusted(parts) => trusted.extend(parts),
            Conclusion::Unknown(_) => {
                let needed = results.iter_mut().filter(|result| is_needed(result));
                needed.for_each(|result| mark_if_missing(result, waived));
            }
        }
    }
    trusted
}

fn mark_if_missing(result: &mut CheckResult, waived: WaivedReads) {
    if !matches!(waived.to_evidence(result), Evidence::Missing(_)) {
        return;
    }
    result.state = Readiness::CannotTell;
    let suggests_flag = result.hint == Some(Hint::switch(Flag::READ_SECRETS));
    if suggests_flag {
        result.hint = Some(
            "add `--read-secrets`, or write `readSecrets: true` in leeward.yaml; `readSecrets: false` takes the backups on trust"
                .into(),
        );
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOTHING: WaivedReads = WaivedReads {
        sites: false,
        keys: false,
    };
    const KEYS: WaivedReads = WaivedReads {
        keys: true,
        ..NOTHING
    };
    const SITES: WaivedReads = WaivedReads {
        sites: true,
        ..NOTHING
    };

    /// Judges a cluster that has passed all checks except `Backup`, for which it has these results.
    fn judge(backup: &[CheckResult], waived: WaivedReads) -> (Readiness, Vec<Trust>) {
        let others = [CheckKind::Schedule, CheckKind::Binlogs, CheckKind::Plan];
        let mut results = others.map(|check| check.ready("")).to_vec();
        results.push(CheckKind::Versions.not_checked("it is optional"));
        results.extend_from_slice(backup);

        let trusted = require_evidence(&mut results, waived);
        (Question::Restore.answer(&results), Vec::from_iter(trusted))
    }

    #[test]
    fn a_skipped_check_is_unknown_unless_the_team_has_chosen_that() {
        use Readiness::{CannotTell, NotChecked, Ready};

        let check = CheckKind::Backup;
        let keyless = check.trusted(Trust::NoKeys, "");
        let on_volume = check.trusted(Trust::Unsupported, "");
        for (result, waived, expected) in [
            (check.ready(""), NOTHING, (Ready, vec![])),
            (keyless.clone(), NOTHING, (CannotTell, vec![])),
            (keyless.clone(), KEYS, (NotChecked, vec![Trust::NoKeys])),
            (keyless, SITES, (NotChecked, vec![Trust::GitOnly])),
            (check.not_checked(""), KEYS, (CannotTell, vec![])),
            (check.cannot_tell(""), SITES, (CannotTell, vec![])),
            (on_volume, NOTHING, (NotChecked, vec![Trust::Unsupported])),
        ] {
            let results = [result];
            assert_eq!(judge(&results, waived), expected, "{results:?}, {waived:?}");
        }
    }

    #[test]
    fn a_cluster_is_not_ready_merely_because_no_check_objects() {
        assert_eq!(judge(&[], NOTHING).0, Readiness::CannotTell);
    }
}
