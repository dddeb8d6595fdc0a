//! Shell completion, run in a real bash. It offers the clusters, storages, targets and incidents of
//! the repository.

use crate::support::repo::{LEEWARD, TestRepo};

/// Returns bash's completions for the last argument.
fn complete(repo: &TestRepo, dir: &std::path::Path, args: &[&str]) -> Vec<String> {
    // Simulate a press of Tab (character 9). Bash passes the command, the current word and the
    // previous word to the completion function.
    let script = r#"
        source <("$LEEWARD" completions bash)
        COMP_WORDS=(leeward "$@"); COMP_CWORD=$#; COMP_TYPE=9
        _clap_complete_leeward leeward "${@: -1}" "${@: -2:1}"
        printf '%s\n' "${COMPREPLY[@]}""#;
    let mut bash = repo.command("bash");
    bash.current_dir(dir)
        .env("LEEWARD", LEEWARD)
        .args(["-c", script, "bash"])
        .args(args);

    let output = bash.output().unwrap();
    assert_eq!(String::from_utf8_lossy(&output.stderr), "", "{args:?}");
    String::from_utf8(output.stdout)
        .unwrap()
        .split_whitespace()
        .map(str::to_owned)
        .collect()
}

#[test]
fn completes_names_from_the_repository() {
    let repo = TestRepo::gitops();
    repo.leeward(&[
        "propose",
        "--all",
        "--storage",
        "minio-a",
        "--to",
        "minio-b",
    ])
    .success();

    // A name that a shell would run is not offered.
    repo.replace(
        "base/pxc/cluster.yaml",
        "    storages:\n",
        "    storages:\n      'minio-a-$(reboot)': {type: s3}\n",
    );
    repo.commit("a storage");

    let complete = |args: &[&str]| complete(&repo, &repo.path(), args);
    assert_eq!(
        complete(&["plan", "--cluster", ""]),
        ["pxc-a/cluster1", "pxc-b/cluster1"]
    );
    assert_eq!(
        complete(&["diagnose", "--cluster", "pxc-b"]),
        ["pxc-b/cluster1"]
    );
    assert_eq!(
        complete(&["plan", "--storage", "minio-a-"]),
        ["minio-a-binlogs"]
    );
    assert_eq!(complete(&["propose", "--to", ""]), ["minio-b", "nas"]);
    assert_eq!(complete(&["verify", "--incident", ""]), ["minio-a-1122"]);
    assert_eq!(complete(&["withdraw", "minio"]), ["minio-a-1122"]);
    assert_eq!(
        complete(&["plan", "--stage", ""]),
        ["protect", "resume", "failback", "cleanup"]
    );
    assert_eq!(complete(&["pl"]), ["plan"]);
}

#[test]
fn completes_only_flags_outside_a_repository() {
    let repo = TestRepo::empty();
    assert_eq!(
        complete(&repo, repo.temp_dir(), &["plan", "--cluster", ""]),
        Vec::<String>::new()
    );
    assert_eq!(
        complete(&repo, repo.temp_dir(), &["plan", "--stag"]),
        ["--stage"]
    );
}
