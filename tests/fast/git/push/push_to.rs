//! Tests `--push-to`, which fast-forwards a branch such as `main` directly instead of pushing a
//! proposal branch.

use leeward_adapters::git::{
    CommitRequest, Publication, PushDestination, PushOutcome, Repository, Signing,
};
use leeward_core::failure::FailureKind;

use crate::support::colleague::commit_and_push;
use crate::support::git_adapter::fixture::{
    BRANCH, INCIDENT, MESSAGE, OVERLAY, TestRepoExt as _, assert_fails, changes_with_overlay, now,
};
use crate::support::git_adapter::push_setup::{
    GIT_TIMEOUT, PushSetup, assert_push, assert_push_with_attempts, candidate_without_inputs,
};
use crate::support::git_http::is_push_handshake;

/// Commits the sample change on top of `base` and pushes it to the remote's `branch`.
///
/// The result would be `None` only if the callback offered no commit.
fn publish_to(repo: &Repository, branch: &str, base: &str) -> anyhow::Result<Option<Publication>> {
    let remote = repo.open_remote(None, GIT_TIMEOUT)?;
    remote.publish(
        &PushDestination {
            branch,
            base: None,
            max_attempts: 3,
        },
        |_| {
            let base = repo.base(Some(base))?.commit;
            let request = CommitRequest {
                base: &base,
                branch: BRANCH,
                changes: &changes_with_overlay("one\n"),
                incident: INCIDENT,
            };
            let prepared = repo.prepare_on_base(&request)?;

            Ok(Some(candidate_without_inputs(repo.commit(
                prepared,
                MESSAGE,
                now(),
                Signing::Never,
            )?)))
        },
    )
}

#[test]
fn pushes_to_the_base_and_a_rerun_changes_nothing() {
    let setup = PushSetup::with_file_remote();
    let before = setup.origin.rev_parse("main");
    setup.local.git(&["checkout", "-q", "--detach"]);

    let publication = publish_to(&setup.local.open(), "main", "origin/main")
        .unwrap()
        .unwrap();
    assert_push(&publication, &PushOutcome::Pushed);
    assert_eq!(setup.origin.rev_parse("main"), publication.commit.id);
    assert_eq!(setup.origin.parents("main"), [before.as_str()]);
    assert!(!setup.is_published(), "the proposal branch is not pushed");
    assert_eq!(
        setup.local.rev_parse("main"),
        before,
        "the local `main` does not move"
    );

    let again = publish_to(&setup.local.open(), "main", "origin/main")
        .unwrap()
        .unwrap();
    assert_push(&again, &PushOutcome::AlreadyThere);
    assert_eq!(again.commit.id, publication.commit.id);
}

#[test]
fn retries_on_top_of_a_concurrent_push() {
    let setup = PushSetup::with_http_remote();
    let colleague = setup.colleague_handle();
    setup.server().once_before(is_push_handshake, move || {
        commit_and_push(&colleague, "main", "docs/README.md", "meanwhile\n");
    });

    let publication = publish_to(&setup.local.open(), "main", "origin/main")
        .unwrap()
        .unwrap();
    assert_push_with_attempts(&publication, &PushOutcome::Pushed, 2);
    assert_eq!(setup.origin.show("main", "docs/README.md"), "meanwhile\n");
    assert_eq!(setup.origin.show("main", OVERLAY), "one\n");
    // The first commit, the colleague's, and leeward's.
    assert_eq!(setup.origin.git(&["rev-list", "--count", "main"]), "3");
}

#[test]
fn refuses_a_branch_that_the_proposal_does_not_start_from() {
    let setup = PushSetup::with_file_remote();
    setup
        .colleague
        .git(&["push", "-q", "origin", "main:refs/heads/staging"]);
    let manual_commit = setup.push_as_colleague("staging", "docs/README.md", "staging\n");

    let result = publish_to(&setup.local.open(), "staging", "origin/main");
    assert_fails(
        result,
        FailureKind::Refused,
        Some("--base origin/staging"),
        &["does not include"],
    );
    assert_eq!(setup.origin.rev_parse("staging"), manual_commit);
}

#[test]
fn keeps_a_local_branch_with_manual_commits() {
    let setup = PushSetup::with_file_remote();
    setup.local.git(&["switch", "-q", "-c", BRANCH]);
    setup.local.write("docs/README.md", "mine\n");
    let local_commit = setup.local.commit("mine");
    setup.local.git(&["switch", "-q", "main"]);
    let hint = format!("git branch -m {BRANCH} kept-leeward-minio-a-protect");

    let result = publish_to(&setup.local.open(), "main", "origin/main");
    assert_fails(
        result,
        FailureKind::Refused,
        Some(&hint),
        &["has commits that are not from leeward"],
    );
    assert_eq!(setup.local.rev_parse(BRANCH), local_commit);
}

#[test]
fn pushes_to_the_base_through_a_separate_push_url() {
    let setup = PushSetup::with_file_remote();
    let url = format!("file://{}", setup.origin.path().display());
    setup
        .local
        .git(&["remote", "set-url", "--push", "origin", &url]);

    let publication = publish_to(&setup.local.open(), "main", "origin/main")
        .unwrap()
        .unwrap();
    assert_push(&publication, &PushOutcome::Pushed);

    let moved = setup.push_as_colleague("main", "docs/README.md", "meanwhile\n");
    let again = publish_to(&setup.local.open(), "main", "origin/main")
        .unwrap()
        .unwrap();
    assert_push(&again, &PushOutcome::AlreadyThere);
    assert_eq!(setup.origin.rev_parse("main"), moved);
    assert_eq!(again.commit.id, moved);
}

#[test]
fn refuses_invalid_branch_names() {
    let setup = PushSetup::with_file_remote();
    for name in ["main:refs/heads/other", "+main", "--all", "a b", "", "x..y"] {
        let result = publish_to(&setup.local.open(), name, "origin/main");
        assert_fails(
            result,
            FailureKind::Refused,
            Some("--push-to BRANCH"),
            &["is not a valid branch name"],
        );
    }
}
