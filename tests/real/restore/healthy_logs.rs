//! Diagnoses the whole logs of the real operator and collector, while nothing is wrong with the backups.

use serde_json::Value;

use super::environment::{BINLOGS_ON_A, FIRST_BACKUP, RestoreEnv};
use super::jobs::with_binlogs;
use crate::testbed::Testbed;

/// The collector's error for a full storage.
const FULL_STORAGE: &str = "ERROR: collect binlog files: put object binlog_1: Storage backend has reached its \
     minimum free drive threshold. Please delete a few objects to proceed.\n";

pub(crate) fn have_no_cause_through_restarts_and_a_restore(testbed: &Testbed) {
    let mut env = RestoreEnv::start(testbed, ["healthy-a", "healthy-b"], &serde_json::json!({}));
    assert_logs_are_healthy(testbed, &mut env);

    env.collector.as_ref().unwrap().kill();
    env.wait_for_uploads();
    assert_logs_are_healthy(testbed, &mut env);

    // The collector fails while the database is down.
    env.finish_writing();
    env.database.take().unwrap().shut_down();
    env.run_pods_until(|env| {
        let has_failed = env.collector.as_ref().unwrap().log().contains("ERROR");
        has_failed
            .then_some(())
            .ok_or("the collector has not noticed".to_owned())
    });
    env.start_database();
    env.start_writing();
    env.wait_for_uploads();
    assert_logs_are_healthy(testbed, &mut env);

    env.finish_writing();
    env.restore_in_place(&with_binlogs(env.manifest_for(FIRST_BACKUP), BINLOGS_ON_A));
    env.back_up("after-restore", "minio-a");
    env.start_writing();
    env.wait_for_uploads();
    assert_logs_are_healthy(testbed, &mut env);
}

#[track_caller]
fn assert_logs_are_healthy(testbed: &Testbed, env: &mut RestoreEnv<'_>) {
    let operator = env.run_pods_until(|env| {
        let log = read_operator_log(env);
        let is_idle = log
            .lines()
            .last()
            .is_some_and(|line| line.contains("Updated PITR timelines"));
        is_idle
            .then_some(log)
            .ok_or("the operator has not read the collector's state".to_owned())
    });
    assert!(operator.contains("Backup succeeded"), "{operator}");

    // An upload may be under way.
    let collector = env.collector.as_ref().unwrap().log();
    let last_upload = collector.rfind("successfully wrote").unwrap();
    let (collector, _) =
        collector.split_at(last_upload + collector[last_upload..].find('\n').unwrap() + 1);

    for log in [collector, &operator] {
        let report = diagnose(testbed, log);
        assert_eq!(report["cause"], "Healthy", "{report:#}\n{log}");

        let report = diagnose(testbed, &format!("{log}{FULL_STORAGE}"));
        assert_eq!(report["cause"], "StorageFull", "{report:#}");
        assert_eq!(report["confidence"], "certain", "{report:#}");
    }
}

/// Returns the lines about this cluster. The operator serves other tests too.
fn read_operator_log(env: &RestoreEnv<'_>) -> String {
    let pxc = &env.incident.pxc;
    let log = pxc.operator.read_log_from(&mut 0).unwrap();
    let lines = log.split_inclusive('\n');
    lines
        .filter(|line| line.contains(&pxc.log_marker()))
        .collect()
}

fn diagnose(testbed: &Testbed, log: &str) -> Value {
    let folder = testbed.folder("healthy-logs");
    std::fs::write(folder.join("pod.log"), log).unwrap();

    let mut leeward = testbed.command(env!("CARGO_BIN_EXE_leeward"));
    leeward.current_dir(folder);
    let output = leeward
        .args(["diagnose", "pod.log", "--format=json"])
        .output()
        .unwrap();
    serde_json::from_slice(&output.stdout).unwrap()
}
