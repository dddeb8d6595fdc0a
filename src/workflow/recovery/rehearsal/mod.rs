//! Rehearses the failure of every storage server, for `leeward check`.
//!
//! The steps are those of [`recover`](super::recover), with two differences: the base is read once
//! for all outages, and a cluster that cannot recover does not stop the others.

mod outages;
mod runner;
mod selection;
mod unread;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use jiff::Timestamp;

use super::base::{BaseState, named_roots};
use super::request::RecoveryRequest;
use crate::git::{Base, Repository};
use crate::model::cluster::{Cluster, ClusterId};
use crate::model::config::Config;
use crate::model::finding::{Finding, Level};
use crate::model::incident::Incident;
use crate::readiness::OutageRehearsal;
use crate::workflow::sites::Observations;
use outages::{EndpointIndex, group_by_outage};
use runner::OutageRunner;
pub(crate) use unread::{UnreadReason, UnreadSource};

pub(crate) struct Rehearsal {
    pub base: Base,
    pub config: Config,
    pub clusters: Vec<RehearsedCluster>,
    /// Empty if the request has no access to the sites.
    pub observations: Arc<Observations>,
    pub unread: Vec<UnreadSource>,
    /// The warnings of discovery.
    pub findings: Vec<Finding>,
}

pub(crate) struct RehearsedCluster {
    pub cluster: Cluster,
    pub display_name: String,
    pub merged_incidents: Vec<Incident>,
    /// The incidents that have no merged stage.
    pub proposed_incidents: Vec<Incident>,
    pub outages: Vec<OutageRehearsal>,
    /// One storage for each server that has no target.
    pub storages_without_target: Vec<String>,
}

/// Plans and proves stage protect for each selected cluster, each server that it uses, and each
/// target. Sites are read only if the request has `access`.
pub(crate) fn rehearse(
    repository: &Repository,
    request: &RecoveryRequest,
    now: Timestamp,
) -> anyhow::Result<Rehearsal> {
    let base = repository.base(request.repository.base.as_deref())?;
    let tree = repository.tree(&base.commit)?;
    let builder = request.build.create_builder();
    let roots = named_roots(request);
    let mut state = BaseState::read_roots(
        repository,
        &base,
        &tree,
        request,
        &builder,
        roots.as_deref(),
    )?;

    let mut unread = unread::find(&state);
    let (ids, observations) = selection::select_and_observe(&state, &mut unread)?;
    let observations = Arc::new(observations);
    let mut clusters = describe_clusters(&state, &ids);
    // A rehearsal starts from the base alone. Otherwise it would have to keep the clusters of an
    // open pull request together.
    state.branches.open.clear();

    let endpoints = EndpointIndex::new(&state.clusters);
    for (outage, selected) in group_by_outage(&state, &mut clusters) {
        state.target = Some(outage.target.clone());
        let runner = OutageRunner {
            state: &state,
            tree: &tree,
            observations: &observations,
            others: endpoints.find_possible_conflicts(&state, &outage, &selected),
            now,
        };

        let mut outcomes = runner.run(&selected);
        for member in selected {
            let rehearsed = clusters
                .get_mut(&member.id)
                .expect("the cluster is selected");
            rehearsed.outages.push(OutageRehearsal {
                storage: member.storage,
                target: outage.target.clone(),
                outcome: outcomes
                    .remove(&member.id)
                    .expect("each cluster has an outcome"),
            });
        }
    }

    state.findings.retain(|finding| {
        finding.level != Level::Note && !unread::REPLACED_FINDINGS.contains(&finding.id)
    });
    Ok(Rehearsal {
        config: state.config,
        findings: state.findings,
        clusters: clusters.into_values().collect(),
        observations,
        unread,
        base,
    })
}

fn describe_clusters(
    state: &BaseState,
    ids: &BTreeSet<ClusterId>,
) -> BTreeMap<ClusterId, RehearsedCluster> {
    let mut clusters = BTreeMap::new();
    for cluster in state
        .clusters
        .iter()
        .filter(|cluster| ids.contains(&cluster.id))
    {
        let overlays = state.incidents_of(&cluster.id);
        let rehearsed = RehearsedCluster {
            cluster: cluster.clone(),
            display_name: state.display_name(&cluster.id),
            merged_incidents: overlays
                .iter()
                .map(|overlay| overlay.incident.clone())
                .collect(),
            proposed_incidents: Vec::new(),
            outages: Vec::new(),
            storages_without_target: Vec::new(),
        };
        clusters.insert(cluster.id.clone(), rehearsed);
    }

    for (_, incident) in &state.branches.open {
        let cluster = state.find_cluster(incident);
        let Some(rehearsed) = cluster.and_then(|cluster| clusters.get_mut(&cluster.id)) else {
            continue;
        };
        let mut known = rehearsed
            .merged_incidents
            .iter()
            .chain(&rehearsed.proposed_incidents);
        if !known.any(|other| other.id == incident.id) {
            rehearsed.proposed_incidents.push(incident.clone());
        }
    }
    clusters
}
