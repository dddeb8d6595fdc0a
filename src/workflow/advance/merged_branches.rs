//! Deletes leeward's branches after their merge. A failure here is only a warning.

use std::collections::BTreeSet;

use leeward_adapters::forge::Forge;
use leeward_adapters::git::Remote;
use leeward_core::lifecycle::Rollout;
use leeward_core::model::finding::ids;
use leeward_core::report::{AdvanceStep, StepKind};

use super::run_log::RunLog;
use super::snapshot::Snapshot;
use crate::state::incidents::parse_branch_name;

/// After this many failures, the remaining branches wait for the next run. Each failure may have
/// taken a timeout.
const MAX_FAILURES: usize = 4;

pub(super) fn delete_all(snapshot: &Snapshot<'_>, remote: &Remote<'_>, log: &mut RunLog) {
    // Delete nothing if an incident was not read. It may have been reverted, and its branch would
    // then have to stay.
    let may_delete = !snapshot.request.is_dry_run && !snapshot.is_incomplete;
    let Some(forge) = snapshot.forge.as_ref().filter(|_| may_delete) else {
        return;
    };
    let branches = match list_candidates(snapshot) {
        Ok(branches) => branches,
        Err(error) => return log.warn(ids::BRANCH_NOT_DELETED, &error),
    };

    let mut failure_count = 0;
    for branch in branches {
        match delete_if_merged(snapshot, remote, forge, &branch) {
            Ok(false) => {}
            Ok(true) => log.steps.push(AdvanceStep {
                kind: StepKind::BranchDeletion,
                message: format!("Deleted the merged branch {branch}."),
                clusters: Vec::new(),
            }),
            Err(error) => {
                log.warn(ids::BRANCH_NOT_DELETED, &error);
                failure_count += 1;
                if failure_count == MAX_FAILURES {
                    break;
                }
            }
        }
    }
}

/// Returns leeward's branches, except those of reverted incidents. Such a branch is the evidence of
/// the revert once the revert commit has left the recent history. It keeps `advance` from proposing
/// the change again.
fn list_candidates(snapshot: &Snapshot<'_>) -> anyhow::Result<Vec<String>> {
    let incidents = snapshot.incidents.values().flatten();
    let reverted: BTreeSet<&str> = incidents
        .filter(|open| open.rollout == Rollout::Reverted)
        .map(|open| open.incident.id.as_str())
        .collect();
    let is_candidate = |branch: &String| {
        *branch != snapshot.base_branch
            && parse_branch_name(branch).is_some_and(|(id, _)| !reverted.contains(id.as_str()))
    };

    let branches = snapshot.repository.leeward_branches()?;
    let names = branches.into_iter().map(|(name, _)| name);
    Ok(names.filter(is_candidate).collect())
}

/// Returns whether the branch was deleted.
fn delete_if_merged(
    snapshot: &Snapshot<'_>,
    remote: &Remote<'_>,
    forge: &Forge,
    branch: &str,
) -> anyhow::Result<bool> {
    let Some(tip) = remote.published_tip(branch)? else {
        return Ok(false);
    };
    // Keep a merged branch that has an open pull request. The same commit can be under review
    // again, after a revert or for another base.
    if !snapshot
        .repository
        .is_fully_merged(&tip, &snapshot.base.commit)?
        || forge.find_open_pull(branch)?.is_some()
    {
        return Ok(false);
    }
    remote.delete_branch_at(branch, &tip)
}
