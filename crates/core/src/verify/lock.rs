//! The `lock` check: can a new backup get the Lease that serializes a cluster's backups?
//!
//! The Lease never expires. A backup that hangs on a dead storage keeps it
//! (docs/internals/operator.md 12.7), and a backup whose storage was removed leaks it (12.8). Hints
//! never suggest deleting an unfinished backup (12.9), and only suggest deleting the Lease after
//! its holder has been looked up.

use super::verdict::{Check, CheckName};
use crate::model::live::RequestError;
use crate::model::observed::{BackupObject, BackupState, JobState, LeaseState};

/// The live state of the backup Lease.
#[derive(Debug, Clone, PartialEq)]
pub enum BackupLock {
    /// The cluster allows parallel backups.
    NotUsed,
    Absent,
    Unread(RequestError),
    Found(LeaseState),
}

/// The state of the backup that holds the lock.
#[derive(Debug, Clone, PartialEq)]
pub enum LockHolder {
    /// Its Job is making progress.
    Working,
    /// Its Job will not finish without intervention.
    Stuck,
    Unread(RequestError),
    /// Its Job has stopped or does not exist.
    Idle,
    /// It released the lock after the Lease was first read.
    Released,
}

/// Runs the check. Returns `None` if the cluster uses no lock.
///
/// - `backups` must have been listed after the Lease was read, or a new holder would look missing.
/// - `followed_backup` is the backup that `verify` waits for. It may hold the lock.
/// - `inspect_holder(Some(backup))` looks at the Job of the Backup that holds the lock.
/// - `inspect_holder(None)` is called if no such Backup exists. It must read the Lease again, and
///   return [`LockHolder::Released`] if the lock was released in the meantime.
pub fn check_lock(
    lock: &BackupLock,
    backups: Result<&[BackupObject], &RequestError>,
    followed_backup: Option<&str>,
    inspect_holder: &dyn Fn(Option<&BackupObject>) -> LockHolder,
) -> Option<Check> {
    let lease = match lock {
        BackupLock::NotUsed => return None,
        BackupLock::Absent => return Some(lock_is_free()),
        BackupLock::Unread(error) => {
            return Some(Check::unread(CheckName::Lock, "the backup lock", error));
        }
        BackupLock::Found(lease) if lease.holder.is_empty() => return Some(lock_is_free()),
        BackupLock::Found(lease) => lease,
    };

    let backups = match backups {
        Ok(backups) => backups,
        Err(error) => {
            // `Check::unread` completes the sentence with "was not read".
            let subject = format!(
                "`{}` holds the backup lock; the list of backups",
                lease.holder
            );
            return Some(Check::unread(CheckName::Lock, &subject, error));
        }
    };

    let check = match backups.iter().find(|backup| lease.is_held_by(backup)) {
        Some(backup) if Some(backup.meta.name.as_str()) == followed_backup => Check::passed(
            CheckName::Lock,
            format!("`{}` holds the lock itself", backup.meta.name),
        ),
        Some(backup) if backup.state.is_finished() => {
            held_by_finished_backup(lease, backup, inspect_holder)
        }
        Some(backup) => held_by_active_backup(lease, backup, &inspect_holder(Some(backup))),
        None => held_by_missing_backup(lease, &inspect_holder(None)),
    };
    Some(check)
}

fn lock_is_free() -> Check {
    Check::passed(CheckName::Lock, "no other backup holds the lock")
}

/// Suggests deleting the Lease, not the Backup, which could take its data with it. The Job of a
/// failed backup may still be running (docs/internals/operator.md 12.3), and then has to be stopped
/// first.
fn held_by_finished_backup(
    lease: &LeaseState,
    backup: &BackupObject,
    inspect_holder: &dyn Fn(Option<&BackupObject>) -> LockHolder,
) -> Check {
    let message = format!(
        "backup `{}` is {} and still holds the backup lock",
        backup.meta.name, backup.state
    );

    // After a success, the Job is done and the operator may be about to release the lock.
    if backup.state == BackupState::Succeeded {
        return with_release_hint(lease, Check::waiting(CheckName::Lock, message));
    }

    match inspect_holder(Some(backup)) {
        LockHolder::Working | LockHolder::Stuck => {
            let message =
                format!("{message}; its Job still runs: end it first, then release the lock");
            with_stop_job_hint(lease, backup, Check::failed(CheckName::Lock, message))
        }
        LockHolder::Unread(error) => {
            Check::unread(CheckName::Lock, &format!("{message}; its Job"), &error)
        }
        LockHolder::Idle | LockHolder::Released => with_release_hint(
            lease,
            Check::failed(
                CheckName::Lock,
                format!("{message}, and nothing releases it"),
            ),
        ),
    }
}

