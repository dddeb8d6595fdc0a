//! A live `PerconaXtraDBCluster`.

use serde_json::Value;

use super::{Meta, string_list, string_or_empty};
use crate::failure::Failure;
use crate::model::backup::BackupSpec;
use crate::model::version::Version;

#[derive(Debug, Clone, PartialEq)]
pub struct ClusterState {
    pub meta: Meta,
    /// `status.state`: `ready`, `error`, `initializing`, `paused` or `stopping`. Empty before the
    /// first reconciliation.
    pub state: String,
    /// `status.message`. It is written when the state becomes `error`, so it may be stale
    /// (docs/internals/operator.md 12.26).
    pub messages: Vec<String>,
    /// `status.observedGeneration`, or 0. Only a reconciliation without errors updates it.
    pub observed_generation: i64,
    /// `spec.pause`.
    pub is_paused: bool,
    /// `spec.crVersion`, or empty.
    pub cr_version: String,
    /// `spec.unsafeFlags.backupIfUnhealthy`, which the older `spec.allowUnsafeConfigurations`
    /// implies.
    pub backs_up_unhealthy: bool,
    pub value: Value,
}

impl ClusterState {
    pub fn from_value(object: &Value) -> Self {
        let spec = &object["spec"];
        let status = &object["status"];
        Self {
            meta: Meta::from_object(object),
            state: string_or_empty(&status["state"]),
            messages: string_list(&status["message"]),
            observed_generation: status["observedGeneration"].as_i64().unwrap_or_default(),
            is_paused: spec["pause"] == true,
            cr_version: string_or_empty(&spec["crVersion"]),
            backs_up_unhealthy: spec["unsafeFlags"]["backupIfUnhealthy"] == true
                || spec["allowUnsafeConfigurations"] == true,
            value: object.clone(),
        }
    }

    /// Returns `spec.crVersion`, if it is valid.
    pub fn version(&self) -> Option<Version> {
        Version::parse(&self.cr_version).ok()
    }

    /// Parses `spec.backup`.
    pub fn backup(&self) -> Result<BackupSpec, Failure> {
        BackupSpec::from_value(&self.value["spec"]["backup"])
    }

    /// Returns whether the operator has reconciled the current generation without an error
    /// (docs/internals/operator.md 12.26).
    pub fn is_observed(&self) -> bool {
        self.meta.generation > 0 && self.observed_generation == self.meta.generation
    }

    pub fn is_in_error(&self) -> bool {
        self.state == "error"
    }

    pub(crate) fn is_ready(&self) -> bool {
        self.state == "ready"
    }

    /// Returns whether it is paused or not ready, as after a Restore that has failed halfway.
    pub fn is_stopped(&self) -> bool {
        self.is_paused || !self.is_ready()
    }
}
