//! The times that `docs/reference/advance.md` promises. They do not come from leeward's code.

use jiff::SignedDuration;

/// A shorter fault must cause neither a failing run nor a pull request.
pub(super) const LASTING_FAULT: SignedDuration = SignedDuration::from_mins(10);
/// A danger may go without a response for this long.
pub(super) const SILENCE: SignedDuration = SignedDuration::from_mins(30);
/// The default of `alarmAfterMinutes`, which is also its value wherever it is set.
pub(super) const DEADLINE: SignedDuration = SignedDuration::from_mins(180);
/// This many failed pods of a test backup confirm a fault that a probe can see.
pub(super) const CONFIRMING_PODS: i64 = 2;
/// A Backup is stuck if it has not started by then.
pub(super) const BACKUP_START: SignedDuration = SignedDuration::from_mins(30);
/// A Backup is stuck if it has not ended by then.
pub(super) const BACKUP: SignedDuration = SignedDuration::from_hours(24);
/// The time for a commit to be applied, and for a cluster to be created or upgraded.
pub(super) const ROLLOUT: SignedDuration = SignedDuration::from_hours(1);
pub(super) const RESTORE: SignedDuration = SignedDuration::from_hours(24);
/// The longest pause before a failed test backup is repeated.
pub(super) const RETRY_PAUSE: SignedDuration = SignedDuration::from_hours(1);
/// Clusters wait for each other for this long, to resume their binlogs in one pull request.
pub(super) const SHARED_RESUME: SignedDuration = SignedDuration::from_hours(1);
/// The original storage has to work for this long before a failback.
pub(super) const STABLE_STORAGE: SignedDuration = SignedDuration::from_hours(1);
