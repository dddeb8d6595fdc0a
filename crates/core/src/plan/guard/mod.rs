//! Guards are the safety checks on a plan. Each one returns findings and never changes the plan.
//!
//! Most guards check a single cluster. The `shared_*` modules check for conflicts between clusters.
//! A condition that only the API server could confirm is reported as not checked.

mod cluster;
mod dropped_fields;
mod encryption;
pub(super) mod installations;
pub(super) mod integrity;
mod merged_incident;
pub(super) mod missing_location;
mod operator;
mod pitr;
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

pub(super) use pitr::{check_failback, find_different_setting, narrow_binlog_hints};
pub(super) use repair::check as check_repair;

use super::ClusterPlan;
use super::desired::DesiredState;
use super::request::{PlanSubject, StageRequest};
use crate::model::backup::Storage;
use crate::model::cluster::Cluster;
use crate::model::finding::Finding;
use crate::model::target::Target;

/// The input and the result of planning one cluster.
pub(super) struct GuardContext<'a> {
    pub request: &'a StageRequest,
    pub subject: &'a PlanSubject,
    pub desired: &'a DesiredState,
}

impl GuardContext<'_> {
    /// Returns the storages that this incident sends backups or binlogs to.
    fn target_storages(&self) -> impl Iterator<Item = &Storage> {
        let destination = &self.desired.incident.destination;
        let names = destination
            .storages
            .iter()
            .chain([&destination.binlog_storage]);
        names.filter_map(|name| self.desired.backup.storages.get(name))
    }

    /// Returns whether the plan adds this storage.
    fn is_new(&self, storage: &str) -> bool {
        !self
            .subject
            .without_overlay
            .backup
            .storages
            .contains_key(storage)
    }
}

/// A finding from a check across clusters.
pub(super) struct PlanFinding {
    /// The index of the plan that the finding belongs to.
    pub plan_index: usize,
    pub finding: Finding,
}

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
