//! Runs the tests with `libtest-mimic`, which provides the flags and the output of `cargo test`.
//!
//! The built-in harness cannot ignore a test at run time, or stop shared servers after the last
//! test. A test with a missing requirement is ignored. With `--include-ignored`, which CI passes,
//! it fails instead.

#![expect(
    clippy::print_stdout,
    reason = "the run reports slow tests and memory usage"
)]

use std::process::ExitCode;
use std::sync::Arc;
use std::time::{Duration, Instant};

use clap::Parser;
use libtest_mimic::{Arguments, Completion, Trial};

use crate::OPERATOR;
use crate::parallel::StartQueue;
use crate::requirement::{Requirement, network_mode};
use crate::testbed::{Testbed, operator};

/// Tests with the operator mostly wait for cron schedules, so this many run in addition to the
/// other tests.
const PARALLEL_OPERATOR_TESTS: usize = 4;
const SLOW_TEST: Duration = Duration::from_mins(1);

pub(crate) struct RealTest {
    pub(crate) name: &'static str,
    pub(crate) requirements: &'static [Requirement],
    pub(crate) run: fn(&Testbed),
}

#[derive(Parser)]
struct HarnessArgs {
    #[command(flatten)]
    libtest: Arguments,
    /// Also run the tests whose name contains one of these strings.
    more_filters: Vec<String>,
}

pub(crate) fn run(tests: &'static [RealTest]) -> ExitCode {
    let args = parse_args(tests);
    let testbed = Arc::new(Testbed::new());

    let conclusion = libtest_mimic::run(&args, create_trials(tests, &args, &testbed));
    print_memory_usage(&testbed);
    conclusion.exit_code()
}

fn parse_args(tests: &[RealTest]) -> Arguments {
    let HarnessArgs {
        libtest: mut args,
        more_filters: mut filters,
    } = HarnessArgs::parse();

    // `libtest-mimic` supports only one filter. With several, skip the tests that match none.
    if !filters.is_empty() {
        filters.extend(args.filter.take());
        for test in tests {
            if !filters.iter().any(|filter| test.name.contains(filter)) {
                args.skip.push(test.name.to_owned());
            }
        }
    }

    // Give each test a thread. The start queues limit how many of them run.
    args.test_threads.get_or_insert(tests.len());
    args
}

fn create_trials(
    tests: &'static [RealTest],
    args: &Arguments,
    testbed: &Arc<Testbed>,
) -> Vec<Trial> {
    let cores = std::thread::available_parallelism().map_or(2, |cores| cores.get().clamp(2, 8));
    let mut general_queue = StartQueue::new(cores);
    let mut operator_queue = StartQueue::new(PARALLEL_OPERATOR_TESTS);
    let mut trials = Vec::new();

    for test in tests {
        // A test that will not run must not take a place in a start queue.
        let placeholder = ignored_trial(test, "needs tests/real/run".to_owned());
        if network_mode().is_none() || args.is_filtered_out(&placeholder) {
            trials.push(placeholder);
            continue;
        }

        let requirements_met = test
            .requirements
            .iter()
            .try_for_each(|requirement| requirement.check());
        let trial = match requirements_met {
            Err(missing) if args.include_ignored => Trial::test(test.name, || Err(missing.into())),
            Err(missing) => ignored_trial(test, missing),
            Ok(()) if test.requirements.contains(&OPERATOR) => {
                // Bind now, before a connection of another test can take one of the ports.
                // If this fails, the test reports the error when it starts the operator.
                operator::bind_mysql_ports();
                queued_trial(test, &mut operator_queue, Arc::clone(testbed))
            }
            Ok(()) => queued_trial(test, &mut general_queue, Arc::clone(testbed)),
        };

        trials.push(trial);
    }

    // The last tests of the general queue also wait a lot, for Flux and Argo CD.
    operator_queue.hand_over(PARALLEL_OPERATOR_TESTS / 2, &general_queue);
    trials
}

fn ignored_trial(test: &RealTest, reason: String) -> Trial {
    Trial::ignorable_test(test.name, || Ok(Completion::ignored_with(reason)))
}

fn queued_trial(test: &'static RealTest, queue: &mut StartQueue, testbed: Arc<Testbed>) -> Trial {
    let ticket = queue.take_ticket();

    Trial::test(test.name, move || {
        ticket.wait();
        let started = Instant::now();
        (test.run)(&testbed);

        if started.elapsed() > SLOW_TEST {
            println!("{} took {} s", test.name, started.elapsed().as_secs());
        }
        Ok(())
    })
}

fn print_memory_usage(testbed: &Testbed) {
    let usage = testbed.memory_usage();
    if usage.is_empty() {
        return;
    }

    let total: u64 = usage.iter().map(|(_, mib)| mib).sum();
    let processes: Vec<String> = usage
        .iter()
        .map(|(name, mib)| format!("{name} {mib}"))
        .collect();
    println!("memory: {total} MiB: {}", processes.join(", "));
}
