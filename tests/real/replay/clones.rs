//! Replays the newest commits of the clones that `LEEWARD_REPLAY_CLONES` names.

use std::path::PathBuf;

use super::score::Verdict;
use super::summary::print_totals;
use super::{OWN_PROGRAM, Replay, commits};
use crate::testbed::Testbed;

const DEFAULT_COMMITS: usize = 20;

pub(crate) fn previews_miss_and_invent_nothing(testbed: &Testbed) {
    let program = variable("LEEWARD_REPLAY_PROGRAM");
    let count = variable("LEEWARD_REPLAY_COMMITS").map_or(DEFAULT_COMMITS, |count| {
        count.parse().expect("LEEWARD_REPLAY_COMMITS is a number")
    });
    let replay = Replay {
        testbed,
        program: program.as_deref().unwrap_or(OWN_PROGRAM),
        cache_folder: &cache_folder(),
    };

    let mut all = Vec::new();
    for clone in paths() {
        let name = clone.display().to_string();
        let clone = std::fs::canonicalize(clone).unwrap_or_else(|error| panic!("{name}: {error}"));
        let commits = commits::newest(&clone, count);
        assert!(!commits.is_empty(), "no commit of {name} touches YAML");

        println!("\n{name}");
        let outcomes = replay.run(&clone, &commits);
        print_totals(&name, &outcomes);
        all.extend(outcomes);
    }
    println!();
    print_totals("total", &all);

    all.retain(|outcome| matches!(outcome.verdict, Verdict::SilentMiss | Verdict::FalseChange));
    assert!(all.is_empty(), "{} previews are wrong", all.len());
}

/// Returns the paths in `LEEWARD_REPLAY_CLONES`.
pub(crate) fn paths() -> Vec<PathBuf> {
    let list = variable("LEEWARD_REPLAY_CLONES").unwrap_or_default();
    let paths = list.split(':').filter(|path| !path.is_empty());
    paths.map(PathBuf::from).collect()
}

/// Returns a folder beside the programs that `tools/install.sh` installs.
fn cache_folder() -> PathBuf {
    let caches = variable("XDG_CACHE_HOME")
        .or_else(|| variable("HOME").map(|home| format!("{home}/.cache")))
        .expect("HOME is set");
    PathBuf::from(caches).join("leeward-testbed/replay")
}

#[expect(
    clippy::disallowed_methods,
    reason = "the caller configures the run through the environment"
)]
fn variable(name: &str) -> Option<String> {
    std::env::var(name).ok().filter(|value| !value.is_empty())
}
