//! The warnings of `status` and `preview` about a stage of an incident that is reverted in Git by hand.

use std::collections::BTreeMap;

use crate::model::finding::Finding;
use crate::model::incident::Incident;
use crate::report::few;
use crate::suggestion::{Subcommand, SuggestedCommand};

/// A revert that breaks the backups of one cluster.
// RENAME: HarmfulRevert
pub(crate) struct Reverted<'a> {
    /// The incident before the revert.
    pub(crate) incident: &'a Incident,
    /// Whether an earlier stage of the incident stays in Git.
    // RENAME: keeps_earlier_stage
    pub(crate) is_left: bool,
    /// The display name of the cluster.
    pub(crate) cluster: String,
    /// A description of the damage.
    pub(crate) harm: String,
}

/// Returns one warning for each group of clusters that lose the same stage with the same damage.
// RENAME: revert_warnings
pub(crate) fn findings(reverts: &[Reverted<'_>]) -> Vec<Finding> {
    let mut groups: BTreeMap<(String, &str), Vec<&Reverted<'_>>> = BTreeMap::new();
    for revert in reverts {
        let Incident { id, stage, .. } = revert.incident;
        let removed =
            if revert.is_left { format!("stage {} of `{id}`", stage.as_str()) } else { format!("recovery `{id}`") };
        groups.entry((removed, &revert.harm)).or_default().push(revert);
    }

    let mut warnings = Vec::new();
    for ((removed, harm), group) in groups {
        let clusters: Vec<&str> = group.iter().map(|revert| revert.cluster.as_str()).collect();
        let message = format!("{} without {removed}: {harm}", few(&clusters));
        warnings.push(Finding::warn("stage-reverted", message).hint(suggest_command(group[0])));
    }

    warnings
}

fn suggest_command(revert: &Reverted<'_>) -> SuggestedCommand {
    if revert.is_left {
        SuggestedCommand::leeward(Subcommand::Status).flag("--incident", &revert.incident.id)
    } else {
        // Backups go to the original storage again, which may still be broken.
        SuggestedCommand::leeward(Subcommand::Diagnose).flag("--cluster", &revert.cluster)
    }
}
