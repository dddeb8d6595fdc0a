//! Ranks endpoints by how much the clusters use them. If nothing names the failed storage, the
//! busiest endpoint is the best guess.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use super::outage::Outage;
use crate::model::cluster::{Cluster, ClusterId};
use crate::model::finding::{Finding, ids};
use crate::model::repair::RepairSettings;
use crate::model::server_id::ServerId;
use crate::suggestion::{Flag, Hint};

/// The clusters and schedules that write to one server.
pub struct EndpointUsage {
    server: ServerId,
    /// The address of the server, as its first cluster has it in Git.
    pub endpoint: String,
    pub clusters: BTreeSet<ClusterId>,
    /// The number of schedules for each storage on the endpoint.
    schedule_counts: BTreeMap<String, usize>,
    has_binlogs: bool,
}

impl EndpointUsage {
    /// Returns an outage of this endpoint, named after the storage with the most schedules.
    pub fn to_outage(&self) -> Outage {
        // `max_by_key` returns the last maximum, so `rev` makes the first name win a tie.
        let busiest = self
            .schedule_counts
            .iter()
            .rev()
            .max_by_key(|(_, count)| **count);
        Outage {
            storage: busiest.map_or_default(|(name, _)| name.clone()),
            servers: BTreeSet::from([self.server.clone()]),
        }
    }

    pub fn describe(&self) -> String {
        let count = self.clusters.len();
        let plural = if count == 1 { "" } else { "s" };
        format!("{}, {count} cluster{plural}", self.endpoint)
    }
}

/// Returns the endpoints that a recovery with these repaired `settings` can be about, the one with
/// the most schedules first.
pub fn candidate_endpoints(clusters: &[&Cluster], settings: &RepairSettings) -> Vec<EndpointUsage> {
    let mut usages = rank_endpoints(clusters);
    // The settings of the binlog collector concern only the endpoints of binlogs.
    if settings.are_all_of_collector() && usages.iter().any(|usage| usage.has_binlogs) {
        usages.retain(|usage| usage.has_binlogs);
    }
    usages
}

/// Returns the storages that clusters back up to, one for each endpoint, the one with the most
/// schedules first.
pub fn storages_in_use(clusters: &[&Cluster]) -> Vec<String> {
    rank_endpoints(clusters)
        .iter()
        .map(|endpoint| endpoint.to_outage().storage)
        .collect()
}

/// Warns that the failed storage was inferred from a merged incident, and suggests the busiest one.
pub fn warn_assumed_storage(assumed_storage: &str, clusters: &[&Cluster]) -> Option<Finding> {
    let busiest_storage = storages_in_use(clusters).into_iter().next()?;
    let message = format!(
        "the base already has this recovery of `{assumed_storage}`; if another storage failed, name it"
    );
    Some(
        Finding::warn(ids::STORAGE_ASSUMED, message)
            .hint(Hint::flag(Flag::STORAGE, busiest_storage)),
    )
}

/// Returns the endpoints in use, the one with the most schedules first. If none is in use, returns
/// all of them.
fn rank_endpoints(clusters: &[&Cluster]) -> Vec<EndpointUsage> {
    let is_used = |cluster: &Cluster, name: &String| cluster.backup.uses(name);
    let is_any_used = clusters.iter().any(|cluster| {
        cluster
            .backup
            .storages
            .keys()
            .any(|name| is_used(cluster, name))
    });

    let mut usages: BTreeMap<ServerId, EndpointUsage> = BTreeMap::new();
    for cluster in clusters {
        let counted = cluster
            .backup
            .storages
            .iter()
            .filter(|(name, _)| !is_any_used || is_used(cluster, name));
        for (name, storage) in counted {
            let endpoint_usage =
                usages
                    .entry(cluster.server_of(storage))
                    .or_insert_with_key(|server| EndpointUsage {
                        server: server.clone(),
                        endpoint: storage.endpoint(),
                        clusters: BTreeSet::new(),
                        schedule_counts: BTreeMap::new(),
                        has_binlogs: false,
                    });
            *endpoint_usage
                .schedule_counts
                .entry(name.clone())
                .or_default() += cluster.backup.schedules_on(name).count();
            endpoint_usage.has_binlogs |= cluster.backup.active_pitr_storage() == Some(name);
            endpoint_usage.clusters.insert(cluster.id.clone());
        }
    }

    let mut usages: Vec<EndpointUsage> = usages.into_values().collect();
    usages.sort_by_key(|endpoint| Reverse(endpoint.schedule_counts.values().sum::<usize>()));
    usages
}
