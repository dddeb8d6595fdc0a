//! Tests which remote and URL a push uses, and remotes that are empty or missing.
//!
//! `publish(text)` fetches, commits a proposal whose overlay file contains `text`, and pushes it to
//! `BRANCH`. `assert_fails` takes the kind of error, its hint, and parts of its message.

use leeward_adapters::git::{PushDestination, PushOutcome};
use leeward_core::failure::FailureKind;

use crate::support::git_adapter::fixture::{
    BRANCH, MESSAGE, TestRepoExt as _, assert_fails, changes_with_overlay, now, sample_repo,
};
use crate::support::git_adapter::push_setup::{
    GIT_TIMEOUT, PushError, PushSetup, assert_push, candidate_without_inputs, commit_at,
    proposal_destination, publish, push_error,
};
use crate::support::repo::{Run, TestRepo};

#[test]
fn refuses_an_unknown_or_ambiguous_remote() {
    let setup = PushSetup::with_file_remote();
    let select_remote = |name: Option<&str>| {
        setup
            .local
            .open()
            .open_remote(name, GIT_TIMEOUT)
            .map(|_| ())
    };

    assert_fails(
        select_remote(Some("nowhere")),
        FailureKind::Refused,
        Some("--remote origin"),
        &["there is no remote `nowhere`"],
    );
    assert_fails(
        select_remote(Some("--upload-pack=x")),
        FailureKind::Refused,
        Some("--remote origin"),
        &["there is no remote"],
    );

    setup.local.git(&["remote", "rename", "origin", "one"]);
    setup.local.git(&["remote", "add", "two", "/nonexistent"]);
    assert!(
        select_remote(None).is_ok(),
        "the checked-out branch tracks remote `one`"
    );

    setup.local.git(&["branch", "--unset-upstream"]);
    assert_fails(
        select_remote(None),
        FailureKind::Refused,
        Some("--remote one"),
        &["is the default"],
    );

    let without_remote = sample_repo();
    let result = without_remote
        .open()
        .open_remote(None, GIT_TIMEOUT)
        .map(|_| ());
    assert_fails(
        result,
        FailureKind::Refused,
        Some("git remote add origin URL"),
        &["the repository has no remote"],
    );
}

#[test]
fn applies_url_rewrites_and_hides_credentials() {
    let setup = PushSetup::with_file_remote();
    let folder = setup.origin.temp_dir().display();
    setup
        .local
        .git(&["remote", "set-url", "origin", "host:bare.git"]);
    setup
        .local
        .git(&["config", &format!("url.{folder}/.insteadOf"), "host:"]);

    assert_push(&setup.publish("one\n").unwrap(), &PushOutcome::Pushed);
    assert_eq!(
        setup
            .local
            .open()
            .open_remote(None, GIT_TIMEOUT)
            .unwrap()
            .url(),
        setup.origin.path().to_str().unwrap()
    );

    setup.local.git(&[
        "remote",
        "set-url",
        "origin",
        "https://pat:token@h.example:8443/a/b.git",
    ]);
    let repo = setup.local.open();
    let remote = repo.open_remote(None, GIT_TIMEOUT).unwrap();
    assert_eq!(remote.name(), "origin");
    assert_eq!(remote.url(), "https://h.example:8443/a/b.git");
}

/// Creates another repository by running `git ARGS PATH`.
fn create_remote(setup: &PushSetup, name: &str, args: &[&str]) -> TestRepo {
    let remote = setup.origin.sibling(name);
    setup
        .origin
        .git(&[args, &[remote.path().to_str().unwrap()]].concat());
    remote.with_local_settings()
}

#[test]
fn uses_the_push_url_and_refuses_several() {
    let setup = PushSetup::with_file_remote();
    let fork = create_remote(
        &setup,
        "fork.git",
        &[
            "clone",
            "-q",
            "--bare",
            setup.origin.path().to_str().unwrap(),
        ],
    );

    setup.local.git(&[
        "remote",
        "set-url",
        "--push",
        "origin",
        fork.path().to_str().unwrap(),
    ]);

    let first = setup.publish("one\n").unwrap();
    assert_push(&first, &PushOutcome::Pushed);
    assert_eq!(fork.rev_parse(BRANCH), first.commit.id);
    assert!(!setup.is_published());
    assert_push(&setup.publish("one\n").unwrap(), &PushOutcome::AlreadyThere);
    assert_push(&setup.publish("two\n").unwrap(), &PushOutcome::Pushed);

    // A second push URL is refused.
    setup.local.git(&[
        "remote",
        "set-url",
        "--push",
        "--add",
        "origin",
        setup.origin.path().to_str().unwrap(),
    ]);

    assert_fails(
        setup.publish("two\n"),
        FailureKind::Refused,
        Some("--remote NAME"),
        &["has 2 push addresses"],
    );
}

