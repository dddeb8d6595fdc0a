//! Runs a whole incident: MinIO A fails, a pull request moves the backups to MinIO B, and a
//! failback returns them. The test counts Backups and stored objects at each step, to show that
//! none is lost.
//!
//! The storages, Kubernetes, the operator, Flux and Gitea are real. Nodes, pods and the database
//! are simulated, so the test uploads the objects of each backup itself. A stopped storage counts
//! as empty.

mod accounts;
pub(crate) mod application_set;
mod backups;
pub(crate) mod environment;
pub(crate) mod helm;
pub(crate) mod planned_move;
pub(crate) mod restores;
pub(crate) mod retention;
mod stages;

use serde_json::{Value, json};

use crate::support::exit_code::{FOUND, SUCCESS};
use crate::testbed::Testbed;
use crate::testbed::s3_server::S3Options;
use backups::OBJECTS_PER_BACKUP;
use environment::{Counts, DAILY, IncidentEnv};

pub(crate) fn failover_and_failback_lose_no_backup(testbed: &Testbed) {
    let mut env = IncidentEnv::start(
        testbed,
        ["incident-a", "incident-b"],
        S3Options::default(),
        &DAILY,
    );
    let first_backup = env.simulate_good_backup("before");

    assert_eq!(
        env.counts(),
        Counts {
            backups: 1,
            objects_on_a: OBJECTS_PER_BACKUP,
            objects_on_b: 0
        },
    );

    // A fails.
    env.storage_a.stop();
    env.simulate_failed_backup("during");
    let report = env.diagnose();
    assert_eq!(
        (&report["cause"], &report["calls_for"]),
        (&json!("EndpointUnreachable"), &json!("failover")),
        "{report:#}"
    );

    let next_command = format!(
        " --cluster {} --storage minio-a --to minio-b",
        env.cluster_id()
    );
    let next = report["next"].as_str().unwrap();
    assert!(next.contains(&next_command), "{next}");

    // Stage `protect` moves the schedules to B.
    let pull = env.open_pull_request(&[
        "--cluster",
        &env.cluster_id(),
        "--storage",
        "minio-a",
        "--to",
        "minio-b",
    ]);

    assert!(
        pull_request_body(&env, pull).contains("EndpointUnreachable"),
        "the pull request names the cause"
    );

    env.assert_preview("protect");
    env.merge_and_reconcile(pull);
    let live = env.pxc.wait_until_reconciled();
    assert_eq!(live["spec"]["backup"]["pitr"]["enabled"], json!(false));
    assert_eq!(
        env.counts(),
        Counts {
            backups: 2,
            objects_on_a: 0,
            objects_on_b: 0
        },
        "A is down, and nothing went to B yet"
    );
    assert_eq!(env.stage(), json!("protect"), "status, from Git alone");

    let test_backup = verify_protect(&env);

    resume_pitr(&env, &test_backup);

    // A returns. Only the old logs still show the failure, and the probe contradicts them.
    env.storage_a.restart().unwrap();
    assert_eq!(
        env.counts(),
        Counts {
            backups: 3,
            objects_on_a: OBJECTS_PER_BACKUP,
            objects_on_b: OBJECTS_PER_BACKUP
        },
        "nothing is lost"
    );
    let later_diagnosis = env.run_json(
        &[
            "diagnose",
            "--cluster",
            &env.cluster_id(),
            "--storage",
            "minio-a",
            "--read-secrets",
        ],
        SUCCESS,
    );

    assert_eq!(
        later_diagnosis["contradiction"]["kind"],
        json!("only-the-logs"),
        "A is back: {later_diagnosis:#}"
    );

    let old_backup = env
        .pxc
        .operator
        .wait_for_backup(&env.pxc.namespace, &first_backup, "Succeeded")
        .unwrap();
    assert_eq!(old_backup["metadata"].get("deletionTimestamp"), None);

    fail_back_and_clean_up(&env, &test_backup);
}

/// Verifies stage `protect` twice, and returns the name of the only test backup.
fn verify_protect(env: &IncidentEnv<'_>) -> String {
    let (verdict, test_backup) = env.verify_new_storage();
    assert_eq!(
        (&verdict["verdict"], &verdict["stage"]),
        (&json!("passed"), &json!("protect")),
        "{verdict:#}"
    );
    assert_eq!(
        env.counts(),
        Counts {
            backups: 3,
            objects_on_a: 0,
            objects_on_b: OBJECTS_PER_BACKUP
        },
        "the test backup is on B"
    );

    // A second `verify` reuses the test backup.
    let second_verdict = env.run_json(
        &[
            "verify",
            "--test-backup",
            "--secrets",
            "values",
            "--wait-timeout",
            "60",
        ],
        SUCCESS,
    );

    assert_eq!(second_verdict["verdict"], "passed", "{second_verdict:#}");
    assert_eq!(
        env.counts(),
        Counts {
            backups: 3,
            objects_on_a: 0,
            objects_on_b: OBJECTS_PER_BACKUP
        }
    );

    test_backup
}

