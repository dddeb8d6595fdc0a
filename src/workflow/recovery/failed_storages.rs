//! The storages that open incidents left because they failed, and what proves that one works again.

use std::collections::{BTreeMap, BTreeSet};

use jiff::Timestamp;

use super::base::BaseState;
use super::incident::Found;
use super::live::{LiveBackups, Lookup};
use crate::model::cluster::Cluster;
use crate::model::incident::Incident;
use crate::model::observed::BackupState;
use crate::plan::{LeftStorage, Returned};

/// Where a storage is: its endpoint and its bucket.
type Place = (String, Option<String>);

/// Returns the storages that other open incidents left, each with its incident.
pub(super) fn left<'a>(state: &BaseState, found: &'a Found) -> Vec<(LeftStorage, &'a Incident)> {
    let place = |incident: &Incident, name: &String| -> Option<Place> {
        let storage = state.find_cluster(incident)?.backup.storages.get(name)?;
        Some((storage.endpoint(), storage.bucket().map(str::to_owned)))
    };
    // When backups moved to each place last: the return of one that had failed was proven then.
    let mut moved: BTreeMap<Place, &str> = BTreeMap::new();
    for incident in &found.known {
        for there in incident.to.storages.iter().filter_map(|name| place(incident, name)) {
            let last = moved.entry(there).or_default();
            *last = (*last).max(&incident.opened_at);
        }
    }
    let mut known = BTreeSet::new();
    let mut left = Vec::new();
    let others = found.known.iter().filter(|incident| incident.id != found.id.as_str());
    for incident in others.filter(|incident| incident.action.is_outage()) {
        for name in &incident.from.storages {
            let endpoint = incident.from.endpoint.clone();
            let bucket = place(incident, name).filter(|(now, _)| *now == endpoint).and_then(|(_, bucket)| bucket);
            let there = (endpoint, bucket);
            let has_gone_back = moved.get(&there).is_some_and(|last| **last > *incident.opened_at);
            if !has_gone_back && known.insert(there.clone()) {
                let (endpoint, bucket) = there;
                let incident_id = incident.id.clone();
                let place = LeftStorage { endpoint, bucket, incident: incident_id, returned: Returned::Unproven };
                left.push((place, incident));
            }
        }
    }
    left
}

/// Returns what proves that a storage works again: a backup that succeeded there after the incident was opened.
///
/// # Errors
/// Fails if the cluster cannot be read.
pub(super) fn returned(
    state: &BaseState,
    live: &LiveBackups,
    place: &LeftStorage,
    incident: &Incident,
    cluster: &Cluster,
) -> anyhow::Result<Returned> {
    let named = state.request.incident.confirmed_backup.as_ref();
    let opened_at: Option<Timestamp> = incident.opened_at.parse().ok();
    let is_there = |storage: &str| cluster.backup.storages.get(storage).is_some_and(|storage| place.is_at(storage));
    // The same endpoint may be a different server at another site.
    let verdicts = state.request.verdicts.iter().map(|(_, verdict)| verdict);
    for verdict in verdicts.filter(|verdict| verdict.cluster.root == cluster.id.root.as_str()) {
        let is_since = verdict.at.parse::<Timestamp>().ok() > opened_at;
        let backup = verdict.backup.as_ref().filter(|backup| backup.state == "Succeeded" && is_there(&backup.storage));
        if let Some(backup) = backup.filter(|backup| is_since && named.is_none_or(|name| *name == backup.name)) {
            return Ok(Returned::Seen(backup.name.clone()));
        }
    }
    let is_listed = cluster.backup.storages.keys().any(|name| is_there(name));
    let lookup = if is_listed { live.find(&cluster.id)? } else { Lookup::NotRequested };
    let backups = match lookup {
        Lookup::Found(backups) => backups,
        Lookup::Unknown(_) => return Ok(Returned::Unproven),
        Lookup::NotRequested => return Ok(named.map_or(Returned::Unproven, |name| Returned::Claimed(name.clone()))),
    };
    let proves = backups.iter().find(|backup| {
        backup.state == BackupState::Succeeded
            && backup.meta.created > opened_at
            && is_there(&backup.storage)
            && named.is_none_or(|name| *name == backup.meta.name)
    });
    Ok(proves.map_or(Returned::Unproven, |backup| Returned::Seen(backup.meta.name.clone())))
}
