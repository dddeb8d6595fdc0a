//! Checks that the leeward binary avoids bugs that were reported in other tools that open pull
//! requests. Each test names the tool and, where known, the number in its issue tracker.

use leeward_adapters::forge::ForgeKind;

use crate::support::colleague::commit_and_push;
use crate::support::exit_code::EXTERNAL;
use crate::support::forge::fake::endpoints;
use crate::support::forge::fake::responses::{error_response, html_response};
use crate::support::forge::fake::state::StoredPull;
use crate::support::forge::fixture::BRANCH;
use crate::support::forge::hosted_repo::{HostedRepo, LIVE_OBJECTS_FILE, PROPOSE_PR};
use crate::support::http::Response;
use crate::support::repo::Run;

/// Asserts that a run succeeded, what it did to the pull request, and the pull request's state
/// afterwards.
#[track_caller]
fn assert_pull(run: &Run, operation: &str, state: &str) {
    assert_eq!(run.code, 0, "{}", run.stderr);

    let report = run.json();
    assert_eq!(report["proposal"]["pull_request"]["operation"], operation);
    assert_eq!(report["proposal"]["pull_request"]["state"], state);
}

/// Merges the proposal branch into the remote's `main` and marks the pull request as merged.
fn merge_proposal(repo: &HostedRepo) {
    repo.local.git(&["fetch", "-q", "origin"]);
    repo.local.git(&["switch", "-q", "--detach", "origin/main"]);
    repo.local.git(&[
        "merge",
        "-q",
        "--no-ff",
        "-m",
        "merged",
        &format!("origin/{BRANCH}"),
    ]);

    repo.local
        .git(&["push", "-q", "origin", "HEAD:refs/heads/main"]);
    repo.forge.merge_latest_pull(&repo.local.rev_parse("HEAD"));
}

/// Flux's image-automation-controller (329) replaced a whole history with one commit, and
/// force-pushes by default.
#[test]
fn an_update_keeps_all_commits_and_moves_no_other_branch() {
    let repo = HostedRepo::new(ForgeKind::GitHub);
    let first_commit = repo.local.rev_parse("main");
    repo.propose(&[]).success();
    let proposal = repo.origin.rev_parse(BRANCH);
    let manual_commit = commit_and_push(&repo.local, BRANCH, "NOTE.md", "by a person\n");
    let main_commit = commit_and_push(
        &repo.local,
        "main",
        "clusters/prod-a/pxc/README.md",
        "by a person\n",
    );

    let run = repo.propose(&["--reason", "it burns", "--format=json"]);
    assert_pull(&run, "updated", "open");

    let history = repo.origin.git(&["rev-list", BRANCH]);
    for commit in [&first_commit, &proposal, &manual_commit] {
        assert!(
            history.contains(commit.as_str()),
            "{commit} is lost: {history}"
        );
    }
    assert_eq!(repo.origin.rev_parse("main"), main_commit);

    let changed_paths = repo
        .origin
        .git(&["diff", "--name-only", &format!("main...{BRANCH}")]);
    assert!(
        changed_paths.contains("NOTE.md") && changed_paths.contains("/recovery/"),
        "{changed_paths}"
    );

    let is_expected = |path: &str| {
        path == "NOTE.md" || path.contains("/recovery/") || path.ends_with("kustomization.yaml")
    };
    assert!(changed_paths.lines().all(is_expected), "{changed_paths}");
}

/// flux2 (3384) committed the same change repeatedly. See also image-automation-controller 205
/// and 450.
#[test]
fn the_same_change_is_committed_only_once() {
    let repo = HostedRepo::new(ForgeKind::GitLab);
    repo.propose(&[]).success();
    for now in [
        "2026-11-22T11:00:00Z",
        "2026-11-23T10:00:00Z",
        "2026-12-24T10:00:00Z",
    ] {
        let args = [&PROPOSE_PR[..], &["--format=json"]].concat();
        let run = repo.leeward_with_env(&args, &[("LEEWARD_NOW", now)]);
        assert_pull(&run, "none", "open");
    }

    assert_eq!(
        repo.origin
            .git(&["rev-list", "--count", &format!("main..{BRANCH}")]),
        "1"
    );
}

/// gitopscli opens a pull request from a new, randomly named branch on every run.
#[test]
fn a_fresh_clone_reuses_the_branch_and_the_pull_request() {
    let repo = HostedRepo::new(ForgeKind::Gitea);
    repo.propose(&[]).success();
    repo.local.git(&["branch", "-q", "-D", BRANCH]);
    repo.local
        .git(&["update-ref", "-d", &format!("refs/remotes/origin/{BRANCH}")]);
    assert_pull(&repo.propose(&["--format=json"]), "none", "open");
    assert_eq!(
        repo.origin
            .git(&["for-each-ref", "--format=%(refname:short)", "refs/heads"]),
        format!("{BRANCH}\nmain")
    );

    repo.forge.assert_one_pull();
}

