//! The state that a cluster should have after a stage. The stages compute it, and the guards check it.

use serde_json::Value;

use super::affected::AffectedSet;
use super::changes::Change;
use crate::model::backup::Backup;
use crate::model::finding::Finding;
use crate::model::incident::{Incident, MovedSchedule, To};

#[derive(Debug, Clone)]
pub(super) struct DesiredState {
    pub affected: AffectedSet,
    /// The backup spec after the stage.
    pub backup: Backup,
    /// The content of `incident.yaml` after the stage.
    pub incident: Incident,
    /// The changes relative to the cluster without the overlay.
    pub changes: Vec<Change>,
}

/// A backup spec that is being edited, with the details that `incident.yaml` records about the edits.
#[derive(Debug, Clone)]
pub(super) struct BackupDraft {
    /// The raw `spec.backup`.
    pub block: Value,
    pub to: To,
    pub moved: Vec<MovedSchedule>,
}

/// Parses an edited `spec.backup`, and turns an error into a refusal.
pub(super) fn parse_spec(block: &Value) -> Result<Backup, Finding> {
    Backup::read(block).map_err(|failure| Finding::refuse("backup-block", failure.fact))
}
