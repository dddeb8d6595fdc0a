//! Restores after a planned move, from the new storage and from copies of the old one.

use serde_json::json;

use crate::incident::environment::BUCKET;
use crate::restore::environment::{BINLOGS_ON_A, FIRST_BACKUP, RestoreEnv};
use crate::support::exit_code::SUCCESS;
use crate::testbed::Testbed;

pub(crate) fn restores_every_row_from_the_new_storage_and_from_copies(testbed: &Testbed) {
    let mut env = RestoreEnv::start(testbed, ["copy-move-a", "copy-move-b"], &json!({}));
    let time_before_move = env.mark_time();
    env.wait_for_uploads();
    let test_backup = env.start_move();
    env.resume();
    let time_after_switch = env.mark_time();

    let verification = env.verify(&[], SUCCESS);
    let manifest = verification.manifest_with_pitr(&test_backup);
    let written = env.finish_writing();
    env.assert_restores(manifest, written);
    env.assert_restores_to(manifest, &test_backup, time_after_switch);

    let report = env.verify_backups(&[], SUCCESS);
    env.assert_range_restores(&report, time_before_move);
    env.assert_range_restores(&report, time_after_switch);
    let on_old_storage = env.assert_continuous(&report, FIRST_BACKUP, BINLOGS_ON_A);

    let copy = env.copy_backups(SUCCESS).remove(FIRST_BACKUP).unwrap();
    env.incident.storage_a.stop();
    env.assert_restores_to(&copy, FIRST_BACKUP, time_before_move);
    env.restore_in_place(&copy)
        .assert_state_after(on_old_storage);
}

/// The collector ignores `s3.prefix` and writes to the top of the bucket.
pub(crate) fn copies_the_binlogs_of_a_storage_with_a_prefix(testbed: &Testbed) {
    let storages = json!({
        "minio-a": {"s3": {"bucket": format!("{BUCKET}/full")}},
        BINLOGS_ON_A: {"s3": {"bucket": BUCKET, "prefix": "binlogs"}},
    });
    let spec = json!({"backup": {"storages": storages}});
    let mut env = RestoreEnv::start(testbed, ["prefix-a", "prefix-b"], &spec);
    env.start_move();
    env.resume();
    env.finish_writing();

    let report = env.verify_backups(&[], SUCCESS);
    let on_old_storage = env.assert_continuous(&report, FIRST_BACKUP, BINLOGS_ON_A);
    assert!(on_old_storage > env.backed_up_transactions[FIRST_BACKUP]);

    let copy = env.copy_backups(SUCCESS).remove(FIRST_BACKUP).unwrap();
    env.incident.storage_a.stop();
    env.assert_restores(&copy, on_old_storage);
}
