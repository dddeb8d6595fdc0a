//! Tests proposals that hit a read-only repository, a full disk or SIGKILL. The repository must
//! stay intact, and the next run must succeed.

use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;

use leeward_adapters::git::BranchUpdate;

use crate::git::child_process::{propose_command, run_child};
use crate::support::git_adapter::fixture::{
    BRANCH, TestRepoExt as _, propose, sample_changes, sample_repo,
};
use crate::support::permissions;
use crate::support::repo::TestRepo;

fn run_shell(dir: &Path, line: &str) {
    assert!(
        Command::new("sh")
            .current_dir(dir)
            .args(["-ec", line])
            .status()
            .unwrap()
            .success(),
        "{line}"
    );
}

/// Asserts that `git for-each-ref` still prints `branches` and that the repository is not corrupt.
fn assert_unchanged(repo: &TestRepo, branches: &str) {
    assert_eq!(repo.git(&["for-each-ref"]), branches);
    repo.assert_fsck_passes();
}

/// Asserts that a child process failed because of its environment, with a message that contains
/// `expected`.
#[track_caller]
fn assert_write_fails(child: &mut Command, expected: &str) {
    let error = run_child(child).error();
    assert_eq!(error.kind, "outside", "{error:?}");
    assert!(error.message.contains(expected), "{error:?}");
}

#[test]
fn reports_a_read_only_repository() {
    let repo = sample_repo();
    let branches = repo.git(&["for-each-ref"]);
    let mut child = propose_command(permissions::enforcing_wrapper(), &repo.path());

    // First the objects are read-only, and then only the branches.
    run_shell(
        &repo.path(),
        "find .git/objects -type d -exec chmod a-w {} +",
    );
    assert_write_fails(&mut child, "failed to write the object of `clusters/prod/");

    run_shell(
        &repo.path(),
        "find .git/objects -type d -exec chmod u+w {} + && chmod a-w .git/refs/heads",
    );
    assert_write_fails(&mut child, &format!("failed to move branch `{BRANCH}`"));

    run_shell(&repo.path(), "chmod u+w .git/refs/heads");
    assert_unchanged(&repo, &branches);

    propose(&repo.open(), "main", &sample_changes()).unwrap();
}

#[test]
fn reports_an_exceeded_file_size_limit() {
    let repo = sample_repo();
    let branches = repo.git(&["for-each-ref"]);
    // With SIGXFSZ ignored, a write beyond the limit fails instead of killing the process.
    let mut child = propose_command(
        &["sh", "-c", "trap '' XFSZ; ulimit -f 0; exec \"$@\"", "sh"],
        &repo.path(),
    );
    assert_write_fails(&mut child, "failed to write the object of `clusters/prod/");
    assert_unchanged(&repo, &branches);

    propose(&repo.open(), "main", &sample_changes()).unwrap();
}

#[test]
#[ignore = "group ci, needs root, to mount a tmpfs"]
fn reports_a_full_disk() {
    let repo = sample_repo();
    let mount = repo.temp_dir().join("small");
    std::fs::create_dir(&mount).unwrap();
    let trial = Command::new("unshare")
        .args(["-m", "mount", "-t", "tmpfs", "tmpfs"])
        .arg(&mount)
        .output();

    assert!(
        trial.is_ok_and(|output| output.status.success()),
        "this test needs permission to mount a tmpfs"
    );

    // Copy the repository to a small disk, fill the disk, run the child, and copy the repository
    // out for inspection.
    let line = format!(
        "mount -t tmpfs -o size=4m tmpfs {0} && cp -a {1} {0}/repo && (cat /dev/zero > {0}/fill || true) 2>&- ; \
         {{ \"$@\"; }} 2>&1 | cat; rm {0}/fill; cp -a {0}/repo {0}.after",
        mount.display(),
        repo.path().display()
    );
    let mut child = propose_command(
        &["unshare", "-m", "sh", "-c", &line, "sh"],
        &mount.join("repo"),
    );

    assert_write_fails(&mut child, "No space left on device");

    let after = repo.sibling("small.after");
    assert_unchanged(&after, &repo.git(&["for-each-ref"]));

    propose(&after.open(), "main", &sample_changes()).unwrap();
}

#[test]
fn the_next_run_makes_the_same_commit_after_a_kill() {
    let (_, expected) = propose(&sample_repo().open(), "main", &sample_changes()).unwrap();
    let mut killed_runs = 0;
    let mut stale_locks = 0;
    let mut round: u64 = 0;

    // Try 20 growing delays. If the child always finished first, go on with shorter and shorter
    // ones.
    while round < 20 || (killed_runs == 0 && round < 60) {
        let repo = sample_repo();
        let before = repo.work_tree_snapshot();
        let mut child = propose_command(&[], &repo.path())
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .spawn()
            .unwrap();
        let delay_micros = if round < 20 {
            2_000 + 700 * round
        } else {
            50 * (60 - round)
        };
        std::thread::sleep(Duration::from_micros(delay_micros));
        round += 1;
        child.kill().unwrap();
        if !child.wait().unwrap().success() {
            killed_runs += 1;
        }

        assert_eq!(before, repo.work_tree_snapshot());
        repo.assert_fsck_passes();

        // leeward never removes a stale lock itself, so do what its hint tells the user.
        let lock = repo.path().join(format!(".git/refs/heads/{BRANCH}.lock"));
        if lock.exists() {
            stale_locks += 1;
            std::fs::remove_file(&lock).unwrap();
        }

        let (outcome, commit) = propose(&repo.open(), "main", &sample_changes()).unwrap();
        assert!(
            matches!(
                outcome,
                BranchUpdate::New | BranchUpdate::AlreadyProposed(_)
            ),
            "{outcome:?}"
        );
        assert_eq!(commit.id.as_str(), expected.id.as_str());
        assert_eq!(repo.rev_parse(BRANCH).as_str(), expected.id.as_str());

        repo.assert_fsck_passes();
    }

    assert!(
        killed_runs > 0,
        "every run of {round} ended before it could be killed"
    );

    eprintln!(
        "{round} rounds: {killed_runs} killed before the end, {stale_locks} holding the lock"
    );
}
