//! Tests how `leeward init` gives a pipeline its program if there is no download.

use crate::support::release::ReleaseServer;
use crate::support::setup::{init, list_commands, read_yaml, unconfigured_repo};

/// Keeps `advance` in the pipeline. A `CronJob` could not clone the local remote.
const ACCEPT: &str = "--accept-risk=shared-secrets";

#[test]
fn without_a_release_the_program_goes_into_the_repository() {
    let repo = unconfigured_repo();
    let remote = repo.add_remote("origin");
    let find_upload = || {
        let report = init(&repo, &["--ci", "gitea", ACCEPT]);
        let commands = list_commands(&report);
        commands
            .into_iter()
            .find(|line| line.contains("git mktree"))
    };

    let output = repo
        .shell_command(&find_upload().unwrap())
        .output()
        .unwrap();

    assert!(output.status.success(), "{output:?}");
    let workflow = read_yaml(&repo, ".gitea/workflows/leeward.yml");
    assert_eq!(workflow["env"]["LEEWARD_ARCHIVE_URL"], "");
    let checksum = workflow["env"]["LEEWARD_ARCHIVE_SHA256"].as_str().unwrap();
    let file = format!("refs/programs/leeward/{checksum}:leeward");
    let script = format!("git cat-file blob {file} | sha256sum");
    let output = remote.shell_command(&script).output().unwrap();
    assert!(output.stdout.starts_with(checksum.as_bytes()), "{output:?}");
    assert_eq!(
        remote.git(&["branch", "--format=%(refname)"]),
        "refs/heads/main"
    );
    assert_eq!(find_upload(), None);

    let release = ReleaseServer::start();
    let again = repo.leeward(&[
        "init",
        "--ci",
        "gitea",
        ACCEPT,
        "--release-url",
        &release.url(),
    ]);
    let line = format!("LEEWARD_ARCHIVE_URL: \"{}/leeward-", release.url());
    assert!(again.stdout.contains(&line), "{again:?}");
    assert_eq!(read_yaml(&repo, ".gitea/workflows/leeward.yml"), workflow);
}
