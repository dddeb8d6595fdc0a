//! Restores during a failover and after the failback, when no binlog was lost.

use serde_json::json;

use super::environment::{BINLOGS_ON_A, BINLOGS_ON_B, FIRST_BACKUP, RestoreEnv};
use crate::support::exit_code::{EXTERNAL, SUCCESS};
use crate::testbed::Testbed;

pub(crate) fn restores_every_row_after_failover_and_failback(testbed: &Testbed) {
    let mut env = RestoreEnv::start(testbed, ["failover-a", "failover-b"], &json!({}));
    let backup_on_b = env.fail_over();
    let time_without_pitr = env.mark_time();
    env.resume();

    let verification = env.verify(&[], SUCCESS);
    verification.assert_check("binlogs", "passed");
    let manifest = verification.manifest_with_pitr(&backup_on_b);
    let written = env.finish_writing();
    env.assert_restores(manifest, written);

    // A is down, so its backup cannot be checked. The collector has caught up on the time in which
    // it was off.
    let report = env.verify_backups(&[], EXTERNAL);
    assert_eq!(report.data_state(FIRST_BACKUP), "not-checked");
    env.assert_range_restores(&report, time_without_pitr);

    env.start_writing();
    let backup_on_a = env.prepare_failback();
    env.merge(env.propose_stage("failback"));
    let written = env.finish_writing();

    let report = env.verify_backups(&["--deep"], SUCCESS);
    let from_first_backup = env.assert_continuous(&report, FIRST_BACKUP, BINLOGS_ON_A);
    assert_eq!(from_first_backup, written);
    env.assert_continuous(&report, &backup_on_b, BINLOGS_ON_B);
    env.assert_idle_collector_keeps_writing(FIRST_BACKUP, BINLOGS_ON_A);

    // No backup was made since the failback, so `verify` cannot pass yet. Its manifest has to do
    // without B all the same.
    let verification = env.verify(&[], EXTERNAL);
    let manifest = verification.manifest_with_pitr(&backup_on_a);
    env.incident.storage_b.stop();
    env.restore_in_place(manifest).assert_state_after(written);
}
