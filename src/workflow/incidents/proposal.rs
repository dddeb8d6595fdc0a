//! Finds a proposal, which is one stage of one incident for one cluster, and determines whether it
//! is merged.
//!
//! A proposal adds or updates an overlay, the folder with the incident's patch, in the base branch.
//! Merged files are not enough: the cluster's kustomization also has to include the overlay.

use std::collections::BTreeMap;

use super::files::{
    INCIDENT_FILE, ensure_readable, find_missing_include, read_stage, read_valid_incidents,
};
use super::history::OverlayHistory;
use super::{IncidentBranches, ProposalQuery, branch_name, read_branches};
use crate::failure::{Failure, refused, usage};
use crate::git::{Base, ChangeStatus, Commit, Repository, Tree};
use crate::kustomize::files::{Entry, Files as _};
use crate::lifecycle::first_in_chain;
use crate::model::incident::{FoundIncident, Incident, Stage};
use crate::model::name::IncidentId;
use crate::plan::repair_command;
use crate::suggestion::{Subcommand, SuggestedCommand};
use crate::verify::{ContainsChange, MergedState, ProposalMerge};
use crate::workflow::recovery::{BackupBounds, find_backup_bounds, read_committed_config};

pub(crate) struct Proposal {
    pub(crate) base: Base,
    /// The overlay as it is in the base, or on its branch if `stage` is not merged.
    pub(crate) overlay: FoundIncident,
    pub(crate) stage: Stage,
    pub(crate) merge: ProposalMerge,
    /// The storages that this stage sends backups to.
    pub(crate) target_storages: Vec<String>,
    /// The storages that backups were moved away from, each with the id of the incident that moved
    /// them.
    pub(crate) original_storages: BTreeMap<String, String>,
    /// The first incident in a chain of failovers. Its failback returns the backups to the original
    /// storage.
    pub(crate) first_incident_id: String,
    /// Tells backups of this version of the change from older ones.
    pub(crate) bounds: BackupBounds,
}

impl Proposal {
    /// Finds the proposal that `query` describes. The kubeconfig `context` helps to select the
    /// cluster.
    ///
    /// # Errors
    /// Fails unless exactly one proposal matches.
    pub(crate) fn find(
        repository: &Repository,
        query: &ProposalQuery,
        context: Option<&str>,
    ) -> anyhow::Result<Self> {
        if query.stage == Some(Stage::Cleanup) {
            let failure =
                usage("stage cleanup changes nothing in the cluster that can be verified");
            return Err(failure
                .hint(SuggestedCommand::leeward(Subcommand::Status))
                .into());
        }

        let base = repository.base(query.repository.base.as_deref())?;
        let requested_id = query.incident.as_deref();
        if let Some(id) = requested_id {
            IncidentId::parse(id)?;
        }

        let tree = repository.tree(&base.commit)?;
        let base_overlays = read_valid_incidents(&tree)?;
        let branches = read_branches(repository, &base, requested_id)?;
        // `base_overlays` leaves out unreadable files. Report them before the selection can fail
        // with the misleading message "no incident".
        let found_no_incident = base_overlays.is_empty() && branches.open.is_empty();
        if requested_id.is_some() || found_no_incident {
            ensure_readable(&tree, requested_id)?;
        }

        let id = query.select_incident(repository, &base, &base_overlays, &branches)?;
        // If the user named no incident, the files of the selected one have not been checked yet.
        ensure_readable(&tree, Some(&id))?;

        let search = ProposalSearch {
            repository,
            base: &base,
            branches: &branches,
            query,
            id: &id,
        };
        let (overlay, stage) = search.select_overlay(&tree, &base_overlays, context)?;
        let state = search.merge_state(&tree, &overlay, stage)?;

        // These incidents currently send backups somewhere other than the original storage.
        let mut redirecting_incidents: Vec<&Incident> =
            base_overlays.iter().map(|other| &other.incident).collect();
        redirecting_incidents.retain(|other| other.writes_to_target());

        Ok(Self {
            merge: ProposalMerge {
                base: base.name.clone(),
                branch: branch_name(&id, stage),
                state,
            },
            bounds: find_backup_bounds(
                repository,
                &base.commit,
                &overlay.folder,
                &overlay.incident,
            )?,
            target_storages: overlay.incident.destination_storages(),
            original_storages: find_original_storages(&redirecting_incidents, &overlay.incident),
            first_incident_id: first_in_chain(&overlay.incident, &redirecting_incidents)
                .id
                .clone(),
            base,
            overlay,
            stage,
        })
    }

