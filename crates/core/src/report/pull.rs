//! The title and the text of a pull request: what changes, what merging does to the live cluster, how to verify, how to go back.

use super::escape::escaped;
use super::markdown;
use super::{PlanReport, PreviewReport, Report as _};

/// The commands that follow a pull request.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Ways {
    /// The command for the next stage, after a backup succeeded; `None` if this stage is the last.
    pub resume: Option<String>,
    /// The command that prints the whole plan again.
    pub whole: String,
}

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
pub fn pull_body(report: &PlanReport, preview: Option<&PreviewReport>, ways: &Ways, room: usize) -> String {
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
    let after = after(&report, ways);
    let room = room.saturating_sub(after.len());
    if short.len() + text(&report, true).len() + markdown::FRAME > room {
        report.clusters.iter_mut().for_each(|cluster| cluster.diff.clear());
    }
    markdown::page(&report.heading(), (&short, &text(&report, true)), room) + &after
}

/// Returns how to verify and how to go back.
fn after(report: &PlanReport, ways: &Ways) -> String {
    let resume = ways.resume.as_ref().map(|command| {
        format!("3. Point-in-time recovery stays off until then. The next stage turns it on again:\n{}", code(command))
    });
    format!(
        "\nPrint the whole plan:\n{}\n\
         ### How to verify\n\n\
         1. The controller applied the merge commit, and the cluster's `status.state` is `ready`.\n\
         2. A backup on the new storage succeeded: `kubectl get pxc-backup -A` shows one that started after the merge as \
         `Succeeded`.\n{}\n\
         ### How to go back\n\n\
         Revert the merge of this pull request. Backups that were made since then stay where they are. Keep the storages \
         and Secrets that their Backup objects name. Incident `{}` is then no longer in Git.\n",
        code(&ways.whole),
        resume.unwrap_or_default(),
        report.incident
    )
}

/// Returns a command in a fence.
fn code(command: &str) -> String {
    format!("\n{}", markdown::fenced("sh", &escaped(command)))
}

#[cfg(test)]
mod tests;
