//! Incidents that leave the usual order of stages. A person only runs `advance` and merges.

use jiff::SignedDuration;
use serde_json::{Value, json};

use super::environment::{TwoSiteEnv, Variation};
use super::sites::BUCKET;
use super::{MAX_ROUNDS, advance_to_cleanup};
use crate::testbed::Testbed;
use crate::testbed::pxc_cluster::object_name;
use crate::testbed::s3_server::S3Server;
use crate::verify_failures::recovery::GitOpsController;

/// A name under `.invalid` never resolves.
pub(super) const POD_ONLY_HOST: &str = "minio.storage.invalid";

pub(crate) fn keeps_the_history_if_the_original_returns_empty_and_fails_again(testbed: &Testbed) {
    let variation = Variation {
        keep: Some(3),
        acts_at_once: true,
        ..Variation::default()
    };
    let mut env = start(testbed, ["history-a", "history-b"], variation);
    fail_over(&mut env);
    env.run_live_schedules("on-target");

    env.storage_a.restart().unwrap();
    let bucket = format!("it/{BUCKET}");
    let remove_all = ["rm", "--recursive", "--force", &bucket];
    env.storage_a.mc(&remove_all).unwrap();
    let stages = advance_until(&env, |_| schedules_use(&env, &env.storage_a));
    assert_eq!(stages, ["failback"]);

    // Only the target restores the outage, and retention would still keep its backup.
    env.run_live_schedules("home-1");
    let report = env.advance();
    assert_no_deletion(&env, &report);
    assert_eq!(report["state"], "waiting", "{report:#}");
    for cluster in clusters(&report) {
        let text = cluster.to_string();
        assert!(text.contains("retention"), "{report:#}");
    }

    for name in ["home-2", "home-3"] {
        env.run_live_schedules(name);
    }
    let report = env.advance();
    let scripts = env.print_deletion_scripts(clusters(&report));
    assert_eq!(scripts.len(), 2, "{report:#}");
    assert!(
        scripts
            .iter()
            .all(|script| script.contains("\ndelete_backup on-target\n")),
        "{scripts:#?}"
    );

    // Before anyone has run these deletions, the target has the only readable backups again.
    env.storage_a.stop();
    let stages = advance_until(&env, |report| all_have_reason(report, "original-storage"));
    assert_eq!(stages, ["protect", "resume"]);
    assert!(schedules_use(&env, &env.storage_b));
    assert_schedules_succeed(&env, "second-outage");

    let objects = env.storage_b.objects(BUCKET, "").unwrap();
    for script in &scripts {
        let output = env.shell_with_rclone(script).output().unwrap();
        assert_eq!(output.status.code(), Some(1), "{output:?}");
    }
    assert_eq!(env.storage_b.objects(BUCKET, "").unwrap(), objects);
}

pub(crate) fn returns_to_the_original_if_the_target_blocks_all_backups(testbed: &Testbed) {
    let mut env = start(testbed, ["blocked-a", "blocked-b"], Variation::default());
    fail_over(&mut env);

    env.storage_b.stop();
    env.storage_a.restart().unwrap();
    crash_collector(&env, &env.storage_b);
    assert_operator_starts_no_backup(&env);

    // A new collector may fail for some minutes before that counts.
    let backup_count = env.eu.pxc.backups().len();
    env.clock_lead = SignedDuration::from_mins(11);
    let report = env.advance();
    env.clock_lead = SignedDuration::ZERO;
    let eu = &clusters(&report)[0];
    assert_eq!(eu["reason"], "approval", "{report:#}");
    assert_eq!(env.eu.pxc.backups().len(), backup_count, "{report:#}");
    assert_no_deletion(&env, &report);

    let stage = env.merge_and_apply(eu["pull_request"]["number"].as_u64().unwrap());
    assert_eq!(stage, "failback");
    let backup_spec = || env.eu.pxc.wait_until_reconciled()["spec"]["backup"].take();
    assert_eq!(backup_spec()["pitr"]["enabled"], false);
    assert_eq!(backup_spec()["schedule"][0]["storageName"], "minio-a");

    advance_until(&env, |_| {
        backup_spec()["pitr"]["enabled"] == true && schedules_use(&env, &env.storage_a)
    });
    assert_eq!(backup_spec()["pitr"]["storageName"], "minio-a-binlogs");
    assert_eq!(test_backup_states(&env), [["Succeeded"]; 2]);
    assert_schedules_succeed(&env, "after");
}