/// Waits for the other backup. Only suggests stopping its Job if that is stuck.
fn held_by_active_backup(lease: &LeaseState, backup: &BackupObject, holder: &LockHolder) -> Check {
    let name = &backup.meta.name;
    let storage = &backup.storage;
    let state = backup.state;
    let message = format!(
        "backup `{name}` on `{storage}` is {state} and holds the backup lock, so a new backup has to wait"
    );

    match holder {
        LockHolder::Stuck => {
            let message = format!("{message}; you can end its Job, but never delete the backup");
            with_stop_job_hint(lease, backup, Check::waiting(CheckName::Lock, message))
        }
        LockHolder::Unread(error) => {
            let message = format!(
                "{message}; whether it makes progress is not known: {}",
                error.message
            );
            Check::waiting(CheckName::Lock, message).optional_hint(error.hint.as_ref())
        }
        LockHolder::Working | LockHolder::Idle | LockHolder::Released => {
            Check::waiting(CheckName::Lock, message)
        }
    }
}

fn held_by_missing_backup(lease: &LeaseState, holder: &LockHolder) -> Check {
    let name = &lease.holder;
    match holder {
        LockHolder::Released => Check::waiting(
            CheckName::Lock,
            format!("`{name}` released the backup lock during the check"),
        ),
        LockHolder::Unread(error) => {
            let subject = format!("`{name}` is not an existing backup; the backup lock");
            Check::unread(CheckName::Lock, &subject, error)
        }
        LockHolder::Working | LockHolder::Stuck | LockHolder::Idle => {
            let message = format!("`{name}` holds the backup lock, but is not an existing backup");
            with_release_hint(lease, Check::failed(CheckName::Lock, message))
        }
    }
}

fn with_release_hint(lease: &LeaseState, check: Check) -> Check {
    check.optional_hint(lease.release_command(&lease.meta.namespace))
}

