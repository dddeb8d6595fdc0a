//! The title and the body of the pull request for a plan.

mod follow_up;

pub use follow_up::{ClusterFollowUp, FollowUp};

use super::escape::escaped;
use super::markdown;
use super::{PlanReport, PreviewReport, Report as _};
use crate::model::incident::{Action, Stage};

/// Returns the title of the pull request.
pub fn pull_title(report: &PlanReport) -> String {
    let clusters = match report.clusters.as_slice() {
        [only] => only.cluster.clone(),
        several => format!("{} clusters", several.len()),
    };
    let to = if report.target.is_empty() {
        String::new()
    } else {
        format!(" to {}", report.target)
    };
    let action = report.action.as_str();
    let from = &report.storage;
    let undo = if report.stage == Stage::Failback {
        "undo the "
    } else {
        ""
    };

    if report.action == Action::Repair {
        return escaped(&format!(
            "backup: {undo}repair of {} for {clusters}, stage {}",
            report.describe_repair(),
            report.stage.as_str()
        ));
    }

    escaped(&format!(
        "backup: {undo}{action} of {clusters} from {from}{to}, stage {}",
        report.stage.as_str()
    ))
}

/// Returns the body in at most `max_bytes`. If it is too long, the diffs of the objects are dropped
/// first.
pub fn pull_body(
    report: &PlanReport,
    preview: Option<&PreviewReport>,
    follow_up: &FollowUp,
    max_bytes: usize,
) -> String {
    let mut report = report.clone();
    // Leave out values that change between runs, so that a rerun does not edit the pull request.
    report.base.commit.clear();
    report.proposal = None;
    report.next = None;
    let preview = preview.map(|preview| {
        let mut preview = preview.clone();
        preview.base.commit.clear();
        preview.request_count = None;
        preview
    });

    let render = |report: &PlanReport, with_details: bool| {
        let live = preview
            .as_ref()
            .map(|preview| format!("\nlive cluster: {}", preview.text(with_details)));
        report.text(with_details) + &live.unwrap_or_default()
    };
    let short = render(&report, false);
    let closing_sections = follow_up.to_markdown(&report);
    let max_bytes = max_bytes.saturating_sub(closing_sections.len());

    if short.len() + render(&report, true).len() + markdown::MARKUP_BYTES > max_bytes {
        report
            .clusters
            .iter_mut()
            .for_each(|cluster| cluster.diff.clear());
    }

    markdown::page(&report.heading(), &short, &render(&report, true), max_bytes) + &closing_sections
}

#[cfg(test)]
mod tests;
