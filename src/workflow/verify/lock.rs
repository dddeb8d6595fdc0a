//! Reads the Lease with which the operator allows one backup at a time, and the state of the Backup
//! that holds it. A holder that is stuck or gone blocks all new backups.

use std::cell::Cell;

use leeward_core::model::live::{ReadResult, RequestError};
use leeward_core::model::object::ObjectId;
use leeward_core::model::observed::{BackupObject, ClusterState, JobState, LeaseState};
use leeward_core::model::version::Quirk;
use leeward_core::verify::{self, BackupLock, Check, DesiredCluster, ExpectedChange, LockHolder};

use super::backup::BACKUP_CONTAINER;
use super::reader::PollReader;

pub(super) fn read_lock(
    reader: &mut PollReader<'_>,
    desired: &DesiredCluster,
    live_cluster: &ClusterState,
) -> BackupLock {
    let allows_parallel = live_cluster
        .backup()
        .is_ok_and(|spec| spec.allows_parallel());
    if allows_parallel || !desired.rules.has_quirk(Quirk::TakesLease) {
        return BackupLock::NotUsed;
    }

    let id = lease_id(reader, desired);
    match reader.get(&id) {
        ReadResult::Found(lease) => BackupLock::Found(LeaseState::from_value(&lease)),
        ReadResult::Absent(_) => BackupLock::Absent,
        ReadResult::Unread(error) => BackupLock::Unread(error),
    }
}

fn lease_id(reader: &PollReader<'_>, desired: &DesiredCluster) -> ObjectId {
    reader.object_id(
        "coordination.k8s.io",
        "Lease",
        &format!("pxc-{}-backup-lock", desired.name()),
    )
}

/// Checks whether a new backup can start. `backups` has to be listed after `lock` was read.
/// `own_backup` is the Backup that this run waits for, which may hold the lock.
pub(super) fn read_holder_and_check_lock(
    reader: &mut PollReader<'_>,
    change: &ExpectedChange<'_>,
    lock: &BackupLock,
    backups: Result<&[BackupObject], &RequestError>,
    own_backup: Option<&str>,
) -> Option<Check> {
    // The callback has only shared access to `reader`, so its error is recorded afterwards.
    let read_error = Cell::new(None);
    let read_holder = |backup: Option<&BackupObject>| {
        let holder = match backup {
            None => read_unlisted_holder(reader, change.desired, lock),
            Some(backup) if backup.state.is_finished() => read_finished_holder(reader, backup),
            Some(backup) => read_running_holder(reader, change, backup),
        };
        if let LockHolder::Unread(error) = &holder {
            read_error.set(Some(error.clone()));
        }
        holder
    };

    let check = verify::check_lock(lock, backups, own_backup, &read_holder);
    if let Some(error) = read_error.into_inner() {
        reader.record_error(&error);
    }

    check
}

/// Reads the Lease again, because a holder that is missing from the list may have released it in
/// the meantime. If the Lease still names that holder, its Backup is gone, which counts as idle.
fn read_unlisted_holder(
    reader: &PollReader<'_>,
    desired: &DesiredCluster,
    lock: &BackupLock,
) -> LockHolder {
    let BackupLock::Found(earlier) = lock else {
        return LockHolder::Released;
    };

    match reader.get_uncached(&lease_id(reader, desired)) {
        ReadResult::Found(lease) if LeaseState::from_value(&lease).holder == earlier.holder => {
            LockHolder::Idle
        }
        ReadResult::Found(_) | ReadResult::Absent(_) => LockHolder::Released,
        ReadResult::Unread(error) => LockHolder::Unread(error),
    }
}

/// A finished Backup still counts as working while its Job runs.
fn read_finished_holder(reader: &PollReader<'_>, backup: &BackupObject) -> LockHolder {
    match reader.get_uncached(&reader.object_id("batch", "Job", &backup.job_name())) {
        ReadResult::Found(job) if !JobState::from_value(&job).is_finished() => LockHolder::Working,
        ReadResult::Found(_) | ReadResult::Absent(_) => LockHolder::Idle,
        ReadResult::Unread(error) => LockHolder::Unread(error),
    }
}

/// A running Backup is stuck if it writes to the failed storage or if its newest pod is failing.
fn read_running_holder(
    reader: &PollReader<'_>,
    change: &ExpectedChange<'_>,
    backup: &BackupObject,
) -> LockHolder {
    if change.is_on_failed_storage(backup) {
        return LockHolder::Stuck;
    }

    match reader
        .list_pods(backup.pod_selector(&change.desired.rules))
        .as_deref()
    {
        Ok([newest, ..]) if reader.read_pod_failure(newest, BACKUP_CONTAINER).is_some() => {
            LockHolder::Stuck
        }
        Ok(_) => LockHolder::Working,
        Err(error) => LockHolder::Unread(error.clone()),
    }
}
