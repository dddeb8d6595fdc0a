//! Groups clusters by the outage that they would share, as one pull request would.

use std::collections::{BTreeMap, BTreeSet};

use leeward_core::model::backup::Storage;
use leeward_core::model::cluster::{Cluster, ClusterId};
use leeward_core::model::incident::Action;
use leeward_core::model::server_id::ServerId;
use leeward_core::plan::selection::storages_in_use;

use super::{RehearsedCluster, ServerFailure, ServerFailures};
use crate::workflow::recovery::base::PlanContext;
use crate::workflow::recovery::selection::selected::SelectedCluster;
use crate::workflow::recovery::selection::target::rank_targets;

/// The failure of one server, with the target for its backups.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct AssumedOutage {
    server: ServerId,
    pub(crate) target: String,
    /// `None` for volumes. Clusters can define different targets under one name.
    target_server: Option<ServerId>,
}

/// Returns the clusters of each outage, and records the storages that have no target.
pub(super) fn group_by_outage(
    state: &PlanContext,
    servers: &ServerIndex,
    failures: &ServerFailures,
    clusters: &mut BTreeMap<ClusterId, RehearsedCluster>,
) -> BTreeMap<AssumedOutage, Vec<SelectedCluster>> {
    let mut groups: BTreeMap<_, Vec<_>> = BTreeMap::new();
    let mut targets = TargetFinder {
        state,
        servers,
        common: BTreeMap::new(),
    };
    for rehearsed in clusters.values_mut() {
        let cluster = &rehearsed.cluster;
        let failure = failures.get(&cluster.id);
        let fails = |storage: &&Storage| {
            failure.is_none_or(|failure| {
                cluster.server_at(&failure.endpoint) == cluster.server_of(storage)
            })
        };
        for storage in storages_at_risk(cluster).filter(fails) {
            let selected = SelectedCluster {
                id: cluster.id.clone(),
                storage: storage.name.clone(),
            };
            let outages = list_outages(
                state,
                cluster,
                storage,
                targets.find(cluster, storage, failure),
            );

            if outages.is_empty() {
                rehearsed.storages_without_target.push(storage.name.clone());
            }
            for outage in outages {
                groups.entry(outage).or_default().push(selected.clone());
            }
        }
    }
    groups
}

/// Returns one storage in use for each server.
fn storages_at_risk(cluster: &Cluster) -> impl Iterator<Item = &Storage> {
    storages_in_use(&[cluster])
        .into_iter()
        .filter(|name| cluster.backup.uses(name))
        .map(|name| &cluster.backup.storages[&name])
}

/// Decides which targets a cluster would fail over to.
struct TargetFinder<'a> {
    state: &'a PlanContext<'a>,
    servers: &'a ServerIndex,
    /// The targets that all clusters on a server have.
    common: BTreeMap<ServerId, Vec<String>>,
}

impl TargetFinder<'_> {
    /// Returns the names of the targets for a failure of `storage`. There are several only if
    /// `targetOrder` lists them, or if a person has to choose.
    fn find(
        &mut self,
        cluster: &Cluster,
        storage: &Storage,
        failure: Option<&ServerFailure>,
    ) -> Vec<String> {
        let state = self.state;
        if let Some(name) = &state.request.target.name {
            return vec![name.clone()];
        }

        let server = cluster.server_of(storage);
        let rank = |ids: &[ClusterId], action| -> Vec<String> {
            let ranking = rank_targets(state, ids, action, &BTreeSet::from([server.clone()]));
            ranking
                .preferred
                .into_iter()
                .map(|target| target.name)
                .collect()
        };
        let own_id = std::slice::from_ref(&cluster.id);
        let mut own = rank(own_id, None);
        let is_ordered = state.config.has_target_order();
        if !is_ordered
            && failure.is_some_and(|failure| failure.prefers_buffer)
            && own.iter().all(|name| has_failed(state, cluster, name))
        {
            let buffers = rank(own_id, Some(Action::Buffer));
            if !buffers.is_empty() {
                own = buffers;
            }
        }
        if let Some(chosen) = failure.and_then(|failure| failure.chosen_target.as_ref())
            && (own.contains(chosen) || target_server(state, cluster, chosen).is_some())
        {
            return vec![chosen.clone()];
        }
        if is_ordered {
            return own;
        }

        let common = self
            .common
            .entry(server.clone())
            .or_insert_with(|| rank(&self.servers.0[&server], None));
        match common.as_slice() {
            [only] if own.contains(only) => common.clone(),
            _ => own,
        }
    }
}

/// Pairs the failure of `storage` with each of the `targets` that is on another server.
fn list_outages(
    state: &PlanContext,
    cluster: &Cluster,
    storage: &Storage,
    targets: Vec<String>,
) -> Vec<AssumedOutage> {
    let server = cluster.server_of(storage);
    targets
        .into_iter()
        .map(|target| AssumedOutage {
            server: server.clone(),
            target_server: target_server(state, cluster, &target),
            target,
        })
        .filter(|outage| outage.target_server != server_unless_volume(cluster, storage))
        .collect()
}

/// Returns `None` for volumes, and for a name that the cluster does not know.
fn target_server(state: &PlanContext, cluster: &Cluster, target: &str) -> Option<ServerId> {
    match state.config.target(&cluster.id, target) {
        Some(entry) => Some(cluster.server_at(&entry.canonical_endpoint()?)),
        None => cluster
            .backup
            .storages
            .get(target)
            .and_then(|storage| server_unless_volume(cluster, storage)),
    }
}

/// Returns whether an open incident has moved backups away from a target's server.
fn has_failed(state: &PlanContext, cluster: &Cluster, target: &str) -> bool {
    target_server(state, cluster, target).is_some_and(|server| {
        state
            .incidents_in_base()
            .any(|incident| incident.action.is_outage() && state.failed_server(incident) == server)
    })
}

fn server_unless_volume(cluster: &Cluster, storage: &Storage) -> Option<ServerId> {
    (!storage.is_volume()).then(|| cluster.server_of(storage))
}

/// The clusters that write to each server.
pub(super) struct ServerIndex(BTreeMap<ServerId, Vec<ClusterId>>);

impl ServerIndex {
    pub(super) fn new(clusters: &[Cluster]) -> Self {
        let mut index: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for cluster in clusters {
            for storage in storages_at_risk(cluster) {
                index
                    .entry(cluster.server_of(storage))
                    .or_default()
                    .push(cluster.id.clone());
            }
        }
        Self(index)
    }

    /// Returns the other clusters that a recovery can conflict with: those on its two servers, and
    /// those in its roots. Comparing each outage with all clusters would take quadratic time.
    pub(super) fn find_possible_conflicts(
        &self,
        state: &PlanContext,
        outage: &AssumedOutage,
        selected: &[SelectedCluster],
    ) -> Vec<Cluster> {
        let servers = outage.target_server.iter().chain([&outage.server]);
        let mut ids: BTreeSet<&ClusterId> = servers
            .filter_map(|server| self.0.get(server))
            .flatten()
            .collect();
        let roots: BTreeSet<_> = selected.iter().map(|member| &member.id.root).collect();
        for root in roots {
            ids.extend(state.clusters_of(root).iter().map(|cluster| &cluster.id));
        }

        for member in selected {
            ids.remove(&member.id);
        }
        ids.into_iter()
            .filter_map(|id| state.cluster(id))
            .cloned()
            .collect()
    }
}
