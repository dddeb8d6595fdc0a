//! Tests which kinds of repository the adapter opens, and that the hints for unsupported ones work.
//!
//! `assert_fails` takes the kind of error, its hint, and parts of its message.

use std::process::Command;

use leeward_adapters::git::{BranchUpdate, Repository};
use leeward_core::failure::{FailureKind, hint_of};

use crate::support::git_adapter::fixture::{
    BRANCH, OVERLAY, TestRepoExt as _, assert_fails, file_changes, propose, sample_changes,
    sample_repo,
};
use crate::support::repo::{Run, TestRepo};

/// Asserts that opening the repository is refused, and runs the error's hint as a shell command.
fn assert_refused_then_run_hint(repo: &TestRepo, fragments: &[&str]) {
    let hint = Repository::open(&repo.path())
        .err()
        .and_then(|error| hint_of(&error).map(ToString::to_string))
        .unwrap();
    assert_fails(
        Repository::open(&repo.path()),
        FailureKind::Refused,
        Some(&hint),
        fragments,
    );

    Run::from_command(repo.command_in_repo("sh").args(["-ec", &hint])).success();
}

#[test]
fn opens_a_subfolder_a_bare_repository_and_linked_work_trees() {
    let repo = sample_repo();
    let first = repo.rev_parse("main");
    let inside = Repository::open(&repo.path().join("clusters/prod")).unwrap();
    assert_eq!(inside.base(None).unwrap().commit.id, first);

    let bare = repo.clone_to("bare", &["--bare"]).with_local_settings();
    assert_eq!(bare.open().base(None).unwrap().commit.id, first);

    propose(&bare.open(), "main", &sample_changes()).unwrap();
    bare.assert_fsck_passes();

    // A clone whose Git directory is outside its work tree.
    let work_tree = repo.temp_dir().join("apart");
    let git_dir = repo.temp_dir().join("apart.git");
    let option = format!("--separate-git-dir={}", git_dir.display());
    repo.git(&["clone", "-q", &option, ".", work_tree.to_str().unwrap()]);
    assert_eq!(
        Repository::open(&work_tree.join("docs"))
            .unwrap()
            .base(None)
            .unwrap()
            .name,
        "origin/main"
    );

    // A linked work tree has its own `HEAD`.
    let linked = repo.temp_dir().join("linked");
    repo.git(&[
        "worktree",
        "add",
        "-q",
        "-b",
        "work",
        linked.to_str().unwrap(),
    ]);

    let linked = repo.sibling("linked");
    let second = linked.commit("second");
    assert_eq!(linked.open().base(None).unwrap().commit.id, second);
    assert_eq!(linked.open().base(Some("HEAD")).unwrap().commit.id, second);

    let before = (repo.work_tree_snapshot(), linked.work_tree_snapshot());
    propose(&linked.open(), "work", &sample_changes()).unwrap();
    assert_eq!(
        before,
        (repo.work_tree_snapshot(), linked.work_tree_snapshot())
    );
    assert_eq!(repo.rev_parse(&format!("{BRANCH}~1")), second);
    repo.assert_fsck_passes();
}

#[test]
fn works_in_a_shallow_clone_and_a_worktree_of_it() {
    let repo = sample_repo();
    for n in 0..3 {
        repo.write("docs/README.md", &format!("{n}\n"));
        repo.commit("next");
    }
    let shallow = repo
        .clone_to("shallow", &["--depth=1"])
        .with_local_settings();
    propose(&shallow.open(), "origin/main", &sample_changes()).unwrap();
    shallow.assert_fsck_passes();

    let linked = repo.temp_dir().join("linked");
    shallow.git(&[
        "worktree",
        "add",
        "-q",
        "--detach",
        linked.to_str().unwrap(),
    ]);

    let linked = repo.sibling("linked").open();
    let (outcome, _) = propose(&linked, "origin/main", &sample_changes()).unwrap();
    assert!(
        matches!(outcome, BranchUpdate::AlreadyProposed(_)),
        "{outcome:?}"
    );

    let main = linked.base(Some("main")).unwrap().commit;
    assert!(
        linked
            .is_ancestor(&main, &linked.base(Some(BRANCH)).unwrap().commit)
            .unwrap()
    );
    assert_fails(
        linked.base(Some("main~1")),
        FailureKind::Refused,
        Some("git fetch --unshallow"),
        &["main~1", "shallow"],
    );
}

#[test]
fn needs_the_full_history_only_to_change_a_branch() {
    let repo = sample_repo();
    propose(&repo.open(), "main", &sample_changes()).unwrap();
    repo.write("docs/README.md", "moved\n");
    repo.commit("moved");
    let shallow = repo
        .clone_to("shallow", &["--depth=1", "--no-single-branch"])
        .with_local_settings();

    let (outcome, _) = propose(&shallow.open(), "origin/main", &sample_changes()).unwrap();
    assert!(
        matches!(outcome, BranchUpdate::AlreadyProposed(_)),
        "{outcome:?}"
    );

    let other_changes = file_changes(&[(OVERLAY, Some("other\n"))]);
    let hint = Some("git fetch --unshallow");
    assert_fails(
        propose(&shallow.open(), "origin/main", &other_changes),
        FailureKind::Refused,
        hint,
        &["shallow"],
    );

    shallow.git(&["fetch", "-q", "--unshallow"]);
    let (outcome, _) = propose(&shallow.open(), "origin/main", &other_changes).unwrap();
    assert!(matches!(outcome, BranchUpdate::Merge { .. }), "{outcome:?}");
    shallow.assert_fsck_passes();
}

