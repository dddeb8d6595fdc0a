//! The reviewed incidents, with the data that `advance` needs to continue them.

use leeward_adapters::git::Repository;
use leeward_core::advance::controller::OpenIncident;
use leeward_core::lifecycle::{BackupEvidence, Rollout, first_in_chain};
use leeward_core::model::incident::Stage;
use leeward_core::redact;
use leeward_core::report::ProposalStatus;

use super::review::IncidentReview;
use super::rollout::rollout_in_base;
use crate::state::incidents::IncidentRecord;

impl IncidentReview {
    /// Leaves out unreadable incidents.
    pub(crate) fn open_incidents(
        &self,
        repository: &Repository,
    ) -> anyhow::Result<Vec<OpenIncident>> {
        let mut incidents = Vec::new();
        for record in &self.records {
            let proposal = record
                .proposed
                .as_ref()
                .map(|branch| self.pull_requests.proposal_status(repository, branch))
                .transpose()?;
            incidents.extend(self.open_incident(record, proposal));
        }
        Ok(incidents)
    }

    fn open_incident(
        &self,
        record: &IncidentRecord,
        proposal: Option<ProposalStatus>,
    ) -> Option<OpenIncident> {
        let incident = record.incident.as_ref()?;
        let merged = self.merged_incidents.of(&incident.cluster);

        let rollout = match rollout_in_base(record, BackupEvidence::Unknown)? {
            // The branch continues an incident that the base no longer has.
            Rollout::Proposed if incident.stage == Stage::Resume => Rollout::Reverted,
            rollout => rollout,
        };

        Some(OpenIncident {
            cluster: self.roots.cluster_id(incident),
            incident: incident.clone(),
            first_in_chain: first_in_chain(incident, &merged).clone(),
            folder: record.folder.clone(),
            incident_file: record.incident_file(),
            state: self.roots.lifecycle_state(incident),
            rollout,
            description: redact::redact_url_credentials(&record.message),
            is_stage_reverted: record.is_active() && record.before_revert.is_some(),
            proposal,
        })
    }
}
