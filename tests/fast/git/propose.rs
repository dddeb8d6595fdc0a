//! Tests each outcome of committing a proposal: the resulting files, the parent commits and the
//! branch position.
//!
//! `propose` commits changes to `BRANCH`, on top of a base revision. The sample changes add the
//! file `OVERLAY` and edit the kustomization. `assert_fails` takes the kind of error, its hint, and
//! parts of its message.

use std::os::unix::fs::PermissionsExt as _;

use leeward_adapters::git::{BranchUpdate, CommitRequest};
use leeward_core::failure::FailureKind;

use crate::support::git_adapter::fixture::{
    BRANCH, INCIDENT, KUSTOMIZATION, MESSAGE, OVERLAY, TestRepoExt as _, assert_fails,
    changes_for_kustomization, file_changes, propose, sample_changes, sample_repo,
};
use crate::support::repo::TestRepo;

fn changed_paths(repo: &TestRepo, from: &str, to: &str) -> Vec<String> {
    repo.git(&["diff", "--name-only", "--no-renames", from, to])
        .lines()
        .map(str::to_owned)
        .collect()
}

#[test]
fn starts_with_one_commit_on_the_base() {
    let repo = sample_repo();
    let before = repo.work_tree_snapshot();

    let (outcome, commit) = propose(&repo.open(), "main", &sample_changes()).unwrap();
    assert_eq!(outcome, BranchUpdate::New);
    assert_eq!(commit.id, repo.rev_parse(BRANCH));
    assert_eq!(repo.parents(BRANCH), [repo.rev_parse("main")]);
    assert_eq!(
        changed_paths(&repo, "main", BRANCH),
        [KUSTOMIZATION, OVERLAY]
    );
    assert_eq!(
        repo.git(&["log", "-1", "--format=%B", BRANCH]),
        MESSAGE.trim_end()
    );

    let identity = "Jane Doe <jane@example.org> 2026-11-22T10:00:00+00:00";
    assert_eq!(
        repo.git(&[
            "log",
            "-1",
            "--date=iso-strict",
            "--format=%an <%ae> %ad",
            BRANCH
        ]),
        identity
    );
    assert_eq!(
        repo.git(&[
            "log",
            "-1",
            "--date=iso-strict",
            "--format=%cn <%ce> %cd",
            BRANCH
        ]),
        identity
    );
    assert_eq!(
        repo.git(&["reflog", "-1", "--format=%gs", BRANCH]),
        "leeward: recovery: move the backups"
    );
    assert_eq!(before, repo.work_tree_snapshot());

    repo.assert_fsck_passes();
}

#[test]
fn makes_the_same_commit_from_the_same_input() {
    let ids: Vec<String> = (0..2)
        .map(|_| {
            let (_, commit) = propose(&sample_repo().open(), "main", &sample_changes()).unwrap();
            commit.id
        })
        .collect();
    assert_eq!(ids[0], ids[1]);
}

#[test]
fn prepared_files_can_be_read_before_the_commit() {
    let repo = sample_repo();
    let repository = repo.open();
    let base = repository.base(None).unwrap().commit;
    let changes = file_changes(&[
        (OVERLAY, Some("kind: Incident\n")),
        ("docs/README.md", None),
    ]);
    let request = CommitRequest {
        base: &base,
        branch: BRANCH,
        changes: &changes,
        incident: INCIDENT,
    };

    let prepared = repository.prepare(&request).unwrap();
    assert_eq!(
        &*prepared.files().read(OVERLAY).unwrap(),
        b"kind: Incident\n"
    );
    assert_eq!(
        prepared.files().entry("docs").unwrap(),
        None,
        "an emptied folder is removed"
    );
    assert!(!repo.has_branch(BRANCH), "nothing is committed yet");
}

