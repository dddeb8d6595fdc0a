//! The `backup` check: has a backup succeeded on the new storage since the change in Git?
//!
//! A Backup stays `Running` until its Job has used up all retries, and then fails without a reason
//! (docs/internals/operator.md 2). The check therefore reports failing pods as soon as they appear.

use jiff::Timestamp;

use super::object_status;
use super::verdict::{Check, CheckName};
use crate::model::duration::format_duration;
use crate::model::live::RequestError;
use crate::model::observed::{BackupObject, BackupState};
use crate::model::shell::is_safe_operand;
use crate::suggestion::{Flag, Hint, SuggestedCommand};

/// The state of the backup that `verify` *follows*: it polls this backup until it has finished.
#[derive(Debug, Clone, PartialEq)]
pub enum FollowedBackup {
    Found(Box<BackupObject>, BackupPods),
    /// The backup exists, but is older than the change or belongs to another cluster or storage.
    Unrelated {
        namespace: String,
        message: String,
    },
    /// A test backup for an earlier version of the change is still running and has to finish first.
    EarlierTestRunning(Box<BackupObject>, BackupPods),
    /// No Backup has this namespace and name.
    Absent {
        namespace: String,
        name: String,
    },
    /// A read failed. `subject` names what was being read.
    Unread {
        subject: String,
        error: RequestError,
    },
    /// `storages` have no backup `since` the change, and `--test-backup` was not given.
    NotRequested {
        storages: Vec<String>,
        since: Option<Timestamp>,
    },
    /// Another cluster's backup took the name of the test backup. The next poll picks a new name.
    NameTaken(String),
    CreationFailed(RequestError),
    /// The request to create this backup got no response, so it may or may not exist.
    CreationUnconfirmed {
        name: String,
        error: RequestError,
    },
}

/// The state of the pods of a backup's Job.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct BackupPods {
    /// The pods with a problem, newest first.
    pub failing: Vec<FailingPod>,
    pub failed_count: u32,
    pub running_count: u32,
    /// The Job's maximum number of retries.
    pub backoff_limit: Option<u32>,
    pub read_error: Option<RequestError>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FailingPod {
    pub pod: String,
    /// The problem, according to the pod's log or status.
    pub message: String,
    /// Whether a retry is certain to fail too.
    pub is_permanent: bool,
    pub hint: Option<Hint>,
}

pub fn check_backup(followed: &FollowedBackup, now: Timestamp) -> Check {
    match followed {
        FollowedBackup::Found(backup, pods) => check_existing(backup, pods, now),
        FollowedBackup::Unrelated { namespace, message } => with_list_hint(
            namespace,
            Check::failed(CheckName::Backup, message.as_str()),
        ),
        FollowedBackup::Absent { namespace, name } => with_list_hint(
            namespace,
            Check::failed(CheckName::Backup, format!("there is no Backup `{name}`")),
        ),
        FollowedBackup::Unread { subject, error } => {
            Check::unread(CheckName::Backup, subject, error)
        }
        FollowedBackup::EarlierTestRunning(backup, pods) => {
            let message = format!(
                "`{}` {}; it belongs to an earlier state of the change, so a new backup has to follow it",
                backup.meta.name,
                describe_progress(backup, pods)
            );
            Check::waiting(CheckName::Backup, message)
        }
        FollowedBackup::NotRequested { storages, since } => no_backup_yet(storages, *since, now),
        FollowedBackup::NameTaken(name) => Check::waiting(
            CheckName::Backup,
            format!("`{name}` was created for another cluster in the meantime"),
        ),
        FollowedBackup::CreationFailed(error) => {
            let check = Check::cannot_tell(
                CheckName::Backup,
                format!("the test backup was not created: {}", error.message),
            );
            check.optional_hint(error.hint.as_ref())
        }
        FollowedBackup::CreationUnconfirmed { name, error } => {
            let message = format!(
                "`{name}` may have been created: {}; another run finds it and does not create a second one",
                error.message
            );
            Check::cannot_tell(CheckName::Backup, message).hint(Hint::switch(Flag::TEST_BACKUP))
        }
    }
}

fn with_list_hint(namespace: &str, check: Check) -> Check {
    if !is_safe_operand(namespace) {
        return check;
    }
    check.hint(
        SuggestedCommand::kubectl("get")
            .operand("pxc-backup")
            .flag("-n", namespace),
    )
}

