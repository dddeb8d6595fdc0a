//! The object counts of a preview, and the exit code that follows from them.

use serde::Serialize;

use crate::model::finding::{Finding, Level};
use crate::model::live::ErrorReason;
use crate::preview::{ObjectAction, ObjectPreview, RootPreview};
use crate::report::phrases::pluralize;

/// The number of objects for each outcome of a merge.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize)]
pub struct PreviewSummary {
    /// Objects that are created.
    #[serde(rename = "create")]
    pub create_count: usize,
    /// Objects that change.
    #[serde(rename = "change")]
    pub change_count: usize,
    /// Objects that are deleted.
    #[serde(rename = "delete")]
    pub delete_count: usize,
    /// Objects that do not change.
    #[serde(rename = "unchanged")]
    pub unchanged_count: usize,
    /// Objects whose outcome is unknown.
    #[serde(rename = "cannot_tell")]
    pub unknown_count: usize,
    /// Whether merging changes the cluster, or may change an object that could not be read.
    #[serde(rename = "differs")]
    pub has_differences: bool,
    /// Whether a read that was needed failed.
    #[serde(rename = "failed")]
    pub has_failed_read: bool,
}

impl PreviewSummary {
    pub fn from_roots(roots: &[RootPreview]) -> Self {
        let mut summary = Self::default();
        for object in roots.iter().flat_map(|root| &root.objects) {
            let count = match object.action {
                ObjectAction::Create => &mut summary.create_count,
                ObjectAction::Change => &mut summary.change_count,
                ObjectAction::Delete => &mut summary.delete_count,
                ObjectAction::Unchanged => &mut summary.unchanged_count,
                ObjectAction::CannotTell => &mut summary.unknown_count,
            };
            *count += 1;

            // A warning counts as a difference. For example, an apply that the server would refuse
            // changes nothing, but must not be reported as "no difference".
            summary.has_differences |= has_warning(&object.findings);
            summary.has_differences |= match object.action {
                ObjectAction::Unchanged => !object.effective_changes.is_empty(),
                // Secrets are read only on request. One that Git does not change is not a
                // difference.
                ObjectAction::CannotTell if is_skipped_secret(object) => {
                    !object.intended_changes.is_empty()
                }
                _ => true,
            };
        }

        summary.has_differences |= roots.iter().any(|root| has_warning(&root.findings));
        summary.has_failed_read |= roots.iter().any(RootPreview::has_failure);
        summary
    }

    /// Returns the exit code: 4 if a needed read failed, else 1 if something differs, else 0.
    pub fn exit_code(&self) -> u8 {
        match (self.has_failed_read, self.has_differences) {
            (true, _) => 4,
            (false, true) => 1,
            (false, false) => 0,
        }
    }

    /// Returns the predicted effects, as [`describe_counts`] does.
    pub(super) fn describe_effects(&self) -> Option<String> {
        describe_counts(|action| match action {
            ObjectAction::Create => self.create_count,
            ObjectAction::Change => self.change_count,
            ObjectAction::Delete => self.delete_count,
            ObjectAction::Unchanged => self.unchanged_count,
            ObjectAction::CannotTell => self.unknown_count,
        })
    }

    /// Returns, for example, `, 2 unchanged`.
    pub(super) fn describe_others(&self) -> String {
        match (self.unchanged_count, self.unknown_count) {
            (0, 0) => String::new(),
            (unchanged, 0) => format!(", {unchanged} unchanged"),
            (unchanged, unknown) => format!(", {unchanged} unchanged, {unknown} not known"),
        }
    }
}

/// Returns, for example, `changes 1 object, deletes 2 objects`, or `None` if all counts are zero.
pub(super) fn describe_counts(count: impl Fn(ObjectAction) -> usize) -> Option<String> {
    let verbs = [
        (ObjectAction::Change, "changes"),
        (ObjectAction::Create, "creates"),
        (ObjectAction::Delete, "deletes"),
    ];
    let phrases: Vec<String> = (verbs.into_iter())
        .map(|(action, verb)| (count(action), verb))
        .filter(|(count, _)| *count > 0)
        .map(|(count, verb)| format!("{verb} {}", pluralize(count, "object", "objects")))
        .collect();
    (!phrases.is_empty()).then(|| phrases.join(", "))
}

pub(super) fn has_warning(findings: &[Finding]) -> bool {
    findings.iter().any(|finding| finding.level == Level::Warn)
}

/// Returns whether the object is a Secret that leeward was not asked to read.
fn is_skipped_secret(object: &ObjectPreview) -> bool {
    let is_skipped = object
        .error
        .as_ref()
        .is_some_and(|error| error.reason == ErrorReason::NotRequested);
    object.id.is_secret() && is_skipped
}

/// Returns whether the object is a Secret that was not compared and that Git does not change.
pub(super) fn is_untouched_secret(object: &ObjectPreview) -> bool {
    object.action == ObjectAction::CannotTell
        && is_skipped_secret(object)
        && object.intended_changes.is_empty()
}
