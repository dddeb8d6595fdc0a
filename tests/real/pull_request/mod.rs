//! Tests `propose --pr` and `preview --comment` against a real Gitea.
//!
//! Repeated and concurrent runs must give one branch, one pull request and one comment, and keep
//! the edits of users.

pub(crate) mod actions;
pub(crate) mod permissions;
pub(crate) mod remotes;
pub(crate) mod user_edits;
pub(crate) mod withdraw;

use std::path::Path;
use std::process::Output;

use serde_json::{Value, json};

use crate::support::exit_code::EXTERNAL;
use crate::testbed::Testbed;
use crate::testbed::gitea::{FileTree, GiteaRepo, GiteaServer};

/// The branch of [`FAILOVER`]: `leeward/INCIDENT/STAGE`. The incident is named after the failed
/// storage and the date in `LEEWARD_NOW`.
const BRANCH: &str = "leeward/minio-a-1122/protect";
const FAILOVER: [&str; 9] = [
    "propose",
    "--all",
    "--storage",
    "minio-a",
    "--to",
    "minio-b",
    "--no-sign",
    "--forge=gitea",
    "--pr",
];

/// A finished run of leeward.
#[derive(Debug)]
struct ForgeRun {
    code: Option<i32>,
    /// The JSON on stdout, or null if there was none.
    report: Value,
    stderr: String,
}

/// Adds all files under `folder` to `tree`, with `prefix` before their paths.
fn read_tree(folder: &Path, prefix: &str, tree: &mut FileTree) {
    for entry in std::fs::read_dir(folder).unwrap() {
        let path = entry.unwrap().path();
        let name = format!("{prefix}{}", path.file_name().unwrap().to_str().unwrap());
        if path.is_dir() {
            read_tree(&path, &format!("{name}/"), tree);
        } else {
            tree.insert(name, std::fs::read_to_string(&path).unwrap());
        }
    }
}

/// Creates a repository with the content of `overlays/gitops`.
fn create_repository<'a>(forge: &'a GiteaServer, name: &str) -> GiteaRepo<'a> {
    let repository = forge.create_repository(name).unwrap();
    let mut tree = FileTree::new();
    read_tree(
        &Path::new(env!("CARGO_MANIFEST_DIR")).join("overlays/gitops"),
        "",
        &mut tree,
    );
    repository.push(&tree, "first").unwrap();
    repository.git(&["fetch", "-q", "origin"]).unwrap();
    repository
}

fn leeward(testbed: &Testbed, folder: &Path, token: &str, args: &[&str]) -> std::process::Command {
    let mut command = testbed.command(env!("CARGO_BIN_EXE_leeward"));
    command
        .current_dir(folder)
        .args(args)
        .env("LEEWARD_NOW", "2026-11-22T10:00:00Z");
    for role in ["AUTHOR", "COMMITTER"] {
        command
            .env(format!("GIT_{role}_NAME"), "bot")
            .env(format!("GIT_{role}_EMAIL"), "bot@example.test");
    }

    command.env("GITEA_TOKEN", token);
    command
}

/// Runs [`FAILOVER`] with extra arguments.
fn propose(testbed: &Testbed, repository: &GiteaRepo<'_>, args: &[&str]) -> ForgeRun {
    let args = [&FAILOVER[..], &["--format=json"], args].concat();
    parse_output(
        &leeward(testbed, repository.folder(), testbed.gitea().token(), &args)
            .output()
            .unwrap(),
    )
}

fn parse_output(output: &Output) -> ForgeRun {
    let report = serde_json::from_slice(&output.stdout).unwrap_or_default();
    ForgeRun {
        code: output.status.code(),
        report,
        stderr: String::from_utf8_lossy(&output.stderr).into_owned(),
    }
}

/// Asserts that the run succeeded. Returns what it did to the pull request, and the pull request's
/// state.
fn operation_and_state(run: &ForgeRun) -> (&str, &str) {
    assert_eq!(run.code, Some(0), "{run:?}");
    let pull = &run.report["proposal"]["pull_request"];
    (
        pull["operation"].as_str().unwrap(),
        pull["state"].as_str().unwrap(),
    )
}

/// Lists all pull requests, without the fields that Gitea updates in the background, such as
/// `mergeable`.
fn list_pulls(testbed: &Testbed, repository: &GiteaRepo<'_>) -> Vec<Value> {
    let path = format!("{}/pulls?state=all", repository.api_path());
    let fields = [
        "number",
        "title",
        "body",
        "labels",
        "state",
        "draft",
        "comments",
        "assignees",
        "milestone",
    ];

    let pulls = testbed.gitea().api("GET", &path, None).unwrap();
    let stable_fields = |pull: &Value| {
        let mut kept: Value = fields
            .iter()
            .map(|field| ((*field).to_owned(), pull[*field].clone()))
            .collect();
        kept["head"] = pull["head"]["sha"].clone();
        kept["base"] = pull["base"]["ref"].clone();
        kept
    };

    pulls
        .as_array()
        .unwrap()
        .iter()
        .map(stable_fields)
        .collect()
}

