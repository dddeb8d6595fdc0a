//! Tests pushes that nothing interferes with: the first one, a rerun and an update.
//!
//! `publish(text)` fetches, commits a proposal whose overlay file contains `text`, and pushes it to
//! `BRANCH`.

use std::fmt::Write as _;

use leeward_adapters::git::PushOutcome;

use crate::support::git_adapter::fixture::{BRANCH, KUSTOMIZATION, OVERLAY, TestRepoExt as _};
use crate::support::git_adapter::push_setup::{
    GIT_TIMEOUT, PushSetup, assert_push, proposal_destination,
};
use crate::support::random::Random;

fn assert_push_rerun_and_update(setup: &PushSetup) {
    let before = setup.local.work_tree_snapshot();
    let main = setup.origin.rev_parse("main");

    let first = setup.publish("one\n").unwrap();
    assert_push(&first, &PushOutcome::Pushed);
    assert_eq!(setup.remote_tip(), first.commit.id);
    assert_eq!(setup.origin.parents(BRANCH), [main.as_str()]);
    assert_eq!(
        setup.origin.git(&["diff", "--name-only", "main", BRANCH]),
        format!("{KUSTOMIZATION}\n{OVERLAY}")
    );
    assert_eq!(
        setup.local.rev_parse(&format!("origin/{BRANCH}")),
        first.commit.id,
        "the tracking branch is updated"
    );

    assert_push(&setup.publish("one\n").unwrap(), &PushOutcome::AlreadyThere);
    assert_eq!(
        setup.remote_tip(),
        first.commit.id,
        "a rerun makes no commit"
    );

    let second = setup.publish("two\n").unwrap();
    assert_push(&second, &PushOutcome::Pushed);
    assert_eq!(
        setup.origin.parents(BRANCH),
        [first.commit.id.as_str()],
        "a published branch goes forward"
    );
    assert_eq!(
        setup.origin.git(&["for-each-ref", "--format=%(refname)"]),
        format!("refs/heads/{BRANCH}\nrefs/heads/main")
    );
    assert_eq!(
        before,
        setup.local.work_tree_snapshot(),
        "work tree, index and head are as they were"
    );
    assert_eq!(setup.origin.rev_parse("main"), main);

    setup.local.assert_fsck_passes();
    setup.origin.assert_fsck_passes();
}

#[test]
fn publishes_to_a_folder() {
    assert_push_rerun_and_update(&PushSetup::with_file_remote());
}

#[test]
fn publishes_over_http() {
    assert_push_rerun_and_update(&PushSetup::with_http_remote());
}

#[test]
fn fetches_the_base_before_it_makes_the_commit() {
    let setup = PushSetup::with_file_remote();
    let moved = setup.push_as_colleague("main", "docs/README.md", "elsewhere\n");

    let publication = setup.publish("one\n").unwrap();
    assert_push(&publication, &PushOutcome::Pushed);
    assert_eq!(setup.origin.parents(BRANCH), [moved.as_str()]);
    assert_eq!(setup.local.rev_parse("origin/main"), moved);
}

#[test]
fn pushes_nothing_if_there_is_no_commit() {
    let setup = PushSetup::with_file_remote();
    let repo = setup.local.open();
    let remote = repo.open_remote(None, GIT_TIMEOUT).unwrap();
    assert_eq!(
        remote
            .publish(&proposal_destination(), |_| Ok(None))
            .unwrap(),
        None
    );
    assert!(!setup.is_published());
}

#[test]
fn pushes_a_large_commit_over_http() {
    let setup = PushSetup::with_http_remote();

    // Random data compresses badly, so the pack is large enough for git to use chunked encoding.
    let mut text = String::new();
    for byte in Random::new(1).bytes(2 * 1024 * 1024) {
        write!(text, "{byte:02x}").unwrap();
    }
    text.push('\n');
    assert_push(&setup.publish(&text).unwrap(), &PushOutcome::Pushed);
    assert_eq!(setup.origin.show(BRANCH, OVERLAY), text);
}
