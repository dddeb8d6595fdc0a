//! Warnings about schedules and clusters that were added to the base during an incident.

use std::collections::BTreeMap;

use super::row::Row;
use super::sites::Sites;
use crate::cli::StatusArgs;
use crate::model::backup::Storage;
use crate::model::cluster::{Cluster, ClusterId};
use crate::model::finding::Finding;
use crate::model::incident::Incident;
use crate::plan::check_added_schedules;
use crate::report::Standing;

/// Returns the warnings for the incidents of `rows`. `merged` has all incidents of the base.
pub(super) fn check_additions(
    rows: &[Row],
    merged: &BTreeMap<ClusterId, Vec<Incident>>,
    sites: &Sites,
    args: &StatusArgs,
) -> Vec<Finding> {
    let mut findings = Vec::new();
    let rows = rows.iter().filter(|row| row.is_in_base() || row.standing == Standing::Superseded);

    for incident in rows.filter_map(|row| row.incident.as_ref()) {
        let Some(cluster) = sites.cluster(incident) else { continue };
        let mut history = merged.get(&incident.cluster.group_key()).cloned().unwrap_or_default();
        history.retain(|other| other.cluster.names(&cluster.id));

        for mut finding in check_added_schedules(incident, &cluster.backup, &history) {
            finding.hint = finding.hint.map(|hint| hint.in_repository(&args.which.repo, args.which.base.as_deref()));
            findings.push(finding);
        }
        findings.extend(check_namesakes(incident, cluster, sites));
    }
    findings
}

/// Warns if a cluster of the same name and root writes to a new storage of the incident.
fn check_namesakes(incident: &Incident, cluster: &Cluster, sites: &Sites) -> Option<Finding> {
    let clusters = sites.by_root.get(&incident.cluster.root).filter(|_| incident.has_moved())?.as_ref().ok()?;
    let mut namesakes = clusters.iter().filter(|other| other.id.name == cluster.id.name && other.id != cluster.id);
    let namesake = namesakes.find(|other| {
        incident.to.storages.iter().chain([&incident.to.binlogs]).any(|name| {
            let location = |cluster: &Cluster| cluster.backup.storages.get(name).and_then(Storage::place);
            other.backup.uses(name) && location(other).is_some() && location(other) == location(cluster)
        })
    })?;

    let fact = format!(
        "`{}` and `{}` write to the same folder of `{}` and can overwrite each other",
        cluster.id, namesake.id, incident.to.target
    );
    let hint = format!("narrow the `target` of the patch of incident `{}` so that it selects one cluster", incident.id);
    Some(Finding::warn("place-shared", fact).hint(hint))
}