#[test]
fn pushes_to_the_requested_remote() {
    let setup = PushSetup::with_file_remote();
    let second = create_remote(
        &setup,
        "second.git",
        &[
            "clone",
            "-q",
            "--bare",
            setup.origin.path().to_str().unwrap(),
        ],
    );

    setup
        .local
        .git(&["remote", "add", "second", second.path().to_str().unwrap()]);
    let repo = setup.local.open();
    let remote = repo.open_remote(Some("second"), GIT_TIMEOUT).unwrap();

    let result = remote.publish(&proposal_destination(), |_| {
        Ok(Some(candidate_without_inputs(commit_at(
            &repo,
            &changes_with_overlay("one\n"),
            now(),
        )?)))
    });

    assert_push(&result.unwrap().unwrap(), &PushOutcome::Pushed);
    assert_eq!(
        second.rev_parse(BRANCH),
        setup
            .local
            .rev_parse(&format!("refs/remotes/second/{BRANCH}"))
    );
    assert!(!setup.is_published());
}

#[test]
fn refuses_to_give_an_empty_remote_its_first_branch() {
    let setup = PushSetup::with_file_remote();
    let empty = create_remote(&setup, "empty.git", &["init", "-q", "--bare", "-b", "main"]);
    setup.local.git(&[
        "remote",
        "set-url",
        "origin",
        empty.path().to_str().unwrap(),
    ]);

    let fragments = ["remote `origin` is empty"];
    assert_fails(
        setup.publish("one\n"),
        FailureKind::Refused,
        Some("git push origin HEAD"),
        &fragments,
    );
    assert_eq!(empty.git(&["for-each-ref"]), "");

    // An explicit push to `main` is allowed.
    let repo = setup.local.open();
    let remote = repo.open_remote(None, GIT_TIMEOUT).unwrap();
    let destination = PushDestination {
        branch: "main",
        base: None,
        max_attempts: 1,
    };
    let main = repo.base(Some("main")).unwrap().commit;
    let result = remote.publish(&destination, |_| {
        Ok(Some(candidate_without_inputs(main.clone())))
    });

    assert_push(&result.unwrap().unwrap(), &PushOutcome::Pushed);
    assert_eq!(
        empty.git(&["for-each-ref", "--format=%(refname)"]),
        "refs/heads/main"
    );
}

#[test]
fn keeps_the_commit_if_the_remote_is_gone_and_suggests_a_working_push() {
    let setup = PushSetup::with_file_remote();
    let moved = setup.origin.path().with_extension("away");
    std::fs::rename(setup.origin.path(), &moved).unwrap();

    let publication = setup.publish("one\n").unwrap();
    assert!(
        matches!(publication.push, PushOutcome::Unreachable { .. }),
        "{publication:?}"
    );

    let PushError { hint, message } = push_error(&publication);
    assert!(
        message.starts_with("cannot reach `origin`, so the commit is only in this repository: "),
        "{message}"
    );
    assert_eq!(setup.local.rev_parse(BRANCH), publication.commit.id);

    std::fs::rename(&moved, setup.origin.path()).unwrap();
    // The hint also works from outside the repository.
    Run::from_command(&mut setup.local.shell_command(&format!("cd .. && {hint} -q"))).success();
    assert_eq!(setup.remote_tip(), publication.commit.id);
    assert_push(&setup.publish("one\n").unwrap(), &PushOutcome::AlreadyThere);
}

#[test]
fn publishes_from_a_bare_clone_a_linked_work_tree_and_a_clone_of_one_branch() {
    let setup = PushSetup::with_file_remote();
    setup
        .local
        .git(&["worktree", "add", "-q", "--detach", "../linked", "main"]);

    let first = publish(&setup.local.sibling("linked"), "one\n").unwrap();
    assert_push(&first, &PushOutcome::Pushed);

    let single_branch = setup
        .origin
        .clone_to("narrow", &["--single-branch", "--branch=main"])
        .with_local_settings();
    let second = publish(&single_branch, "two\n").unwrap();
    assert_push(&second, &PushOutcome::Pushed);
    assert_eq!(
        setup.origin.parents(BRANCH),
        [first.commit.id.as_str()],
        "the branch was fetched all the same"
    );

    // The bare clone is a mirror. It has no remote-tracking branches, so it has no default remote.
    let mirror = create_remote(
        &setup,
        "mirror.git",
        &[
            "clone",
            "-q",
            "--mirror",
            setup.origin.path().to_str().unwrap(),
        ],
    );

    let repo = mirror.open();
    let remote = repo.open_remote(Some("origin"), GIT_TIMEOUT).unwrap();
    let result = remote.publish(&proposal_destination(), |_| {
        let base = repo.base(Some("main"))?.commit;
        let changes = changes_with_overlay("three\n");
        let request = leeward_adapters::git::CommitRequest {
            base: &base,
            branch: BRANCH,
            changes: &changes,
            incident: "minio-a",
        };

        let commit = repo.commit(
            repo.prepare(&request)?,
            MESSAGE,
            now(),
            leeward_adapters::git::Signing::Never,
        )?;

        Ok(Some(candidate_without_inputs(commit)))
    });

    assert_push(&result.unwrap().unwrap(), &PushOutcome::Pushed);
    assert_eq!(setup.origin.parents(BRANCH), [second.commit.id.as_str()]);
}
