//! Runs the scripts of leeward's GitHub Actions with the variables that a Gitea runner sets, which
//! have GitHub's names.

use std::path::{Path, PathBuf};

use super::{BRANCH, create_repository, list_pulls};
use crate::support::action::{action_command, action_output};
use crate::testbed::Testbed;
use crate::testbed::gitea::GiteaRepo;
use crate::testbed::process::search_path;

/// A CI runner for one repository. Like a stock runner, it has no Git identity.
struct Runner<'a> {
    testbed: &'a Testbed,
    repository: &'a GiteaRepo<'a>,
    outputs_file: PathBuf,
    summary_file: PathBuf,
}

impl Runner<'_> {
    /// Runs an action in `checkout`, asserts that it succeeds, and returns its `GITHUB_OUTPUT`.
    fn run(&self, action: &str, inputs: &[(&str, &str)], checkout: &Path, git_ref: &str) -> String {
        let gitea = self.testbed.gitea();
        let origin = gitea.origin();
        let leeward_folder = Path::new(env!("CARGO_BIN_EXE_leeward")).parent().unwrap();
        std::fs::write(&self.outputs_file, "").unwrap();

        let mut bash = self.testbed.command("bash");
        bash.current_dir(checkout)
            .env("LEEWARD_NOW", "2026-11-22T10:00:00Z")
            .env(
                "PATH",
                format!("{}:{}", leeward_folder.display(), search_path()),
            )
            .env("GITHUB_SERVER_URL", &origin)
            .env("GITHUB_API_URL", format!("{origin}/api/v1"))
            .env(
                "GITHUB_REPOSITORY",
                self.repository.api_path().trim_start_matches("/repos/"),
            )
            .env("GITHUB_REF", git_ref)
            .env("GITHUB_OUTPUT", &self.outputs_file)
            .env("GITHUB_STEP_SUMMARY", &self.summary_file);

        let inputs = [inputs, &[("token", gitea.token())]].concat();
        let output = action_command(action, &inputs, bash).output().unwrap();
        assert!(output.status.success(), "{output:?}");
        std::fs::read_to_string(&self.outputs_file).unwrap()
    }
}

pub(crate) fn actions_open_a_pull_request_and_comment_on_it(testbed: &Testbed) {
    let repository = create_repository(testbed.gitea(), "pull-action");
    let runner_folder = testbed.folder("pull-action-files");
    let runner = Runner {
        testbed,
        repository: &repository,
        outputs_file: runner_folder.join("outputs"),
        summary_file: runner_folder.join("summary"),
    };

    let propose_inputs = [
        ("storage", "minio-a"),
        ("to", "minio-b"),
        ("reason", "minio-a refuses connections"),
    ];
    // The first run opens the pull request, and the second changes nothing.
    for operation in ["created", "none"] {
        let outputs = runner.run(
            "propose",
            &propose_inputs,
            repository.folder(),
            "refs/heads/main",
        );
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

    let live = format!("{}/overlays/live/prod-a.yaml", env!("CARGO_MANIFEST_DIR"));
    let preview_inputs = [("live", live.as_str()), ("cluster", "pxc-a/cluster1")];
    for operation in ["created", "none"] {
        let outputs = runner.run("preview", &preview_inputs, &clone, "refs/pull/1/merge");
        let values = ["operation", "pull-request-number", "exit-meaning"]
            .map(|name| action_output(&outputs, name).unwrap());
        assert_eq!(values, [operation, "1", "differences"]);
    }

    assert_eq!(list_pulls(testbed, &repository)[0]["comments"], 1);
    let summary = std::fs::read_to_string(&runner.summary_file).unwrap();
    assert!(
        summary.starts_with("## Failover: incident minio-a-1122, ")
            && summary.contains("pxc-a/cluster1"),
        "{summary}"
    );
}
