//! The `intended` check: does the live `spec.backup` have every field that Git declares?
//!
//! The controller's status does not prove that. A field can be edited by hand, kept by another
//! field manager, or patched during deployment.

use super::verdict::{Check, CheckName};
use crate::model::live::RequestError;
use crate::model::name::and_more;
use crate::suggestion::{Flag, Hint, placeholder};

/// How many drifted fields a message names. The rest are only counted.
const MAX_LISTED_FIELDS: usize = 4;

/// The result of comparing the live cluster with Git.
#[derive(Debug, Clone, PartialEq)]
pub enum SpecComparison {
    Compared {
        drifted: Vec<DriftedField>,
        unsure: Vec<UnpredictableField>,
        /// A summary of `spec.backup`, such as `3 storages, 2 schedules, …`.
        summary: String,
    },
    /// The cluster with this name does not exist.
    Absent(String),
    Unread(RequestError),
}

/// A field whose live value differs from Git.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DriftedField {
    /// For example `spec.backup.schedule`.
    pub(crate) path: String,
    /// Who wrote the live value and when: `kubectl-edit, 2026-11-20`.
    pub(crate) changed_by: Option<String>,
}

/// A field whose applied value cannot be predicted.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct UnpredictableField {
    pub(crate) path: String,
    pub(crate) reason: String,
}

/// Whether it is known that the controller applied the change.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ApplyStatus {
    /// The change was applied, so waiting will not remove a difference.
    Applied,
    /// The change may still be applied.
    Unknown,
}

pub fn check_intended(comparison: &SpecComparison, apply_status: ApplyStatus) -> Check {
    match comparison {
        SpecComparison::Absent(name) => {
            let message = format!("`{name}` is not on this cluster");
            Check::failed(CheckName::Intended, message)
                .hint(Hint::flag(Flag::CONTEXT, placeholder("NAME")))
        }
        SpecComparison::Unread(error) => {
            Check::unread(CheckName::Intended, "the cluster's object", error)
        }
        SpecComparison::Compared {
            drifted,
            unsure,
            summary,
        } => {
            if drifted.is_empty() {
                return check_without_drift(unsure, summary);
            }

            let fields: Vec<String> = drifted
                .iter()
                .take(MAX_LISTED_FIELDS)
                .map(describe_field)
                .collect();
            let more = and_more(drifted.len() - fields.len());
            let message = format!("the cluster differs from Git: {}{more}", fields.join(", "));

            match apply_status {
                ApplyStatus::Applied => {
                    Check::failed(CheckName::Intended, message).hint(Hint::switch(Flag::RECONCILE))
                }
                ApplyStatus::Unknown => {
                    Check::waiting(CheckName::Intended, message).hint(Hint::switch(Flag::RECONCILE))
                }
            }
        }
    }
}

fn check_without_drift(unsure: &[UnpredictableField], summary: &str) -> Check {
    match unsure.first() {
        None => Check::passed(
            CheckName::Intended,
            format!("the cluster has `spec.backup` as in Git: {summary}"),
        ),
        Some(UnpredictableField { path, reason }) => Check::cannot_tell(
            CheckName::Intended,
            format!("what the controller does with `{path}` is not known: {reason}"),
        ),
    }
}

fn describe_field(field: &DriftedField) -> String {
    let by = field
        .changed_by
        .as_ref()
        .map_or_default(|by| format!(" ({by})"));
    format!("`{}`{by}", field.path)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::verify::Outcome;

    /// `drifted` has pairs of a path and who changed it. `unsure` has pairs of a path and a reason.
    fn run_check(
        drifted: &[(&str, Option<&str>)],
        unsure: &[(&str, &str)],
        apply_status: ApplyStatus,
    ) -> (Outcome, String) {
        let owned = |text: &&str| (*text).to_owned();
        let drifted = drifted
            .iter()
            .map(|(path, by)| DriftedField {
                path: owned(path),
                changed_by: by.as_ref().map(owned),
            })
            .collect();

        let unsure = unsure
            .iter()
            .map(|(path, reason)| UnpredictableField {
                path: owned(path),
                reason: owned(reason),
            })
            .collect();
        let check = check_intended(
            &SpecComparison::Compared {
                drifted,
                unsure,
                summary: "2 storages".to_owned(),
            },
            apply_status,
        );

        (check.outcome, check.message)
    }

    #[test]
    fn drift_fails_after_the_sync_and_is_waited_for_before_it() {
        let drifted = [
            ("spec.backup.schedule", Some("kubectl-edit, 2026-11-20")),
            ("spec.backup.pitr.enabled", None),
        ];
        let message = "the cluster differs from Git: `spec.backup.schedule` (kubectl-edit, 2026-11-20), `spec.backup.pitr.enabled`";
        assert_eq!(
            run_check(&drifted, &[], ApplyStatus::Applied),
            (Outcome::Failed, message.to_owned())
        );
        assert_eq!(
            run_check(&drifted, &[], ApplyStatus::Unknown),
            (Outcome::Waiting, message.to_owned())
        );
    }

    #[test]
    fn without_drift_it_passes_unless_a_field_is_unpredictable() {
        let matching = "the cluster has `spec.backup` as in Git: 2 storages";
        assert_eq!(
            run_check(&[], &[], ApplyStatus::Unknown),
            (Outcome::Passed, matching.to_owned())
        );

        let unsure = "what the controller does with `spec.backup` is not known: `spec.patches[0]`";
        assert_eq!(
            run_check(
                &[],
                &[("spec.backup", "`spec.patches[0]`")],
                ApplyStatus::Applied
            ),
            (Outcome::CannotTell, unsure.to_owned())
        );
    }

    #[test]
    fn drifted_fields_beyond_the_first_four_are_only_counted() {
        let drifted = [
            ("a", None),
            ("b", None),
            ("c", None),
            ("d", None),
            ("e", None),
            ("f", None),
        ];

        let (_, message) = run_check(&drifted, &[], ApplyStatus::Applied);
        assert_eq!(
            message,
            "the cluster differs from Git: `a`, `b`, `c`, `d` and 2 more"
        );
    }
}
