//! Notices that a cluster got another name or namespace during an incident.
//!
//! The record of the incident then matches no cluster, but its patch can still apply, because
//! kustomize changes names and namespaces after it has run the patch.

use super::missing_change::find_missing_change;
use crate::model::cluster::Cluster;
use crate::model::finding::{Finding, ids};
use crate::model::incident::Incident;

/// Returns a warning if one of `clusters` has the change of `incident`, although no record in `merged`
/// says so. `clusters` are those of the incident's root, and `file` is the path of its record.
pub fn check_renamed_cluster(
    incident: &Incident,
    file: &str,
    clusters: &[Cluster],
    merged: &[&Incident],
) -> Option<Finding> {
    let has_record = |cluster: &Cluster| {
        let mut records = merged.iter().filter(|other| other.id == incident.id);
        records.any(|other| other.cluster.matches_id(&cluster.id))
    };
    let renamed = clusters.iter().find(|cluster| {
        find_missing_change(incident, &cluster.backup).is_none() && !has_record(cluster)
    })?;

    let message = format!(
        "incident `{}` cannot continue: it is for `{}`, but its overlay now changes `{}`",
        incident.id,
        incident.cluster.to_selector(),
        renamed.id
    );
    let hint = format!("correct `cluster` in {file}");
    Some(Finding::warn(ids::INCIDENT_STRANGE, message).hint(hint))
}
