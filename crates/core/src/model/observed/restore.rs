//! A live `PerconaXtraDBClusterRestore`, called a Restore for short.

use jiff::Timestamp;
use serde_json::Value;

use super::{Meta, parse_time, string_or_empty};

#[doc(hidden)]
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RestoreObject {
    pub meta: Meta,
    /// `spec.pxcCluster`.
    pub cluster: String,
    /// `status.state`, or empty.
    pub state: String,
    /// `status.completed`.
    pub completed_at: Option<Timestamp>,
}

impl RestoreObject {
    pub fn from_value(object: &Value) -> Self {
        Self {
            meta: Meta::from_object(object),
            cluster: string_or_empty(&object["spec"]["pxcCluster"]),
            state: string_or_empty(&object["status"]["state"]),
            completed_at: parse_time(&object["status"]["completed"]),
        }
    }

    pub fn is_finished(&self) -> bool {
        matches!(self.state.as_str(), "Succeeded" | "Failed")
    }

    /// Returns when it succeeded, or when it was created if its status has no time.
    pub fn succeeded_at(&self) -> Option<Timestamp> {
        let ended_at = self.completed_at.or(self.meta.created_at);
        ended_at.filter(|_| self.state == "Succeeded")
    }
}
