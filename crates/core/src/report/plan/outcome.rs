//! The state of a cluster after the merge, which titles and pull requests describe.

use jiff::Timestamp;
use serde_json::Value;

use crate::lifecycle::IncidentState;
use crate::model::backup::Storage;
use crate::model::cluster::ClusterId;
use crate::model::incident::Incident;
use crate::plan::{BackupChange, ClusterPlan, StorageRole};
use crate::redact::Redactor;

/// The result of a plan for one cluster, with secrets redacted.
#[derive(Debug, Clone, PartialEq)]
pub struct ClusterOutcome {
    pub id: ClusterId,
    /// The description of a cluster whose name is unknown.
    pub unnamed: Option<String>,
    /// The cluster's kubeconfig context in `leeward.yaml`.
    pub context: Option<String>,
    /// At a cleanup, this is the record of the last merged stage. `None` if planning failed.
    pub incident: Option<Incident>,
    pub state: Option<IncidentState>,
    /// The storages that schedules write to.
    pub backups: Vec<Destination>,
    /// `None` if point-in-time recovery is off.
    pub binlogs: Option<Destination>,
    /// The storages for full backups that the merge adds, and that no schedule uses yet.
    pub unused_additions: Vec<Destination>,
    /// The built cluster object before and after the merge. `None` if the plan is refused.
    pub manifests: Option<(Value, Value)>,
    /// When the newest successful Backup on the affected storages ended, if the Backups were read.
    pub last_backup_at: Option<Timestamp>,
}

/// A storage that receives backups or binlogs.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Destination {
    pub(crate) storage: String,
    /// `host:port/bucket/folder`, the storage's name if Git does not show that, or `None` for volumes.
    pub(crate) location: Option<String>,
}

impl ClusterOutcome {
    /// Returns the parts of the outcome that follow from the plan alone.
    pub fn from_plan(plan: &ClusterPlan, redactor: &Redactor) -> Self {
        let spec = &plan.desired_spec;
        let to_destination = |storage: &Storage, location: Option<String>| Destination {
            storage: storage.name.clone(),
            location: if plan.cluster.is_address_unknown(storage) {
                Some(storage.name.clone())
            } else {
                location.map(|location| redactor.redact(&storage.resolved(location).to_string()))
            },
        };
        let for_backups = |storage: &Storage| to_destination(storage, storage.location());
        let has_schedule = |name: &str| spec.schedules_on(name).next().is_some();

        let scheduled = spec
            .storages
            .values()
            .filter(|storage| has_schedule(&storage.name));
        let unused_additions = plan
            .changes_on_merge
            .iter()
            .filter_map(|change| match change {
                BackupChange::AddStorage { name, role, .. }
                    if *role != StorageRole::Binlogs && !has_schedule(name) =>
                {
                    spec.storages.get(name)
                }
                _ => None,
            });
        let binlog_storage = spec
            .active_pitr_storage()
            .and_then(|name| spec.storages.get(name));

        let mut incident = plan.incident.clone();
        if let Some(incident) = &mut incident
            && plan.cluster.known_endpoint(incident).is_none()
        {
            incident.affected.endpoint.clear();
        }

        Self {
            id: plan.cluster.id.clone(),
            unnamed: plan.cluster.describe_unnamed(),
            context: None,
            incident,
            state: plan.state,
            backups: scheduled.map(for_backups).collect(),
            binlogs: binlog_storage
                .map(|storage| to_destination(storage, storage.binlog_location())),
            unused_additions: unused_additions.map(for_backups).collect(),
            manifests: None,
            last_backup_at: None,
        }
    }
}
