//! Tests the container image without a container runtime.
//!
//! The test builds the image's file system with `.github/image/rootfs`, and runs leeward in it with
//! `chroot` as the image's user. It compares the `Containerfile` as text only.

use std::path::Path;
use std::process::Command;

use crate::support::repo::{Run, TestRepo};

/// A script that takes a root folder and a command. It mounts two devices there, and runs the
/// command as the image's user.
const ENTER_IMAGE: &str = r#"root=$1; shift
for device in null urandom; do touch "$root/dev/$device"; mount --bind "/dev/$device" "$root/dev/$device" || exit 125; done
chroot=$(command -v chroot)
exec env -i HOME=/tmp PATH=/usr/bin:/bin LEEWARD_NOW=2026-11-22T10:00:00Z "$chroot" --userspec=10001:10001 "$root" "$@""#;

fn run_in_image(root: &Path, command: &[&str]) -> Run {
    let mut unshare = Command::new("unshare");
    unshare
        .args([
            "--mount",
            "sh",
            "-c",
            ENTER_IMAGE,
            "sh",
            root.to_str().unwrap(),
        ])
        .args(command);

    let run = Run::from_command(&mut unshare);
    // 125 is the exit code of `ENTER_IMAGE` if a mount fails.
    let lacks_privileges = run.code == 125 || run.stderr.starts_with("unshare: ");
    assert!(
        !lacks_privileges,
        "this test needs root, with permission to create a mount namespace: {run:?}"
    );

    run
}

#[test]
#[ignore = "needs root, unshare, chroot and ldd"]
fn leeward_works_in_the_image_as_an_unprivileged_user() {
    let repo = TestRepo::empty();
    let folder = repo.temp_dir().join("image");
    let root = repo.temp_dir().join("root");

    let mut rootfs = Command::new(concat!(env!("CARGO_MANIFEST_DIR"), "/.github/image/rootfs"));
    let built = Run::from_command(rootfs.args([Path::new(env!("CARGO_BIN_EXE_leeward")), &folder]));
    assert_eq!(built.code, 0, "{built:?}");

    std::fs::create_dir(&root).unwrap();
    let tar = Run::from_command(
        Command::new("tar")
            .arg("-xpf")
            .arg(folder.join("rootfs.tar"))
            .arg("-C")
            .arg(&root),
    );
    assert_eq!(tar.code, 0, "{tar:?}");

    let version = run_in_image(&root, &["leeward", "--version"]);
    assert!(
        version.code == 0 && version.stdout.starts_with("leeward "),
        "{version:?}"
    );

    // The user is not root and cannot write to /etc, but can run the demo and push a proposal in
    // /tmp.
    let script = "set -e; id -u; git --version >&2; if mkdir /etc/x 2>/dev/null; then exit 8; fi; cd /tmp\n\
                  leeward demo --dir demo >/dev/null; cd demo; git reset -q --hard $(git rev-list --max-parents=0 HEAD)\n\
                  git init -q --bare ../remote; git remote add origin ../remote; git push -q origin HEAD:main\n\
                  git fetch -q; leeward propose --all --storage minio-a --to minio-b --incident again --push >/dev/null || exit 9";
    let run = run_in_image(&root, &["sh", "-c", script]);
    assert_eq!((run.code, run.stdout.as_str()), (0, "10001\n"), "{run:?}");

    let containerfile = std::fs::read_to_string(folder.join("Containerfile")).unwrap();
    let steps: Vec<&str> = containerfile
        .lines()
        .filter(|line| !line.starts_with('#'))
        .collect();
    let expected = [
        "FROM scratch",
        "ADD rootfs.tar /",
        "USER 10001:10001",
        "ENV HOME=/tmp PATH=/usr/bin:/bin",
        "WORKDIR /tmp",
        "ENTRYPOINT [\"/usr/bin/leeward\"]",
    ];

    assert_eq!(steps, expected);
}
