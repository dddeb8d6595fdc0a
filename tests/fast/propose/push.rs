//! `--push`, `--push-to` and `--pr` with a remote that is a local bare repository and has no forge,
//! and the outputs for GitHub Actions.

use crate::support::action::{action_command, action_output};
use crate::support::exit_code::{EXTERNAL, REFUSED, USAGE};
use crate::support::repo::{Run, TestRepo, search_path_with_leeward};

const FAILOVER: [&str; 7] = [
    "propose",
    "--all",
    "--storage",
    "minio-a",
    "--to",
    "minio-b",
    "--no-sign",
];
/// The branch that [`FAILOVER`] creates.
pub(crate) const BRANCH: &str = "leeward/minio-a-1122/protect";

/// Returns the example repository with the remote `origin` in `../remote.git`.
pub(crate) fn repo_with_remote() -> TestRepo {
    let repo = TestRepo::gitops();
    let bare = repo.temp_dir().join("remote.git");
    repo.git(&["init", "-q", "--bare", "-b", "main", bare.to_str().unwrap()]);
    repo.git(&["remote", "add", "origin", bare.to_str().unwrap()]);
    repo.git(&["push", "-q", "-u", "origin", "main"]);
    repo
}

/// Runs [`FAILOVER`] with additional flags.
pub(crate) fn propose(repo: &TestRepo, flags: &[&str]) -> Run {
    repo.leeward(&[&FAILOVER, flags].concat())
}

/// Returns the commit id of a branch on `origin`, or an empty string if the branch does not exist.
pub(crate) fn remote_tip(repo: &TestRepo, branch: &str) -> String {
    let listed = repo.git(&["ls-remote", "origin", &format!("refs/heads/{branch}")]);
    listed.split('\t').next().unwrap_or_default().to_owned()
}

#[test]
fn pushes_the_branch_and_writes_nothing_the_second_time() {
    let repo = repo_with_remote();
    let first = propose(&repo, &["--push"]);
    first.assert_clean_exit();
    let commit = remote_tip(&repo, BRANCH);
    assert!(
        first.stdout.ends_with(
            "\nNext: leeward verify --incident minio-a-1122 --stage protect --test-backup --fetch\n"
        ),
        "{first:?}"
    );
    assert!(first.stdout.starts_with(&format!(
        "committed {} on {BRANCH}\npushed    origin {BRANCH}\n",
        &commit[..7]
    )));

    let again = repo.leeward_with_env(
        &[&FAILOVER[..], &["--push"]].concat(),
        &[("LEEWARD_NOW", "2026-11-24T10:00:00Z")],
    );
    assert_eq!(again.code, 0, "{again:?}");
    assert!(again.stdout.contains(&format!(
        "already proposed: {} on {BRANCH}\npushed ",
        &commit[..7]
    )));
    assert_eq!(remote_tip(&repo, BRANCH), commit);
}

#[test]
fn a_shallow_clone_is_deepened_to_continue_a_branch() {
    let repo = repo_with_remote();
    propose(&repo, &["--push"]);
    repo.write("later.md", "the base moved\n");
    repo.commit("later");
    repo.git(&["push", "-q", "origin", "main"]);

    let url = format!("file://{}/remote.git", repo.temp_dir().display());
    let clone = repo.temp_dir().join("clone");
    let clone = clone.to_str().unwrap();
    repo.git(&["clone", "-q", "--depth", "1", &url, clone]);

    let run = propose(&repo, &["--push", "--repo", clone, "--format", "json"]).success();

    let is_shallow = repo.git(&["-C", clone, "rev-parse", "--is-shallow-repository"]);
    assert_eq!(is_shallow, "false");
    // The clone has no local branch, so the next command names the remote-tracking one.
    let next = run.json()["next"].as_str().unwrap().to_owned();
    assert!(
        next.ends_with(&format!(" --head origin/{BRANCH}")),
        "{next}"
    );
}