    pub(crate) fn incident(&self) -> &Incident {
        &self.overlay.incident
    }

    /// Checks whether a commit that Flux or Argo CD reports contains this proposal.
    pub(crate) fn check_commit(
        &self,
        repository: &Repository,
        commit_id: &str,
    ) -> anyhow::Result<ContainsChange> {
        let Some(commit) = repository.commit_by_id(commit_id) else {
            return Ok(ContainsChange::Unknown);
        };
        let tree = repository.tree(&commit)?;

        let file = self.overlay.folder.join(INCIDENT_FILE)?;
        let has_stage =
            read_stage(&tree, file.as_str())?.is_some_and(|stage| stage.has_reached(self.stage));
        if has_stage && find_missing_include(&tree, &self.overlay)?.is_none() {
            return Ok(ContainsChange::Yes);
        }

        // Argo CD may report a commit of rendered manifests. Check the commit they came from.
        match read_hydrator_source(&tree)? {
            Some(source_commit) => self.check_commit(repository, &source_commit),
            None => Ok(ContainsChange::No),
        }
    }
}

/// The search for the cluster and the stage, once the incident is known.
struct ProposalSearch<'a> {
    repository: &'a Repository,
    base: &'a Base,
    branches: &'a IncidentBranches,
    query: &'a ProposalQuery,
    id: &'a str,
}

/// The overlays, one per cluster, that were proposed for a stage.
struct ProposedStage {
    stage: Stage,
    overlays: Vec<FoundIncident>,
}

