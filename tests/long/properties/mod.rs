//! The laws of docs/architecture.md over generated repositories, over runs that die at any instant, and over incidents that follow
//! each other. Runs the built program and judges what it committed by builds of its own. Needs a program that builds.
//!
//! More of the same, with the built program of a release for speed:
//! `LEEWARD_LAWS_CASES=200 cargo test --release --test long laws::generated -- --nocapture` (cases a test, default 12),
//! `LEEWARD_LAWS_SEED=17` (that case alone), `LEEWARD_LAWS_STATES=48` for `laws::states`, `LEEWARD_LAWS_KILLS=200 cargo test --release --test long laws::kill -- --nocapture`.

#![expect(clippy::print_stdout, reason = "a test names the seed it is at, what it counted")]

mod builds;
mod case;
mod cluster;
mod dice;
mod generated;
mod judge;
mod kill;
mod late;
mod plain;
mod played;
mod proposal;
mod shared;
mod spelling;
mod stages;
mod states;
mod verdict;

/// Returns the number in an environment variable.
fn number(name: &str) -> Option<u64> {
    let text = crate::support::repo::variable(name)?.into_string().unwrap();
    Some(text.parse().unwrap_or_else(|_| panic!("{name}={text} is not a number")))
}
