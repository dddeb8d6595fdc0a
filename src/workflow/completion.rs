//! Lists the names in a repository's default branch that a shell can offer as values of flags.

use std::collections::BTreeSet;

use super::incidents::incident_id_of;
use super::recovery::read_committed_config;
use super::roots::load_root_clusters;
use crate::builder::{Builder, BuilderChoice};
use crate::discovery;
use crate::git::{Repository, Tree};
use crate::model::cluster::Cluster;

/// Returns the short name of each database cluster, or its full id if the short name is ambiguous.
pub(crate) fn cluster_names(repository: &Repository) -> anyhow::Result<BTreeSet<String>> {
    let clusters = load_clusters(repository)?;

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

pub(crate) fn storage_names(repository: &Repository) -> anyhow::Result<BTreeSet<String>> {
    let clusters = load_clusters(repository)?;
    Ok(clusters
        .iter()
        .flat_map(|cluster| cluster.backup.storages.keys().cloned())
        .collect())
}

/// Returns the targets that `leeward.yaml` defines.
pub(crate) fn target_names(repository: &Repository) -> anyhow::Result<BTreeSet<String>> {
    let config = read_committed_config(&default_tree(repository)?)?.unwrap_or_default();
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
pub(crate) fn incident_ids(repository: &Repository) -> anyhow::Result<BTreeSet<String>> {
    let branches = repository.leeward_branches()?;
    let proposed_ids = branches
        .iter()
        .filter_map(|(branch, _tip)| incident_id_of(branch).map(str::to_owned));

    let tree = default_tree(repository)?;
    let merged_files = discovery::find_incident_files(&tree, &tree.walk()?)?;
    Ok(merged_files
        .iter()
        .filter_map(|file| Some(file.parse().ok()?.id))
        .chain(proposed_ids)
        .collect())
}

/// Returns the clusters of the default branch. Skips the folders that the built-in builder cannot
/// build.
fn load_clusters(repository: &Repository) -> anyhow::Result<Vec<Cluster>> {
    let tree = default_tree(repository)?;
    let roots = discovery::discover(&tree, &tree.walk()?, &tree.remote_addresses()?)?.roots;

    let builder = Builder::new(BuilderChoice::Builtin, None);
    Ok(roots
        .iter()
        .filter_map(|root| load_root_clusters(&tree, root, &builder).ok())
        .flatten()
        .collect())
}

fn default_tree(repository: &Repository) -> anyhow::Result<Tree<'_>> {
    repository.tree(&repository.base(None)?.commit)
}
