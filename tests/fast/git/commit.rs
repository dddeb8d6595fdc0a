//! Tests the step that moves the proposal branch: concurrent updates, lock files, work trees and
//! the committer.
//!
//! `propose` commits changes to `BRANCH`, on top of a base revision. The sample changes add the
//! file `OVERLAY` and edit the kustomization. `assert_fails` takes the kind of error, its hint, and
//! parts of its message.

use leeward_adapters::git::{CommitRequest, Signing};
use leeward_core::failure::FailureKind;

use crate::git::child_process::{propose_command, run_child};
use crate::support::git_adapter::fixture::{
    BRANCH, INCIDENT, MESSAGE, TestRepoExt as _, assert_fails, file_changes, now, propose,
    sample_changes, sample_repo,
};
use crate::support::repo::TestRepo;

/// Prepares the sample proposal, calls `interfere`, and then tries to commit.
fn commit_with_interference(repo: &TestRepo, interfere: impl FnOnce()) -> anyhow::Result<()> {
    let repository = repo.open();
    let base = repository.base(Some("main"))?.commit;
    let changes = sample_changes();
    let prepared = repository.prepare(&CommitRequest {
        base: &base,
        branch: BRANCH,
        changes: &changes,
        incident: INCIDENT,
    })?;

    interfere();
    repository
        .commit(prepared, MESSAGE, now(), Signing::AsConfigured)
        .map(drop)
}

#[test]
fn never_moves_a_branch_that_moved_meanwhile() {
    let retry_hint = Some("run the command again");
    let repo = sample_repo();
    // Another process creates the branch.
    let result = commit_with_interference(&repo, || drop(repo.git(&["branch", BRANCH, "main"])));
    assert_fails(
        result,
        FailureKind::External,
        retry_hint,
        &[BRANCH, "moved it in the meantime"],
    );
    assert_eq!(
        repo.rev_parse(BRANCH),
        repo.rev_parse("main"),
        "the concurrent update is kept"
    );

    // Another process resets the branch.
    propose(&repo.open(), "main", &file_changes(&[("a", Some("a\n"))])).unwrap();
    let result = commit_with_interference(&repo, || {
        drop(repo.git(&["update-ref", &format!("refs/heads/{BRANCH}"), "main"]));
    });
    assert_fails(
        result,
        FailureKind::External,
        retry_hint,
        &["moved it in the meantime"],
    );
    assert_eq!(
        repo.rev_parse(BRANCH),
        repo.rev_parse("main"),
        "the concurrent update is kept"
    );

    // Another process deletes the branch.
    propose(&repo.open(), "main", &file_changes(&[("a", Some("a\n"))])).unwrap();
    let result = commit_with_interference(&repo, || drop(repo.git(&["branch", "-D", BRANCH])));
    assert_fails(
        result,
        FailureKind::External,
        retry_hint,
        &["moved it in the meantime"],
    );
    assert!(!repo.has_branch(BRANCH), "it stays removed");
    repo.assert_fsck_passes();
}

#[test]
fn moves_a_packed_branch() {
    let repo = sample_repo();
    propose(&repo.open(), "main", &file_changes(&[("a", Some("a\n"))])).unwrap();
    repo.git(&["pack-refs", "--all"]);

    let (_, commit) = propose(&repo.open(), "main", &sample_changes()).unwrap();
    assert_eq!(repo.rev_parse(BRANCH), commit.id);
}

#[test]
fn reports_a_lock_file_and_leaves_it_in_place() {
    let repo = sample_repo();
    let lock = repo.path().join(format!(".git/refs/heads/{BRANCH}.lock"));
    std::fs::create_dir_all(lock.parent().unwrap()).unwrap();
    std::fs::write(&lock, "").unwrap();
    let hint = format!("rm {}", lock.display());

    // Signing would fail with another error. The lock must be noticed before the user is asked for
    // a passphrase.
    repo.git(&["config", "commit.gpgsign", "true"]);
    repo.git(&[
        "config",
        "gpg.program",
        "/nonexistent/asks-for-a-passphrase",
    ]);

    let before = repo.work_tree_snapshot();
    assert_fails(
        propose(&repo.open(), "main", &sample_changes()),
        FailureKind::External,
        Some(&hint),
        &["locked", lock.to_str().unwrap()],
    );
    assert!(lock.exists() && before == repo.work_tree_snapshot());

    std::fs::remove_file(&lock).unwrap();
    repo.git(&["config", "commit.gpgsign", "false"]);
    propose(&repo.open(), "main", &sample_changes()).unwrap();
}

