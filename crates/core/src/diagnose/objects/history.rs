//! Works out from Backup objects and pods which backups are failing, and which failures a later
//! success has resolved.
//!
//! Backups are grouped by location (the storage's endpoint), because storages that share an
//! endpoint fail together. The collector is the pod that uploads binlogs.

use std::collections::{BTreeMap, BTreeSet};

use jiff::{SignedDuration, Timestamp};

use super::observed::Observed;
use crate::diagnose::evidence::{DatedLog, Log, LogContext, PodRole};
use crate::model::observed::{BackupObject, BackupState, ClusterState, ContainerState, PodState};

/// How long a Backup or pod may wait to start before it counts as stuck.
const STARTUP_GRACE: SignedDuration = SignedDuration::from_mins(5);
/// How long a restarted binlog collector must run to count as recovered. It uploads every minute
/// and waits at most five.
const STABLE_UPTIME: SignedDuration = SignedDuration::from_mins(10);
/// A Backup may run this many times as long as the slowest successful one.
const RUNTIME_LIMIT_FACTOR: i32 = 3;
/// The runtime limit of a Backup is never lower than this.
const MIN_RUNTIME_LIMIT: SignedDuration = SignedDuration::from_hours(2);
/// The runtime limit if there is no successful Backup to compare with.
const DEFAULT_RUNTIME_LIMIT: SignedDuration = SignedDuration::from_hours(12);
/// The reasons for which a container waits during a normal start.
const NORMAL_WAIT_REASONS: [&str; 2] = ["ContainerCreating", "PodInitializing"];

/// The recent Backups at one location.
#[derive(Debug, Clone)]
pub(crate) struct LocationHistory<'a> {
    pub(crate) location: String,
    /// The newest successful Backup.
    pub(crate) last_good_backup: Option<&'a BackupObject>,
    /// The failed or stuck Backups created after `last_good_backup`, oldest first.
    pub(crate) failing_backups: Vec<&'a BackupObject>,
}

impl<'a> LocationHistory<'a> {
    pub(crate) fn new(observed: &'a Observed, location: &str) -> Self {
        let backups = || observed.backups_at(location);
        let last_good = backups().rfind(|backup| backup.state == BackupState::Succeeded);
        let is_newer = |backup: &&BackupObject| {
            last_good.is_none_or(|good| good.meta.created_at < backup.meta.created_at)
        };
        let failing = backups()
            .filter(is_newer)
            .filter(|backup| is_failing(observed, backup))
            .collect();

        Self {
            location: location.to_owned(),
            last_good_backup: last_good,
            failing_backups: failing,
        }
    }
}

/// Returns the locations of the configured storages, followed by those that only Backups refer to.
pub(crate) fn all_locations(observed: &Observed) -> Vec<String> {
    let configured = observed
        .backup_spec
        .iter()
        .flat_map(|spec| spec.storages.keys());
    let used = observed.backups.iter().map(|backup| &backup.storage);
    let mut locations: Vec<String> = Vec::new();

    for location in configured
        .chain(used)
        .map(|storage| observed.storage_location(storage))
    {
        if !locations.contains(&location) {
            locations.push(location);
        }
    }

    locations
}

/// Returns whether a Backup has failed, is stuck, or has run suspiciously long.
pub(crate) fn is_failing(observed: &Observed, backup: &BackupObject) -> bool {
    is_failed_or_stuck(observed, backup) || find_overrun(observed, backup).is_some()
}

/// Returns whether a Backup has failed or cannot make progress.
pub(crate) fn is_failed_or_stuck(observed: &Observed, backup: &BackupObject) -> bool {
    let is_past_grace = || {
        backup
            .meta
            .created_at
            .is_some_and(|created| observed.read_at.duration_since(created) > STARTUP_GRACE)
    };

    match backup.state {
        BackupState::Failed => true,
        BackupState::Succeeded => false,
        BackupState::New | BackupState::Suspended => is_past_grace(),
        BackupState::Starting | BackupState::Running | BackupState::Other => {
            let mut pods = observed.pods_of(&backup.meta.name).peekable();
            // An empty list only means that there are no pods if the pods could be read.
            let has_no_pods =
                pods.peek().is_none() && !observed.failed_to_read(PodRole::Backup.pods_label());
            (has_no_pods && is_past_grace()) || pods.any(|pod| is_stuck(pod, observed.read_at))
        }
    }
}

/// The timing of a Backup that has run far longer than earlier ones.
pub(crate) struct Overrun {
    pub(crate) elapsed: SignedDuration,
    /// The duration of the slowest successful Backup, if there is one.
    pub(crate) longest_success: Option<SignedDuration>,
}

/// Checks whether a running Backup has exceeded its runtime limit. Its pod may be running without
/// uploading anything.
pub(crate) fn find_overrun(observed: &Observed, backup: &BackupObject) -> Option<Overrun> {
    if backup.state.is_finished() {
        return None;
    }
    let backups = observed.backups.iter();
    let longest_success = backups.filter_map(BackupObject::time_to_success).max();

    let elapsed = observed.read_at.duration_since(backup.meta.created_at?);
    let limit = longest_success.map_or(DEFAULT_RUNTIME_LIMIT, |longest_success| {
        longest_success
            .saturating_mul(RUNTIME_LIMIT_FACTOR)
            .max(MIN_RUNTIME_LIMIT)
    });
    (elapsed > limit).then_some(Overrun {
        elapsed,
        longest_success,
    })
}

