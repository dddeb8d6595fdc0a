//! A run that ends in the middle of a write leaves no partial file.
//!
//! With `ulimit -f`, the kernel kills a process at the write that exceeds the limit. If the process
//! ignores the signal, the write fails instead.

use crate::support::gitops::FAILOVER;
use crate::support::repo::TestRepo;

#[test]
fn init_completes_after_a_run_that_was_killed_while_writing() {
    let repo = TestRepo::gitops();
    repo.git(&["rm", "--quiet", "leeward.yaml"]);
    repo.commit("Remove the configuration");

    let script = "ulimit -c 0; ulimit -f 0; exec leeward init --offline";
    let killed = repo.shell_command(script).output().unwrap();
    assert_eq!(killed.status.code(), None, "{killed:?}");
    assert!(!repo.path().join("leeward.yaml").exists());

    repo.leeward(&["init", "--offline"]).success();
    assert!(repo.read("leeward.yaml").contains("version: 1"));
}

#[test]
fn outputs_that_do_not_fit_leave_the_file_unchanged() {
    let repo = TestRepo::gitops();
    // With the branch in place, the second run writes nothing to Git.
    repo.leeward(&FAILOVER).success();

    // The size of a block depends on the shell, so fill the file to learn the limit.
    let limit = "trap '' XFSZ; ulimit -f 1";
    repo.shell_command(&format!("{limit}; yes > ../outputs"))
        .output()
        .unwrap();
    let almost_full = repo.read("../outputs").split_off(4);
    repo.write("../outputs", &almost_full);

    let script = format!(
        "{limit}; LEEWARD_DOTENV=../outputs leeward {}",
        FAILOVER.join(" ")
    );
    let output = repo.shell_command(&script).output().unwrap();

    let stderr = String::from_utf8_lossy(&output.stderr);
    assert!(
        stderr.contains("failed to write to `../outputs`"),
        "{stderr}"
    );
    assert_eq!(repo.read("../outputs"), almost_full);
}

#[test]
fn outputs_can_go_to_standard_output() {
    let run = TestRepo::gitops().leeward_with_env(&FAILOVER, &[("LEEWARD_DOTENV", "/dev/stdout")]);

    assert!(run.success().stdout.contains("EXIT_MEANING="));
}
