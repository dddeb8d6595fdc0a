//! A live `PersistentVolumeClaim`.

use serde_json::Value;

use super::{Meta, string_or_empty};

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ClaimState {
    pub meta: Meta,
    /// `status.phase`: `Pending`, `Bound`, `Lost`.
    pub phase: String,
    /// `spec.storageClassName`, or empty for the default class.
    pub storage_class: String,
}

impl ClaimState {
    pub fn from_value(object: &Value) -> Self {
        Self {
            meta: Meta::from_object(object),
            phase: string_or_empty(&object["status"]["phase"]),
            storage_class: string_or_empty(&object["spec"]["storageClassName"]),
        }
    }
}
