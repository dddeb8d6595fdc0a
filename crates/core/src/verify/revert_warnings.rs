//! The warnings of `status` and `preview` about a stage of an incident that is reverted in Git by
//! hand.

use std::collections::BTreeMap;

use crate::lifecycle::{self, IncidentState, NextStep, Rollout};
use crate::model::finding::{Finding, ids};
use crate::model::incident::Incident;
use crate::model::name::abbreviate_list;
use crate::suggestion::{Flag, Subcommand, SuggestedCommand};

/// A revert that breaks the backups of one cluster.
pub struct HarmfulRevert<'a> {
    /// The incident before the revert.
    pub incident: &'a Incident,
    /// Whether an earlier stage of the incident stays in Git.
    pub keeps_earlier_stage: bool,
    /// The display name of the cluster.
    pub cluster: String,
    /// A description of the damage.
    pub harm: String,
}

/// Returns one warning for each group of clusters that lose the same stage with the same damage.
pub fn revert_warnings(reverts: &[HarmfulRevert<'_>]) -> Vec<Finding> {
    let mut groups: BTreeMap<(String, &str), Vec<&HarmfulRevert<'_>>> = BTreeMap::new();
    for revert in reverts {
        let Incident { id, stage, .. } = revert.incident;
        let removed = if revert.keeps_earlier_stage {
            format!("stage {} of `{id}`", stage.as_str())
        } else {
            format!("recovery `{id}`")
        };
        groups
            .entry((removed, &revert.harm))
            .or_default()
            .push(revert);
    }

    let mut warnings = Vec::new();
    for ((removed, harm), group) in groups {
        let clusters: Vec<&str> = group.iter().map(|revert| revert.cluster.as_str()).collect();
        let message = format!("{} without {removed}: {harm}", abbreviate_list(&clusters));
        warnings.push(Finding::warn(ids::STAGE_REVERTED, message).hint(suggest_command(group[0])));
    }

    warnings
}

fn suggest_command(revert: &HarmfulRevert<'_>) -> SuggestedCommand {
    let incident = revert.incident;
    let status = SuggestedCommand::leeward(Subcommand::Status).flag(Flag::INCIDENT, &incident.id);
    if revert.keeps_earlier_stage {
        // The incident is still open, and `status` prints the next step of the remaining stage.
        return status;
    }

    // Without the incident, point-in-time recovery has its original setting again.
    let state = IncidentState::new(incident, incident.pitr.was_enabled);
    match lifecycle::next_step(state, Rollout::Reverted) {
        NextStep::Diagnose => {
            SuggestedCommand::leeward(Subcommand::Diagnose).flag(Flag::CLUSTER, &revert.cluster)
        }
        _ => status,
    }
}