/// Reports that there is no backup since the change. If the commit is dated in the future, only
/// test backups can count.
fn no_backup_yet(storages: &[String], since: Option<Timestamp>, now: Timestamp) -> Check {
    let skew_note = match since {
        Some(since) if since > now => {
            ", which is in the future for this machine's clock: until then, only a backup of `--test-backup` counts"
        }
        _ => "",
    };
    let time_suffix = since.map_or_default(|since| format!(" at {since}{skew_note}"));
    let message = format!(
        "no backup was made on `{}` since the change{time_suffix}",
        storages.join("`, `")
    );

    Check::cannot_tell(CheckName::Backup, message).hint(Hint::switch(Flag::TEST_BACKUP))
}

fn check_existing(backup: &BackupObject, pods: &BackupPods, now: Timestamp) -> Check {
    let name = &backup.meta.name;

    // For a failed backup, the cause of the failure matters more than its deletion.
    if let Some(since) = backup.meta.deletion_requested_at
        && backup.state != BackupState::Failed
    {
        let earlier_state = if backup.state == BackupState::Succeeded {
            "Succeeded, and "
        } else {
            ""
        };
        let message = format!("`{name}` {earlier_state}is being deleted since {since}");
        return Check::failed(CheckName::Backup, message).hint(Hint::switch(Flag::TEST_BACKUP));
    }

    match backup.state {
        BackupState::Succeeded => {
            let took = duration_suffix(backup);
            let destination = backup.resolved_destination();
            return Check::passed(
                CheckName::Backup,
                format!("`{name}` Succeeded{took}, {destination}"),
            );
        }
        BackupState::Failed => return explain_failure(backup, pods),
        _ => {}
    }

    let age = backup
        .meta
        .created_at
        .map_or_default(|created| format!(", {} after its creation", format_elapsed(created, now)));
    let progress = describe_progress(backup, pods);

    match pods.failing.first() {
        Some(failing) => {
            let message = format!(
                "`{name}` {progress}; pod {}: {}",
                failing.pod, failing.message
            );
            let check = if failing.is_permanent {
                Check::failed(CheckName::Backup, message)
            } else {
                Check::waiting(CheckName::Backup, message)
            };
            check.optional_hint(failing.hint.as_ref())
        }
        None => with_pod_read_error(
            pods,
            Check::waiting(
                CheckName::Backup,
                format!("`{name}` {progress}{age}{}", deadline_suffix(backup)),
            ),
        ),
    }
}

fn with_pod_read_error(pods: &BackupPods, check: Check) -> Check {
    let Some(error) = &pods.read_error else {
        return check;
    };
    let message = format!(
        "{}; its pods were not read: {}",
        check.message, error.message
    );
    Check { message, ..check }.optional_hint(error.hint.as_ref())
}

fn explain_failure(backup: &BackupObject, pods: &BackupPods) -> Check {
    let name = &backup.meta.name;

    // The operator leaves `status.error` empty when the Job fails, so the pods have to explain it.
    let details = match (backup.error.as_str(), pods.failing.first()) {
        ("", Some(failing)) => format!("; pod {}: {}", failing.pod, failing.message),
        // `with_pod_read_error` adds the explanation below.
        ("", None) if pods.read_error.is_some() => String::new(),
        // A Job deletes its pods at its deadline.
        ("", None) => format!(
            "; its pods are gone or say nothing{}",
            deadline_suffix(backup)
        ),
        (error, Some(failing)) => {
            format!(
                ": {}; pod {}: {}",
                object_status::quote_message(error),
                failing.pod,
                failing.message
            )
        }
        (error, None) => format!(": {}", object_status::quote_message(error)),
    };

    let check = Check::failed(CheckName::Backup, format!("`{name}` Failed{details}"));
    let hint = pods
        .failing
        .first()
        .and_then(|failing| failing.hint.clone());
    with_pod_read_error(
        pods,
        check.hint(hint.unwrap_or_else(|| Hint::switch(Flag::TEST_BACKUP))),
    )
}

