//! Identifies the storage that failed, by its name or by the incidents that record it.

use std::collections::{BTreeMap, BTreeSet};

use crate::failure::{Failure, refused, usage};
use crate::model::cluster::{Cluster, ClusterId};
use crate::model::incident::{FoundIncident, Incident, Stage};
use crate::model::name::{abbreviate_list, closest_name};
use crate::model::server_id::{ServerId, ServerMatch, SiteId};
use crate::redact::REDACTED;
use crate::suggestion::{ArgumentValue, Flag, Hint, placeholder};

/// The storage that failed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Outage {
    /// The storage's name. Other clusters may call it differently.
    pub storage: String,
    /// Every storage on these servers counts as failed. Without any, only the name counts. There are
    /// several if a person has put their clusters into one incident.
    pub servers: BTreeSet<ServerId>,
}

impl Outage {
    /// Returns the outage of the server that one storage of `cluster` is on.
    pub(crate) fn from_storage(cluster: &Cluster, storage: &str) -> Self {
        Self {
            storage: storage.to_owned(),
            servers: cluster.storage_server(storage).into_iter().collect(),
        }
    }

    /// Looks up a storage by name. It has to be on the same server in all clusters.
    pub fn from_name(clusters: &[&Cluster], storage: &str) -> Result<Self, Failure> {
        let mut by_server: BTreeMap<ServerId, Vec<&Cluster>> = BTreeMap::new();
        for cluster in clusters {
            if let Some(server) = cluster.storage_server(storage) {
                by_server.entry(server).or_default().push(cluster);
            }
        }

        let Some((first_server, first_clusters)) = by_server.first_key_value() else {
            if clusters
                .iter()
                .all(|cluster| cluster.backup.storages.is_empty())
            {
                return Err(no_storage_error(clusters));
            }
            return Err(unknown_storage_error(storage, clusters.iter().copied()));
        };
        if by_server.len() == 1 {
            return Ok(Self::from_storage(first_clusters[0], storage));
        }

        let describe = |members: &Vec<&Cluster>| {
            let endpoint = members.iter().find_map(|cluster| {
                let storage = &cluster.backup.storages[storage];
                (!cluster.is_address_unknown(storage)).then(|| cluster.display_endpoint(storage))
            });
            let endpoint = endpoint.as_deref().unwrap_or(REDACTED);
            let ids = list_cluster_ids(members.iter().map(|cluster| &cluster.id));
            match &members[0].placement().site {
                SiteId::Context(Some(context)) => {
                    format!("`{endpoint}` of context `{context}` in {ids}")
                }
                _ => format!("`{endpoint}` in {ids}"),
            }
        };
        let groups: Vec<String> = by_server.values().map(describe).collect();
        let is_certain = by_server
            .keys()
            .any(|server| server.compare(first_server) == ServerMatch::Different);
        let verb = if is_certain { "is" } else { "may be" };
        let message = format!(
            "storage `{storage}` {verb} on different servers: {}; name the clusters, or their site with `--context`",
            groups.join("; ")
        );
        // Suggest only a placeholder. A hint that named one of the clusters could move the backups
        // of a healthy site.
        let hint = Hint::flag(Flag::CLUSTER, placeholder("ROOT:NAMESPACE/NAME"));
        Err(refused(message).hint(hint))
    }

    /// Returns the outage that open `incidents` record, or `None` if there are none or they
    /// disagree. `merged` are all incidents in the base.
    ///
    /// # Errors
    /// Fails if a stage after protect could continue several incidents.
    pub fn from_incidents(
        incidents: &[&Incident],
        merged: &[&Incident],
        stage: Stage,
        failed_server: impl Fn(&Incident) -> ServerId,
    ) -> Result<Option<Self>, Failure> {
        let Some(first) = incidents.first() else {
            return Ok(None);
        };

        if stage != Stage::Protect && incidents.iter().any(|incident| incident.id != first.id) {
            // Incidents form a chain if each moves the backups on from the target of the one before. A
            // failback undoes the chain from its start. Other stages continue at its end.
            let suggested = match stage {
                Stage::Failback => incidents.iter().min_by_key(|incident| &incident.opened_at),
                _ => incidents
                    .iter()
                    .find(|incident| !merged.iter().any(|later| later.supersedes(incident))),
            };
            return Err(usage("several incidents are open")
                .hint(Hint::flag(Flag::INCIDENT, &suggested.unwrap_or(first).id)));
        }

        let servers: BTreeSet<ServerId> = incidents.iter().copied().map(failed_server).collect();
        if servers.len() > 1 && incidents.iter().any(|incident| incident.id != first.id) {
            return Ok(None);
        }

        Ok(first
            .original_storages()
            .into_iter()
            .next()
            .map(|storage| Self { storage, servers }))
    }

