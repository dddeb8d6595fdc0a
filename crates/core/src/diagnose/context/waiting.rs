//! Names the state in which a Backup waits or hangs, and what ends that state.
//!
//! The operator records no reason in a waiting Backup. The checks here follow the order of its
//! reconciliation (docs/internals/operator.md 2).

use jiff::{SignedDuration, Timestamp};

use crate::diagnose::objects::history::{
    is_collector_failing, is_failed_or_stuck, lacks_collector,
};
use crate::diagnose::objects::observed::{JOBS_LABEL, LEASE_LABEL, Observed};
use crate::diagnose::settings::settings_evidence::format_time;
use crate::model::cause::{Cause, Remedy};
use crate::model::finding::{Finding, ids};
use crate::model::observed::{BackupObject, BackupState, JobState};
use crate::redact::Resolved;

/// How long deleting a Backup may take on a healthy storage.
pub(super) const DELETION_GRACE: SignedDuration = SignedDuration::from_mins(2);

/// The number of Backups that the operator deletes at once (docs/internals/operator.md 12.13).
const DELETION_WORKERS: usize = 10;
/// Each deadline, with the phrase by which the operator reports it in `status.error` and the event
/// that did not happen in time.
const DEADLINES: [(&str, &str, &str); 3] = [
    (
        "startingDeadlineSeconds",
        "starting deadline",
        "it got no Job in time, usually because the cluster was not ready or another backup held the lock",
    ),
    (
        "runningDeadlineSeconds",
        "running deadline",
        "its pod did not start in time",
    ),
    (
        "suspendedDeadlineSeconds",
        "suspended deadline",
        "the cluster did not get ready again in time",
    ),
];

