//! Collects the evidence for the first stage of a repair: whether the cluster is ready, its Backups,
//! and whether a new endpoint has the existing backups.

use jiff::Timestamp;

use super::live_backups::{BackupLookup, LiveBackups};
use crate::integrity::{FolderContents, cluster_in_name};
use crate::kubernetes::KubeClient;
use crate::model::backup::Storage;
use crate::model::incident::{Action, Stage};
use crate::model::live::{ErrorReason, RequestError};
use crate::model::location::canonical_endpoint;
use crate::model::observed::{BackupState, ClusterState};
use crate::model::repair::RepairSettings;
use crate::model::setting::Setting;
use crate::plan::{AddressEvidence, ClusterReadiness, PlanSubject, ReadinessSource};
use crate::s3::Bucket;
use crate::suggestion::Hint;
use crate::verify::BackupDestination;
use crate::workflow::integrity::{ClusterStorages, StorageKeys};
use crate::workflow::recovery::base::BaseState;
use crate::workflow::recovery::selection::incident::ResolvedIncident;
use crate::workflow::sites::access_for;

/// Sets `repair` of each subject.
///
/// # Errors
/// Fails if a file with keys or certificates is invalid, or if the API server that the flags select
/// cannot be read.
pub(crate) fn attach_repair_facts(
    subjects: &mut [PlanSubject],
    state: &BaseState,
    live: &LiveBackups,
    incident: &ResolvedIncident,
    now: Timestamp,
) -> anyhow::Result<()> {
    if incident.action != Action::Repair || incident.stage != Stage::Protect {
        return Ok(());
    }

    let options = &state.request.keys;
    let new_url = incident.settings.get(Setting::Endpoint);
    let keys = (new_url.is_some() && options.has_keys())
        .then(|| {
            StorageKeys::from_secrets(options.reads_secrets, Hint::switch("--read-secrets"))
                .with_files(options.credentials.as_deref(), options.ca_file.as_deref())
        })
        .transpose()?;

    for subject in subjects {
        let id = subject.current.id.clone();
        subject.repair.settings = incident.settings.clone();
        if let BackupLookup::Found(backups) = live.find(&id)? {
            subject.repair.backups = Some(backups.to_vec());
        }
        subject.repair.readiness = match (live.find_cluster(&id)?, &state.request.diagnosis) {
            (Some(cluster), _) => live_readiness(cluster),
            (None, Some(diagnosis)) => diagnosis.readiness(&id),
            (None, None) => ClusterReadiness::Unknown,
        };
        subject.repair.target_on_endpoint =
            new_url.and_then(|url| find_target(state, subject, url));

        if let Some(keys) = &keys {
            // Secrets are read only from an API server that is known to run this cluster.
            let client = (options.reads_secrets && subject.repair.backups.is_some())
                .then(|| KubeClient::connect(&access_for(&state.config, &id, &live.access())))
                .transpose()?;
            subject.repair.address = compare_addresses(subject, keys, client.as_ref(), now);
        }
    }

    Ok(())
}

fn live_readiness(cluster: &ClusterState) -> ClusterReadiness {
    let has_collector = cluster.backup().is_ok_and(|spec| spec.pitr.enabled);
    match cluster.state.as_str() {
        "error" => ClusterReadiness::Failing(ReadinessSource::Cluster),
        // Without a collector, the state says nothing about the one that Git asks for.
        "ready" if has_collector => ClusterReadiness::Ready(ReadinessSource::Cluster),
        _ => ClusterReadiness::Unknown,
    }
}

/// Returns the name of a target in `leeward.yaml` that is on the server at `url`.
fn find_target(state: &BaseState, subject: &PlanSubject, url: &str) -> Option<String> {
    let endpoint = canonical_endpoint(url);
    let is_on_endpoint = |name: &&String| {
        let entry = state.config.target(&subject.current.id, name);
        entry.is_some_and(|entry| entry.canonical_endpoint().as_ref() == Some(&endpoint))
    };
    subject.target_names.iter().find(is_on_endpoint).cloned()
}

/// Looks for the newest backup of the selected storage at the new endpoint.
fn compare_addresses(
    subject: &PlanSubject,
    keys: &StorageKeys,
    client: Option<&KubeClient>,
    now: Timestamp,
) -> AddressEvidence {
    let spec = &subject.current.backup;
    let settings: &RepairSettings = &subject.repair.settings;
    let Some(selected) = spec.storages.get(&subject.storage) else {
        return AddressEvidence::NotRequested;
    };
    // The selected storage may hold only binlogs. Another one on its server then has the backups.
    let old = spec
        .storages
        .values()
        .filter(|other| other.endpoint() == selected.endpoint())
        .filter(|other| spec.schedules_on(&other.name).next().is_some())
        .min_by_key(|other| other.name != selected.name)
        .unwrap_or(selected);
    let new = settings.apply_to(old);

    let cluster = client.map(|client| ClusterStorages {
        client,
        namespace: subject.current.id.namespace.as_deref().unwrap_or_default(),
        spec,
    });
    let keys = keys.clone().for_storages([old, &new]);
    let (bucket, folder) = old.bucket_and_prefix();
    let list = |storage: &Storage| {
        let bucket = keys.open(cluster, storage, &bucket, now)?;
        Ok(list_backups(&bucket, &folder, &subject.current.id.name))
    };

    let listing: Result<_, RequestError> = list(&new);
    let at_new = match listing {
        Ok(Ok(paths)) => paths,
        Ok(Err(error)) if error.reason == ErrorReason::Absent => {
            return AddressEvidence::BucketMissing(bucket);
        }
        Ok(Err(error)) | Err(error) => return AddressEvidence::Unread(error),
    };

    // The old address is asked last, because it often does not answer.
    let expected = newest_recorded_backup(subject, &old.name, &bucket, &folder)
        .or_else(|| list(old).ok()?.ok()?.pop());
    match expected.or_else(|| at_new.last().cloned()) {
        Some(path) if at_new.contains(&path) => AddressEvidence::BackupFound(path),
        Some(path) => AddressEvidence::BackupMissing(path),
        None => AddressEvidence::NoBackups,
    }
}

/// Returns the paths of a cluster's backups in a folder, the oldest first.
fn list_backups(bucket: &Bucket, folder: &str, cluster: &str) -> Result<Vec<String>, RequestError> {
    let listing = bucket.list_folder(folder)?;
    let contents = FolderContents::from_listing(&listing.objects, &listing.subfolders);
    let is_own =
        |path: &String| cluster_in_name(path.rsplit('/').next().unwrap_or(path)) == cluster;
    Ok(contents.backups.into_iter().filter(is_own).collect())
}

/// Returns the path of the newest successful Backup that a storage has in a folder.
fn newest_recorded_backup(
    subject: &PlanSubject,
    storage: &str,
    bucket: &str,
    folder: &str,
) -> Option<String> {
    let backups = subject.repair.backups.iter().flatten();
    backups
        .filter(|backup| backup.storage == storage && backup.state == BackupState::Succeeded)
        .filter(|backup| backup.meta.deletion_requested_at.is_none())
        .filter_map(|backup| BackupDestination::parse(&backup.destination))
        .filter(|destination| {
            let (parent, _) = destination.path.rsplit_once('/').unwrap_or_default();
            destination.bucket == bucket && parent == folder
        })
        .map(|destination| destination.path)
        .max()
}
