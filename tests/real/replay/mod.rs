//! Replays Git history through `preview --git-only`, and scores each commit against what Flux and
//! Argo CD would deploy.
//!
//! [`clones`] replays real repositories, and [`generated`] a short history of its own.
//! `docs/internals/testing.md` describes the verdicts and the limits of the [`truth`].

pub(crate) mod clones;
mod commits;
mod fields;
pub(crate) mod generated;
mod history;
mod object;
mod preview;
mod score;
mod summary;
mod timed;
mod truth;

use std::path::Path;

use self::commits::Commit;
use self::preview::Preview;
use self::score::Judge;
use self::summary::{Outcome, print_commit};
use self::truth::Truth;
use crate::testbed::Testbed;

const OWN_PROGRAM: &str = env!("CARGO_BIN_EXE_leeward");

struct Replay<'a> {
    testbed: &'a Testbed,
    /// The build of leeward to judge.
    program: &'a str,
    cache_folder: &'a Path,
}

impl Replay<'_> {
    /// Scores and prints each commit.
    fn run(&self, clone: &Path, commits: &[Commit]) -> Vec<Outcome> {
        let truth = Truth::new(self.testbed, clone, self.cache_folder);
        let mut outcomes = Vec::new();

        for commit in commits {
            let expectation = truth.expectation(commit);
            let preview = Preview::run(self.testbed, self.program, clone, commit);
            let judge = Judge {
                truth: &truth,
                commit,
                expectation: &expectation,
                preview: &preview,
            };
            let remarks = judge.remarks();

            let outcome = Outcome::new(&expectation, &preview, &remarks);
            print_commit(commit, &preview, &outcome, remarks);
            outcomes.push(outcome);
        }
        outcomes
    }
}
