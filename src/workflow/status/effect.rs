//! Compares incident records with the clusters that the base branch builds. The files alone do not
//! show whether a merged overlay (an incident's patch) is overridden or left out, or whether
//! removing it broke the backups.

use std::collections::BTreeSet;

use leeward_core::model::cluster::ClusterId;
use leeward_core::model::finding::Finding;
use leeward_core::model::incident::{IncidentCluster, Stage};
use leeward_core::report::IncidentGitState;
use leeward_core::verify::{self, HarmfulRevert};

use super::incident_clusters::IncidentClusters;
use crate::state::incidents::{IncidentRecord, IncidentsByCluster};

/// Marks the merged incidents whose overlay has no effect, whose cluster is gone, or whose root
/// does not build.
pub(super) fn mark_ineffective(records: &mut [IncidentRecord], roots: &IncidentClusters) {
    for record in records.iter_mut().filter(|record| record.is_active()) {
        let Some(incident) = &record.incident else {
            continue;
        };
        let root = &incident.cluster.root;

        let (state, detail) = if let Some(cluster) = roots.cluster(incident) {
            let Some(reason) = verify::find_missing_change(incident, &cluster.backup) else {
                continue;
            };
            (IncidentGitState::WithoutEffect, format!("but {reason}"))
        } else if roots.clusters.contains_key(root) {
            (
                IncidentGitState::ClusterGone,
                format!("`{root}` no longer has this cluster"),
            )
        } else {
            (
                IncidentGitState::EffectUnknown,
                format!("cannot tell whether it is in effect: `{root}` does not build"),
            )
        };

        record.state = state;
        record.append_to_message(&detail);
    }
}

/// Warns about each overlay whose cluster is gone, but whose change another cluster of the root has.
/// The cluster was then renamed or got another namespace. [`mark_ineffective`] has to run first.
pub(super) fn warn_renamed_clusters(
    records: &[IncidentRecord],
    merged: &IncidentsByCluster,
    roots: &IncidentClusters,
) -> Vec<Finding> {
    let merged: Vec<_> = merged.iter().collect();
    let warn = |record: &IncidentRecord| {
        let incident = record.incident.as_ref()?;
        let clusters = roots.clusters.get(&incident.cluster.root)?;
        verify::check_renamed_cluster(incident, &record.incident_file(), clusters, &merged)
    };

    let is_gone = |record: &&IncidentRecord| record.state == IncidentGitState::ClusterGone;
    records.iter().filter(is_gone).filter_map(warn).collect()
}

/// Drops the removed incidents of clusters that have failed back to their original storage. A
/// failback removes later incidents on purpose, so these must not be reported as reverts.
pub(super) fn drop_ended_by_failback(records: &mut Vec<IncidentRecord>) {
    let failed_back: BTreeSet<ClusterId> = records
        .iter()
        .filter(|record| record.is_active())
        .filter_map(|record| record.incident.as_ref())
        .filter(|incident| incident.stage == Stage::Failback)
        .map(|incident| incident.cluster.id())
        .collect();

    let has_failed_back = |cluster: &IncidentCluster| {
        IncidentCluster::matching_ids(&cluster.id())
            .iter()
            .any(|id| failed_back.contains(id))
    };
    let was_ended_by_failback = |record: &IncidentRecord| {
        record.state == IncidentGitState::Removed
            && record
                .incident
                .as_ref()
                .is_some_and(|incident| has_failed_back(&incident.cluster))
    };
    records.retain(|record| !was_ended_by_failback(record));
}

/// Returns a warning for each revert that broke the backups, and clears `before_revert` for the
/// other reverts.
pub(super) fn warn_and_mark_harmful_reverts(
    records: &mut [IncidentRecord],
    roots: &IncidentClusters,
) -> Vec<Finding> {
    let mut harmful_reverts = Vec::new();

    for record in records {
        // `take` clears the field. It is put back below only if the revert did harm.
        let Some(incident) = record.before_revert.take() else {
            continue;
        };
        let Some(cluster) = roots.cluster(&incident) else {
            continue;
        };

        let keeps_earlier_stage = record.state != IncidentGitState::Removed;
        let Some(harm) =
            verify::describe_revert_effects(&incident, &cluster.backup, keeps_earlier_stage)
        else {
            continue;
        };

        let cluster_name = roots.cluster_display_name(&incident);
        let incident = record.before_revert.insert(incident);
        harmful_reverts.push(HarmfulRevert {
            incident,
            keeps_earlier_stage,
            cluster: cluster_name,
            harm,
        });
    }

    // The report already has a next command for each incident, so the warnings need no hints.
    verify::revert_warnings(&harmful_reverts)
        .into_iter()
        .map(|finding| Finding {
            hint: None,
            ..finding
        })
        .collect()
}

/// Returns whether an incident was removed without breaking its cluster, or the cluster is gone too.
/// [`warn_and_mark_harmful_reverts`] has to run first.
pub(super) fn was_removed_safely(record: &IncidentRecord, roots: &IncidentClusters) -> bool {
    record.state == IncidentGitState::Removed
        && !record.is_harmful_revert()
        && roots.clusters.contains_key(record.root())
}
