//! Property tests for diagnosing a cluster with two storages and a random history of Backups.

use jiff::Timestamp;
use proptest::prelude::*;
use serde_json::{Value, json};

use crate::diagnose::*;
use crate::model::live::{ErrorReason, RequestError};

/// The log of a failed backup on the first storage.
const UNREACHABLE_LOG: &str =
    "Could not connect to the endpoint URL: \"https://minio.a.example:9000/b\"\n";
/// The log of a failed backup on the second storage.
const UNKNOWN_KEY_LOG: &str =
    "An error occurred (InvalidAccessKeyId) when calling the ListObjectsV2 operation: no\n";

/// A generated backup run.
#[derive(Debug, Clone, Copy)]
struct BackupRun {
    hour: u8,
    storage: &'static str,
    succeeded: bool,
}

/// The kinds of object that the user may not read.
#[derive(Debug, Clone, Copy)]
struct Forbidden {
    cluster: bool,
    backups: bool,
    pods: bool,
}

fn time(hour: u8, minute: u8) -> String {
    format!("2026-11-22T{hour:02}:{minute:02}:00Z")
}

/// Returns a snapshot with a Backup for each run and a pod for each failed run.
fn snapshot(runs: &[BackupRun]) -> ClusterSnapshot {
    let s3_storage = |host: &str| json!({"type": "s3", "s3": {"bucket": "b", "endpointUrl": format!("https://{host}:9000")}});
    let backup_spec = json!({"storages": {"first": s3_storage("minio.a.example"), "second": s3_storage("minio.b.example")}});
    let cluster = json!({"apiVersion": "pxc.percona.com/v1", "kind": "PerconaXtraDBCluster",
        "metadata": {"name": "c", "namespace": "pxc", "generation": 1},
        "spec": {"backup": backup_spec}, "status": {"state": "ready", "observedGeneration": 1}});
    let backup = |(number, run): (usize, &BackupRun)| {
        let mut status = json!({"state": if run.succeeded { "Succeeded" } else { "Failed" }});
        if run.succeeded {
            status["completed"] = time(run.hour, 30).into();
        }
        json!({"apiVersion": "pxc.percona.com/v1", "kind": "PerconaXtraDBClusterBackup",
            "metadata": {"name": format!("b{number}"), "namespace": "pxc", "creationTimestamp": time(run.hour, 0)},
            "spec": {"pxcCluster": "c", "storageName": run.storage}, "status": status})
    };

    let pod = |(number, run): (usize, &BackupRun)| {
        let ended = json!({"exitCode": 1, "reason": "Error"});
        json!({"apiVersion": "v1", "kind": "Pod",
            "metadata": {"name": format!("p{number}"), "namespace": "pxc", "creationTimestamp": time(run.hour, 1),
                "labels": {"percona.com/backup-name": format!("b{number}")}},
            "status": {"phase": "Failed",
                "containerStatuses": [{"name": "xtrabackup", "restartCount": 0, "state": {"terminated": ended}}]}})
    };

    let failed = runs.iter().enumerate().filter(|(_, run)| !run.succeeded);
    ClusterSnapshot {
        read_at: "2026-11-23T01:00:00Z".parse::<Timestamp>().unwrap(),
        namespace: "pxc".to_owned(),
        name: "c".to_owned(),
        cluster: Some(cluster),
        backups: runs.iter().enumerate().map(backup).collect(),
        pods: failed.map(pod).collect(),
        ..ClusterSnapshot::default()
    }
}

/// Diagnoses the first storage from the snapshot and the logs of its pods.
fn diagnose_first_storage(snapshot: &ClusterSnapshot, runs: &[BackupRun]) -> Diagnosis {
    let observed = Observed::from_snapshot(snapshot);
    let log = |log_id: ContainerLogId| {
        // The pod of run N is named `pN`.
        let number: usize = log_id.pod[1..].parse().unwrap();
        let mut scanner = Scanner::with_context(log_id.name(), observed.log_context(&log_id));
        let text = if runs[number].storage == "first" {
            UNREACHABLE_LOG
        } else {
            UNKNOWN_KEY_LOG
        };
        scanner.feed(text.as_bytes());
        scanner.finish()
    };

    let logs = observed.logs_to_read().into_iter().map(log).collect();
    diagnose(&Evidence {
        logs,
        storage: Some("first".to_owned()),
        observed: Some(observed),
        endpoints: Vec::new(),
    })
}

/// Generates runs at distinct hours, oldest first.
fn runs() -> impl Strategy<Value = Vec<BackupRun>> {
    let storage = proptest::sample::select(vec!["first", "second"]);
    proptest::collection::btree_map(0..23_u8, (storage, any::<bool>()), 1..8).prop_map(|by_hour| {
        by_hour
            .into_iter()
            .map(|(hour, (storage, succeeded))| BackupRun {
                hour,
                storage,
                succeeded,
            })
            .collect()
    })
}

/// Replaces the forbidden objects of a snapshot with failed reads.
fn hide_objects(mut snapshot: ClusterSnapshot, forbidden: Forbidden) -> ClusterSnapshot {
    let error = || RequestError::new(ErrorReason::Forbidden, "may not");
    let mut hide = |is_hidden: bool, label: &str, list: &mut Vec<Value>| {
        if is_hidden {
            list.clear();
            snapshot.failed_reads.push(FailedRead {
                label: label.to_owned(),
                error: error(),
            });
        }
    };

    hide(forbidden.backups, BACKUPS_LABEL, &mut snapshot.backups);
    hide(
        forbidden.pods,
        PodRole::Backup.pods_label(),
        &mut snapshot.pods,
    );

    if forbidden.cluster {
        snapshot.cluster = None;
        snapshot.failed_reads.push(FailedRead {
            label: "the cluster itself".to_owned(),
            error: error(),
        });
    }

    snapshot
}

