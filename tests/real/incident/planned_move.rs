//! Runs a planned move from a healthy MinIO to `VersityGW`, which enforces its region.
//!
//! Backups continue during the move, and schedules and binlogs switch only after a test backup.
//! `verify` must find a gap between that backup and the first binlog.

use serde_json::{Value, json};

use super::backups::OBJECTS_PER_BACKUP;
use super::environment::{BUCKET, Counts, DAILY, IncidentEnv};
use crate::support::exit_code::{FOUND, SUCCESS};
use crate::testbed::Testbed;
use crate::testbed::s3_server::{ROOT_SECRET, ROOT_USER, S3Options};
use crate::testbed::s3_software::S3Software;

pub(crate) fn moves_backups_and_detects_a_binlog_gap(testbed: &Testbed) {
    let versity = S3Options {
        software: S3Software::Versity,
        ..S3Options::default()
    };
    let env = IncidentEnv::start(testbed, ["move-a", "move-b"], versity, &DAILY);
    env.simulate_good_backup("before");
    assert!(
        is_valid_target(&env),
        "the new storage does all that backups need"
    );

    // In a move, stage `protect` only adds the new storage. Stage `resume` switches to it.
    let pull = env.open_pull_request(&[
        "--action",
        "move",
        "--storage",
        "minio-a",
        "--to",
        "minio-b",
    ]);

    env.assert_preview("protect");
    env.merge_and_reconcile(pull);
    assert_eq!(
        backup_destinations(&env.pxc.wait_until_reconciled()),
        json!({
            "schedule": {"name": "daily", "storageName": "minio-a"},
            "pitr": {"enabled": true, "storageName": "minio-a-binlogs"},
        }),
        "nothing moves yet"
    );

    env.simulate_good_backup("between");
    env.pxc
        .upload_binlog(&env.storage_a, "minio-a-binlogs", "1-120");
    let (verdict, _) = env.verify_new_storage();
    assert_eq!(verdict["verdict"], "passed", "{verdict:#}");
    assert_eq!(
        env.counts(),
        Counts {
            backups: 3,
            objects_on_a: 2 * OBJECTS_PER_BACKUP,
            objects_on_b: OBJECTS_PER_BACKUP
        }
    );

    let pull = env.open_pull_request(&["--stage", "resume", "--verdict", &env.verdict_path()]);
    env.assert_preview("resume");
    env.merge_and_reconcile(pull);
    assert_eq!(
        backup_destinations(&env.pxc.wait_until_reconciled()),
        json!({
            "schedule": {"name": "daily", "storageName": "minio-b"},
            "pitr": {"enabled": true, "storageName": "minio-b-binlogs"},
        })
    );

    assert_verify_detects_a_binlog_gap(&env);
    assert_eq!(env.stage(), json!("resume"), "status, from Git alone");
    assert_eq!(
        env.counts().objects_on_a,
        2 * OBJECTS_PER_BACKUP,
        "nothing is lost on the old storage"
    );

    clean_up_move(&env);
}

/// Asserts that the check `binlogs` fails until the binlogs on the new storage continue the test
/// backup, which ends with transaction 100.
fn assert_verify_detects_a_binlog_gap(env: &IncidentEnv<'_>) {
    let collector = env
        .pxc
        .operator
        .wait_for_collector(&env.pxc.namespace)
        .unwrap();
    env.pxc
        .operator
        .set_pod_log(&collector, "initializing collector")
        .unwrap();

    let upload_binlog_and_verify = |transactions: &str, expected_code: i32| {
        env.pxc
            .upload_binlog(&env.storage_b, "minio-b-binlogs", transactions);
        let report = env.run_json(
            &[
                "verify",
                "--stage",
                "resume",
                "--secrets",
                "values",
                "--wait-timeout",
                "60",
            ],
            expected_code,
        );

        let checks = report["checks"].as_array().unwrap();
        checks
            .iter()
            .find(|check| check["name"] == "binlogs")
            .unwrap()
            .clone()
    };

    let check = upload_binlog_and_verify("151-200", FOUND);
    assert_eq!(check["outcome"], "failed", "{check:#}");
    assert!(
        check["fact"].as_str().unwrap().contains("50 transactions"),
        "{check:#}"
    );

    let check = upload_binlog_and_verify("1-150", SUCCESS);
    assert_eq!(check["outcome"], "passed", "{check:#}");
}

/// Runs stage `cleanup`, which moves the overlay's settings into the manifest. The old storage
/// stays until its last Backup is deleted.
fn clean_up_move(env: &IncidentEnv<'_>) {
    let kubeconfig = env
        .pxc
        .operator
        .kubernetes
        .kubeconfig()
        .display()
        .to_string();
    let clean_up = |extra_args: &[&str]| {
        env.open_pull_request(
            &[
                &["--stage", "cleanup", "--kubeconfig", &kubeconfig],
                extra_args,
            ]
            .concat(),
        )
    };

    let spec_before_cleanup = env.pxc.wait_until_reconciled()["spec"].clone();

    let pull = clean_up(&[]);
    env.run_json(
        &[
            "preview",
            "--head",
            &format!("{}/cleanup", env.branch_prefix()),
        ],
        SUCCESS,
    );

    env.merge_and_reconcile(pull);
    assert_eq!(
        env.pxc.wait_until_reconciled()["spec"],
        spec_before_cleanup,
        "the controller changes nothing"
    );

    let grep_old_storage = || {
        env.repository
            .git(&["grep", "-c", "minio-a", "origin/main", "--", "pxc"])
    };
    assert!(
        grep_old_storage()
            .unwrap()
            .starts_with("origin/main:pxc/cluster.yaml:"),
        "two Backups need the old storage"
    );

    for name in ["before", "between"] {
        let delete = [
            "delete",
            "-n",
            &env.pxc.namespace,
            "pxc-backup",
            name,
            "--timeout=60s",
        ];
        env.pxc.operator.kubernetes.kubectl(&delete).unwrap();
    }

    env.merge_and_reconcile(clean_up(&["--storage", "minio-a"]));
    assert!(
        grep_old_storage().is_err(),
        "nothing mentions the old storage"
    );
    assert!(
        !env.pxc.wait_until_reconciled()["spec"]
            .to_string()
            .contains("minio-a")
    );
}

/// Returns whether `diagnose --as-target` accepts the new storage.
fn is_valid_target(env: &IncidentEnv<'_>) -> bool {
    let credentials_file = env.temp_file("keys.env");
    std::fs::write(
        &credentials_file,
        format!("AWS_ACCESS_KEY_ID={ROOT_USER}\nAWS_SECRET_ACCESS_KEY={ROOT_SECRET}\n"),
    )
    .unwrap();
    let url = format!("{}/{BUCKET}", env.storage_b.endpoint());
    let args = [
        "diagnose",
        "--probe",
        &url,
        "--as-target",
        "--credentials",
        credentials_file.to_str().unwrap(),
    ];

    // The server rejects this region, and its response names the right one.
    let report = env.run_json(&[&args[..], &["--region", "eu-lab"]].concat(), SUCCESS);
    assert_eq!(report["target"]["region"], json!("us-east-1"), "{report:#}");
    report["target"]["works"] == true
}

/// Returns the settings that say where the only schedule and the binlogs go.
fn backup_destinations(cluster: &Value) -> Value {
    let backup = &cluster["spec"]["backup"];
    let schedule = &backup["schedule"][0];
    let pitr = &backup["pitr"];
    json!({
        "schedule": {"name": schedule["name"], "storageName": schedule["storageName"]},
        "pitr": {"enabled": pitr["enabled"], "storageName": pitr["storageName"]},
    })
}
