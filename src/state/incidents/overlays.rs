//! Collects the overlays of one incident from the base, from leeward's branches and from the
//! history.

use std::collections::{BTreeMap, BTreeSet};

use leeward_adapters::git::Commit;
use leeward_core::model::incident::{FoundIncident, Incident, IncidentCluster, Stage};

use super::files::read_overlays;
use super::{IncidentBranches, branch_name};
use crate::state::Deployment;

/// Overlays by the full name of their cluster.
type OverlaysByCluster = BTreeMap<String, FoundIncident>;

pub(super) struct IncidentOverlays {
    id: String,
    merged: OverlaysByCluster,
    /// In chronological order.
    proposed: Vec<ProposedStage>,
}

struct ProposedStage {
    stage: Stage,
    /// Whether the stage has an unmerged branch.
    is_open: bool,
    overlays: OverlaysByCluster,
}

impl IncidentOverlays {
    /// Reads the overlays of the incident `id`. If it has neither files in the base nor branches,
    /// they come from leeward's last commit for it.
    pub(super) fn read(
        deployment: &Deployment,
        base_overlays: &[FoundIncident],
        branches: &IncidentBranches,
        id: &str,
        reads_merged_branches: bool,
    ) -> anyhow::Result<Self> {
        let repository = deployment.repository()?;
        let base = &deployment.revision;
        let read_commit = |commit: &Commit| -> anyhow::Result<OverlaysByCluster> {
            let overlays = read_overlays(&repository.tree(commit)?, id)?;
            Ok(index(&deployment.update_overlays(overlays), id))
        };

        let mut proposed = Vec::new();
        for stage in [Stage::Protect, Stage::Resume, Stage::Failback] {
            let branch = branch_name(id, stage);
            let open_tip = branches.open_tips.get(&branch);
            let merged_tip = branches.merged_tips.get(&branch);
            if let Some(tip) = open_tip.or(merged_tip.filter(|_| reads_merged_branches)) {
                proposed.push(ProposedStage {
                    stage,
                    is_open: open_tip.is_some(),
                    overlays: read_commit(tip)?,
                });
            }
        }

        let merged = index(base_overlays, id);
        if merged.is_empty()
            && proposed.is_empty()
            && let Some(commit) = repository.latest_incident_commit(&base.commit, id)?
        {
            let overlays = read_commit(&commit)?;
            let stages = overlays.values().map(|overlay| overlay.incident.stage);
            proposed.push(ProposedStage {
                stage: stages
                    .max_by_key(|stage| stage.position())
                    .unwrap_or(Stage::Protect),
                is_open: false,
                overlays,
            });
        }

        Ok(Self {
            id: id.to_owned(),
            merged,
            proposed,
        })
    }

    pub(super) fn id(&self) -> &str {
        &self.id
    }

    /// Returns the clusters, some of them more than once. A cluster whose overlay was removed from
    /// the base counts only on request, or if no other one is left there.
    pub(super) fn clusters(&self, includes_removed: bool) -> Vec<&IncidentCluster> {
        let includes_removed = includes_removed || self.merged.is_empty();
        let proposed = self
            .proposed
            .iter()
            .filter(|proposal| proposal.is_open || includes_removed)
            .flat_map(|proposal| proposal.overlays.values());
        let overlays = self.merged.values().chain(proposed);
        overlays.map(|overlay| &overlay.incident.cluster).collect()
    }

    /// Returns the incident files of the base that belong to none of `clusters`.
    pub(super) fn merged_except(
        &self,
        clusters: &[&IncidentCluster],
    ) -> impl Iterator<Item = &Incident> {
        let names: BTreeSet<String> = clusters
            .iter()
            .map(|cluster| cluster.to_selector())
            .collect();
        let others = self
            .merged
            .iter()
            .filter(move |(name, _)| !names.contains(*name));
        others.map(|(_, overlay)| &overlay.incident)
    }

    /// Returns the cluster's incident file from the base, or else that of its latest proposal.
    pub(super) fn latest_record(&self, cluster: &IncidentCluster) -> Option<&Incident> {
        let name = cluster.to_selector();
        let mut proposals = self.proposed.iter().rev();
        let overlay = (self.merged.get(&name))
            .or_else(|| proposals.find_map(|proposal| proposal.overlays.get(&name)))?;
        Some(&overlay.incident)
    }

    /// Returns the `requested` stage, or else the merged one, or else the latest proposed one,
    /// together with the overlay that represents it.
    pub(super) fn select(
        &self,
        cluster: &IncidentCluster,
        requested: Option<Stage>,
    ) -> (Stage, Option<&FoundIncident>) {
        let name = cluster.to_selector();
        let in_base = self.merged.get(&name);
        let merged_stage = in_base.map(|overlay| overlay.incident.stage);
        let stage = requested
            .or(merged_stage)
            .or(self.proposed.last().map(|proposal| proposal.stage))
            .unwrap_or(Stage::Protect);
        if merged_stage.is_some_and(|merged| merged.has_reached(stage)) {
            return (stage, in_base);
        }

        let proposal = self
            .proposed
            .iter()
            .find(|proposal| proposal.stage == stage);
        let on_branch = proposal.and_then(|proposal| proposal.overlays.get(&name));
        (stage, on_branch.or(in_base))
    }
}

/// Returns the last known files of an incident that the base does not have.
pub(crate) fn read_unmerged_records(
    deployment: &Deployment,
    branches: &IncidentBranches,
    id: &str,
) -> anyhow::Result<Vec<Incident>> {
    let overlays = IncidentOverlays::read(deployment, &[], branches, id, true)?;
    // The latest stage replaces the earlier ones.
    let by_cluster: OverlaysByCluster = (overlays.proposed.into_iter())
        .flat_map(|proposal| proposal.overlays)
        .collect();
    Ok(by_cluster
        .into_values()
        .map(|overlay| overlay.incident)
        .collect())
}

fn index(overlays: &[FoundIncident], id: &str) -> OverlaysByCluster {
    let own = overlays.iter().filter(|overlay| overlay.incident.id == id);
    own.map(|overlay| (overlay.incident.cluster.to_selector(), overlay.clone()))
        .collect()
}
