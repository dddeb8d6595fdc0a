//! Finds incidents in Git. This module contacts no API server. It builds a root only to learn the
//! current id of a cluster that a record names by a former one.
//!
//! An incident has one overlay per cluster, in `<root>/recovery/<id>/`, whose `incident.yaml`
//! records its stage. Each stage is proposed on a branch of its own and then merged into the base,
//! the branch that the clusters deploy.
//!
//! - [`Incidents::list`] returns all incidents, for `status` and `advance`.
//! - [`Proposals::find`] selects one stage of one incident, for `verify`.
//! - [`IncidentStages`] has the proposed and merged stages of one incident, for `withdraw`.

mod bounds;
mod branches;
mod by_cluster;
mod closed;
mod files;
mod history;
mod linked;
mod list;
mod misplaced_overlay;
mod open_branch;
mod overlays;
mod proposal;
mod query;
mod record;
mod search;
mod stages;

use leeward_adapters::git::{Base, Repository};
use leeward_core::discovery::IncidentFile;
use leeward_core::model::incident::{FoundIncident, Incident};

use super::Deployment;
pub(crate) use bounds::{BackupBounds, find_backup_bounds, overlay_digest};
pub(crate) use branches::{IncidentBranches, branch_name, incident_id_of, parse_branch_name};
pub(crate) use by_cluster::IncidentsByCluster;
pub(crate) use closed::{REMOVAL_SEARCH_PERIOD, read_closed_incidents, read_removed_ids};
pub(crate) use files::{file_history_command, is_overlay_folder, read_overlays};
pub(crate) use list::IncidentList;
pub(crate) use misplaced_overlay::describe_misplaced;
pub(crate) use overlays::read_unmerged_records;
pub(crate) use proposal::{ClusterScope, Proposal, Proposals};
pub(crate) use query::ProposalQuery;
pub(crate) use record::{IncidentRecord, ProposedBranch};
pub(crate) use stages::IncidentStages;

/// The incidents that one commit has merged, and those that leeward's branches propose for it.
pub(crate) struct Incidents<'a> {
    deployment: &'a Deployment,
    repository: &'a Repository,
    base: &'a Base,
    /// The `incident.yaml` files of the base, including those that do not parse.
    files: &'a [IncidentFile],
    parsed: &'a [FoundIncident],
    pub(crate) branches: IncidentBranches,
}

impl<'a> Incidents<'a> {
    /// Returns the merged incidents, and then the proposed ones.
    pub(crate) fn all(&self) -> Vec<&Incident> {
        let merged = self.parsed.iter().map(|found| &found.incident);
        let proposed = self.branches.open.iter().map(|(_, incident)| incident);
        merged.chain(proposed).collect()
    }

    /// Reads the branches as they are now, because a fetch or a push moves them.
    ///
    /// # Errors
    /// Fails if a branch of the incident `required_id` is unreadable. Other unreadable branches become
    /// findings.
    pub(crate) fn read(
        deployment: &'a Deployment,
        required_id: Option<&str>,
    ) -> anyhow::Result<Self> {
        let repository = deployment.repository()?;
        let base = &deployment.revision;

        let mut branches = branches::read_branches(repository, base, required_id)?;
        for (_, incident) in &mut branches.open {
            let stored = (incident.id.clone(), incident.cluster.id());
            branches.stored_ids.insert(stored);
            *incident = deployment.update_incident(incident.clone());
        }

        Ok(Self {
            deployment,
            repository,
            base,
            files: deployment.incident_files()?,
            parsed: deployment.parsed_incidents()?,
            branches,
        })
    }
}
