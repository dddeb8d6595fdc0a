//! Judges whether `createKeys` would replace the key of a storage.

use super::{CheckKind, CheckResult};
use crate::failure::Failure;
use crate::suggestion::{Flag, Hint};

/// How far the replacement of a key has come in a rehearsal.
#[derive(Debug, Clone)]
pub enum KeyRehearsal {
    /// `createKeys` does not apply.
    NotMinio,
    /// Something was not read, or only a person can replace the key.
    Skipped(Failure),
    /// The MinIO user is missing or refused.
    NoAdmin(Failure),
    /// The encryption or the plan has failed.
    NoProposal(Failure),
    /// Holds the result of a test key, if one was requested.
    Prepared(Option<Result<(), Failure>>),
}

impl KeyRehearsal {
    pub fn to_result(&self, storage: &str) -> Option<CheckResult> {
        let plan = CheckKind::Plan;
        let write = CheckKind::Write;
        let fail = |check: CheckKind, failure: &Failure, hint: &str| {
            let message = format!("`advance` could not replace the key of `{storage}`: {failure}");
            check
                .not_ready("key-replacement-failed", message)
                .optional_hint(advice(failure))
                .fallback_hint(hint)
        };

        let result = match self {
            Self::NotMinio => return None,
            Self::Skipped(failure) => {
                let message = format!("`createKeys` was not tested for `{storage}`: {failure}");
                plan.not_checked(message).optional_hint(advice(failure))
            }
            Self::NoAdmin(failure) => fail(plan, failure, "put a user of that server into `LEEWARD_MINIO_ADMINS`"),
            Self::NoProposal(failure) => fail(plan, failure, "fix that, or turn `createKeys` off"),
            Self::Prepared(None) => write
                .not_checked(format!("a new key for `{storage}` can be encrypted, but only a test key shows its rights"))
                .hint(Hint::switch(Flag::WRITE_PROBE)),
            Self::Prepared(Some(Ok(()))) => write.ready(format!("a new key for `{storage}` was encrypted, tested and deleted")),
            Self::Prepared(Some(Err(failure))) => fail(write, failure, "check that the user in `LEEWARD_MINIO_ADMINS` may create keys and write backups"),
        };
        Some(result)
    }
}

/// Returns the hint of `failure` if it is plain advice. Hints with flags or commands are left out,
/// because they belong to a real rotation.
fn advice(failure: &Failure) -> Option<&Hint> {
    let hint = failure.hint.as_ref();
    hint.filter(|hint| matches!(hint, Hint::Advice(_)))
}

/// Returns whether the environment `variables` show that this run is set up to create keys like the
/// job of `advance`. Otherwise, a setting or program that this run lacks says nothing about that
/// job. Only the names count, because the generated jobs define the variables even if they are
/// empty.
pub fn has_key_settings(variables: &[String]) -> bool {
    let has = |prefix| variables.iter().any(|name| name.starts_with(prefix));
    // On GitLab, a job that leeward 0.2.0 generated gets the project's variables, but installs no
    // programs. So a GitLab job, which `LEEWARD_ARCHIVE_SHA256` identifies, also needs
    // `LEEWARD_PROGRAMS`.
    let is_pipeline = has("LEEWARD_ARCHIVE_SHA256");
    has("LEEWARD_MINIO_ADMINS") && (!is_pipeline || has("LEEWARD_PROGRAMS"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::failure::refused;
    use crate::readiness::{Question, Readiness};

    #[test]
    fn a_cluster_is_ready_only_if_its_key_was_prepared_or_needs_no_rehearsal() {
        let failure = || refused("no").hint(Hint::switch(Flag::PR));
        for (rehearsal, expected) in [
            (KeyRehearsal::NotMinio, Readiness::Ready),
            (KeyRehearsal::Prepared(None), Readiness::Ready),
            (KeyRehearsal::Skipped(failure()), Readiness::NotChecked),
            (KeyRehearsal::NoAdmin(failure()), Readiness::NotReady),
            (KeyRehearsal::NoProposal(failure()), Readiness::NotReady),
            (
                KeyRehearsal::Prepared(Some(Err(failure()))),
                Readiness::NotReady,
            ),
        ] {
            let mut results = vec![CheckKind::Plan.ready("the failover passes")];
            results.extend(rehearsal.to_result("old"));

            assert_eq!(Question::Failover.answer(&results), expected);
            assert!(results.iter().all(|result| result.hint != failure().hint));
        }
    }

    #[test]
    fn only_a_run_with_the_settings_of_advance_stands_for_it() {
        for (suffixes, expected) in [
            ("BASE", false),
            ("MINIO_ADMINS_EU", true),
            ("MINIO_ADMINS ARCHIVE_SHA256", false),
            ("MINIO_ADMINS ARCHIVE_SHA256 PROGRAMS", true),
        ] {
            let names: Vec<_> = suffixes
                .split(' ')
                .map(|suffix| format!("LEEWARD_{suffix}"))
                .collect();
            assert_eq!(has_key_settings(&names), expected, "{suffixes}");
        }
    }
}
