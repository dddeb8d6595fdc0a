//! Tracks the storages that failed in other open incidents. Backups may move to one only with
//! evidence of its recovery: a Backup that succeeded there after the failure.

use std::collections::{BTreeMap, BTreeSet};

use jiff::Timestamp;
use leeward_core::model::cluster::Cluster;
use leeward_core::model::incident::Incident;
use leeward_core::model::observed::BackupState;
use leeward_core::model::server_id::ServerId;
use leeward_core::plan::{PriorStorageFailure, StorageRecovery};

use super::live_backups::{BackupLookup, LiveBackups};
use crate::workflow::recovery::base::PlanContext;
use crate::workflow::recovery::selection::incident::ResolvedIncident;

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct BucketLocation {
    server: ServerId,
    bucket: Option<String>,
}

/// A storage that an open incident moved backups away from.
pub(crate) struct FailedStorage<'a> {
    pub(crate) storage: PriorStorageFailure,
    pub(crate) server: ServerId,
    pub(crate) incident: &'a Incident,
}

/// Returns the storages that failed in open incidents other than `current`.
pub(crate) fn find_failed_storages<'a>(
    state: &PlanContext,
    current: &'a ResolvedIncident,
) -> Vec<FailedStorage<'a>> {
    let locate = |incident: &Incident, name: &String| {
        let cluster = state.find_cluster(incident)?;
        let storage = cluster.backup.storages.get(name)?;
        Some(BucketLocation {
            server: cluster.server_of(storage),
            bucket: storage.bucket().map(str::to_owned),
        })
    };

    // Note when each location last became an incident's target. If that was after its failure, the
    // location has already recovered. The times are RFC 3339, and sort as text.
    let mut last_moved_to: BTreeMap<BucketLocation, &str> = BTreeMap::new();
    for incident in &current.open_incidents {
        for location in incident
            .destination
            .storages
            .iter()
            .filter_map(|name| locate(incident, name))
        {
            let moved_at = last_moved_to.entry(location).or_default();
            *moved_at = (*moved_at).max(&incident.opened_at);
        }
    }

    let mut seen = BTreeSet::new();
    let mut failed_storages = Vec::new();
    let other_incidents = current
        .open_incidents
        .iter()
        .filter(|incident| incident.id != current.id.as_str());

    for incident in other_incidents.filter(|incident| incident.action.is_outage()) {
        for name in &incident.affected.storages {
            let server = state.failed_server(incident);
            // The incident records only the endpoint. Take the bucket from the cluster's storage,
            // unless that storage points to another endpoint by now.
            let bucket = locate(incident, name)
                .filter(|location| location.server == server)
                .and_then(|location| location.bucket);
            let location = BucketLocation { server, bucket };

            let is_used_again = last_moved_to
                .get(&location)
                .is_some_and(|moved_at| *moved_at > incident.opened_at.as_str());
            if is_used_again {
                continue;
            }
            let is_new = seen.insert((location.clone(), &incident.affected.endpoint));
            if is_new {
                let BucketLocation { server, bucket } = location;
                let storage = PriorStorageFailure {
                    endpoint: incident.affected.endpoint.clone(),
                    bucket,
                    incident: incident.id.clone(),
                    recovery: StorageRecovery::Unproven,
                };
                failed_storages.push(FailedStorage {
                    storage,
                    server,
                    incident,
                });
            }
        }
    }

    failed_storages
}

/// Looks for a backup of `cluster` that succeeded on the failed storage after `incident` was
/// opened. If the user named a Backup with `--confirmed-backup`, only that one counts.
///
/// # Errors
/// Fails if the cluster cannot be read.
pub(crate) fn find_recovery_evidence(
    state: &PlanContext,
    live: &LiveBackups,
    failure: &PriorStorageFailure,
    incident: &Incident,
    cluster: &Cluster,
) -> anyhow::Result<StorageRecovery> {
    let confirmed_backup = state.request.incident.confirmed_backup.as_ref();
    // Always `Some`: an incident file with an invalid time is rejected when it is read.
    let opened_at: Option<Timestamp> = incident.opening_time();
    // `None` is less than any `Some`, so a missing or unparsable time is never after the failure.
    let is_after_failure = |time: Option<Timestamp>| time > opened_at;
    let is_failed_storage = |storage: &str| {
        cluster
            .backup
            .storages
            .get(storage)
            .is_some_and(|storage| failure.matches(storage))
    };

    // First try the verdicts (saved reports of `verify`). Only those of the cluster's own root
    // (deployed folder) count, because the same endpoint may be a different server elsewhere.
    let verdicts = state.request.verdicts.iter().map(|saved| &saved.report);
    for verdict in verdicts.filter(|verdict| verdict.cluster.root == cluster.id.root.as_str()) {
        if let Some(backup) = &verdict.backup
            && let Some(completed_at) = &backup.completed
            && is_after_failure(completed_at.parse().ok())
            && backup.state == "Succeeded"
            && verdict
                .restorability
                .as_ref()
                .is_none_or(|result| result.damage().is_none())
            && is_failed_storage(&backup.storage)
            && confirmed_backup.is_none_or(|name| *name == backup.name)
        {
            return Ok(StorageRecovery::Seen(backup.name.clone()));
        }
    }

    // Then try the live Backups.
    let cluster_has_storage = cluster
        .backup
        .storages
        .keys()
        .any(|name| is_failed_storage(name));
    let lookup = if cluster_has_storage {
        live.find(&cluster.id)?
    } else {
        BackupLookup::NotRequested
    };
    let backups = match lookup {
        BackupLookup::Found(backups) => backups,
        BackupLookup::Unknown(_) => return Ok(StorageRecovery::Unproven),
        BackupLookup::NotRequested => {
            // No API server was asked, so `--confirmed-backup` is recorded without being checked.
            return Ok(confirmed_backup.map_or(StorageRecovery::Unproven, |name| {
                StorageRecovery::Claimed(name.clone())
            }));
        }
    };

    let evidence = backups.iter().find(|backup| {
        backup.state == BackupState::Succeeded
            && is_after_failure(backup.meta.created_at)
            && is_failed_storage(&backup.storage)
            && confirmed_backup.is_none_or(|name| *name == backup.meta.name)
    });

    Ok(evidence.map_or(StorageRecovery::Unproven, |backup| {
        StorageRecovery::Seen(backup.meta.name.clone())
    }))
}
