//! Plans one stage of an incident for a set of clusters, which all go into one commit.
//!
//! Start reading at `planner`. For each cluster, `stage` computes the desired backup spec, `changes`
//! lists the differences, and `guard` checks that they are safe. A plan is about values only:
//! [`crate::render`] turns it into files.
//!
//! "The base" is the Git revision that the change will be merged into. It can already have an
//! earlier stage of the incident. "The overlay" is the kustomize patch that holds all of the
//! incident's changes. A [`PlanSubject`] is one cluster with the data needed to plan for it.

mod affected;
mod binlog_switch;
mod binlogs;
mod changes;
mod cluster_plan;
mod desired;
pub mod destination;
mod drift;
mod failback_proof;
mod failback_rehearsal;
mod failover;
mod guard;
mod harm;
mod hints;
mod incident_id;
mod leftovers;
mod live_controller;
mod live_records;
mod live_storages;
mod planner;
mod prediction;
mod repair;
mod request;
mod retention;
mod rotate;
mod schedule_name;
pub mod selection;
mod site_check;
mod site_folder;
mod sources;
mod stage;
mod stage_checks;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use serde::Serialize;

use crate::model::incident::{Action, Stage};
use crate::model::name::IncidentId;
use crate::model::repair::RepairSettings;
pub use affected::storage_endpoint;
pub use binlog_switch::{
    BinlogCache, BinlogEvidence, CacheFile, ClusterHistory, FinishedRestore, LocationState,
    cache_key, find_next_binlog_storage,
};
pub use changes::BackupChange;
pub(crate) use changes::StorageRole;
pub use cluster_plan::ClusterPlan;
pub(crate) use drift::find_returned_schedule;
pub use drift::{
    check_added_schedules, check_binlogs_away, check_inherited_schedules, needs_new_incident,
};
pub use failback_proof::failback_proof_storages;
pub(crate) use failover::POD_FIELDS;
pub use failover::target_from_patch;
pub use guard::installations::{check_revisions, warn_shared_root};
pub use guard::repository::refuse_owner_override;
pub(crate) use guard::schedule::check_cron;
pub(crate) use guard::settings::check_settings;
pub(crate) use guard::shared_root::describe_instances;
pub use guard::shared_root::{ClusterInstance, check_instances};
pub(crate) use guard::storage::check_storage_references;
pub use harm::{Delivery, check_accepted_risks, is_obstacle, parse_obstacle};
pub(crate) use hints::revoke_command;
pub use hints::{new_incident_command, repair_command};
pub use incident_id::generate_incident_id;
pub(crate) use live_controller::LiveController;
pub use live_records::LiveRecords;
pub use live_storages::has_storages_of_git;
pub use planner::plan;
pub use repair::{
    AddressEvidence, ClusterReadiness, ReadinessSource, RepairFacts, depends_on_bucket,
    find_other_server, has_same_host, shares_setting, would_change,
};
pub use request::{
    BackupProof, ForeignSecret, PlanSubject, PriorStorageFailure, RenamedSecret, StageRequest,
    StorageRecovery, StorageScope,
};
pub use site_check::{RequiredSecret, SecretContent, SecretState, SiteFacts};
pub use stage::cleanup::keep_storages;

/// The plan for a set of clusters.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct Plan {
    pub action: Action,
    pub stage: Stage,
    pub incident: IncidentId,
    /// One plan per cluster, in input order.
    pub clusters: Vec<ClusterPlan>,
}

impl Plan {
    /// Returns whether any cluster was refused.
    pub fn is_refused(&self) -> bool {
        self.clusters.iter().any(ClusterPlan::is_refused)
    }

    /// Returns a text that is the same for plans with the same action, target and repaired values.
    /// The clusters and the reason are not part of it: a plan that a person has rejected stays
    /// rejected if they change.
    pub fn identity(&self) -> String {
        let mut parts = BTreeSet::new();
        for cluster in &self.clusters {
            let Some(incident) = &cluster.incident else {
                continue;
            };
            let destination = &incident.destination;
            parts.insert(format!("target {}", destination.target));

            // A target that flags define can keep its name and change its address.
            let names = (destination.storages.iter()).chain([&destination.binlog_storage]);
            let buckets = names
                .filter(|name| !cluster.cluster.backup.storages.contains_key(*name))
                .filter_map(|name| cluster.desired_spec.storages.get(name))
                .filter_map(|storage| Some((storage.endpoint(), storage.bucket()?)));
            parts.extend(buckets.map(|(endpoint, bucket)| format!("bucket {endpoint}/{bucket}")));

            let settings = RepairSettings::from_recorded(&incident.settings);
            parts.insert(format!("settings {}", settings.to_flags()));
        }

        let parts = Vec::from_iter(parts).join("\n");
        format!("{}\n{parts}", self.action.as_str())
    }
}