/// Returns a phrase that follows the backup's name, such as `is Running in its first try`.
pub fn describe_progress(backup: &BackupObject, pods: &BackupPods) -> String {
    let state = match backup.state {
        BackupState::New => "is not started yet".to_owned(),
        BackupState::Suspended => "is Suspended: it waits for the cluster".to_owned(),
        state => format!("is {state}"),
    };

    // For example " of 11": the first try and ten retries.
    let of_total = pods
        .backoff_limit
        .map_or_default(|retries| format!(" of {}", retries + 1));
    let attempts = match (pods.failed_count, pods.running_count) {
        (0, 0) => String::new(),
        (0, _) => " in its first try".to_owned(),
        (1, 0) => format!(", 1 try{of_total} failed"),
        (1, _) => format!(", 1 try{of_total} failed, the next runs"),
        (failed, 0) => format!(", {failed} tries{of_total} failed"),
        (failed, _) => format!(", {failed} tries{of_total} failed, the next runs"),
    };

    state + &attempts
}

/// Returns how long a backup took: ` in 4 min 12 s`.
fn duration_suffix(backup: &BackupObject) -> String {
    let times = backup.meta.created_at.zip(backup.completed_at);
    times.map_or_default(|(created, completed)| {
        format!(" in {}", format_elapsed(created, completed))
    })
}

/// Names the time after which Kubernetes stops the Job, if the Backup sets one.
fn deadline_suffix(backup: &BackupObject) -> String {
    let seconds = backup.spec["activeDeadlineSeconds"].as_i64();
    seconds.map_or_default(|seconds| format!(" (time limit: {})", format_duration(seconds)))
}

