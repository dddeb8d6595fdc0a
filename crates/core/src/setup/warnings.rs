//! The warnings of `init` about the layout of a repository.

use std::collections::BTreeSet;

use super::CiSystem;
use crate::discovery::{Inventory, Root, Tool};
use crate::model::cluster::Cluster;
use crate::model::config::Config;
use crate::model::finding::{Finding, ids};
use crate::model::name::abbreviate_list;
use crate::model::path::RepoPath;
use crate::model::service::is_service;

/// Names the clusters that `advance` can find only by listing their site.
pub fn warn_unwatched_clusters(inventory: &Inventory) -> Vec<Finding> {
    let warn = |cluster: String| {
        let message = format!(
            "`advance` cannot change {cluster}, and watches only the sites in leeward.yaml"
        );
        Finding::warn(ids::CLUSTER_NOT_WATCHED, message)
    };
    let unmanaged = inventory.unmanaged.iter().map(|cluster| {
        let hint = if cluster.needs_manual_plan() || cluster.tool == Some(Tool::Everest) {
            "to watch it, add `NAMESPACE/NAME: {context: NAME}` under `clusters` in leeward.yaml"
                .to_owned()
        } else {
            cluster.advice()
        };
        warn(cluster.to_string()).hint(hint)
    });
    let unowned = inventory.unowned_roots.iter().map(|root| {
        warn(format!(
            "the clusters of `{}`, which nothing deploys",
            root.path
        ))
    });
    unmanaged.chain(unowned).collect()
}

/// Names the storages and targets whose address is a Service, which only pods can resolve.
pub fn warn_internal_storages(
    clusters: &[Cluster],
    config: &Config,
    is_namespace: impl Fn(&str) -> bool,
) -> Option<Finding> {
    let mut endpoints = BTreeSet::new();
    for cluster in clusters {
        let storages = cluster.backup.storages.values();
        let used = storages.filter(|storage| cluster.backup.uses(&storage.name));
        endpoints.extend(used.map(|storage| (&storage.name, storage.endpoint())));
    }
    let own_targets = config.clusters.values().flat_map(|entry| &entry.targets);
    for (name, target) in config.targets.iter().chain(own_targets) {
        endpoints.extend(target.canonical_endpoint().map(|endpoint| (name, endpoint)));
    }

    let names: Vec<String> = endpoints
        .iter()
        .filter(|(_, endpoint)| is_service(endpoint, &is_namespace))
        .map(|(name, endpoint)| format!("`{name}` ({endpoint})"))
        .collect();
    let message = format!(
        "only pods of the site can reach {}, so `advance` and `check` have to run there",
        abbreviate_list(&names)
    );
    (!names.is_empty()).then(|| Finding::warn(ids::STORAGE_INSIDE_SITE, message))
}

/// Names the roots that have no kustomization, because `advance` creates none.
pub fn warn_plain_folders<'a>(roots: impl IntoIterator<Item = &'a RepoPath>) -> Option<Finding> {
    let folders: Vec<String> = roots.into_iter().map(|root| format!("`{root}`")).collect();
    let message = format!(
        "`advance` cannot change {} until you commit a kustomization there",
        abbreviate_list(&folders)
    );
    (!folders.is_empty()).then(|| Finding::warn(ids::CLUSTER_LEFT_OUT, message))
}

/// Warns if a controller deploys the top folder of the repository as plain manifests. It would then
/// try to apply the YAML files that leeward adds.
pub fn warn_deployed_top_folder(deployed_roots: &[Root]) -> Option<Finding> {
    let is_plain_top =
        |root: &&Root| root.path == RepoPath::default() && root.kustomization.is_none();
    let owner = (deployed_roots.iter().find(is_plain_top)?.owner).as_ref()?;

    let message = format!(
        "`{}` applies the YAML files at the top of the repository, and may fail on leeward's",
        owner.display_name
    );
    let hint = "before you commit them, exclude them: in `.sourceignore` for Flux, or with `directory.exclude` for Argo CD";
    Some(Finding::warn(ids::FILES_DEPLOYED, message).hint(hint))
}

/// Warns if the forge would not read the schedules of a workflow on `branch`.
pub fn warn_ignored_schedule(
    system: CiSystem,
    branch: &str,
    default_branch: Option<&str>,
) -> Option<Finding> {
    let reason = match default_branch {
        // A schedule of GitLab names its branch.
        _ if system == CiSystem::GitLab => return None,
        Some(default) if default == branch => return None,
        Some(default) => format!("which is `{default}` and not `{branch}`"),
        None => format!("which may not be `{branch}`"),
    };
    let message = format!(
        "the forge schedules `advance` and `check` only from the default branch, {reason}. Make `{branch}` the default, or delete the workflows and use the CronJob"
    );
    Some(Finding::warn(ids::SCHEDULE_IGNORED, message))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_gitlab_schedules_a_branch_other_than_the_default() {
        for (system, default_branch, is_ignored) in [
            (CiSystem::GitHub, Some("production"), false),
            (CiSystem::GitHub, Some("main"), true),
            (CiSystem::GitHub, None, true),
            (CiSystem::Gitea, Some("main"), true),
            (CiSystem::GitLab, Some("main"), false),
        ] {
            let warning = warn_ignored_schedule(system, "production", default_branch);
            assert_eq!(
                warning.is_some(),
                is_ignored,
                "{system:?} {default_branch:?}"
            );
        }
    }
}
