//! Runs the GitLab job from `docs/reference/jobs.md` and the scripts of the GitHub Actions against
//! a fake forge.
//!
//! A forge is GitHub, GitLab or Gitea. `CANARY` is its token. Most jobs run twice: the first run
//! reports the operation `created`, and the second reports `none`.

use std::process::Command;

use leeward_adapters::forge::ForgeKind;
use serde_json::Value;

use crate::support::action::{action_command, action_output};
use crate::support::forge::fixture::{BRANCH, CANARY, token_variable};
use crate::support::forge::hosted_repo::{HostedRepo, LIVE_OBJECTS_FILE, run_without_leak};
use crate::support::git;
use crate::support::repo::{Run, search_path_with_leeward};

/// Text from an alert. It creates the file `burnt` if a script passes it to the shell unquoted.
const REASON: &str = "- it burns; $(touch burnt)";
/// The author and committer if the job configures none.
const DEFAULT_IDENTITY: &str = "leeward <leeward@localhost> leeward <leeward@localhost>";

fn author_and_committer(repo: &HostedRepo) -> String {
    repo.origin
        .git(&["log", "-1", "--format=%an <%ae> %cn <%ce>", BRANCH])
}

/// Prepares a shell like that of a fresh CI runner, which has no Git identity and no credential
/// helper.
fn runner_shell(repo: &HostedRepo, program: &str) -> Command {
    let mut shell = repo.local.command_in_repo(program);
    shell
        .env_remove("GIT_CONFIG_COUNT")
        .env("PATH", search_path_with_leeward());
    git::remove_identity(&mut shell);
    shell
}

/// Prepares a runner's shell with GitLab's predefined variables.
fn gitlab_shell(repo: &HostedRepo, program: &str) -> Command {
    let mut shell = runner_shell(repo, program);
    let host = format!("127.0.0.1:{}", repo.forge.server.port);
    shell
        .env("GIT_CONFIG_GLOBAL", repo.local.temp_dir().join("gitconfig"))
        .env("CI_SERVER_PROTOCOL", "http")
        .env("CI_SERVER_FQDN", &host)
        .env("CI_PROJECT_DIR", repo.local.path())
        .env("CI_PROJECT_PATH", "g/s/r");
    shell
        .env("CI_SERVER_URL", format!("http://{host}"))
        .env("CI_API_V4_URL", format!("http://{host}/api/v4"));
    shell
}

/// Returns the first matching YAML block of `docs/reference/jobs.md`.
fn find_documented_yaml(matches: impl Fn(&Value) -> bool) -> Value {
    let page = std::fs::read_to_string(concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/docs/reference/jobs.md"
    ))
    .unwrap();
    let blocks = page
        .split("```yaml\n")
        .skip(1)
        .filter_map(|rest| rest.split("\n```").next());
    let mut documents = blocks.filter_map(|block| {
        leeward_core::model::yaml::parse_documents(block)
            .ok()?
            .into_iter()
            .next()
    });

    documents.find(matches).unwrap()
}

fn gitlab_job_script(name: &str) -> String {
    let job = find_documented_yaml(|jobs| jobs[name]["script"].is_array())[name].clone();
    let lines: Vec<&str> = job["script"]
        .as_array()
        .unwrap()
        .iter()
        .filter_map(Value::as_str)
        .collect();
    lines.join("\n")
}

