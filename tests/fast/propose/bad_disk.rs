//! `propose` in a repository to which it cannot write its objects or its branch.
//!
//! `FAILOVER` proposes to move the backups of `pxc-a/cluster1` from the storage `minio-a` to the
//! target `minio-b`. In expected errors, `@` stands for the temporary directory.

use std::process::Command;

use crate::support::exit_code::{EXTERNAL, REFUSED};
use crate::support::gitops::FAILOVER;
use crate::support::permissions;
use crate::support::repo::{Run, TestRepo};

/// Runs a shell line that must succeed.
fn sh(repo: &TestRepo, line: &str) {
    let run = Run::from_command(
        Command::new("sh")
            .current_dir(repo.path())
            .args(["-ec", line]),
    );
    assert_eq!(run.code, 0, "{line}: {run:?}");
}

#[test]
fn reports_a_locked_branch() {
    let repo = TestRepo::gitops();
    repo.write(".git/refs/heads/leeward/minio-a-1122/protect.lock", "");
    repo.assert_refuses(
        &FAILOVER,
        EXTERNAL,
        "error: failed to move branch `leeward/minio-a-1122/protect`\n\
        caused by: branch `leeward/minio-a-1122/protect` is locked by \
        `@/repo/.git/refs/heads/leeward/minio-a-1122/protect.lock`\n\
        hint: rm @/repo/.git/refs/heads/leeward/minio-a-1122/protect.lock\n",
    );
}

#[test]
fn reports_a_conflicting_branch_name() {
    let repo = TestRepo::gitops();
    repo.git(&["branch", "leeward"]);
    repo.assert_refuses(
        &FAILOVER,
        REFUSED,
        "error: failed to prepare `leeward/minio-a-1122/protect`\ncaused by: branch `leeward/minio-a-1122/protect` cannot exist beside branch `leeward`\nhint: git branch -m leeward kept-leeward\n",
    );
}

#[test]
fn reports_a_read_only_repository() {
    let repo = TestRepo::gitops();
    let wrapper = permissions::enforcing_wrapper();

    sh(&repo, "find .git -type d -exec chmod a-w {} +");
    repo.assert_refuses_through(
        wrapper,
        &FAILOVER,
        EXTERNAL,
        "error: failed to prepare `leeward/minio-a-1122/protect`\ncaused by: failed to write the object of `clusters/prod-a/pxc/kustomization.yaml`\ncaused by: permission denied: cannot write to `@/repo/.git/objects`\nhint: chmod -R u+w @/repo/.git/objects\n",
    );

    // The failed run left nothing behind that blocks the next one.
    sh(&repo, "find .git -type d -exec chmod u+w {} +");
    let run = repo.leeward_through(wrapper, &FAILOVER, &[]);

    run.assert_clean_exit();
}

#[test]
fn reports_an_exceeded_file_size_limit() {
    let repo = TestRepo::gitops();
    // With SIGXFSZ ignored, a write beyond the limit fails instead of killing the process.
    let limits = ["sh", "-c", "trap '' XFSZ; ulimit -f 0; exec \"$@\"", "sh"];
    repo.assert_refuses_through(
        &limits,
        &FAILOVER,
        EXTERNAL,
        "error: failed to prepare `leeward/minio-a-1122/protect`\n\
            caused by: failed to write the object of `clusters/prod-a/pxc/kustomization.yaml`\n\
            caused by: failed to write out file: File too large\n",
    );
}

#[test]
#[ignore = "group ci, needs root, to mount a tmpfs"]
fn reports_a_full_disk_and_leaves_the_repository_intact() {
    let repo = TestRepo::gitops();
    let before = repo.git(&["for-each-ref"]);
    let small = repo.temp_dir().join("small");
    std::fs::create_dir(&small).unwrap();
    let mount = Run::from_command(
        Command::new("unshare")
            .args(["-m", "mount", "-t", "tmpfs", "tmpfs"])
            .arg(&small),
    );

    assert_eq!(
        mount.code, 0,
        "this test needs root, to mount a tmpfs: {mount:?}"
    );

    // Copy the repository to a small tmpfs, fill that, run leeward, and copy the result to `after`.
    let line = "mount -t tmpfs -o size=2m tmpfs ../small && cp -a . ../small/repo && cd ../small/repo \
        && (cat /dev/zero > ../fill || true) 2>&- ; \"$@\"; code=$?; rm ../fill; cp -a . ../../after; exit $code";
    let run = repo.leeward_through(&["unshare", "-m", "sh", "-c", line, "sh"], &FAILOVER, &[]);
    assert_eq!((run.code, run.stdout.as_str()), (EXTERNAL, ""), "{run:?}");
    assert_eq!(
        run.stderr,
        "error: failed to prepare `leeward/minio-a-1122/protect`\n\
         caused by: failed to write the object of `clusters/prod-a/pxc/kustomization.yaml`\n\
         caused by: failed to write out file: No space left on device\n"
    );

    let after = repo.temp_dir().join("after");
    let refs = repo.git(&["-C", after.to_str().unwrap(), "for-each-ref"]);
    assert_eq!(refs, before);

    repo.git(&["-C", after.to_str().unwrap(), "fsck", "--strict"]);
}
