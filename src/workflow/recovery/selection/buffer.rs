//! Lets a request name an outage that began with a buffer: by either of its incident ids, or by the
//! storage that failed first. [`BufferLinks`] decides which incident handles which stage.

use std::collections::BTreeSet;

use leeward_core::failure::refused;
use leeward_core::lifecycle::BufferLinks;
use leeward_core::model::cluster::ClusterId;
use leeward_core::model::incident::{Action, Incident, Stage};
use leeward_core::suggestion::{Flag, Hint};

use super::incident::{known_action, target_action};
use super::requested_incident::RequestedIncident;
use super::selected::SelectedCluster;
use crate::state::incidents::read_unmerged_records;
use crate::workflow::recovery::base::PlanContext;

/// Replaces the id of a buffer with that of the failover after it, or the other way round, if the
/// requested stage belongs to the other one.
pub(crate) fn resolve_requested_incident(state: &PlanContext) -> anyhow::Result<RequestedIncident> {
    let options = &state.request.incident;
    let as_named = RequestedIncident {
        id: options.id.clone(),
        ..RequestedIncident::default()
    };
    let has_buffer = state
        .incidents_in_base()
        .any(|incident| incident.action == Action::Buffer);
    let Some(id) = options.id.as_ref().filter(|_| has_buffer) else {
        return Ok(as_named);
    };

    let mut named: Vec<&Incident> = state
        .incidents_in_base()
        .filter(|incident| incident.id == *id)
        .collect();
    let removed;
    if named.is_empty() && options.stage.has_reached(Stage::Failback) {
        removed = read_unmerged_records(state.deployment, &state.branches, id)?;
        named.extend(&removed);
    }
    let selectors = &state.request.selection.clusters;
    named.retain(|incident| {
        selectors.is_empty()
            || selectors
                .iter()
                .any(|name| incident.cluster.matches_selector(name))
    });

    if options.stage == Stage::Protect
        && let Some(first) = named.first()
    {
        let action = options
            .action
            .or_else(|| target_action(state, state.find_cluster(first)?));
        let is_on_buffer = first.action == Action::Buffer && first.writes_to_target();
        match action {
            Some(Action::Failover) if is_on_buffer => {
                return Ok(RequestedIncident {
                    id: None,
                    clusters: Some(cluster_ids(state, named.iter().copied())),
                    storage: first.original_storages().into_iter().next(),
                });
            }
            Some(_) => return Ok(as_named),
            None => {}
        }
    }

    let links = BufferLinks::new(state.incidents_in_base());
    let resolved = named
        .iter()
        .map(|incident| links.resolve(incident, Some(options.stage)));
    let linked: Vec<&Incident> = resolved.filter(|incident| incident.id != *id).collect();
    let Some(first) = linked.first() else {
        return Ok(as_named);
    };

    // `linked` lacks the clusters that are still on the buffer. They can be left out of stages
    // resume and cleanup, which they do not have. But every cluster has a failback, so refuse one
    // that would leave any out.
    let omits_failback = options.stage == Stage::Failback && linked.len() < named.len();
    if omits_failback || linked.iter().any(|incident| incident.id != first.id) {
        let message = format!(
            "stage {} of `{id}` needs several proposals, because its clusters are in different incidents",
            options.stage.as_str()
        );
        let cluster = Hint::flag(Flag::CLUSTER, first.cluster.to_selector());
        return Err(refused(message).hint(cluster).into());
    }

    Ok(RequestedIncident {
        id: Some(first.id.clone()),
        clusters: Some(cluster_ids(state, linked.iter().copied())),
        storage: None,
    })
}

fn cluster_ids<'a>(
    state: &PlanContext,
    incidents: impl Iterator<Item = &'a Incident>,
) -> BTreeSet<ClusterId> {
    incidents
        .filter_map(|incident| Some(state.find_cluster(incident)?.id.clone()))
        .collect()
}

/// Makes a failover start at the buffer, in each cluster whose backups have already moved from the
/// failed storage to one.
pub(crate) fn start_at_buffer(
    state: &PlanContext,
    selected: &[SelectedCluster],
) -> Vec<SelectedCluster> {
    let action = known_action(state, selected)
        .or_else(|| target_action(state, state.cluster(&selected.first()?.id)?));
    let links = BufferLinks::new(state.incidents_in_base());

    let find_buffer_storage = |SelectedCluster { id, storage }: &SelectedCluster| {
        if state.request.incident.stage == Stage::Failback
            || state.cluster(id)?.backup.uses(storage)
        {
            return None;
        }

        let overlays = state.incidents_of(id);
        let buffer = overlays
            .iter()
            .map(|overlay| &overlay.incident)
            .find(|incident| {
                incident.action == Action::Buffer
                    && incident.writes_to_target()
                    && incident.affected.storages.contains(storage)
            })?;
        let is_failover = match action {
            Some(action) => action == Action::Failover,
            None => links.failover_after(buffer).is_some(),
        };
        buffer
            .destination
            .storages
            .first()
            .filter(|_| is_failover)
            .cloned()
    };

    selected
        .iter()
        .map(|cluster| SelectedCluster {
            id: cluster.id.clone(),
            storage: find_buffer_storage(cluster).unwrap_or_else(|| cluster.storage.clone()),
        })
        .collect()
}