/// The reason why an unfinished Backup makes no progress.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Blocker<'a> {
    /// A restore with this name runs.
    Restore(&'a str),
    Paused,
    /// The cluster has this state instead of `ready`.
    NotReady(&'a str),
    /// The backup lock has this holder.
    Lock(&'a str),
    /// Backups may not run in parallel, and this one is running.
    OtherBackup(&'a str),
    /// Nothing blocks the Backup, but the operator does not act on it.
    Operator,
    NoJob,
    NoPod,
}

/// Returns a finding for the oldest Backup that waits. Later ones queue behind it.
pub(super) fn check_waiting(observed: &Observed) -> Option<Finding> {
    let (backup, blocker) = find_waiting(observed)?;
    let state = match backup.state {
        BackupState::New => "has not started".to_owned(),
        state => format!("is {state}"),
    };
    let deadline = describe_deadline(observed, backup, blocker).unwrap_or_default();
    let message = format!(
        "Backup `{}` {state}: {}{deadline}",
        backup.meta.name,
        blocker.describe()
    );
    Some(Finding::warn(ids::BACKUP_WAITING, message))
}

/// Returns the remedy for a blocked backup, if the blocker is more informative than `cause`. That
/// is so if the cause is unknown, or if a running restore explains a database error.
pub(crate) fn advice_for_waiting(observed: &Observed, cause: Cause) -> Option<(Remedy, String)> {
    let blocker = match (cause, observed.running_restore.as_deref()) {
        // A restore stops the database on purpose.
        (Cause::CannotTell | Cause::DatabaseSide, Some(name)) => Blocker::Restore(name),
        (Cause::CannotTell, None) => find_waiting(observed)
            .map(|(_, blocker)| blocker)
            .or_else(|| cluster_blocker(observed).filter(|found| *found == Blocker::Paused))?,
        _ => return None,
    };

    let is_collector_down = is_collector_failing(observed) || lacks_collector(observed);
    let (remedy, text) = match blocker {
        Blocker::Restore(name) => (
            Remedy::Wait,
            format!("wait for restore `{name}` to end; do not resume the cluster by hand"),
        ),
        Blocker::Paused => (
            Remedy::FixWiring,
            "resume the cluster with `spec.pause: false`, unless a restore has paused it".into(),
        ),
        Blocker::NotReady(_) if is_collector_down => (
            Remedy::LookFurther,
            "find out why the binlog collector fails: it keeps the cluster from being ready".into(),
        ),
        Blocker::NotReady(_) => (
            Remedy::LookAtDatabase,
            "get the cluster ready, and the backup continues".into(),
        ),
        Blocker::Lock(_) => (
            Remedy::Wait,
            "wait for the backup that holds the lock; if it is stuck or gone, end its Job or release the lock".into(),
        ),
        Blocker::OtherBackup(name) => (
            Remedy::Wait,
            format!("wait for Backup `{name}` to end, or set `spec.backup.allowParallel: true`"),
        ),
        Blocker::Operator => (
            Remedy::LookFurther,
            "check that the operator runs and watches this namespace, and read its log".into(),
        ),
        Blocker::NoJob => (
            Remedy::FixWiring,
            "if the operator runs but creates no new Job, delete this Backup and start another".into(),
        ),
        Blocker::NoPod => (
            Remedy::FixWiring,
            "read the Job's events, and correct the quota, service account or admission rule that they name".into(),
        ),
    };
    Some((remedy, text))
}

/// Reports a failed Backup that one of the operator's deadlines has ended.
pub(super) fn check_deadline(observed: &Observed, backup: &BackupObject) -> Option<Finding> {
    let has_job_expired = find_job(observed, backup)
        .is_some_and(|job| job.failure.as_deref() == Some("DeadlineExceeded"));
    let (field, event) = (DEADLINES.iter())
        .find(|(_, phrase, _)| backup.error.contains(phrase))
        .map(|(field, _, event)| (*field, *event))
        .or(has_job_expired.then_some(("activeDeadlineSeconds", "its Job ran for too long")))?;

    let message = format!(
        "`{field}` ended Backup `{}`: {event}. It does not run again; remove the delay or raise the deadline",
        backup.meta.name
    );
    Some(Finding::warn(ids::DEADLINE_EXCEEDED, message))
}

/// Reports the Backups whose deletion waits for a finalizer. The Backups named in `explained`
/// already have a known cause, so they are reported only if enough deletions hang to block all
/// others.
pub(super) fn check_deletions(observed: &Observed, explained: &[&str]) -> Option<Finding> {
    let is_overdue = |time: Timestamp| observed.read_at.duration_since(time) > DELETION_GRACE;
    let hanging: Vec<&BackupObject> = (observed.backups.iter())
        .filter(|backup| backup.meta.deletion_requested_at.is_some_and(is_overdue))
        .filter(|backup| !backup.meta.finalizers.is_empty())
        .collect();
    let blocks_workers = hanging.len() >= DELETION_WORKERS;
    let backup = (hanging.iter())
        .find(|backup| blocks_workers || !explained.contains(&backup.meta.name.as_str()))?;

    let data_finalizer = backup.data_finalizer(None);
    let finalizer = &backup.meta.finalizers[data_finalizer.unwrap_or_default()];
    let secret = backup.s3["credentialsSecret"].as_str();
    let ending = match (data_finalizer, secret) {
        (None, _) => "It ends when the controller that set the finalizer removes it".to_owned(),
        (Some(_), Some("") | None) if backup.s3.is_object() => {
            "The operator cannot delete data without a `credentialsSecret`: delete it by hand and remove the finalizer".to_owned()
        }
        (Some(_), secret) => format!(
            "It ends when the operator can delete the data on storage `{}`{}; removing the finalizer keeps the data",
            backup.storage,
            secret.map_or_else(String::new, |name| format!(" with Secret `{}`", Resolved::new(name)))
        ),
    };
    let others = match hanging.len() {
        1 => String::new(),
        count if blocks_workers => format!(". {count} deletions hang, which can block all others"),
        count => format!(". {count} deletions hang"),
    };

    let message = format!(
        "the deletion of Backup `{}` waits for finalizer `{finalizer}`. {ending}{others}",
        backup.meta.name
    );
    Some(Finding::warn(ids::DELETION_STUCK, message))
}

impl Blocker<'_> {
    fn describe(self) -> String {
        match self {
            Self::Restore(name) => format!("it waits for restore `{name}` to end"),
            Self::Paused => "it waits for the paused cluster to be resumed".to_owned(),
            Self::NotReady(state) => {
                format!("it waits for the cluster to go from `{state}` to `ready`")
            }
            Self::Lock(holder) => format!("it waits for `{holder}` to release the backup lock"),
            Self::OtherBackup(name) => {
                format!("it waits for Backup `{name}` to end (`allowParallel: false`)")
            }
            Self::Operator => {
                "nothing that was read blocks it, so it waits for the operator to handle it".into()
            }
            Self::NoJob => "its Job no longer exists, and it waits for a new one".to_owned(),
            Self::NoPod => "it waits for its Job to create a pod".to_owned(),
        }
    }
}

/// Returns whether the objects show what an unfinished Backup waits for.
pub(super) fn is_waiting(observed: &Observed, backup: &BackupObject) -> bool {
    find_blocker(observed, backup).is_some()
}

fn find_waiting(observed: &Observed) -> Option<(&BackupObject, Blocker<'_>)> {
    (observed.backups.iter())
        .filter(|backup| !backup.state.is_finished())
        .filter(|backup| backup.meta.deletion_requested_at.is_none())
        .find_map(|backup| Some((backup, find_blocker(observed, backup)?)))
}

fn find_blocker<'a>(observed: &'a Observed, backup: &'a BackupObject) -> Option<Blocker<'a>> {
    // Without the cluster object, the most common reasons cannot be ruled out.
    observed.cluster.as_ref()?;
    let job = find_job(observed, backup);
    let is_stuck = is_failed_or_stuck(observed, backup);
    let has_pods = observed.pods_of(&backup.meta.name).next().is_some();

    match backup.state {
        BackupState::New if is_stuck => cluster_blocker(observed)
            .or_else(|| queue_blocker(observed, backup))
            .or_else(|| (!observed.failed_to_read(LEASE_LABEL)).then_some(Blocker::Operator)),
        BackupState::Suspended => {
            cluster_blocker(observed).or(is_stuck.then_some(Blocker::Operator))
        }
        // The operator copies the result of a Job only while the cluster is ready.
        BackupState::Starting | BackupState::Running if job.is_some_and(JobState::is_finished) => {
            cluster_blocker(observed)
        }
        BackupState::Starting | BackupState::Running if is_stuck && !has_pods => match job {
            Some(_) => Some(Blocker::NoPod),
            None if observed.failed_to_read(JOBS_LABEL) => None,
            None => cluster_blocker(observed).or(Some(Blocker::NoJob)),
        },
        _ => None,
    }
}

/// Returns the state of the cluster that keeps the operator from starting or updating Backups.
fn cluster_blocker(observed: &Observed) -> Option<Blocker<'_>> {
    let cluster = observed.cluster.as_ref()?;
    if let Some(name) = &observed.running_restore {
        return Some(Blocker::Restore(name));
    }
    if cluster.is_paused {
        return Some(Blocker::Paused);
    }

    let has_ready_node = cluster.value["status"]["pxc"]["ready"].as_u64() >= Some(1);
    let can_back_up = cluster.is_ready() || (cluster.backs_up_unhealthy && has_ready_node);
    (!can_back_up && !cluster.state.is_empty()).then_some(Blocker::NotReady(&cluster.state))
}

/// Returns the backup that `backup` queues behind. Operators up to 1.16 use no lock.
fn queue_blocker<'a>(observed: &'a Observed, backup: &BackupObject) -> Option<Blocker<'a>> {
    if observed.backup_spec.as_ref()?.allows_parallel() {
        return None;
    }
    if let Some(lease) = &observed.lease {
        let holder = (observed.backups.iter()).find(|other| lease.is_held_by(other));
        let name = holder.map_or(&lease.holder, |holder| &holder.meta.name);
        return (!name.is_empty() && !lease.is_held_by(backup)).then_some(Blocker::Lock(name));
    }

    let is_active =
        |other: &&BackupObject| other.state != BackupState::New && !other.state.is_finished();
    let active = observed.backups.iter().find(is_active)?;
    Some(Blocker::OtherBackup(&active.meta.name))
}