/// Returns whether a pod has failed or cannot start.
pub(crate) fn is_stuck(pod: &PodState, now: Timestamp) -> bool {
    let is_past_grace = pod
        .meta
        .created_at
        .is_some_and(|created| now.duration_since(created) > STARTUP_GRACE);
    let has_blocked_container = pod
        .containers
        .iter()
        .any(|container| is_blocked(container, is_past_grace));
    pod.phase == "Failed" || !pod.scheduling_error.is_empty() || has_blocked_container
}

/// Returns whether a container has waited too long, or waits for an abnormal reason.
fn is_blocked(container: &ContainerState, is_past_grace: bool) -> bool {
    container
        .waiting
        .as_ref()
        .is_some_and(|(reason, _)| is_past_grace || !NORMAL_WAIT_REASONS.contains(&reason.as_str()))
}

/// Returns whether a pod of the binlog collector is stuck or has restarted recently.
pub(crate) fn is_collector_failing(observed: &Observed) -> bool {
    observed
        .collectors
        .iter()
        .any(|pod| is_stuck(pod, observed.read_at) || !is_stable(pod, observed.read_at))
}

/// Returns the storage of the binlogs, if the collector fails at `location` and no Backup does.
pub(crate) fn find_lone_collector_failure<'a>(
    observed: &'a Observed,
    location: &str,
) -> Option<&'a str> {
    let storage = observed.backup_spec.as_ref()?.active_pitr_storage()?;
    let history = LocationHistory::new(observed, location);
    let fails_alone = is_collector_failing(observed) && history.failing_backups.is_empty();
    (fails_alone && observed.storage_location(storage) == location).then_some(storage)
}

/// Returns whether the cluster is in state `error` and its binlog collector is enabled but has no
/// pod.
///
/// An unreachable storage causes this state, and the operator creates no new collector while it
/// lasts (docs/internals/operator.md 9).
pub(crate) fn lacks_collector(observed: &Observed) -> bool {
    let is_pitr_enabled = observed
        .backup_spec
        .as_ref()
        .is_some_and(|spec| spec.active_pitr_storage().is_some());
    let is_error = observed
        .cluster
        .as_ref()
        .is_some_and(ClusterState::is_in_error);

    is_pitr_enabled
        && is_error
        && observed.collectors.is_empty()
        && !observed.failed_to_read(PodRole::Collector.pods_label())
}

/// Returns whether each container has either never restarted or run for `STABLE_UPTIME` since.
fn is_stable(pod: &PodState, now: Timestamp) -> bool {
    pod.containers.iter().all(|container| {
        let last_exit_is_old = container
            .terminated_at
            .is_some_and(|time| now.duration_since(time) > STABLE_UPTIME);
        container.restarts == 0 || (container.is_running && last_exit_is_old)
    })
}

/// The last successful Backup for each storage, used to recognize outdated logs.
pub(crate) struct LastSuccesses<'a> {
    observed: &'a Observed,
    /// Maps a storage name to the newest successful Backup at its location.
    by_storage: BTreeMap<&'a str, &'a BackupObject>,
}

impl<'a> LastSuccesses<'a> {
    pub(crate) fn new(observed: &'a Observed) -> Self {
        let used = observed
            .backups
            .iter()
            .map(|backup| backup.storage.as_str());
        let configured = observed
            .backup_spec
            .iter()
            .flat_map(|spec| spec.storages.keys().map(String::as_str));
        let storages: BTreeSet<&str> = used.chain(configured).collect();
        let locations: BTreeMap<&str, String> = storages
            .into_iter()
            .map(|storage| (storage, observed.storage_location(storage)))
            .collect();

        // Backups are sorted oldest first, so the last insert for a location is its newest success.
        let mut newest_by_location: BTreeMap<&str, &BackupObject> = BTreeMap::new();
        for backup in observed
            .backups
            .iter()
            .filter(|backup| backup.state == BackupState::Succeeded)
        {
            newest_by_location.insert(&locations[backup.storage.as_str()], backup);
        }

        let by_storage = locations.iter().filter_map(|(storage, location)| {
            Some((*storage, *newest_by_location.get(location.as_str())?))
        });
        Self {
            observed,
            by_storage: by_storage.collect(),
        }
    }

    /// Determines whether `log` is outdated.
    pub(crate) fn date_log(&self, log: &'a Log) -> DatedLog<'a> {
        let predates_success = self.predates_success(&log.context);
        // A successful backup does not show that the collector works, so check the collector's own
        // pods.
        let is_outdated = if log.context.is_from_collector {
            !is_collector_failing(self.observed)
        } else {
            predates_success
        };

        DatedLog {
            log,
            is_outdated,
            has_later_success: predates_success,
        }
    }

    /// Returns whether the log's own Backup, or a later one at the same location, has succeeded.
    fn predates_success(&self, context: &LogContext) -> bool {
        let backup = context
            .backup
            .as_deref()
            .and_then(|name| self.observed.backup(name));
        match (backup, &context.storage, context.time) {
            (Some(backup), ..) => {
                let last_success = self.by_storage.get(backup.storage.as_str());
                backup.state == BackupState::Succeeded
                    || last_success.is_some_and(|last_success| {
                        last_success.meta.created_at > backup.meta.created_at
                    })
            }
            (None, Some(storage), Some(time)) => {
                let last_success = self.by_storage.get(storage.as_str());
                last_success.is_some_and(|last_success| {
                    last_success
                        .completed_at
                        .is_some_and(|completed| completed > time)
                })
            }
            _ => false,
        }
    }
}
