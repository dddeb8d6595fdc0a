//! Reads the earlier backup settings in Git, which a live cluster may still have during a rollout.

use std::collections::BTreeMap;

use leeward_adapters::git::Commit;
use leeward_core::advance::MAX_ROLLOUT_TIME;
use leeward_core::model::backup::BackupSpec;
use leeward_core::model::cluster::{Cluster, ClusterId};

use super::snapshot::Snapshot;

/// The most commits that are built to find a change that was reverted.
const MAX_RECENT_COMMITS: usize = 10;

type Specs = BTreeMap<ClusterId, BackupSpec>;

/// Returns the backup settings at the newest commit of the base that every controller should have
/// applied by now. If one of `clusters` was changed after that commit and then reverted, returns
/// the settings that it had in between.
pub(super) fn read_settled_specs(
    snapshot: &Snapshot<'_>,
    clusters: &[&Cluster],
) -> anyhow::Result<Specs> {
    let repository = snapshot.repository;
    let mut commit = snapshot.base.commit.clone();
    let mut recent = Vec::new();
    while snapshot
        .now
        .duration_since(repository.commit_time(&commit)?)
        <= MAX_ROLLOUT_TIME
    {
        let Some(previous) = repository.previous_commit(&commit)? else {
            return Ok(Specs::new());
        };
        recent.push(commit);
        commit = previous;
    }

    let mut specs = build_specs(snapshot, &commit)?;
    let mut unchanged = clusters.to_vec();
    for commit in recent.iter().skip(1).take(MAX_RECENT_COMMITS) {
        unchanged.retain(|cluster| specs.get(&cluster.id) == Some(&cluster.backup));
        if unchanged.is_empty() {
            break;
        }
        let mut between = build_specs(snapshot, commit)?;
        specs.extend(
            unchanged
                .iter()
                .filter_map(|cluster| between.remove_entry(&cluster.id)),
        );
    }
    Ok(specs)
}

fn build_specs(snapshot: &Snapshot<'_>, commit: &Commit) -> anyhow::Result<Specs> {
    let earlier = snapshot.workspace.with_base(&commit.id);
    let clusters = earlier.base()?.clusters()?.clusters.iter();
    Ok(clusters
        .map(|cluster| (cluster.id.clone(), cluster.backup.clone()))
        .collect())
}