#[test]
fn refuses_to_change_a_branch_that_a_shallow_clone_shows_in_part() {
    let repo = sample_repo();
    propose(&repo.open(), "main", &sample_changes()).unwrap();
    repo.write("docs/README.md", "moved\n");
    repo.commit("moved");
    // After this merge, the proposal is at depth 2, where the clone cuts off its history.
    repo.git(&["switch", "-q", BRANCH]);
    repo.git(&["merge", "-q", "--no-edit", "main"]);
    repo.git(&["switch", "-q", "main"]);
    let shallow = repo
        .clone_to("shallow", &["--depth=2", "--no-single-branch"])
        .with_local_settings();

    let (outcome, _) = propose(&shallow.open(), "origin/main", &sample_changes()).unwrap();
    assert!(
        matches!(outcome, BranchUpdate::AlreadyProposed(_)),
        "{outcome:?}"
    );

    let other_changes = file_changes(&[(OVERLAY, Some("other\n"))]);
    let hint = Some("git fetch --unshallow");
    assert_fails(
        propose(&shallow.open(), "origin/main", &other_changes),
        FailureKind::Refused,
        hint,
        &["shallow"],
    );
}

#[test]
fn refuses_a_folder_outside_a_repository() {
    let folder = tempfile::tempdir().unwrap();
    assert_fails(
        Repository::open(folder.path()),
        FailureKind::Refused,
        Some("--repo DIR"),
        &["not inside a git repository"],
    );
    assert_fails(
        Repository::open(&folder.path().join("no")),
        FailureKind::Refused,
        Some("--repo DIR"),
        &["no such folder"],
    );
}

#[test]
fn refuses_a_partial_clone_until_all_objects_are_fetched() {
    let repo = sample_repo();
    repo.git(&["config", "uploadpack.allowFilter", "true"]);
    let partial = repo
        .clone_to("partial", &["--filter=blob:none", "--no-checkout"])
        .with_local_settings();
    assert_refused_then_run_hint(&partial, &["partial clone", "`origin`"]);

    // All three files of the sample repository are there now.
    let repository = partial.open();
    let commit = repository.base(None).unwrap().commit;
    let tree = repository.tree(&commit).unwrap();
    assert_eq!(tree.walk().unwrap().len(), 3);

    propose(&repository, "origin/main", &sample_changes()).unwrap();
}

#[test]
fn refuses_sha256_until_it_is_converted() {
    let repo = sample_repo();
    let other = repo.temp_dir().join("other");
    repo.git(&[
        "init",
        "-q",
        "-b",
        "main",
        "--object-format=sha256",
        other.to_str().unwrap(),
    ]);

    let other = repo.sibling("other");
    other.write("a", "a\n");
    other.commit("first");
    assert_refused_then_run_hint(&other, &["SHA-256"]);
    // The hint creates a converted copy in `../sha1`.
    assert_eq!(
        repo.sibling("sha1")
            .open()
            .base(None)
            .unwrap()
            .commit
            .summary,
        "first"
    );
}

#[test]
fn refuses_reftable_and_unknown_extensions() {
    let repo = sample_repo();
    repo.git(&["config", "core.repositoryformatversion", "1"]);
    repo.git(&["config", "extensions.refstorage", "reftable"]);
    let hint = Some("git refs migrate --ref-format=files");
    assert_fails(
        Repository::open(&repo.path()),
        FailureKind::Refused,
        hint,
        &["reftable"],
    );

    // Git itself may refuse the repository now, so name the configuration file directly.
    repo.git(&[
        "config",
        "-f",
        ".git/config",
        "--unset",
        "extensions.refstorage",
    ]);
    repo.git(&["config", "extensions.tomorrow", "true"]);

    assert_fails(
        Repository::open(&repo.path()),
        FailureKind::Refused,
        None,
        &["unsupported extension", "extensions.tomorrow"],
    );
}

#[test]
#[ignore = "group ci, needs root"]
fn refuses_a_repository_of_another_user_as_git_does() {
    let repo = sample_repo();
    let chown = Command::new("chown")
        .args(["-R", "65534"])
        .arg(repo.path())
        .status()
        .unwrap();

    assert!(
        chown.success(),
        "this test needs root to change the owner of a repository"
    );

    let hint = format!(
        "git config --global --add safe.directory {}",
        repo.path().display()
    );
    assert_fails(
        Repository::open(&repo.path()),
        FailureKind::Refused,
        Some(&hint),
        &["another user"],
    );
}
