//! The body of the pull request for a plan.
//!
//! The first screen has what the approver decides on, and its size does not depend on the number of
//! clusters. The rest is in collapsed sections. Nothing in the body depends on the time or the
//! machine of the run, so a repeated run does not edit the pull request.

mod cluster_view;
mod destinations;
mod diff;
pub(super) mod document;
mod evidence;
mod findings;
mod follow_up;
mod hold;
pub(super) mod inline;
mod new_plan;
mod reason;

use std::collections::BTreeMap;

use cluster_view::ClusterView;
pub(super) use cluster_view::name_clusters;
use document::Document;
pub use evidence::SavedEvidence;
use findings::SortedFindings;
pub(super) use findings::describe_hint;
pub use follow_up::FollowUp;
pub use hold::{
    failed_destination_comment, hold_comment, obstacle_comment, recovery_comment, reminder_comment,
};
use inline::{code, prose};
pub use new_plan::new_plan_comment;

use super::{BuildProof, PlanReport, PreviewReport};
use crate::plan::is_obstacle;
use crate::preview::ObjectAction;
use crate::redact;

/// The input for the body of a pull request.
pub struct PullRequestBody<'a> {
    pub report: &'a PlanReport,
    pub preview: Option<&'a PreviewReport>,
    /// The `--context` of this run, which applies to clusters without one in `leeward.yaml`.
    pub context: Option<&'a str>,
    pub follow_up: &'a FollowUp,
}

impl PullRequestBody<'_> {
    /// Returns the Markdown in at most `max_bytes`. The collapsed sections are shortened to fit.
    pub fn render(&self, max_bytes: usize) -> String {
        let report = self.report;
        let clusters = self.view_clusters();
        let findings = SortedFindings::new(report, &clusters);
        let diffs = diff::Diffs::new(&clusters);

        let mut document = Document::new(max_bytes);
        let mut opening = [reason::explain(report), findings.alert()];
        let mut all_findings = report.clusters.iter().flat_map(|cluster| &cluster.findings);
        if all_findings.any(is_obstacle) {
            opening.reverse();
        }
        for part in &opening {
            document.push(part);
        }
        document.push(&findings.assumptions());
        document.push(&destinations::summary_table(&clusters));
        document.push(&diffs.first_screen());
        document.push(&self.list_checks(&clusters));
        document.push(&follow_up::describe_next_steps(report));
        document.push(&findings.consequences());
        document.push(&follow_up::describe_undo(report));

        findings.fold_other_warnings(&mut document);
        self.follow_up.fold_commands(report, &mut document);
        findings.fold_notes(self.describe_evidence(), &mut document);
        destinations::fold_full_table(&clusters, &mut document);
        diffs.fold(&mut document);
        document.finish()
    }

    fn view_clusters(&self) -> Vec<ClusterView<'_>> {
        let clusters = &self.report.clusters;
        let objects = match self.preview {
            Some(preview) => self.report.find_live_objects(preview),
            None => vec![None; clusters.len()],
        };
        let mut name_counts = BTreeMap::new();
        for cluster in clusters {
            let outcome = &cluster.outcome;
            let key = (&outcome.context, outcome.id.namespaced_name());
            *name_counts.entry(key).or_insert(0_usize) += 1;
        }

        let mut views = Vec::new();
        for (report, object) in clusters.iter().zip(objects) {
            let live = object.filter(|object| {
                matches!(
                    object.action,
                    ObjectAction::Change | ObjectAction::Unchanged
                )
            });
            let configured = &report.outcome.context;
            let short_name = report.outcome.id.namespaced_name();
            let is_unique =
                configured.is_some() && name_counts[&(configured, short_name.clone())] == 1;

            views.push(ClusterView {
                report,
                live,
                // Fall back to `--context` only for a cluster that was found in that context.
                context: (configured.as_deref()).or(self.context.filter(|_| live.is_some())),
                name: if is_unique && report.outcome.unnamed.is_none() {
                    short_name
                } else {
                    report.display_name().to_owned()
                },
            });
        }
        views
    }

    /// Returns the paragraphs "Checked" and "Not checked".
    fn list_checks(&self, clusters: &[ClusterView]) -> String {
        let report = self.report;
        let mut passed = Vec::new();
        let mut skipped = Vec::new();
        if let BuildProof::Holds { unbuilt, .. } = report.proof {
            passed.push("the result builds, and nothing else changes in Git".to_owned());
            if unbuilt > 0 {
                skipped.push("other folders that read these files and do not build".to_owned());
            }
        }

        let names = |is_live: bool| -> Vec<&str> {
            (clusters.iter())
                .filter(|cluster| cluster.live.is_some() == is_live)
                .map(|cluster| cluster.report.cluster.as_str())
                .collect()
        };
        let compared = names(true);
        let is_from_files = (self.preview).is_some_and(|preview| preview.request_count.is_none());
        if !compared.is_empty() && is_from_files {
            passed.push(report.qualify("what the merge changes in the saved objects", &compared));
            skipped.push("changes in the cluster since they were saved".to_owned());
        } else if !compared.is_empty() {
            passed.push(report.qualify("what the merge changes in the live cluster", &compared));
        }
        let not_compared = names(false);
        if !not_compared.is_empty() {
            skipped.push(report.qualify("manual changes in the live cluster", &not_compared));
        }

        passed.extend(report.passed_checks());
        skipped.extend(report.skipped_checks());
        [("Checked", passed), ("Not checked", skipped)]
            .into_iter()
            .filter(|(_, phrases)| !phrases.is_empty())
            .map(|(label, phrases)| {
                let phrases: Vec<String> = phrases.iter().map(|phrase| prose(phrase)).collect();
                format!("**{label}:** {}.", phrases.join("; "))
            })
            .collect::<Vec<_>>()
            .join("\n\n")
    }

    /// Returns list items that say what the plan rests on.
    fn describe_evidence(&self) -> Vec<String> {
        let report = self.report;
        let mut items = vec![format!(
            "- Incident {}, action {}, stage {}. Planned on {}, built by {}.",
            code(&report.incident),
            code(report.action.as_str()),
            code(report.stage.as_str()),
            code(&report.base.name),
            prose(&report.builder)
        )];
        items.extend(reason::list_evidence(report));
        items.extend(self.preview.map(|preview| {
            let source = redact::redact_url_credentials(&preview.live_source);
            format!("- Live objects: {}", prose(&source))
        }));
        items
    }
}

#[cfg(test)]
mod tests;
