//! The title and the text of a pull request: what changes, what merging does to the live cluster, how to verify, how to go back.

mod follow_up;

pub use follow_up::{ClusterFollowUp, FollowUp};

use super::escape::escaped;
use super::markdown;
use super::{PlanReport, PreviewReport, Report as _};

/// Returns the title: what `propose` commits under.
pub fn pull_title(report: &PlanReport) -> String {
    let clusters = match report.clusters.as_slice() {
        [one] => one.cluster.clone(),
        several => format!("{} clusters", several.len()),
    };
    let to = if report.target.is_empty() { String::new() } else { format!(" to {}", report.target) };
    let action = report.action.word();
    let from = &report.storage;
    escaped(&format!("backup: {action} of {clusters} from {from}{to}, stage {}", report.stage.word()))
}

/// Returns the text in at most `room` bytes. If not all fits, the differences of objects go first.
pub fn pull_body(report: &PlanReport, preview: Option<&PreviewReport>, follow_up: &FollowUp, room: usize) -> String {
    let mut report = report.clone();
    // The base moves by itself: a text that named its commit would change although the plan did not.
    report.base.commit.clear();
    (report.proposal, report.next) = (None, None);
    let preview = preview.map(|preview| {
        let mut preview = preview.clone();
        preview.base.commit.clear();
        preview.requests = None;
        preview
    });
    let text = |report: &PlanReport, with_details: bool| {
        let live = preview.as_ref().map(|preview| format!("\nlive cluster: {}", preview.text(with_details)));
        report.text(with_details) + &live.unwrap_or_default()
    };
    let short = text(&report, false);
    let after = follow_up.to_markdown(&report);
    let room = room.saturating_sub(after.len());
    if short.len() + text(&report, true).len() + markdown::FRAME > room {
        report.clusters.iter_mut().for_each(|cluster| cluster.diff.clear());
    }
    markdown::page(&report.heading(), (&short, &text(&report, true)), room) + &after
}

#[cfg(test)]
mod tests;
