//! Injects failures while `verify` runs: a killed process, a restarted API server, a suspended
//! controller, a reverted merge, and backups that hang or fail.
//!
//! Each case checks the verdict and the exit code, and that a rerun creates no unnecessary test
//! backup. The cases run in parallel, each with its own cluster, repository and bucket. Test
//! backups are numbered from 1. `merge_protect` merges the failover that `verify` checks.

pub(crate) mod recovery;

use serde_json::json;

use crate::parallel::run_cases;
use crate::support::exit_code::FOUND;
use crate::testbed::Testbed;
use crate::testbed::operator::{MISSING_SECRET, PodExit, START_TIMEOUT};
use crate::testbed::s3_server::{S3Options, S3Server};
use crate::testbed::wait::wait_until;
use recovery::{FailoverEnv, GitOpsController, TARGET_SECRET, test_backup_name};

/// The name of a case and its test function.
type FailureCase = (&'static str, fn(&Testbed, &S3Server));

const CASES: [FailureCase; 5] = [
    ("`verify` is killed, at any step", verify_is_killed),
    ("Flux is suspended", flux_is_suspended),
    ("the merge is reverted", merge_is_reverted),
    ("the Secret is missing", secret_is_missing),
    ("the Job fails", job_fails),
];
/// Flags of `verify` that create a test backup and check its objects.
const TEST_BACKUP: [&str; 4] = ["--test-backup", "--secrets", "values", "--fetch"];

pub(crate) fn reports_each_failure_and_passes_on_a_rerun(testbed: &Testbed) {
    let minio = testbed.start_s3("faults-minio", S3Options::default());
    // Start the shared components before the cases need them.
    testbed.operator_flux();
    testbed.gitea();

    run_cases(&CASES, |case| case(testbed, &minio));
}

/// `verify` is killed at the start, is killed while its Backup runs, and times out. It then passes
/// with that same Backup, although another commit was pushed meanwhile.
fn verify_is_killed(testbed: &Testbed, minio: &S3Server) {
    let env = FailoverEnv::deploy(testbed, minio, GitOpsController::Flux, TARGET_SECRET);
    env.reconcile(&env.merge_protect());

    env.spawn_verify(&TEST_BACKUP).kill();
    let interrupted_run = env.spawn_verify(&TEST_BACKUP);
    env.wait_for_test_pod(1);
    interrupted_run.kill();
    env.verify(&[&TEST_BACKUP[..], &["--wait-timeout", "2"]].concat())
        .assert_check(FOUND, "backup", "waiting", &test_backup_name(1));

    let resumed_run = env.spawn_verify(&TEST_BACKUP);
    let unrelated_commit = env
        .repository
        .push(
            &[("README.md".to_owned(), "theirs".to_owned())].into(),
            "theirs",
        )
        .unwrap();

    env.reconcile(&unrelated_commit);
    env.complete_test_backup(1);
    resumed_run.wait().assert_passed();

    env.spawn_verify(&TEST_BACKUP).kill();
    let rerun = env.verify(&TEST_BACKUP);
    rerun.assert_passed();
    let (_, applied_message) = rerun.check("applied");
    assert!(
        applied_message.contains(&unrelated_commit[..7]),
        "{rerun:?}"
    );
    assert_eq!(env.test_backups(), [test_backup_name(1)]);
}

/// The `Kustomization` is suspended before the merge, and resumed later.
fn flux_is_suspended(testbed: &Testbed, minio: &S3Server) {
    let env = FailoverEnv::deploy(testbed, minio, GitOpsController::Flux, TARGET_SECRET);
    env.patch_kustomization(&json!({"suspend": true}));
    let merge_commit = env.merge_protect();
    env.verify(&TEST_BACKUP)
        .assert_check(FOUND, "applied", "failed", "is suspended");
    assert_eq!(env.test_backups(), Vec::<String>::new());

    env.patch_kustomization(&json!({"suspend": false}));
    let run = env.spawn_verify(&[&TEST_BACKUP[..], &["--reconcile"]].concat());
    env.complete_test_backup(1);
    run.wait().assert_passed();
    env.reconcile(&merge_commit);
    assert_eq!(env.test_backups(), [test_backup_name(1)]);
}

/// The merge is reverted while the test backup runs, and then restored.
fn merge_is_reverted(testbed: &Testbed, minio: &S3Server) {
    let env = FailoverEnv::deploy(testbed, minio, GitOpsController::Flux, TARGET_SECRET);
    env.reconcile(&env.merge_protect());
    let run = env.spawn_verify(&TEST_BACKUP);
    env.wait_for_test_pod(1);
    let revert = |flags: &[&str]| {
        env.repository
            .git(&[&["revert", "--no-edit"], flags, &["HEAD"]].concat())
            .unwrap();
        env.repository
            .git(&["push", "-q", "origin", "HEAD"])
            .unwrap();
        env.reconcile(&env.pull_main());
    };

    // `-m 1` is needed to revert a merge commit.
    revert(&["-m", "1"]);
    run.wait()
        .assert_check(FOUND, "merged", "failed", "removed it");
    // The operator fails a running Backup whose storage was removed.
    env.pxc
        .operator
        .wait_for_backup(&env.pxc.namespace, &test_backup_name(1), "Failed")
        .unwrap();
    env.verify(&TEST_BACKUP)
        .assert_check(FOUND, "merged", "failed", "removed it");

    // Revert the revert.
    revert(&[]);
    let run = env.spawn_verify(&TEST_BACKUP);
    env.complete_test_backup(2);
    run.wait().assert_passed();
    assert_eq!(env.test_backups(), [1, 2].map(test_backup_name));
}

/// The Secret of the new storage does not exist, so the backup pod never starts.
fn secret_is_missing(testbed: &Testbed, minio: &S3Server) {
    let env = FailoverEnv::deploy(testbed, minio, GitOpsController::Flux, MISSING_SECRET);
    env.reconcile(&env.merge_protect());

    // With access to Secrets, `verify` fails before it creates a Backup.
    env.verify(&TEST_BACKUP)
        .assert_check(FOUND, "secret", "failed", MISSING_SECRET);
    assert_eq!(env.test_backups(), Vec::<String>::new());

    // Without that access, it creates one, and reports why the pod cannot start.
    let without_secrets = ["--test-backup", "--fetch", "--wait-timeout", "2"];
    let result = wait_until(START_TIMEOUT, || {
        let result = env.verify(&without_secrets);
        let (_, message) = result.check("backup");
        if message.contains(MISSING_SECRET) {
            Ok(result)
        } else {
            Err(format!("{result:#?}"))
        }
    });
    result
        .unwrap()
        .assert_check(FOUND, "backup", "waiting", "CreateContainerConfigError");
    assert_eq!(env.test_backups(), [test_backup_name(1)]);

    // A manual Backup exceeds the operator's own deadline.
    let late_backup = json!({
        "apiVersion": "pxc.percona.com/v1", "kind": "PerconaXtraDBClusterBackup",
        "metadata": {"name": "late", "namespace": env.pxc.namespace},
        "spec": {"pxcCluster": "db", "storageName": "minio-b", "runningDeadlineSeconds": 5},
    });
    env.pxc
        .operator
        .kubernetes
        .apply(&late_backup.to_string())
        .unwrap();

    env.verify(&["--backup", "late", "--fetch"]).assert_check(
        FOUND,
        "backup",
        "failed",
        "running deadline seconds exceeded",
    );
}

/// Every pod of the Job fails. `verify` reports the cause, and a rerun creates a new Backup.
fn job_fails(testbed: &Testbed, minio: &S3Server) {
    let env = FailoverEnv::deploy(testbed, minio, GitOpsController::Flux, TARGET_SECRET);
    env.reconcile(&env.merge_protect());
    let causes = [
        (
            "AccessKeyUnknown",
            include_str!("../../fixtures/logs/seen/AccessKeyUnknown/aws-1.17.txt"),
        ),
        (
            "BucketMissing",
            include_str!("../../fixtures/logs/seen/BucketMissing/aws.txt"),
        ),
    ];

    for (number, (cause, log)) in (1..).zip(causes) {
        let run = env.spawn_verify(&TEST_BACKUP);
        let first_pod = env.wait_for_test_pod(number);
        env.pxc.operator.set_pod_log(&first_pod, log).unwrap();
        env.pxc
            .operator
            .terminate_pod(&first_pod, PodExit::Failed)
            .unwrap();

        // The Job retries once before the Backup fails.
        let retry_pod = env.wait_for_test_pod(number);
        env.pxc.operator.set_pod_log(&retry_pod, log).unwrap();
        env.pxc
            .operator
            .terminate_pod(&retry_pod, PodExit::Failed)
            .unwrap();
        env.pxc
            .operator
            .wait_for_backup(&env.pxc.namespace, &test_backup_name(number), "Failed")
            .unwrap();

        // `verify` usually ends after the first pod. But it diagnoses only the newest pod, so it
        // keeps waiting if the retry started between two of its polls.
        run.wait().assert_check(FOUND, "backup", "failed", cause);
        env.verify(&["--backup", &test_backup_name(number)])
            .assert_check(FOUND, "backup", "failed", cause);
    }

    let run = env.spawn_verify(&TEST_BACKUP);
    env.complete_test_backup(3);
    run.wait().assert_passed();
    assert_eq!(env.test_backups(), [1, 2, 3].map(test_backup_name));
}

pub(crate) fn survives_a_restart_of_the_api_server(testbed: &Testbed) {
    let minio = testbed.start_s3("restarted-minio", S3Options::default());
    let mut env = FailoverEnv::deploy(testbed, &minio, GitOpsController::Flux, TARGET_SECRET);
    env.reconcile(&env.merge_protect());

    let _exclusive = env.pxc.lock_exclusively();
    let run = env.spawn_verify(&TEST_BACKUP);
    env.wait_for_test_pod(1);
    env.pxc.operator.kubernetes.restart_api_server().unwrap();
    env.complete_test_backup(1);
    run.wait().assert_passed();
    assert_eq!(env.test_backups(), [test_backup_name(1)]);
}
