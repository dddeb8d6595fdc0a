//! Checks the rules of `advance` on a model, with the real decision function.
//!
//! `LEEWARD_MODEL_CASES` sets the number of random histories, and `LEEWARD_LAWS_SEED` their seed.

#![expect(clippy::unwrap_used, reason = "a test may panic")]

mod histories;
#[expect(dead_code, reason = "only the calendar uses some of its values")]
mod judge;
mod model;

use std::fmt::Debug;
use std::str::FromStr;
use std::time::Instant;

use proptest::prelude::*;
use proptest::test_runner::{Config, RngSeed, TestRunner};
use proptest_state_machine::{ReferenceStateMachine, StateMachineTest};

use judge::truth::Condition;
use model::{Event, Place, Setup, World};

const DEFAULT_CASES: u32 = 20;

#[expect(clippy::disallowed_methods, reason = "the variables select the cases")]
fn read_number<T: FromStr<Err: Debug>>(variable: &str) -> Option<T> {
    std::env::var(variable)
        .ok()
        .map(|text| text.parse().unwrap())
}

/// Generates the events. Each is possible in every state, so only the setup is kept.
struct Histories;

impl ReferenceStateMachine for Histories {
    type State = Setup;
    type Transition = Event;

    fn init_state() -> BoxedStrategy<Setup> {
        prop::sample::select(Setup::all()).boxed()
    }

    fn transitions(_: &Setup) -> BoxedStrategy<Event> {
        prop_oneof![
            14 => Just(Event::Run),
            2 => Just(Event::UnattendedRun),
            1 => Just(Event::Storage(Place::Old, Condition::Down)),
            1 => Just(Event::Storage(Place::Old, Condition::Up)),
            1 => Just(Event::Storage(Place::New, Condition::Down)),
            1 => Just(Event::Storage(Place::New, Condition::Up)),
            5 => prop::sample::select(Event::disturbances()),
        ]
        .boxed()
    }

    fn apply(setup: Setup, _: &Event) -> Setup {
        setup
    }
}

struct Rules;

impl StateMachineTest for Rules {
    type SystemUnderTest = World;
    type Reference = Histories;

    fn init_test(setup: &Setup) -> World {
        World::new(*setup)
    }

    fn apply(mut world: World, _: &Setup, event: Event) -> World {
        world.apply(event);
        world
    }

    fn teardown(mut world: World, _: Setup) {
        world.finish();
    }
}

#[test]
fn the_rules_hold_in_random_histories() {
    let config = Config {
        cases: read_number("LEEWARD_MODEL_CASES").unwrap_or(DEFAULT_CASES),
        rng_seed: RngSeed::Fixed(read_number("LEEWARD_LAWS_SEED").unwrap_or_default()),
        failure_persistence: None,
        ..Config::default()
    };
    let histories = Histories::sequential_strategy(1..60);

    let result = TestRunner::new(config.clone()).run(&histories, |(setup, events, counter)| {
        Rules::test_sequential(config.clone(), setup, events, counter);
        Ok(())
    });
    result.unwrap_or_else(|error| panic!("{error}"));
}

/// Each pull request of a usual incident waits for one run, in which the disturbance may come.
#[test]
#[ignore = "group generated"]
fn the_rules_hold_if_an_incident_is_disturbed_at_any_stage() {
    const RUNS_BEFORE_RETURN: usize = 4;
    let mut setups = Setup::all().into_iter().cycle();

    for disturbance in Event::disturbances() {
        for runs in 0..12 {
            let mut world = World::new(setups.next().unwrap());
            world.apply(Event::Storage(Place::Old, Condition::Down));
            for run in 0..runs {
                if run == RUNS_BEFORE_RETURN {
                    world.apply(Event::Storage(Place::Old, Condition::Up));
                }
                world.apply(Event::Run);
            }

            world.apply(Event::UnattendedRun);
            world.apply(disturbance);
            world.finish();
        }
        // The next disturbance meets each stage with another setup.
        setups.next();
    }
}

/// The setup and the pauses between the disturbances change from one sequence to the next.
#[test]
#[ignore = "group generated"]
fn the_rules_hold_after_every_three_disturbances() {
    let started = Instant::now();
    let (events, setups) = (Event::disturbances(), Setup::all());
    let mut random = fastrand::Rng::with_seed(read_number("LEEWARD_LAWS_SEED").unwrap_or_default());
    let sequences = events.len().pow(3);
    let mut runs = 0;

    for number in 0..sequences {
        let mut world = World::new(*random.choice(&setups).unwrap());
        for position in 0..3 {
            world.apply(events[number / events.len().pow(position) % events.len()]);
            for _ in 0..random.choice([0, 1, 2, 3, 4, 6, 9, 14]).unwrap() {
                world.apply(Event::Run);
            }
        }
        world.finish();
        runs += world.judge.score.runs;
    }
    println!(
        "{sequences} sequences, {runs} runs, {:.0?}",
        started.elapsed()
    );
}
