//! The report of `leeward preview`.
//!
//! It keeps three diffs of each object apart: *intended* (the change in Git), *drift* (manual
//! changes in the cluster) and *effective* (the change that the controller will make). An object
//! that could not be read is reported as unknown.

mod difference;
mod edits;
mod overview;
#[cfg(test)]
mod properties;
mod restores;
mod sections;
mod summary;
#[cfg(test)]
mod tests;
mod text;

pub use summary::PreviewSummary;

use std::collections::BTreeSet;

use serde::Serialize;

use super::comment::Comment;
use super::phrases::{abbreviate_list, pluralize};
use super::revision::NamedCommit;
use super::{Report, StyledText, json, next_step};
use crate::model::finding::{Finding, ids};
use crate::model::object::PXC_KIND;
use crate::preview::{ObjectAction, ObjectPreview, RootPreview};
use crate::redact::Redactor;
use crate::suggestion::Hint;
use overview::Notation;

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
    /// The number of roots that do not build in `head`.
    #[serde(skip)]
    pub broken_root_count: usize,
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
        self.special_heading().unwrap_or_else(|| {
            let mut summary = self.summary();
            summary.unknown_count -= self.untouched_secret_count();
            summary.headline()
        })
    }

    fn subject(&self) -> Option<String> {
        let clusters: Vec<String> = self
            .clusters()
            .map(|(root, object)| self.object_name(root, object))
            .collect();
        let contexts: BTreeSet<&String> = self
            .roots
            .iter()
            .filter_map(|root| root.context.as_ref())
            .collect();
        let site = match Vec::from_iter(contexts).as_slice() {
            [] => self.live_source.clone(),
            [only] => format!("context {only}"),
            several => format!("contexts {}", abbreviate_list(several)),
        };

        Some(match clusters.len() {
            0 => site,
            1..=3 => format!("{}; {site}", clusters.join(", ")),
            count => format!("{count} clusters; {site}"),
        })
        .filter(|subject| !subject.is_empty())
    }

    fn styled_text(&self, with_details: bool) -> StyledText {
        if with_details {
            text::render(self)
        } else {
            overview::render(self, Notation::Arrow)
        }
    }

    fn comments(&self, command: &str, max_bytes: usize) -> Vec<String> {
        let comment = Comment {
            heading: self.heading(),
            subject: self.subject(),
            language: "diff",
            short: overview::render(self, Notation::Diff).to_string(),
            details: self.text(true),
        };
        comment.to_parts(command, max_bytes)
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

    /// Returns the heading if the numbers of predicted changes would mislead.
    fn special_heading(&self) -> Option<String> {
        self.build_failure_heading()
            .or_else(|| restores::heading(self))
            .or_else(|| self.git_only_heading())
    }

    fn git_only_heading(&self) -> Option<String> {
        if self.roots.is_empty() || !self.roots.iter().all(|root| root.is_git_only) {
            return None;
        }

        let changes = match self.roots.iter().map(|root| root.objects.len()).sum() {
            0 => "no object".to_owned(),
            count => pluralize(count, "object", "objects"),
        };
        Some(format!("Git changes {changes}; the cluster was not read"))
    }

    /// Returns the heading if the result of the merge cannot be built.
    fn build_failure_heading(&self) -> Option<String> {
        let folders = |count: usize| pluralize(count, "folder", "folders");
        if self.broken_root_count > 0 {
            let folders = folders(self.broken_root_count);
            return Some(format!(
                "Does not build: {folders} would fail after the merge"
            ));
        }

        let refused_count = self
            .roots
            .iter()
            .filter(|root| root.is_build_refused())
            .count();
        (refused_count > 0).then(|| {
            format!(
                "Flux would refuse to build {} after the merge",
                folders(refused_count)
            )
        })
    }

    fn untouched_secret_count(&self) -> usize {
        let objects = self.roots.iter().flat_map(|root| &root.objects);
        objects
            .filter(|object| summary::is_untouched_secret(object))
            .count()
    }

    /// Returns the database clusters of all roots.
    fn clusters(&self) -> impl Iterator<Item = (&RootPreview, &ObjectPreview)> {
        self.roots
            .iter()
            .flat_map(|root| root.objects.iter().map(move |object| (root, object)))
            .filter(|(_, object)| object.id.kind == PXC_KIND)
    }

    /// Returns `[ROOT:][NAMESPACE/]NAME`, with the root if there are several, and with the owner if
    /// several deploy that root.
    fn object_name(&self, root: &RootPreview, object: &ObjectPreview) -> String {
        let id = &object.id;
        let name = match &id.namespace {
            Some(namespace) => format!("{namespace}/{}", id.name),
            None => id.name.clone(),
        };
        if self.roots.len() == 1 {
            return name;
        }

        let mut findings = root.findings.iter();
        match findings.find(|finding| finding.id == ids::ROOT_SHARED) {
            Some(owner) => format!("{}:{name} ({})", root.path, owner.message),
            None => format!("{}:{name}", root.path),
        }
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
