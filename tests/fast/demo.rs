//! Tests `leeward demo`.

use crate::support::exit_code::{EXTERNAL, REFUSED};
use crate::support::http::{Response, Server};
use crate::support::repo::TestRepo;

/// With this clock, the incident has the same name as in the rest of the manual.
const CLOCK: (&str, &str) = ("LEEWARD_NOW", "2026-11-24T10:00:00Z");

#[test]
fn the_summary_is_short_and_does_not_depend_on_the_users_environment() {
    let repo = TestRepo::empty();
    let users_server = Server::start(|_| Response::new(500, ""));
    let url = users_server.url();
    let git_config = repo.temp_dir().join("users-gitconfig");
    std::fs::write(
        &git_config,
        "[protocol]\nallow = never\n[color]\nui = always\n",
    )
    .unwrap();
    let environment = [
        CLOCK,
        ("GIT_CONFIG_GLOBAL", git_config.to_str().unwrap()),
        ("GIT_DIR", "missing"),
        ("GITHUB_API_URL", &url),
        ("GITHUB_SERVER_URL", &url),
        ("HTTP_PROXY", &url),
        ("KUBECONFIG", "missing"),
        ("LEEWARD_CONTEXT", "prod"),
        ("LEEWARD_DRY_RUN", "true"),
    ];

    let run = repo
        .leeward_with_env(&["demo", "--dir", "../the demo"], &environment)
        .success();

    assert!(run.stdout.lines().count() <= 70, "{run:?}");
    assert!(users_server.requests().is_empty());
    insta::assert_snapshot!(run.stdout);
}

#[test]
fn a_folder_with_files_is_refused() {
    let repo = TestRepo::gitops();

    let run = repo.leeward(&["demo", "--dir", "."]);

    assert_eq!(run.code, REFUSED, "{run:?}");
    assert_eq!(repo.git(&["status", "--short"]), "");
}

#[test]
fn without_git_no_folder_is_created() {
    let repo = TestRepo::empty();

    let run = repo.leeward_with_env(&["demo", "--dir", "demo"], &[("PATH", "/missing")]);

    assert_eq!(run.code, EXTERNAL, "{run:?}");
    assert!(run.stderr.contains("the demo needs git"), "{run:?}");
    assert!(!repo.path().join("demo").exists());
}
