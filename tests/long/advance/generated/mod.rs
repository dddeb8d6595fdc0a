//! From generated states, repeated runs of `advance` end the incident or name a decision.
//!
//! A seed chooses the repository, the way the incident begins, and some disturbances. After each
//! run, a second one must create nothing. `LEEWARD_ADVANCE_CASES` sets the number of seeds, and
//! `LEEWARD_LAWS_SEED` the first.

mod conflict;
mod fixture;
mod invariants;
mod round;
mod start;

use self::fixture::Fixture;
use self::round::Disturbance;
use self::start::Start;
use crate::support::random::Random;
use crate::support::repo::env_number;

const DEFAULT_CASES: u64 = 4;
/// The rounds in which things go wrong at random.
const DISTURBED_ROUNDS: usize = 8;
const MAX_CALM_ROUNDS: usize = 30;

/// The state of one seed.
struct Case {
    start: Start,
    has_pitr: bool,
    fixture: Fixture,
    random: Random,
    /// The last commit before the first incident.
    first_commit: String,
    /// The targets that the schedules have yet to reach, in order. Until then, `old` stays down, and
    /// `new` works only while it is next.
    route: &'static [&'static str],
    /// The number of rounds for which `new` stays down.
    target_down_rounds: usize,
    has_closed: bool,
    has_seen_revocation: bool,
}

#[derive(PartialEq)]
enum Ending {
    Over,
    Decision,
}

#[test]
#[ignore = "group generated"]
fn repeated_runs_end_the_incident_or_name_a_decision() {
    let first = env_number("LEEWARD_LAWS_SEED").unwrap_or(0);

    for seed in first..first + env_number("LEEWARD_ADVANCE_CASES").unwrap_or(DEFAULT_CASES) {
        play(seed);
    }
}

#[expect(clippy::print_stdout, reason = "a failed test shows its history")]
fn play(seed: u64) {
    let mut random = Random::new(seed);
    let start = Start::ALL[usize::try_from(seed).unwrap() % Start::ALL.len()];
    let has_pitr = !random.one_in(4) || start == Start::TwoOutages;
    println!("seed {seed}: {start:?}, point-in-time recovery: {has_pitr}");

    let mut case = Case::healthy(start, has_pitr, random);
    // The seeds of the default run play their incidents to the end.
    let may_close = seed >= DEFAULT_CASES;
    case.begin_incident();
    if case.play_incident(may_close) == Ending::Over && start == Start::TwoOutages {
        println!("  second outage");
        case.begin_incident();
        case.play_incident(may_close);
    }
}

impl Case {
    fn play_incident(&mut self, may_close: bool) -> Ending {
        for &disturbance in self.start.first_disturbances() {
            self.play_round(disturbance);
        }
        for _ in 0..=self.random.below(DISTURBED_ROUNDS) {
            let disturbance = Disturbance::pick(&mut self.random, may_close);
            self.play_round(disturbance);
        }

        let return_round = self.random.below(4) + 1;
        for round in 0..MAX_CALM_ROUNDS {
            if round >= return_round && self.route.is_empty() {
                self.fixture.set_original_down(false);
            }
            let report = self.play_round(Disturbance::None);

            match report.state() {
                "idle" => {
                    self.assert_incident_is_over();
                    return Ending::Over;
                }
                "needs-person" if self.has_closed && report.reasons().contains(&"declined") => {
                    assert!(!report.hints().is_empty());
                    return Ending::Decision;
                }
                _ => {}
            }
        }
        let report = self.fixture.world_mut().advance();
        panic!("the incident does not end: {:#}", report.0);
    }
}
