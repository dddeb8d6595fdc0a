//! Reads the versions that a restore depends on, where Git and `leeward.yaml` do not settle them.

use super::ClusterStorages;
use crate::integrity::{Continuity, OPERATOR_SELECTOR, RestoreVersions};
use crate::kubernetes::{ListRequest, ReadDetail, ReadRequest};
use crate::model::live::{ErrorReason, ReadResult, RequestError};
use crate::model::object::{ObjectId, PXC_GROUP, PXC_KIND};
use crate::model::observed::{ClusterState, PodState};
use crate::model::version::Version;

/// Reads `crVersion` of the live cluster. If a manifest has none, the operator that first sees the
/// cluster sets its own version, which later operators keep.
pub(super) fn read_cr_version(
    cluster: ClusterStorages<'_>,
    name: &str,
) -> Result<Option<Version>, RequestError> {
    let request = ReadRequest {
        id: ObjectId::namespaced(PXC_GROUP, "v1", PXC_KIND, cluster.namespace, name),
        detail: ReadDetail::Whole,
    };
    match cluster.client.read(&[request]).into_values().next() {
        Some(ReadResult::Found(object)) => {
            let state = ClusterState::from_value(&object);
            Ok(RestoreVersions::parse(None, &state.cr_version).cr_version)
        }
        Some(ReadResult::Unread(error)) => Err(error),
        Some(ReadResult::Absent(_)) | None => Ok(None),
    }
}

/// Returns the state of any binlogs of the cluster, unless a restore is known to run the recoverer.
pub(super) fn read_replay_restriction(
    cluster: ClusterStorages<'_>,
    versions: RestoreVersions,
) -> Option<Continuity> {
    if !versions.depends_on_operator() {
        return None;
    }

    let error = match list_operator_pods(cluster) {
        Ok(pods) => return versions.with_operator_pods(&pods).replay_restriction(),
        Err(error) => error,
    };

    // A configured version is the way to do without the pods.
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
fn list_operator_pods(cluster: ClusterStorages<'_>) -> Result<Vec<PodState>, RequestError> {
    let request = ListRequest {
        label_selector: Some(OPERATOR_SELECTOR.to_owned()),
        ..ListRequest::in_namespace("", "v1", "Pod", cluster.namespace)
    };
    let pods = match cluster.client.list(&request) {
        Ok(pods) if !pods.is_empty() => pods,
        Err(error) if error.reason != ErrorReason::Forbidden => return Err(error),
        _ => cluster.client.list(&ListRequest {
            namespace: None,
            ..request
        })?,
    };
    Ok(pods.iter().map(PodState::from_value).collect())
}