impl ProposalSearch<'_> {
    /// Selects the cluster, then the stage, and returns the overlay that has this stage.
    fn select_overlay(
        &self,
        base_tree: &Tree<'_>,
        base_overlays: &[FoundIncident],
        context: Option<&str>,
    ) -> anyhow::Result<(FoundIncident, Stage)> {
        let merged: Vec<&FoundIncident> = base_overlays
            .iter()
            .filter(|overlay| overlay.incident.id == self.id)
            .collect();
        let mut proposed = self.read_stages_from_branches()?;
        if merged.is_empty() && proposed.is_empty() {
            proposed.extend(self.read_stage_from_history()?);
        }

        let overlays = merged
            .iter()
            .copied()
            .chain(proposed.iter().flat_map(|proposal| &proposal.overlays));
        let clusters = overlays.map(|overlay| &overlay.incident.cluster).collect();
        let cluster = self.query.select_cluster(
            clusters,
            &read_committed_config(base_tree)?.unwrap_or_default(),
            context,
        )?;
        let is_for_cluster =
            |overlay: &&FoundIncident| overlay.incident.cluster.to_selector() == cluster;

        let in_base = merged.into_iter().find(is_for_cluster);
        let merged_stage = in_base.map(|overlay| overlay.incident.stage);
        let latest_proposed_stage = proposed.last().map(|proposal| proposal.stage);
        let stage = self
            .query
            .stage
            .or(merged_stage)
            .or(latest_proposed_stage)
            .unwrap_or(Stage::Protect);

        let proposal = proposed.iter().find(|proposal| proposal.stage == stage);
        let on_branch = proposal.and_then(|proposal| proposal.overlays.iter().find(is_for_cluster));
        let is_stage_merged = merged_stage.is_some_and(|merged| merged.has_reached(stage));
        let overlay = if is_stage_merged {
            in_base
        } else {
            on_branch.or(in_base)
        };

        let Some(overlay) = overlay else {
            let message = format!("incident `{}` has no stage {}", self.id, stage.as_str());
            return Err(refused(message)
                .hint(self.query.suggest(Subcommand::Status))
                .into());
        };
        Ok((overlay.clone(), stage))
    }

    /// Returns the stages that have a branch, in chronological order.
    fn read_stages_from_branches(&self) -> anyhow::Result<Vec<ProposedStage>> {
        let mut proposed = Vec::new();

        for stage in [Stage::Protect, Stage::Resume, Stage::Failback] {
            let branch = branch_name(self.id, stage);
            let mut tip = self.branches.open_tips.get(&branch);
            // A merged branch can hold an incident that was removed since, so it counts only if the
            // user names it.
            if self.query.incident.is_some() {
                tip = tip.or(self.branches.merged_tips.get(&branch));
            }

            if let Some(tip) = tip {
                proposed.push(ProposedStage {
                    stage,
                    overlays: self.read_overlays(tip)?,
                });
            }
        }

        Ok(proposed)
    }

    /// Reads leeward's last commit for an incident whose files and branches are gone.
    fn read_stage_from_history(&self) -> anyhow::Result<Option<ProposedStage>> {
        let Some(commit) = self
            .repository
            .latest_incident_commit(&self.base.commit, self.id)?
        else {
            return Ok(None);
        };

        let overlays = self.read_overlays(&commit)?;
        let latest = overlays
            .iter()
            .map(|overlay| overlay.incident.stage)
            .max_by_key(|stage| stage.position());

        Ok(Some(ProposedStage {
            stage: latest.unwrap_or(Stage::Protect),
            overlays,
        }))
    }

    fn read_overlays(&self, commit: &Commit) -> anyhow::Result<Vec<FoundIncident>> {
        let mut overlays = read_valid_incidents(&self.repository.tree(commit)?)?;
        overlays.retain(|overlay| overlay.incident.id == self.id);
        Ok(overlays)
    }

    fn merge_state(
        &self,
        base_tree: &Tree<'_>,
        overlay: &FoundIncident,
        stage: Stage,
    ) -> anyhow::Result<MergedState> {
        let FoundIncident { folder, incident } = overlay;
        let history = OverlayHistory {
            repository: self.repository,
            base: self.base,
            folder,
            incident,
        };
        let open_tip = self.branches.open_tips.get(&branch_name(self.id, stage));
        let short_id = |commit: &Commit| commit.short_id().to_owned();

        Ok(match (history.trace_stage(stage)?, open_tip) {
            (ChangeStatus::Merged { commit, merge }, _) => {
                match find_missing_include(base_tree, overlay)? {
                    Some(kustomization) => {
                        let repair = self.query.repository.apply_to(repair_command(incident));
                        MergedState::Inactive {
                            kustomization,
                            repair: repair.into(),
                        }
                    }
                    None => MergedState::Active {
                        commit: commit.as_ref().map(short_id),
                        merge: merge.as_ref().map(short_id),
                    },
                }
            }
            (ChangeStatus::Reverted(_) | ChangeStatus::NeverMerged, Some(tip)) => {
                MergedState::Open { tip: short_id(tip) }
            }
            (ChangeStatus::Reverted(commit), None) => MergedState::Reverted {
                by: short_id(&commit),
                summary: commit.summary,
            },
            (ChangeStatus::NeverMerged, None) if self.repository.is_shallow() => {
                MergedState::ShallowHistory
            }
            (ChangeStatus::NeverMerged, None) => {
                return Err(self.not_proposed_error(incident, stage).into());
            }
        })
    }

    fn not_proposed_error(&self, incident: &Incident, stage: Stage) -> Failure {
        let current = incident.stage.as_str();
        let requested = stage.as_str();

        refused(format!(
            "incident `{}` is at stage {current}, and {requested} is not proposed",
            self.id
        ))
        .hint(
            self.query
                .suggest(Subcommand::Propose)
                .flag("--incident", self.id)
                .flag("--stage", requested),
        )
    }
}

/// Returns the source commit, if the tree holds manifests that Argo CD's source hydrator rendered.
fn read_hydrator_source(tree: &Tree<'_>) -> anyhow::Result<Option<String>> {
    let path = "hydrator.metadata";
    let Some(Entry::File { .. }) = tree.entry(path)? else {
        return Ok(None);
    };

    let metadata: serde_json::Value = serde_json::from_slice(&tree.read(path)?).unwrap_or_default();
    Ok(metadata["drySha"].as_str().map(str::to_owned))
}

/// Maps each storage that the cluster's backups were moved away from to the id of that incident.
fn find_original_storages(
    redirecting_incidents: &[&Incident],
    incident: &Incident,
) -> BTreeMap<String, String> {
    let mut storages = BTreeMap::new();
    for other in redirecting_incidents
        .iter()
        .filter(|other| other.cluster.is_same_cluster(&incident.cluster))
    {
        for storage in other.original_storages() {
            storages.insert(storage, other.id.clone());
        }
    }

    storages
}
