//! The reviewed incidents, with the data that `advance` needs to continue them.

use std::collections::BTreeMap;

use super::review::IncidentReview;
use super::rollout::rollout_in_base;
use crate::git::Repository;
use crate::lifecycle::{
    BackupEvidence, IncidentState, NextStep, Rollout, first_in_chain, next_step,
};
use crate::model::cluster::ClusterId;
use crate::model::incident::{Incident, Stage};
use crate::model::path::RepoPath;
use crate::redact;
use crate::report::ProposalStatus;
use crate::state::incidents::IncidentRecord;

/// One incident of one cluster.
pub(crate) struct OpenIncident {
    pub(crate) cluster: ClusterId,
    pub(crate) incident: Incident,
    /// The incident whose failback returns the backups to their original storage.
    pub(crate) first_in_chain: Incident,
    /// The folder of the overlay.
    pub(crate) folder: RepoPath,
    pub(crate) incident_file: String,
    /// Where the incident is in its lifecycle: its action, its stage and the work left for binlogs.
    pub(crate) state: IncidentState,
    /// How far that stage has got in Git, such as proposed, merged or reverted. A proposal for the
    /// next stage does not affect it, and it carries no evidence of backups.
    pub(crate) rollout: Rollout,
    /// The rollout in a sentence.
    pub(crate) description: String,
    /// Whether a revert has taken the incident back to an earlier stage.
    pub(crate) is_stage_reverted: bool,
    /// The unmerged branch that continues the incident.
    pub(crate) proposal: Option<ProposalStatus>,
}

impl OpenIncident {
    /// Returns whether this is a rotation with only its cleanup left to do.
    ///
    /// This assumes that a backup has succeeded with the new key, and does not check it.
    pub(crate) fn may_revoke_old_key(&self) -> bool {
        let assumed_rollout = Rollout::Merged(BackupEvidence::OnCurrentStorage);
        self.is_merged()
            && self.incident.has_new_keys()
            && next_step(self.state, assumed_rollout) == NextStep::Propose(Stage::Cleanup)
    }

    pub(crate) fn is_merged(&self) -> bool {
        matches!(
            self.rollout,
            Rollout::Merged(_) | Rollout::Drifted | Rollout::Unbuildable
        )
    }
}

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
        share_failback_proposals(&mut incidents);
        Ok(incidents)
    }

    fn open_incident(
        &self,
        record: &IncidentRecord,
        proposal: Option<ProposalStatus>,
    ) -> Option<OpenIncident> {
        let incident = record.incident.as_ref()?;
        let merged = self.merged_incidents.of(&incident.cluster);

        Some(OpenIncident {
            cluster: self.roots.cluster_id(incident),
            incident: incident.clone(),
            first_in_chain: first_in_chain(incident, &merged).clone(),
            folder: record.folder.clone(),
            incident_file: record.incident_file(),
            state: self.roots.lifecycle_state(incident),
            rollout: rollout_in_base(record, BackupEvidence::Unknown)?,
            description: redact::redact_url_credentials(&record.message),
            is_stage_reverted: record.is_active() && record.before_revert.is_some(),
            proposal,
        })
    }
}

/// The failback of several outages in a row is proposed under the id of the first. It continues the
/// last one too.
fn share_failback_proposals(incidents: &mut [OpenIncident]) {
    let mut failbacks = BTreeMap::new();
    for open in incidents.iter() {
        if let Some(proposal) = &open.proposal
            && proposal.stage == Stage::Failback
        {
            let key = (open.cluster.clone(), open.incident.id.clone());
            failbacks.insert(key, proposal.clone());
        }
    }

    for open in incidents.iter_mut().filter(|open| open.proposal.is_none()) {
        let key = (open.cluster.clone(), open.first_in_chain.id.clone());
        open.proposal = failbacks.get(&key).cloned();
    }
}
