//! The context that Kubernetes objects add to a diagnosis: where and since when backups fail, which
//! backups are about to be deleted, and which components can be ruled out.

use jiff::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::obstacle::find_obstacles;
use super::waiting::{DELETION_GRACE, check_deletions};
use crate::diagnose::objects::history::{LocationHistory, all_locations, is_collector_failing};
use crate::diagnose::objects::observed::{FailedRead, Observed};
use crate::diagnose::weigh::suspect::Suspect;
use crate::diagnose::weigh::unused_storages::retired_locations;
use crate::model::cause::{Cause, Side};
use crate::model::finding::Finding;
use crate::model::observed::{BackupObject, BackupState, ClusterState};

/// The state of one cluster's backups at the diagnosed location (storage endpoint).
#[derive(Debug, Clone, PartialEq)]
pub struct FailureContext {
    /// The cluster: `namespace/name`.
    pub cluster: String,
    /// Its namespace.
    pub namespace: String,
    /// The names of the storages at the location, failing ones first.
    pub storages: Vec<String>,
    /// The endpoint that the storages share, if known.
    pub endpoint: Option<String>,
    /// The period in which backups have been failing.
    pub failure_period: Option<FailurePeriod>,
    /// The last successful backup at the location.
    pub last_good_backup: Option<LastGoodBackup>,
    /// The Backups that are being deleted along with their data.
    pub pending_deletions: Vec<PendingDeletion>,
    /// Other obstacles to backups, and gaps in the evidence.
    pub findings: Vec<Finding>,
    /// The components that the objects show to be working, each with the reason.
    pub ruled_out: Vec<String>,
    /// The Kubernetes reads that failed.
    pub failed_reads: Vec<FailedRead>,
}

/// The failures since the last successful backup.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Since")]
pub struct FailurePeriod {
    /// The first failure after the last success.
    #[serde(rename = "at")]
    pub(crate) started_at: Timestamp,
    /// How many Backups failed.
    #[serde(rename = "failed")]
    pub(crate) failed_count: usize,
    /// How many Backups are stuck.
    #[serde(rename = "unfinished")]
    pub(crate) stuck_count: usize,
    /// How many scheduled runs created no Backup.
    #[serde(rename = "missed")]
    pub(crate) missed_count: u32,
}

impl FailurePeriod {
    /// Returns whether failures with this `cause` put the storage in doubt. If the cause is
    /// unknown, at least one Backup must have failed. Backups that have merely not started or not
    /// ended say nothing about the storage.
    pub fn may_concern_storage(&self, cause: Cause) -> bool {
        match cause.side() {
            Side::Storage | Side::Cluster => true,
            Side::Database => false,
            Side::None => self.failed_count > 0,
        }
    }
}

/// The last successful backup at a location.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "GoodBackup")]
pub struct LastGoodBackup {
    /// The name of the Backup.
    pub(crate) name: String,
    /// When the backup completed.
    #[serde(rename = "at")]
    pub(crate) completed_at: Timestamp,
    /// The schedule that created it, or null for a manual backup.
    pub(crate) schedule: Option<String>,
}

/// A Backup that is being deleted (docs/internals/operator.md 12.6).
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Going")]
pub struct PendingDeletion {
    /// The name of the Backup.
    pub(crate) name: String,
    /// Its storage.
    pub(crate) storage: String,
    /// Where its data is stored.
    pub(crate) destination: String,
    /// The finalizer that deletes the data.
    #[serde(skip)]
    pub(crate) finalizer: String,
    /// The index of that finalizer in `metadata.finalizers`.
    #[serde(skip)]
    pub(crate) finalizer_index: usize,
}

impl FailureContext {
    /// Collects the context for `location`, where `leading` is the most likely cause.
    pub(crate) fn new(
        observed: &Observed,
        location: &str,
        storages: Vec<String>,
        leading: &Suspect,
    ) -> Self {
        let history = LocationHistory::new(observed, location);
        // An endpoint is `host:port`. A volume (`filesystem:...`) and an unknown storage
        // (`storage NAME`) only have a placeholder as their location.
        let has_endpoint = history.location.contains(':')
            && !["storage ", "filesystem:"]
                .iter()
                .any(|prefix| history.location.starts_with(prefix));
        let period = failure_period(observed, &history);
        let is_failing = period.is_some() && leading.cause != Cause::Healthy;

        let pending_deletions = pending_deletions(observed, location, is_failing);
        // A failure of the storage explains why deletions hang there.
        let explained: Vec<&str> = (pending_deletions.iter())
            .filter(|_| leading.cause.side() == Side::Storage)
            .map(|deletion| deletion.name.as_str())
            .collect();
        let mut findings = find_obstacles(observed, &history, leading);
        findings.extend(check_deletions(observed, &explained));

        Self {
            cluster: observed.qualified_name(),
            namespace: observed.namespace.clone(),
            endpoint: has_endpoint.then(|| history.location.clone()),
            last_good_backup: last_good(observed, location),
            pending_deletions,
            findings,
            ruled_out: ruled_out_components(observed, location, leading, period.as_ref()),
            failed_reads: observed.failed_reads.clone(),
            failure_period: period,
            storages,
        }
    }
}