/// Merges and verifies stage `resume`, which enables point-in-time recovery on B.
fn resume_pitr(env: &IncidentEnv<'_>, test_backup: &str) {
    let pull = env.open_pull_request(&[
        "--cluster",
        &env.cluster_id(),
        "--stage",
        "resume",
        "--verdict",
        &env.verdict_path(),
    ]);

    assert!(
        pull_request_body(env, pull).contains(test_backup),
        "the pull request names the test backup"
    );

    env.assert_preview("resume");
    env.merge_and_reconcile(pull);
    let live = env.pxc.wait_until_reconciled();
    let pitr = &live["spec"]["backup"]["pitr"];
    assert_eq!(
        (&pitr["enabled"], &pitr["storageName"]),
        (&json!(true), &json!("minio-b-binlogs"))
    );

    // The check `collector` waits until the log shows that the collector has reached its storage.
    let collector = env
        .pxc
        .operator
        .wait_for_collector(&env.pxc.namespace)
        .unwrap();
    env.pxc
        .operator
        .set_pod_log(&collector, "no answer yet")
        .unwrap();
    let verify = [
        "verify",
        "--stage",
        "resume",
        "--secrets",
        "values",
        "--wait-timeout",
        "20",
    ];
    let early_verdict = env.run_conclusive_json(&verify, FOUND);

    let collector_check = early_verdict["checks"]
        .as_array()
        .unwrap()
        .iter()
        .find(|check| check["name"] == "collector")
        .unwrap();

    assert_eq!(
        collector_check["outcome"],
        json!("waiting"),
        "a collector that runs may still wait for its storage: {early_verdict:#}"
    );

    env.pxc
        .operator
        .set_pod_log(&collector, "initializing collector")
        .unwrap();
    env.pxc
        .upload_binlog(&env.storage_b, "minio-b-binlogs", "1-150");
    let verdict = env.run_json(
        &[
            "verify",
            "--stage",
            "resume",
            "--secrets",
            "values",
            "--wait-timeout",
            "120",
        ],
        SUCCESS,
    );

    assert_eq!(
        (&verdict["verdict"], &verdict["stage"]),
        (&json!("passed"), &json!("resume")),
        "{verdict:#}"
    );
    assert_eq!(env.stage(), json!("resume"), "status, from Git alone");
}

/// Brings the backups back to A, and leaves the files as they were before the incident.
fn fail_back_and_clean_up(env: &IncidentEnv<'_>, backup_on_b: &str) {
    let kubeconfig = env
        .pxc
        .operator
        .kubernetes
        .kubeconfig()
        .display()
        .to_string();

    // A failback needs a verified backup on A.
    let (verdict, _) = env.verify_with_backup(&env.storage_a, &["--test-storage", "minio-a"]);

    assert_eq!(verdict["verdict"], "passed", "{verdict:#}");
    assert_eq!(
        env.counts(),
        Counts {
            backups: 4,
            objects_on_a: 2 * OBJECTS_PER_BACKUP,
            objects_on_b: OBJECTS_PER_BACKUP
        }
    );

    // Use `--direct`, as if Gitea were down: patch the cluster first, then merge, and resume Flux
    // last.
    let plan = [
        "plan",
        "--stage",
        "failback",
        "--verdict",
        &env.verdict_path(),
        "--direct",
    ];

    let script = String::from_utf8(env.leeward(&plan).output().unwrap().stdout).unwrap();
    let (first_steps, later_steps) = script.split_once("leeward propose").unwrap();
    env.run_kubectl_lines(first_steps);
    let patched_spec = env.pxc.wait_until_reconciled()["spec"].clone();

    let pull = env.open_pull_request(&["--stage", "failback", "--kubeconfig", &kubeconfig]);
    env.merge(pull);
    // The script has the steps for after the merge as comments.
    env.run_kubectl_lines(&later_steps.replace("# kubectl ", "kubectl "));
    env.reconcile(&env.repository.git(&["rev-parse", "origin/main"]).unwrap());
    let live = env.pxc.wait_until_reconciled();
    assert_eq!(live["spec"], patched_spec, "the merge changes nothing more");

    let original_settings = &env.pxc.manifest["spec"]["backup"];
    for part in ["schedule", "pitr"] {
        assert_eq!(
            live["spec"]["backup"][part], original_settings[part],
            "as before the incident"
        );
    }

    assert_eq!(env.stage(), json!("failback"), "status, from Git alone");
    assert_eq!(
        env.counts(),
        Counts {
            backups: 4,
            objects_on_a: 2 * OBJECTS_PER_BACKUP,
            objects_on_b: OBJECTS_PER_BACKUP
        },
        "the failback loses nothing"
    );

    // Cleanup is refused while a Backup still needs the storage B.
    let refusal = env
        .leeward(&["propose", "--stage", "cleanup", "--kubeconfig", &kubeconfig])
        .output()
        .unwrap();
    assert!(
        String::from_utf8_lossy(&refusal.stderr).contains("backups-held"),
        "{refusal:?}"
    );

    let delete = [
        "delete",
        "-n",
        &env.pxc.namespace,
        "pxc-backup",
        backup_on_b,
        "--timeout=60s",
    ];

    env.pxc.operator.kubernetes.kubectl(&delete).unwrap();

    let pull = env.open_pull_request(&["--stage", "cleanup", "--kubeconfig", &kubeconfig]);
    env.merge_and_reconcile(pull);
    env.assert_files_restored();

    env.pxc.wait_until_reconciled();
}

fn pull_request_body(env: &IncidentEnv<'_>, number: u64) -> String {
    let path = format!("{}/pulls/{number}", env.repository.api_path());
    let pull: Value = env.testbed.gitea().api("GET", &path, None).unwrap();
    pull["body"].as_str().unwrap().to_owned()
}
