//! Reads the versions that a restore depends on, where Git and `leeward.yaml` do not settle them.

use leeward_adapters::kubernetes::{KubeClient, ListRequest};
use leeward_adapters::s3::Bucket;
use leeward_core::integrity::{
    Continuity, MAX_METADATA_BYTES, OPERATOR_SELECTOR, RestoreVersions, StoredBackup,
};
use leeward_core::model::live::{ErrorReason, ReadResult, RequestError};
use leeward_core::model::observed::{ClusterState, PodState};
use leeward_core::model::version::Version;
use leeward_core::preview::restore::BackupFormat;
use leeward_core::version_check::Series;

use super::objects::ObjectReader;
use crate::state::sites::{ClusterStorages, cluster_request};

/// Reads `crVersion` of the live cluster. If a manifest has none, the operator that first sees the
/// cluster sets its own version, which later operators keep.
pub(super) fn read_cr_version(
    cluster: ClusterStorages<'_>,
    name: &str,
) -> Result<Option<Version>, RequestError> {
    let request = cluster_request(cluster.namespace, name);
    match cluster.client.read(&[request]).into_values().next() {
        Some(ReadResult::Found(object)) => Ok(ClusterState::from_value(&object).version()),
        Some(ReadResult::Unread(error)) => Err(error),
        Some(ReadResult::Absent(_)) | None => Ok(None),
    }
}

/// Returns the result to report for all binlogs of the cluster if its operator may not replay them.
/// Returns `None` if a restore is known to run the recoverer.
pub(super) fn read_replay_restriction(
    cluster: ClusterStorages<'_>,
    versions: RestoreVersions,
) -> Option<Continuity> {
    if !versions.depends_on_operator() {
        return None;
    }

    let error = match list_operator_pods(cluster.client, cluster.namespace) {
        Ok(pods) => return versions.with_operator_pods(&pods).replay_restriction(),
        Err(error) => error,
    };

    // The operator's pods could not be read, so fall back on the configured version. If there is
    // none, add the read error to the message.
    let mut restriction = versions.replay_restriction();
    if let Some(Continuity::NotChecked(unchecked)) = &mut restriction {
        unchecked.reason = error.reason;
        unchecked.message = format!(
            "{} (the operator's pods were not read: {})",
            unchecked.message, error.message
        );
    }
    restriction
}

/// Searches the cluster's namespace, and then all others.
pub(crate) fn list_operator_pods(
    client: &KubeClient,
    namespace: &str,
) -> Result<Vec<PodState>, RequestError> {
    let request = ListRequest {
        label_selector: Some(OPERATOR_SELECTOR.to_owned()),
        ..ListRequest::in_namespace("", "v1", "Pod", namespace)
    };
    let pods = match client.list(&request) {
        Ok(pods) if !pods.is_empty() => pods,
        Err(error) if error.reason != ErrorReason::Forbidden => return Err(error),
        _ => client.list(&ListRequest {
            namespace: None,
            ..request
        })?,
    };
    Ok(pods.iter().map(PodState::from_value).collect())
}

/// Reads the format of the backup at `path` from the files that describe it.
pub(super) fn read_format(bucket: &Bucket, path: &str) -> Result<BackupFormat, RequestError> {
    let listing = bucket.list_with_classes(&format!("{path}/xtrabackup_"))?;
    let stored = StoredBackup::from_listing(path, &listing.objects);
    Ok(BackupFormat {
        series: read_series(bucket, &stored),
        needs_keyring: stored.needs_keyring(),
        is_encrypted: stored.is_encrypted(),
    })
}

fn read_series(bucket: &Bucket, stored: &StoredBackup<'_>) -> Result<Series, RequestError> {
    let unknown = |reason: &str| {
        RequestError::new(
            ErrorReason::Undecided,
            format!("`xtrabackup_info` {reason}"),
        )
    };
    let info = stored.info_file().ok_or_else(|| unknown("is missing"))?;

    let object = ObjectReader::new(bucket).read(info.object, MAX_METADATA_BYTES)?;
    let version = info
        .parse_server_version(&object)
        .map_err(|error| unknown(&error.to_string()))?;
    Series::from_version(&version).ok_or_else(|| unknown("has an unknown server version"))
}