#[test]
fn push_to_commits_directly_to_the_base_branch() {
    let repo = repo_with_remote();
    let first = propose(&repo, &["--push-to", "main"]);
    assert_eq!(first.code, 0, "{first:?}");
    let commit = remote_tip(&repo, "main");
    assert!(first.stdout.contains(&format!(
        "committed {} on main\npushed    origin main\n",
        &commit[..7]
    )));
    assert_eq!(remote_tip(&repo, BRANCH), "");

    let again = propose(&repo, &["--push-to", "main"]);
    assert!(
        again.stdout.contains(&format!(
            "in the base already: {} on origin/main\n",
            &commit[..7]
        )),
        "{again:?}"
    );
    assert_eq!(remote_tip(&repo, "main"), commit);
}

#[test]
fn the_branch_stays_pushed_if_the_remote_has_no_forge() {
    let repo = repo_with_remote();
    let run = propose(&repo, &["--pr"]);
    assert_eq!(run.code, EXTERNAL, "{run:?}");
    assert!(run.stdout.contains(&format!("pushed    origin {BRANCH}\n")));
    assert_eq!(
        run.stderr,
        "note: `leeward/minio-a-1122/protect` is on `origin`; open the pull request there by hand\n\
         error: the remote is a local folder or not an address, so it has no forge\n\
         hint: git remote set-url origin https://HOST/OWNER/NAME.git\n"
    );
    assert_eq!(remote_tip(&repo, BRANCH), repo.rev_parse(BRANCH));
}

#[test]
fn the_local_commit_stays_if_the_remote_is_unreachable() {
    let repo = repo_with_remote();
    std::fs::remove_dir_all(repo.temp_dir().join("remote.git")).unwrap();
    let run = propose(&repo, &["--push"]);
    assert_eq!(run.code, EXTERNAL, "{run:?}");

    let commit = repo.rev_parse(BRANCH);
    assert!(
        run.stderr
            .contains(&format!("push origin {commit}:refs/heads/{BRANCH}\n")),
        "{run:?}"
    );

    let json = propose(&repo, &["--push", "--format", "json"]).json();
    assert!(
        json["refusal"]["error"]
            .as_str()
            .unwrap()
            .starts_with("cannot reach `origin`"),
        "{json}"
    );
}

#[test]
fn writes_github_outputs_and_a_step_summary() {
    let repo = repo_with_remote();
    let output_file = repo.temp_dir().join("output");
    let summary = repo.temp_dir().join("summary");
    let variables = [
        ("GITHUB_OUTPUT", output_file.to_str().unwrap()),
        ("GITHUB_STEP_SUMMARY", summary.to_str().unwrap()),
        ("LEEWARD_PUSH", "true"),
    ];
    let run = repo.leeward_with_env(&FAILOVER, &variables);
    assert_eq!(run.code, 0, "{run:?}");

    // Each output is written as `NAME<<DELIMITER`, the value, and the delimiter again.
    let outputs = std::fs::read_to_string(&output_file).unwrap();
    let delimiter = outputs
        .lines()
        .next()
        .unwrap()
        .strip_prefix("branch<<")
        .unwrap()
        .to_owned();

    let commit = remote_tip(&repo, BRANCH);
    assert_eq!(
        outputs.replace(&delimiter, "X"),
        format!(
            "branch<<X\n{BRANCH}\nX\ncommit<<X\n{commit}\nX\npull-request-url<<X\n\nX\npull-request-number<<X\n\nX\n\
             operation<<X\nnone\nX\nexit-meaning<<X\ndone\nX\n"
        )
    );
    assert!(
        std::fs::read_to_string(&summary)
            .unwrap()
            .starts_with("## Failover: incident minio-a-1122")
    );

    let refused = repo.leeward_with_env(
        &["propose", "--all", "--storage", "none", "--to", "minio-b"],
        &variables,
    );
    assert_eq!(refused.code, REFUSED, "{refused:?}");
    assert!(
        std::fs::read_to_string(&output_file)
            .unwrap()
            .contains("exit-meaning<<")
    );
}