/// Kargo treats a merged pull request as success even if it was reverted. leeward checks the base
/// instead.
#[test]
fn a_reverted_merge_is_proposed_again() {
    for repo in HostedRepo::on_each_forge() {
        repo.propose(&[]).success();
        merge_proposal(&repo);
        assert_pull(&repo.propose(&["--format=json"]), "none", "merged");

        repo.local.git(&["revert", "-m", "1", "--no-edit", "HEAD"]);
        repo.local
            .git(&["push", "-q", "origin", "HEAD:refs/heads/main"]);
        let rerun = repo.propose(&["--format=json"]);
        assert_pull(&rerun, "created", "open");
        assert_eq!(repo.forge.state().pulls.len(), 2);

        // The reverted incident is over, so this proposal has a new incident id.
        let changed_paths = repo.origin.git(&[
            "diff",
            "--name-only",
            "main...leeward/minio-a-1122-2/protect",
        ]);
        assert!(
            changed_paths.contains("recovery/minio-a-1122-2/backup-patch.yaml"),
            "{changed_paths}"
        );
    }
}

/// After a squash, the base lacks the branch's commits, so the branch still looks unmerged.
#[test]
fn a_reverted_squash_is_proposed_again() {
    for repo in HostedRepo::on_each_forge() {
        repo.propose(&[]).success();
        let tip = repo.origin.rev_parse(BRANCH);
        repo.local.git(&["fetch", "-q", "origin"]);
        repo.local.git(&["switch", "-q", "--detach", "origin/main"]);
        repo.local
            .git(&["merge", "-q", "--squash", &format!("origin/{BRANCH}")]);
        let commit = repo.local.commit("squashed");
        repo.local
            .git(&["push", "-q", "origin", "HEAD:refs/heads/main"]);
        repo.forge.merge_latest_pull(&commit);

        assert_pull(&repo.propose(&["--format=json"]), "none", "merged");

        repo.local.git(&["revert", "--no-edit", "HEAD"]);
        repo.local
            .git(&["push", "-q", "origin", "HEAD:refs/heads/main"]);
        assert_pull(&repo.propose(&["--format=json"]), "created", "open");
        assert_pull(&repo.propose(&["--format=json"]), "none", "open");
        assert_eq!(repo.forge.state().pulls.len(), 2);
        assert_eq!(repo.origin.rev_parse(BRANCH), tip);
    }
}

/// gitops-promoter (1104, 1106) retried a merge forever after losing the response. leeward asks the
/// forge whether the request took effect.
#[test]
fn a_request_whose_response_was_lost_is_not_repeated() {
    for repo in HostedRepo::on_each_forge() {
        let endpoint = endpoints::create_pull(repo.forge.kind);
        repo.forge
            .replace_next_response(&endpoint, Response::Disconnect);
        assert_pull(&repo.propose(&["--format=json"]), "created", "open");
        repo.forge.assert_one_pull();

        let posts = repo
            .forge
            .take_writes()
            .iter()
            .filter(|line| **line == endpoint)
            .count();
        assert_eq!(posts, 1);
        assert_pull(&repo.propose(&["--format=json"]), "none", "open");
    }
}

/// A rebase in Kargo (6062) restored a commit that had been removed by a force push. leeward builds
/// on the remote branch instead of the local one.
#[test]
fn a_commit_removed_from_the_remote_does_not_come_back() {
    let repo = HostedRepo::new(ForgeKind::GitHub);
    repo.propose(&[]).success();
    let proposal = repo.origin.rev_parse(BRANCH);
    let removed_commit = commit_and_push(&repo.local, BRANCH, "secret-plan.md", "by a person\n");

    // This run brings the commit into the local proposal branch.
    repo.propose(&[]).success();
    repo.origin
        .git(&["update-ref", &format!("refs/heads/{BRANCH}"), &proposal]);
    let run = repo.propose(&["--reason", "it burns", "--format=json"]);
    let history = repo.origin.git(&["rev-list", BRANCH]);
    assert_pull(&run, "updated", "open");
    assert!(
        !history.contains(&removed_commit) && history.contains(&proposal),
        "{history}"
    );

    // The removed commit does not block later runs either.
    assert_pull(
        &repo.propose(&["--reason", "it burns", "--format=json"]),
        "none",
        "open",
    );
    assert!(
        !repo
            .local
            .git(&["rev-list", BRANCH])
            .contains(&removed_commit)
    );
}

/// Kargo (5286) did not recognize GitLab's message for a concurrent push, and so did not retry.
#[test]
fn a_push_that_loses_a_race_on_gitlab_is_retried() {
    let repo = HostedRepo::new(ForgeKind::GitLab);
    repo.reject_next_push("incorrect old value provided");

    let run = repo.propose(&["--format=json"]);
    assert!(!repo.has_pending_rejection());
    assert_pull(&run, "created", "open");
    assert_eq!(
        repo.origin
            .git(&["rev-list", "--count", &format!("main..{BRANCH}")]),
        "1"
    );
}