pub(crate) fn a_rerun_leaves_the_pull_request_unchanged(testbed: &Testbed) {
    let repository = create_repository(testbed.gitea(), "pull-once");
    let first = propose(testbed, &repository, &[]);
    assert_eq!(operation_and_state(&first), ("created", "open"));

    let before = list_pulls(testbed, &repository);
    let rerun = propose(testbed, &repository, &[]);
    assert_eq!(operation_and_state(&rerun), ("none", "open"));
    assert_eq!(
        rerun.report["proposal"]["commit"],
        first.report["proposal"]["commit"]
    );
    assert_eq!(list_pulls(testbed, &repository), before);

    let labels: Vec<&str> = before[0]["labels"]
        .as_array()
        .unwrap()
        .iter()
        .filter_map(|label| label["name"].as_str())
        .collect();

    assert_eq!(labels, ["leeward", "leeward/protect"]);
    assert!(
        !rerun.stderr.contains(testbed.gitea().token())
            && !rerun.report.to_string().contains(testbed.gitea().token())
    );
}

pub(crate) fn a_closed_pull_request_stays_closed_without_reopen(testbed: &Testbed) {
    let repository = create_repository(testbed.gitea(), "pull-closed");
    propose(testbed, &repository, &[]);
    let path = format!("{}/pulls/1", repository.api_path());
    testbed
        .gitea()
        .api("PATCH", &path, Some(&json!({"state": "closed"})))
        .unwrap();

    let closed = propose(testbed, &repository, &[]);
    assert_eq!(operation_and_state(&closed), ("none", "closed"));
    assert_eq!(
        closed.stderr,
        "note: pull request 1 was closed; --reopen opens it again\n"
    );
    assert_eq!(
        operation_and_state(&propose(testbed, &repository, &["--reopen"])),
        ("reopened", "open")
    );
}

pub(crate) fn keeps_user_commits_and_merges_a_moved_base(testbed: &Testbed) {
    let repository = create_repository(testbed.gitea(), "pull-people");
    propose(testbed, &repository, &[]);

    // A user commits to the branch. A rerun keeps that commit as the tip.
    repository
        .git(&["switch", "-q", "--detach", BRANCH])
        .unwrap();
    std::fs::write(repository.folder().join("NOTE.md"), "by a person\n").unwrap();
    repository.git(&["add", "-A"]).unwrap();
    repository
        .git(&["commit", "-q", "-m", "a person's"])
        .unwrap();
    repository
        .git(&["push", "-q", "origin", &format!("HEAD:{BRANCH}")])
        .unwrap();
    let user_commit = repository.git(&["rev-parse", "HEAD"]).unwrap();

    assert_eq!(
        propose(testbed, &repository, &[]).report["proposal"]["commit"],
        json!(user_commit)
    );

    // `main` changes a file that leeward edits too. A rerun merges `main` into the branch.
    repository.git(&["switch", "-q", "main"]).unwrap();
    let path = "clusters/prod-a/pxc/kustomization.yaml";
    let text = std::fs::read_to_string(repository.folder().join(path)).unwrap();
    let main_commit = repository
        .push(
            &[(path.to_owned(), format!("{text}# moved\n"))].into(),
            "moved",
        )
        .unwrap();

    let rerun = propose(testbed, &repository, &[]);
    let commit = rerun.report["proposal"]["commit"].as_str().unwrap();
    let parents = repository
        .git(&["log", "-1", "--format=%P", commit])
        .unwrap();
    assert_eq!(parents, format!("{user_commit} {main_commit}"), "{rerun:?}");
    assert_eq!(list_pulls(testbed, &repository).len(), 1);
}

pub(crate) fn a_merged_pull_request_names_the_next_stage(testbed: &Testbed) {
    let repository = create_repository(testbed.gitea(), "pull-merged");
    propose(testbed, &repository, &[]);
    let path = format!("{}/pulls/1/merge", repository.api_path());
    crate::testbed::wait::wait_until(std::time::Duration::from_secs(30), || {
        testbed.gitea().api(
            "POST",
            &path,
            Some(&json!({"Do": "merge", "delete_branch_after_merge": true})),
        )
    })
    .unwrap();

    let rerun = propose(testbed, &repository, &[]);
    assert_eq!(operation_and_state(&rerun), ("none", "merged"));
    // Without `--cluster`, `verify` covers both clusters of the incident.
    let verify = "leeward verify --incident minio-a-1122 --test-backup";
    assert_eq!(rerun.report["next"], verify);
    assert_eq!(list_pulls(testbed, &repository).len(), 1);
}