#[test]
fn does_nothing_when_it_is_proposed_already() {
    let repo = sample_repo();
    let (_, first) = propose(&repo.open(), "main", &sample_changes()).unwrap();

    let (outcome, again) = propose(&repo.open(), "main", &sample_changes()).unwrap();
    assert_eq!(
        (outcome, &again),
        (BranchUpdate::AlreadyProposed(first.clone()), &first)
    );

    repo.write("docs/README.md", "the base moved\n");
    repo.commit("elsewhere");
    let (outcome, _) = propose(&repo.open(), "main", &sample_changes()).unwrap();
    assert_eq!(outcome, BranchUpdate::AlreadyProposed(first.clone()));
    assert_eq!(repo.rev_parse(BRANCH), first.id);

    // After a squash, the base itself has the files.
    repo.git(&["merge", "-q", "--squash", BRANCH]);
    repo.commit("squashed");
    repo.git(&["branch", "-q", "-D", BRANCH]);
    let (outcome, commit) = propose(&repo.open(), "main", &sample_changes()).unwrap();
    assert_eq!(commit.id, repo.rev_parse("main"));
    assert_eq!(outcome, BranchUpdate::AlreadyProposed(commit));
}

#[test]
fn adds_a_commit_to_the_branch_when_the_files_change() {
    let repo = sample_repo();
    let (_, first) = propose(&repo.open(), "main", &sample_changes()).unwrap();
    let updated = file_changes(&[(KUSTOMIZATION, Some("resources: [cr.yaml]\n"))]);

    let (outcome, second) = propose(&repo.open(), "main", &updated).unwrap();
    assert_eq!(outcome, BranchUpdate::FastForward { tip: first.clone() });
    assert_eq!(repo.parents(BRANCH), [first.id]);
    assert_eq!(
        changed_paths(&repo, "main", BRANCH),
        [KUSTOMIZATION],
        "the overlay file is no longer proposed"
    );

    let (outcome, _) = propose(&repo.open(), "main", &updated).unwrap();
    assert_eq!(outcome, BranchUpdate::AlreadyProposed(second));
    repo.assert_fsck_passes();
}

#[test]
fn removes_a_file_that_is_no_longer_proposed() {
    let repo = sample_repo();
    propose(&repo.open(), "main", &sample_changes()).unwrap();
    let mut fewer = sample_changes();
    fewer.retain(|path, _| path.as_str() == KUSTOMIZATION);

    let (outcome, _) = propose(&repo.open(), "main", &fewer).unwrap();
    assert!(
        matches!(outcome, BranchUpdate::FastForward { .. }),
        "{outcome:?}"
    );
    assert_eq!(changed_paths(&repo, "main", BRANCH), [KUSTOMIZATION]);
}

#[test]
fn merges_the_base_when_it_moved_and_the_files_differ() {
    let repo = sample_repo();
    let (_, first) = propose(&repo.open(), "main", &sample_changes()).unwrap();
    repo.write(KUSTOMIZATION, "resources:\n  - cr.yaml\n  - more.yaml\n");
    repo.write("clusters/prod/more.yaml", "kind: ConfigMap\n");
    let base = repo.commit("more");
    let updated = changes_for_kustomization("resources:\n  - cr.yaml\n  - more.yaml\n");

    let (outcome, merge) = propose(&repo.open(), "main", &updated).unwrap();
    assert!(matches!(outcome, BranchUpdate::Merge { .. }), "{outcome:?}");
    assert_eq!(repo.parents(BRANCH), [first.id, base]);
    assert_eq!(
        changed_paths(&repo, "main", BRANCH),
        [KUSTOMIZATION, OVERLAY]
    );

    let (outcome, _) = propose(&repo.open(), "main", &updated).unwrap();
    assert_eq!(outcome, BranchUpdate::AlreadyProposed(merge.clone()));

    // The base moves a second time, and the next merge builds on the first.
    repo.write(KUSTOMIZATION, "resources: []\n");
    repo.commit("less");
    propose(
        &repo.open(),
        "main",
        &changes_for_kustomization("resources: []\n"),
    )
    .unwrap();

    assert_eq!(repo.parents(BRANCH)[0], merge.id);
    assert_eq!(
        changed_paths(&repo, "main", BRANCH),
        [KUSTOMIZATION, OVERLAY]
    );

    repo.assert_fsck_passes();
}

#[test]
fn starts_again_when_its_branch_is_merged() {
    let repo = sample_repo();
    let (_, first) = propose(&repo.open(), "main", &sample_changes()).unwrap();
    repo.git(&["merge", "-q", "--no-ff", "-m", "merged", BRANCH]);
    let updated = file_changes(&[(OVERLAY, Some("kind: Incident\nstage: more\n"))]);

    let (outcome, _) = propose(&repo.open(), "main", &updated).unwrap();
    assert_eq!(outcome, BranchUpdate::New);
    assert_eq!(repo.parents(BRANCH), [repo.rev_parse("main")]);

    assert!(repo.is_ancestor(&first.id, BRANCH));
}

