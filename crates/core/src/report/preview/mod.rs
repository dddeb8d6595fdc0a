//! The report of `leeward preview`.
//!
//! It keeps three diffs of each object apart: *intended* (the change in Git), *drift* (manual
//! changes in the cluster) and *effective* (the change that the controller will make). An object
//! that could not be read is reported as unknown.
//!
//! This file has the data, and `formats` assembles the output from the other files.

mod comment;
mod difference;
mod edits;
mod formats;
mod heading;
mod overview;
mod problems;
#[cfg(test)]
mod properties;
mod restores;
mod sections;
mod summary;
#[cfg(test)]
mod tests;
mod text;

use serde::Serialize;

use super::next_step;
use super::revision::NamedCommit;
use crate::model::finding::{Finding, ids};
use crate::model::object::PXC_KIND;
use crate::preview::{BackupEffect, ObjectAction, ObjectPreview, RootPreview};
use crate::suggestion::Hint;
pub use summary::PreviewSummary;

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

impl PreviewReport {
    pub fn summary(&self) -> PreviewSummary {
        let mut summary = PreviewSummary::from_roots(&self.roots);
        summary.has_differences |= summary::has_warning(&self.findings);
        summary.has_failed_read |= self.is_partial;
        summary
    }

    /// Describes what the warnings mean for backups and data, if any is about them.
    pub fn describe_risk(&self) -> Option<String> {
        let effects = self.backup_effects().into_iter();
        let effects: Vec<&str> = effects.map(BackupEffect::describe).collect();
        (!effects.is_empty()).then(|| effects.join("; "))
    }

    fn is_git_only(&self) -> bool {
        !self.roots.is_empty() && self.roots.iter().all(|root| root.is_git_only)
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

    /// Returns `[ROOT:][NAMESPACE/]NAME`, with the root unless there is only one on a known site, and
    /// with the owner if several deploy that root.
    fn object_name(&self, root: &RootPreview, object: &ObjectPreview) -> String {
        let id = &object.id;
        let name = match &id.namespace {
            Some(namespace) => format!("{namespace}/{}", id.name),
            None => id.name.clone(),
        };
        if self.roots.len() == 1 && !root.is_git_only {
            return name;
        }

        let mut findings = root.findings.iter();
        match findings.find(|finding| finding.id == ids::ROOT_SHARED) {
            Some(owner) => format!("{}:{name} ({})", root.path, owner.message),
            None => format!("{}:{name}", root.path),
        }
    }
}

/// Returns the objects of a root that the short output shows, each with its name.
fn listed_objects<'a>(
    report: &PreviewReport,
    root: &'a RootPreview,
) -> Vec<(String, &'a ObjectPreview)> {
    (notable_objects(root).into_iter())
        .filter(|object| !summary::is_untouched_secret(object) || !object.findings.is_empty())
        .map(|object| (report.object_name(root, object), object))
        .collect()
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
