//! The position of an incident in its life cycle.

use serde::{Serialize, Serializer};

use super::{NextStep, step_after_backup};
use crate::model::incident::Action::{self, Buffer, Failover, Move, Repair, Rotate};
use crate::model::incident::Incident;
use crate::model::incident::Stage::{self, Cleanup, Failback, Protect, Resume};

/// The parts of an incident that decide its next step, for one cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct IncidentState {
    pub(crate) action: Action,
    pub(crate) stage: Stage,
    /// Whether point-in-time recovery (PITR) was on before the incident and is off at this stage.
    pub(crate) is_pitr_paused: bool,
    /// Whether a failback has returned the schedules, but the binlogs still go to the target.
    pub(crate) binlogs_remain_on_target: bool,
    /// Whether this stage may leave a gap in the binlogs, which only a new full backup closes.
    pub(crate) needs_full_backup: bool,
}

impl IncidentState {
    /// Returns the state of a stage that leaves nothing to do for the binlogs.
    pub const fn without_binlog_work(action: Action, stage: Stage) -> Self {
        Self {
            action,
            stage,
            is_pitr_paused: false,
            binlogs_remain_on_target: false,
            needs_full_backup: false,
        }
    }

    /// Returns the state at the recorded stage. `is_pitr_enabled` is the cluster's setting with the
    /// overlay applied.
    pub fn new(incident: &Incident, is_pitr_enabled: bool) -> Self {
        Self::at_stage(incident, incident.stage, is_pitr_enabled)
    }

    /// Returns the state that stage protect was planned to produce, whatever has changed since.
    pub(crate) fn as_first_planned(incident: &Incident) -> Self {
        // Of the actions, only a buffer depends on this setting, and a buffer always turns PITR off.
        let is_pitr_enabled = false;
        Self::at_stage(incident, Protect, is_pitr_enabled)
    }

    /// Returns the state that the incident has at `stage`.
    pub(crate) fn at_stage(incident: &Incident, stage: Stage, is_pitr_enabled: bool) -> Self {
        let is_pitr_paused = match (stage, incident.action) {
            // Binlogs wait until a backup has tested their new storage, Secret or settings.
            (Protect, Failover | Rotate | Repair) => incident.redirects_binlogs(),
            // The record does not say whether these stages paused PITR, so use the cluster's
            // setting.
            (Protect, Buffer) | (Failback, Failover | Buffer | Rotate | Move | Repair) => {
                incident.pitr.was_enabled && !is_pitr_enabled
            }
            // A planned move never pauses PITR, and at these later stages the pause is over.
            (Protect, Move) | (Resume | Cleanup, Failover | Buffer | Rotate | Move | Repair) => {
                false
            }
        };

        Self {
            action: incident.action,
            stage,
            is_pitr_paused,
            binlogs_remain_on_target: stage == Failback && incident.binlogs_remain_on.is_some(),
            needs_full_backup: stage == incident.stage && incident.needs_full_backup,
        }
    }

    /// Returns whether a failback has returned the schedules, and a second one has to return the
    /// binlogs.
    pub(crate) fn has_binlogs_to_return(self) -> bool {
        self.stage == Failback && (self.is_pitr_paused || self.binlogs_remain_on_target)
    }

    /// Returns which step this stage is. A recovery and its failback are counted separately.
    pub fn stage_number(self) -> StageNumber {
        let has_second_step = matches!(
            step_after_backup(self),
            NextStep::Propose(Resume | Failback)
        );
        if self.stage == Resume {
            StageNumber { step: 2, total: 2 }
        } else if has_second_step {
            StageNumber { step: 1, total: 2 }
        } else {
            StageNumber { step: 1, total: 1 }
        }
    }
}

/// The position of a stage among the merges of a recovery or a failback. It is serialized as
/// `[step, total]`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct StageNumber {
    pub(crate) step: u8,
    pub(crate) total: u8,
}

impl Serialize for StageNumber {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        [self.step, self.total].serialize(serializer)
    }
}
