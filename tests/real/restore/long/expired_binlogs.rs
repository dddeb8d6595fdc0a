//! Binlogs expire during a move, or before a failback.

use serde_json::json;

use crate::restore::environment::{BINLOGS_ON_A, FIRST_BACKUP, RestoreEnv};
use crate::restore::expired_binlogs::{
    assert_new_backup_closes_the_gap, assert_test_backup_restores_every_row,
};
use crate::support::exit_code::FOUND;
use crate::testbed::Testbed;

pub(crate) fn counts_the_gap_of_a_late_move(testbed: &Testbed) {
    let mut env = RestoreEnv::start(testbed, ["late-move-a", "late-move-b"], &json!({}));
    let test_backup = env.start_move();

    // The binlogs are on A, and expire before the collector switches to B.
    let pull = env.propose_stage("resume");
    env.expire_uploaded_binlogs();
    env.merge(pull);
    env.wait_for_uploads();

    assert_new_backup_closes_the_gap(&mut env, &test_backup);
}

/// The incident lasts longer than the database keeps binlogs, so those on A have a gap.
pub(crate) fn counts_the_gap_of_a_late_failback(testbed: &Testbed) {
    let mut env = RestoreEnv::start(testbed, ["late-failback-a", "late-failback-b"], &json!({}));
    env.fail_over();
    env.resume();
    env.expire_uploaded_binlogs();

    let backup_on_a = env.prepare_failback();
    env.merge(env.propose_stage("failback"));

    // The collector reports the gap, and the operator marks the newest Backup, which has none.
    env.wait_for_gap_report();
    let status = env.backup_status(&backup_on_a);
    assert_eq!(status["conditions"][0]["reason"], "BinlogGapDetected");

    let written = env.finish_writing();
    let report = env.verify_backups(&[], FOUND);
    env.assert_gap(&report, FIRST_BACKUP, BINLOGS_ON_A);
    assert_eq!(
        env.assert_continuous(&report, &backup_on_a, BINLOGS_ON_A),
        written
    );

    // The operator would refuse to replay binlogs for that Backup, so a new one is needed.
    assert_test_backup_restores_every_row(&mut env);
}
