//! Plans one stage of an incident for a set of clusters, which all go into one commit.
//!
//! For each cluster, `stage` computes the desired backup spec, `changes` lists the differences, and
//! `guard` checks that they are safe. A plan is about values only: [`crate::render`] turns it into
//! files.
//!
//! "The base" is the Git revision that the change will be merged into. It can already have an
//! earlier stage of the incident. "The overlay" is the kustomize patch that holds all of the
//! incident's changes. A [`PlanSubject`] is one cluster with the data needed to plan for it.

mod affected;
mod binlog_switch;
mod binlogs;
mod changes;
mod compat;
mod desired;
#[doc(hidden)]
pub mod destination;
mod drift;
mod failback_rehearsal;
mod failover;
mod guard;
mod hints;
mod incident_id;
mod leftovers;
mod live_records;
mod live_storages;
mod prediction;
mod repair;
mod request;
mod retention;
mod rotate;
mod schedule_name;
#[doc(hidden)]
pub mod selection;
mod site_check;
mod site_folder;
mod sources;
mod stage;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use serde::Serialize;

pub use affected::storage_endpoint;
pub use binlog_switch::{
    BinlogCache, BinlogEvidence, CacheFile, ClusterHistory, FinishedRestore, LocationState,
    cache_key, find_next_binlog_storage,
};
pub use changes::{BackupChange, StorageRole};
pub use compat::{LeftoverBinlogs, find_open_incident};
#[doc(hidden)]
pub use drift::needs_new_incident;
pub use drift::{
    check_added_schedules, check_binlogs_away, check_inherited_schedules, find_returned_schedule,
};
pub(crate) use failover::POD_FIELDS;
pub use failover::target_from_patch;
pub use guard::installations::{check_revisions, warn_shared_root};
#[doc(hidden)]
pub use guard::repository::refuse_owner_override;
pub(crate) use guard::schedule::check_cron;
pub(crate) use guard::settings::check_settings;
pub use guard::shared_root::{ClusterInstance, check_instances, describe_instances};
pub(crate) use guard::storage::check_storage_references;
pub use hints::{new_incident_command, protect_command, repair_command, revoke_command};
pub use incident_id::generate_incident_id;
pub use live_records::LiveRecords;
pub use live_storages::has_storages_of_git;
pub use repair::{
    AddressEvidence, ClusterReadiness, OtherServer, ReadinessSource, RepairFacts,
    depends_on_bucket, find_other_server, has_same_host, shares_setting, would_change,
};
pub use request::{
    BackupProof, ForeignSecret, PlanSubject, PriorStorageFailure, RenamedSecret, StageRequest,
    StorageRecovery, StorageScope,
};
pub use site_check::{RequiredSecret, SecretContent, SecretState, SiteFacts};
pub use stage::cleanup::keep_storages;
pub use stage::failback::failback_proof_storages;

use binlog_switch::BinlogSwitch;
use desired::DesiredState;
use guard::{GuardContext, PlanFinding};

use crate::lifecycle::{self, IncidentState};
use crate::model::backup::BackupSpec;
use crate::model::cluster::Cluster;
use crate::model::finding::{Finding, Level};
use crate::model::incident::{Action, Incident, Stage};
use crate::model::name::IncidentId;
use crate::model::repair::RepairSettings;
use crate::model::target::Target;
use crate::model::version::VersionRules;

/// The plan for one cluster.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct ClusterPlan {
    /// The cluster without this incident's overlay.
    pub cluster: Cluster,
    /// The operator version and `crVersion` that the plan is for.
    pub rules: VersionRules,
    /// The new content of `incident.yaml`, or `None` if the stage could not be planned.
    pub incident: Option<Incident>,
    /// The state of the incident after the merge, or `None` if the stage could not be planned.
    #[serde(skip)]
    pub state: Option<IncidentState>,
    /// The id of the incident whose failback undoes this stage, or `None` if the stage could not be
    /// planned.
    #[serde(skip)]
    pub incident_to_undo: Option<String>,
    /// All changes of the overlay, in the order of its patch.
    pub changes: Vec<BackupChange>,
    /// The changes that the merge causes. They differ from `changes` if the base has an earlier
    /// stage.
    #[serde(rename = "effect")]
    pub changes_on_merge: Vec<BackupChange>,
    /// The backup spec after the merge.
    #[serde(rename = "desired")]
    pub desired_spec: BackupSpec,
    pub findings: Vec<Finding>,
}

/// The plan for a set of clusters.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct Plan {
    pub action: Action,
    pub stage: Stage,
    pub incident: IncidentId,
    /// One plan per cluster, in input order.
    pub clusters: Vec<ClusterPlan>,
}

impl ClusterPlan {
    /// Returns a plan that leaves the cluster unchanged.
    fn refused(subject: PlanSubject, refusal: Finding) -> Self {
        Self {
            desired_spec: subject.without_overlay.backup.clone(),
            cluster: subject.without_overlay,
            rules: subject.rules,
            incident: None,
            state: None,
            incident_to_undo: None,
            changes: Vec::new(),
            changes_on_merge: Vec::new(),
            findings: vec![refusal],
        }
    }

