//! Warnings about schedules and clusters that were added to the base branch during an incident, and
//! about binlogs that have not followed a failback.

use super::built_roots::BuiltRoots;
use crate::model::backup::Storage;
use crate::model::cluster::Cluster;
use crate::model::finding::Finding;
use crate::model::incident::Incident;
use crate::plan::{check_added_schedules, check_binlogs_away};
use crate::report::IncidentGitState;
use crate::workflow::RepositoryOptions;
use crate::workflow::incidents::{IncidentRecord, IncidentsByCluster};

/// Returns the warnings for `records`. `merged_incidents` has all incidents of the base, including
/// those that `--incident` or `--cluster` hides.
pub(super) fn check_additions(
    records: &[IncidentRecord],
    merged_incidents: &IncidentsByCluster,
    roots: &BuiltRoots,
    repository: &RepositoryOptions,
) -> Vec<Finding> {
    let mut findings = Vec::new();
    let merged_records = records
        .iter()
        .filter(|record| record.is_active() || record.state == IncidentGitState::Superseded);

    for incident in merged_records.filter_map(|record| record.incident.as_ref()) {
        let Some(cluster) = roots.cluster(incident) else {
            continue;
        };
        let mut cluster_incidents = merged_incidents
            .get(&incident.cluster.group_key())
            .cloned()
            .unwrap_or_default();
        cluster_incidents.retain(|other| other.cluster.matches_id(&cluster.id));

        for mut finding in check_added_schedules(incident, &cluster.backup, &cluster_incidents) {
            finding.hint = finding.hint.map(|hint| repository.apply_to_hint(hint));
            findings.push(finding);
        }
        findings.extend(check_binlogs_away(incident, &cluster.backup));
        findings.extend(check_shared_location(incident, cluster, roots));
    }

    findings
}

/// Warns if another cluster writes to the same folder of a storage that the incident added.
///
/// This happens if the incident's patch selects its cluster by name, and a cluster with that name
/// is later added to another namespace of the same root (deployed folder).
fn check_shared_location(
    incident: &Incident,
    cluster: &Cluster,
    roots: &BuiltRoots,
) -> Option<Finding> {
    if !incident.writes_to_target() {
        return None;
    }

    let clusters = roots.clusters.get(&incident.cluster.root)?;
    let mut with_same_name = clusters
        .iter()
        .filter(|other| other.id.name == cluster.id.name && other.id != cluster.id);
    let conflicting = with_same_name.find(|other| {
        let mut new_storages = incident
            .destination
            .storages
            .iter()
            .chain([&incident.destination.binlog_storage]);
        new_storages.any(|name| other.backup.uses(name) && has_same_location(cluster, other, name))
    })?;

    let message = format!(
        "`{}` and `{}` write to the same folder of `{}` and can overwrite each other",
        cluster.id, conflicting.id, incident.destination.target
    );
    let hint = format!(
        "narrow the `target` of the patch of incident `{}` so that it selects one cluster",
        incident.id
    );
    Some(Finding::warn("place-shared", message).hint(hint))
}

/// Returns whether both clusters have the named storage, at the same known location.
fn has_same_location(first: &Cluster, second: &Cluster, storage_name: &str) -> bool {
    let location = |cluster: &Cluster| {
        cluster
            .backup
            .storages
            .get(storage_name)
            .and_then(Storage::location)
    };
    location(first).is_some() && location(first) == location(second)
}
