//! Runs `leeward propose --pr` against each fake forge and checks the pull request, the output and
//! the exit code.

use leeward_adapters::forge::ForgeKind;
use serde_json::{Value, json};

use crate::support::exit_code::{EXTERNAL, REFUSED};
use crate::support::forge::fake::endpoints;
use crate::support::forge::fake::responses::json_response;
use crate::support::forge::fake::state::StoredPull;
use crate::support::forge::fixture::BRANCH;
use crate::support::forge::hosted_repo::{
    HostedRepo, PROPOSE_PR, last_line_with_prefix, run_without_leak,
};
use crate::support::repo::Run;

/// Returns the pull request in a run's JSON output.
fn reported_pull(run: &Run) -> Value {
    run.json()["proposal"]["pull_request"].clone()
}

#[test]
fn opens_one_pull_request_and_writes_nothing_the_second_time() {
    for repo in HostedRepo::on_each_forge() {
        let first = repo.propose(&[]);
        assert_eq!((first.code, first.stderr.as_str()), (0, ""), "{first:?}");

        let created = repo.forge.only_pull();
        assert_eq!(
            last_line_with_prefix(&first, "opened"),
            format!("opened    https://forge/{}", created.number)
        );
        let next = last_line_with_prefix(&first, "Next");
        assert!(
            next.starts_with("Next: leeward advance --wait --forge "),
            "{next}"
        );
        assert_eq!(created.title, "Fail over backups of 2 clusters to minio-b");
        assert_eq!(
            (created.head.as_str(), created.base.as_str()),
            (BRANCH, "main")
        );

        let mut labels = created.labels.clone();
        labels.sort();
        assert_eq!(labels, ["leeward", "leeward/protect"]);

        for part in [
            "**Why:** `minio-a`",
            "+        storageName: minio-b-daily",
            "**After the merge:**",
            "**To undo:**",
        ] {
            assert!(created.body.contains(part), "{part}: {}", created.body);
        }

        let tip = repo.origin.rev_parse(BRANCH);
        let writes = repo.forge.take_writes();
        assert!(
            writes.contains(&endpoints::create_pull(repo.forge.kind)),
            "{writes:?}"
        );

        let rerun = repo.propose(&["--format=json"]);
        assert_eq!((rerun.code, rerun.stderr.as_str()), (0, ""), "{rerun:?}");
        let url = format!("https://forge/{}", created.number);
        let expected =
            json!({"number": created.number, "url": url, "operation": "none", "state": "open"});
        assert_eq!(reported_pull(&rerun), expected);
        assert_eq!(repo.origin.rev_parse(BRANCH), tip);
        repo.forge.assert_no_writes();
    }
}

#[test]
fn a_rerun_writes_only_the_changes_and_keeps_edited_text() {
    for repo in HostedRepo::on_each_forge() {
        repo.propose(&[]).success();
        repo.forge.server.clear_requests();

        let labelled = repo.propose(&["--label", "urgent", "--format=json"]);
        assert_eq!(
            reported_pull(&labelled)["operation"],
            "updated",
            "{labelled:?}"
        );
        assert!(repo.forge.only_pull().labels.contains(&"urgent".to_owned()));

        // GitLab has no separate request for labels. It sets them with a PUT of the merge request.
        let writes = repo.forge.take_writes();
        assert!(
            writes
                .iter()
                .all(|line| line.contains("label") || line.starts_with("PUT ")),
            "{writes:?}"
        );

        let with_reviewer =
            repo.propose(&["--label", "urgent", "--reviewer", "ann", "--format=json"]);
        assert_eq!(
            reported_pull(&with_reviewer)["operation"],
            "updated",
            "{with_reviewer:?}"
        );
        assert_eq!(repo.forge.only_pull().reviewers.len(), 1);

        // With the same flags again, there is nothing to write.
        repo.forge.server.clear_requests();
        let rerun = repo.propose(&["--label", "urgent", "--reviewer", "ann", "--format=json"]);
        assert_eq!(reported_pull(&rerun)["operation"].as_str(), Some("none"));
        assert_eq!(repo.forge.take_writes().len(), 0);

        // An update keeps an edited title and any text around leeward's section.
        repo.forge.edit(|state| {
            state.pulls[0].title = "by a person".to_owned();
            state.pulls[0].body = format!("Seen by ops.\n\n{}", state.pulls[0].body);
        });
        let with_reason = repo.propose(&[
            "--label",
            "urgent",
            "--reviewer",
            "ann",
            "--reason",
            "it burns",
        ]);

        assert_eq!(with_reason.code, 0, "{with_reason:?}");

        let stored = repo.forge.only_pull();
        assert_eq!(stored.title, "by a person");
        assert!(
            stored.body.starts_with("Seen by ops.\n\n") && stored.body.contains("it burns"),
            "{}",
            stored.body
        );
    }
}

