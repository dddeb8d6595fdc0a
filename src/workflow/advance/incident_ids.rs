//! Assigns failovers to incidents.
//!
//! By itself, `propose` continues the newest incident with the same action and failed server. That
//! is wrong if the clusters of one server have different targets, or if that incident's branch has a
//! cluster that cannot be planned now.

use std::collections::BTreeSet;

use super::snapshot::Snapshot;
use crate::advance::controller::{NewIncident, OpenIncident};
use crate::lifecycle::Rollout;
use crate::model::cluster::ClusterId;
use crate::model::incident::{Action, Stage};
use crate::model::server_id::ServerId;
use crate::plan::generate_incident_id;

pub(super) struct IncidentIds<'a> {
    snapshot: &'a Snapshot<'a>,
    /// The ids that this run has used or suggested.
    used: BTreeSet<String>,
    /// The failed servers for which this run has made a proposal.
    proposed_servers: BTreeSet<ServerId>,
}

impl<'a> IncidentIds<'a> {
    pub(super) fn new(snapshot: &'a Snapshot<'a>) -> Self {
        Self {
            snapshot,
            used: BTreeSet::new(),
            proposed_servers: BTreeSet::new(),
        }
    }

    /// Returns the incident for a proposal of `clusters`, or `None` if `propose` finds it by itself.
    pub(super) fn choose(
        &mut self,
        new: &NewIncident,
        action: Action,
        target: &str,
        clusters: &BTreeSet<&ClusterId>,
    ) -> anyhow::Result<Option<String>> {
        let incidents = self.snapshot.incidents.values().flatten();
        let related: Vec<&OpenIncident> = incidents
            .filter(|open| {
                let incident = &open.incident;
                incident.action == action
                    && self.snapshot.is_about_server(open, &new.server)
                    && !incident.stage.has_reached(Stage::Failback)
            })
            .collect();
        let is_unsuitable = |open: &&&OpenIncident| {
            let would_be_dropped =
                open.rollout == Rollout::Proposed && !clusters.contains(&open.cluster);
            open.incident.destination.target != target || would_be_dropped || open.is_declined()
        };
        let unsuitable: BTreeSet<&String> = related
            .iter()
            .filter(is_unsuitable)
            .map(|open| &open.incident.id)
            .collect();

        let extended = related.iter().find(|open| {
            open.rollout == Rollout::Proposed && !unsuitable.contains(&open.incident.id)
        });
        if let Some(open) = extended {
            return Ok(Some(open.incident.id.clone()));
        }
        if unsuitable.is_empty()
            && new.earlier_ids.is_empty()
            && !self.proposed_servers.contains(&new.server)
        {
            return Ok(None);
        }
        self.reserve(new).map(Some)
    }

    /// Returns an id that no incident has.
    pub(super) fn reserve(&mut self, new: &NewIncident) -> anyhow::Result<String> {
        self.used.extend(new.earlier_ids.iter().cloned());
        let taken = self.snapshot.taken_incident_ids()? | &self.used;
        let id = generate_incident_id(&new.storage, self.snapshot.now, &taken)?.to_string();
        self.used.insert(id.clone());
        Ok(id)
    }

    /// Records a proposal of this run that leaves `server`.
    pub(super) fn record(&mut self, server: &ServerId, id: Option<String>) {
        self.proposed_servers.insert(server.clone());
        self.record_all(id);
    }

    pub(super) fn record_all(&mut self, ids: impl IntoIterator<Item = String>) {
        self.used.extend(ids);
    }
}
