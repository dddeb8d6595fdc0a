//! Detects clusters whose backups would get the same name, which makes the operator silently drop
//! one of them.
//!
//! This happens within a namespace, because a backup's name has only the start of the cluster and
//! storage names (docs/internals/operator.md 12.5).

use std::collections::BTreeMap;

use super::PlanFinding;
use super::schedule::{backup_name_prefix, backup_names_collide};
use crate::model::backup::{BackupSpec, Schedule};
use crate::model::cluster::Cluster;
use crate::model::finding::{Finding, Level, ids};
use crate::plan::ClusterPlan;

struct ComparedCluster<'a> {
    /// `None` for a cluster that is not being planned.
    plan_index: Option<usize>,
    cluster: &'a Cluster,
    /// The backup spec after the merge.
    desired: &'a BackupSpec,
}

/// Reports the collisions that involve at least one planned cluster.
pub(super) fn check(plans: &[ClusterPlan], others: &[Cluster]) -> Vec<PlanFinding> {
    let planned = plans.iter().enumerate();
    let planned = planned.map(|(index, plan)| ComparedCluster {
        plan_index: Some(index),
        cluster: &plan.cluster,
        desired: &plan.desired_spec,
    });
    let unplanned = others.iter().map(|cluster| ComparedCluster {
        plan_index: None,
        cluster,
        desired: &cluster.backup,
    });

    // Group by namespace and name prefix. Planned clusters come first in each group.
    let mut groups: BTreeMap<(Option<&str>, String), Vec<ComparedCluster>> = BTreeMap::new();
    for compared in planned.chain(unplanned) {
        let id = &compared.cluster.id;
        groups
            .entry((id.namespace.as_deref(), backup_name_prefix(&id.name)))
            .or_default()
            .push(compared);
    }

    let mut findings = Vec::new();
    for group in groups.values() {
        for (index, first) in group.iter().enumerate() {
            let Some(plan_index) = first.plan_index else {
                // Only unplanned clusters remain, and collisions among them are not reported.
                break;
            };

            // Clusters with the same namespace and name must be on different API servers, so they
            // cannot collide.
            for second in group[index + 1..]
                .iter()
                .filter(|second| first.cluster.id.name != second.cluster.id.name)
            {
                let collisions = colliding_schedules(first.desired, second.desired);
                let collisions_before =
                    colliding_schedules(&first.cluster.backup, &second.cluster.backup);
                let is_new = collisions.len() > collisions_before.len();
                for (first_schedule, second_schedule) in collisions {
                    let finding =
                        collision_finding(first, first_schedule, second, second_schedule, is_new);
                    findings.push(PlanFinding {
                        plan_index,
                        finding,
                    });
                }
            }
        }
    }

    findings
}

fn colliding_schedules<'a>(
    first: &'a BackupSpec,
    second: &'a BackupSpec,
) -> Vec<(&'a Schedule, &'a Schedule)> {
    let pairs = first
        .schedules
        .iter()
        .flat_map(|left| second.schedules.iter().map(move |right| (left, right)));
    pairs
        .filter(|(left, right)| backup_names_collide(left, right))
        .collect()
}

/// Refuses a new collision within one root (a deployed kustomization). Different roots may be on
/// different API servers, so they only get a warning.
fn collision_finding(
    first: &ComparedCluster,
    first_schedule: &Schedule,
    second: &ComparedCluster,
    second_schedule: &Schedule,
    is_new: bool,
) -> Finding {
    let is_same_root = first.cluster.id.root == second.cluster.id.root;
    let message = format!(
        "schedule `{}` of {} and schedule `{}` of {} run at the same time, and their cluster and storage names share the prefixes `{}` and `{}`: both backups get the same name, and one is lost",
        first_schedule.name,
        first.cluster.id,
        second_schedule.name,
        second.cluster.id,
        backup_name_prefix(&first.cluster.id.name),
        backup_name_prefix(&first_schedule.storage),
    );

    let level = if is_new && is_same_root {
        Level::Refuse
    } else {
        Level::Warn
    };
    Finding::new(ids::BACKUP_NAME_SHARED, level, message).hint("give the target another name")
}
