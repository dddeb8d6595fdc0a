//! Which storage failed: as a flag, the diagnosis or the open incident says, else the only one that the clusters back up to.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use super::base::BaseState;
use super::incident::{none_merged, target_action};
use super::manual_change::mention_unmanaged;
use super::undecided::Question;
use crate::cli::IncidentArgs;
use crate::failure::{Failure, refused, usage};
use crate::model::cluster::{Cluster, ClusterId};
use crate::model::incident::{Incident, Stage};
use crate::model::name::nearest;
use crate::model::shell::quoted;
use crate::plan::endpoint_of;

/// The storage that failed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Outage {
    /// Its name in the cluster that was looked at first.
    pub storage: String,
    /// Its endpoint: every storage on it failed too. `None` if only this name counts.
    pub endpoint: Option<String>,
}

/// How much clusters write to an endpoint.
#[derive(Default)]
struct Load {
    clusters: BTreeSet<ClusterId>,
    /// The schedules of each storage there.
    schedules: BTreeMap<String, usize>,
}

impl Outage {
    /// Returns the storage that a flag names, which has to be on one endpoint.
    pub(super) fn named(state: &BaseState, storage: &str) -> Result<Self, Failure> {
        let mut endpoints: Vec<String> =
            state.clusters.iter().filter_map(|cluster| endpoint_of(cluster, storage)).collect();
        endpoints.sort();
        endpoints.dedup();
        match endpoints.as_slice() {
            [endpoint] => Ok(Self { storage: storage.to_owned(), endpoint: Some(endpoint.clone()) }),
            [] => Err(unknown(state, storage)),
            several => {
                let fact = format!(
                    "storage `{storage}` has different endpoints in different clusters: `{}`",
                    several.join("`, `")
                );
                let lists = |cluster: &&Cluster| endpoint_of(cluster, storage).is_some();
                let first = state.clusters.iter().find(lists).map(|cluster| cluster.id.to_string());
                Err(refused(fact).hint(format!("--cluster {}", quoted(&first.unwrap_or_default()))))
            }
        }
    }

    /// Returns the storage that failed if no flag names it. If that is open, returns the most likely one and a question.
    pub(super) fn find(state: &BaseState, clusters: &[&Cluster]) -> Result<(Self, Option<Question>), Failure> {
        let diagnosed = state.request.diagnosis.as_ref().and_then(|diagnosis| diagnosis.outage(clusters));
        if let Some(known) = diagnosed.map_or_else(|| of_incident(state, clusters), |known| Ok(Some(known)))? {
            return Ok((known, None));
        }
        let loads = loads(clusters);
        let outages: Vec<Self> = loads.iter().map(|(endpoint, load)| load.outage(endpoint)).collect();
        let Some(first) = outages.first() else {
            let name = clusters.first().map(|cluster| cluster.id.short()).unwrap_or_default();
            return Err(mention_unmanaged(
                state,
                refused(format!("`{name}` lists no storage: there are no backups to move")),
            ));
        };
        let names: Vec<&str> = outages.iter().map(|outage| outage.storage.as_str()).collect();
        let shown =
            |(outage, (endpoint, load)): (&Self, &(String, Load))| (outage.storage.clone(), load.shown(endpoint));
        let question = (outages.len() > 1).then(|| Question {
            flag: "--storage",
            set: |args, storage| args.selection.storage = Some(storage),
            text: "Which storage failed?",
            options: outages.iter().zip(&loads).map(shown).collect(),
            fact: format!("backups go to `{}`", names.join("`, `")),
            example: format!("--storage {}", quoted(&first.storage)),
        });
        Ok((first.clone(), question))
    }

    /// Returns the failed storage of a cluster: the one of that name, else the first in use on the endpoint, else the one
    /// that an open incident moved away from. `None` if the cluster does not back up there.
    pub(super) fn of_cluster(&self, state: &BaseState, cluster: &Cluster) -> Option<String> {
        let backup = &cluster.backup;
        let endpoint = self.endpoint.as_ref()?;
        let is_there = |name: &&String| backup.storages[*name].endpoint() == *endpoint;
        let used = backup.storages.keys().filter(is_there).find(|name| backup.uses(name));
        let named = backup.storages.keys().filter(is_there).find(|name| **name == self.storage);
        let id = state.request.incident.incident.as_deref();
        let is_asked = |incident: &&Incident| id == Some(&*incident.id) || incident.from.endpoint == *endpoint;
        let incidents = || state.incidents_of(&cluster.id).into_iter().map(|standing| &standing.incident);
        let moved = || incidents().find(is_asked).and_then(|incident| incident.old_homes().into_iter().next());
        // A storage that is to go has nobody left who writes to it.
        let listed = || named.cloned().filter(|_| state.request.incident.stage == Stage::Cleanup);
        used.map(|first| named.unwrap_or(first).clone()).or_else(listed).or_else(moved)
    }
}

impl Load {
    /// Returns the storage with the most schedules.
    fn outage(&self, endpoint: &str) -> Outage {
        let most = self.schedules.iter().rev().max_by_key(|(_, count)| **count);
        Outage { storage: most.map(|(name, _)| name.clone()).unwrap_or_default(), endpoint: Some(endpoint.to_owned()) }
    }