#[test]
fn an_unrelated_commit_on_the_base_does_not_change_the_pull_request() {
    for repo in HostedRepo::on_each_forge() {
        repo.propose(&[]).success();
        repo.local.write("NOTES.md", "nothing that is deployed\n");
        repo.local.commit("notes");
        repo.local.git(&["push", "-q", "origin", "main"]);
        let body = repo.forge.only_pull().body;
        repo.forge.server.clear_requests();

        let rerun = repo.propose(&["--format=json"]);
        assert_eq!(reported_pull(&rerun)["operation"], "none", "{rerun:?}");
        assert_eq!(repo.forge.only_pull().body, body);
        repo.forge.assert_no_writes();
    }
}

/// Pushes a branch `release`, which is `main` plus the file `extra`.
fn push_release_branch(repo: &HostedRepo, extra: &str) {
    repo.local.git(&["switch", "-q", "-c", "release"]);
    repo.local.write(extra, "of the release\n");
    repo.local.commit(extra);
    repo.local.git(&["push", "-q", "origin", "release"]);
    repo.local.git(&["switch", "-q", "main"]);
}

#[test]
fn refuses_a_base_other_than_the_target_of_the_open_pull_request() {
    for repo in HostedRepo::on_each_forge() {
        push_release_branch(&repo, "RELEASE.md");
        repo.propose(&[]).success();
        let created = repo.forge.only_pull();
        let tip = repo.origin.rev_parse(BRANCH);
        repo.forge.server.clear_requests();
        let number = created.number;

        let run = repo.propose(&["--base", "origin/release", "--reason", "it burns"]);
        let expected = format!(
            "error: the open pull request {number} of `{BRANCH}` goes to `main`, not to `release`\nhint: --incident ID\n"
        );
        assert_eq!(
            (run.code, run.stdout.as_str(), run.error_text()),
            (REFUSED, "", expected.as_str())
        );

        // The pull request is also left unchanged if there is nothing to commit.
        let run = repo.propose(&["--base", "origin/release"]);
        assert_eq!(run.code, EXTERNAL, "{run:?}");
        assert!(
            run.stderr
                .contains("goes to `main`, not to `release`\nhint: --incident ID\n"),
            "{run:?}"
        );
        assert_eq!(repo.origin.rev_parse(BRANCH), tip);
        repo.forge.assert_no_writes();
        assert_eq!(repo.forge.only_pull().body, created.body);
    }
}

#[test]
fn refuses_a_base_that_lacks_the_commit_that_the_branch_starts_from() {
    let repo = HostedRepo::new(ForgeKind::GitHub);
    push_release_branch(&repo, "RELEASE.md");
    repo.local.write("MAIN.md", "of main alone\n");
    repo.local.commit("main");
    repo.local.git(&["push", "-q", "origin", "main"]);
    repo.propose(&[]).success();
    let tip = repo.origin.rev_parse(BRANCH);
    repo.forge.server.clear_requests();

    for flags in [
        &["--base", "origin/release"][..],
        &["--base", "release", "--reason", "it burns"],
    ] {
        let run = repo.propose(flags);
        let expected = format!(
            "error: failed to prepare `{BRANCH}`\ncaused by: branch `{BRANCH}` starts from a commit that the base does not have\nhint: --incident ID\n"
        );
        assert_eq!(
            (run.code, run.stdout.as_str(), run.error_text()),
            (REFUSED, "", expected.as_str())
        );
    }

    assert_eq!(repo.origin.rev_parse(BRANCH), tip);
    repo.forge.assert_no_writes();
}

#[test]
fn opens_a_draft_on_each_forge() {
    for repo in HostedRepo::on_each_forge() {
        let run = repo.propose(&["--draft", "--format=json"]);
        let created = repo.forge.only_pull();
        let state = reported_pull(&run)["state"].clone();

        let prefix = match repo.forge.kind {
            ForgeKind::GitHub => "",
            ForgeKind::GitLab => "Draft: ",
            ForgeKind::Gitea => "WIP: ",
        };

        assert!(
            created.title.starts_with(&format!("{prefix}Fail over ")),
            "{}",
            created.title
        );
        assert_eq!(state, json!("draft"), "{run:?}");

        // Only GitHub has a draft flag. The other forges use the prefix of the title.
        let has_draft_flag = repo.forge.kind == ForgeKind::GitHub;
        assert_eq!(created.is_draft, has_draft_flag, "{run:?}");
    }
}

