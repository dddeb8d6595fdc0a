//! Tests how the adapter finds the base, the commit that a proposal starts from: by default and
//! from `--base`. Also tests how it describes the base branch and lists the proposal branches.
//!
//! `base(None)` chooses the default. `assert_fails` takes the kind of error, its hint, and parts of
//! its message.

use leeward_core::failure::FailureKind;

use crate::support::git_adapter::fixture::{
    BRANCH, TestRepoExt as _, assert_fails, propose, sample_changes, sample_repo,
};
use crate::support::repo::TestRepo;

fn default_base(repo: &TestRepo) -> String {
    repo.open().base(None).unwrap().name
}

#[test]
fn prefers_the_default_branch_of_the_remote() {
    let repo = sample_repo();
    repo.git(&["branch", "-m", "trunk"]);
    let clone = repo.clone_to("clone", &[]).with_local_settings();
    clone.write("local.txt", "not pushed\n");
    clone.commit("local");
    assert_eq!(default_base(&clone), "origin/trunk");
    assert_eq!(
        clone.open().base(None).unwrap().commit.id,
        repo.rev_parse("trunk")
    );
}

#[test]
fn falls_back_to_main_or_master_if_the_remote_has_no_default() {
    let repo = sample_repo();
    let clone = repo.clone_to("clone", &[]).with_local_settings();
    clone.git(&["remote", "set-head", "origin", "--delete"]);
    assert_eq!(default_base(&clone), "origin/main");

    repo.git(&["branch", "master"]);
    clone.git(&["fetch", "-q"]);
    assert_fails(
        clone.open().base(None),
        FailureKind::Refused,
        Some("--base origin/main"),
        &["both `main` and `master`"],
    );

    // A default that points to a missing branch is ignored.
    clone.git(&["update-ref", "-d", "refs/remotes/origin/main"]);
    clone.git(&[
        "symbolic-ref",
        "refs/remotes/origin/HEAD",
        "refs/remotes/origin/gone",
    ]);
    assert_eq!(default_base(&clone), "origin/master");

    clone.git(&["update-ref", "-d", "refs/remotes/origin/master"]);
    assert_fails(
        clone.open().base(None),
        FailureKind::Refused,
        Some("--base REV"),
        &["`origin`"],
    );
}

#[test]
fn chooses_among_several_remotes() {
    let repo = sample_repo();
    for remote in ["fork", "other"] {
        repo.git(&[
            "remote",
            "add",
            remote,
            &format!("file://{}", repo.path().display()),
        ]);
        repo.git(&["fetch", "-q", remote]);
    }

    assert_fails(
        repo.open().base(None),
        FailureKind::Refused,
        Some("--base fork/main"),
        &["`fork`, `other`"],
    );

    // The order is: the remote that the current branch tracks, then `origin`, then the only remote.
    repo.git(&["config", "branch.main.remote", "other"]);
    assert_eq!(default_base(&repo), "other/main");

    // `.` means that the branch tracks a local branch.
    repo.git(&["config", "branch.main.remote", "."]);
    repo.git(&["remote", "rename", "fork", "origin"]);
    assert_eq!(default_base(&repo), "origin/main");

    repo.git(&["remote", "remove", "origin"]);
    assert_eq!(default_base(&repo), "other/main");
}

#[test]
fn takes_the_checked_out_branch_without_a_remote() {
    let repo = sample_repo();
    repo.git(&["switch", "-q", "-c", "feature/x"]);
    assert_eq!(default_base(&repo), "feature/x");

    // A checked-out proposal branch is not the base, because it is not merged yet.
    repo.git(&["switch", "-q", "-c", "leeward/minio-a-1122/protect"]);
    assert_eq!(default_base(&repo), "main");

    repo.git(&["switch", "-q", "--detach"]);
    assert_eq!(default_base(&repo), "main");

    repo.git(&["branch", "master"]);
    assert_fails(
        repo.open().base(None),
        FailureKind::Refused,
        Some("--base REV"),
        &["no branch of yours is checked out"],
    );
}

#[test]
fn refuses_an_unborn_branch_and_a_remote_that_was_never_fetched() {
    let repo = TestRepo::empty();
    assert_fails(
        repo.open().base(None),
        FailureKind::Refused,
        Some("--base REV"),
        &["`main` has no commit yet"],
    );

    repo.git(&["remote", "add", "origin", "https://example.org/x.git"]);
    assert_fails(
        repo.open().base(None),
        FailureKind::Refused,
        Some("git fetch origin"),
        &["`origin`"],
    );
}