    /// Returns what a person picks by.
    fn shown(&self, endpoint: &str) -> String {
        let count = self.clusters.len();
        format!("{endpoint}, {count} cluster{}", if count == 1 { "" } else { "s" })
    }
}

/// Returns what the open incident of the clusters says; nothing if there is none, or if several say different things.
fn of_incident(state: &BaseState, clusters: &[&Cluster]) -> Result<Option<Outage>, Failure> {
    let IncidentArgs { incident: id, action, .. } = &state.request.incident;
    let wanted = action.or_else(|| target_action(state, clusters.first()?)).filter(|_| id.is_none());
    let mut open = state.asked_incidents();
    // Backups that an incident moved to volumes can move on to S3: that is another incident.
    open.retain(|incident| wanted.is_none_or(|wanted| incident.action == wanted));
    let ids: BTreeSet<&ClusterId> = clusters.iter().map(|cluster| &cluster.id).collect();
    open.retain(|incident| state.find_cluster(incident).is_some_and(|cluster| ids.contains(&cluster.id)));
    let Some(first) = open.first() else {
        let fact = "no merged incident has point-in-time recovery to turn on again: merge stage protect first";
        return match state.request.incident.stage {
            Stage::Protect => Ok(None),
            _ if let Some(failure) = state.missing_cluster_error() => Err(failure),
            Stage::Resume => Err(usage(fact).hint("leeward status")),
            Stage::Failback | Stage::Cleanup => Err(none_merged()),
        };
    };
    if state.request.incident.stage != Stage::Protect && open.iter().any(|incident| incident.id != first.id) {
        // A failback undoes a chain of incidents from its start. Other stages continue at its end.
        let suggested = match state.request.incident.stage {
            Stage::Failback => open.iter().min_by_key(|incident| &incident.opened_at),
            _ => open.iter().find(|incident| !state.incidents_in_base().any(|later| later.moved_on_from(incident))),
        };
        let id = quoted(&suggested.unwrap_or(first).id);
        return Err(usage("several incidents are open").hint(format!("--incident {id}")));
    }
    let is_one = open.iter().all(|incident| incident.from.endpoint == first.from.endpoint);
    let endpoint = Some(first.from.endpoint.clone());
    Ok(first.old_homes().into_iter().next().filter(|_| is_one).map(|storage| Outage { storage, endpoint }))
}

/// Returns the storages that clusters back up to, one for each endpoint, the one with the most schedules first.
pub fn storages_in_use(clusters: &[&Cluster]) -> Vec<String> {
    loads(clusters).iter().map(|(endpoint, load)| load.outage(endpoint).storage).collect()
}

/// Returns how much the clusters write to each endpoint, the most first. If they write to none, every storage counts.
fn loads(clusters: &[&Cluster]) -> Vec<(String, Load)> {
    let is_used = |cluster: &Cluster, name: &String| cluster.backup.uses(name);
    let has_use = clusters.iter().any(|cluster| cluster.backup.storages.keys().any(|name| is_used(cluster, name)));
    let mut loads: BTreeMap<String, Load> = BTreeMap::new();
    for cluster in clusters {
        let counted = cluster.backup.storages.iter().filter(|(name, _)| !has_use || is_used(cluster, name));
        for (name, storage) in counted {
            let load = loads.entry(storage.endpoint()).or_default();
            *load.schedules.entry(name.clone()).or_default() += cluster.backup.schedules_on(name).count();
            load.clusters.insert(cluster.id.clone());
        }
    }
    let mut loads: Vec<(String, Load)> = loads.into_iter().collect();
    loads.sort_by_key(|(_, load)| Reverse(load.schedules.values().sum::<usize>()));
    loads
}

/// Returns the storage that a person means: its name, or that of the target to which an incident moved backups, which is
/// what `status` shows.
pub(super) fn meant(state: &BaseState, name: &str) -> String {
    let is_listed = state.clusters.iter().any(|cluster| cluster.backup.storages.contains_key(name));
    let mut moved = state.incidents_in_base().filter(|incident| incident.has_moved() && incident.to.target == name);
    let storage = moved.find_map(|incident| incident.to.storages.first()).filter(|_| !is_listed);
    storage.map_or(name, String::as_str).to_owned()
}

/// Returns the refusal of a storage that no cluster lists.
fn unknown(state: &BaseState, storage: &str) -> Failure {
    let mut names: Vec<&str> =
        state.clusters.iter().flat_map(|cluster| cluster.backup.storages.keys()).map(String::as_str).collect();
    names.sort_unstable();
    names.dedup();
    if names.is_empty() {
        return refused("no cluster lists a storage: there are no backups to move");
    }
    let fact = format!("no storage `{}`; the clusters have `{}`", storage.escape_debug(), names.join("`, `"));
    let nearest = nearest(storage, names).unwrap_or("NAME");
    refused(fact).hint(format!("--storage {}", quoted(nearest)))
}
