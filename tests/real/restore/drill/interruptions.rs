//! Kills runs, races them, and lets a drill time out.

use std::collections::BTreeSet;
use std::thread;

use jiff::SignedDuration;

use super::commands::{Background, DRILL_TIMEOUT, DrillReport, RUN_INTERVAL};
use super::environment::{DrillEnv, HOME};
use super::pods::Job;
use super::proxy::{HeldWrite, WriteProxy};
use crate::support::exit_code::SUCCESS;
use crate::testbed::Testbed;
use crate::testbed::wait::wait_until;

const CREATIONS_AND_RECORD: [&str; 4] = [
    "POST perconaxtradbclusters",
    "POST perconaxtradbclusterrestores",
    "POST jobs",
    "PATCH configmaps/leeward-drill",
];

pub(crate) fn later_runs_finish_and_leave_nothing(testbed: &Testbed) {
    let mut env = DrillEnv::start(testbed, ["drill-kill-a", "drill-kill-b"]);
    let proxy = WriteProxy::start(&env);
    let production = env.production_state();

    let (report, writes) = kill_at_each_write(&mut env, &proxy, DrillEnv::run_next_job);
    let first_proof = report.assert_passed();
    let names: Vec<&str> = writes.iter().map(|write| write.name.as_str()).collect();
    assert_eq!(names[..4], CREATIONS_AND_RECORD);
    env.restored_rows().assert_state_after(env.written);

    race_two_runs(&mut env, &proxy);
    let report = env.drill(&[]);
    let second_proof = report.assert_passed();
    assert_ne!(first_proof, second_proof);

    // A write of the first drill that arrives only now must not affect the third.
    env.drill_until(Job::Restore);
    for write in writes
        .iter()
        .filter(|write| !write.name.starts_with("POST"))
    {
        assert!(matches!(write.deliver(), 404 | 409), "{}", write.name);
    }

    // The unfinished Job has the operator's finalizer, and its pod uses the claim.
    env.clock_offset = SignedDuration::from_hours(5);
    let (report, _) = kill_at_each_write(&mut env, &proxy, |_| ());
    report.assert_failed("timeout", "unknown");
    assert_eq!(&report.record(HOME)["last_success"], second_proof);

    env.assert_production_is(&production);
}

/// Repeats `drill --wait` until a run ends by itself. Each other run is killed at its first new
/// write, which the API server still receives. Returns the last report and all writes.
fn kill_at_each_write<'a>(
    env: &mut DrillEnv<'a>,
    proxy: &WriteProxy,
    run_jobs: fn(&mut DrillEnv<'a>),
) -> (DrillReport, Vec<HeldWrite>) {
    let mut writes: Vec<HeldWrite> = Vec::new();
    let mut process = None;

    let finished = wait_until(DRILL_TIMEOUT, || {
        run_jobs(env);
        if let Some(write) = proxy.next_write() {
            if writes.iter().all(|earlier| earlier.name != write.name) {
                process = None;
            }
            write.deliver();
            writes.push(write);
        }
        process
            .get_or_insert_with(|| proxy.start_drill(env, &["--wait"]))
            .result()
    });

    let report = DrillReport::parse(&finished.unwrap());
    env.assert_nothing_left();
    (report, writes)
}

/// Takes one drill to its end with pairs of runs. A write is delivered only when the other run has
/// ended or wants to write too, so both decide on the same state.
fn race_two_runs(env: &mut DrillEnv<'_>, proxy: &WriteProxy) {
    let cluster = env.cluster_id(HOME);
    let mut args = vec!["--cluster", &cluster];
    let mut accepted = Vec::new();
    let mut conflicts = BTreeSet::new();

    let result = wait_until(DRILL_TIMEOUT, || {
        let mut runs = [(); 2].map(|()| proxy.start_drill(env, &args));
        args.clear();
        while let Some(writes) = wait_for_writes(proxy, &mut runs) {
            for write in writes {
                match write.deliver() {
                    200..300 => accepted.push(write.name),
                    _ => {
                        conflicts.insert(write.name);
                    }
                }
            }
        }
        for run in runs {
            DrillReport::parse(&run.wait()).assert_code(SUCCESS);
        }

        env.run_next_job();
        thread::sleep(RUN_INTERVAL);
        env.check_nothing_left()
    });
    result.unwrap();

    accepted.retain(|write| CREATIONS_AND_RECORD.contains(&write.as_str()));
    assert_eq!(accepted, CREATIONS_AND_RECORD);
    assert!(conflicts.contains(CREATIONS_AND_RECORD[0]), "{conflicts:?}");
}

/// Waits until each run has ended or sent a write. Returns `None` if all have ended.
fn wait_for_writes(proxy: &WriteProxy, runs: &mut [Background]) -> Option<Vec<HeldWrite>> {
    let mut writes = Vec::new();
    let result = wait_until(DRILL_TIMEOUT, || {
        writes.extend(proxy.next_write());
        let running: Vec<String> = runs
            .iter_mut()
            .filter_map(|run| run.result().err())
            .collect();
        if writes.len() >= running.len() {
            Ok(())
        } else {
            Err(running.join("\n"))
        }
    });
    result.unwrap();
    (!writes.is_empty()).then_some(writes)
}
