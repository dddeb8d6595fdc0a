//! Drills of backups and binlogs that do not restore the data.

use jiff::SignedDuration;

use super::environment::{ADD_PRIVATE_ROW, DRILL, DrillEnv, HOME};
use super::pods::Job;
use crate::incident::environment::BUCKET;
use crate::restore::environment::FIRST_BACKUP;
use crate::restore::long::damage::backup_key;
use crate::support::readiness::problems;
use crate::testbed::Testbed;
use crate::testbed::operator::START_TIMEOUT;
use crate::testbed::wait::wait_until;

pub(crate) fn diagnoses_a_failed_job(testbed: &Testbed) {
    let mut env = DrillEnv::start(testbed, ["drill-chunk-a", "drill-chunk-b"]);
    assert_conflict_is_diagnosed(&mut env);

    env.drill_until(Job::Restore);
    damage_chunk(&env);
    env.finish_drill().assert_failed("backup-damaged", "backup");

    // The next drill finds the damage before it creates a copy.
    let report = env.drill_now();
    let message = report.assert_failed("backup-damaged", "backup");
    assert!(message.contains("orders.ibd"), "{message}");
    env.check_nothing_left().unwrap();

    let [cluster, drills] = env.check(HOME);
    assert_eq!(drills["state"], "failed", "{drills:#}");
    assert!(problems(&cluster).contains(&"drill-failed"), "{cluster:#}");
}

pub(crate) fn fails_if_the_replay_is_incomplete(testbed: &Testbed) {
    let mut env = DrillEnv::start(testbed, ["drill-replay-a", "drill-replay-b"]);

    let pod = env.drill_until(Job::Replay);
    env.complete_job(&pod, "");
    assert_missing_transactions_are_found(&mut env);

    env.drill_until(Job::Replay);
    remove_last_binlog_but_one(&env);
    assert_missing_transactions_are_found(&mut env);
    assert!(env.restored_rows().skipped_transactions() > 0);

    env.drill_now().assert_failed("binlogs-broken", "backup");
    env.check_nothing_left().unwrap();
}

/// After an error of MySQL, the recoverer hangs if it has more to send, and exits otherwise.
fn assert_conflict_is_diagnosed(env: &mut DrillEnv<'_>) {
    let pod = env.drill_until(Job::Replay);
    env.copy().query(ADD_PRIVATE_ROW);
    let production = &env.sites.env;
    let log = production
        .recover(env.copy(), production.pod_variables(&pod))
        .unwrap_err();
    assert!(log.contains("Duplicate entry 'sesame"), "{log}");
    env.fail_job(&pod, &log);
    env.finish_drill().assert_failed("restore-failed", "backup");

    let pod = env.drill_until(Job::Replay);
    env.incident().pxc.operator.set_pod_log(&pod, &log).unwrap();
    env.clock_offset = SignedDuration::from_hours(5);
    let report = env.drill(&["--wait"]);
    env.clock_offset = SignedDuration::ZERO;
    let message = report.assert_failed("timeout", "backup");
    assert!(message.contains("1062"), "{message}");
    env.assert_nothing_left();
}

/// Asserts that the Restore succeeds, and that the drill names exactly what the copy lacks.
#[track_caller]
fn assert_missing_transactions_are_found(env: &mut DrillEnv<'_>) {
    let succeeded = wait_until(START_TIMEOUT, || {
        env.run_next_job();
        let restores = env.list(
            HOME,
            "/apis/pxc.percona.com/v1",
            "perconaxtradbclusterrestores",
        );
        let status = &restores[0]["status"];
        if status["state"] == "Succeeded" {
            Ok(())
        } else {
            Err(format!("Restore `{DRILL}`: {status}"))
        }
    });
    succeeded.unwrap();
    assert!(env.restored_rows().transactions() < env.written);

    let written = env.sites.env.database().query("SELECT @@gtid_executed");
    let missing = env.copy().query(&format!(
        "SELECT GTID_SUBTRACT('{written}', @@gtid_executed)"
    ));
    let report = env.finish_drill();
    let message = report.assert_failed("transactions-missing", "backup");
    assert!(message.contains(&missing), "{missing}: {message}");
}

fn damage_chunk(env: &DrillEnv<'_>) {
    let storage = &env.incident().storage_a;
    let key = backup_key(&env.sites.env, FIRST_BACKUP) + "/shop/orders.ibd.00000000000000000000";
    let file = env.sites.env.sandbox.path().join("chunk");
    storage
        .mc(&["cp", &format!("it/{BUCKET}/{key}"), file.to_str().unwrap()])
        .unwrap();

    let mut bytes = std::fs::read(file).unwrap();
    *bytes.last_mut().unwrap() ^= 1;
    storage.put(BUCKET, &key, &bytes).unwrap();
}

/// The newest transaction still arrives, so only a comparison of whole GTID sets finds the loss.
fn remove_last_binlog_but_one(env: &DrillEnv<'_>) {
    let storage = &env.incident().storage_a;
    let objects = storage.objects(BUCKET, "binlogs/binlog_").unwrap();
    let mut binlogs = objects
        .iter()
        .filter_map(|(key, _)| key.strip_suffix("-gtid-set"));
    let binlog = binlogs.nth_back(1).unwrap();
    for key in [binlog, &format!("{binlog}-gtid-set")] {
        storage.remove(BUCKET, key).unwrap();
    }
}