pub(crate) fn test_backups_judge_a_storage_that_only_pods_resolve(testbed: &Testbed) {
    let variation = Variation {
        pod_host: Some(POD_ONLY_HOST),
        acts_at_once: true,
        hides_secrets: true,
        ..Variation::default()
    };
    let mut env = start(testbed, ["pod-only-a", "pod-only-b"], variation);

    // One test backup on each site shows that only the probe fails.
    advance_expecting(&env, "backup");
    env.run_pods();
    for hours in [0, 7] {
        env.clock_lead = SignedDuration::from_hours(hours);
        advance_expecting(&env, "no-failure");
    }
    assert_eq!(test_backup_states(&env), [["Succeeded"]; 2]);

    env.clock_lead = SignedDuration::ZERO;
    fail_over(&mut env);

    // From now on, the probe of B fails because of the clock. A test backup there settles that.
    env.clock_lead = SignedDuration::from_mins(30);
    env.advance();
    env.run_pods();
    advance_expecting(&env, "original-storage");

    // The first test on A is due an hour after the merge. The API servers keep the real time, so
    // the lead is also the time since the newest Backup.
    env.clock_lead = SignedDuration::from_mins(61);
    advance_expecting(&env, "backup");
    env.run_pods();
    assert_eq!(test_backup_states(&env), [["Succeeded", "Failed"]; 2]);

    env.storage_a.restart().unwrap();
    env.clock_lead = SignedDuration::from_mins(110);
    advance_expecting(&env, "original-storage");

    env.clock_lead = SignedDuration::from_mins(121);
    advance_expecting(&env, "backup");
    env.run_pods();
    let stages = advance_until(&env, |_| schedules_use(&env, &env.storage_a));
    assert_eq!(stages, ["failback"]);
    assert_eq!(
        test_backup_states(&env),
        [["Succeeded", "Failed", "Succeeded"]; 2]
    );
}

pub(crate) fn drives_a_dead_binlog_server_to_cleanup(testbed: &Testbed) {
    let variation = Variation {
        has_binlog_server: true,
        ..Variation::default()
    };
    let mut env = start(testbed, ["binlogs-a", "binlogs-b"], variation);
    advance_expecting(&env, "no-failure");
    let objects_before = env.storage_b.objects(BUCKET, "").unwrap();

    env.storage_a.stop();
    crash_collector(&env, &env.storage_a);
    assert_operator_starts_no_backup(&env);
    assert_advance_only_waits(&env);

    env.clock_lead = SignedDuration::from_mins(11);
    let report = env.advance();
    env.clock_lead = SignedDuration::ZERO;
    assert_eq!(clusters(&report)[0]["reason"], "approval", "{report:#}");

    // The test backup is in the new folder of the binlogs, which is no reason for a warning.
    for finding in advance_to_cleanup(&mut env, "after", |_| {}) {
        assert_ne!(finding["id"], "binlog-folder-not-empty", "{finding}");
        assert_ne!(finding["id"], "binlogs-left", "{finding}");
    }
    assert_eq!(env.storage_b.objects(BUCKET, "").unwrap(), objects_before);
    assert_schedules_succeed(&env, "last");
}

pub(crate) fn a_short_restart_of_the_storage_causes_nothing(testbed: &Testbed) {
    let mut env = start(testbed, ["restart-a", "restart-b"], Variation::default());
    advance_expecting(&env, "no-failure");

    env.storage_a.stop();
    let collector = crash_collector(&env, &env.storage_a);
    assert_advance_only_waits(&env);

    // The kubelet delays the next start of the collector.
    env.storage_a.restart().unwrap();
    assert_advance_only_waits(&env);

    env.eu.pxc.operator.restart_collector(&collector).unwrap();
    env.run_pods();
    for minutes in [0, 11] {
        env.clock_lead = SignedDuration::from_mins(minutes);
        advance_expecting(&env, "no-failure");
    }
    assert_nothing_was_created(&env);
}

#[track_caller]
fn assert_advance_only_waits(env: &TwoSiteEnv<'_>) {
    let report = env.advance();
    assert_eq!(report["state"], "waiting", "{report:#}");
    assert_nothing_was_created(env);
}

/// Asserts that there is no test backup, and has never been a pull request.
#[track_caller]
fn assert_nothing_was_created(env: &TwoSiteEnv<'_>) {
    let path = format!("{}/pulls?state=all", env.repository.api_path());
    assert_eq!(env.testbed.gitea().api("GET", &path, None), Ok(json!([])));
    for backup in [env.eu.pxc.backups(), env.us.backups()].concat() {
        assert_eq!(object_name(&backup), "before");
    }
}

/// Starts two sites that each have a scheduled backup on A.
fn start<'a>(
    testbed: &'a Testbed,
    storage_names: [&'static str; 2],
    variation: Variation,
) -> TwoSiteEnv<'a> {
    let env = TwoSiteEnv::start_with(testbed, GitOpsController::Flux, storage_names, variation);
    env.grant_rights();
    env.run_live_schedules("before");
    env
}

/// Stops A, and continues until both sites wait on B for its return.
fn fail_over(env: &mut TwoSiteEnv<'_>) {
    env.storage_a.stop();
    env.run_live_schedules("during");

    let stages = advance_until(env, |report| all_have_reason(report, "original-storage"));
    assert_eq!(stages, ["protect", "resume"]);
}

