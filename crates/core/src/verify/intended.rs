//! The `intended` check: does the live `spec.backup` have every field that Git declares?
//!
//! The controller's status does not prove that. A field can be edited by hand, kept by another field manager, or patched
//! during deployment.

use super::verdict::{Check, CheckName};
use crate::model::live::Trouble;
use crate::suggestion::{Hint, placeholder};

/// The result of comparing the live cluster with Git.
#[derive(Debug, Clone, PartialEq)]
// RENAME: SpecComparison
pub enum Intended {
    Compared {
        // RENAME: drifted
        missing: Vec<Missing>,
        /// The path of each field whose applied value cannot be predicted, with the reason.
        unsure: Vec<(String, String)>,
        /// A summary of `spec.backup`, such as `3 storages, 2 schedules, …`.
        summary: String,
    },
    /// The cluster with this name does not exist.
    Absent(String),
    Unread(Trouble),
}

/// A field whose live value differs from Git.
#[derive(Debug, Clone, PartialEq, Eq)]
// RENAME: DriftedField
pub struct Missing {
    /// For example `spec.backup.schedule`.
    pub path: String,
    /// Who wrote the live value and when: `kubectl-edit, 2026-11-20`.
    // RENAME: changed_by
    pub by: Option<String>,
}

/// Whether it is known that the controller applied the change.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
// RENAME: ApplyStatus
pub enum Known {
    /// The change was applied, so waiting will not remove a difference.
    Applied,
    /// The change may still be applied.
    // RENAME: Unknown
    NotTold,
}

// RENAME: check_intended
pub fn intended(comparison: &Intended, apply_status: Known) -> Check {
    match comparison {
        Intended::Absent(name) => {
            let message = format!("`{name}` is not on this cluster");
            Check::failed(CheckName::Intended, message).hint(Hint::flag("--context", placeholder("NAME")))
        }
        Intended::Unread(error) => Check::unread(CheckName::Intended, "the cluster's object", error),
        Intended::Compared { missing, unsure, summary } => {
            if missing.is_empty() {
                return check_without_drift(unsure, summary);
            }
            let fields: Vec<String> = missing.iter().take(4).map(describe_field).collect();
            let more = missing.len().saturating_sub(fields.len());
            let more = if more == 0 { String::new() } else { format!(" and {more} more") };
            let message = format!("the cluster differs from Git: {}{more}", fields.join(", "));
            match apply_status {
                Known::Applied => Check::failed(CheckName::Intended, message).hint(Hint::switch("--reconcile")),
                Known::NotTold => Check::waiting(CheckName::Intended, message).hint(Hint::switch("--reconcile")),
            }
        }
    }
}

fn check_without_drift(unsure: &[(String, String)], summary: &str) -> Check {
    match unsure.first() {
        None => Check::passed(CheckName::Intended, format!("the cluster has `spec.backup` as in Git: {summary}")),
        Some((path, reason)) => Check::cannot_tell(
            CheckName::Intended,
            format!("what the controller does with `{path}` is not known: {reason}"),
        ),
    }
}

fn describe_field(missing: &Missing) -> String {
    let by = missing.by.as_ref().map(|by| format!(" ({by})")).unwrap_or_default();
    format!("`{}`{by}", missing.path)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::verify::Outcome;

    fn run_check(missing: &[(&str, Option<&str>)], unsure: &[(&str, &str)], apply_status: Known) -> (Outcome, String) {
        let owned = |text: &&str| (*text).to_owned();
        let missing =
            missing.iter().map(|(path, by)| Missing { path: owned(path), by: by.as_ref().map(owned) }).collect();
        let unsure = unsure.iter().map(|(path, reason)| (owned(path), owned(reason))).collect();
        let check = intended(&Intended::Compared { missing, unsure, summary: "2 storages".to_owned() }, apply_status);
        (check.outcome, check.fact)
    }

    #[test]
    fn drift_fails_after_the_sync_and_is_waited_for_before_it() {
        let missing = [("spec.backup.schedule", Some("kubectl-edit, 2026-11-20")), ("spec.backup.pitr.enabled", None)];
        let message = "the cluster differs from Git: `spec.backup.schedule` (kubectl-edit, 2026-11-20), `spec.backup.pitr.enabled`";
        assert_eq!(run_check(&missing, &[], Known::Applied), (Outcome::Failed, message.to_owned()));
        assert_eq!(run_check(&missing, &[], Known::NotTold), (Outcome::Waiting, message.to_owned()));
        let matching = "the cluster has `spec.backup` as in Git: 2 storages";
        assert_eq!(run_check(&[], &[], Known::NotTold), (Outcome::Passed, matching.to_owned()));
        let unsure = "what the controller does with `spec.backup` is not known: `spec.patches[0]`";
        assert_eq!(
            run_check(&[], &[("spec.backup", "`spec.patches[0]`")], Known::Applied),
            (Outcome::CannotTell, unsure.to_owned())
        );
    }

    #[test]
    fn many_missing_fields_are_counted() {
        let missing = [("a", None), ("b", None), ("c", None), ("d", None), ("e", None), ("f", None)];
        assert_eq!(
            run_check(&missing, &[], Known::Applied).1,
            "the cluster differs from Git: `a`, `b`, `c`, `d` and 2 more"
        );
    }
}
