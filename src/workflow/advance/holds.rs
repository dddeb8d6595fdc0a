//! Tells the approver of a failback that the original storage has failed again. The approver sees
//! the pull request, and not the output of a scheduled run.

use std::collections::BTreeMap;

use super::RunLog;
use super::snapshot::Snapshot;
use super::task::Task;
use crate::advance::Reason;
use crate::errors::to_failure;
use crate::forge::comment_name;
use crate::lifecycle::Rollout;
use crate::model::finding::{Finding, ids};
use crate::model::incident::Stage;
use crate::report::{FindingReport, hold_comment};

const COMMENT_KIND: &str = "hold";

/// Posts or deletes the warning on each open failback. There is one comment per site, because each
/// site may run `advance` in a separate CI job.
pub(super) fn update_comments(snapshot: &Snapshot<'_>, tasks: &[Task<'_>], log: &mut RunLog) {
    let Some(forge) = (snapshot.forge.as_ref()).filter(|_| !snapshot.request.is_dry_run) else {
        return;
    };

    // By the number of the pull request and the kubeconfig context.
    let mut by_comment: BTreeMap<(u64, String), Vec<&Task<'_>>> = BTreeMap::new();
    for task in (tasks.iter()).filter(|task| task.reason() != Some(Reason::OtherSite)) {
        if let Some(number) = find_open_failback(task) {
            let context = snapshot.access(task.cluster).context.unwrap_or_default();
            by_comment.entry((number, context)).or_default().push(task);
        }
    }

    for ((number, _), members) in by_comment {
        // Jobs on different sites may use the same name for their context, but not for a cluster.
        let ids: Vec<String> = (members.iter().map(|task| task.cluster.id.to_string())).collect();
        let name = comment_name(COMMENT_KIND, &ids.join("\n"));
        let failing: Vec<String> = (members.iter())
            .filter(|task| task.reason() == Some(Reason::StorageFailedAgain))
            .map(|task| snapshot.display_name(task.cluster))
            .collect();

        let result = if !failing.is_empty() {
            let comment = hold_comment(&name, &failing);
            forge
                .sync_comments(number, COMMENT_KIND, &[comment])
                .map(drop)
        } else if members.iter().copied().all(has_passed_probe) {
            forge.delete_comments(number, &name)
        } else {
            // The storage was not probed, so an earlier warning still holds.
            Ok(())
        };

        if let Err(error) = result {
            let failure = to_failure(&error);
            let finding =
                Finding::warn(ids::COMMENT_FAILED, failure.message).optional_hint(failure.hint);
            log.findings.push(FindingReport::new(&finding));
        }
    }
}

/// A cluster whose overlay was edited also awaits approval, but its storage is not probed.
fn has_passed_probe(task: &Task<'_>) -> bool {
    task.reason() == Some(Reason::Approval)
        && (task.incident).is_some_and(|open| matches!(open.rollout, Rollout::Merged(_)))
}

/// Returns the number of the task's pull request, if that is an open failback.
fn find_open_failback(task: &Task<'_>) -> Option<u64> {
    let proposal = task.incident?.proposal.as_ref()?;
    let pull = proposal.pull_request.as_ref()?;
    (proposal.stage == Stage::Failback && pull.is_open()).then_some(pull.number)
}
