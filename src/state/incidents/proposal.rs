//! Finds proposals and determines whether they are merged. A proposal is one stage of one incident
//! for one cluster.
//!
//! A proposal adds or updates an overlay, the folder with the incident's patch, in the base branch.
//! Merged files are not enough: the cluster's kustomization also has to include the overlay.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry as MapEntry;

use leeward_adapters::git::{Base, ChangeStatus, Commit, Repository, Tree};
use leeward_core::discovery::IncidentFile;
use leeward_core::failure::{Failure, refused, usage};
use leeward_core::lifecycle::{BufferLinks, first_in_chain};
use leeward_core::model::incident::{FoundIncident, Incident, IncidentCluster, Stage};
use leeward_core::model::name::IncidentId;
use leeward_core::plan::repair_command;
use leeward_core::suggestion::{Flag, Subcommand, SuggestedCommand};
use leeward_core::verify::{ContainsChange, MergedState, ProposalMerge};
use leeward_kustomize::files::{Entry, Files as _};

use super::files::{
    INCIDENT_FILE, ensure_readable, find_missing_include, read_stage, select_overlays,
};
use super::history::OverlayHistory;
use super::overlays::IncidentOverlays;
use super::{
    BackupBounds, IncidentBranches, Incidents, ProposalQuery, branch_name, find_backup_bounds,
};
use crate::state::Deployment;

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
    /// The storages that this failback returns the backups to.
    pub(crate) first_storages: Vec<String>,
    /// Tells backups of this version of the change from older ones.
    pub(crate) bounds: BackupBounds,
}

