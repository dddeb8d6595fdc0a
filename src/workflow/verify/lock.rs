//! Reads the Lease with which the operator allows one backup at a time, and the state of the Backup that holds it.
//! A holder that is stuck or gone blocks all new backups.

use std::cell::Cell;

use super::backup::BACKUP_CONTAINER;
use super::reader::PollReader;
use crate::model::live::{Reading, Trouble};
use crate::model::object::ObjectId;
use crate::model::observed::{BackupObject, ClusterState, JobState, LeaseState};
use crate::model::version::Quirk;
use crate::verify::{self, Check, DesiredCluster, ExpectedChange, Holder, Lock};

pub(super) fn read_lock(reader: &mut PollReader<'_>, desired: &DesiredCluster, live_cluster: &ClusterState) -> Lock {
    let allows_parallel = live_cluster.backup().is_ok_and(|spec| spec.allows_parallel());
    if allows_parallel || !desired.rules.has(Quirk::TakesLease) {
        return Lock::None;
    }

    let id = lease_id(reader, desired);
    match reader.get(&id) {
        Reading::Found(lease) => Lock::There(LeaseState::read(&lease)),
        Reading::Absent(_) => Lock::Absent,
        Reading::Unread(error) => Lock::Unread(error),
    }
}

fn lease_id(reader: &PollReader<'_>, desired: &DesiredCluster) -> ObjectId {
    reader.object_id("coordination.k8s.io", "Lease", &format!("pxc-{}-backup-lock", desired.name()))
}

/// Checks whether a new backup can start. `backups` has to be listed after `lock` was read. `own_backup` is the Backup
/// that this run waits for, which may hold the lock.
pub(super) fn check_lock(
    reader: &mut PollReader<'_>,
    change: &ExpectedChange<'_>,
    lock: &Lock,
    backups: Result<&[BackupObject], &Trouble>,
    own_backup: Option<&str>,
) -> Option<Check> {
    let read_error = Cell::new(None);
    let read_holder = |backup: Option<&BackupObject>| {
        let holder = match backup {
            None => read_unlisted_holder(reader, change.desired, lock),
            Some(backup) if backup.state.is_over() => read_finished_holder(reader, backup),
            Some(backup) => read_running_holder(reader, change, backup),
        };
        if let Holder::Unread(error) = &holder {
            read_error.set(Some(error.clone()));
        }
        holder
    };

    let check = verify::lock(lock, backups, own_backup, &read_holder);
    if let Some(error) = read_error.into_inner() {
        reader.record_error(&error);
    }

    check
}

/// Reads the Lease again, because a holder that is missing from the list may have released it in the meantime.
fn read_unlisted_holder(reader: &PollReader<'_>, desired: &DesiredCluster, lock: &Lock) -> Holder {
    let Lock::There(earlier) = lock else { return Holder::Changed };

    match reader.get_uncached(&lease_id(reader, desired)) {
        Reading::Found(lease) if LeaseState::read(&lease).holder == earlier.holder => Holder::Idle,
        Reading::Found(_) | Reading::Absent(_) => Holder::Changed,
        Reading::Unread(error) => Holder::Unread(error),
    }
}

/// A finished Backup still counts as working while its Job runs.
fn read_finished_holder(reader: &PollReader<'_>, backup: &BackupObject) -> Holder {
    match reader.get_uncached(&reader.object_id("batch", "Job", &backup.job())) {
        Reading::Found(job) if !JobState::read(&job).is_over() => Holder::Working,
        Reading::Found(_) | Reading::Absent(_) => Holder::Idle,
        Reading::Unread(error) => Holder::Unread(error),
    }
}

/// A running Backup is stuck if it writes to the failed storage or if its newest pod is failing.
fn read_running_holder(reader: &PollReader<'_>, change: &ExpectedChange<'_>, backup: &BackupObject) -> Holder {
    if change.is_on_failed_storage(backup) {
        return Holder::Stuck;
    }

    match reader.list_pods(backup.selector(&change.desired.rules)).as_deref() {
        Ok([newest, ..]) if reader.read_pod_failure(newest, BACKUP_CONTAINER).is_some() => Holder::Stuck,
        Ok(_) => Holder::Working,
        Err(error) => Holder::Unread(error.clone()),
    }
}
