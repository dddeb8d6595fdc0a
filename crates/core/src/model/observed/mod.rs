//! Typed views of a live cluster and its Backups, Jobs, pods, leases, events and volume claims.
//!
//! Parsing never fails and never guesses: a field that is missing or has an unexpected type becomes
//! `None` or empty.

mod backup;
mod claim;
mod cluster;
mod namespace_backups;
mod restore;
mod state_history;
mod workload;

use jiff::Timestamp;
use serde_json::Value;

use super::json_fields::string_list;
pub use backup::{BackupObject, BackupState, STORAGE_FAILED_ANNOTATION, TestedChange};
pub(crate) use backup::{
    CHANGE_LABEL, INCIDENT_LABEL, PROBE_PURPOSE, STORAGE_PASSED_ANNOTATION, UNPROTECTED_ANNOTATION,
    backup_job_name,
};
pub(crate) use claim::ClaimState;
pub use cluster::ClusterState;
pub use namespace_backups::{NamespaceBackups, UnprotectedRecords};
pub use restore::RestoreObject;
pub(crate) use workload::ObservedEvent;
pub use workload::{ContainerState, JobState, LeaseState, PodState};

/// The `metadata` of an object.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Meta {
    /// Empty for a cluster-scoped object.
    pub namespace: String,
    pub name: String,
    pub uid: String,
    /// `creationTimestamp`.
    pub created_at: Option<Timestamp>,
    /// `deletionTimestamp`.
    pub deletion_requested_at: Option<Timestamp>,
    pub finalizers: Vec<String>,
    /// Zero if the object has no generation.
    pub generation: i64,
}

impl Meta {
    pub fn from_object(object: &Value) -> Self {
        let meta = &object["metadata"];
        Self {
            namespace: string_or_empty(&meta["namespace"]),
            name: string_or_empty(&meta["name"]),
            uid: string_or_empty(&meta["uid"]),
            created_at: parse_time(&meta["creationTimestamp"]),
            deletion_requested_at: parse_time(&meta["deletionTimestamp"]),
            finalizers: string_list(&meta["finalizers"]),
            generation: meta["generation"].as_i64().unwrap_or_default(),
        }
    }
}

/// Returns the status condition of this type, or null.
fn find_condition<'a>(status: &'a Value, kind: &str) -> &'a Value {
    let mut conditions = status["conditions"].as_array().into_iter().flatten();
    conditions
        .find(|condition| condition["type"] == kind)
        .unwrap_or(&Value::Null)
}

fn string_or_empty(value: &Value) -> String {
    value.as_str().unwrap_or_default().to_owned()
}

fn parse_time(value: &Value) -> Option<Timestamp> {
    value.as_str()?.parse().ok()
}

fn count_or_zero(value: &Value) -> u32 {
    value
        .as_u64()
        .and_then(|count| u32::try_from(count).ok())
        .unwrap_or_default()
}