#[test]
fn refuses_a_branch_that_is_checked_out_anywhere() {
    let repo = sample_repo();
    propose(&repo.open(), "main", &file_changes(&[("a", Some("a\n"))])).unwrap();
    repo.git(&["switch", "-q", BRANCH]);

    let before = repo.work_tree_snapshot();
    let hint = format!("git -C {} switch --detach", repo.path().display());
    assert_fails(
        propose(&repo.open(), "main", &sample_changes()),
        FailureKind::Refused,
        Some(&hint),
        &["checked out"],
    );
    assert_eq!(before, repo.work_tree_snapshot());

    // Proposing the same files again is fine, because the branch stays where it is.
    let same_changes = file_changes(&[("a", Some("a\n"))]);
    propose(&repo.open(), "main", &same_changes).expect("the branch does not need to move");

    // The branch is checked out in a linked work tree instead.
    repo.git(&["switch", "-q", "--detach"]);
    let linked = repo.temp_dir().join("linked");
    repo.git(&["worktree", "add", "-q", linked.to_str().unwrap(), BRANCH]);
    let hint = format!("git -C {} switch --detach", linked.display());
    assert_fails(
        propose(&repo.open(), "main", &sample_changes()),
        FailureKind::Refused,
        Some(&hint),
        &["checked out"],
    );

    // Git still counts a deleted work tree until it is pruned.
    std::fs::remove_dir_all(&linked).unwrap();
    assert_fails(
        propose(&repo.open(), "main", &sample_changes()),
        FailureKind::Refused,
        Some("git worktree prune"),
        &["checked out"],
    );

    repo.git(&["worktree", "prune"]);
    propose(&repo.open(), "main", &sample_changes()).unwrap();

    let bare = repo.clone_to("bare", &["--bare"]).with_local_settings();
    bare.git(&["symbolic-ref", "HEAD", &format!("refs/heads/{BRANCH}")]);
    propose(&bare.open(), "main", &file_changes(&[("b", Some("b\n"))]))
        .expect("a bare repository has no work tree");
}

#[test]
fn refuses_a_branch_that_is_being_rebased() {
    let repo = sample_repo();
    propose(&repo.open(), "main", &file_changes(&[("a", Some("a\n"))])).unwrap();
    // During a rebase, Git keeps the name of the branch in this file.
    repo.write(
        ".git/rebase-merge/head-name",
        &format!("refs/heads/{BRANCH}\n"),
    );
    let hint = format!("git -C {} rebase --continue", repo.path().display());

    assert_fails(
        propose(&repo.open(), "main", &sample_changes()),
        FailureKind::Refused,
        Some(&hint),
        &["being rebased"],
    );
}

#[test]
fn requires_the_incident_trailer_in_the_message() {
    let repo = sample_repo();
    let repository = repo.open();
    let base = repository.base(None).unwrap().commit;
    let changes = sample_changes();
    let prepared = repository
        .prepare(&CommitRequest {
            base: &base,
            branch: BRANCH,
            changes: &changes,
            incident: INCIDENT,
        })
        .unwrap();

    let result = repository.commit(prepared, "no trailer\n", now(), Signing::Never);
    assert_fails(
        result,
        FailureKind::External,
        None,
        &["internal error", "Leeward-Incident"],
    );
}

#[test]
fn takes_author_and_committer_from_git_settings_and_environment() {
    let repo = sample_repo();
    let identities =
        |repo: &TestRepo| repo.git(&["log", "-1", "--format=%an <%ae>, %cn <%ce>", BRANCH]);
    let delete_branch = |repo: &TestRepo| drop(repo.try_git(&["branch", "-D", BRANCH]));
    // The fixture's `user.name` is Jane Doe, and its `user.email` is jane@example.org.
    repo.git(&["config", "author.name", "Ann"]);
    repo.git(&["config", "committer.email", "bot@example.org"]);
    run_child(&mut propose_command(&[], &repo.path()));

    assert_eq!(
        identities(&repo),
        "Ann <jane@example.org>, Jane Doe <bot@example.org>"
    );

    // Variables take precedence. Characters that are invalid in a name are dropped.
    delete_branch(&repo);
    run_child(
        propose_command(&[], &repo.path())
            .env("GIT_AUTHOR_NAME", "Zoe <z>\n")
            .env("GIT_COMMITTER_EMAIL", "ci@example.org"),
    );
    assert_eq!(
        identities(&repo),
        "Zoe z <jane@example.org>, Jane Doe <ci@example.org>"
    );

    delete_branch(&repo);

    // Without an identity, the hint asks first for the name and then for the address.
    for key in ["user.name", "user.email", "author.name", "committer.email"] {
        repo.git(&["config", "--unset", key]);
    }
    let error = run_child(&mut propose_command(&[], &repo.path())).error();
    assert_eq!(
        [error.kind, error.hint],
        ["refused", "git config --global user.name 'Jane Doe'"]
    );

    let global = repo.temp_dir().join("gitconfig");
    std::fs::write(&global, "[user]\n\tname = Global\n").unwrap();
    let error =
        run_child(propose_command(&[], &repo.path()).env("GIT_CONFIG_GLOBAL", &global)).error();
    assert_eq!(
        [error.kind, error.hint],
        ["refused", "git config --global user.email jane@example.org"]
    );

    // The name comes from the global file, and the address from a setting in the environment.
    run_child(
        propose_command(&[], &repo.path())
            .env("GIT_CONFIG_GLOBAL", &global)
            .env("GIT_CONFIG_COUNT", "1")
            .env("GIT_CONFIG_KEY_0", "user.email")
            .env("GIT_CONFIG_VALUE_0", "count@example.org"),
    );

    assert_eq!(
        identities(&repo),
        "Global <count@example.org>, Global <count@example.org>"
    );
}

#[test]
fn an_empty_setting_in_the_environment_turns_signing_off() {
    let repo = sample_repo();
    repo.git(&["config", "commit.gpgsign", "true"]);
    repo.git(&["config", "gpg.program", "false"]);

    run_child(
        propose_command(&[], &repo.path())
            .env("GIT_CONFIG_COUNT", "1")
            .env("GIT_CONFIG_KEY_0", "commit.gpgsign")
            .env("GIT_CONFIG_VALUE_0", ""),
    );

    assert!(repo.has_branch(BRANCH));
}
