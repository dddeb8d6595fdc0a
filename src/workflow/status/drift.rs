//! Warnings about schedules and clusters that were added to the base branch during an incident, and
//! about binlogs that have not followed a failback.

use std::collections::BTreeMap;

use super::incident_clusters::IncidentClusters;
use crate::model::cluster::{Cluster, ClusterId};
use crate::model::finding::Finding;
use crate::model::incident::Incident;
use crate::model::path::RepoPath;
use crate::plan::{check_added_schedules, check_binlogs_away, check_inherited_schedules};
use crate::report::IncidentGitState;
use crate::state::RepositoryOptions;
use crate::state::incidents::{IncidentRecord, IncidentsByCluster};

/// Returns the warnings for `records`. `merged_incidents` has all incidents of the base, including
/// those that `--incident` or `--cluster` hides.
pub(super) fn check_additions(
    records: &[IncidentRecord],
    merged_incidents: &IncidentsByCluster,
    roots: &IncidentClusters,
    repository: &RepositoryOptions,
) -> Vec<Finding> {
    let mut findings = Vec::new();
    let writers = index_writers(roots);
    let merged_records = records
        .iter()
        .filter(|record| record.is_active() || record.state == IncidentGitState::Superseded);

    for incident in merged_records.filter_map(|record| record.incident.as_ref()) {
        let Some(cluster) = roots.cluster(incident) else {
            continue;
        };
        let cluster_incidents: Vec<Incident> = merged_incidents
            .of(&incident.cluster)
            .into_iter()
            .filter(|other| other.cluster.matches_id(&cluster.id))
            .cloned()
            .collect();

        for mut finding in check_added_schedules(incident, &cluster.backup, &cluster_incidents) {
            finding.hint = finding.hint.map(|hint| repository.apply_to_hint(hint));
            findings.push(finding);
        }
        findings.extend(check_binlogs_away(incident, &cluster.backup));
        findings.extend(check_shared_location(incident, cluster, &writers));
        findings.extend(check_inherited_schedules(incident, &cluster.backup_source));
        findings.extend(check_values_text(incident, cluster));
    }

    findings
}

/// Notes that the incident's patch tests the whole `helm.values` text of an Application.
fn check_values_text(incident: &Incident, cluster: &Cluster) -> Option<Finding> {
    let source = &cluster.backup_source;
    let location = source.location()?;

    (location.is_text && location.file.is_none()).then(|| {
        let message = format!(
            "until incident `{}` is cleaned up, any edit of `helm.values` in `{}` fails the build \
             of `{}`",
            incident.id, source.object, cluster.id.root
        );
        Finding::note("values-text-guarded", message)
    })
}

/// Warns if another cluster writes to the same folder of a storage that the incident added.
///
/// This happens if the incident's patch selects its cluster by name, and a cluster with that name
/// is later added to another namespace of the same root (deployed folder).
fn check_shared_location(
    incident: &Incident,
    cluster: &Cluster,
    writers: &Writers<'_>,
) -> Option<Finding> {
    if !incident.writes_to_target() {
        return None;
    }

    let destination = &incident.destination;
    let new_storages = destination
        .storages
        .iter()
        .chain([&destination.binlog_storage]);
    let conflicting = new_storages
        .filter_map(|name| writers.get(&StorageKey::new(cluster, name)?))
        .flatten()
        .find(|other| ***other != cluster.id)?;

    let message = format!(
        "`{}` and `{}` write to the same folder of `{}` and can overwrite each other",
        cluster.id, conflicting, incident.destination.target
    );
    let hint = format!(
        "narrow the `target` of the patch of incident `{}` so that it selects one cluster",
        incident.id
    );
    Some(Finding::warn("place-shared", message).hint(hint))
}

/// The clusters that write to each storage.
type Writers<'a> = BTreeMap<StorageKey<'a>, Vec<&'a ClusterId>>;

/// Is equal for the storages that one patch has added to clusters with the same root and name.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct StorageKey<'a> {
    root: &'a RepoPath,
    cluster_name: &'a str,
    storage_name: &'a str,
    location: String,
}

impl<'a> StorageKey<'a> {
    /// Returns `None` if the cluster has no such storage with a known location.
    fn new(cluster: &'a Cluster, storage_name: &'a str) -> Option<Self> {
        Some(Self {
            root: &cluster.id.root,
            cluster_name: &cluster.id.name,
            storage_name,
            location: cluster.backup.storages.get(storage_name)?.location()?,
        })
    }
}

fn index_writers(roots: &IncidentClusters) -> Writers<'_> {
    let mut writers = Writers::new();
    for cluster in roots.clusters.values().flatten() {
        let names = cluster.backup.storages.keys();
        let in_use = names.filter(|name| cluster.backup.uses(name));
        for key in in_use.filter_map(|name| StorageKey::new(cluster, name)) {
            writers.entry(key).or_default().push(&cluster.id);
        }
    }
    writers
}
