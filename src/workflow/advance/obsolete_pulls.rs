//! Closes the failovers that are no longer needed, unless a person has reviewed or edited them.

use leeward_adapters::forge::Marker;
use leeward_adapters::git::Remote;
use leeward_core::model::finding::ids;
use leeward_core::report::{AdvanceStep, StepKind};

use super::holds;
use super::outcome::Outcome;
use super::run_log::RunLog;
use super::snapshot::Snapshot;
use super::task::Task;
use crate::state::incidents::parse_branch_name;

const REASON: &str = "the storage works again, and each cluster has a new backup";

/// Each of `groups` has the indices of the tasks of one pull request.
pub(super) fn close_all(
    snapshot: &Snapshot<'_>,
    remote: &Remote<'_>,
    groups: &[Vec<usize>],
    tasks: &mut [Task<'_>],
    log: &mut RunLog,
) {
    for members in groups {
        let (proposal, pull) = holds::find_open_pull(&tasks[members[0]]).expect("it is open");
        match close(snapshot, remote, &proposal.branch, log) {
            Ok(true) => {}
            Ok(false) => continue,
            Err(error) => {
                log.warn(ids::PULL_REQUEST_STALE, &error);
                continue;
            }
        }

        let verb = if snapshot.request.is_dry_run {
            "Would close"
        } else {
            "Closed"
        };
        log.steps.push(AdvanceStep {
            kind: StepKind::PullRequest,
            message: format!("{verb} {}, because {REASON}.", pull.url),
            clusters: members
                .iter()
                .map(|&index| tasks[index].cluster.id.to_string())
                .collect(),
        });
        for &index in members {
            tasks[index].incident = None;
            tasks[index].record_proposal(Outcome::ClosedAsObsolete, None);
        }
    }
}

/// Returns false if the pull request stays open for a person to decide.
fn close(
    snapshot: &Snapshot<'_>,
    remote: &Remote<'_>,
    branch: &str,
    log: &mut RunLog,
) -> anyhow::Result<bool> {
    let (Some(forge), Some((incident, stage)), Some(tip)) = (
        &snapshot.forge,
        parse_branch_name(branch),
        remote.published_tip(branch)?,
    ) else {
        return Ok(false);
    };
    let Snapshot {
        repository, base, ..
    } = snapshot;
    if !repository.has_only_own_commits(branch, &tip, &base.commit)? {
        return Ok(false);
    }
    let marker = Marker::new(&incident, stage);
    let Some(pull) = forge.find_untouched(branch, &snapshot.base_branch, &marker)? else {
        return Ok(false);
    };
    if snapshot.request.is_dry_run {
        return Ok(true);
    }

    let note = format!(
        "> [!NOTE]\n> **leeward has closed this pull request,** because {REASON}. It opens another one if the storage fails again."
    );
    forge.close_as_obsolete(&pull, &note)?;
    if let Err(error) = forge.delete_comments(pull.number, holds::COMMENT_KIND) {
        log.warn(ids::COMMENT_FAILED, &error);
    }
    if let Err(error) = remote.delete_branch_at(branch, &tip) {
        log.warn(ids::BRANCH_NOT_DELETED, &error);
    }
    Ok(true)
}
