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
    pub(crate) affected: AffectedSet,
    /// The backup spec after the stage.
    pub(crate) backup: BackupSpec,
    /// The content of `incident.yaml` after the stage.
    pub(crate) incident: Incident,
    /// The changes relative to the cluster without the overlay.
    pub(crate) changes: Vec<BackupChange>,
}

/// A backup spec that is being edited, with the details that `incident.yaml` records about the
/// edits.
#[derive(Debug, Clone)]
pub(super) struct BackupDraft {
    /// The raw `spec.backup`.
    pub(crate) block: Value,
    pub(crate) destination: IncidentTarget,
    pub(crate) moved_schedules: Vec<MovedSchedule>,
    pub(crate) settings: Vec<RepairedSetting>,
}

/// Parses an edited `spec.backup`, and turns an error into a refusal.
pub(super) fn parse_spec(block: &Value) -> Result<BackupSpec, Finding> {
    BackupSpec::from_value(block)
        .map_err(|failure| Finding::refuse(ids::BACKUP_BLOCK, failure.message))
}
