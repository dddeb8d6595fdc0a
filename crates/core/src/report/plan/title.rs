//! Says in one line what a plan does. The line is the title of the pull request, the subject of the
//! commit, and the headline on a terminal.

use std::collections::BTreeSet;

use serde_json::Value;

use super::{ClusterReport, PlanReport};
use crate::model::incident::{Action, Stage};
use crate::plan::BackupChange;
use crate::report::escape::escaped;
use crate::report::phrases::abbreviate_list;

/// The main effect of merging a plan.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::report) enum Effect {
    FailOver,
    /// No schedule uses the failed storage.
    FailOverBinlogs,
    Buffer,
    /// A buffer for a storage that receives only binlogs.
    PausePitr,
    /// The first stage of a planned move.
    AddStorage,
    Move,
    /// The failback of a move that has only added its storage.
    CancelMove,
    RotateKeys,
    RestoreKeys,
    Repair,
    UndoRepair,
    EnablePitr,
    FailBack,
    /// A failback that moves no schedule.
    FailBackBinlogs,
    /// A cleanup that writes the overlay's changes into the manifests.
    MakePermanent,
    /// The cleanup after a failback.
    EndAfterFailback,
    /// A cleanup without an incident.
    RemoveStorage,
}

impl PlanReport {
    /// Returns, for example, `Fail over backups of 2 clusters to minio-b`.
    pub fn title(&self) -> String {
        // Name a single cluster together with its context. A reviewer does not know which cluster
        // was selected, and other sites may have a cluster of the same name.
        let clusters = match self.clusters.as_slice() {
            [ClusterReport { outcome, .. }] => (outcome.context.as_ref())
                .map(|context| format!("{context} {}", outcome.id.namespaced_name())),
            _ => None,
        };
        let clusters = clusters.unwrap_or_else(|| self.name_clusters());
        escaped(&self.describe_effect(&clusters, ""))
    }

    /// Like [`Self::title`], but also names the storage that backups leave, which leeward may have
    /// inferred.
    pub(super) fn title_with_source(&self) -> String {
        self.describe_effect(&self.name_clusters(), &format!(" from {}", self.storage))
    }

    pub(in crate::report) fn effect(&self) -> Effect {
        let mut incidents = (self.clusters.iter())
            .filter_map(|cluster| cluster.outcome.incident.as_ref())
            .peekable();
        let is_planned = incidents.peek().is_some();
        let moves_no_schedule = is_planned
            && incidents
                .clone()
                .all(|incident| incident.destination.storages.is_empty());

        match (self.stage, self.action) {
            (Stage::Protect, Action::Failover) if moves_no_schedule => Effect::FailOverBinlogs,
            (Stage::Protect, Action::Failover) => Effect::FailOver,
            (Stage::Protect, Action::Buffer) if moves_no_schedule => Effect::PausePitr,
            (Stage::Protect, Action::Buffer) => Effect::Buffer,
            (Stage::Protect, Action::Move) => Effect::AddStorage,
            (Stage::Protect, Action::Rotate) => Effect::RotateKeys,
            (Stage::Protect, Action::Repair) => Effect::Repair,
            (Stage::Resume, Action::Move) => Effect::Move,
            (Stage::Resume, _) => Effect::EnablePitr,
            (Stage::Failback, _) => self.failback_effect(),
            (Stage::Cleanup, Action::Move) if self.target.is_empty() => Effect::RemoveStorage,
            (Stage::Cleanup, _) => {
                if incidents.any(|incident| incident.stage == Stage::Failback) {
                    Effect::EndAfterFailback
                } else {
                    Effect::MakePermanent
                }
            }
        }
    }

    fn failback_effect(&self) -> Effect {
        let mut has_changes = false;
        let mut changes_only_pitr = true;
        let mut moves_binlogs = false;
        let mut enables_pitr = false;
        for change in self.changes() {
            has_changes = true;
            match change {
                BackupChange::SetPitr { field, .. } if field == "storageName" => {
                    moves_binlogs = true;
                }
                BackupChange::SetPitr { field, now, .. } if field == "enabled" => {
                    enables_pitr |= *now == Value::Bool(true);
                }
                _ => changes_only_pitr = false,
            }
        }

        match self.action {
            _ if changes_only_pitr && enables_pitr => Effect::EnablePitr,
            _ if changes_only_pitr && moves_binlogs => Effect::FailBackBinlogs,
            Action::Rotate => Effect::RestoreKeys,
            Action::Repair => Effect::UndoRepair,
            Action::Move if !has_changes && !self.files.is_empty() => Effect::CancelMove,
            Action::Failover | Action::Buffer | Action::Move => Effect::FailBack,
        }
    }