/// Says when the operator gives up on a waiting Backup, if a deadline applies to its state.
fn describe_deadline(
    observed: &Observed,
    backup: &BackupObject,
    blocker: Blocker<'_>,
) -> Option<String> {
    let (field, start) = match backup.state {
        BackupState::New => ("startingDeadlineSeconds", backup.meta.created_at),
        BackupState::Starting if blocker == Blocker::NoPod => (
            "runningDeadlineSeconds",
            find_job(observed, backup)?.meta.created_at,
        ),
        BackupState::Suspended => ("suspendedDeadlineSeconds", None),
        _ => return None,
    };
    let of_cluster = &observed.backup_spec.as_ref()?.value;
    let seconds = backup.spec[field].as_i64().or(of_cluster[field].as_i64())?;
    let end = start.and_then(|start| start.checked_add(SignedDuration::from_secs(seconds)).ok());

    Some(match end {
        Some(end) => format!("; `{field}` sets its deadline to {}", format_time(end)),
        None => format!("; `{field}` ends it after {seconds} s"),
    })
}

fn find_job<'a>(observed: &'a Observed, backup: &BackupObject) -> Option<&'a JobState> {
    (observed.jobs.iter())
        .find(|job| job.backup == backup.meta.name || job.meta.name == backup.job_name())
}