/// Counts the failures since the last success. Returns `None` if there are none.
fn failure_period(observed: &Observed, history: &LocationHistory<'_>) -> Option<FailurePeriod> {
    let schedules = observed
        .missed_runs
        .iter()
        .filter(|schedule| observed.storage_location(&schedule.storage) == history.location);
    let missed_runs: Vec<_> = schedules
        .filter_map(|schedule| schedule.missed_runs.as_ref())
        .collect();
    let failure_times = history
        .failing_backups
        .iter()
        .filter_map(|backup| backup.meta.created_at);
    let failed_count = history
        .failing_backups
        .iter()
        .filter(|backup| backup.state == BackupState::Failed)
        .count();

    Some(FailurePeriod {
        started_at: failure_times
            .chain(missed_runs.iter().filter_map(|runs| runs.first_skipped_at))
            .min()?,
        failed_count,
        stuck_count: history.failing_backups.len() - failed_count,
        missed_count: missed_runs.iter().map(|runs| runs.skipped_count).sum(),
    })
}

/// Returns the last successful backup at `location` that is neither damaged nor being deleted.
fn last_good(observed: &Observed, location: &str) -> Option<LastGoodBackup> {
    let is_good = |backup: &&BackupObject| {
        backup.state == BackupState::Succeeded
            && backup.meta.deletion_requested_at.is_none()
            && !observed.checked_backups.is_damaged(&backup.meta.name)
    };
    let newest = observed
        .backups_at(location)
        .filter(is_good)
        .max_by_key(|backup| backup.ended_at())?;
    let schedule = newest.schedule.as_deref().map(str::to_owned);

    Some(LastGoodBackup {
        name: newest.meta.name.clone(),
        completed_at: newest.ended_at()?,
        schedule,
    })
}

/// Returns the Backups whose data will be deleted as soon as the storage works again: those at
/// `location`, and those at the locations that backups have left.
fn pending_deletions(
    observed: &Observed,
    location: &str,
    is_failing: bool,
) -> Vec<PendingDeletion> {
    // On a failing storage, every deletion counts as stuck. Otherwise, only a slow one does.
    let is_overdue = |backup: &&BackupObject| {
        backup
            .meta
            .deletion_requested_at
            .is_some_and(|requested_at| {
                is_failing || observed.read_at.duration_since(requested_at) > DELETION_GRACE
            })
    };
    let to_pending_deletion = |backup: &BackupObject| {
        let index = backup.data_finalizer(None)?;
        Some(PendingDeletion {
            name: backup.meta.name.clone(),
            storage: backup.storage.clone(),
            destination: backup.resolved_destination().to_string(),
            finalizer: backup.meta.finalizers[index].clone(),
            finalizer_index: index,
        })
    };

    let mut retired = retired_locations(observed);
    retired.retain(|other| other != location);
    let overdue = observed
        .backups_at(location)
        .chain(retired.iter().flat_map(|other| observed.backups_at(other)))
        .filter(is_overdue)
        .filter(|backup| !backup.destination.is_empty());
    overdue.filter_map(to_pending_deletion).collect()
}

/// Lists the components that evidently work, if the cause is in the storage or in Kubernetes.
fn ruled_out_components(
    observed: &Observed,
    location: &str,
    leading: &Suspect,
    failures: Option<&FailurePeriod>,
) -> Vec<String> {
    if !matches!(leading.cause.side(), Side::Storage | Side::Cluster) {
        return Vec::new();
    }

    let mut components = Vec::new();
    if observed
        .cluster
        .as_ref()
        .is_some_and(ClusterState::is_ready)
    {
        components.push("the database: the cluster is ready, according to the operator".to_owned());
    }

    // Another location works if a backup succeeded there after the failures began here.
    for other_location in all_locations(observed) {
        if other_location != location
            && let Some(success) = last_good(observed, &other_location)
            && failures.is_some_and(|failures| success.completed_at > failures.started_at)
            && let Some(backup) = observed.backup(&success.name)
        {
            components.push(format!(
                "storage `{}`: a backup succeeded there at {}",
                backup.storage, success.completed_at
            ));
        }
    }

    if !observed.collectors.is_empty() && !is_collector_failing(observed) {
        components.push("the binlog collector: it runs".to_owned());
    }

    components
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_waiting_backup_or_a_failed_database_does_not_put_the_storage_in_doubt() {
        for (cause, failed_count, expected) in [
            (Cause::EndpointUnreachable, 0, true),
            (Cause::CannotTell, 1, true),
            (Cause::CannotTell, 0, false),
            (Cause::DatabaseSide, 1, false),
        ] {
            let period = FailurePeriod {
                started_at: Timestamp::UNIX_EPOCH,
                failed_count,
                stuck_count: 1,
                missed_count: 0,
            };
            assert_eq!(period.may_concern_storage(cause), expected, "{cause:?}");
        }
    }
}