    fn name_clusters(&self) -> String {
        match self.clusters.as_slice() {
            [only] => only.display_name().to_owned(),
            several => format!("{} clusters", several.len()),
        }
    }

    /// Returns the title. If the plan moves backups, `from` is inserted after `clusters`. It is
    /// empty or a text such as " from minio-a".
    fn describe_effect(&self, clusters: &str, from: &str) -> String {
        let Self {
            storage, target, ..
        } = self;
        // A refused plan may have no target.
        let to = if target.is_empty() {
            String::new()
        } else {
            format!(" to {target}")
        };

        match self.effect() {
            Effect::FailOver => format!("Fail over backups of {clusters}{from}{to}"),
            Effect::FailOverBinlogs => format!("Fail over binlogs of {clusters}{from}{to}"),
            Effect::Buffer => format!("Divert backups of {clusters}{from}{to} (volumes)"),
            Effect::PausePitr => format!("Pause point-in-time recovery for {clusters}"),
            Effect::AddStorage => format!("Add storage {target} for the backups of {clusters}"),
            Effect::Move => format!("Move the backups of {clusters}{from}{to}"),
            Effect::CancelMove => format!("Cancel the move of {clusters}{to}"),
            Effect::RotateKeys => format!("Rotate the keys of {storage} for {clusters}"),
            Effect::RestoreKeys => format!("Restore the old keys of {storage} for {clusters}"),
            Effect::Repair => format!("Repair {} for {clusters}", self.describe_repair()),
            Effect::UndoRepair => {
                format!(
                    "Undo the repair of {} for {clusters}",
                    self.describe_repair()
                )
            }
            Effect::EnablePitr => format!("Re-enable point-in-time recovery for {clusters}"),
            Effect::FailBack => format!(
                "Bring the backups of {clusters} back to {}",
                self.original_storages(&self.clusters)
            ),
            Effect::FailBackBinlogs => {
                let storages = (self.clusters.iter())
                    .filter_map(|cluster| Some(cluster.outcome.binlogs.as_ref()?.storage.as_str()));
                let storages = self.list_storages(storages);
                format!("Bring the binlogs of {clusters} back to {storages}")
            }
            Effect::MakePermanent => match self.action {
                Action::Rotate => {
                    format!("Make the new keys of {storage} permanent for {clusters}")
                }
                Action::Repair => format!(
                    "Make the repair of {} permanent for {clusters}",
                    self.describe_repair()
                ),
                // A refused plan may have no target.
                _ if target.is_empty() => format!("Clean up the backup storages of {clusters}"),
                Action::Failover | Action::Buffer | Action::Move => {
                    format!("Make {target} the permanent backup storage of {clusters}")
                }
            },
            Effect::EndAfterFailback => {
                format!("Clean up after incident {} for {clusters}", self.incident)
            }
            Effect::RemoveStorage => format!("Remove unused storage {storage} from {clusters}"),
        }
    }

    fn changes(&self) -> impl Iterator<Item = &BackupChange> {
        self.clusters.iter().flat_map(|cluster| &cluster.changes)
    }

    /// Lists the storages that a failback returns the schedules of `clusters` to.
    pub(super) fn original_storages(&self, clusters: &[ClusterReport]) -> String {
        let changes = clusters.iter().flat_map(|cluster| &cluster.changes);
        self.list_storages(changes.filter_map(|change| match change {
            BackupChange::MoveSchedule { now, .. } => Some(now.storage.as_str()),
            _ => None,
        }))
    }

    /// Lists the distinct names, or the plan's own storage if there are none.
    fn list_storages<'a>(&self, names: impl Iterator<Item = &'a str>) -> String {
        let names: BTreeSet<&str> = names.collect();
        if names.is_empty() {
            self.storage.clone()
        } else {
            abbreviate_list(&Vec::from_iter(names))
        }
    }
}
