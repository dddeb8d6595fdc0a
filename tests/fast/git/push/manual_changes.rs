//! Tests pushes after a person has committed to the proposal branch, deleted it or merged it.
//!
//! `publish(text)` fetches, commits a proposal whose overlay file contains `text`, and pushes it to
//! `BRANCH`. `assert_fails` takes the kind of error, its hint, and parts of its message.

use leeward_adapters::git::PushOutcome;
use leeward_core::failure::FailureKind;

use crate::support::git_adapter::fixture::{
    BRANCH, OVERLAY, TestRepoExt as _, assert_fails, changes_with_overlay,
};
use crate::support::git_adapter::push_setup::{PushSetup, assert_push, commit_at, publish};

fn remote_branch_contains(setup: &PushSetup, id: &str) -> bool {
    setup.origin.is_ancestor(id, BRANCH)
}

#[test]
fn keeps_a_manual_commit_on_the_remote_branch() {
    let setup = PushSetup::with_file_remote();
    let first = setup.publish("one\n").unwrap();
    let manual_commit = setup.push_as_colleague(BRANCH, "docs/README.md", "by a person\n");

    let second = setup.publish("two\n").unwrap();
    assert_push(&second, &PushOutcome::Pushed);
    assert_eq!(setup.origin.parents(BRANCH), [manual_commit.as_str()]);
    assert!(remote_branch_contains(&setup, &first.commit.id));
    assert_eq!(setup.origin.show(BRANCH, "docs/README.md"), "by a person\n");

    let again = setup.publish("two\n").unwrap();
    assert_push(&again, &PushOutcome::AlreadyThere);
}

#[test]
fn pushes_nothing_if_the_proposal_is_below_a_manual_commit() {
    let setup = PushSetup::with_file_remote();
    setup.publish("one\n").unwrap();
    let manual_commit = setup.push_as_colleague(BRANCH, "docs/README.md", "by a person\n");

    let again = setup.publish("one\n").unwrap();
    assert_push(&again, &PushOutcome::AlreadyThere);
    assert_eq!(again.commit.id.as_str(), manual_commit.as_str());
    assert_eq!(setup.remote_tip(), manual_commit);
    assert_eq!(
        setup.local.rev_parse(BRANCH),
        manual_commit,
        "the local branch follows the remote one"
    );
}

#[test]
fn refuses_to_overwrite_an_edited_overlay() {
    let setup = PushSetup::with_file_remote();
    setup.publish("one\n").unwrap();
    let manual_commit = setup.push_as_colleague(BRANCH, OVERLAY, "by a person\n");
    let hint = format!("git show {}", &manual_commit[..7]);
    assert_fails(
        setup.publish("two\n"),
        FailureKind::Refused,
        Some(&hint),
        &["leeward does not overwrite it"],
    );
    assert_eq!(setup.remote_tip(), manual_commit);
}

#[test]
fn recreates_a_deleted_remote_branch() {
    let setup = PushSetup::with_file_remote();
    let first = setup.publish("one\n").unwrap();
    setup
        .colleague
        .git(&["push", "-q", "origin", "--delete", BRANCH]);

    let second = setup.publish("two\n").unwrap();
    assert_push(&second, &PushOutcome::Pushed);
    assert!(remote_branch_contains(&setup, &first.commit.id));
}

#[test]
fn discards_an_unpushed_leeward_commit_but_not_a_manual_one() {
    let setup = PushSetup::with_file_remote();

    // Both clones commit the same change at different times, and only the colleague pushes.
    let later = "2026-11-22T11:00:00Z".parse().unwrap();
    let unpushed = commit_at(&setup.local.open(), &changes_with_overlay("one\n"), later).unwrap();
    let published = publish(&setup.colleague, "one\n").unwrap();
    assert_ne!(unpushed.id, published.commit.id);

    let publication = setup.publish("one\n").unwrap();
    assert_push(&publication, &PushOutcome::AlreadyThere);
    assert_eq!(publication.commit, published.commit);
    assert_eq!(setup.local.rev_parse(BRANCH), published.commit.id);

    // Now the local and the remote branch each get a different manual commit.
    setup.local.git(&["checkout", "-q", "--detach", BRANCH]);
    setup.local.write("docs/here.md", "only here\n");
    let local_commit = setup.local.commit("mine");
    setup.local.git(&["branch", "-f", BRANCH, "HEAD"]);
    setup.local.git(&["checkout", "-q", "main"]);
    setup.push_as_colleague(BRANCH, "docs/there.md", "only there\n");
    let hint = format!("git branch -m {BRANCH} kept-leeward-minio-a-protect");

    assert_fails(
        setup.publish("one\n"),
        FailureKind::Refused,
        Some(&hint),
        &["have diverged"],
    );
    assert_eq!(setup.local.rev_parse(BRANCH), local_commit);
}

#[test]
fn keeps_a_locally_amended_commit() {
    let setup = PushSetup::with_file_remote();
    setup.publish("one\n").unwrap();
    setup.local.git(&["checkout", "-q", BRANCH]);
    setup.local.write("docs/here.md", "only here\n");
    setup.local.git(&["add", "-A"]);
    setup.local.git(&["commit", "-q", "--amend", "--no-edit"]);
    setup.local.git(&["checkout", "-q", "main"]);
    let local_commit = setup.local.rev_parse(BRANCH);
    let hint = format!("git branch -m {BRANCH} kept-leeward-minio-a-protect");

    assert_fails(
        setup.publish("two\n"),
        FailureKind::Refused,
        Some(&hint),
        &["have diverged"],
    );
    assert_eq!(setup.local.rev_parse(BRANCH), local_commit);
}

#[test]
fn starts_from_the_base_if_the_remote_branch_is_fully_merged() {
    let setup = PushSetup::with_file_remote();
    let first = setup.publish("one\n").unwrap();
    setup.colleague.git(&["fetch", "-q"]);
    setup.colleague.git(&["checkout", "-q", "main"]);
    setup
        .colleague
        .git(&["merge", "-q", "--no-ff", &format!("origin/{BRANCH}")]);
    setup.colleague.git(&["push", "-q", "origin", "main"]);
    let merged = setup.origin.rev_parse("main");

    let second = setup.publish("two\n").unwrap();
    assert_push(&second, &PushOutcome::Pushed);
    assert!(remote_branch_contains(&setup, &first.commit.id));
    assert_eq!(setup.origin.parents(BRANCH), [merged.as_str()]);
}