/// The clusters of an incident that a search covers.
#[derive(Clone, Copy)]
pub(crate) enum ClusterScope<'a> {
    /// Those that match the query and the kubeconfig context.
    Matching { context: Option<&'a str> },
    /// Those that an earlier search found.
    Exactly(&'a [IncidentCluster]),
}

/// The proposals of one incident.
pub(crate) struct Proposals {
    pub(crate) base: Base,
    pub(crate) incident_id: String,
    /// The selected clusters, sorted by name. Never empty.
    pub(crate) selected: Vec<(IncidentCluster, anyhow::Result<Proposal>)>,
    /// The incident files of the base that are in effect for the other clusters.
    pub(crate) unselected: Vec<Incident>,
}

impl Proposals {
    /// Finds the proposals that `query` describes. The id of a buffer and that of the failover after
    /// it select the same ones.
    ///
    /// # Errors
    /// Fails unless exactly one incident and at least one of its clusters match.
    pub(crate) fn find(
        deployment: &Deployment,
        query: &ProposalQuery,
        scope: ClusterScope<'_>,
    ) -> anyhow::Result<Self> {
        if query.stage == Some(Stage::Cleanup) {
            let failure =
                usage("stage cleanup changes nothing in the cluster that can be verified");
            return Err(failure
                .hint(SuggestedCommand::leeward(Subcommand::Status))
                .into());
        }

        let requested_id = query.incident.as_deref();
        if let Some(id) = requested_id {
            IncidentId::parse(id)?;
        }

        let Incidents {
            repository,
            base,
            files,
            parsed,
            branches,
            ..
        } = Incidents::read(deployment, requested_id)?;
        let tree = deployment.tree()?;
        let base_overlays = select_overlays(parsed);
        // `base_overlays` leaves out unreadable files. Report them before the selection can fail
        // with the misleading message "no incident".
        let found_no_incident = base_overlays.is_empty() && branches.open.is_empty();
        if requested_id.is_some() || found_no_incident {
            ensure_readable(files, requested_id)?;
        }

        let links = BufferLinks::new(base_overlays.iter().map(|overlay| &overlay.incident));
        let id = query.select_incident(repository, base, &base_overlays, &links, &branches)?;
        let search = ProposalSearch {
            deployment,
            repository,
            base,
            tree: &tree,
            files,
            base_overlays: &base_overlays,
            links: &links,
            branches: &branches,
            query,
        };
        let named = search.read_overlays(&id)?;
        let clusters = match scope {
            ClusterScope::Matching { context } => query.select_clusters(
                named.clusters(query.cluster.is_some()),
                deployment.config()?,
                context,
            )?,
            ClusterScope::Exactly(clusters) => clusters.iter().collect(),
        };

        let mut linked = BTreeMap::new();
        let mut selected = Vec::new();
        for &cluster in &clusters {
            let resolved = named
                .latest_record(cluster)
                .map(|record| links.resolve(record, query.stage))
                .filter(|resolved| resolved.id != id);
            let proposal = match resolved {
                None => search.find(&named, cluster),
                Some(resolved) => {
                    let overlays = match linked.entry(&resolved.id) {
                        MapEntry::Occupied(entry) => entry.into_mut(),
                        MapEntry::Vacant(entry) => {
                            entry.insert(search.read_overlays(&resolved.id)?)
                        }
                    };
                    search.find(overlays, &resolved.cluster)
                }
            };
            selected.push((cluster.clone(), proposal));
        }

        let unselected = named
            .merged_except(&clusters)
            .map(|incident| links.resolve(incident, None).clone())
            .collect();
        Ok(Self {
            base: base.clone(),
            incident_id: id.clone(),
            selected,
            unselected,
        })
    }
}

impl Proposal {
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

/// The state of Git that the proposals of all clusters are looked up in.
struct ProposalSearch<'a, 'repo> {
    deployment: &'a Deployment,
    repository: &'a Repository,
    base: &'a Base,
    tree: &'a Tree<'repo>,
    files: &'a [IncidentFile],
    base_overlays: &'a [FoundIncident],
    links: &'a BufferLinks<'a>,
    branches: &'a IncidentBranches,
    query: &'a ProposalQuery,
}

impl ProposalSearch<'_, '_> {
    fn read_overlays(&self, id: &str) -> anyhow::Result<IncidentOverlays> {
        ensure_readable(self.files, Some(id))?;
        // A merged branch can hold an incident that was removed since, so it counts only if the
        // user names the incident.
        let reads_merged_branches = self.query.incident.is_some();
        IncidentOverlays::read(
            self.deployment,
            self.base_overlays,
            self.branches,
            id,
            reads_merged_branches,
        )
    }

    fn find(
        &self,
        overlays: &IncidentOverlays,
        cluster: &IncidentCluster,
    ) -> anyhow::Result<Proposal> {
        let id = overlays.id();
        let (stage, overlay) = overlays.select(cluster, self.query.stage);
        let Some(overlay) = overlay else {
            let message = format!("incident `{id}` has no stage {}", stage.as_str());
            return Err(refused(message)
                .hint(self.query.suggest(Subcommand::Status))
                .into());
        };
        let FoundIncident { folder, incident } = overlay;

        // These incidents currently send backups somewhere other than the original storage.
        let mut redirecting_incidents: Vec<&Incident> = self.links.of_cluster(incident).collect();
        redirecting_incidents.retain(|other| other.writes_to_target());
        let first = first_in_chain(incident, &redirecting_incidents);

        Ok(Proposal {
            merge: ProposalMerge {
                base: self.base.name.clone(),
                branch: branch_name(id, stage),
                state: self.merge_state(overlay, stage)?,
            },
            bounds: find_backup_bounds(self.repository, &self.base.commit, folder, incident)?,
            target_storages: incident.destination_storages(),
            original_storages: find_original_storages(&redirecting_incidents),
            first_incident_id: first.id.clone(),
            first_storages: first.original_storages(),
            base: self.base.clone(),
            overlay: overlay.clone(),
            stage,
        })
    }

    fn merge_state(&self, overlay: &FoundIncident, stage: Stage) -> anyhow::Result<MergedState> {
        let FoundIncident { folder, incident } = overlay;
        let history = OverlayHistory {
            repository: self.repository,
            base: self.base,
            folder,
            incident,
        };
        let open_tip = self
            .branches
            .open_tips
            .get(&branch_name(&incident.id, stage));
        let short_id = |commit: &Commit| commit.short_id().to_owned();

        Ok(match (history.trace_stage(stage)?, open_tip) {
            (ChangeStatus::Merged { commit, merge }, _) => {
                match find_missing_include(self.tree, overlay)? {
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
            incident.id
        ))
        .hint(
            self.query
                .suggest(Subcommand::Propose)
                .flag(Flag::INCIDENT, &incident.id)
                .flag(Flag::STAGE, requested),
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
fn find_original_storages(redirecting_incidents: &[&Incident]) -> BTreeMap<String, String> {
    let mut storages = BTreeMap::new();
    for other in redirecting_incidents {
        for storage in other.original_storages() {
            storages.insert(storage, other.id.clone());
        }
    }

    storages
}
