//! Checks that the `console` blocks of each page show what their commands print.
//!
//! `LEEWARD_UPDATE=1 cargo test --test long project::` regenerates the output in the pages.

use std::path::Path;

use super::scenario::Scenario;
use super::transcript::{Terminal, replay};
use super::{pages, project_path, read};
use crate::support::repo::{Run, TestRepo, env_var};

const HELM_GUIDE: &str = "docs/guides/helm-release.md";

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

fn has_session(page: &Path) -> bool {
    read(page).contains("```console\n")
}

#[test]
fn the_reference_shows_the_real_output() {
    let mut pages = pages();
    pages.retain(|page| has_session(page) && !page.starts_with(project_path("docs/guides")));
    assert!(!pages.is_empty());

    for page in pages {
        assert_current(&page, example_repository());
    }
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn the_guides_show_the_real_output() {
    let mut guides = pages();
    guides.retain(|page| has_session(page) && page.starts_with(project_path("docs/guides")));
    guides.retain(|page| !page.ends_with(HELM_GUIDE));
    assert!(!guides.is_empty());

    // With a thread for each guide, one run reports all failures.
    std::thread::scope(|scope| {
        for guide in &guides {
            scope.spawn(move || assert_current(guide, Scenario::start()));
        }
    });
}

#[test_with::executable(kustomize || kubectl)]
#[test_with::executable(helm)]
#[test]
fn the_helm_guide_shows_the_real_output() {
    assert_current(&project_path(HELM_GUIDE), Scenario::start());
}
