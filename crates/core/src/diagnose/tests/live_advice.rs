//! The advice that depends on a cluster's Backups and pods.

use serde_json::{Value, json};

use crate::diagnose::*;
use crate::integrity::RestoreVersions;

const EXPIRED: &str =
    "Put \"https://full.example/b\": x509: certificate has expired or is not yet valid";
const REFUSED: &str = "ERROR: new collector: Head \"https://binlogs.example/b\": dial tcp: connect: connection refused";

fn time(day: u8) -> String {
    format!("2026-11-{day}T00:00:00Z")
}

fn backup(day: u8, status: &Value) -> Value {
    json!({
        "metadata": {"name": format!("b{day}"), "namespace": "pxc", "creationTimestamp": time(day)},
        "spec": {"pxcCluster": "c", "storageName": "full"},
        "status": status,
    })
}

fn pod(day: u8, container: &Value) -> Value {
    let labels = json!({"percona.com/backup-name": format!("b{day}")});
    json!({
        "metadata": {"name": "p", "namespace": "pxc", "creationTimestamp": time(day), "labels": labels},
        "status": {"phase": "Running", "containerStatuses": [container]},
    })
}

fn crashing_collector(day: u8) -> Value {
    let state = json!({"waiting": {"reason": "CrashLoopBackOff"}});
    pod(
        day,
        &json!({"name": "pitr", "restartCount": 5, "state": state}),
    )
}

/// Returns a cluster whose backups and binlogs have separate servers.
fn snapshot(backups: Vec<Value>) -> ClusterSnapshot {
    let storage = |host| json!({"type": "s3", "s3": {"bucket": "b", "endpointUrl": format!("https://{host}.example")}});
    let spec = json!({
        "storages": {"full": storage("full"), "logs": storage("binlogs")},
        "pitr": {"enabled": true, "storageName": "logs"},
    });
    ClusterSnapshot {
        read_at: time(23).parse().unwrap(),
        namespace: "pxc".to_owned(),
        name: "c".to_owned(),
        cluster: Some(json!({"spec": {"backup": spec}, "status": {"state": "ready"}})),
        backups,
        ..ClusterSnapshot::default()
    }
}

/// Gives every pod the same `log`.
fn evidence(snapshot: &ClusterSnapshot, log: &str) -> Evidence {
    let observed = Observed::from_snapshot(snapshot);
    let scan = |id: ContainerLogId| {
        let mut scanner = Scanner::with_context(id.name(), observed.log_context(&id));
        scanner.feed(log.as_bytes());
        scanner.finish()
    };
    Evidence {
        logs: observed.logs_to_read().into_iter().map(scan).collect(),
        storage: None,
        observed: Some(observed),
        endpoints: Vec::new(),
    }
}

fn advise(snapshot: &ClusterSnapshot, log: &str) -> Decision {
    let evidence = evidence(snapshot, log);
    decide_remedy(
        &diagnose(&evidence),
        &evidence,
        &SettingsEvidence::default(),
        Intent::default(),
        RestoreVersions::default(),
    )
}

#[test]
fn only_an_upload_of_the_failing_collector_shows_that_its_storage_has_worked() {
    let status = json!({"state": "Succeeded", "latestRestorableTime": time(21)});
    for (pod_day, expected) in [(19, TrackRecord::Worked), (22, TrackRecord::Unknown)] {
        let mut snapshot = snapshot(vec![backup(20, &status)]);
        snapshot.collectors.push(crashing_collector(pod_day));
        let decision = advise(&snapshot, REFUSED);
        assert_eq!(decision.remedy, Remedy::Failover);
        assert_eq!(decision.worked_before.unwrap().answer, expected);
    }
}

#[test]
fn an_expired_certificate_is_an_outage_if_the_storage_has_worked() {
    for (earlier, expected) in [
        ("Succeeded", Remedy::Failover),
        ("Failed", Remedy::FixWiring),
    ] {
        let snapshot = snapshot(vec![
            backup(21, &json!({"state": earlier})),
            backup(22, &json!({"state": "Failed", "error": EXPIRED})),
        ]);
        assert_eq!(advise(&snapshot, "").remedy, expected);
    }
}

#[test]
fn a_good_backup_is_only_likely_without_its_data_and_no_evidence_without_its_cluster() {
    let verdict = |snapshot: &ClusterSnapshot| {
        let leading = diagnose(&evidence(snapshot, "")).leading_suspect;
        (leading.cause, leading.confidence)
    };
    let mut snapshot = snapshot(vec![backup(22, &json!({"state": "Succeeded"}))]);
    let spec = &mut snapshot.cluster.as_mut().unwrap()["spec"]["backup"];
    spec["pitr"]["enabled"] = false.into();
    spec["schedule"] =
        json!([{"name": "yearly", "schedule": "0 0 22 11 *", "storageName": "full"}]);
    assert_eq!(verdict(&snapshot), (Cause::Healthy, Confidence::Likely));

    snapshot.cluster = None;
    assert_eq!(verdict(&snapshot).0, Cause::CannotTell);
}

#[test]
fn a_stuck_backup_is_named_with_its_age() {
    let mut snapshot = snapshot(vec![backup(20, &json!({"state": "Running"}))]);
    snapshot.pods.push(pod(
        20,
        &json!({"name": "xtrabackup", "state": {"running": {}}}),
    ));
    let advice = advise(&snapshot, "").advice();
    assert!(
        advice.starts_with("Backup `b20` on `full` is still Running after 3 d"),
        "{advice}"
    );
}

#[test]
fn a_quota_that_only_the_collector_meets_is_that_of_the_binlogs() {
    let mut snapshot = snapshot(vec![backup(20, &json!({"state": "Succeeded"}))]);
    let storages = &mut snapshot.cluster.as_mut().unwrap()["spec"]["backup"]["storages"];
    storages["logs"]["s3"] = json!({"bucket": "logs", "endpointUrl": "https://full.example"});
    snapshot.collectors.push(crashing_collector(19));

    let diagnosis = diagnose(&evidence(
        &snapshot,
        "ERROR: collect binlog files: put object: Bucket quota exceeded",
    ));
    assert_eq!(diagnosis.leading_suspect.cause, Cause::QuotaExceeded);
    assert_eq!(diagnosis.context.unwrap().storages, ["logs", "full"]);
}
