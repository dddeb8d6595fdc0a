//! Runs each `$` line in a `console` block, which must print the output that the page shows.
//!
//! `LEEWARD_UPDATE=1 cargo test --test fast project::` regenerates the output in the pages.

use super::{pages, project_path, read};
use crate::support::repo::{TestRepo, env_var};

/// Runs a command line in a shell, and returns stdout and stderr as a terminal would show them.
fn run_shell(repo: &TestRepo, line: &str) -> String {
    let mut shell = repo.shell_command(&format!("{{ {line}; }} 2>&1"));
    String::from_utf8(shell.output().unwrap().stdout).unwrap()
}

/// Returns `page` with fresh output in each `console` block. All its commands run in one new
/// repository.
fn replay_sessions(page: &str) -> String {
    let repo = TestRepo::gitops();
    // The commands read two files next to the repository: a dump of the live objects and a backup
    // log.
    for (from, to) in [
        ("overlays/live/prod-a.yaml", "live-prod-a.yaml"),
        (
            "tests/fixtures/logs/seen/EndpointUnreachable/aws-refused-1.19.txt",
            "backup.log",
        ),
    ] {
        std::fs::copy(project_path(from), repo.temp_dir().join(to)).unwrap();
    }

    let mut parts = page.split("```console\n");
    let mut out = parts.next().unwrap().to_owned();
    for part in parts {
        let (session, rest) = part.split_once("```").unwrap();
        out += "```console\n";
        for line in session.lines().filter_map(|line| line.strip_prefix("$ ")) {
            out.extend(["$ ", line, "\n", &run_shell(&repo, line)]);
        }
        out.extend(["```", rest]);
    }

    out
}

#[test]
fn console_blocks_show_the_real_output() {
    let with_sessions: Vec<_> = pages()
        .into_iter()
        .filter(|page| read(page).contains("```console\n"))
        .collect();
    assert!(!with_sessions.is_empty());

    for page in with_sessions {
        let replayed = replay_sessions(&read(&page));
        // Other tests read the pages concurrently, so do not rewrite an unchanged one.
        if env_var("LEEWARD_UPDATE").is_some() && replayed != read(&page) {
            std::fs::write(&page, &replayed).unwrap();
        }

        let documented = read(&page);
        let path = page.display();
        let first_difference = documented
            .lines()
            .zip(replayed.lines())
            .find(|(documented, actual)| documented != actual);

        assert_eq!(
            first_difference, None,
            "{path} (documented, actual): update it with LEEWARD_UPDATE=1"
        );
        assert_eq!(
            documented.lines().count(),
            replayed.lines().count(),
            "{path}: write the sessions with LEEWARD_UPDATE=1"
        );
    }
}
