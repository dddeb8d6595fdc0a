//! The kinds of recovery that `--action` selects.

use clap::ValueEnum;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The kind of recovery.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema, ValueEnum)]
#[serde(rename_all = "lowercase")]
pub enum Action {
    /// Backups go to another S3 location.
    Failover,
    /// Backups go to volumes.
    Buffer,
    /// The keys change, and the location stays.
    Rotate,
    /// A planned migration from a healthy storage to another S3 location.
    Move,
    /// A setting of the storage or of the binlog collector changes, and the location stays.
    Repair,
}

impl Action {
    /// Returns whether the action responds to a failed storage.
    pub fn is_outage(self) -> bool {
        matches!(self, Self::Failover | Self::Buffer)
    }

    /// Returns whether the action edits existing storages, so that backups stay where they are.
    pub fn is_in_place(self) -> bool {
        matches!(self, Self::Rotate | Self::Repair)
    }
}

impl_as_str!(pub Action: Failover "failover", Buffer "buffer", Rotate "rotate", Move "move", Repair "repair");
