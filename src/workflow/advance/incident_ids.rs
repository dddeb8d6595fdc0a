//! Assigns failovers to incidents.
//!
//! By itself, `propose` continues the newest incident with the same action and failed endpoint. That
//! is wrong if the clusters of one server have different targets, or if that incident's branch has a
//! cluster that cannot be planned now.

use std::collections::BTreeSet;

use super::rescue::RescueGroup;
use super::snapshot::Snapshot;
use crate::failure::Failure;
use crate::lifecycle::Rollout;
use crate::model::cluster::ClusterId;
use crate::model::incident::{Action, Stage};
use crate::plan::generate_incident_id;
use crate::report::PullRequestStatus;
use crate::workflow::status::OpenIncident;

pub(super) struct IncidentIds<'a> {
    snapshot: &'a Snapshot<'a>,
    /// It is not read again after a push, so that two runs at once choose the same ids.
    taken: BTreeSet<String>,
    /// The failed endpoints for which this run has made a proposal.
    proposed_endpoints: BTreeSet<String>,
}

impl<'a> IncidentIds<'a> {
    pub(super) fn new(snapshot: &'a Snapshot<'a>) -> anyhow::Result<Self> {
        Ok(Self {
            snapshot,
            taken: snapshot.taken_incident_ids()?,
            proposed_endpoints: BTreeSet::new(),
        })
    }

    /// Returns the incident for a proposal of `clusters`, or `None` if `propose` finds it by itself.
    pub(super) fn choose(
        &mut self,
        group: &RescueGroup<'_>,
        action: Action,
        target: &str,
        clusters: &BTreeSet<&ClusterId>,
    ) -> Result<Option<String>, Failure> {
        let related: Vec<&OpenIncident> = self
            .snapshot
            .outage_incidents(&group.endpoint, action)
            .collect();
        let is_unsuitable = |open: &&&OpenIncident| {
            let would_be_dropped =
                open.rollout == Rollout::Proposed && !clusters.contains(&open.cluster);
            open.incident.destination.target != target || would_be_dropped || is_declined(open)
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
            && !group.needs_new_incident()
            && !self.proposed_endpoints.contains(&group.endpoint)
        {
            return Ok(None);
        }
        self.reserve(group).map(Some)
    }

    /// Returns an id that no incident has.
    pub(super) fn reserve(&mut self, group: &RescueGroup<'_>) -> Result<String, Failure> {
        self.taken.extend(group.earlier_ids.iter().cloned());
        let id = generate_incident_id(&group.storage, self.snapshot.now, &self.taken)?.to_string();
        self.taken.insert(id.clone());
        Ok(id)
    }

    /// Records a proposal of this run.
    pub(super) fn record(&mut self, group: &RescueGroup<'_>, id: Option<String>) {
        self.proposed_endpoints.insert(group.endpoint.clone());
        self.taken.extend(id);
    }
}

impl Snapshot<'_> {
    /// Returns the target that other clusters already have for an outage, possibly by a person's choice.
    pub(super) fn chosen_target(&self, group: &RescueGroup<'_>) -> Option<&String> {
        let newest = self
            .outage_incidents(&group.endpoint, group.action)
            .filter(|open| is_active(open))
            .max_by_key(|open| &open.incident.opened_at)?;
        Some(&newest.incident.destination.target)
    }

    /// Returns the incidents that leave `endpoint` and have not failed back, once for each cluster.
    fn outage_incidents(
        &self,
        endpoint: &str,
        action: Action,
    ) -> impl Iterator<Item = &OpenIncident> {
        self.incidents.values().flatten().filter(move |open| {
            let incident = &open.incident;
            incident.action == action
                && incident.affected.endpoint == endpoint
                && !incident.stage.has_reached(Stage::Failback)
        })
    }
}

/// Returns whether an incident is merged, or still may be.
pub(super) fn is_active(open: &OpenIncident) -> bool {
    open.is_merged() || (open.rollout == Rollout::Proposed && !is_declined(open))
}

/// Returns whether the first pull request of an incident was closed.
fn is_declined(open: &OpenIncident) -> bool {
    let pull = open
        .proposal
        .as_ref()
        .and_then(|proposal| proposal.pull_request.as_ref());
    open.rollout == Rollout::Proposed && pull.is_some_and(PullRequestStatus::is_closed)
}