#[test]
fn builds_on_the_remote_branch_unless_that_would_lose_a_manual_commit() {
    let repo = sample_repo();
    let (_, first) = propose(&repo.open(), "main", &sample_changes()).unwrap();
    let clone = repo.clone_to("clone", &[]).with_local_settings();

    // The clone has no local branch.
    let (outcome, _) = propose(&clone.open(), "origin/main", &sample_changes()).unwrap();
    assert_eq!(outcome, BranchUpdate::AlreadyProposed(first.clone()));

    // The local branch falls behind the remote one.
    clone.git(&["branch", "-q", BRANCH, &format!("origin/{BRANCH}")]);

    let (_, second) = propose(
        &repo.open(),
        "main",
        &file_changes(&[(OVERLAY, Some("two\n"))]),
    )
    .unwrap();
    clone.git(&["fetch", "-q"]);
    let (outcome, _) = propose(
        &clone.open(),
        "origin/main",
        &file_changes(&[(OVERLAY, Some("three\n"))]),
    )
    .unwrap();

    assert_eq!(
        outcome,
        BranchUpdate::FastForward {
            tip: second.clone()
        }
    );
    assert_eq!(clone.parents(BRANCH), std::slice::from_ref(&second.id));

    // Make the branches diverge: commit on top of `first` while the remote branch is hidden.
    clone.git(&["update-ref", &format!("refs/heads/{BRANCH}"), &first.id]);
    let other = file_changes(&[(OVERLAY, Some("four\n"))]);
    clone.git(&["update-ref", "-d", &format!("refs/remotes/origin/{BRANCH}")]);
    propose(&clone.open(), "origin/main", &other).unwrap();
    clone.git(&["fetch", "-q"]);

    // An unpushed leeward commit is discarded in favour of the remote branch.
    let (outcome, _) = propose(
        &clone.open(),
        "origin/main",
        &file_changes(&[(OVERLAY, Some("five\n"))]),
    )
    .unwrap();
    assert_eq!(outcome, BranchUpdate::FastForward { tip: second });

    // An unpushed manual commit is never discarded.
    clone.git(&["update-ref", &format!("refs/heads/{BRANCH}"), &first.id]);
    clone.commit_on(BRANCH, "docs/README.md", "by a person\n");
    let hint = format!("git branch -m {BRANCH} kept-leeward-minio-a-protect");
    assert_fails(
        propose(&clone.open(), "origin/main", &sample_changes()),
        FailureKind::Refused,
        Some(&hint),
        &["have diverged"],
    );

    // Follow the hint, without its first word `git`.
    clone.git(&hint.split(' ').skip(1).collect::<Vec<_>>());
    propose(&clone.open(), "origin/main", &other).unwrap();
    clone.assert_fsck_passes();
}

#[test]
fn refuses_a_branch_without_a_leeward_commit() {
    let repo = sample_repo();
    repo.git(&["branch", BRANCH]);
    let manual_commit = repo.commit_on(BRANCH, "docs/x.md", "x\n");
    let hint = format!("git branch -m {BRANCH} kept-leeward-minio-a-protect");
    assert_fails(
        propose(&repo.open(), "main", &sample_changes()),
        FailureKind::Refused,
        Some(&hint),
        &["no commit from leeward"],
    );
    assert_eq!(repo.rev_parse(BRANCH), manual_commit);
}

