//! Rehearses failovers: from every storage server for `check`, and from the failed ones for `advance`.
//!
//! The steps are those of [`super::plan_recovery`], with two differences: the base is read once
//! for all outages, and a cluster that cannot recover does not stop the others.

mod live;
mod outages;
mod runner;
mod selection;
mod unread;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use jiff::Timestamp;
use leeward_adapters::git::{Base, Tree};
use leeward_core::model::backup::Storage;
use leeward_core::model::cluster::{Cluster, ClusterId};
use leeward_core::model::config::Config;
use leeward_core::model::finding::{Finding, Level};
use leeward_core::model::incident::Incident;
use leeward_core::readiness::{
    FolderConflicts, OutageRehearsal, RehearsalError, SharedFolders, warn_assumed_source,
};
use leeward_core::setup::warn_plain_folders;
use leeward_core::source_proof::Provenance;

use super::base::{PlanContext, named_roots};
use super::evidence::live_backups::LiveBackups;
use super::evidence::provenance::find_provenances;
use super::manual::LiveSurvey;
use super::request::RecoveryRequest;
use super::selection::clusters::all_excluded_error;
use crate::state::Workspace;
use crate::state::sites::Observations;
use crate::state::source_proof::Provenances;
use crate::state::unread::UnreadSource;
use outages::{ServerIndex, group_by_outage};
use runner::OutageRunner;

pub(crate) struct Rehearsal {
    pub(crate) base: Base,
    pub(crate) config: Config,
    pub(crate) clusters: Vec<RehearsedCluster>,
    /// Empty if the request has no access to the sites.
    pub(crate) observations: Arc<Observations>,
    pub(crate) unread: Vec<UnreadSource>,
    /// The conflicts between clusters that share a folder on a storage. They can involve clusters
    /// that are not selected.
    pub(crate) folder_conflicts: FolderConflicts,
    /// The selected live clusters that leeward cannot change.
    pub(crate) survey: LiveSurvey,
    /// The warnings of discovery.
    pub(crate) findings: Vec<Finding>,
}

pub(crate) struct RehearsedCluster {
    pub(crate) cluster: Cluster,
    pub(crate) display_name: String,
    pub(crate) provenance: Provenance,
    /// Whether its folder is deployed several times.
    pub(crate) has_other_instances: bool,
    pub(crate) merged_incidents: Vec<Incident>,
    /// The incidents that have no merged stage.
    pub(crate) proposed_incidents: Vec<Incident>,
    /// Sorted by `targetOrder`.
    pub(crate) outages: Vec<OutageRehearsal>,
    /// One storage for each server that has no target.
    pub(crate) storages_without_target: Vec<String>,
}

impl RehearsedCluster {
    /// Returns the cluster's storages, and those that its recoveries would add.
    pub(crate) fn storages(&self) -> impl Iterator<Item = &Storage> {
        let recoveries = self.outages.iter().flat_map(|outage| &outage.outcome);
        let targets = recoveries.flat_map(|recovery| &recovery.storages);
        self.cluster.backup.storages.values().chain(targets)
    }
}

/// The failure of a server that a cluster writes to.
pub(crate) struct ServerFailure {
    /// As the cluster has it in Git.
    pub(crate) endpoint: String,
    /// The target of an open incident for this failure. It is used if the cluster has it too.
    pub(crate) chosen_target: Option<String>,
    /// Whether the diagnosis calls for a buffer. The diagnosis may be that of another cluster, so a
    /// buffer is chosen only if this cluster has no S3 target left that has not failed.
    pub(crate) prefers_buffer: bool,
}

pub(crate) type ServerFailures = BTreeMap<ClusterId, ServerFailure>;

/// Plans and proves stage protect for each selected cluster, each server that it uses, and each
/// target. Sites are read only if the request has `access`.
pub(crate) fn rehearse(
    workspace: &Workspace,
    request: &RecoveryRequest,
    now: Timestamp,
) -> anyhow::Result<Rehearsal> {
    let tree = workspace.base()?.tree()?;
    let builder = workspace.builder();
    let roots = named_roots(request);
    let mut state = PlanContext::read_roots(workspace, &tree, request, &builder, roots.as_deref())?;

    let mut unread = unread::find(&state);
    let mut survey = LiveSurvey::read(&state)?;
    live::require_listing(&state, &survey, &unread)?;
    let (ids, observations) = selection::select_and_observe(&state, &survey, &mut unread)?;
    live::select(&state, &mut survey, &mut unread);
    if ids.is_empty() && unread.is_empty() && survey.clusters.is_empty() {
        return Err(all_excluded_error().into());
    }
    let observations = Arc::new(observations);
    let mut clusters = rehearse_clusters(
        &mut state,
        &tree,
        &ids,
        &ServerFailures::new(),
        &observations,
        now,
    )?;

    advise_kustomizations(&mut state, &mut clusters);

    let mut assumptions: Vec<Finding> = clusters
        .values()
        .filter_map(|rehearsed| warn_assumed_source(&rehearsed.provenance))
        .collect();
    assumptions.dedup();
    state.findings.splice(..0, assumptions);
    state.findings.retain(|finding| {
        finding.level != Level::Note && !unread::REPLACED_FINDINGS.contains(&finding.id)
    });
    let mut folders = SharedFolders::default();
    for cluster in &state.clusters {
        let observation = observations.clusters.get(&cluster.id);
        folders.add(
            cluster,
            observation.and_then(|found| found.state.as_ref().ok()),
            observation
                .and_then(|found| found.backups.as_deref().ok())
                .unwrap_or_default(),
        );
    }

    Ok(Rehearsal {
        folder_conflicts: folders.find_conflicts(),
        config: state.config,
        findings: state.findings,
        clusters: clusters.into_values().collect(),
        observations,
        unread,
        survey,
        base: state.base.clone(),
    })
}

