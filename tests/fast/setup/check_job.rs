//! Tests how the script of `rbac` ends after each result of the check Job. The tests in
//! `tests/real/node` run that Job.

use crate::support::repo::TestRepo;
use crate::support::setup::{add_origin, init, run_script};
use crate::support::two_sites::{CONTEXTS, files};

const PASSED: &str = "the check has passed";

fn repo_with_cronjob() -> TestRepo {
    let repo = TestRepo::with_files(files(&format!("{CONTEXTS}forge: gitea\n")));
    add_origin(&repo, "https://git.example.test/shop/gitops.git");
    init(&repo, &["--offline", "--cronjob"]);
    repo.commit("Set up leeward");
    repo.git(&["update-ref", "refs/remotes/origin/main", "main"]);
    repo
}

fn print_script(repo: &TestRepo) -> String {
    repo.leeward(&["rbac", "--script"]).success().stdout
}

#[test]
fn only_a_job_that_succeeds_counts_as_passed() {
    let repo = repo_with_cronjob();
    let passed = run_script(&repo, &[]).success();
    assert_eq!(passed.stdout.matches(PASSED).count(), 2, "{passed:?}");

    for (state, message) in [
        ("exit-4", "exit code 4"),
        ("exit-128", "cannot clone"),
        ("InvalidImageName", "node cannot pull"),
        ("OOMKilled", "out of memory"),
        ("StartError", "its state is StartError"),
        ("Unschedulable", "no node accepts"),
        ("Running", "has no result"),
    ] {
        let wait = ("LEEWARD_CHECK_SECONDS", "1");
        let run = run_script(&repo, &[wait, ("CHECK_STATE", state)]);

        assert_eq!(run.code, 1, "{run:?}");
        // A failure on one site does not hide the result of the other.
        assert_eq!(run.stderr.matches(message).count(), 2, "{run:?}");
        assert!(!run.stdout.contains(PASSED), "{run:?}");
    }
}

#[test]
fn the_script_says_that_it_has_skipped_the_check() {
    let repo = repo_with_cronjob();

    let invalid = run_script(&repo, &[("LEEWARD_CHECK_SECONDS", "5m")]);
    assert_eq!(invalid.code, 1, "{invalid:?}");
    assert!(!invalid.stdout.contains("applied"), "{invalid:?}");

    let skipped = run_script(&repo, &[("LEEWARD_CHECK_SECONDS", "0")]).success();
    assert!(skipped.stderr.contains("no check was run"), "{skipped:?}");
    assert!(!repo.read("../arguments").contains("create job"));
}

#[test]
fn the_job_gets_only_an_unmerged_config_and_reads_secrets_only_if_that_allows_it() {
    let repo = repo_with_cronjob();
    assert!(!print_script(&repo).contains("LEEWARD_CONFIG"));

    repo.append("leeward.yaml", "# it's $(touch injected) %s\n");
    let script = print_script(&repo);
    assert!(script.contains("LEEWARD_CONFIG") && !script.contains("LEEWARD_READ_SECRETS"));
    run_script(&repo, &[]).success();
    assert!(!repo.path().join("injected").exists());

    repo.append("leeward.yaml", "readSecrets: true\n");
    assert!(print_script(&repo).contains("LEEWARD_READ_SECRETS"));
}
