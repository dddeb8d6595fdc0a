//! Chooses the step after the merge of a planned stage.

use super::{BackupChoice, Keys, Step, Verification};
use crate::lifecycle::{self, BackupEvidence, NextStep, Rollout};
use crate::model::incident::Stage;
use crate::plan::{ClusterPlan, Plan};

/// Returns the verification of the planned clusters, or `None` if there is nothing to verify. It
/// takes test backups if any of the clusters waits for one.
pub fn step_after_merge<'a>(plan: &'a Plan, keys: Keys<'a>) -> Option<Step<'a>> {
    let step_of = |cluster: &ClusterPlan| {
        let merged = Rollout::Merged(BackupEvidence::Unknown);
        Some(lifecycle::next_step(cluster.state?, merged))
    };
    let awaits_backup = |cluster| step_of(cluster) == Some(NextStep::TakeTestBackup);

    let first = plan.clusters.first()?;
    let backup = if plan.clusters.iter().any(awaits_backup) {
        BackupChoice::Test
    } else if step_of(first)? == NextStep::Done {
        return None;
    } else {
        BackupChoice::Existing
    };

    Some(Step::Verify(Verification {
        incident: plan.incident.as_str(),
        // Name every stage after the first. Without `--stage`, a `verify` that runs before the
        // merge would check the previous stage instead of waiting.
        stage: (plan.stage != Stage::Protect).then_some(plan.stage),
        cluster: (plan.clusters.len() == 1).then(|| first.cluster.id.to_string()),
        backup,
        keys,
        ..Verification::default()
    }))
}
