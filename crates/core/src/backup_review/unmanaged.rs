//! Finds the changed clusters that no root builds, whose backups therefore get no review.

use std::collections::{BTreeMap, BTreeSet};

use crate::discovery::UnmanagedCluster;
use crate::model::finding::{Finding, ids};
use crate::model::path::RepoPath;

/// Warns about each such cluster whose files or settings change. Any edit may rename or delete it.
pub fn warn_about_unmanaged_clusters(
    before: &[UnmanagedCluster],
    after: &[UnmanagedCluster],
    changed_files: &BTreeSet<RepoPath>,
) -> Vec<Finding> {
    let mut sides: BTreeMap<_, [Vec<&UnmanagedCluster>; 2]> = BTreeMap::new();
    for (index, clusters) in [before, after].into_iter().enumerate() {
        for cluster in clusters.iter().filter(|cluster| !cluster.is_unreferenced()) {
            sides.entry((&cluster.file, &cluster.name)).or_default()[index].push(cluster);
        }
    }

    let has_changed_file = |cluster: &&UnmanagedCluster| {
        let mut files = cluster.settings_files.iter().chain([&cluster.file]);
        files.any(|file| changed_files.contains(file))
    };

    let mut findings = Vec::new();
    for [old, new] in sides.into_values() {
        let has_other_settings = old
            .iter()
            .zip(&new)
            .any(|(old, new)| old.backup != new.backup);
        let may_change = has_other_settings || old.iter().chain(&new).any(has_changed_file);

        if may_change && let Some(cluster) = new.first().or(old.first()) {
            let message = format!(
                "the change affects {cluster}, which leeward cannot build, so its backups were not reviewed"
            );
            let hint = "check its name, its site and its backup settings yourself";
            findings.push(Finding::warn(ids::NOT_CHECKED, message).hint(hint));
        }
    }
    findings
}
