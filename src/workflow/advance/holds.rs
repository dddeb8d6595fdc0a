//! Tells the approver in comments what has happened since a pull request was opened. The approver
//! sees the pull request, and not the output of a scheduled run.

use std::collections::BTreeMap;

use super::RunLog;
use super::early_recovery::{StorageState, StorageStates, find_proposed_outage};
use super::snapshot::Snapshot;
use super::task::Task;
use crate::advance::Reason;
use crate::errors::to_failure;
use crate::forge::comment_name;
use crate::lifecycle::Rollout;
use crate::model::finding::{Finding, ids};
use crate::model::incident::Stage;
use crate::report::{
    FindingReport, ProposalStatus, PullRequestStatus, hold_comment, obstacle_comment,
    recovery_comment,
};

const COMMENT_KIND: &str = "hold";

/// A problem with a whole pull request. Each has a comment of its own, because any run can tell that
/// a conflict is gone, but only one that reads all sites can judge the plan.
#[derive(Clone, Copy)]
pub(super) enum Obstacle {
    Conflict,
    Plan,
}

/// The desired state of a comment.
struct Comment {
    name: String,
    /// `None` deletes it.
    text: Option<String>,
}

/// Posts or deletes the comments about the original storage. There is one comment per site, because
/// each site may run `advance` in a separate CI job.
pub(super) fn update_comments(
    snapshot: &Snapshot<'_>,
    tasks: &[Task<'_>],
    storages: &StorageStates,
    log: &mut RunLog,
) {
    // By the number of the pull request and the kubeconfig context.
    let mut failbacks: BTreeMap<_, Vec<_>> = BTreeMap::new();
    let mut rescues: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for (index, task) in tasks.iter().enumerate() {
        if task.reason() != Some(Reason::OtherSite)
            && let Some((proposal, pull)) = find_open_pull(task)
        {
            let key = (pull.number, snapshot.access(task.cluster).context);
            if proposal.stage == Stage::Failback {
                failbacks.entry(key).or_default().push(task);
            } else if find_proposed_outage(task).is_some() {
                rescues
                    .entry(key)
                    .or_default()
                    .push((task, storages.get(&index).copied()));
            }
        }
    }

    for ((number, _), members) in failbacks {
        if let Some(comment) = describe_new_failure(snapshot, &members) {
            write(snapshot, number, comment, log);
        }
    }
    for ((number, _), members) in rescues {
        if let Some(comment) = describe_recovery(snapshot, &members) {
            write(snapshot, number, comment, log);
        }
    }
}

/// Posts the `reason` why a pull request needs a person, or deletes that comment.
pub(super) fn update_obstacle(
    snapshot: &Snapshot<'_>,
    number: u64,
    obstacle: Obstacle,
    reason: Option<&str>,
    log: &mut RunLog,
) {
    let scope = match obstacle {
        Obstacle::Conflict => "conflict",
        Obstacle::Plan => "plan",
    };
    let name = comment_name(COMMENT_KIND, scope);
    let text = reason.map(|reason| obstacle_comment(&name, reason));
    write(snapshot, number, Comment { name, text }, log);
}

/// Returns `None` if the storage was not probed, so that an earlier warning stays.
fn describe_new_failure(snapshot: &Snapshot<'_>, members: &[&Task<'_>]) -> Option<Comment> {
    // Jobs on different sites may use the same name for their context, but not for a cluster.
    let ids: Vec<String> = members
        .iter()
        .map(|task| task.cluster.id.to_string())
        .collect();
    let name = comment_name(COMMENT_KIND, &ids.join("\n"));
    let failing: Vec<String> = members
        .iter()
        .filter(|task| task.reason() == Some(Reason::StorageFailedAgain))
        .map(|task| snapshot.display_name(task.cluster))
        .collect();

    let text = (!failing.is_empty()).then(|| hold_comment(&name, &failing));
    let is_known = text.is_some() || members.iter().copied().all(has_passed_probe);
    is_known.then_some(Comment { name, text })
}

/// Returns `None` if a storage was not checked, so that an earlier comment stays.
fn describe_recovery(
    snapshot: &Snapshot<'_>,
    members: &[(&Task<'_>, Option<StorageState>)],
) -> Option<Comment> {
    let mut with_backup = Vec::new();
    let mut responding = Vec::new();
    for &(task, state) in members {
        match state? {
            StorageState::HasNewBackup => with_backup.push(snapshot.display_name(task.cluster)),
            StorageState::Responds => responding.push(snapshot.display_name(task.cluster)),
            StorageState::Failed => {}
        }
    }

    // More clusters can join this pull request, so the site's first cluster names the comment.
    let context = snapshot.access(members.first()?.0.cluster).context;
    let first = snapshot.clusters.iter().find(|cluster| {
        snapshot.access(cluster).context == context && snapshot.live(cluster).is_ok()
    })?;
    let name = comment_name(COMMENT_KIND, &first.id.to_string());
    let has_recovered = !with_backup.is_empty() || !responding.is_empty();
    let text = has_recovered.then(|| recovery_comment(&name, &with_backup, &responding));
    Some(Comment { name, text })
}

fn write(snapshot: &Snapshot<'_>, number: u64, comment: Comment, log: &mut RunLog) {
    let Some(forge) = snapshot
        .forge
        .as_ref()
        .filter(|_| !snapshot.request.is_dry_run)
    else {
        return;
    };
    let result = match comment.text {
        Some(text) => forge.sync_comments(number, COMMENT_KIND, &[text]).map(drop),
        None => forge.delete_comments(number, &comment.name),
    };

    if let Err(error) = result {
        warn(&error, log);
    }
}

/// Reports that a comment may be missing or out of date.
pub(super) fn warn(error: &anyhow::Error, log: &mut RunLog) {
    let failure = to_failure(error);
    let finding = Finding::warn(ids::COMMENT_FAILED, failure.message).optional_hint(failure.hint);
    let report = FindingReport::new(&finding);
    if !log.findings.contains(&report) {
        log.findings.push(report);
    }
}

/// A cluster whose overlay was edited also awaits approval, but its storage is not probed.
fn has_passed_probe(task: &Task<'_>) -> bool {
    task.reason() == Some(Reason::Approval)
        && (task.incident).is_some_and(|open| matches!(open.rollout, Rollout::Merged(_)))
}

/// Returns the proposal of the task's incident, if its pull request was open when this run started.
pub(super) fn find_open_pull<'a>(
    task: &Task<'a>,
) -> Option<(&'a ProposalStatus, &'a PullRequestStatus)> {
    let proposal = task.incident?.proposal.as_ref()?;
    let pull = proposal.pull_request.as_ref()?;
    pull.is_open().then_some((proposal, pull))
}
