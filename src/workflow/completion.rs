//! Lists the names in a repository's default branch that a shell can offer as values of flags.

use std::collections::BTreeSet;

use leeward_core::model::cluster::Cluster;

use crate::state::Deployment;
use crate::state::incidents::incident_id_of;

/// Returns the short name of each database cluster, or its full id if the short name is ambiguous.
pub(crate) fn cluster_names(base: &Deployment) -> anyhow::Result<BTreeSet<String>> {
    let clusters = load_clusters(base)?;

    let mut names = BTreeSet::new();
    for cluster in &clusters {
        let short_name = cluster.id.namespaced_name();
        let is_unique = clusters
            .iter()
            .filter(|other| other.id.namespaced_name() == short_name)
            .count()
            == 1;

        names.insert(if is_unique {
            short_name
        } else {
            cluster.id.to_string()
        });
    }

    Ok(names)
}

pub(crate) fn storage_names(base: &Deployment) -> anyhow::Result<BTreeSet<String>> {
    let clusters = load_clusters(base)?;
    Ok(clusters
        .iter()
        .flat_map(|cluster| cluster.backup.storages.keys().cloned())
        .collect())
}

/// Returns the targets that `leeward.yaml` defines.
pub(crate) fn target_names(base: &Deployment) -> anyhow::Result<BTreeSet<String>> {
    let config = base.config()?;
    let cluster_targets = config
        .clusters
        .values()
        .flat_map(|entry| entry.targets.keys());
    Ok(config
        .targets
        .keys()
        .chain(cluster_targets)
        .cloned()
        .collect())
}

/// Returns the merged incidents, and those that have a branch `leeward/INCIDENT/STAGE`.
pub(crate) fn incident_ids(base: &Deployment) -> anyhow::Result<BTreeSet<String>> {
    let branches = base.repository()?.leeward_branches()?;
    let proposed_ids = branches
        .iter()
        .filter_map(|(branch, _tip)| incident_id_of(branch).map(str::to_owned));

    let merged_files = base.incident_files()?;
    Ok(merged_files
        .iter()
        .filter_map(|file| Some(file.parse().ok()?.id))
        .chain(proposed_ids)
        .collect())
}

/// Skips the roots that do not build.
fn load_clusters(base: &Deployment) -> anyhow::Result<Vec<Cluster>> {
    Ok(base
        .clusters_by_root()?
        .filter_map(|(_, clusters)| clusters.ok())
        .flatten()
        .collect())
}