fn format_elapsed(from: Timestamp, to: Timestamp) -> String {
    let seconds = to.duration_since(from).as_secs().max(0);
    match (seconds / 3600, seconds / 60 % 60, seconds % 60) {
        (0, 0, seconds) => format!("{seconds} s"),
        (0, minutes, seconds) => format!("{minutes} min {seconds} s"),
        (hours, minutes, _) => format!("{hours} h {minutes} min"),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::model::live::ErrorReason;
    use crate::verify::Outcome;

    fn object(status: &Value) -> Box<BackupObject> {
        Box::new(BackupObject::from_value(&json!({
            "metadata": {"namespace": "pxc", "name": "b1", "creationTimestamp": "2026-11-22T10:00:00Z"},
            "spec": {"pxcCluster": "c1", "storageName": "minio-b"}, "status": status,
        })))
    }

    /// Runs the check five minutes after the backup was created.
    fn run_check(followed: &FollowedBackup) -> (Outcome, String, Option<String>) {
        let check = check_backup(followed, "2026-11-22T10:05:00Z".parse().unwrap());
        (
            check.outcome,
            check.message,
            check.hint.map(|hint| hint.to_string()),
        )
    }

    fn failing(is_permanent: bool) -> BackupPods {
        let hint = Some("leeward plan --storage minio-b".into());
        let failing = FailingPod {
            pod: "xb-b1-x".to_owned(),
            message: "AccessDenied: the key may not".to_owned(),
            is_permanent,
            hint,
        };

        BackupPods {
            failing: vec![failing],
            failed_count: 2,
            running_count: 1,
            backoff_limit: Some(10),
            read_error: None,
        }
    }

    #[test]
    fn reports_success_and_the_cause_of_a_failure() {
        let status = json!({"state": "Succeeded", "completed": "2026-11-22T10:04:12Z", "destination": "s3://b/c1-x-full"});
        let succeeded = run_check(&FollowedBackup::Found(
            object(&status),
            BackupPods::default(),
        ));
        let message = "`b1` Succeeded in 4 min 12 s, s3://b/c1-x-full".to_owned();
        assert_eq!(succeeded, (Outcome::Passed, message, None));

        // The cause comes from `status.error` or, if that is empty, from a pod.
        let error = json!({"state": "Failed", "error": "running deadline seconds exceeded"});
        let message = "`b1` Failed: running deadline seconds exceeded".to_owned();
        let hint = Some("--test-backup".to_owned());
        assert_eq!(
            run_check(&FollowedBackup::Found(
                object(&error),
                BackupPods::default()
            )),
            (Outcome::Failed, message, hint)
        );

        let without_error =
            FollowedBackup::Found(object(&json!({"state": "Failed"})), failing(true));
        let message = "`b1` Failed; pod xb-b1-x: AccessDenied: the key may not".to_owned();
        let hint = Some("leeward plan --storage minio-b".into());
        assert_eq!(run_check(&without_error), (Outcome::Failed, message, hint));
    }

    #[test]
    fn fails_for_a_backup_that_is_being_deleted() {
        for (state, earlier_state) in [("Succeeded", "Succeeded, and "), ("Running", "")] {
            let mut deleting = object(&json!({"state": state, "destination": "s3://b/x"}));
            deleting.meta.deletion_requested_at = "2026-11-22T10:04:00Z".parse().ok();
            let message =
                format!("`b1` {earlier_state}is being deleted since 2026-11-22T10:04:00Z");
            let hint = Some("--test-backup".to_owned());
            assert_eq!(
                run_check(&FollowedBackup::Found(deleting, BackupPods::default())),
                (Outcome::Failed, message, hint)
            );
        }
    }

    #[test]
    fn waits_for_a_test_of_an_earlier_version_of_the_change() {
        let message = "`b1` is Running; it belongs to an earlier state of the change, so a new backup has to follow it";
        let earlier = FollowedBackup::EarlierTestRunning(
            object(&json!({"state": "Running"})),
            BackupPods::default(),
        );
        assert_eq!(
            run_check(&earlier),
            (Outcome::Waiting, message.to_owned(), None)
        );
    }

    #[test]
    fn only_a_permanent_pod_failure_ends_the_wait() {
        let running = object(&json!({"state": "Running"}));
        let message = "`b1` is Running, 2 tries of 11 failed, the next runs; pod xb-b1-x: AccessDenied: the key may not";
        for (is_permanent, outcome) in [(true, Outcome::Failed), (false, Outcome::Waiting)] {
            let (actual, actual_message, _) = run_check(&FollowedBackup::Found(
                running.clone(),
                failing(is_permanent),
            ));
            assert_eq!((actual, actual_message.as_str()), (outcome, message));
        }

        let (outcome, message, _) = run_check(&FollowedBackup::Found(
            object(&json!({})),
            BackupPods::default(),
        ));
        assert_eq!(
            (outcome, message.as_str()),
            (
                Outcome::Waiting,
                "`b1` is not started yet, 5 min 0 s after its creation"
            )
        );
    }

    #[test]
    fn names_the_permission_needed_to_read_pods() {
        let error = RequestError::new(ErrorReason::Forbidden, "user `ci` may not `list` `pods`")
            .hint("grant verb `list`");
        let unread = || BackupPods {
            read_error: Some(error.clone()),
            ..BackupPods::default()
        };
        let running = run_check(&FollowedBackup::Found(
            object(&json!({"state": "Running"})),
            unread(),
        ));
        let message =
            "`b1` is Running, 5 min 0 s after its creation; its pods were not read: user `ci` may not `list` `pods`".to_owned();

        assert_eq!(
            running,
            (
                Outcome::Waiting,
                message,
                Some("grant verb `list`".to_owned())
            )
        );

        let failed = run_check(&FollowedBackup::Found(
            object(&json!({"state": "Failed"})),
            unread(),
        ));
        let message =
            "`b1` Failed; its pods were not read: user `ci` may not `list` `pods`".to_owned();

        assert_eq!(
            failed,
            (
                Outcome::Failed,
                message,
                Some("grant verb `list`".to_owned())
            )
        );
    }

    #[test]
    fn is_inconclusive_if_no_backup_exists_or_can_be_created() {
        let check_since = |since: &str| {
            run_check(&FollowedBackup::NotRequested {
                storages: vec!["minio-b-daily".to_owned()],
                since: since.parse().ok(),
            })
        };
        let (outcome, message, hint) = check_since("2026-11-22T09:00:00Z");
        let expected =
            "no backup was made on `minio-b-daily` since the change at 2026-11-22T09:00:00Z";

        assert_eq!((outcome, message.as_str()), (Outcome::CannotTell, expected));
        assert_eq!(hint.as_deref(), Some("--test-backup"));

        // The commit is dated after the time of the check.
        let skew_note = "no backup was made on `minio-b-daily` since the change at 2026-11-22T10:15:00Z, which is in the future for this machine's clock: until then, only a backup of `--test-backup` counts";
        let (_, message, _) = check_since("2026-11-22T10:15:00Z");
        assert_eq!(message, skew_note);

        let error = RequestError::new(ErrorReason::Forbidden, "user `ci` may not `create` it")
            .hint("grant verb `create`");
        let (outcome, message, hint) = run_check(&FollowedBackup::CreationFailed(error));
        assert_eq!(
            (outcome, message.as_str()),
            (
                Outcome::CannotTell,
                "the test backup was not created: user `ci` may not `create` it"
            )
        );
        assert_eq!(hint.as_deref(), Some("grant verb `create`"));
    }
}
