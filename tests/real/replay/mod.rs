//! Replays Git history through `preview --git-only`, and scores each commit against what Flux and
//! Argo CD would deploy.
//!
//! [`clones`] replays real repositories, and [`generated`] a short history of its own.
//!
//! # Verdicts
//!
//! Each commit gets a line with the first of these verdicts that applies, and the CPU seconds of
//! leeward and of the changed owners' builds on both sides. The lines that start with `==` have the
//! totals.
//!
//! - *silent miss*: A changed object, field or `$values` file is neither shown nor covered by a
//!   warning, or leeward crashes.
//! - *false change*: A shown object or field does not change, or has another value or action.
//! - *not known*: leeward refuses, or covers all that it omits. A warning covers a change if it is
//!   on the object or its root, or names the folder, the owner or a changed input. The exit code
//!   must not be 0.
//! - *not scored*: A changed owner needs a chart, a remote base or Jsonnet, or does not build. The
//!   totals say how many of these exit with 0.
//! - *right*: The report has exactly the changed objects and fields. Sites with the same difference
//!   may share an entry.
//!
//! # The judge
//!
//! The judge, [`truth`], uses none of leeward's code. It starts at Flux's bootstrap folders, and
//! then at the owners that no other owner deploys. From there it follows the built objects, with
//! `flux build kustomization --dry-run`, kustomize and the real `ApplicationSet` controller. It
//! keeps its results in `~/.cache/leeward-testbed/replay`, by commit and by the inputs of each
//! build. The times of the builds come from that cache too.
//!
//! A report may show or omit these changes:
//!
//! - those of files that no owner deploys, if their plain build or their own objects do change
//! - those of an owner that follows another branch, or that a deployed kustomization around it does
//!   not list
//! - generated Applications, objects that move between owners unchanged, and objects that outlive
//!   their deleted owner
//!
//! The judge has these limits:
//!
//! - It compares no fields of Secrets or values files. A variable whose value is not in Git matches
//!   any text.
//! - It reads the settings of owners itself: sources, `substituteFrom`, the copies of an
//!   `ArtifactGenerator` and `source.kustomize`. It infers which folder an OCI artifact holds, and
//!   assumes that an Argo CD plugin runs kustomize.
//! - If Git declares no cluster that an `ApplicationSet` selects, the judge registers one
//!   cluster with the labels that the selector requires.
//! - It does not follow owners that a chart or a `ResourceSet` generates. It ignores
//!   `.sourceignore`, and a source's `ignore` and `include`.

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
