//! Tests `--comment` of `leeward preview` and `leeward verify`, which posts the report on the pull
//! request.

use leeward_adapters::forge::ForgeKind;

use crate::support::exit_code::{EXTERNAL, FOUND};
use crate::support::forge::fake::endpoints;
use crate::support::forge::fake::state::StoredPull;
use crate::support::forge::fixture::BRANCH;
use crate::support::forge::hosted_repo::{HostedRepo, LIVE_OBJECTS_FILE};
use crate::support::http::{Response, closed_port};
use crate::support::kube_api::kubeconfig_for;
use crate::support::repo::Run;

#[test]
fn preview_keeps_one_comment_up_to_date() {
    for repo in HostedRepo::on_each_forge() {
        repo.propose(&[]).success();
        let number = repo.forge.only_pull().number;
        repo.forge.server.clear_requests();
        let args = [
            "preview",
            "--head",
            BRANCH,
            "--live",
            LIVE_OBJECTS_FILE,
            "--comment",
            "--cluster",
            "pxc-a/cluster1",
        ];

        let run = repo.leeward(&args);
        assert_eq!(
            (run.code, run.stderr),
            (
                FOUND,
                format!("note: comments of pull request {number}: created\n")
            )
        );

        let [comment] = repo.forge.state().comments.try_into().unwrap();
        assert!(
            comment.body.starts_with("<!-- leeward:preview/"),
            "{}",
            comment.body
        );

        repo.forge.server.clear_requests();
        let rerun = repo.leeward(&args);
        assert_eq!(
            rerun.stderr,
            format!("note: comments of pull request {number}: unchanged\n")
        );
        repo.forge.assert_no_writes();

        // In CI, the number comes from variables. Stale parts are updated or deleted, and other
        // comments are kept.
        repo.forge.edit(|state| {
            state.comments[0].body = format!("{}\nold", state.comments[0].body);
            state.add_comment(
                &number.to_string(),
                "bot",
                "<!-- leeward:preview part=2 of=2 -->\nold",
            );
            state.add_comment(&number.to_string(), "ann", "looks good");
        });

        let rerun = run_in_ci(
            &repo,
            &args,
            endpoints::project_path(repo.forge.kind),
            number,
        );

        assert_eq!(
            rerun.stderr,
            format!("note: comments of pull request {number}: updated\n")
        );

        let comments: Vec<String> = repo
            .forge
            .state()
            .comments
            .into_iter()
            .map(|comment| comment.body)
            .collect();
        assert_eq!(comments, [comment.body, "looks good".to_owned()]);
    }
}

#[test]
fn a_change_without_effect_gets_no_new_comment_and_updates_an_old_one() {
    let repo = HostedRepo::new(ForgeKind::Gitea);
    repo.propose(&[]).success();
    let number = repo.forge.only_pull().number.to_string();
    repo.local.git(&["branch", "docs"]);
    repo.local.commit_on("docs", "notes.md", "Notes\n");
    let comments_after = |head: &str| {
        let flags = ["--head", head, "--comment", "--pull-request", &number];
        repo.leeward(&[&["preview", "--git-only"], &flags[..]].concat());
        repo.forge.state().comments
    };

    assert!(comments_after("docs").is_empty());

    let [comment] = comments_after(BRANCH).try_into().unwrap();
    assert!(!comment.body.contains("--details"), "{}", comment.body);

    let [comment] = comments_after("docs").try_into().unwrap();
    assert!(
        comment.body.contains("No deployed object changes"),
        "{}",
        comment.body
    );
}

#[test]
fn concurrent_jobs_keep_one_comment_for_each_cluster() {
    let clusters = ["pxc-a/cluster1", "pxc-b/cluster1"];
    for command in ["preview", "verify"] {
        let repo = HostedRepo::new(ForgeKind::Gitea);
        repo.propose(&[]).success();
        let number = repo.forge.only_pull().number.to_string();
        repo.local
            .write("kubeconfig", &kubeconfig_for(closed_port(), "{}"));
        repo.forge.edit(|state| {
            let released = format!("<!-- leeward:{command} part=1 of=1 -->\nan earlier release");
            state.add_comment(&number, "bot", &released);
        });
        let flags: &[&str] = match command {
            "preview" => &["--head", BRANCH, "--live", LIVE_OBJECTS_FILE],
            _ => &["--kubeconfig", "kubeconfig"],
        };

        for _ in 0..2 {
            let jobs = clusters.map(|cluster| {
                let args = [command, "--comment", "--forge=gitea", "--cluster", cluster];
                let mut job = repo.local.leeward_command(&[&args, flags].concat());
                std::thread::spawn(move || Run::from_command(&mut job))
            });
            for job in jobs {
                let run = job.join().unwrap();
                assert!(run.stderr.contains("comments of pull request"), "{run:?}");
            }

            let comments = repo.forge.state().comments;
            let headings: Vec<&str> = comments
                .iter()
                .map(|comment| comment.body.lines().nth(1).unwrap())
                .collect();
            assert_eq!(headings.len(), 2, "{headings:?}");
            for cluster in clusters {
                let is_named = headings.iter().any(|heading| heading.contains(cluster));
                assert!(is_named, "{cluster}: {headings:?}");
            }
        }
    }
}

