//! Finds the clusters that still write to a server which an open incident has left.
//!
//! Such a cluster was left out of the pull request, or could not be read at the time. It shows no
//! failure until its next backup, which may be a day away.

use std::collections::{BTreeMap, BTreeSet};

use super::diagnosis::ClusterFailure;
use super::incident_ids::is_active;
use super::original_storage::{describe_fault, needs_write_probe};
use super::snapshot::Snapshot;
use crate::advance::{Outage, Progress, Reason};
use crate::lifecycle::Rollout;
use crate::model::cluster::Cluster;
use crate::model::incident::{Incident, Stage};
use crate::plan::selection::storages_in_use;
use crate::suggestion::Flag;
use crate::workflow::status::OpenIncident;

/// A cluster's storage on a server that has failed for other clusters.
pub(super) struct LeftBehind<'a> {
    pub(super) storage: &'a String,
    incident: &'a Incident,
    /// Whether the server failed for a cluster of the same site, so that no probe has to confirm it.
    is_same_site: bool,
}

/// How far an outage is assumed to reach.
#[derive(Clone, Copy, PartialEq, Eq)]
enum OutageScope {
    /// Only the site where the server failed.
    SameSite,
    /// Every site that shares the server. [`LeftBehind::is_at_risk`] checks this assumption against
    /// a probe.
    AllSites,
}

/// The outages that are proposed or merged and have not failed back, by endpoint.
pub(super) struct OpenOutages<'a> {
    snapshot: &'a Snapshot<'a>,
    by_endpoint: BTreeMap<&'a str, Vec<&'a OpenIncident>>,
}

impl<'a> OpenOutages<'a> {
    pub(super) fn new(snapshot: &'a Snapshot<'a>) -> Self {
        let mut by_endpoint: BTreeMap<&str, Vec<_>> = BTreeMap::new();
        for open in snapshot.incidents.values().flatten() {
            let incident = &open.incident;
            if incident.action.is_outage()
                && !incident.stage.has_reached(Stage::Failback)
                && is_active(open)
            {
                by_endpoint
                    .entry(&incident.affected.endpoint)
                    .or_default()
                    .push(open);
            }
        }
        Self {
            snapshot,
            by_endpoint,
        }
    }

    pub(super) fn endpoints(&self) -> BTreeSet<String> {
        self.by_endpoint.keys().map(ToString::to_string).collect()
    }

    /// Returns `None` if the cluster uses none of the servers, or has backed up there since.
    pub(super) fn find(&self, cluster: &'a Cluster) -> Option<LeftBehind<'a>> {
        let spec = &cluster.backup;
        let mut used = storages_in_use(&[cluster])
            .into_iter()
            .filter_map(|name| spec.storages.get(&name))
            .filter(|storage| spec.uses(&storage.name) && !storage.is_volume());
        used.find_map(|storage| {
            let incidents = self.by_endpoint.get(storage.endpoint().as_str())?;
            let find_incident = |scope| {
                incidents
                    .iter()
                    .find(|open| self.affects(open, cluster, scope))
            };
            let same_site = find_incident(OutageScope::SameSite);
            let open = same_site.or_else(|| find_incident(OutageScope::AllSites))?;
            Some(LeftBehind {
                storage: &storage.name,
                incident: &open.incident,
                is_same_site: same_site.is_some(),
            })
        })
    }

    /// Returns whether another cluster's incident affects `cluster`, if its outage has this scope.
    fn affects(&self, open: &OpenIncident, cluster: &Cluster, scope: OutageScope) -> bool {
        let outage = Outage {
            endpoint: &open.incident.affected.endpoint,
            seen_from: self.snapshot.location(&open.cluster),
            started_at: open.incident.opened_at.parse().ok(),
            // An outage extends to other sites only if it counts as confirmed.
            is_confirmed_by_probe: scope == OutageScope::AllSites,
        };
        open.cluster != cluster.id && self.snapshot.is_affected(cluster, &outage)
    }
}

impl LeftBehind<'_> {
    /// Asks a person to add the cluster to the incident, because no probe justifies that.
    pub(super) fn to_progress(&self, snapshot: &Snapshot<'_>, cluster: &Cluster) -> Progress {
        let id = &self.incident.id;
        let message = format!(
            "backups still go to `{}`, whose server has failed in incident `{id}`",
            self.storage
        );

        let mut command = snapshot
            .propose_command(id, Stage::Protect)
            .flag(Flag::CLUSTER, &cluster.id);
        for open in snapshot.incidents.values().flatten() {
            if open.incident.id == *id && open.rollout == Rollout::Proposed {
                command = command.flag(Flag::CLUSTER, &open.cluster);
            }
        }
        Progress::new(Reason::Diagnosis, message).hint(command.flag(Flag::STORAGE, self.storage))
    }

    /// Returns whether the cluster's next backup has to be expected to fail.
    pub(super) fn is_at_risk(&self, diagnosis: &ClusterFailure<'_>) -> bool {
        let probes = &diagnosis.report.probes;
        let passes_probe = probes.iter().any(|probe| {
            probe.storage.as_ref() == Some(self.storage) && describe_fault(probe).is_none()
        });
        if self.is_same_site {
            // The server has already failed from this site, so only a passing probe clears it. Even
            // that is not enough if it was full or lost its write quorum, because reads still work.
            !passes_probe || needs_write_probe(self.incident)
        } else {
            // The fault may be limited to the other site, for example to its network. It counts
            // here only if a probe finds the same cause as the incident.
            !passes_probe
                && diagnosis.is_confirmed_by_probe()
                && diagnosis.report.leading_suspect.cause.name() == self.incident.cause.name
        }
    }
}
