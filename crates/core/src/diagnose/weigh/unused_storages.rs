//! Keeps storages that nothing writes to from deciding the cause. After a failover, the original
//! storage can stay down, and its failed Backups are never followed by a success there.

use std::borrow::Cow;
use std::collections::BTreeSet;

use super::judge::judge_logs;
use crate::diagnose::evidence::{DatedLog, Evidence, Log, LogOrigin, MatchedLines};
use crate::diagnose::objects::history::{LocationHistory, all_locations};
use crate::diagnose::objects::observed::Observed;
use crate::diagnose::probe::results::{is_unused_storage_probe, probed_storage};
use crate::diagnose::scan::line_subject::StorageHosts;
use crate::diagnose::settings::storage_settings::is_same_server;
use crate::model::backup::Storage;
use crate::model::cause::Side;
use crate::model::observed::{BackupObject, BackupState};

/// Returns the locations that backups have left: no schedule and no binlog collector writes there,
/// and a Backup on a storage in use has succeeded since the last one there.
pub(crate) fn retired_locations(observed: &Observed) -> Vec<String> {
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

/// Removes the operator's lines about endpoints that nothing writes to, other than `diagnosed`.
///
/// The operator keeps trying to delete old Backups at their recorded endpoint, so it logs new errors
/// long after backups have moved.
pub(crate) fn without_unused_endpoints<'a>(
    log: &'a Log,
    observed: &Observed,
    diagnosed: Option<&str>,
) -> Cow<'a, Log> {
    let context = &log.context;
    let is_from_operator = context.source == LogOrigin::Container
        && context.backup.is_none()
        && !context.is_from_collector;
    let (Some(spec), true) = (&observed.backup_spec, is_from_operator) else {
        return Cow::Borrowed(log);
    };

    let used: BTreeSet<String> = (spec.storages.values())
        .filter(|storage| spec.uses(&storage.name))
        .map(Storage::endpoint)
        .chain(diagnosed.map(str::to_owned))
        .collect();
    let unused: BTreeSet<String> = (spec.storages.values().map(Storage::endpoint))
        .chain(observed.backups.iter().filter_map(BackupObject::endpoint))
        .filter(|endpoint| !used.contains(endpoint))
        .collect();
    let old_backups: Vec<String> = (observed.backups.iter())
        .filter(|backup| backup.endpoint().is_some_and(|at| unused.contains(&at)))
        .map(|backup| format!("\"{}\"", backup.meta.name))
        .collect();

    let is_about_unused = |matched: &MatchedLines| match matched.subject.host() {
        Some(host) => {
            let is_host = |endpoint: &String| is_same_server(&host, endpoint);
            unused.iter().any(is_host) && !used.iter().any(is_host)
        }
        None => (matched.sample_lines.iter())
            .all(|line| old_backups.iter().any(|name| line.text.contains(name))),
    };
    let mut log = log.clone();
    log.sightings.retain(|matched| !is_about_unused(matched));
    Cow::Owned(log)
}

/// Returns whether `log` is a failed probe of a storage that nothing writes to.
pub(crate) fn is_failed_unused_probe(log: &Log) -> bool {
    is_unused_storage_probe(log) && {
        let judgement = judge_logs(&[DatedLog::current(log)], &StorageHosts::default());
        judgement.leading_suspect.cause.side() != Side::None
    }
}

/// Returns a note for each failing storage that nothing writes to, other than those in `diagnosed`.
pub(crate) fn unused_storage_notes(evidence: &Evidence, diagnosed: &[&String]) -> Vec<String> {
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