/// Kargo (6021) sent label names to Gitea, which expects ids.
#[test]
fn labels_are_set_on_gitea() {
    let repo = HostedRepo::new(ForgeKind::Gitea);
    repo.propose(&["--label", "a b/c"]).success();
    let mut labels = repo.forge.only_pull().labels;
    labels.sort();
    assert_eq!(labels, ["a b/c", "leeward", "leeward/protect"]);
}

/// create-pull-request and Renovate identify their pull request only by branch or title.
#[test]
fn another_users_pull_request_is_not_edited_even_if_it_quotes_the_marker() {
    for repo in HostedRepo::on_each_forge() {
        let quoted = "> <!-- leeward:minio-a-1122/protect -->\nsee above";
        repo.forge
            .edit(|state| state.pulls.push(StoredPull::new(7, "ann", BRANCH, quoted)));

        let run = repo.propose(&["--format=json"]);
        assert_pull(&run, "none", "open");
        assert_eq!(
            run.stderr,
            "note: pull request 7 belongs to somebody else, so its text did not change\n"
        );
        repo.forge.assert_no_writes();
        assert_eq!(repo.forge.only_pull().body, quoted.to_owned());
    }
}

/// `fluxcd/pkg` ignored a read error, so a forbidden object looked absent.
#[test]
fn no_pull_request_is_opened_if_listing_them_fails() {
    for repo in HostedRepo::on_each_forge() {
        repo.propose(&[]).success();
        repo.forge.server.clear_requests();
        let login_page = html_response(200, "<title>Sign in</title>");
        for response in [
            error_response(403, "no"),
            error_response(404, "no"),
            login_page,
        ] {
            repo.forge
                .fail_next(&endpoints::list_pulls(repo.forge.kind), response);

            let run = repo.propose(&[]);
            assert_eq!(run.code, EXTERNAL, "{run:?}");
            repo.forge.assert_no_writes();
            repo.forge.assert_one_pull();
        }
    }
}

/// kubechecks (299, 421, 504) truncated comments, even inside a code block.
#[test]
fn a_long_preview_is_split_into_well_formed_comments() {
    let repo = HostedRepo::new(ForgeKind::GitHub);
    repo.propose(&[]).success();
    repo.local.git(&["switch", "-q", "--detach", BRANCH]);

    // Add enough objects to the proposal that its preview exceeds one comment.
    repo.local.replace(
        "clusters/prod-a/pxc/kustomization.yaml",
        "resources:\n",
        "resources:\n  - many.yaml\n",
    );
    let config_map = |n: usize| {
        let lines: Vec<String> = (0..40)
            .map(|k| format!("  key-{k}: \"{}\"\n", "value ".repeat(8)))
            .collect();
        format!(
            "apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: map-{n}\ndata:\n{}",
            lines.concat()
        )
    };

    let maps: Vec<String> = (0..60).map(config_map).collect();
    repo.local
        .write("clusters/prod-a/pxc/many.yaml", &maps.join("---\n"));
    repo.local.commit("many");
    repo.local.git(&["switch", "-q", "-C", "many"]);
    repo.local
        .git(&["push", "-q", "origin", &format!("many:{BRANCH}")]);
    let number = repo.forge.only_pull().number.to_string();

    let run = repo.leeward(&[
        "preview",
        "--head",
        "many",
        "--live",
        LIVE_OBJECTS_FILE,
        "--comment",
        "--pull-request",
        &number,
    ]);

    assert!(run.stderr.ends_with(": created\n"), "{}", run.stderr);

    let comments = repo.forge.state().comments;
    assert!(comments.len() > 1, "{}", comments.len());

    let github_comment_limit = 65_536;
    for (index, comment) in comments.iter().enumerate() {
        let marker = comment.body.lines().next().unwrap();
        let numbers = format!(" part={} of={} -->", index + 1, comments.len());
        assert!(marker.starts_with("<!-- leeward:preview/") && marker.ends_with(&numbers));
        assert!(
            comment.body.len() <= github_comment_limit,
            "{}",
            comment.body.len()
        );
        // Every code fence and every `<details>` is closed within its comment.
        assert_eq!(
            comment.body.matches("\n```").count() % 2,
            0,
            "{}",
            comment.body
        );
        assert_eq!(
            comment.body.matches("<details>").count(),
            comment.body.matches("</details>").count()
        );
    }

    // When the preview is short again, the extra comments are deleted.
    let run = repo.leeward(&[
        "preview",
        "--head",
        // The local proposal branch does not have the commit with the ConfigMaps.
        &format!("{BRANCH}~0"),
        "--live",
        LIVE_OBJECTS_FILE,
        "--comment",
        "--pull-request",
        &number,
    ]);

    assert!(run.stderr.ends_with(": updated\n"), "{}", run.stderr);
    assert_eq!(repo.forge.state().comments.len(), 1);
}
