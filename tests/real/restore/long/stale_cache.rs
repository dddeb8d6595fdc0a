//! A backup from before the outage is restored during the incident, so binlog names repeat.
//!
//! The collector caches the GTID set of each binlog name in its folder. After a restore, the
//! operator deletes that cache only in the folder in use, which is on B. After a failback, the
//! collector labels new binlogs with the old sets from A, and the recoverer leaves them out.
//!
//! The scenarios assume that a restored cluster continues with the binlog number of its backup.

use std::time::Duration;

use serde_json::{Value, json};

use crate::restore::commands::CONTEXT;
use crate::restore::environment::{BINLOGS_ON_A, BINLOGS_ON_B, FIRST_BACKUP, RestoreEnv};
use crate::restore::report::items;
use crate::support::exit_code::{EXTERNAL, FOUND, SUCCESS};
use crate::testbed::Testbed;
use crate::testbed::s3_server::{ROOT_SECRET, ROOT_USER};

/// The cache on A has at least this many binlog names that come after the first backup.
const REPEATED_NAMES: usize = 60;

/// The pull request of the failback is older than the restore, so no guard can see the restore.
pub(crate) fn counts_the_gap_that_a_stale_cache_causes(testbed: &Testbed) {
    let mut env = start_incident(testbed, ["stale-cache-a", "stale-cache-b"]);
    env.prepare_failback();
    let pull = env.propose_stage("failback");
    restore_first_backup(&mut env);
    env.merge(pull);
    env.wait_for_gap_report();
    env.back_up("after-restore", "minio-a");

    // Every binlog since the restore has a repeated name so far.
    env.finish_writing();
    let verification = env.verify(&[], EXTERNAL);
    verification.assert_check("binlogs", "cannot-tell");
    let report = env.verify_backups(&[], EXTERNAL);
    env.assert_manifest_skips_nothing(&report, verification.manifest.as_ref().unwrap());

    env.start_writing();
    use_up_binlog_names(&mut env);
    env.wait_for_uploads();
    env.finish_writing();
    let verification = env.verify(&[], FOUND);
    verification.assert_check("binlogs", "failed");
    let report = env.verify_backups(&[], FOUND);
    env.assert_gap(&report, "after-restore", BINLOGS_ON_A);
    env.assert_manifest_skips_nothing(&report, verification.manifest.as_ref().unwrap());
}

pub(crate) fn binlogs_return_only_after_the_stale_cache_is_deleted(testbed: &Testbed) {
    let mut env = start_incident(testbed, ["cleared-cache-a", "cleared-cache-b"]);
    env.incident.storage_a.restart().unwrap();
    restore_first_backup(&mut env);
    env.take_test_backup(&["--test-storage", "minio-a"]);

    // At first only the schedules return.
    let plan = [
        &["plan", "--stage", "failback", "--read-secrets"][..],
        &CONTEXT,
    ]
    .concat();
    let plan = env.run_json(&plan, SUCCESS);
    env.merge(env.propose_stage("failback"));
    let (backup_on_a, verification) = env.take_test_backup(&[]);
    let manifest = verification.manifest_with_pitr(&backup_on_a);
    assert_eq!(
        manifest["spec"]["pitr"]["backupSource"]["storageName"],
        BINLOGS_ON_B
    );

    let mut delete_cache = env.shell(stale_cache_hint(&plan));
    delete_cache
        .env("AWS_ACCESS_KEY_ID", ROOT_USER)
        .env("AWS_SECRET_ACCESS_KEY", ROOT_SECRET);
    let finished = env.run(delete_cache);
    assert_eq!(finished.code, SUCCESS, "{finished:#?}");

    env.merge(env.propose_stage("failback"));
    let written = env.finish_writing();
    let report = env.verify_backups(&[], SUCCESS);
    env.incident.storage_b.stop();
    assert_eq!(
        env.assert_continuous(&report, &backup_on_a, BINLOGS_ON_A),
        written
    );
}

/// Fills the cache on A, and fails over to B.
fn start_incident<'a>(testbed: &'a Testbed, storage_names: [&'static str; 2]) -> RestoreEnv<'a> {
    let mut env = RestoreEnv::start(testbed, storage_names, &json!({}));
    use_up_binlog_names(&mut env);
    env.fail_over();
    env.resume();
    env
}

fn use_up_binlog_names(env: &mut RestoreEnv<'_>) {
    for _ in 0..REPEATED_NAMES {
        // Each binlog gets a transaction.
        std::thread::sleep(Duration::from_millis(200));
        env.database().rotate_binlog();
    }
    env.wait_for_uploads();
}

fn restore_first_backup(env: &mut RestoreEnv<'_>) {
    let rows = env.restore_in_place(&env.manifest_for(FIRST_BACKUP));
    rows.assert_state_after(env.backed_up_transactions[FIRST_BACKUP]);
    env.start_writing();
}

/// Returns the command that the plan suggests for deleting the cache.
fn stale_cache_hint(plan: &Value) -> &str {
    let findings = items(&plan["clusters"][0]["findings"]);
    let finding = findings.iter().find(|it| it["id"] == "binlog-cache-stale");
    let finding = finding.unwrap_or_else(|| panic!("no stale cache in {plan:#}"));
    finding["hint"].as_str().unwrap()
}
