//! Decides which incident a command applies to if a cluster has had several incidents in a row.
//!
//! Such incidents form a chain: each starts at the storage that the one before moved the backups
//! to. The failback of an incident also ends the later ones of its chain.

use std::collections::{BTreeMap, BTreeSet};

use crate::model::cluster::ClusterId;
use crate::model::incident::{Action, Incident, Stage};

/// Links each buffer to the failover that moved its backups from the volumes to S3.
///
/// Git records the two as separate incidents. They handle one outage, so the id of either selects
/// both.
pub struct BufferLinks<'a> {
    by_cluster: BTreeMap<ClusterId, Vec<&'a Incident>>,
}

impl<'a> BufferLinks<'a> {
    pub fn new(incidents: impl IntoIterator<Item = &'a Incident>) -> Self {
        let mut by_cluster: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for incident in incidents {
            let key = incident.cluster.group_key();
            by_cluster.entry(key).or_default().push(incident);
        }
        Self { by_cluster }
    }

    /// Returns the incident that handles `stage` when the user names `named`. `None` stands for the
    /// stage in effect. The links have to come from the incidents of the base branch.
    ///
    /// The failover has the settings in effect, so it handles every stage but the failback. That
    /// belongs to the buffer, which records the original storage. A merged failback removes the
    /// failover, and `named` may be the record from before that.
    pub fn resolve(&self, named: &'a Incident, stage: Option<Stage>) -> &'a Incident {
        let is_failback = stage == Some(Stage::Failback);
        if let Some(buffer) = self.buffer_before(named) {
            let is_removed = self.of_cluster(named).all(|other| other.id != named.id);
            let applies = if buffer.writes_to_target() {
                is_failback
            } else {
                is_removed && !matches!(stage, Some(Stage::Protect | Stage::Resume))
            };
            return if applies { buffer } else { named };
        }

        self.failover_after(named)
            .filter(|_| named.writes_to_target() && !is_failback)
            .unwrap_or(named)
    }

    /// Returns the buffer whose backups `failover` moved to S3.
    pub fn buffer_before(&self, failover: &Incident) -> Option<&'a Incident> {
        self.of_cluster(failover)
            .filter(|buffer| leaves_buffer(failover, buffer))
            .max_by_key(|buffer| &buffer.opened_at)
    }

    /// Returns the failover that moved the backups of `buffer` to S3.
    pub fn failover_after(&self, buffer: &Incident) -> Option<&'a Incident> {
        self.of_cluster(buffer)
            .filter(|failover| leaves_buffer(failover, buffer))
            .max_by_key(|failover| &failover.opened_at)
    }

    /// Returns the ids of the incidents that are linked to the incident `id` in any cluster.
    pub fn linked_ids(&self, id: &str) -> BTreeSet<&'a str> {
        let incidents = self.by_cluster.values().flatten();
        incidents
            .filter(|incident| incident.id == id)
            .filter_map(|named| self.buffer_before(named).or(self.failover_after(named)))
            .map(|linked| linked.id.as_str())
            .collect()
    }

    /// Returns the incidents of the cluster that `incident` belongs to.
    pub fn of_cluster(&self, incident: &Incident) -> impl Iterator<Item = &'a Incident> {
        let group = self.by_cluster.get(&incident.cluster.group_key());
        let incidents = group.into_iter().flatten().copied();
        incidents.filter(|other| other.cluster.is_same_cluster(&incident.cluster))
    }
}

fn leaves_buffer(failover: &Incident, buffer: &Incident) -> bool {
    failover.action == Action::Failover
        && failover.writes_to_target()
        && buffer.action == Action::Buffer
        && buffer.opened_at < failover.opened_at
        && failover.affects_target_of(buffer)
}

/// Returns the incident whose failback brings the backups home: the first of the chain.
/// `merged` are the incidents of the base branch.
pub fn first_in_chain<'a>(incident: &'a Incident, merged: &[&'a Incident]) -> &'a Incident {
    match find_previous(incident, merged) {
        Some(previous) => first_in_chain(previous, merged),
        None => incident,
    }
}

/// Returns the incident whose failback undoes `incident`. This is `incident` itself, unless that
/// would return the backups to a buffer, which is temporary.
pub fn incident_to_undo<'a>(incident: &'a Incident, merged: &[&'a Incident]) -> &'a Incident {
    // The other actions leave no failed storage, so their own failback undoes them.
    if !incident.action.is_outage() {
        return incident;
    }

    match find_previous(incident, merged) {
        Some(previous) if previous.action == Action::Buffer => incident_to_undo(previous, merged),
        Some(_) | None => incident,
    }
}

/// Returns the id for one command that undoes the incident `own_id` on several clusters.
/// `per_cluster` has the id of the [`incident_to_undo`] of each. If they differ, only the incident
/// itself has all of these clusters.
pub fn shared_incident_to_undo<'a>(
    own_id: &'a str,
    per_cluster: impl IntoIterator<Item = &'a str>,
) -> &'a str {
    let mut ids = per_cluster.into_iter();
    match ids.next() {
        Some(first) if ids.all(|id| id == first) => first,
        Some(_) | None => own_id,
    }
}

fn find_previous<'a>(incident: &Incident, merged: &[&'a Incident]) -> Option<&'a Incident> {
    merged.iter().copied().find(|other| {
        other.action.is_outage()
            && other.writes_to_target()
            && other.cluster.is_same_cluster(&incident.cluster)
            && other.opened_at < incident.opened_at
            && incident.affects_target_of(other)
    })
}
