//! A live `PersistentVolumeClaim`.

use serde_json::Value;

use super::{Meta, string_or_empty};

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ClaimState {
    pub(crate) meta: Meta,
    /// `status.phase`: `Pending`, `Bound`, `Lost`.
    pub(crate) phase: String,
    /// `spec.storageClassName`, or empty for the default class.
    pub(crate) storage_class: String,
}

impl ClaimState {
    pub(crate) fn from_value(object: &Value) -> Self {
        Self {
            meta: Meta::from_object(object),
            phase: string_or_empty(&object["status"]["phase"]),
            storage_class: string_or_empty(&object["spec"]["storageClassName"]),
        }
    }
}