/// Runs `advance`, the pods and the merges until `is_done` accepts a report, and returns the merged
/// stages. No run may print a deletion or need a person.
#[track_caller]
fn advance_until(env: &TwoSiteEnv<'_>, is_done: impl Fn(&Value) -> bool) -> Vec<String> {
    let mut stages = Vec::new();
    for round in 0.. {
        let report = env.advance();
        assert_no_deletion(env, &report);
        assert_eq!(report["state"], "waiting", "{report:#}");
        if is_done(&report) {
            break;
        }
        assert!(round < MAX_ROUNDS, "{report:#}");

        let under_review = clusters(&report)
            .iter()
            .find(|cluster| cluster["reason"] == "approval");
        match under_review {
            Some(cluster) => {
                let number = cluster["pull_request"]["number"].as_u64().unwrap();
                stages.push(env.merge_and_apply(number));
            }
            None => env.run_pods(),
        }
    }
    stages
}

#[track_caller]
fn advance_expecting(env: &TwoSiteEnv<'_>, reason: &str) {
    let report = env.advance();
    assert!(all_have_reason(&report, reason), "{report:#}");
}

fn clusters(report: &Value) -> &[Value] {
    report["clusters"].as_array().unwrap()
}

fn all_have_reason(report: &Value, reason: &str) -> bool {
    clusters(report)
        .iter()
        .all(|cluster| cluster["reason"] == reason)
}

/// Asserts that the scripts of `report` leave the target alone, and all but the test backups on A.
#[track_caller]
fn assert_no_deletion(env: &TwoSiteEnv<'_>, report: &Value) {
    for script in env.print_deletion_scripts(clusters(report)) {
        let is_harmless = |step: &str| {
            let is_test_data_on_a = step.starts_with("delete_data ") && step.contains("/full ");
            is_test_data_on_a || step.starts_with("delete_backup leeward-")
        };
        let mut steps = script
            .lines()
            .filter(|line| line.starts_with("delete_") && !line.contains("()"));
        assert!(steps.all(is_harmless), "{script}");
    }
}

/// Returns whether the schedules of both live clusters write to `server`.
fn schedules_use(env: &TwoSiteEnv<'_>, server: &S3Server) -> bool {
    env.live_clusters().iter().all(|cluster| {
        let spec = &cluster["spec"]["backup"];
        let storage = spec["schedule"][0]["storageName"].as_str().unwrap();
        spec["storages"][storage]["s3"]["endpointUrl"] == server.pod_endpoint()
    })
}

#[track_caller]
fn assert_schedules_succeed(env: &TwoSiteEnv<'_>, name: &str) {
    env.run_live_schedules(name);
    for backups in [env.eu.pxc.backups(), env.us.backups()] {
        let backup = backups.iter().find(|backup| object_name(backup) == name);
        assert_eq!(backup.unwrap()["status"]["state"], "Succeeded");
    }
}

/// Returns the states of each site's test backups on A, oldest first.
fn test_backup_states(env: &TwoSiteEnv<'_>) -> [Vec<String>; 2] {
    [env.eu.pxc.backups(), env.us.backups()].map(|mut backups| {
        backups.retain(|backup| {
            object_name(backup).starts_with("leeward-")
                && backup["spec"]["storageName"] == "minio-a"
        });
        backups.sort_by_key(|backup| backup["metadata"]["creationTimestamp"].to_string());
        backups
            .iter()
            .map(|backup| backup["status"]["state"].as_str().unwrap().to_owned())
            .collect()
    })
}

/// Crashes the collector of site `eu` as if it could not connect to `server`, and waits until the
/// operator has put the cluster into state `error`. Returns the pod from before the crash.
fn crash_collector(env: &TwoSiteEnv<'_>, server: &S3Server) -> Value {
    let pxc = &env.eu.pxc;
    let log = include_str!("../../fixtures/logs/seen/EndpointUnreachable/pitr-refused.txt")
        .replace("https://minio.a.example:9000", &server.pod_endpoint());

    let collector = pxc.operator.wait_for_collector(&pxc.namespace).unwrap();
    pxc.operator.set_pod_log(&collector, &log).unwrap();
    pxc.operator.crash_collector(&collector).unwrap();
    pxc.wait_for_state("error");
    collector
}

/// Shows that the operator does not even start a Backup on A, and deletes that Backup.
fn assert_operator_starts_no_backup(env: &TwoSiteEnv<'_>) {
    let pxc = &env.eu.pxc;
    pxc.create_backup("blocked", "minio-a");
    pxc.wait_for_log(&[
        "Cluster is not ready for backup",
        "\"name\":\"blocked\"",
        &pxc.log_marker(),
    ]);

    let delete = ["delete", "pxc-backup", "blocked", "-n", &pxc.namespace];
    pxc.operator.kubernetes.kubectl(&delete).unwrap();
}
