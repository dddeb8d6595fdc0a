//! Warns if a change reverts a stage of an incident by hand and so breaks backups.
//!
//! leeward commits a recovery in stages, and records the current one in an `incident.yaml`. A
//! revert shows as such a file that is deleted or goes back to an earlier stage. leeward's own
//! commits are skipped, because they describe their effects themselves.

use super::revisions::Revisions;
use crate::discovery::follow_moved_root;
use crate::git::{Base, Repository};
use crate::kustomize::files::Files as _;
use crate::model::cluster::Cluster;
use crate::model::finding::Finding;
use crate::model::incident::Incident;
use crate::model::path::RepoPath;
use crate::preview::changed_roots::ChangedRoot;
use crate::state::Workspace;
use crate::verify::{HarmfulRevert, describe_revert_effects, revert_warnings};

struct RevertedIncident {
    /// The incident in the base revision.
    incident: Incident,
    /// Whether `incident.yaml` goes back to an earlier stage, rather than being deleted.
    keeps_earlier_stage: bool,
}

pub(super) fn find_harmful_reverts(
    workspace: &Workspace,
    revisions: &Revisions,
    changed: &[ChangedRoot],
    helm_clusters: &[Cluster],
) -> anyhow::Result<Vec<Finding>> {
    let reverted = find_reverted_incidents(workspace, revisions)?;

    let mut harmful = Vec::new();
    for RevertedIncident {
        incident,
        keeps_earlier_stage,
    } in &reverted
    {
        let from_helm = helm_clusters.iter().find(|cluster| {
            cluster.id.root.as_str() == incident.cluster.root
                && incident.cluster.matches_id(&cluster.id)
        });
        let Some(cluster) =
            (from_helm.cloned()).or_else(|| find_cluster_in_head(incident, changed))
        else {
            continue;
        };

        if let Some(harm) = describe_revert_effects(incident, &cluster.backup, *keeps_earlier_stage)
        {
            harmful.push(HarmfulRevert {
                incident,
                keeps_earlier_stage: *keeps_earlier_stage,
                cluster: cluster.id.namespaced_name(),
                harm,
            });
        }
    }

    Ok(revert_warnings(&harmful))
}

fn find_reverted_incidents(
    workspace: &Workspace,
    revisions: &Revisions,
) -> anyhow::Result<Vec<RevertedIncident>> {
    let repository = workspace.repository()?;
    let base = workspace.deployment(&revisions.base);
    let paths = repository.changed_paths(&revisions.base.commit, &revisions.head.commit)?;

    let mut reverted = Vec::new();
    for path in paths.iter().filter(|path| path.ends_with("/incident.yaml")) {
        let Some(before) = read_incident(repository, &revisions.base, path)? else {
            continue;
        };

        let after = read_incident(repository, &revisions.head, path)?;
        let is_reverted = after
            .as_ref()
            .is_none_or(|after| !after.stage.has_reached(before.stage));
        if is_reverted && !repository.is_incident_commit(&revisions.head.commit, &before.id)? {
            reverted.push(RevertedIncident {
                incident: base.update_incident(before),
                keeps_earlier_stage: after.is_some(),
            });
        }
    }

    Ok(reverted)
}

fn read_incident(
    repository: &Repository,
    revision: &Base,
    path: &str,
) -> anyhow::Result<Option<Incident>> {
    let tree = repository.tree(&revision.commit)?;
    let bytes = tree.read(path).unwrap_or_default();
    let (Some(incident), Ok(path)) = (Incident::from_bytes(&bytes), RepoPath::parse(path)) else {
        return Ok(None);
    };
    Ok(follow_moved_root(&tree, &path, &incident).or(Some(incident)))
}

fn find_cluster_in_head(incident: &Incident, changed: &[ChangedRoot]) -> Option<Cluster> {
    let ChangedRoot { root, built, .. } = changed
        .iter()
        .find(|change| change.built.path.as_str() == incident.cluster.root)?;
    let namespace = root.owners().find_map(|owner| owner.namespace.as_deref());
    built
        .after
        .iter()
        .filter_map(|object| {
            Cluster::from_object(&built.path, object, namespace)
                .ok()
                .flatten()
        })
        .find(|cluster| incident.cluster.matches_id(&cluster.id))
}