    pub fn is_refused(&self) -> bool {
        self.findings
            .iter()
            .any(|finding| finding.level == Level::Refuse)
    }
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

/// Plans the requested stage for each subject. `others` are the repository's remaining clusters,
/// for conflict checks.
pub fn plan(request: &StageRequest, subjects: Vec<PlanSubject>, others: &[Cluster]) -> Plan {
    let targets: Vec<Option<Target>> = subjects
        .iter()
        .map(|subject| subject.target.clone())
        .collect();
    let mut clusters: Vec<ClusterPlan> = subjects
        .into_iter()
        .map(|subject| {
            let access = subject.access_flags.clone();
            let mut plan = plan_cluster(request, subject);
            for finding in &mut plan.findings {
                finding.hint = finding.hint.take().map(|hint| hint.on_site(&access));
            }
            plan
        })
        .collect();

    if matches!(request.stage, Stage::Protect | Stage::Resume) {
        // Warnings are about existing conflicts. They are irrelevant to a cluster that could not be
        // planned, and to the first stage of a planned move, which only adds a storage.
        let only_adds_storage = request.action == Action::Move && request.stage == Stage::Protect;
        for PlanFinding {
            plan_index,
            finding,
        } in guard::check_conflicts(&clusters, &targets, others)
        {
            let cluster = &mut clusters[plan_index];
            let shows_warnings = !only_adds_storage && cluster.incident.is_some();
            if finding.level == Level::Refuse || shows_warnings {
                cluster.findings.push(finding);
            }
        }
    }

    guard::narrow_binlog_hints(&mut clusters);
    for cluster in &mut clusters {
        cluster.findings.sort_by_key(|finding| finding.level);
    }

    Plan {
        action: request.action,
        stage: request.stage,
        incident: request.incident.clone(),
        clusters,
    }
}

/// Plans one cluster. A refusal becomes a finding instead of an error, so that the other clusters
/// are still reported.
fn plan_cluster(request: &StageRequest, subject: PlanSubject) -> ClusterPlan {
    let mut desired = match stage::desired_state(request, &subject) {
        Ok(desired) => desired,
        Err(refusal) => return ClusterPlan::refused(subject, refusal),
    };

    let source = &subject.without_overlay.backup_source;
    let copies_schedules =
        source.inherits_schedules() && BackupChange::any_moves_schedule(&desired.changes);
    desired.incident.inherited_schedules =
        (source.inherited_schedules_digest()).filter(|_| copies_schedules);

    let mut findings = check_cluster(request, &subject, &desired);
    if findings
        .iter()
        .all(|finding| finding.level != Level::Refuse)
    {
        findings.extend(failback_rehearsal::check(request, &subject, &desired));
    }
    let changes_on_merge = find_changes_on_merge(request.stage, &subject.current.backup, &desired);

    // The incident only pauses point-in-time recovery if the user's own manifests have it on.
    let is_pitr_paused =
        subject.without_overlay.backup.pitr.enabled && !desired.backup.pitr.enabled;
    let state = IncidentState::at_stage(&desired.incident, request.stage, !is_pitr_paused);

    let other_incidents: Vec<&Incident> = subject.other_incidents.iter().collect();
    let incident_to_undo = lifecycle::incident_to_undo(&desired.incident, &other_incidents)
        .id
        .clone();

    ClusterPlan {
        cluster: subject.without_overlay,
        rules: subject.rules,
        incident: Some(desired.incident),
        state: Some(state),
        incident_to_undo: Some(incident_to_undo),
        changes: desired.changes,
        changes_on_merge,
        desired_spec: desired.backup,
        findings,
    }
}

fn check_cluster(
    request: &StageRequest,
    subject: &PlanSubject,
    desired: &DesiredState,
) -> Vec<Finding> {
    let context = GuardContext {
        request,
        subject,
        desired,
    };
    let mut findings = guard::check_repair(&context);
    findings.extend(match request.stage {
        Stage::Protect | Stage::Resume => guard::check(&context),
        Stage::Failback => {
            let mut findings = stage::failback::check(subject, desired);
            findings.extend(guard::check_failback(&context));
            findings
        }
        Stage::Cleanup => stage::cleanup::check(request, subject, desired),
    });

    findings.extend(guard::release::check(&context));
    findings.extend(guard::integrity::check(&context));
    if let Some(switch) = BinlogSwitch::find(request.stage, subject) {
        findings.extend(switch.check());
    }

    // Since the first stage was merged, someone may have added a schedule on the old storage.
    if subject.incident_in_base.is_some() && matches!(request.stage, Stage::Resume | Stage::Cleanup)
    {
        findings.extend(check_schedules_left_behind(subject, desired));
    }

    guard::missing_location::require_locations(
        &desired.backup,
        |storage| subject.without_overlay.is_location_missing(storage),
        &mut findings,
    );
    findings
}

/// Warns about the schedules that still write to a storage that this incident, or an earlier one
/// that it builds on, has left.
fn check_schedules_left_behind(subject: &PlanSubject, desired: &DesiredState) -> Vec<Finding> {
    let mut cluster_incidents = subject.other_incidents.clone();
    cluster_incidents.push(desired.incident.clone());

    subject
        .underlying_incidents
        .iter()
        .chain([&desired.incident])
        .flat_map(|incident| check_added_schedules(incident, &desired.backup, &cluster_incidents))
        .collect()
}

/// Returns the changes from the `current` spec in the base to the desired one.
fn find_changes_on_merge(
    stage: Stage,
    current: &BackupSpec,
    desired: &DesiredState,
) -> Vec<BackupChange> {
    if let Ok(changes) = changes::diff_on_merge(current, &desired.backup, &desired.incident) {
        return changes;
    }

    // The comparison fails if something was removed, so fall back to the changes of the overlay.
    // At cleanup, the base already has all of these except the removal of storages.
    let mut changes = desired.changes.clone();
    if stage == Stage::Cleanup {
        changes.retain(|change| matches!(change, BackupChange::RemoveStorage { .. }));
    }
    changes
}