#[test]
fn the_gitlab_propose_job_passes_its_results_to_later_jobs() {
    let repo = HostedRepo::new(ForgeKind::GitLab);
    let mut previous_dotenv = String::new();
    for operation in ["created", "none"] {
        let mut shell = gitlab_shell(&repo, "bash");
        shell
            .args(["-eo", "pipefail", "-c", &gitlab_job_script("propose")])
            .env("LEEWARD_DOTENV", "leeward.env");

        let run = run_without_leak(shell.env("STORAGE", "minio-a").env("REASON", REASON));
        assert_eq!(run.code, 0, "{run:?}");

        let dotenv = repo.local.read("leeward.env");
        let tip = repo.origin.rev_parse(BRANCH);
        let number = repo.forge.only_pull().number;
        let expected = format!(
            "PROPOSAL_BRANCH={BRANCH}\nPROPOSAL_COMMIT={tip}\nPROPOSAL_PULL_REQUEST_URL=https://forge/{number}\n\
             PROPOSAL_PULL_REQUEST_NUMBER={number}\nPROPOSAL_OPERATION={operation}\nPROPOSAL_EXIT_MEANING=done\n"
        );

        // Each run appends to the file.
        assert_eq!(
            dotenv.strip_prefix(previous_dotenv.as_str()),
            Some(expected.as_str())
        );

        previous_dotenv = dotenv;
    }

    assert!(
        repo.local
            .read("leeward.md")
            .starts_with("## Failover: incident minio-a-1122, ")
    );
    assert!(!repo.local.path().join("burnt").exists());
    assert!(repo.forge.only_pull().body.contains(REASON));
    assert_eq!(author_and_committer(&repo), DEFAULT_IDENTITY);

    repo.assert_no_file_contains_token();
}

/// Runs the `propose` action. Returns the run and the content of its `GITHUB_OUTPUT` file.
fn run_propose_action(
    repo: &HostedRepo,
    inputs: &[(&str, &str)],
    mut bash: Command,
) -> (Run, String) {
    let outputs = repo.local.path().join("../outputs");
    std::fs::write(&outputs, "").unwrap();
    let url = repo.forge.server.url();
    let api_version = if repo.forge.kind == ForgeKind::GitHub {
        "v3"
    } else {
        "v1"
    };
    bash.env("GITHUB_SERVER_URL", &url)
        .env("GITHUB_API_URL", format!("{url}/api/{api_version}"))
        .env("GITHUB_OUTPUT", &outputs);
    bash.env_remove(token_variable(repo.forge.kind));
    let common_inputs = [("storage", "minio-a"), ("to", "minio-b"), ("token", CANARY)];

    let run = run_without_leak(&mut action_command(
        "propose",
        &[inputs, &common_inputs].concat(),
        bash,
    ));
    (run, std::fs::read_to_string(outputs).unwrap())
}

#[test]
fn the_propose_action_sets_its_outputs() {
    let repo = HostedRepo::new(ForgeKind::GitHub);
    for operation in ["created", "none"] {
        let inputs = [("reviewers", "ann,ben"), ("reason", REASON), ("draft", "")];
        let (run, outputs) = run_propose_action(&repo, &inputs, runner_shell(&repo, "bash"));
        assert_eq!(run.code, 0, "{run:?}");

        let number = repo.forge.only_pull().number;
        let values = ["operation", "pull-request-number", "branch", "exit-meaning"]
            .map(|name| action_output(&outputs, name).unwrap());
        assert_eq!(values, [operation, &number.to_string(), BRANCH, "done"]);
        assert_eq!(repo.forge.only_pull().reviewers, ["ann", "ben"]);
    }

    assert_eq!(author_and_committer(&repo), DEFAULT_IDENTITY);
    repo.assert_no_file_contains_token();
}

#[test]
fn the_preview_action_compares_with_the_target_branch() {
    let repo = HostedRepo::new(ForgeKind::GitHub);
    repo.local
        .git(&["push", "-q", "origin", "main:refs/heads/release"]);
    repo.propose(&["--base", "release"]).success();
    assert_eq!(repo.forge.only_pull().base, "release");

    repo.local.git(&["switch", "-q", "--detach", BRANCH]);
    // The base comes either from the pull request's target branch or from the action's input. A
    // runner passes an empty string for the one that is not set.
    for (base, target_branch) in [("", "release"), ("origin/release", "")] {
        let url = repo.forge.server.url();
        let mut bash = repo.local.command_in_repo("bash");
        bash.env("PATH", search_path_with_leeward())
            .env("GITHUB_SERVER_URL", &url);
        bash.env("GITHUB_API_URL", format!("{url}/api/v3"))
            .env("GITHUB_REPOSITORY", "o/r");
        let number = repo.forge.only_pull().number;
        bash.env("GITHUB_REF", format!("refs/pull/{number}/merge"))
            .env("GITHUB_BASE_REF", target_branch);
        let inputs = [
            ("base", base),
            ("live", LIVE_OBJECTS_FILE),
            ("cluster", "pxc-a/cluster1"),
            ("token", CANARY),
        ];

        let run = run_without_leak(&mut action_command("preview", &inputs, bash));
        assert_eq!(run.code, 0, "{run:?}");
        assert!(
            repo.forge.state().comments[0]
                .body
                .contains("origin/release "),
            "{:?}",
            repo.forge.state().comments
        );
    }

    assert_eq!(repo.forge.state().comments.len(), 1);
}

