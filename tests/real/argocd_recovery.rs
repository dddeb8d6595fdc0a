//! Runs a failover with Argo CD instead of Flux: stage `protect`, a test backup, stage `resume`,
//! and a restore.
//!
//! `protect` moves the schedules to the new storage, `minio-b`. `resume` enables point-in-time
//! recovery there. The test backups of `verify` are numbered from 1.

use serde_json::{Value, json};

use crate::support::exit_code::FOUND;
use crate::support::restore::printed_step;
use crate::testbed::Testbed;
use crate::testbed::operator::START_TIMEOUT;
use crate::testbed::pxc_cluster::object_name;
use crate::testbed::s3_server::S3Options;
use crate::testbed::wait::wait_until;
use crate::verify_failures::recovery::{
    FailoverEnv, GitOpsController, TARGET_SECRET, test_backup_name,
};

/// Flags of `verify` that create a test backup, check its objects, and request a refresh from the
/// controller.
const TEST_BACKUP: [&str; 5] = [
    "--test-backup",
    "--secrets",
    "values",
    "--fetch",
    "--reconcile",
];

pub(crate) fn completes_a_failover_with_argo_cd(testbed: &Testbed) {
    let minio = testbed.start_s3("synced-minio", S3Options::default());
    let env = FailoverEnv::deploy(testbed, &minio, GitOpsController::Argo, TARGET_SECRET);
    env.merge_protect();

    // Argo CD has not refreshed yet, so it reports the previous commit as Synced.
    let before_refresh = env.verify(&["--wait-timeout", "0"]);
    before_refresh.assert_check(
        FOUND,
        "applied",
        "waiting",
        "which does not have the change",
    );

    let run = env.spawn_verify(&TEST_BACKUP);
    env.complete_test_backup(1);
    let verdict = run.wait();
    verdict.assert_passed();
    let (_, applied_message) = verdict.check("applied");
    assert!(
        applied_message.starts_with("Argo CD `Application argocd/"),
        "{verdict:?}"
    );
    assert_eq!(env.test_backups(), [test_backup_name(1)]);

    env.merge_resume(&test_backup_name(1));
    let run = env.spawn_verify(&[&TEST_BACKUP[..], &["--stage", "resume"]].concat());
    env.pxc.upload_binlog(&minio, "minio-b-binlogs", "1-150");
    env.complete_test_backup(2);
    let verdict = run.wait();
    verdict.assert_passed();
    let (collector_outcome, _) = verdict.check("collector");
    assert_eq!(collector_outcome, "passed", "{verdict:?}");

    assert_restore_starts(&env);
    let live = env
        .pxc
        .operator
        .kubernetes
        .get(&["pxc", "db", "-n", &env.pxc.namespace])
        .unwrap();
    let pitr = &live["spec"]["backup"]["pitr"];

    assert_eq!(
        (&pitr["enabled"], &pitr["storageName"]),
        (&json!(true), &json!("minio-b-binlogs")),
        "{pitr}"
    );
}

/// Applies the Restore that `verify` writes, and checks that the operator creates a Job that reads
/// the new storage.
fn assert_restore_starts(env: &FailoverEnv<'_>) {
    let file = env
        .repository
        .folder()
        .join("restores.yaml")
        .display()
        .to_string();
    env.verify(&[
        "--stage",
        "resume",
        "--secrets",
        "values",
        "--restore-manifest",
        &file,
    ])
    .assert_passed();

    let manifest = std::fs::read_to_string(&file).unwrap();
    env.pxc.run_shell(printed_step(&manifest, "before"));
    env.pxc.run_shell(printed_step(&manifest, "after"));
    assert!(
        printed_step(&manifest, "before").contains("skip-reconcile=true"),
        "{manifest}"
    );

    env.pxc
        .operator
        .kubernetes
        .kubectl(&["apply", "-f", &file])
        .unwrap();
    let job = wait_until(START_TIMEOUT, || {
        let restores = env
            .pxc
            .list("/apis/pxc.percona.com/v1", "perconaxtradbclusterrestores")?;
        assert!(
            restores
                .iter()
                .all(|restore| restore["status"]["state"] != "Failed"),
            "{restores:?}"
        );

        let jobs = env.pxc.list("/apis/batch/v1", "jobs")?;
        // The Job is named after the Restore, whose name starts with `restore-new-`.
        let is_restore_job =
            |job: &&Value| object_name(job).starts_with("restore-job-restore-new-");
        jobs.iter()
            .find(is_restore_job)
            .cloned()
            .ok_or_else(|| format!("{}", json!(restores)))
    });

    let job = job.unwrap();
    let variables = job["spec"]["template"]["spec"]["containers"][0]["env"]
        .as_array()
        .unwrap();
    let env_value = |name: &str| {
        variables
            .iter()
            .find(|variable| variable["name"] == name)
            .unwrap()["value"]
            .clone()
    };

    // The bucket on the new storage is named after the namespace.
    assert!(
        env_value("S3_BUCKET_URL")
            .as_str()
            .unwrap()
            .starts_with(&format!("{}/pxc/db/", env.pxc.namespace)),
        "{job}"
    );
}
