//! Checks that the `console` blocks of each page show what their commands print.
//!
//! `LEEWARD_UPDATE=1 cargo test --test long project::` regenerates the output in the pages.
//! `LEEWARD_PAGE=reference/keys.md` limits these tests to one page.

use std::path::{Path, PathBuf};

use super::scenario::Scenario;
use super::transcript::{Terminal, replay};
use super::{pages, project_path, read};
use crate::support::repo::{Run, TestRepo, env_var};

impl Terminal for TestRepo {
    fn run(&mut self, script: &str) -> String {
        Run::from_command(&mut self.shell_command(&format!("exec 2>&1\n{script}"))).stdout
    }
}

/// Returns the example repository. Beside it are a dump of its live objects and a backup log.
fn example_repository() -> TestRepo {
    let repo = TestRepo::gitops();
    for (from, to) in [
        ("overlays/live/prod-a.yaml", "live-prod-a.yaml"),
        (
            "tests/fixtures/logs/seen/EndpointUnreachable/aws-refused-1.19.txt",
            "backup.log",
        ),
    ] {
        std::fs::copy(project_path(from), repo.temp_dir().join(to)).unwrap();
    }
    repo
}

fn assert_current(page: &Path, mut terminal: impl Terminal) {
    let documented = read(page);
    let replayed = replay(&documented, &mut terminal);
    // Other tests read the pages concurrently, so do not rewrite an unchanged one.
    if replayed == documented {
        return;
    }

    let first_difference = documented
        .lines()
        .zip(replayed.lines())
        .find(|(documented, actual)| documented != actual);
    assert!(
        env_var("LEEWARD_UPDATE").is_some(),
        "{}: update it with LEEWARD_UPDATE=1 (documented, actual): {first_difference:#?}",
        page.display()
    );
    std::fs::write(page, replayed).unwrap();
}

/// Returns the pages that have a `console` block and are selected by `LEEWARD_PAGE`.
fn pages_with_sessions() -> Vec<PathBuf> {
    let selected = env_var("LEEWARD_PAGE");

    let mut pages = pages();
    pages.retain(|page| read(page).contains("```console\n"));
    pages.retain(|page| selected.as_ref().is_none_or(|name| page.ends_with(name)));
    assert!(!pages.is_empty(), "no selected page has a `console` block");
    pages
}

fn is_in_manual(page: &Path) -> bool {
    page.starts_with(project_path("docs"))
}

#[test]
fn the_readmes_show_the_real_output() {
    for page in pages_with_sessions() {
        if !is_in_manual(&page) {
            assert_current(&page, example_repository());
        }
    }
}

#[test_with::executable(kustomize || kubectl)]
#[test_with::executable(helm)]
#[test]
fn the_manual_shows_the_real_output() {
    let mut pages = pages_with_sessions();
    pages.retain(|page| is_in_manual(page));

    // With a thread for each page, one run reports all failures.
    std::thread::scope(|scope| {
        for page in &pages {
            scope.spawn(move || assert_current(page, Scenario::start()));
        }
    });
}
