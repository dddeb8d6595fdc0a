//! The input of a guard: the plan for one cluster.

use crate::model::backup::Storage;
use crate::plan::desired::DesiredState;
use crate::plan::request::{PlanSubject, StageRequest};

/// The input and the result of planning one cluster.
pub(in crate::plan) struct GuardContext<'a> {
    pub(crate) request: &'a StageRequest,
    pub(crate) subject: &'a PlanSubject,
    pub(crate) desired: &'a DesiredState,
}

impl GuardContext<'_> {
    /// Returns the storages that this incident sends backups or binlogs to.
    pub(super) fn target_storages(&self) -> impl Iterator<Item = &Storage> {
        let destination = &self.desired.incident.destination;
        let names = destination
            .storages
            .iter()
            .chain([&destination.binlog_storage]);
        names.filter_map(|name| self.desired.backup.storages.get(name))
    }

    /// Returns whether the plan adds this storage.
    pub(super) fn is_new(&self, storage: &str) -> bool {
        !self
            .subject
            .without_overlay
            .backup
            .storages
            .contains_key(storage)
    }
}

/// Returns each storage whose settings the merge changes, as it is before and after.
pub(super) fn changed_storages<'a>(
    context: &'a GuardContext,
) -> impl Iterator<Item = (&'a Storage, &'a Storage)> {
    let current = &context.subject.current.backup;
    context
        .desired
        .affected
        .storages
        .iter()
        .filter_map(|name| {
            Some((
                current.storages.get(name)?,
                context.desired.backup.storages.get(name)?,
            ))
        })
        .filter(|(before, after)| before != after)
}
