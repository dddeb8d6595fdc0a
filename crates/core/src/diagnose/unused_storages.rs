//! Keeps storages that nothing writes to from deciding the cause. After a failover, the original
//! storage can stay down, and its failed Backups are never followed by a success there.

use std::collections::BTreeSet;

use super::cause::Side;
use super::evidence::{DatedLog, Evidence, Log};
use super::history::{LocationHistory, all_locations};
use super::judge::judge_logs;
use super::line_subject::StorageHosts;
use super::observed::Observed;
use super::probe::{is_unused_storage_probe, probed_storage};
use crate::model::observed::BackupState;

/// Returns the locations that backups have left: no schedule and no binlog collector writes there,
/// and a Backup on a storage in use has succeeded since the last one there.
pub(super) fn retired_locations(observed: &Observed) -> Vec<String> {
    let Some(spec) = &observed.backup_spec else {
        return Vec::new();
    };
    let last_success = (observed.backups.iter())
        .filter(|backup| backup.state == BackupState::Succeeded && spec.uses(&backup.storage))
        .filter_map(|backup| backup.meta.created_at)
        .max();

    let mut locations = all_locations(observed);
    locations.retain(|location| {
        let is_used = (spec.schedules.iter())
            .map(|schedule| schedule.storage.as_str())
            .chain(spec.active_pitr_storage())
            .any(|name| observed.storage_location(name) == *location);
        let mut backups = observed.backups_at(location);
        !is_used && backups.all(|backup| backup.meta.created_at < last_success)
    });
    locations
}

/// Returns whether `log` is a failed probe of a storage that nothing writes to.
pub(super) fn is_failed_unused_probe(log: &Log) -> bool {
    is_unused_storage_probe(log) && {
        let judgement = judge_logs(&[DatedLog::current(log)], &StorageHosts::default());
        judgement.leading_suspect.cause.side() != Side::None
    }
}

/// Returns a note for each failing storage that nothing writes to, other than those in `diagnosed`.
pub(super) fn unused_storage_notes(evidence: &Evidence, diagnosed: &[&String]) -> Vec<String> {
    let mut storages: BTreeSet<&str> = (evidence.logs.iter())
        .filter(|log| is_failed_unused_probe(log))
        .filter_map(|log| probed_storage(&log.name))
        .collect();
    if let Some(observed) = &evidence.observed {
        for location in retired_locations(observed) {
            let failing = LocationHistory::new(observed, &location).failing_backups;
            storages.extend(failing.into_iter().map(|backup| backup.storage.as_str()));
        }
    }

    storages
        .into_iter()
        .filter(|storage| !diagnosed.iter().any(|name| name == storage))
        .map(|storage| {
            format!(
                "storage `{storage}` has failed, but no schedule and no binlog collector writes to it; pass its name to `--storage` to diagnose it"
            )
        })
        .collect()
}