#[test]
fn refuses_conflicting_and_invalid_branch_names() {
    let repo = sample_repo();
    repo.git(&["branch", "leeward"]);
    let hint = Some("git branch -m leeward kept-leeward");
    assert_fails(
        propose(&repo.open(), "main", &sample_changes()),
        FailureKind::Refused,
        hint,
        &["beside branch `leeward`"],
    );

    repo.git(&["branch", "-m", "leeward", "kept-leeward"]);
    repo.git(&["branch", "leeward/minio-a/protect/deep"]);
    let hint = Some("git branch -m leeward/minio-a/protect/deep kept-leeward-minio-a-protect-deep");
    assert_fails(
        propose(&repo.open(), "main", &sample_changes()),
        FailureKind::Refused,
        hint,
        &["cannot exist beside"],
    );

    let repository = repo.open();
    let base = repository.base(None).unwrap().commit;
    for branch in [
        "main",
        "leeward/a b/c",
        "leeward/../x",
        "leeward/a\n/b",
        "leeward/a.lock",
    ] {
        let request = CommitRequest {
            base: &base,
            branch,
            changes: &sample_changes(),
            incident: INCIDENT,
        };

        assert_fails(
            repository.prepare(&request).map(drop),
            FailureKind::Refused,
            None,
            &["not a branch of leeward"],
        );
    }
}

#[test]
fn keeps_modes_and_refuses_to_write_through_links_and_submodules() {
    let repo = sample_repo();
    repo.write("bin/run", "#!/bin/sh\n");
    std::fs::set_permissions(
        repo.path().join("bin/run"),
        std::fs::Permissions::from_mode(0o755),
    )
    .unwrap();
    std::os::unix::fs::symlink("clusters", repo.path().join("linked")).unwrap();
    repo.git(&["add", "-A"]);
    let head = repo.rev_parse("HEAD");
    // In Git, mode 160000 is a submodule, and 120000 is a symbolic link.
    repo.git(&[
        "update-index",
        "--add",
        "--cacheinfo",
        &format!("160000,{head},sub"),
    ]);

    repo.git(&["commit", "-q", "-m", "full"]);
    for (path, message) in [
        (
            "linked/x.yaml",
            "`linked/x.yaml` would be written through the symbolic link `linked`",
        ),
        (
            "sub/x.yaml",
            "`sub/x.yaml` would be written through the submodule `sub`",
        ),
        ("docs/README.md/x", "through the file `docs/README.md`"),
        ("linked", "`linked` is a symbolic link"),
        ("sub", "`sub` is a submodule"),
        ("clusters/prod", "`clusters/prod` is a folder"),
    ] {
        assert_fails(
            propose(&repo.open(), "main", &file_changes(&[(path, Some("x\n"))])),
            FailureKind::Refused,
            None,
            &[message],
        );
    }

    propose(
        &repo.open(),
        "main",
        &file_changes(&[("bin/run", Some("#!/bin/bash\n")), ("new.sh", Some("x\n"))]),
    )
    .unwrap();
    let modes = repo.git(&[
        "ls-tree",
        "--format=%(objectmode) %(path)",
        "-r",
        BRANCH,
        "bin",
        "new.sh",
        "sub",
        "linked",
    ]);

    assert_eq!(
        modes,
        "100755 bin/run\n120000 linked\n100644 new.sh\n160000 sub"
    );

    repo.assert_fsck_passes();
}

#[test]
fn is_not_disturbed_by_attributes_filters_and_hooks() {
    let repo = sample_repo();
    repo.write(
        ".gitattributes",
        "*.bin filter=lfs diff=lfs merge=lfs -text\n*.yaml text eol=crlf ident\n",
    );
    repo.write(
        "big.bin",
        "version https://git-lfs.github.com/spec/v1\noid sha256:00\nsize 5\n",
    );
    repo.commit("pointers");
    // Every filter and hook would fail if it ran.
    for key in ["filter.lfs.clean", "filter.lfs.smudge"] {
        repo.git(&["config", key, "false"]);
    }

    repo.git(&["config", "filter.lfs.required", "true"]);
    for hook in [
        "pre-commit",
        "commit-msg",
        "post-commit",
        "reference-transaction",
    ] {
        repo.write(&format!(".git/hooks/{hook}"), "#!/bin/sh\nexit 1\n");
        let path = repo.path().join(".git/hooks").join(hook);
        std::fs::set_permissions(path, std::fs::Permissions::from_mode(0o755)).unwrap();
    }

    propose(
        &repo.open(),
        "main",
        &file_changes(&[("a.yaml", Some("$Id$\n")), ("b.bin", Some("raw\n"))]),
    )
    .unwrap();

    assert_eq!(repo.show(BRANCH, "a.yaml"), "$Id$\n");
    assert_eq!(repo.show(BRANCH, "b.bin"), "raw\n");
}
