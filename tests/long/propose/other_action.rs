//! Flags that describe another action than that of the incident, or than `--action`.

use crate::support::exit_code::{REFUSED, USAGE};
use crate::support::repo::{Run, TestRepo};
use crate::support::suggestions::parse_leeward_args;

const BRANCH: &str = "leeward/outage/protect";
const ROTATION: &str = "--action rotate --credentials-secret keys-2";
const BUFFER: &str = "--action buffer --size 100Gi";
const NEW_STORAGE: &str = "--to minio-c --endpoint https://minio.c.example --bucket pxc-dr \
                           --region us-east-1 --credentials-secret minio-c";

fn propose_with_env(repo: &TestRepo, flags: &str, variables: &[(&str, &str)]) -> Run {
    let line =
        format!("propose --cluster pxc-a/cluster1 --storage minio-a --incident outage {flags}");
    repo.leeward_with_env(&line.split_whitespace().collect::<Vec<_>>(), variables)
}

fn propose(repo: &TestRepo, flags: &str) -> Run {
    propose_with_env(repo, flags, &[])
}

fn repo_with_proposal(flags: &str) -> TestRepo {
    let repo = TestRepo::gitops();
    propose(&repo, flags).success();
    repo
}

/// Asserts that `flags` change no branch, and returns the output of the suggested command.
#[track_caller]
fn follow_refusal(repo: &TestRepo, flags: &str, code: i32) -> String {
    let branches = repo.git(&["for-each-ref"]);
    let run = propose(repo, flags);
    assert_eq!(run.code, code, "{run:?}");
    assert_eq!(repo.git(&["for-each-ref"]), branches);

    let (_, hint) = run.stderr.split_once("hint: ").unwrap();
    let args = parse_leeward_args(hint).unwrap();
    let args: Vec<&str> = args.iter().map(String::as_str).collect();
    repo.leeward(&args).success().stdout
}

#[test]
fn a_failover_does_not_continue_a_proposal_of_another_action() {
    for action in [ROTATION, BUFFER, "--action repair --region eu-2"] {
        let plan = follow_refusal(&repo_with_proposal(action), NEW_STORAGE, REFUSED);

        assert!(
            plan.starts_with("Fail over") && plan.contains("minio-c"),
            "{plan}"
        );
    }
}

#[test]
fn a_failover_does_not_continue_a_merged_rotation() {
    let repo = repo_with_proposal(ROTATION);
    repo.fast_forward(BRANCH);

    for flags in [NEW_STORAGE, "--to minio-b"] {
        let plan = follow_refusal(&repo, flags, REFUSED);

        assert!(plan.starts_with("Fail over"), "{plan}");
    }
}

#[test]
fn a_buffer_does_not_continue_a_failover() {
    let repo = repo_with_proposal("--to minio-b");
    assert!(follow_refusal(&repo, "--size 100Gi", REFUSED).starts_with("Divert"));
    assert!(follow_refusal(&repo, "--to nas", USAGE).starts_with("Divert"));
}

#[test]
fn a_named_action_does_not_ignore_a_new_storage() {
    let repo = TestRepo::gitops();

    for action in ["rotate", "buffer"] {
        let run = propose(&repo, &format!("--action {action} {NEW_STORAGE}"));

        assert_eq!(run.code, REFUSED, "{run:?}");
        assert!(
            run.error_text().ends_with("hint: leave out --action\n"),
            "{run:?}"
        );
    }
}

#[test]
fn a_rotation_ignores_the_variables_of_a_failover() {
    let variables = [
        ("LEEWARD_TO", "minio-c"),
        ("LEEWARD_ENDPOINT", "https://minio.c.example"),
        ("LEEWARD_BUCKET", "pxc-dr"),
    ];
    let repo = TestRepo::gitops();

    let first = propose_with_env(&repo, ROTATION, &variables).success();
    let second = propose_with_env(&repo, "--credentials-secret keys-3", &variables[..1]).success();

    assert!(first.stdout.contains("keys-2"), "{first:?}");
    assert!(second.stdout.contains("keys-3"), "{second:?}");
}