    /// Returns this cluster's name for the failed storage, or `None` if the outage has no server
    /// or does not affect the cluster. `merged` are the cluster's incidents in the base.
    pub fn failed_storage_in(
        &self,

        cluster: &Cluster,
        stage: Stage,
        merged: &[&FoundIncident],
        requested_id: Option<&str>,
    ) -> Option<String> {
        if self.servers.is_empty() {
            return None;
        }

        let backup = &cluster.backup;
        let has_failed = |endpoint: &str| self.servers.contains(&cluster.server_at(endpoint));
        let is_on_server = |name: &&String| has_failed(&backup.storages[*name].endpoint());
        let used_storage = backup
            .storages
            .keys()
            .filter(is_on_server)
            .find(|name| backup.uses(name));
        let named_storage = backup
            .storages
            .keys()
            .filter(is_on_server)
            .find(|name| **name == self.storage);
        // Any storage in use on the endpoint makes the cluster affected. Prefer the outage's name.
        if let Some(used_storage) = used_storage {
            return Some(named_storage.unwrap_or(used_storage).clone());
        }

        // A cleanup removes a storage that is no longer in use.
        if named_storage.is_some() && stage == Stage::Cleanup {
            return named_storage.cloned();
        }

        // A merged incident may already have moved the backups away from the endpoint.
        let incident = merged
            .iter()
            .map(|overlay| &overlay.incident)
            .find(|incident| {
                requested_id == Some(&*incident.id) || has_failed(&incident.affected.endpoint)
            })?;
        incident.original_storages().into_iter().next()
    }
}

/// Resolves the value of `--storage`. It may also be the target of a merged incident, because
/// `status` shows that name.
pub fn resolve_storage_name<'a>(
    name: &str,
    clusters: &[Cluster],
    merged: impl Iterator<Item = &'a Incident>,
) -> String {
    if clusters
        .iter()
        .any(|cluster| cluster.backup.storages.contains_key(name))
    {
        return name.to_owned();
    }

    let mut moved_to_target = merged
        .filter(|incident| incident.writes_to_target() && incident.destination.target == name);
    let storage = moved_to_target.find_map(|incident| incident.destination.storages.first());
    storage.map_or(name, String::as_str).to_owned()
}

/// Returns the error for clusters without any storage. It claims nothing about other clusters.
pub fn no_storage_error(clusters: &[&Cluster]) -> Failure {
    let message = if let [cluster] = clusters {
        format!("`{}` lists no storage", cluster.id.namespaced_name())
    } else {
        let ids: Vec<String> = clusters
            .iter()
            .map(|cluster| format!("`{}`", cluster.id))
            .collect();
        format!("{} list no storage", abbreviate_list(&ids))
    };

    match clusters
        .iter()
        .find_map(|cluster| cluster.explain_disabled_backups())
    {
        Some(reason) => refused(format!("{message}: {reason}"))
            .hint("to take backups, set `backup.enabled: true`, with a storage and a schedule"),
        None => {
            refused(message).hint("to take backups, add a storage and a schedule under `backup`")
        }
    }
}

/// Returns the error for a storage that none of the clusters has. Its hint has the closest name.
pub fn unknown_storage_error<'a>(
    name: &str,
    clusters: impl IntoIterator<Item = &'a Cluster>,
) -> Failure {
    let mut names: Vec<&str> = clusters
        .into_iter()
        .flat_map(|cluster| cluster.backup.storages.keys())
        .map(String::as_str)
        .collect();
    names.sort_unstable();
    names.dedup();
    let message = format!(
        "no storage `{}`; the clusters have `{}`",
        name.escape_debug(),
        names.join("`, `")
    );

    refused(message).hint(Hint::flag(
        Flag::STORAGE,
        ArgumentValue::known_or(closest_name(name, names), "NAME"),
    ))
}

/// Names the first few clusters and counts the rest.
pub fn list_cluster_ids<'a>(ids: impl IntoIterator<Item = &'a ClusterId>) -> String {
    let names: Vec<String> = ids.into_iter().map(|id| format!("`{id}`")).collect();
    abbreviate_list(&names)
}
