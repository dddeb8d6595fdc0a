//! The state that a cluster should have after a stage. The stages compute it, and the guards check
//! it.

use serde_json::Value;

use super::affected::AffectedSet;
use super::changes::BackupChange;
use crate::model::backup::BackupSpec;
use crate::model::finding::{Finding, ids};
use crate::model::incident::{Incident, IncidentTarget, MovedSchedule};
use crate::model::repair::RepairedSetting;

#[derive(Debug, Clone)]
pub(super) struct DesiredState {
    pub affected: AffectedSet,
    /// The backup spec after the stage.
    pub backup: BackupSpec,
    /// The content of `incident.yaml` after the stage.
    pub incident: Incident,
    /// The changes relative to the cluster without the overlay.
    pub changes: Vec<BackupChange>,
}

/// A backup spec that is being edited, with the details that `incident.yaml` records about the
/// edits.
#[derive(Debug, Clone)]
pub(super) struct BackupDraft {
    /// The raw `spec.backup`.
    pub block: Value,
    pub destination: IncidentTarget,
    pub moved_schedules: Vec<MovedSchedule>,
    pub settings: Vec<RepairedSetting>,
}

/// Parses an edited `spec.backup`, and turns an error into a refusal.
pub(super) fn parse_spec(block: &Value) -> Result<BackupSpec, Finding> {
    BackupSpec::from_value(block)
        .map_err(|failure| Finding::refuse(ids::BACKUP_BLOCK, failure.message))
}
