//! Reads how a change affects the records of incidents.
//!
//! leeward commits a recovery in stages, and records the current one in an `incident.yaml`. If such a
//! file changes in one of leeward's own commits, the change has intended effects on backups. If it is
//! deleted or goes back to an earlier stage otherwise, somebody has reverted a stage by hand.

use std::collections::BTreeMap;

use leeward_adapters::git::{Base, Repository};
use leeward_core::discovery::follow_moved_root;
use leeward_core::model::cluster::Cluster;
use leeward_core::model::finding::Finding;
use leeward_core::model::incident::Incident;
use leeward_core::model::path::RepoPath;
use leeward_core::preview::changed_roots::ChangedRoot;
use leeward_core::verify::{HarmfulRevert, describe_revert_effects, revert_warnings};
use leeward_kustomize::files::Files as _;

use super::revisions::Revisions;
use crate::state::Workspace;

struct RevertedIncident {
    /// The incident in the base revision.
    incident: Incident,
    /// Whether `incident.yaml` goes back to an earlier stage, rather than being deleted.
    keeps_earlier_stage: bool,
}

#[derive(Default)]
pub(super) struct ChangedIncidents {
    /// The records, from both revisions, of the incidents for which leeward has proposed the change.
    pub(super) proposed: Vec<Incident>,
    reverted: Vec<RevertedIncident>,
}

/// Warns about the reverts that break backups.
pub(super) fn find_harmful_reverts(
    incidents: &ChangedIncidents,
    changed: &[ChangedRoot],
    helm_clusters: &[Cluster],
) -> Vec<Finding> {
    let mut harmful = Vec::new();
    for RevertedIncident {
        incident,
        keeps_earlier_stage,
    } in &incidents.reverted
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

    revert_warnings(&harmful)
}

pub(super) fn read_changed_incidents(
    workspace: &Workspace,
    revisions: &Revisions,
) -> anyhow::Result<ChangedIncidents> {
    let repository = workspace.repository()?;
    let base = workspace.deployment(&revisions.base);
    let paths = repository.changed_paths(&revisions.base.commit, &revisions.head.commit)?;

    let mut incidents = ChangedIncidents::default();
    let mut is_proposed = BTreeMap::new();
    for path in paths.iter().filter(|path| path.ends_with("/incident.yaml")) {
        let before = read_incident(repository, &revisions.base, path)?;
        let before = before.map(|incident| base.update_incident(incident));
        let after = read_incident(repository, &revisions.head, path)?;
        let Some(id) = before
            .iter()
            .chain(&after)
            .map(|record| record.id.clone())
            .next()
        else {
            continue;
        };

        if !is_proposed.contains_key(&id) {
            let Revisions { base, branch, .. } = revisions;
            let has_commit = repository.has_incident_commit(&base.commit, &branch.commit, &id)?;
            is_proposed.insert(id.clone(), has_commit);
        }

        if is_proposed[&id] {
            incidents.proposed.extend(before.into_iter().chain(after));
        } else if let Some(before) = before
            && (after.as_ref()).is_none_or(|after| !after.stage.has_reached(before.stage))
        {
            incidents.reverted.push(RevertedIncident {
                incident: before,
                keeps_earlier_stage: after.is_some(),
            });
        }
    }

    Ok(incidents)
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