#[test]
fn resolves_revisions_and_refuses_missing_ones() {
    let repo = sample_repo();
    let first = repo.rev_parse("main");
    repo.git(&["tag", "-a", "v1", "-m", "one"]);
    let repository = repo.open();
    for rev in ["v1", "main", "HEAD", "main^{commit}", &first[..10]] {
        let base = repository.base(Some(rev)).unwrap();
        assert_eq!(
            (base.commit.id.as_str(), base.name.as_str()),
            (first.as_str(), rev)
        );
        assert_eq!(base.commit.short_id(), &first[..7]);
        assert_eq!(base.commit.summary.as_str(), "first");
    }

    let hint = Some("--base main");
    for missing in [
        "nope",
        "main~1",
        "deadbeef",
        "deadbeefdeadbeefdeadbeefdeadbeefdeadbeef",
        "v2^{}",
        "main@{upstream}",
    ] {
        assert_fails(
            repository.base(Some(missing)),
            FailureKind::Refused,
            hint,
            &[&format!("`{missing}`")],
        );
    }

    for invalid in ["", "a b", "..", "main..v1", "\u{7}", "a\n"] {
        assert_fails(
            repository.base(Some(invalid)),
            FailureKind::Refused,
            hint,
            &["failed to resolve revision"],
        );
    }

    assert_fails(
        repository.base(Some("main:docs")),
        FailureKind::Refused,
        Some("--base REV"),
        &["not a commit"],
    );
}

#[test]
fn an_unreadable_commit_is_not_reported_as_missing() {
    let repo = sample_repo();
    let first = repo.rev_parse("main");
    let object = repo
        .path()
        .join(".git/objects")
        .join(&first[..2])
        .join(&first[2..]);
    std::fs::remove_file(object).unwrap();

    assert_fails(
        repo.open().base(Some("main")),
        FailureKind::External,
        Some("git fsck --full"),
        &["`main`"],
    );
    assert_fails(
        repo.open().base(None),
        FailureKind::External,
        None,
        &["refs/heads/main"],
    );
}

#[test]
fn lists_local_and_remote_leeward_branches_once() {
    let repo = sample_repo();
    propose(&repo.open(), "main", &sample_changes()).unwrap();
    repo.git(&["branch", "leeward/minio-a/resume", "main"]);
    // This name lacks the form `leeward/INCIDENT/STAGE`, so it is not listed.
    repo.git(&["branch", "leeward/odd", "main"]);
    let clone = repo.clone_to("clone", &[]).with_local_settings();
    clone.git(&["branch", BRANCH, "main"]);
    let main = clone.rev_parse("main");

    let list_branches = |repo: &TestRepo| repo.open().leeward_branches().unwrap();
    let found: Vec<(String, String)> = list_branches(&clone)
        .into_iter()
        .map(|(name, commit)| (name, commit.id))
        .collect();
    let published = clone.rev_parse(&format!("origin/{BRANCH}"));

    assert_eq!(
        found,
        [
            (BRANCH.to_owned(), published),
            ("leeward/minio-a/resume".to_owned(), main)
        ],
        "the remote branch wins over a local branch that is behind"
    );
    assert_eq!(list_branches(&repo).len(), 2);
}

#[test]
fn finds_the_target_branch_and_whether_it_is_the_default() {
    let repo = sample_repo();
    repo.git(&["branch", "release/1"]);
    let clone = repo.clone_to("clone", &[]).with_local_settings();
    let branch_and_is_default = |base: Option<&str>| {
        let repository = clone.open();
        let target = repository
            .base_branch(&repository.base(base).unwrap())
            .unwrap();
        (target.branch, target.is_default)
    };

    let main = (Some("main".to_owned()), Some(true));
    for base in [
        None,
        Some("main"),
        Some("origin/main"),
        Some("origin/HEAD"),
        Some("refs/heads/main"),
    ] {
        assert_eq!(branch_and_is_default(base), main, "{base:?}");
    }

    assert_eq!(
        branch_and_is_default(Some("origin/release/1")),
        (Some("release/1".to_owned()), Some(false))
    );
    // This revision names no branch.
    assert_eq!(branch_and_is_default(Some("HEAD~0")), (None, None));

    // Without `origin/HEAD`, the default branch is unknown.
    clone.git(&["remote", "set-head", "origin", "--delete"]);
    assert_eq!(
        branch_and_is_default(Some("main")),
        (Some("main".to_owned()), None)
    );
}

#[test]
fn remote_urls_are_returned_without_credentials() {
    let repo = sample_repo();
    let base = repo.open().base(None).unwrap();
    assert_eq!(
        repo.open().base_branch(&base).unwrap().remote_urls,
        Vec::<String>::new()
    );

    repo.git(&[
        "remote",
        "add",
        "far",
        "https://me:geheim@git.example.org/dba/fleet.git",
    ]);
    assert_eq!(
        repo.open().base_branch(&base).unwrap().remote_urls,
        ["https://git.example.org/dba/fleet.git"]
    );
}
