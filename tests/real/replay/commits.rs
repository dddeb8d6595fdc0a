//! Chooses the commits of a clone to replay.

use std::path::Path;

use regex::Regex;

use crate::support::git;

/// The length of history to search, in commits for each one that is wanted.
const SEARCH_FACTOR: usize = 100;

pub(super) struct Commit {
    pub(super) id: String,
    /// The first parent.
    pub(super) parent: String,
    pub(super) subject: String,
}

/// Returns the newest commits on the first-parent line that touch YAML. At most half of `count`
/// are by bots, whose updates of versions would otherwise fill the sample.
pub(super) fn newest(clone: &Path, count: usize) -> Vec<Commit> {
    let bot = Regex::new(r"(?i)bot\b|renovate|automation|github-actions").unwrap();
    let limit = format!("--max-count={}", count * SEARCH_FACTOR);
    let log = git::run(
        clone,
        &[
            "log",
            "--first-parent",
            "--min-parents=1",
            "--format=%H%x00%P%x00%an%x00%s",
            &limit,
            "--",
            "*.yaml",
            "*.yml",
        ],
    );

    let mut commits = Vec::new();
    let mut bot_commits = 0;
    for line in log.lines() {
        let [id, parents, author, subject] = line.splitn(4, '\0').collect::<Vec<_>>()[..] else {
            panic!("`git log` printed {line:?}");
        };
        if bot.is_match(author) {
            bot_commits += 1;
            if bot_commits > count.div_ceil(2) {
                continue;
            }
        }

        commits.push(Commit {
            id: id.to_owned(),
            parent: parents.split(' ').next().unwrap().to_owned(),
            subject: subject.to_owned(),
        });
    }

    commits.truncate(count);
    commits
}
