//! States of the real operator that look like others: a failed replay, a Backup in the queue, a pod
//! without its Secret, a stopped operator, and a schedule in another time zone.

use jiff::{SignedDuration, Timestamp};
use serde_json::{Value, json};

use super::environment::{TwoSiteEnv, Variation};
use super::rules::POD_ONLY_HOST;
use crate::testbed::Testbed;
use crate::testbed::operator::{CLUSTER, MISSING_SECRET, PodExit, START_TIMEOUT};
use crate::testbed::pxc_cluster::{PxcCluster, object_name};
use crate::testbed::wait::wait_until;
use crate::verify_failures::recovery::GitOpsController;

/// This zone has no daylight saving time.
const ZONE: &str = "Asia/Kolkata";
const ZONE_OFFSET: SignedDuration = SignedDuration::from_mins(330);

pub(crate) fn a_failed_replay_needs_a_person_until_one_takes_a_backup(testbed: &Testbed) {
    let env = start(testbed, ["replay-a", "replay-b"], Variation::default());
    let pxc = &env.eu.pxc;

    create_restore(pxc, "invalid", "no-such-backup");
    run_restore(pxc, "invalid");
    assert_calm(&env, "protected");

    create_restore(pxc, "replay", "before");
    run_restore(pxc, "replay");
    let cluster = pxc.wait_until_reconciled();
    assert_ne!(cluster["spec"]["pause"], true);

    let alarm = expect_alarm(&env);
    assert!(
        alarm["message"].to_string().contains("`replay`"),
        "{alarm:#}"
    );
    assert_eq!(count_test_backups(&env), 0);

    env.run_live_schedules("nightly");
    expect_alarm(&env);

    env.run_schedules("by-hand");
    assert_calm(&env, "protected");
}

pub(crate) fn a_backup_that_waits_for_its_turn_is_not_stuck(testbed: &Testbed) {
    let mut env = start_with_movable_clock(testbed, ["queue-a", "queue-b"]);
    env.commit_and_apply("sed -i 's/^  backup:$/&\\n    allowParallel: false/' eu/cluster.yaml");

    let pxc = &env.eu.pxc;
    pxc.create_backup("first", "minio-a");
    pxc.operator
        .wait_for_backup(&pxc.namespace, "first", "Running")
        .unwrap();
    pxc.create_backup("second", "minio-a");
    pxc.wait_for_log(&["holding the lock", "\"name\":\"second\"", &pxc.log_marker()]);

    env.clock_lead = SignedDuration::from_mins(70);
    assert_calm(&env, "reported");
}

pub(crate) fn a_backup_whose_pod_lacks_its_secret_needs_a_person(testbed: &Testbed) {
    let mut env = start_with_movable_clock(testbed, ["keyless-a", "keyless-b"]);
    let s3 = format!("{{bucket: b, region: us-east-1, credentialsSecret: {MISSING_SECRET}}}");
    env.commit_and_apply(&format!(
        "sed -i 's/^    storages:$/&\\n      keyless: {{type: s3, s3: {s3}}}/' eu/cluster.yaml"
    ));

    let pxc = &env.eu.pxc;
    pxc.create_backup("blocked", "keyless");
    let is_blocked = || {
        let pods = json!(pxc.list("/api/v1", "pods")?).to_string();
        pods.contains("CreateContainerConfigError")
            .then_some(())
            .ok_or(pods)
    };
    wait_until(START_TIMEOUT, is_blocked).unwrap();
    pxc.operator
        .wait_for_backup(&pxc.namespace, "blocked", "Starting")
        .unwrap();
    assert_calm(&env, "reported");

    env.clock_lead = SignedDuration::from_mins(11);
    let alarm = expect_alarm(&env);
    assert!(
        alarm["message"]
            .to_string()
            .contains("CreateContainerConfigError"),
        "{alarm:#}"
    );
}

/// Stops the operator during a backup whose Job then fails. Ends with a good backup.
fn stop_operator_during_a_backup(env: &mut TwoSiteEnv<'_>) {
    let operator = env.eu.pxc.operator;
    let namespace = env.eu.pxc.namespace.clone();
    env.eu.pxc.create_backup("orphan", "minio-a");
    operator
        .wait_for_backup(&namespace, "orphan", "Running")
        .unwrap();
    operator.stop().unwrap();
    env.eu.pxc.run_shell(&format!(
        r#"kubectl patch job xb-orphan -n {namespace} --type merge -p '{{"spec": {{"activeDeadlineSeconds": 1}}}}' &&
           kubectl wait job xb-orphan -n {namespace} --for condition=Failed --timeout 2m"#
    ));

    assert_calm(env, "reported");
    env.clock_lead = SignedDuration::from_mins(11);
    let alarm = expect_alarm(env);
    assert!(
        alarm["hints"][0].to_string().contains("component=operator"),
        "{alarm:#}"
    );

    env.clock_lead = SignedDuration::ZERO;
    operator.restart().unwrap();
    operator
        .wait_for_backup(&namespace, "orphan", "Failed")
        .unwrap();
    env.run_schedules("again");
    assert_calm(env, "reported");
}

