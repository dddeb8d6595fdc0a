//! Tells the approver in comments what has happened since a pull request was opened. The approver
//! sees the pull request, and not the output of a scheduled run.

use std::collections::BTreeMap;

use leeward_adapters::forge::comment_name;
use leeward_core::advance::Reason;
use leeward_core::advance::controller::Review;
use leeward_core::model::finding::ids;
use leeward_core::model::incident::Stage;
use leeward_core::report::{
    ProposalStatus, PullRequestStatus, failed_destination_comment, hold_comment, obstacle_comment,
    recovery_comment,
};

use super::run_log::RunLog;
use super::snapshot::Snapshot;
use super::task::Task;

pub(super) const COMMENT_KIND: &str = "hold";

/// A problem with a whole pull request. Each kind has its own comment, because different runs can
/// delete them. Any run can tell that a conflict is gone, but only a run that reads all sites can
/// judge the plan.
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

/// Posts or deletes the comments about the storages. There is one comment per site, because
/// each site may run `advance` in a separate CI job.
pub(super) fn update_comments(snapshot: &Snapshot<'_>, tasks: &[Task<'_>], log: &mut RunLog) {
    // By the number of the pull request, whether it is a failback, and the kubeconfig context.
    let mut pulls: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for task in tasks {
        if task.reason() != Some(Reason::OtherSite)
            && let Some((proposal, pull)) = find_open_pull(task)
        {
            let is_failback = proposal.stage == Stage::Failback;
            let key = (pull.number, is_failback, &task.subject.access.context);
            pulls.entry(key).or_default().push(task);
        }
    }

    for ((number, is_failback, _), members) in pulls {
        if let Some(comment) = describe_storages(snapshot, &members, is_failback) {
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

/// Returns the comment about the storages of `members`, which share a site and a pull request.
/// Returns `None` if no destination fails but a storage was not checked, so that an earlier comment
/// stays.
fn describe_storages(
    snapshot: &Snapshot<'_>,
    members: &[&Task<'_>],
    is_failback: bool,
) -> Option<Comment> {
    let names = |review| -> Vec<String> {
        let tasks = members.iter().filter(|task| task.review == Some(review));
        tasks.map(|task| task.subject.name.clone()).collect()
    };
    let failing = names(Review::DestinationFails);
    if failing.is_empty() && members.iter().any(|task| task.review.is_none()) {
        return None;
    }

    // Name the comment after cluster ids, which differ between sites. The name of the context would
    // not do, because the jobs of different sites may use the same one.
    if is_failback {
        let ids: Vec<String> = members
            .iter()
            .map(|task| task.cluster.id.to_string())
            .collect();
        let name = comment_name(COMMENT_KIND, &ids.join("\n"));
        let text = (!failing.is_empty()).then(|| hold_comment(&name, &failing));
        return Some(Comment { name, text });
    }

    // More clusters can join this pull request, which must not rename the comment. So name it after
    // the site's first cluster, even if that cluster is not a member.
    let context = &members.first()?.subject.access.context;
    let first = snapshot.clusters.iter().find(|cluster| {
        snapshot.access(cluster).context == *context && snapshot.observation(cluster).is_ok()
    })?;
    let name = comment_name(COMMENT_KIND, &first.id.to_string());
    let with_backup = names(Review::StorageHasBackup);
    let responding = names(Review::StorageResponds);

    let text = if failing.is_empty() {
        let has_recovered = !with_backup.is_empty() || !responding.is_empty();
        has_recovered.then(|| recovery_comment(&name, &with_backup, &responding))
    } else {
        Some(failed_destination_comment(&name, &failing))
    };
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
        log.warn(ids::COMMENT_FAILED, &error);
    }
}

/// Returns the proposal of the task's incident, if its pull request was open when this run started.
pub(super) fn find_open_pull<'a>(
    task: &Task<'a>,
) -> Option<(&'a ProposalStatus, &'a PullRequestStatus)> {
    let proposal = task.incident?.proposal.as_ref()?;
    let pull = proposal.pull_request.as_ref()?;
    pull.is_open().then_some((proposal, pull))
}
