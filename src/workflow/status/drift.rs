//! Warnings about schedules and clusters that were added to the base branch during an incident, and
//! about binlogs that have not followed a failback.

use leeward_core::model::finding::Finding;
use leeward_core::model::incident::Incident;
use leeward_core::plan::{check_added_schedules, check_binlogs_away, check_inherited_schedules};
use leeward_core::report::IncidentGitState;
use leeward_core::verify::{Writers, check_shared_location, check_values_text};

use super::incident_clusters::IncidentClusters;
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
    let writers = Writers::new(roots.clusters.values().flatten());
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
