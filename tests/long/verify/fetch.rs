//! `verify --fetch` fetches the base branch, so that it sees a merge that happened on the remote.

use std::time::{Duration, Instant};

use crate::support::exit_code::{EXTERNAL, FOUND};
use crate::support::http::{Response, Server};
use crate::support::merged_incident::{IncidentFixture, KUSTOMIZATION_PATH, PROTECT_BRANCH};

#[test]
fn a_merge_on_the_remote_is_fetched_and_waited_for() {
    let fixture = IncidentFixture::proposed();
    let remote = fixture.repo.temp_dir().join("remote.git");
    let remote = remote.to_str().unwrap();
    fixture
        .repo
        .git(&["init", "-q", "--bare", "-b", "main", remote]);
    fixture.repo.git(&["remote", "add", "origin", remote]);
    fixture
        .repo
        .git(&["push", "-q", "origin", "main", PROTECT_BRANCH]);
    fixture.repo.git(&["fetch", "-q", "origin"]);
    let before_merge = fixture.verify(&["--fetch", "--wait-timeout", "0"]);

    assert_eq!(before_merge.code, FOUND, "{before_merge:?}");
    assert!(
        before_merge
            .stdout
            .contains(" is not in origin/main, as of"),
        "{}",
        before_merge.stdout
    );

    // A colleague merges the proposal in another clone and pushes it.
    let other = fixture.repo.temp_dir().join("other");
    let other = other.to_str().unwrap();
    fixture.repo.git(&["clone", "-q", remote, other]);
    fixture.repo.git(&[
        "-C",
        other,
        "merge",
        "-q",
        "--no-ff",
        "-m",
        "merge",
        &format!("origin/{PROTECT_BRANCH}"),
    ]);

    let merge = fixture.repo.git(&["-C", other, "rev-parse", "HEAD"]);
    fixture
        .repo
        .git(&["-C", other, "push", "-q", "origin", "HEAD:main"]);

    let without_fetch = fixture.verify(&["--wait-timeout", "0"]);
    assert_eq!(without_fetch.code, FOUND, "{without_fetch:?}");

    let run = fixture.verify_once(&["--fetch"]);
    let report = run.json();
    // The first check, `merged`, passes now. `verify` therefore goes on to read the Flux objects.
    assert_eq!(
        (
            report["checks"][0]["outcome"].as_str(),
            report["commit"].as_str()
        ),
        (Some("passed"), Some(merge.as_str()))
    );
    assert!(fixture.api.received(KUSTOMIZATION_PATH));
}

#[test]
fn an_unreachable_remote_adds_a_note() {
    let fixture = IncidentFixture::applied();
    let remote = fixture.repo.temp_dir().join("remote.git");
    fixture.repo.git(&[
        "init",
        "-q",
        "--bare",
        "-b",
        "main",
        remote.to_str().unwrap(),
    ]);

    fixture
        .repo
        .git(&["remote", "add", "origin", remote.to_str().unwrap()]);
    fixture.repo.git(&["push", "-q", "origin", "main"]);
    fixture.repo.git(&["fetch", "-q", "origin"]);
    std::fs::remove_dir_all(&remote).unwrap();
    let run = fixture.verify(&["--fetch", "--base", "main", "--wait-timeout", "0"]);
    let note = "note: remote `origin` did not answer: using `origin/main` as of the last fetch\n";

    // The exit code is unrelated to the remote: without a backup, some checks are inconclusive.
    assert_eq!(
        (run.code, run.stderr.as_str()),
        (EXTERNAL, note),
        "{}",
        run.stdout
    );
}

#[test]
fn a_hanging_fetch_is_cut_short() {
    let fixture = IncidentFixture::applied();
    let hanging_remote = Server::always(Response::Stall);
    let address = format!("git://127.0.0.1:{}/gitops", hanging_remote.port);
    fixture.repo.git(&["remote", "add", "origin", &address]);
    fixture
        .repo
        .git(&["update-ref", "refs/remotes/origin/main", "main"]);
    let started = Instant::now();
    let run = fixture.verify(&["--fetch", "--base", "main", "--wait-timeout", "1"]);
    let note = "note: remote `origin` did not answer: using `origin/main` as of the last fetch\n";

    assert_eq!(
        (run.code, run.stderr.as_str()),
        (EXTERNAL, note),
        "{}",
        run.stdout
    );

    // With this timeout a fetch gets at most ten seconds. Without the limit, each fetch would take
    // a minute.
    assert!(
        started.elapsed() < Duration::from_secs(40),
        "{:?}",
        started.elapsed()
    );
}
