//! The report of `leeward preview`.
//!
//! It keeps three diffs of each object apart: *intended* (the change in Git), *drift* (manual
//! changes in the cluster) and *effective* (the change that the controller will make). An object
//! that could not be read is reported as unknown.

mod difference;
#[cfg(test)]
mod properties;
mod summary;
#[cfg(test)]
mod tests;
mod text;

pub use summary::PreviewSummary;

use serde::Serialize;

use super::phrases::pluralize;
use super::revision::NamedCommit;
use super::{Report, StyledText, json, next_step};
use crate::model::finding::Finding;
use crate::preview::{ObjectAction, ObjectPreview, RootPreview};
use crate::redact::{self, Redactor};
use crate::suggestion::Hint;

/// The predicted effect of merging `head` into `base`.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct PreviewReport {
    pub base: NamedCommit,
    pub head: NamedCommit,
    /// Where the live objects come from: `context prod-a (https://…)`, `files: live.yaml`.
    #[serde(rename = "live")]
    pub live_source: String,
    /// How many requests the API server answered; `None` if none was sent.
    #[serde(rename = "requests")]
    pub request_count: Option<usize>,
    /// The Kustomize implementation that built both revisions.
    pub builder: String,
    /// The deployed folders that change.
    pub roots: Vec<RootPreview>,
    /// The findings that do not belong to one root.
    pub findings: Vec<Finding>,
    #[serde(flatten, serialize_with = "next_step::serialize")]
    pub next: Option<Hint>,
    /// Whether a root that changes could not be built, and so is not among the roots.
    #[serde(skip)]
    pub is_partial: bool,
}

#[derive(Serialize)]
struct ReportWithSummary<'a> {
    summary: PreviewSummary,
    #[serde(flatten)]
    report: &'a PreviewReport,
}

impl Report for PreviewReport {
    const KIND: &'static str = "Preview";

    fn heading(&self) -> String {
        let refused_count = self
            .roots
            .iter()
            .filter(|root| root.is_build_refused())
            .count();
        if refused_count > 0 {
            return format!(
                "Flux would refuse to build {} after the merge",
                pluralize(refused_count, "folder", "folders")
            );
        }

        self.summary().headline()
    }

    fn styled_text(&self, with_details: bool) -> StyledText {
        text::render(self, with_details).redacted(redact::redact_url_credentials)
    }

    /// Includes the comment markers, because pipelines post this output as a comment.
    fn markdown(&self, max_bytes: usize) -> String {
        self.comments("preview", max_bytes).join("\n")
    }

    fn json(&self) -> String {
        let body = ReportWithSummary {
            summary: self.summary(),
            report: self,
        };
        let body = serde_json::to_value(body).expect("the report has only string keys");
        json::to_document(Self::KIND, &Redactor::default().redact_json(&body))
    }
}

impl PreviewReport {
    pub fn summary(&self) -> PreviewSummary {
        let mut summary = PreviewSummary::from_roots(&self.roots);
        summary.has_differences |= summary::has_warning(&self.findings);
        summary.has_failed_read |= self.is_partial;
        summary
    }
}

/// Returns whether there is nothing to report about an object.
fn is_quiet(object: &ObjectPreview) -> bool {
    object.action == ObjectAction::Unchanged
        && object.error.is_none()
        && [
            &object.intended_changes,
            &object.drift,
            &object.effective_changes,
        ]
        .iter()
        .all(|changes| changes.is_empty())
        && object.unsure_fields.is_empty()
        && object.findings.is_empty()
}

/// Returns whether there is nothing to report about a root.
fn is_quiet_root(root: &RootPreview) -> bool {
    root.read_error.is_none() && root.findings.is_empty() && root.objects.iter().all(is_quiet)
}

/// Returns the objects with something to report, the urgent ones first.
fn notable_objects(root: &RootPreview) -> Vec<&ObjectPreview> {
    let mut objects: Vec<_> = root
        .objects
        .iter()
        .filter(|object| !is_quiet(object))
        .collect();
    objects.sort_by_key(|object| {
        let is_urgent =
            object.action == ObjectAction::Delete || summary::has_warning(&object.findings);
        (!is_urgent, object.action, &object.id)
    });

    objects
}
