//! Finds the storage for a cluster's binlogs, even while an earlier incident has paused
//! point-in-time recovery (PITR).
//!
//! A new incident takes over such a pause. Otherwise, nothing would turn PITR on again.

use super::affected::AffectedSet;
use super::request::PlanSubject;
use crate::model::incident::{Action, Incident, Stage};

/// The storage that receives binlogs, or will receive them when PITR resumes.
pub(super) struct BinlogDestination<'a> {
    pub(crate) storage: &'a str,
    state: CollectorState,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum CollectorState {
    Enabled,
    /// An earlier incident paused PITR, and its stage `resume` has not turned it on again yet.
    AwaitingResume,
    /// An earlier incident moved backups to volumes (a *buffer*), which is unsafe with PITR on
    /// (docs/internals/operator.md 12.12).
    PausedForBuffer,
}

impl<'a> BinlogDestination<'a> {
    /// Returns the destination before this incident, or `None` if the cluster does not use PITR.
    pub(super) fn find(subject: &'a PlanSubject) -> Option<Self> {
        let pitr = &subject.without_overlay.backup.pitr;
        let storage = pitr.storage.as_deref()?;
        let paused_by: Vec<&Incident> = subject
            .other_incidents
            .iter()
            .filter(|incident| has_paused_pitr(incident, storage))
            .collect();
        let state = if pitr.enabled {
            CollectorState::Enabled
        } else if paused_by.is_empty() {
            // No incident turned PITR off, so the user did.
            return None;
        } else if paused_by
            .iter()
            .any(|incident| incident.action == Action::Buffer)
        {
            CollectorState::PausedForBuffer
        } else {
            CollectorState::AwaitingResume
        };

        Some(Self { storage, state })
    }

    pub(super) fn is_enabled(&self) -> bool {
        self.state == CollectorState::Enabled
    }

    pub(super) fn is_paused_for_buffer(&self) -> bool {
        self.state == CollectorState::PausedForBuffer
    }

    /// Returns whether a failover has to move the binlogs: their storage is affected, or a buffer
    /// has paused them.
    pub(super) fn must_move(&self, affected: &AffectedSet) -> bool {
        affected.contains(self.storage) || self.is_paused_for_buffer()
    }
}

/// Returns whether the incident paused PITR and left it pointing at `storage`. A buffer keeps the
/// original storage.
fn has_paused_pitr(incident: &Incident, storage: &str) -> bool {
    let pitr_storage = if incident.action == Action::Buffer {
        &incident.pitr.original_storage
    } else {
        &incident.destination.binlog_storage
    };
    incident.stage == Stage::Protect && incident.pitr.was_enabled && pitr_storage == storage
}
