//! Runs the tests with `libtest-mimic`, which provides the flags and the output of `cargo test`.
//!
//! The built-in harness cannot ignore a test at run time, or stop shared servers after the last
//! test. A test with a missing requirement is ignored. With `--include-ignored`, which CI passes,
//! it fails instead, unless the requirement is optional.

use std::collections::BTreeSet;
use std::process::ExitCode;
use std::sync::Arc;
use std::time::Instant;

use clap::error::ErrorKind;
use clap::{CommandFactory as _, Parser};
use libtest_mimic::{Arguments, Completion, Trial};

use crate::groups::OPERATOR;
use crate::parallel::StartQueue;
use crate::requirement::{Requirement, network_mode};
use crate::testbed::{Testbed, operator};

/// Tests with the operator mostly wait for cron schedules, so this many run in addition to the
/// other tests.
const PARALLEL_OPERATOR_TESTS: usize = 4;
/// The group that runs if the command line has neither a group nor a filter.
const DEFAULT_GROUP: &str = "ci";

pub(crate) struct RealTest {
    pub(crate) name: &'static str,
    pub(crate) requirements: &'static [Requirement],
    pub(crate) run: fn(&Testbed),
}

pub(crate) struct Group {
    name: &'static str,
    tests: &'static [RealTest],
}

impl Group {
    pub(crate) const fn new(name: &'static str, tests: &'static [RealTest]) -> Self {
        Self { name, tests }
    }
}

#[derive(Parser)]
struct HarnessArgs {
    #[command(flatten)]
    libtest: Arguments,
    /// Also run the tests whose name contains one of these strings.
    more_filters: Vec<String>,
    /// Also run the tests of this group.
    #[arg(long)]
    group: Vec<String>,
    /// Print the programs that the selected tests need, and run nothing.
    #[arg(long)]
    list_programs: bool,
}

pub(crate) fn run(groups: &[Group]) -> ExitCode {
    let mut args = HarnessArgs::parse();
    // `libtest-mimic` supports only one filter, so `select_tests` applies them all.
    args.more_filters.extend(args.libtest.filter.take());
    let tests = select_tests(groups, &args).unwrap_or_else(|message| {
        HarnessArgs::command()
            .error(ErrorKind::InvalidValue, message)
            .exit()
    });

    if args.list_programs {
        print_programs(&tests);
        return ExitCode::SUCCESS;
    }

    // Give each test a thread. The start queues limit how many of them run.
    args.libtest.test_threads.get_or_insert(tests.len().max(1));
    let testbed = Arc::new(Testbed::new());
    let trials = create_trials(&tests, &args.libtest, &testbed);

    let conclusion = libtest_mimic::run(&args.libtest, trials);
    print_memory_usage(&testbed);
    conclusion.exit_code()
}

fn select_tests(groups: &[Group], args: &HarnessArgs) -> Result<Vec<&'static RealTest>, String> {
    let known: Vec<&str> = groups.iter().map(|group| group.name).collect();
    let mut wanted: Vec<&str> = args.group.iter().map(String::as_str).collect();
    if let Some(unknown) = wanted.iter().find(|name| !known.contains(name)) {
        return Err(format!(
            "there is no group `{unknown}`; use one of: {}",
            known.join(", ")
        ));
    }
    if wanted.is_empty() && args.more_filters.is_empty() {
        wanted.push(DEFAULT_GROUP);
    }

    let matches_filter = |test: &RealTest| {
        args.more_filters.iter().any(|filter| {
            if args.libtest.exact {
                test.name == filter
            } else {
                test.name.contains(filter)
            }
        })
    };

    let mut selected = Vec::new();
    for group in groups {
        let is_wanted = wanted.contains(&group.name);
        selected.extend(
            group
                .tests
                .iter()
                .filter(|test| is_wanted || matches_filter(test)),
        );
    }
    Ok(selected)
}

fn print_programs(tests: &[&RealTest]) {
    let programs: BTreeSet<_> = tests
        .iter()
        .flat_map(|test| test.requirements)
        .flat_map(|requirement| requirement.programs())
        .collect();
    for program in programs {
        println!("{program}");
    }
}

fn create_trials(
    tests: &[&'static RealTest],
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

        let requirements_met = test.requirements.iter().try_for_each(|requirement| {
            requirement.check().map_err(|reason| (requirement, reason))
        });
        let trial = match requirements_met {
            Err((missing, reason)) if args.include_ignored && !missing.is_optional() => {
                Trial::test(test.name, || Err(reason.into()))
            }
            Err((_, reason)) => ignored_trial(test, reason),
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

        // `.ci/run` reads this format, which the built-in harness has too.
        println!("test {} took <{}s>", test.name, started.elapsed().as_secs());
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
