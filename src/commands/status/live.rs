//! Reads the clusters of incidents: the custom resource and its Backups. Each cluster says what could not be read. A cluster
//! on a different API server is not an error, since one repository can have clusters of many.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use jiff::Timestamp;

use super::row::Row;
use super::sites::Sites;
use crate::cli::StatusArgs;
use crate::diagnose::clock::Live;
use crate::failure::Failure;
use crate::fleet::Fleet;
use crate::git::Tree;
use crate::model::backup::Backup;
use crate::model::cluster::{Cluster, ClusterId};
use crate::model::finding::Finding;
use crate::model::incident::Incident;
use crate::model::observed::{BackupObject, ClusterState};
use crate::report::{LiveBackup, LiveLine};
use crate::verify::{Proof, missing};
use crate::workflow::forges::access;
use crate::workflow::recovery::{Bounds, config_or_warning, load_fleet};
use crate::workflow::roots::builder;
use crate::workflow::sites::{Observation, Observations, Unobserved, observe};

/// How many Backups are shown.
const SHOWN: usize = 3;

#[derive(Default)]
pub(super) struct Looked {
    /// The API servers that were asked.
    pub(super) described: Option<String>,
    pub(super) config_warning: Option<Finding>,
    fleet: Fleet,
    clusters: BTreeMap<ClusterId, Observation>,
}

/// Reads the clusters of incidents, if flags name an API server.
///
/// # Errors
/// Refuses a kubeconfig that cannot be used.
pub(super) fn look(tree: &Tree<'_>, rows: &[Row], sites: &Sites, args: &StatusArgs) -> anyhow::Result<Looked> {
    if !args.cluster.is_named() {
        return Ok(Looked::default());
    }

    let (config, config_warning) = config_or_warning(tree);
    let fleet = load_fleet(tree, &builder(&args.builder), config)?;
    let incidents = rows.iter().filter_map(|row| row.incident.as_ref());
    let ids: BTreeSet<ClusterId> = incidents.map(|incident| cluster_id(incident, sites)).collect();
    let flags = access(&args.cluster, Duration::from_secs(args.builder.timeout));
    let Observations { servers, clusters } = observe(&fleet, &ids, &flags)?;

    Ok(Looked { described: Some(servers.join(", ")), config_warning, fleet, clusters })
}

/// Returns the identity of an incident's cluster as the base builds it, or else as the incident recorded it.
fn cluster_id(incident: &Incident, sites: &Sites) -> ClusterId {
    sites.cluster(incident).map_or_else(|| incident.cluster.id(), |cluster| cluster.id.clone())
}

/// Returns the reasons why parts of a cluster are unknown.
fn unobserved(observation: &Observation) -> impl Iterator<Item = &Unobserved> {
    observation.state.as_ref().err().into_iter().chain(observation.backups.as_ref().err())
}

impl Looked {
    /// Returns the failure of a run that could not read what it was asked to.
    pub(super) fn failure(&self) -> Option<Failure> {
        let failure = &self.clusters.values().flat_map(unobserved).find(|reason| reason.is_fatal)?.failure;
        Some(Failure { fact: format!("failed to read the cluster: {}", failure.fact), ..failure.clone() })
    }

    /// Returns the context that suggested commands need instead of `--context`: the configured one, or a placeholder if
    /// the context that was used leads to another site.
    pub(super) fn context(&self, incident: &Incident, sites: &Sites) -> Option<&str> {
        let id = cluster_id(incident, sites);
        let is_other_site = unobserved(self.clusters.get(&id)?).any(|reason| reason.is_other_site);
        if is_other_site { Some("NAME") } else { self.fleet.config().context(&id) }
    }

    /// Returns what is shown of an incident's cluster.
    pub(super) fn line(&self, incident: &Incident, sites: &Sites, bounds: Option<&Bounds>) -> Option<LiveLine> {
        let observation = self.clusters.get(&cluster_id(incident, sites))?;
        let state = observation.state.as_ref().ok();

        let mut own: Vec<&BackupObject> = observation.backups.iter().flatten().collect();
        own.sort_by_key(|backup| Reverse((backup.meta.created, &backup.meta.name)));

        let mut trouble: Vec<String> = unobserved(observation).map(|reason| reason.failure.fact.clone()).collect();
        trouble.dedup();

        let word =
            |state: &ClusterState| if state.state.is_empty() { "unknown".to_owned() } else { state.state.clone() };
        let block = state.and_then(|state| state.backup().ok());
        let is_left = |backup: &&&BackupObject| {
            let storage = &backup.storage;
            incident.from.storages.contains(storage) && block.as_ref().is_some_and(|block| !block.uses(storage))
        };
        Some(LiveLine {
            old_backups: own.iter().filter(is_left).map(|backup| backup.meta.name.clone()).collect(),
            old_backups_shown_by: None,
            state: state.map(word),
            is_ahead: sites.cluster(incident).zip(state).is_some_and(|(cluster, state)| {
                let is_there = |backup: &Backup| missing(incident, backup).is_none();
                !is_there(&cluster.backup) && state.backup().is_ok_and(|backup| is_there(&backup))
            }),
            is_observed: state.is_some_and(ClusterState::is_observed),
            confirmed_backup: sites
                .cluster(incident)
                .zip(bounds)
                .and_then(|(cluster, bounds)| confirmed(incident, &own, (cluster, bounds))),
            backups: own.iter().take(SHOWN).map(|backup| shown(backup)).collect(),
            trouble,
        })
    }

    /// Returns a custom resource and the facts for its clock, if the cluster and its Backups could be read.
    pub(super) fn live<'a>(&'a self, cluster: &'a Cluster, row: &Row) -> Option<(&'a ClusterState, Live<'a>)> {
        let name = &cluster.id.name;
        let observation = self.clusters.get(&cluster.id)?;
        let backups = observation.backups.as_ref().ok()?;
        let state = observation.state.as_ref().ok()?;
        let incident = row.incident.as_ref()?;
        // What was opened runs no schedule: only what was merged does.
        let begun_at = row.since.or_else(|| incident.opened_at.parse::<Timestamp>().ok());
        let renamed = incident.schedules.iter().filter(|moved| moved.now != moved.was);
        let begun = renamed.filter_map(|moved| Some((moved.now.clone(), begun_at?))).collect();
        Some((state, Live { cluster: name, backups, begun, is_paused: state.is_paused }))
    }
}

/// Returns the newest Backup that proves the new storage.
fn confirmed(incident: &Incident, own: &[&BackupObject], (cluster, bounds): (&Cluster, &Bounds)) -> Option<String> {
    let homes = incident.homes();
    let proof = Proof {
        incident: &incident.id,
        cluster: &incident.cluster.name,
        storages: &homes,
        since: bounds.since,
        change: &bounds.change,
        home: &cluster.backup,
    };
    own.iter().find(|backup| proof.is_given_by(backup)).map(|backup| backup.meta.name.clone())
}

fn shown(backup: &BackupObject) -> LiveBackup {
    LiveBackup {
        name: backup.meta.name.clone(),
        storage: backup.storage.clone(),
        state: backup.state.to_string(),
        created: backup.meta.created,
    }
}
