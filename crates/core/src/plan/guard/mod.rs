//! Guards are the safety checks on a plan. Each one returns findings and never changes the plan.
//!
//! Most guards check a single cluster. The `shared_*` modules check for conflicts between clusters.
//! A condition that only the API server could confirm is reported as not checked.

mod cluster;
mod context;
mod dropped_fields;
mod encryption;
pub(super) mod installations;
pub(super) mod integrity;
mod merged_incident;
pub(super) mod missing_location;
mod operator;
mod pitr;
mod plan_finding;
pub(super) mod release;
mod repair;
mod repair_address;
mod repair_backups;
pub(super) mod repository;
pub(super) mod schedule;
pub(super) mod settings;
mod shared_backup_name;
mod shared_location;
mod shared_quota;
pub(super) mod shared_root;
mod site_variable;
pub(super) mod storage;
mod unread_settings;
mod volume;

pub(super) use context::GuardContext;
pub(super) use pitr::{check_failback, find_different_setting, narrow_binlog_hints};
pub(super) use plan_finding::PlanFinding;
pub(super) use repair::check as check_repair;

use super::ClusterPlan;
use crate::model::cluster::Cluster;
use crate::model::finding::Finding;
use crate::model::target::Target;

/// Checks the planned clusters against each other and the repository's `others`. `targets` has one
/// item per plan.
pub(super) fn check_conflicts(
    plans: &[ClusterPlan],
    targets: &[Option<Target>],
    others: &[Cluster],
) -> Vec<PlanFinding> {
    let mut findings = shared_location::check(plans, others);
    findings.extend(shared_backup_name::check(plans, others));
    findings.extend(shared_quota::check(plans, targets));
    findings
}

/// Runs the guards for a single cluster.
pub(super) fn check(context: &GuardContext) -> Vec<Finding> {
    let guards = [
        storage::check,
        dropped_fields::check,
        encryption::check,
        volume::check,
        schedule::check,
        pitr::check,
        merged_incident::check,
        repository::check,
        operator::check,
        cluster::check,
    ];

    guards
        .iter()
        .flat_map(|guard| guard(context))
        .chain(site_variable::check(context))
        .chain(integrity::check_replay(context))
        .collect()
}
