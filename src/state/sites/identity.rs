//! Chooses the site of a cluster, and tells it apart from clusters with the same name.
//!
//! [`Fleet`] has the rules. This module reads the objects that they need.

use leeward_adapters::kubernetes::{KubeClient, KubeOptions, ReadDetail, ReadRequest};
use leeward_core::failure::Failure;
use leeward_core::fleet::{Fleet, IdentityMismatch, ServerFacts};
use leeward_core::model::cluster::ClusterId;
use leeward_core::model::config::Config;
use leeward_core::model::observed::ClusterState;

use super::cluster_request;

/// Returns the access to a cluster's API server: its own context in `leeward.yaml`, else the one
/// that the flags select, else the default in `leeward.yaml`.
pub(crate) fn access_for(config: &Config, id: &ClusterId, flags: &KubeOptions) -> KubeOptions {
    let context = config
        .resolve_context(id, flags.context.as_deref())
        .map(str::to_owned);
    KubeOptions {
        context,
        ..flags.clone()
    }
}

/// Returns the access for a command that works on one cluster.
///
/// # Errors
/// Refuses a `--context` that contradicts `leeward.yaml`.
pub(crate) fn access_for_single(
    fleet: &Fleet,
    id: &ClusterId,
    flags: &KubeOptions,
) -> Result<KubeOptions, Failure> {
    if let Some(context) = &flags.context {
        let checked = fleet.check_context(id, Some(context));
        checked.map_err(|mismatch| mismatch.to_failure(id, &format!("context `{context}`")))?;
    }

    Ok(access_for(fleet.config(), id, flags))
}

/// Checks that `live`, which was read through `client`, is the cluster `id` and not one with the
/// same name.
pub(crate) fn check_identity(
    fleet: &Fleet,
    id: &ClusterId,
    client: &KubeClient,
    live: &ClusterState,
) -> Result<(), IdentityMismatch> {
    let wanted: Vec<ReadRequest> = fleet
        .controller_objects(id)
        .into_iter()
        .chain(fleet.live_owner(id, live))
        .map(|id| ReadRequest {
            id,
            detail: ReadDetail::Whole,
        })
        .collect();
    let controllers = client.read(&wanted);

    fleet.check_identity(
        id,
        ServerFacts {
            context: client.context(),
            cluster: live,
            controllers: &controllers,
        },
    )
}

/// Reads a cluster object. Returns `None` if it is absent or unreadable, which the caller's own
/// reads then report.
pub(crate) fn find_live(client: &KubeClient, namespace: &str, name: &str) -> Option<ClusterState> {
    let wanted = cluster_request(namespace, name);
    let (_, reading) = client.read(&[wanted]).pop_first()?;
    reading.found().map(ClusterState::from_value)
}