/// Advises committing a kustomization for each cluster in a plain folder. `advance` has no
/// `--create-kustomization`, so the folder needs one before an outage.
fn advise_kustomizations(
    state: &mut PlanContext,
    clusters: &mut BTreeMap<ClusterId, RehearsedCluster>,
) {
    for (id, rehearsed) in clusters {
        let Some(advice) = state.kustomization_advice(&id.root) else {
            continue;
        };

        let mut has_advice = false;
        if !state.request.create_kustomization {
            for outage in &mut rehearsed.outages {
                if let Err(RehearsalError::Failed(failure)) = &mut outage.outcome {
                    failure.hint = Some(advice.clone().into());
                    has_advice = true;
                }
            }
        }
        if !has_advice {
            let warning = warn_plain_folders([&id.root]);
            state
                .findings
                .extend(warning.map(|warning| warning.hint(advice)));
        }
    }
}

/// Like [`rehearse`], for servers that have failed. A cluster that the base does not build has no
/// entry.
pub(crate) fn rehearse_failures(
    workspace: &Workspace,
    request: &RecoveryRequest,
    failures: &ServerFailures,
    now: Timestamp,
) -> anyhow::Result<BTreeMap<ClusterId, RehearsedCluster>> {
    let tree = workspace.base()?.tree()?;
    let builder = workspace.builder();
    let mut state = PlanContext::read_roots(workspace, &tree, request, &builder, None)?;

    let ids: BTreeSet<ClusterId> = failures.keys().cloned().collect();
    let mut readable = ids.clone();
    readable.retain(|id| state.cluster(id).is_some());
    let observations = match &request.access {
        Some(access) => state.observe(&readable, access)?,
        None => Observations::default(),
    };
    rehearse_clusters(
        &mut state,
        &tree,
        &ids,
        failures,
        &Arc::new(observations),
        now,
    )
}

/// Rehearses the recovery of the clusters in `ids` from their `failures`. For a cluster that is not
/// in `failures`, each of its servers is assumed to fail in turn.
fn rehearse_clusters(
    state: &mut PlanContext,
    tree: &Tree<'_>,
    ids: &BTreeSet<ClusterId>,
    failures: &ServerFailures,
    observations: &Arc<Observations>,
    now: Timestamp,
) -> anyhow::Result<BTreeMap<ClusterId, RehearsedCluster>> {
    state.place_clusters(observations);
    let live = LiveBackups::from_observations(state, ids, Arc::clone(observations));
    let provenances = find_provenances(state, &live, ids)?;
    let mut clusters = describe_clusters(state, &provenances);
    // A rehearsal starts from the base alone. Otherwise it would have to keep the clusters of an
    // open pull request together.
    state.branches.open.clear();

    let servers = ServerIndex::new(&state.clusters);
    for (outage, selected) in group_by_outage(state, &servers, failures, &mut clusters) {
        state.target = Some(outage.target.clone());
        let runner = OutageRunner {
            state,
            tree,
            observations,
            provenances: &provenances,
            others: servers.find_possible_conflicts(state, &outage, &selected),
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

    for rehearsed in clusters.values_mut() {
        let outages = &mut rehearsed.outages;
        outages.sort_by_key(|outage| state.config.target_position(&outage.target));
    }
    Ok(clusters)
}

fn describe_clusters(
    state: &PlanContext,
    provenances: &Provenances,
) -> BTreeMap<ClusterId, RehearsedCluster> {
    let mut clusters = BTreeMap::new();
    for cluster in state
        .clusters
        .iter()
        .filter(|cluster| provenances.contains_key(&cluster.id))
    {
        let overlays = state.incidents_of(&cluster.id);
        let rehearsed = RehearsedCluster {
            cluster: cluster.clone(),
            display_name: state.display_name(&cluster.id),
            provenance: provenances[&cluster.id].clone(),
            has_other_instances: state.inventory.is_deployed_repeatedly(&cluster.id.root),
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