proptest! {
    #[test]
    fn the_newest_backup_of_a_storage_decides(runs in runs()) {
        let newest = runs.iter().rfind(|run| run.storage == "first");
        let diagnosis = diagnose_first_storage(&snapshot(&runs), &runs);
        let expected = match newest {
            Some(run) if run.succeeded => Cause::Healthy,
            Some(_) => Cause::EndpointUnreachable,
            None => Cause::CannotTell,
        };
        prop_assert_eq!(diagnosis.leading_suspect.cause, expected);
        let context = diagnosis.context.unwrap();
        prop_assert_eq!(
            context.failure_period.is_some(),
            newest.is_some_and(|run| !run.succeeded)
        );

        let second = runs.iter().rfind(|run| run.storage == "second");
        let elsewhere: Vec<Cause> = diagnosis
            .other_failures
            .iter()
            .map(|other| other.suspect.cause)
            .collect();
        let fails = second.is_some_and(|run| !run.succeeded);
        prop_assert_eq!(
            elsewhere,
            if fails {
                vec![Cause::AccessKeyUnknown]
            } else {
                Vec::new()
            }
        );
    }

    #[test]
    fn unreadable_objects_are_not_treated_as_missing(
        mut runs in runs(),
        flags in any::<[bool; 3]>(),
    ) {
        let forbidden = Forbidden {
            cluster: flags[0],
            backups: flags[1],
            pods: flags[2],
        };
        // All runs use the first storage, and the newest one fails.
        for run in &mut runs {
            run.storage = "first";
        }
        runs.push(BackupRun {
            hour: 23,
            storage: "first",
            succeeded: false,
        });

        let diagnosis = diagnose_first_storage(&hide_objects(snapshot(&runs), forbidden), &runs);

        let cause = diagnosis.leading_suspect.cause;
        // Without the pods there are no logs, so the cause may be unknown.
        let is_excused = cause == Cause::CannotTell && forbidden.pods;
        prop_assert!(cause == Cause::EndpointUnreachable || is_excused, "{:?}", cause);
        let context = diagnosis.context.unwrap();
        prop_assert_eq!(
            context.failed_reads.len(),
            flags.iter().filter(|flag| **flag).count()
        );
        if forbidden.backups {
            prop_assert!(context.last_good_backup.is_none());
        } else {
            prop_assert!(context.failure_period.is_some());
        }
        prop_assert!(
            context
                .findings
                .iter()
                .all(|finding| finding.id != "pods-gone"),
            "{:?}",
            context.findings
        );
    }

    #[test]
    fn order_of_objects_does_not_matter(runs in runs(), seed in any::<u64>()) {
        let original = snapshot(&runs);
        let mut other = original.clone();
        let rotate = |list: &mut Vec<Value>| {
            let offset = usize::try_from(seed % (list.len().max(1) as u64)).unwrap();
            list.rotate_left(offset);
        };
        rotate(&mut other.backups);
        rotate(&mut other.pods);
        prop_assert_eq!(
            diagnose_first_storage(&original, &runs),
            diagnose_first_storage(&other, &runs)
        );
    }

    #[test]
    fn masking_removes_secrets_and_is_idempotent(
        secret in "sesame[a-zA-Z0-9/+]{6,20}",
        index in 0..5_usize,
    ) {
        let mut snapshot = snapshot(&[BackupRun {
            hour: 3,
            storage: "first",
            succeeded: false,
        }]);
        let texts = [
            format!("Get https://u:{secret}@minio:9000/: refused"),
            format!("token: {secret}"),
            format!("AWS_SECRET_ACCESS_KEY={secret}"),
            format!("line one\nAuthorization: Bearer {secret}"),
            format!("xbcloud --s3-secret-key={secret}"),
        ];
        let object = snapshot.cluster.as_mut().unwrap();
        object["metadata"]["annotations"] =
            json!({"kubectl.kubernetes.io/last-applied-configuration": secret});
        object["spec"]["backup"]["storages"]["first"]["containerOptions"] =
            json!({"env": [{"name": "ANY", "value": secret}]});
        object["spec"]["pxc"] = json!({"configuration": format!("[mysqld]\npassword={secret}\n"), "envVarsSecret": secret});
        object["status"]["message"] = json!([texts[index]]);
        snapshot.backups[0]["status"]["error"] = texts[index].clone().into();
        snapshot.pods[0]["status"]["containerStatuses"][0]["state"] =
            json!({"waiting": {"reason": "X", "message": texts[index]}});
        snapshot.pods[0]["spec"] =
            json!({"containers": [{"env": [{"name": "K", "value": secret}]}]});
        snapshot.failed_reads.push(FailedRead {
            label: "x".to_owned(),
            error: RequestError::new(ErrorReason::CannotTell, texts[index].clone()),
        });

        snapshot.mask();
        let once = serde_json::to_string(&snapshot).unwrap();
        prop_assert!(!once.contains(&secret), "{}", once);

        snapshot.mask();
        prop_assert_eq!(serde_json::to_string(&snapshot).unwrap(), once);
    }
}