fn with_stop_job_hint(lease: &LeaseState, backup: &BackupObject, check: Check) -> Check {
    check.optional_hint(JobState::stop_command(
        &backup.job_name(),
        &lease.meta.namespace,
    ))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::model::live::ErrorReason;
    use crate::verify::Outcome;

    const RELEASE_COMMAND: &str = "kubectl delete lease pxc-c1-backup-lock -n pxc";

    fn backup(name: &str, state: &str) -> BackupObject {
        BackupObject::from_value(&json!({
            "metadata": {"namespace": "pxc", "name": name, "uid": "u-1"}, "spec": {"storageName": "minio-a"},
            "status": {"state": state},
        }))
    }

    /// Returns a Lease. `holder` is `<backup name>-<uid>`, and every backup here has the uid `u-1`.
    fn held_by(holder: &str) -> BackupLock {
        BackupLock::Found(LeaseState::from_value(&json!({
            "metadata": {"namespace": "pxc", "name": "pxc-c1-backup-lock"}, "spec": {"holderIdentity": holder},
        })))
    }

    /// The outcome, message and hint of a check.
    type CheckSummary = (Outcome, String, Option<String>);

    /// Runs the check with four backups, of which `mine` is followed.
    fn run_check(state: &BackupLock, holder: &LockHolder) -> CheckSummary {
        let backups = [
            ("old", "Running"),
            ("done", "Failed"),
            ("good", "Succeeded"),
            ("mine", "Starting"),
        ]
        .map(|(name, state)| backup(name, state));
        let check = check_lock(state, Ok(&backups), Some("mine"), &|_| holder.clone()).unwrap();

        (
            check.outcome,
            check.message,
            check.hint.map(|hint| hint.to_string()),
        )
    }

    fn summary(outcome: Outcome, message: &str, hint: Option<&str>) -> CheckSummary {
        (outcome, message.to_owned(), hint.map(str::to_owned))
    }

    fn forbidden() -> RequestError {
        RequestError::new(ErrorReason::Forbidden, "`ci` may not").hint("grant it")
    }

    #[test]
    fn passes_if_the_lock_is_free_or_held_by_the_followed_backup() {
        let idle = LockHolder::Idle;
        assert_eq!(
            check_lock(&BackupLock::NotUsed, Ok(&[]), None, &|_| LockHolder::Idle),
            None
        );

        let free = summary(Outcome::Passed, "no other backup holds the lock", None);
        assert_eq!(run_check(&BackupLock::Absent, &idle), free);
        assert_eq!(run_check(&held_by(""), &idle), free);
        assert_eq!(
            run_check(&held_by("mine-u-1"), &idle),
            summary(Outcome::Passed, "`mine` holds the lock itself", None)
        );
    }

    #[test]
    fn suggests_stopping_the_holder_only_if_it_is_stuck() {
        let held = "backup `old` on `minio-a` is Running and holds the backup lock, so a new backup has to wait";
        assert_eq!(
            run_check(&held_by("old-u-1"), &LockHolder::Working),
            summary(Outcome::Waiting, held, None)
        );

        let stuck = format!("{held}; you can end its Job, but never delete the backup");
        let stop_job = r#"kubectl patch job xb-old -n pxc --type merge -p '{"spec":{"activeDeadlineSeconds":1}}'"#;
        assert_eq!(
            run_check(&held_by("old-u-1"), &LockHolder::Stuck),
            summary(Outcome::Waiting, &stuck, Some(stop_job))
        );

        let unread = format!("{held}; whether it makes progress is not known: `ci` may not");
        let holder = LockHolder::Unread(forbidden());
        assert_eq!(
            run_check(&held_by("old-u-1"), &holder),
            summary(Outcome::Waiting, &unread, Some("grant it"))
        );
    }

    #[test]
    fn suggests_releasing_a_leaked_lock_once_its_job_has_stopped() {
        let leaked = "backup `done` is Failed and still holds the backup lock";
        let freed = summary(
            Outcome::Failed,
            &format!("{leaked}, and nothing releases it"),
            Some(RELEASE_COMMAND),
        );
        assert_eq!(run_check(&held_by("done-u-1"), &LockHolder::Idle), freed);

        let still_running =
            format!("{leaked}; its Job still runs: end it first, then release the lock");
        let stop_job = r#"kubectl patch job xb-done -n pxc --type merge -p '{"spec":{"activeDeadlineSeconds":1}}'"#;
        assert_eq!(
            run_check(&held_by("done-u-1"), &LockHolder::Working),
            summary(Outcome::Failed, &still_running, Some(stop_job))
        );

        let unread = format!("{leaked}; its Job was not read: `ci` may not");
        let holder = LockHolder::Unread(forbidden());
        assert_eq!(
            run_check(&held_by("done-u-1"), &holder),
            summary(Outcome::CannotTell, &unread, Some("grant it"))
        );

        let leaked = "backup `good` is Succeeded and still holds the backup lock";
        assert_eq!(
            run_check(&held_by("good-u-1"), &LockHolder::Working),
            summary(Outcome::Waiting, leaked, Some(RELEASE_COMMAND))
        );
    }

    #[test]
    fn reports_a_missing_holder_only_after_confirming_it() {
        let gone = "`other-u-9` holds the backup lock, but is not an existing backup";
        assert_eq!(
            run_check(&held_by("other-u-9"), &LockHolder::Idle),
            summary(Outcome::Failed, gone, Some(RELEASE_COMMAND))
        );

        let released = "`other-u-9` released the backup lock during the check";
        assert_eq!(
            run_check(&held_by("other-u-9"), &LockHolder::Released),
            summary(Outcome::Waiting, released, None)
        );

        let unread =
            "`other-u-9` is not an existing backup; the backup lock was not read: `ci` may not";
        let holder = LockHolder::Unread(forbidden());
        assert_eq!(
            run_check(&held_by("other-u-9"), &holder),
            summary(Outcome::CannotTell, unread, Some("grant it"))
        );
    }

    #[test]
    fn a_held_lock_is_inconclusive_if_the_backups_cannot_be_listed() {
        let error = forbidden();
        let unlisted = |state: &BackupLock| {
            let check = check_lock(state, Err(&error), None, &|_| LockHolder::Idle).unwrap();
            (
                check.outcome,
                check.message,
                check.hint.map(|hint| hint.to_string()),
            )
        };

        let unread =
            "`old-u-1` holds the backup lock; the list of backups was not read: `ci` may not";
        assert_eq!(
            unlisted(&held_by("old-u-1")),
            summary(Outcome::CannotTell, unread, Some("grant it"))
        );

        let free = summary(Outcome::Passed, "no other backup holds the lock", None);
        assert_eq!(
            unlisted(&held_by("")),
            free,
            "a free lock needs no list of backups"
        );
    }
}
