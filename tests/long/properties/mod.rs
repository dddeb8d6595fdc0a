//! Tests the properties in docs/internals/architecture.md with generated repositories, killed
//! processes and consecutive incidents.
//!
//! The tests run the leeward binary and check its commits with the real kustomize.
//!
//! | Variable | Effect |
//! | --- | --- |
//! | `LEEWARD_LAWS_CASES` | repositories per test in `deployers`, `generated`, `helm`, `plain` and `shared_roots`; `owners` has eight times as many |
//! | `LEEWARD_LAWS_KILLS` | killed runs in `kill` |
//! | `LEEWARD_LAWS_STATES` | recoveries in `states` |
//! | `LEEWARD_FIRST_SEED` | the number to add to every seed |
//! | `LEEWARD_LAWS_SEED` | run only this seed, to reproduce a failure |
//!
//! Example:
//! `LEEWARD_LAWS_CASES=200 cargo test --release --test long properties::generated -- --nocapture`.

mod case;
mod cluster;
mod deployers;
mod expected_build;
mod generated;
mod helm;
mod kill;
mod owners;
mod plain;
mod proposal;
mod root_patches;
mod shared_roots;
mod simulation;
mod stages;
mod states;
mod verdict;
mod yaml_style;

use std::ops::Range;
use std::panic::{AssertUnwindSafe, catch_unwind};

use crate::support::random::first_seed;
use crate::support::repo::{Run, TestRepo, env_number};

/// Returns the number of repositories that each test generates.
fn case_count() -> u64 {
    env_number("LEEWARD_LAWS_CASES").unwrap_or(4)
}

/// Runs `test` with each seed, or only with `LEEWARD_LAWS_SEED`, and returns the number of runs.
///
/// A failure does not stop the loop, so that a long run reports all failing seeds.
fn for_each_seed(seeds: Range<u64>, mut test: impl FnMut(u64)) -> u64 {
    let seeds = match env_number("LEEWARD_LAWS_SEED") {
        Some(seed) => seed..seed + 1,
        None => first_seed() + seeds.start..first_seed() + seeds.end,
    };
    let mut failed_seeds = Vec::new();
    for seed in seeds.clone() {
        println!("LEEWARD_LAWS_SEED={seed}");
        if catch_unwind(AssertUnwindSafe(|| test(seed))).is_err() {
            failed_seeds.push(seed);
        }
    }

    assert!(
        failed_seeds.is_empty(),
        "LEEWARD_LAWS_SEED={failed_seeds:?} failed"
    );
    seeds.end - seeds.start
}

/// Runs a `leeward ...` line from a hint in a shell.
fn run_hint(repo: &TestRepo, hint: &str) -> Run {
    Run::from_command(&mut repo.shell_command(hint))
}