#[test]
fn refuses_to_publish_unpushed_commits_of_the_base() {
    let repo = repo_with_remote();
    repo.write("private.md", "not yet for others\n");
    repo.commit("private");

    let refused = propose(&repo, &["--push", "--base", "HEAD"]);
    let stderr = "error: `HEAD` is not on `origin`; pushing would publish it too\nhint: --base origin/main\n";
    assert_eq!(
        (refused.code, refused.stdout.as_str(), refused.error_text()),
        (REFUSED, "", stderr)
    );
    assert_eq!(remote_tip(&repo, BRANCH), "");

    // Unlike `HEAD`, a branch name resolves to the remote's branch, without the private commit.
    let run = propose(&repo, &["--push", "--base", "main"]);
    run.assert_clean_exit();
    assert_eq!(
        repo.git(&[
            "rev-list",
            "--count",
            &format!("origin/main..origin/{BRANCH}")
        ]),
        "1"
    );
}

#[test]
fn another_remote_gets_a_branch_that_starts_from_its_own_default() {
    let repo = repo_with_remote();
    repo.add_remote("second");
    repo.write("later.md", "for the first remote alone\n");
    repo.commit("later");
    repo.git(&["push", "-q", "origin", "main"]);

    let run = propose(&repo, &["--push", "--remote", "second"]);
    run.assert_clean_exit();
    assert_eq!(
        repo.git(&[
            "rev-list",
            "--count",
            &format!("second/main..second/{BRANCH}")
        ]),
        "1"
    );
    assert_eq!(remote_tip(&repo, BRANCH), "");
}

/// Pipelines check out with `git init` and `git fetch`, which does not record `origin/HEAD`.
#[test]
fn starts_from_the_default_branch_of_the_remote() {
    let repo = TestRepo::gitops();
    let bare = repo.temp_dir().join("remote.git");
    repo.git(&[
        "init",
        "-q",
        "--bare",
        "-b",
        "trunk",
        bare.to_str().unwrap(),
    ]);

    repo.git(&["remote", "add", "origin", bare.to_str().unwrap()]);
    repo.write("trunk.md", "what is deployed\n");
    repo.commit("trunk");
    repo.git(&[
        "push",
        "-q",
        "origin",
        "main~1:refs/heads/main",
        "main:refs/heads/trunk",
    ]);

    // The remote's default branch `trunk` is one commit ahead of its `main`.
    let trunk = repo.rev_parse("main");

    let planned = repo.leeward(&[
        "plan",
        "--all",
        "--storage",
        "minio-a",
        "--to",
        "minio-b",
        "--base",
        "trunk",
    ]);

    planned.assert_clean_exit();

    let run = propose(&repo, &["--push"]);
    run.assert_clean_exit();
    assert_eq!(repo.rev_parse(&format!("{BRANCH}^")), trunk);
}

#[test]
fn refuses_incompatible_flags_and_an_unknown_remote() {
    let repo = repo_with_remote();
    for (flags, message) in [
        (
            &["--pr", "--push-to", "main"][..],
            "the argument '--push-to' cannot be used with '--pr'",
        ),
        (
            &["--push", "--draft"],
            "the argument '--draft' needs '--pr'",
        ),
        (&["--label", "x"], "the argument '--label' needs '--pr'"),
        (
            &["--remote", "origin"],
            "the argument '--remote' needs '--push'",
        ),
    ] {
        let run = propose(&repo, flags);
        assert_eq!(run.code, USAGE, "{run:?}");
        assert!(run.stderr.contains(message), "{run:?}");
    }

    let unknown = propose(&repo, &["--push", "--remote", "fork"]);
    assert_eq!(
        (unknown.code, unknown.stdout.as_str()),
        (REFUSED, ""),
        "{unknown:?}"
    );
    assert!(unknown.stderr.contains("there is no remote `fork`"));
    assert_eq!(remote_tip(&repo, BRANCH), "");
}