/// Runs leeward with the variables of a CI job for pull request `number` of `project`.
fn run_in_ci(repo: &HostedRepo, args: &[&str], project: &str, number: u64) -> Run {
    match repo.forge.kind {
        ForgeKind::GitLab => repo.leeward_with_env(
            args,
            &[
                ("CI_MERGE_REQUEST_IID", &number.to_string()),
                ("CI_MERGE_REQUEST_PROJECT_PATH", project),
            ],
        ),
        ForgeKind::GitHub | ForgeKind::Gitea => repo.leeward_with_env(
            args,
            &[
                ("GITHUB_REF", &format!("refs/pull/{number}/merge")),
                ("GITHUB_REPOSITORY", project),
            ],
        ),
    }
}

/// A CI job may check out a repository other than the one whose pull request started it.
#[test]
fn ignores_the_pull_request_number_of_another_project() {
    for repo in HostedRepo::on_each_forge() {
        repo.propose(&[]).success();
        let number = repo.forge.only_pull().number;
        let unrelated_number = number + 40;
        repo.forge.edit(|state| {
            state
                .pulls
                .push(StoredPull::new(unrelated_number, "ann", "another", ""));
        });
        let args = [
            "preview",
            "--head",
            BRANCH,
            "--live",
            LIVE_OBJECTS_FILE,
            "--comment",
            "--cluster",
            "pxc-a/cluster1",
        ];

        let run = run_in_ci(&repo, &args, "apps/shop", unrelated_number);
        assert_eq!(
            (run.code, run.stderr),
            (
                FOUND,
                format!("note: comments of pull request {number}: created\n")
            )
        );
    }
}

#[test]
fn the_timeout_flag_limits_the_wait_for_the_forge() {
    let repo = HostedRepo::new(ForgeKind::GitHub);
    repo.propose(&[]).success();
    repo.forge.server.clear_requests();
    // Stall both the request and its retry.
    for _ in 0..2 {
        repo.forge
            .fail_next(&endpoints::current_user(ForgeKind::GitHub), Response::Stall);
    }

    let head = format!("--head={BRANCH}");
    let flags = [
        "preview",
        &head,
        "--live",
        LIVE_OBJECTS_FILE,
        "--comment",
        "--pull-request=1",
        "--builder=builtin",
        "--timeout=1",
    ];

    let run = repo.leeward(&flags);
    let host = format!("127.0.0.1:{}", repo.forge.server.port);
    let expected = format!(
        "error: failed to comment on the pull request: failed to update the comments on pull request 1: `{host}` did not answer completely within 1 s\nhint: --timeout 120\n"
    );
    assert_eq!((run.code, run.error_text()), (EXTERNAL, expected.as_str()));
    repo.forge.assert_no_writes();
}

#[test]
fn commenting_fails_without_an_open_pull_request() {
    for repo in HostedRepo::on_each_forge() {
        repo.local.git(&["switch", "-q", "-c", "lonely"]);
        repo.local
            .git(&["commit", "-q", "--allow-empty", "-m", "nothing"]);

        let run = repo.leeward(&[
            "preview",
            "--head",
            "lonely",
            "--live",
            LIVE_OBJECTS_FILE,
            "--comment",
        ]);

        assert_eq!(run.code, EXTERNAL, "{run:?}");
        let expected = "error: failed to comment on the pull request: there is no open pull request of `lonely`\nhint: --pull-request NUMBER\n";
        assert_eq!(run.error_text(), expected);

        repo.forge.assert_no_writes();
    }
}

#[test]
fn verify_posts_one_comment_for_each_cluster() {
    let repo = HostedRepo::new(ForgeKind::Gitea);
    repo.leeward(&["propose", "--storage", "minio-a", "--to", "minio-b", "--pr"])
        .success();
    repo.local
        .write("kubeconfig", &kubeconfig_for(closed_port(), "{}"));

    for _ in 0..2 {
        let run = repo.leeward(&["verify", "--kubeconfig", "kubeconfig", "--comment"]);
        assert_eq!(run.code, FOUND, "{run:?}");

        let [first, second] = repo.forge.state().comments.try_into().unwrap();
        assert!(first.body.contains("pxc-a/cluster1"), "{}", first.body);
        assert!(second.body.contains("pxc-b/cluster1"), "{}", second.body);
    }
}

#[test]
fn verify_keeps_its_verdict_in_one_comment() {
    for repo in HostedRepo::on_each_forge() {
        repo.propose(&[]).success();
        let number = repo.forge.only_pull().number;
        repo.forge.server.clear_requests();

        // The proposal is not merged, so `verify` does not need to reach the cluster.
        repo.local
            .write("kubeconfig", &kubeconfig_for(closed_port(), "{}"));
        let args = [
            "verify",
            "--cluster",
            "pxc-a/cluster1",
            "--kubeconfig",
            "kubeconfig",
            "--comment",
        ];

        let run = repo.leeward(&args);
        assert_eq!(
            (run.code, run.stderr),
            (
                FOUND,
                format!("note: comments of pull request {number}: created\n")
            )
        );

        let [comment] = repo.forge.state().comments.try_into().unwrap();
        let heading = comment.body.lines().nth(1).unwrap();
        assert!(
            heading.starts_with("## waiting: incident") && heading.contains("pxc-a/cluster1"),
            "{}",
            comment.body
        );

        let rerun = repo.leeward(&args);
        assert_eq!(rerun.code, FOUND, "{rerun:?}");
        assert_eq!(repo.forge.state().comments.len(), 1);
    }
}
