//! Derives from the record of an incident how far its change is deployed.

use leeward_core::lifecycle::{BackupEvidence, Rollout};
use leeward_core::report::IncidentGitState;

use crate::state::incidents::IncidentRecord;

/// Returns how far the incident's change is deployed, or `None` if the incident file is unreadable.
pub(super) fn rollout(record: &IncidentRecord, evidence: BackupEvidence) -> Option<Rollout> {
    // A branch for the stage that is already merged repairs that stage.
    let stage = record.incident.as_ref()?.stage;
    let is_repair_proposed = record
        .proposed
        .as_ref()
        .is_some_and(|branch| branch.stage == stage && !branch.is_abandoned());

    Some(match rollout_in_base(record, evidence)? {
        Rollout::Merged(_) if record.proposed.is_some() => Rollout::Proposed,
        Rollout::Drifted if is_repair_proposed => Rollout::Proposed,
        rollout => rollout,
    })
}

/// Like [`rollout`], but ignores a branch that continues a merged incident.
pub(super) fn rollout_in_base(
    record: &IncidentRecord,
    evidence: BackupEvidence,
) -> Option<Rollout> {
    Some(match record.state {
        IncidentGitState::Proposed | IncidentGitState::Abandoned => Rollout::Proposed,
        IncidentGitState::InBase => Rollout::Merged(evidence),
        IncidentGitState::Edited | IncidentGitState::WithoutEffect => Rollout::Drifted,
        IncidentGitState::EffectUnknown => Rollout::Unbuildable,
        IncidentGitState::Superseded => Rollout::Superseded,
        IncidentGitState::Removed if record.is_harmful_revert() => Rollout::Reverted,
        IncidentGitState::Removed | IncidentGitState::ClusterGone => Rollout::Removed,
        IncidentGitState::Unreadable => return None,
    })
}
