//! The database deletes binlogs before the collector uploads them, which leaves a gap.
//!
//! The recoverer skips a gap without an error. leeward has to count the missing transactions, and
//! its manifests must not replay the binlogs until a new backup closes the gap.

use serde_json::json;

use super::commands::CONTEXT;
use super::environment::{BINLOGS_ON_B, RestoreEnv};
use crate::support::exit_code::FOUND;
use crate::testbed::Testbed;

pub(crate) fn counts_the_gap_of_a_late_resume(testbed: &Testbed) {
    let mut env = RestoreEnv::start(testbed, ["late-resume-a", "late-resume-b"], &json!({}));
    let test_backup = env.fail_over();
    let newest_binlog = env.database().rotate_binlog();
    env.database().purge_binlogs_before(&newest_binlog);
    env.resume();

    assert_new_backup_closes_the_gap(&mut env, &test_backup);
}

/// Asserts that each command reports the gap between `test_backup` and the binlogs on B, and that
/// the suggested backup closes it.
pub(super) fn assert_new_backup_closes_the_gap(env: &mut RestoreEnv<'_>, test_backup: &str) {
    env.finish_writing();
    let verification = env.verify(&[], FOUND);
    verification.assert_check("binlogs", "failed");
    let next = verification.verdict["next"].as_str().unwrap();
    assert!(next.contains("--test-backup"), "{next}");

    let report = env.verify_backups(&[], FOUND);
    env.assert_gap(&report, test_backup, BINLOGS_ON_B);
    let missing = report.missing_transactions(test_backup, BINLOGS_ON_B);
    let gap = format!("gap of {missing} transaction");
    assert!(verification.fact("binlogs").contains(&gap), "{gap}");

    let cluster = env.incident.cluster_id();
    for command in ["status", "diagnose"] {
        let args = [
            command,
            "--cluster",
            &cluster,
            "--read-secrets",
            "--details",
        ];
        let finished = env.run(env.incident.leeward(&[&args[..], &CONTEXT].concat()));
        let words: Vec<&str> = finished.stdout.split_whitespace().collect();
        assert!(words.join(" ").contains(&gap), "{gap}: {finished:#?}");
    }

    env.assert_manifest_skips_nothing(&report, verification.manifest.as_ref().unwrap());
    assert_test_backup_restores_every_row(env);
}

pub(super) fn assert_test_backup_restores_every_row(env: &mut RestoreEnv<'_>) {
    env.start_writing();
    let (new_backup, verification) = env.take_test_backup(&[]);
    let written = env.finish_writing();
    env.assert_restores(verification.manifest_with_pitr(&new_backup), written);
}
