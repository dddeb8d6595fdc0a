//! Runs the scripts of leeward's GitHub Actions with the variables that a Gitea runner sets, which
//! have GitHub's names.

use super::{BRANCH, create_repository, list_pulls, parse_output};
use crate::support::action::{action_command, action_output};
use crate::testbed::Testbed;

pub(crate) fn actions_open_a_pull_request_and_comment_on_it(testbed: &Testbed) {
    let repository = create_repository(testbed.gitea(), "pull-action");
    let files = testbed.folder("pull-action-files");
    let live = format!("{}/overlays/live/prod-a.yaml", env!("CARGO_MANIFEST_DIR"));
    // Returns the exit code, stderr and the text of `GITHUB_OUTPUT`.
    let run_action =
        |action: &str, inputs: &[(&str, &str)], folder: &std::path::Path, git_ref: &str| {
            let origin = testbed.gitea().origin();
            // As on a stock runner, no Git identity is set.
            let mut bash = testbed.command("bash");
            bash.current_dir(folder)
                .env("LEEWARD_NOW", "2026-11-22T10:00:00Z");
            let leeward_folder = std::path::Path::new(env!("CARGO_BIN_EXE_leeward"))
                .parent()
                .unwrap();
            bash.env(
                "PATH",
                format!(
                    "{}:{}",
                    leeward_folder.display(),
                    crate::testbed::process::search_path()
                ),
            );

            bash.env("GITHUB_SERVER_URL", &origin)
                .env("GITHUB_API_URL", format!("{origin}/api/v1"))
                .env(
                    "GITHUB_REPOSITORY",
                    repository.api_path().trim_start_matches("/repos/"),
                )
                .env("GITHUB_REF", git_ref);
            let outputs = files.join("outputs");
            std::fs::write(&outputs, "").unwrap();
            bash.env("GITHUB_OUTPUT", &outputs)
                .env("GITHUB_STEP_SUMMARY", files.join("summary"));

            let inputs = [inputs, &[("token", testbed.gitea().token())]].concat();
            let run = parse_output(&action_command(action, &inputs, bash).output().unwrap());
            (
                run.code,
                run.stderr,
                std::fs::read_to_string(outputs).unwrap(),
            )
        };

    let propose_inputs = [
        ("storage", "minio-a"),
        ("to", "minio-b"),
        ("reason", "minio-a refuses connections"),
    ];
    // The first run opens the pull request, and the second changes nothing.
    for operation in ["created", "none"] {
        let (code, stderr, outputs) = run_action(
            "propose",
            &propose_inputs,
            repository.folder(),
            "refs/heads/main",
        );
        assert_eq!(code, Some(0), "{stderr}");
        let values = ["operation", "branch", "pull-request-number", "exit-meaning"]
            .map(|name| action_output(&outputs, name).unwrap());
        assert_eq!(values, [operation, BRANCH, "1", "done"]);
    }

    // A pull request's pipeline has the head checked out, and the number in `GITHUB_REF`.
    let clone = testbed.folder("pull-action-clone").join("clone");
    let url = repository.git(&["remote", "get-url", "origin"]).unwrap();
    repository
        .git(&["clone", "-q", &url, clone.to_str().unwrap()])
        .unwrap();
    repository
        .git(&[
            "-C",
            clone.to_str().unwrap(),
            "switch",
            "-q",
            "--detach",
            &format!("origin/{BRANCH}"),
        ])
        .unwrap();

    let preview_inputs = [("live", live.as_str()), ("cluster", "pxc-a/cluster1")];
    for operation in ["created", "none"] {
        let (code, stderr, outputs) =
            run_action("preview", &preview_inputs, &clone, "refs/pull/1/merge");
        assert_eq!(code, Some(0), "{stderr}");
        let values = ["operation", "pull-request-number", "exit-meaning"]
            .map(|name| action_output(&outputs, name).unwrap());
        assert_eq!(values, [operation, "1", "differences"]);
    }

    assert_eq!(list_pulls(testbed, &repository)[0]["comments"], 1);
    let summary = std::fs::read_to_string(files.join("summary")).unwrap();
    assert!(
        summary.starts_with("## Failover: incident minio-a-1122, ")
            && summary.contains("pxc-a/cluster1"),
        "{summary}"
    );
}