#[test]
fn finds_its_pull_request_among_several_pages_of_others() {
    for repo in HostedRepo::on_each_forge() {
        repo.propose(&[]).success();
        let original = repo.forge.only_pull();
        repo.forge.edit(|state| {
            let others = (200..207).map(|number| StoredPull::new(number, "ann", "another", ""));
            let forks = (300..303).map(|number| StoredPull {
                is_fork: true,
                ..StoredPull::new(number, "eve", BRANCH, &original.body)
            });
            state.pulls.extend(others.chain(forks));
        });

        repo.forge.server.clear_requests();

        let rerun = repo.propose(&["--format=json"]);
        assert_eq!(
            reported_pull(&rerun)["number"],
            json!(original.number),
            "{rerun:?}"
        );
        repo.forge.assert_no_writes();
    }
}

#[test]
fn pushes_the_branch_and_prints_a_compare_url_if_the_forge_refuses() {
    for (status, body, message) in [
        (
            401,
            json!({"message": "Bad credentials"}),
            "401: Bad credentials",
        ),
        (
            403,
            json!({"message": "Resource not accessible"}),
            "403: Resource not accessible",
        ),
        (404, json!({"message": "Not Found"}), "404: Not Found"),
        (
            422,
            json!({
                "message": "Validation Failed",
                "errors": [{"field": "base", "code": "invalid"}],
            }),
            "`base` is invalid",
        ),
    ] {
        for repo in HostedRepo::on_each_forge() {
            // A wrong token already fails the first request.
            let endpoint = if status == 401 {
                endpoints::current_user(repo.forge.kind)
            } else {
                endpoints::list_pulls(repo.forge.kind)
            };
            repo.forge
                .fail_next(&endpoint, json_response(status, &body));

            let run = repo.propose(&[]);
            assert_eq!(run.code, EXTERNAL, "{run:?}");

            let (error, hint) = run
                .stderr
                .trim_end()
                .split_once("\nhint: ")
                .unwrap_or((&run.stderr, ""));
            assert!(
                error.starts_with("error: ") && error.contains(message),
                "{run:?}"
            );
            // Only the validation error has no hint.
            assert_eq!(hint.is_empty(), status == 422, "{run:?}");

            // The pull request may exist already, so leeward must not open one.
            repo.forge.assert_no_writes();
            assert_eq!(repo.forge.state().pulls.len(), 0);
            assert_eq!(repo.origin.rev_parse(BRANCH), repo.local.rev_parse(BRANCH));
            assert!(
                last_line_with_prefix(&run, "compare").contains("leeward"),
                "{run:?}"
            );
        }
    }
}

#[test]
fn waits_for_a_short_rate_limit_and_reports_a_long_one() {
    let rate_limit = |seconds: &str| {
        let body = json!({
            "message": "You have exceeded a secondary rate limit. Please wait a few minutes.",
        });
        json_response(403, &body).with_header("retry-after", seconds)
    };
    let repo = HostedRepo::new(ForgeKind::GitHub);
    repo.forge
        .fail_next(&endpoints::create_pull(ForgeKind::GitHub), rate_limit("1"));

    let run = repo.propose(&[]);
    assert_eq!(run.code, 0, "{run:?}");
    repo.forge.assert_one_pull();

    repo.forge.fail_next(
        &endpoints::list_pulls(ForgeKind::GitHub),
        rate_limit("3600"),
    );
    let run = repo.propose(&[]);
    assert_eq!(run.code, EXTERNAL, "{run:?}");
    assert!(run.stderr.contains("secondary rate limit"), "{run:?}");
}

#[test]
fn pushes_nothing_if_the_forge_type_is_unknown() {
    let repo = HostedRepo::new(ForgeKind::Gitea);
    let run = run_without_leak(&mut repo.local.leeward_command(&PROPOSE_PR));
    let expected = "error: the type of the forge `127.0.0.1` is not known: name github, gitlab or gitea, with a flag or as `forge` in leeward.yaml\n\
                    hint: --forge gitea\n";
    assert_eq!((run.code, run.error_text()), (EXTERNAL, expected));
    assert!(repo.forge.server.requests().is_empty());
}