#[test]
fn plan_suggests_a_pull_request_only_for_a_remote_on_a_forge() {
    let repo = TestRepo::gitops();
    let plan = ["plan", "--all", "--storage", "minio-a", "--to", "minio-b"];
    let next = |repo: &TestRepo| {
        repo.leeward(&plan)
            .stdout
            .lines()
            .last()
            .unwrap()
            .to_owned()
    };

    let command = "Next: leeward propose --storage minio-a --to minio-b";
    assert_eq!(next(&repo), command);

    // CI systems often rewrite URLs with `insteadOf`. The rewritten URL counts.
    repo.git(&["config", "url.https://github.com/.insteadOf", "gh:"]);
    repo.git(&["remote", "add", "origin", "gh:shop/gitops.git"]);
    repo.git(&["update-ref", "refs/remotes/origin/main", "HEAD"]);
    assert_eq!(next(&repo), format!("{command} --pr"));

    // An unknown host is not taken for a forge.
    repo.git(&[
        "remote",
        "set-url",
        "origin",
        "ssh://git@host.invalid/shop/gitops.git",
    ]);
    assert_eq!(next(&repo), command);

    // The push URL takes precedence over the fetch URL.
    repo.git(&[
        "remote",
        "set-url",
        "--push",
        "origin",
        "git@gitlab.com:shop/team/gitops.git",
    ]);
    assert_eq!(next(&repo), format!("{command} --pr"));
}

#[test]
fn the_github_action_proposes_and_sets_its_outputs() {
    let repo = repo_with_remote();
    let mut bash = repo.command_in_repo("bash");
    bash.env("PATH", search_path_with_leeward())
        .env("GITHUB_OUTPUT", repo.temp_dir().join("outputs"));
    let inputs = [
        ("storage", "minio-a"),
        ("to", "minio-b"),
        ("token", "canary-token"),
    ];
    let run = Run::from_command(&mut action_command("propose", &inputs, bash));

    // The remote has no forge, so the push succeeds and the pull request fails.
    assert_eq!(run.code, EXTERNAL, "{run:?}");
    assert!(!remote_tip(&repo, BRANCH).is_empty(), "{run:?}");
    assert!(!format!("{run:?}").contains("canary"), "{run:?}");

    // Workflow commands are disabled while leeward prints. The action's own annotations follow.
    let lines: Vec<&str> = run.stdout.lines().collect();
    let stop_token = lines[0].strip_prefix("::stop-commands::").unwrap();
    let resume_index = lines
        .iter()
        .position(|line| *line == format!("::{stop_token}::"))
        .unwrap();

    assert!(
        lines[1..resume_index]
            .iter()
            .any(|line| line.starts_with("committed ")),
        "{run:?}"
    );

    let message = "the remote is a local folder or not an address, so it has no forge";
    let hint = "git remote set-url origin https://HOST/OWNER/NAME.git";
    assert_eq!(
        lines[resume_index + 1],
        format!("::error title=leeward::{message}%0Ahint: {hint}")
    );

    let command_name = |line: &&str| line.split("::").nth(1).unwrap_or_default().to_owned();
    let later_commands: Vec<String> = lines[resume_index + 2..].iter().map(command_name).collect();
    assert_eq!(
        later_commands,
        ["notice title=retention-frozen", "notice title=leeward"],
        "{run:?}"
    );

    let outputs = std::fs::read_to_string(repo.temp_dir().join("outputs")).unwrap();
    let output = |name: &str| action_output(&outputs, name).unwrap();
    assert_eq!(output("branch"), BRANCH);
    assert_eq!(output("commit"), remote_tip(&repo, BRANCH));
    assert_eq!(output("pull-request-url"), "");
    assert_eq!(output("operation"), "none");
    assert_eq!(output("exit-meaning"), "outside");
}