pub(crate) fn a_wrong_token_still_pushes_and_prints_the_compare_url(testbed: &Testbed) {
    let repository = create_repository(testbed.gitea(), "pull-token");
    let wrong_token = "canary0123456789";
    let args = [&FAILOVER[..], &["--format=json"]].concat();
    let run = parse_output(
        &leeward(testbed, repository.folder(), wrong_token, &args)
            .output()
            .unwrap(),
    );

    assert_eq!(
        (run.code, &run.report["proposal"]["pushed"]),
        (Some(EXTERNAL), &json!(true)),
        "{run:?}"
    );

    let url = run.report["proposal"]["compare_url"].as_str().unwrap();
    assert!(url.ends_with(&format!("/compare/main...{BRANCH}")), "{url}");
    assert!(
        !run.stderr.contains(wrong_token) && !run.report.to_string().contains(wrong_token),
        "{run:?}"
    );
    assert!(
        repository
            .git(&["ls-remote", "origin", BRANCH])
            .unwrap()
            .contains(BRANCH)
    );
}

pub(crate) fn twenty_concurrent_runs_open_one_pull_request(testbed: &Testbed) {
    let repository = create_repository(testbed.gitea(), "pull-twenty");
    let clones = testbed.folder("pull-twenty-clones");
    let folders: Vec<_> = (0..10)
        .map(|index| clones.join(index.to_string()))
        .collect();
    for folder in &folders {
        repository
            .git(&["clone", "-q", &repository.url(), folder.to_str().unwrap()])
            .unwrap();
        // Only the URL of `origin` has the credentials for pushing.
        let url = repository.git(&["remote", "get-url", "origin"]).unwrap();
        repository
            .git(&[
                "-C",
                folder.to_str().unwrap(),
                "remote",
                "set-url",
                "origin",
                &url,
            ])
            .unwrap();
    }

    // Two runs share each clone, so they race locally as well as on the server.
    let runs: Vec<Output> = std::thread::scope(|scope| {
        let start = |index: usize| {
            let args = [&FAILOVER[..], &["--format=json"]].concat();
            let mut command = leeward(testbed, &folders[index / 2], testbed.gitea().token(), &args);
            scope.spawn(move || command.output().unwrap())
        };

        let threads: Vec<_> = (0..20).map(start).collect();
        threads
            .into_iter()
            .map(|thread| thread.join().unwrap())
            .collect()
    });

    // A run either created the pull request or reports that it changed nothing.
    let operations: Vec<String> = runs
        .iter()
        .map(|run| operation_and_state(&parse_output(run)).0.to_owned())
        .collect();
    assert!(
        operations.iter().any(|operation| operation == "created"),
        "{operations:?}"
    );
    assert!(
        operations
            .iter()
            .all(|operation| operation == "created" || operation == "none"),
        "{operations:?}"
    );
    assert_eq!(list_pulls(testbed, &repository).len(), 1);

    // The branch has a single commit.
    repository.git(&["fetch", "-q", "origin"]).unwrap();
    assert_eq!(
        repository
            .git(&[
                "rev-list",
                "--count",
                &format!("origin/main..origin/{BRANCH}")
            ])
            .unwrap(),
        "1"
    );
}

pub(crate) fn repeated_previews_keep_one_comment(testbed: &Testbed) {
    let repository = create_repository(testbed.gitea(), "pull-comment");
    propose(testbed, &repository, &[]);
    // `--live` reads the live objects from a file, so no cluster is needed.
    let live = format!("{}/overlays/live/prod-a.yaml", env!("CARGO_MANIFEST_DIR"));
    let args = [
        "preview",
        "--head",
        BRANCH,
        "--live",
        &live,
        "--comment",
        "--forge=gitea",
    ];

    let post_preview = || {
        let output = leeward(testbed, repository.folder(), testbed.gitea().token(), &args)
            .output()
            .unwrap();
        String::from_utf8_lossy(&output.stderr).into_owned()
    };

    assert!(post_preview().contains("note: comments of pull request 1: created\n"));

    let path = format!("{}/issues/1/comments", repository.api_path());
    let before = testbed.gitea().api("GET", &path, None).unwrap();
    assert!(post_preview().contains("note: comments of pull request 1: unchanged\n"));
    assert_eq!(testbed.gitea().api("GET", &path, None).unwrap(), before);
    assert_eq!(before.as_array().unwrap().len(), 1);

    // leeward deletes its own obsolete comment and keeps the user's.
    for body in [
        "<!-- leeward:preview part=2 of=2 -->\nof a longer one",
        "looks good to me",
    ] {
        testbed
            .gitea()
            .api("POST", &path, Some(&json!({"body": body})))
            .unwrap();
    }

    assert!(post_preview().contains("note: comments of pull request 1: updated\n"));
    let after = testbed.gitea().api("GET", &path, None).unwrap();
    let bodies: Vec<&Value> = after
        .as_array()
        .unwrap()
        .iter()
        .map(|comment| &comment["body"])
        .collect();

    assert_eq!(bodies, [&before[0]["body"], &json!("looks good to me")]);
}