#[test]
fn the_token_input_overrides_credentials_of_the_job_and_the_checkout() {
    for kind in [ForgeKind::GitHub, ForgeKind::Gitea] {
        let repo = HostedRepo::new(kind);
        let url = repo.forge.server.url();
        // Configure wrong credentials in every place that Git or leeward might read.
        repo.local.git(&[
            "config",
            &format!("http.{url}/.extraheader"),
            // `wrong:wrong` in base64.
            "AUTHORIZATION: basic d3Jvbmc6d3Jvbmc=",
        ]);
        repo.local.git(&[
            "config",
            "credential.helper",
            "!echo username=a; echo password=wrong; false",
        ]);
        let mut bash = runner_shell(&repo, "bash");

        for name in [
            "GH_TOKEN",
            "GH_ENTERPRISE_TOKEN",
            "GITHUB_ENTERPRISE_TOKEN",
            "GITEA_TOKEN",
            "FORGEJO_TOKEN",
        ] {
            bash.env(name, "wrong-wrong");
        }

        // The job's other Git settings must still apply.
        bash.env("GIT_CONFIG_COUNT", "1")
            .env("GIT_CONFIG_KEY_0", "user.name")
            .env("GIT_CONFIG_VALUE_0", "Robot");
        let (run, outputs) = run_propose_action(&repo, &[], bash);
        assert_eq!(run.code, 0, "{run:?}");
        assert_eq!(
            action_output(&outputs, "operation").as_deref(),
            Some("created"),
            "{run:?}"
        );
        assert_eq!(
            author_and_committer(&repo),
            "Robot <leeward@localhost> Robot <leeward@localhost>"
        );

        let scheme = if kind == ForgeKind::GitHub {
            "Bearer"
        } else {
            "token"
        };
        for request in repo
            .forge
            .server
            .requests()
            .iter()
            .filter(|request| request.path.starts_with("/api/"))
        {
            assert_eq!(
                request.headers["authorization"],
                format!("{scheme} {CANARY}")
            );
        }

        repo.assert_no_file_contains_token();
    }
}

#[test]
fn the_action_uses_a_configured_git_identity() {
    let repo = HostedRepo::new(ForgeKind::GitHub);
    let mut bash = runner_shell(&repo, "bash");
    bash.env("GIT_AUTHOR_NAME", "Ann")
        .env("GIT_AUTHOR_EMAIL", "ann@example.org");
    repo.local.git(&["config", "user.name", "Robot"]);
    repo.local
        .git(&["config", "user.email", "robot@example.org"]);
    let (run, _) = run_propose_action(&repo, &[], bash);

    assert_eq!(run.code, 0, "{run:?}");
    assert_eq!(
        author_and_committer(&repo),
        "Ann <ann@example.org> Robot <robot@example.org>"
    );
}

#[test]
fn an_empty_token_input_falls_back_to_the_token_of_the_job() {
    let repo = HostedRepo::new(ForgeKind::GitHub);
    let mut bash = runner_shell(&repo, "bash");
    bash.env("GITHUB_TOKEN", CANARY);

    let (run, _outputs) = run_propose_action(&repo, &[("token", "")], bash);

    run.success();
    assert_eq!(repo.forge.only_pull().head, BRANCH);
}

#[test]
fn the_preview_action_needs_no_cluster_and_no_token_for_a_fork() {
    let repo = HostedRepo::new(ForgeKind::GitHub);
    repo.propose(&[]).success();
    repo.local.git(&["switch", "-q", "--detach", BRANCH]);
    let inputs = [("git-only", "true"), ("context", "prod-a"), ("token", "")];

    let run = run_without_leak(&mut action_command(
        "preview",
        &inputs,
        runner_shell(&repo, "bash"),
    ));

    assert!(run.success().stdout.contains("the cluster was not read"));
    assert!(repo.forge.state().comments.is_empty());
}