pub(crate) fn a_stopped_operator_is_named_and_its_time_zone_is_followed(testbed: &Testbed) {
    let mut env = start_with_movable_clock(testbed, ["zone-a", "zone-b"]);
    let operator = env.eu.pxc.operator;
    let _exclusive = env.eu.pxc.lock_exclusively();
    stop_operator_during_a_backup(&mut env);

    operator.stop().unwrap();
    env.eu.pxc.create_backup("ignored", "minio-a");
    assert_calm(&env, "reported");
    for minutes in [11, 90] {
        env.clock_lead = SignedDuration::from_mins(minutes);
        let alarm = expect_alarm(&env);
        let hint = alarm["hints"][0].as_str().unwrap();
        assert!(hint.contains("component=operator"), "{alarm:#}");
        env.run_script(hint);
    }
    assert_eq!(count_test_backups(&env), 0);

    operator.restart_in_zone(ZONE).unwrap();
    env.clock_lead = SignedDuration::ZERO;
    env.run_pods();
    assert_calm(&env, "reported");

    #[expect(
        clippy::disallowed_methods,
        reason = "the operator uses the real clock"
    )]
    let local_time = Timestamp::now() + ZONE_OFFSET + SignedDuration::from_secs(100);
    let cron = local_time.strftime("%-M %-H * * *");
    env.commit_and_apply(&format!("sed -i 's/0 3 29 2 \\*/{cron}/' eu/cluster.yaml"));
    env.eu.pxc.wait_for_scheduled_backup("daily", "minio-a");
    env.run_pods();

    // In UTC, a run would be overdue by now. In the operator's zone, one is only a day later.
    env.clock_lead = ZONE_OFFSET + SignedDuration::from_mins(30);
    assert_calm(&env, "reported");
    env.clock_lead = SignedDuration::from_mins(24 * 60 + 15);
    let report = env.advance();
    assert_eq!(report["clusters"][0]["reason"], "backup", "{report:#}");

    operator.stop().unwrap();
    operator.restart().unwrap();
}

fn start<'a>(
    testbed: &'a Testbed,
    storage_names: [&'static str; 2],
    variation: Variation,
) -> TwoSiteEnv<'a> {
    let env = TwoSiteEnv::start_with(testbed, GitOpsController::Flux, storage_names, variation);
    env.grant_rights();
    env.run_schedules("before");
    env
}

/// A probe would notice that the clock of `advance` has moved, so only the pods can reach this storage.
fn start_with_movable_clock<'a>(
    testbed: &'a Testbed,
    storage_names: [&'static str; 2],
) -> TwoSiteEnv<'a> {
    let variation = Variation {
        pod_host: Some(POD_ONLY_HOST),
        acts_at_once: true,
        hides_secrets: true,
        ..Variation::default()
    };
    let env = start(testbed, storage_names, variation);
    env.advance();
    env.run_pods();
    env
}

fn create_restore(pxc: &PxcCluster<'_>, name: &str, backup: &str) {
    // The times of Backups and Restores have whole seconds.
    std::thread::sleep(std::time::Duration::from_secs(1));
    // Other tests share the API server. With a `storageName`, this Restore might read any folder of
    // binlogs, so their deletion scripts would have to keep them all.
    let cluster = pxc
        .operator
        .kubernetes
        .get(&["pxc", CLUSTER, "-n", &pxc.namespace])
        .unwrap();
    let s3 = &cluster["spec"]["backup"]["storages"]["minio-a-binlogs"]["s3"];
    let pitr = json!({"type": "latest", "backupSource": {"s3": s3}});
    let restore = json!({
        "apiVersion": "pxc.percona.com/v1",
        "kind": "PerconaXtraDBClusterRestore",
        "metadata": {"name": name, "namespace": pxc.namespace},
        "spec": {"pxcCluster": CLUSTER, "backupName": backup, "pitr": pitr},
    });
    pxc.operator.kubernetes.apply(&restore.to_string()).unwrap();
}

/// Lets every pod of a Restore succeed except those of the replay, and waits until it has failed.
fn run_restore(pxc: &PxcCluster<'_>, name: &str) {
    let step = || {
        for pod in pxc.list("/api/v1", "pods")? {
            let pod_name = object_name(&pod);
            if pod_name.contains("-job-") && pod["status"]["phase"] == "Running" {
                let is_replay = pod_name.starts_with("pitr-job-");
                let exit = if is_replay {
                    PodExit::Failed
                } else {
                    PodExit::Succeeded
                };
                pxc.operator.terminate_pod(&pod, exit)?;
            }
        }

        let restore = pxc
            .operator
            .kubernetes
            .get(&["pxc-restore", name, "-n", &pxc.namespace])?;
        let status = &restore["status"];
        (status["state"] == "Failed")
            .then_some(())
            .ok_or(status.to_string())
    };
    wait_until(START_TIMEOUT, step).unwrap();
}

/// Returns the entry of `eu`, for which the run has to fail.
#[track_caller]
fn expect_alarm(env: &TwoSiteEnv<'_>) -> Value {
    let report = env.advance();
    assert_eq!(report["clusters"][0]["state"], "needs-person", "{report:#}");
    assert_eq!(
        report["protection"][0]["state"], "unprotected",
        "{report:#}"
    );
    report["clusters"][0].clone()
}

#[track_caller]
fn assert_calm(env: &TwoSiteEnv<'_>, verdict: &str) {
    let report = env.advance();
    assert_eq!(report["state"], "idle", "{report:#}");
    assert_eq!(report["protection"][0]["state"], verdict, "{report:#}");
    assert_eq!(count_test_backups(env), 0);
}

/// Leaves out the backup which shows that the pods can reach the storage.
fn count_test_backups(env: &TwoSiteEnv<'_>) -> usize {
    let backups = env.eu.pxc.backups();
    let purposes = backups
        .iter()
        .filter_map(|backup| backup["metadata"]["labels"]["leeward/incident"].as_str());
    purposes.filter(|purpose| *purpose != "probe").count()
}
