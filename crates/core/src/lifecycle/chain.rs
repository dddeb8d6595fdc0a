//! Decides which incident a failback applies to if a cluster has had several outages in a row.
//!
//! Such outages form a chain: each starts at the storage that the one before moved the backups to.
//! The failback of an incident also ends the later ones of its chain.

use crate::model::incident::{Action, Incident};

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
