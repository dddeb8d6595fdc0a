//! Users edit the pull request or its branch between two runs. leeward must keep their edits or
//! report a conflict.

use std::time::Duration;

use serde_json::{Value, json};

use super::{BRANCH, create_repository, list_pulls, operation_and_state, propose};
use crate::support::exit_code::REFUSED;
use crate::testbed::Testbed;
use crate::testbed::gitea::GiteaRepo;
use crate::testbed::wait::wait_until;

/// Commits a file to a remote branch as a user would, and returns the commit id.
pub(super) fn commit_as_user(
    repository: &GiteaRepo<'_>,
    branch: &str,
    path: &str,
    text: &str,
) -> String {
    repository.git(&["fetch", "-q", "origin"]).unwrap();
    repository
        .git(&["switch", "-q", "--detach", &format!("origin/{branch}")])
        .unwrap();
    std::fs::write(repository.folder().join(path), text).unwrap();
    repository.git(&["add", "-A"]).unwrap();
    repository
        .git(&["commit", "-q", "-m", "a person's"])
        .unwrap();
    repository
        .git(&["push", "-q", "origin", &format!("HEAD:refs/heads/{branch}")])
        .unwrap();
    let commit = repository.git(&["rev-parse", "HEAD"]).unwrap();
    repository.git(&["switch", "-q", "main"]).unwrap();

    commit
}

pub(crate) fn keeps_reviews_comments_and_edited_text(testbed: &Testbed) {
    let repository = create_repository(testbed.gitea(), "pull-review");
    propose(testbed, &repository, &[]);
    let api = |method: &str, path: &str, body: Option<&Value>| {
        testbed
            .gitea()
            .api(method, &format!("{}{path}", repository.api_path()), body)
            .unwrap()
    };

    // A user reviews the pull request, comments on it, and edits its title and body.
    let path = "clusters/prod-a/pxc/recovery/minio-a-1122/backup-patch.yaml";
    let comment = json!({"path": path, "body": "why this bucket?", "new_position": 1});
    api(
        "POST",
        "/pulls/1/reviews",
        Some(&json!({"event": "COMMENT", "body": "a question", "comments": [comment]})),
    );
    api(
        "POST",
        "/issues/1/comments",
        Some(&json!({"body": "I look at it"})),
    );
    let generated_body = api("GET", "/pulls/1", None)["body"]
        .as_str()
        .unwrap()
        .to_owned();
    let edit = json!({
        "title": "by a person",
        "body": format!("Seen by ops.\n\n{generated_body}\n\nApproved at the meeting."),
    });
    api("PATCH", "/pulls/1", Some(&edit));

    let rerun = propose(testbed, &repository, &["--reason", "it burns"]);
    assert_eq!(operation_and_state(&rerun), ("updated", "open"));
    let pull = &list_pulls(testbed, &repository)[0];
    let body = pull["body"].as_str().unwrap();
    assert_eq!(pull["title"], "by a person");
    assert!(
        body.starts_with("Seen by ops.\n\n") && body.ends_with("\n\nApproved at the meeting."),
        "{body}"
    );
    assert!(body.contains("it burns"), "{body}");

    let review_id = api("GET", "/pulls/1/reviews", None)[0]["id"]
        .as_u64()
        .unwrap();
    assert_eq!(
        api(
            "GET",
            &format!("/pulls/1/reviews/{review_id}/comments"),
            None
        )[0]["body"],
        "why this bucket?"
    );
    assert_eq!(
        api("GET", "/issues/1/comments", None)[0]["body"],
        "I look at it"
    );

    let before = list_pulls(testbed, &repository);
    assert_eq!(
        operation_and_state(&propose(testbed, &repository, &["--reason", "it burns"])),
        ("none", "open")
    );
    assert_eq!(list_pulls(testbed, &repository), before);
}

pub(crate) fn adds_new_labels_and_reviewers_only_once(testbed: &Testbed) {
    let repository = create_repository(testbed.gitea(), "pull-later");
    // Creating a token also creates the user, who is the reviewer below.
    testbed
        .gitea()
        .create_token("ann", "later", &["read:user"])
        .unwrap();
    assert_eq!(
        operation_and_state(&propose(testbed, &repository, &["--draft"])),
        ("created", "draft")
    );

    let labelled = propose(testbed, &repository, &["--label", "urgent/a b"]);
    assert_eq!(operation_and_state(&labelled), ("updated", "draft"));
    let with_reviewer = propose(
        testbed,
        &repository,
        &["--label", "urgent/a b", "--reviewer", "ann"],
    );

    assert_eq!(
        (
            operation_and_state(&with_reviewer),
            with_reviewer.stderr.as_str()
        ),
        (("updated", "draft"), "")
    );

    let pull = testbed
        .gitea()
        .api("GET", &format!("{}/pulls/1", repository.api_path()), None)
        .unwrap();
    let names = |list: &Value, field: &str| -> Vec<String> {
        list.as_array()
            .unwrap()
            .iter()
            .map(|item| item[field].as_str().unwrap().to_owned())
            .collect()
    };

    assert_eq!(
        names(&pull["labels"], "name"),
        ["leeward", "leeward/protect", "urgent/a b"]
    );
    assert_eq!(names(&pull["requested_reviewers"], "login"), ["ann"]);

    let before = list_pulls(testbed, &repository);
    let again = propose(
        testbed,
        &repository,
        &["--label", "urgent/a b", "--reviewer", "ann"],
    );
    assert_eq!(
        (
            operation_and_state(&again),
            list_pulls(testbed, &repository)
        ),
        (("none", "draft"), before)
    );

    // Once a user has marked it as ready, `--draft` does not make it a draft again.
    // Gitea marks a draft with this prefix of the title.
    let title = pull["title"].as_str().unwrap().trim_start_matches("WIP: ");
    let path = format!("{}/pulls/1", repository.api_path());
    testbed
        .gitea()
        .api("PATCH", &path, Some(&json!({"title": title})))
        .unwrap();
    let ready = propose(
        testbed,
        &repository,
        &["--draft", "--label", "urgent/a b", "--reviewer", "ann"],
    );

    assert_eq!(operation_and_state(&ready), ("none", "open"));
}

pub(crate) fn restores_a_deleted_branch_without_reopening(testbed: &Testbed) {
    let repository = create_repository(testbed.gitea(), "pull-deleted");
    let first = propose(testbed, &repository, &[]);
    repository
        .git(&["push", "-q", "origin", &format!(":refs/heads/{BRANCH}")])
        .unwrap();

    // Gitea closes the pull request in the background.
    wait_until(Duration::from_mins(1), || {
        match list_pulls(testbed, &repository)[0]["state"].as_str() {
            Some("closed") => Ok(()),
            other => Err(format!("{other:?}")),
        }
    })
    .unwrap();
    let again = propose(testbed, &repository, &[]);

    assert_eq!(operation_and_state(&again), ("none", "closed"));
    assert_eq!(
        again.stderr,
        "note: pull request 1 was closed; --reopen opens it again\n"
    );

    let tip = repository
        .git(&["ls-remote", "origin", &format!("refs/heads/{BRANCH}")])
        .unwrap();
    assert!(
        tip.starts_with(first.report["proposal"]["commit"].as_str().unwrap()),
        "{tip}"
    );

    assert_eq!(
        operation_and_state(&propose(testbed, &repository, &["--reopen"])),
        ("reopened", "open")
    );
    assert_eq!(list_pulls(testbed, &repository).len(), 1);
}

pub(crate) fn refuses_to_resolve_a_conflict_between_user_commits(testbed: &Testbed) {
    let repository = create_repository(testbed.gitea(), "pull-conflict");
    propose(testbed, &repository, &[]);
    let user_commit = commit_as_user(&repository, BRANCH, "NOTE.md", "on the branch\n");
    commit_as_user(&repository, "main", "NOTE.md", "on main\n");

    // Also change a file that leeward edits, so that it has to merge `main` into the branch.
    let path = "clusters/prod-a/pxc/kustomization.yaml";
    let text = std::fs::read_to_string(repository.folder().join(path)).unwrap();
    commit_as_user(&repository, "main", path, &format!("{text}# moved\n"));

    let before = list_pulls(testbed, &repository);
    let refused = propose(testbed, &repository, &[]);
    assert_eq!(refused.code, Some(REFUSED), "{refused:?}");
    assert!(refused.stderr.contains("`NOTE.md`"), "{refused:?}");
    let tip = repository
        .git(&["ls-remote", "origin", &format!("refs/heads/{BRANCH}")])
        .unwrap();
    assert!(tip.starts_with(&user_commit), "{tip}");
    assert_eq!(list_pulls(testbed, &repository), before);
}

pub(crate) fn a_changed_plan_does_not_merge_through_an_earlier_auto_merge(testbed: &Testbed) {
    let repository = create_repository(testbed.gitea(), "pull-auto-merge");
    let post = |path: &str, body: &Value| {
        let path = format!("{}{path}", repository.api_path());
        wait_until(Duration::from_mins(1), || {
            testbed.gitea().api("POST", &path, Some(body))
        })
        .unwrap();
    };
    let schedule_merge = || {
        post(
            "/pulls/1/merge",
            &json!({"Do": "merge", "merge_when_checks_succeed": true}),
        );
    };
    let pass_check = || {
        let pulls = list_pulls(testbed, &repository);
        let head = pulls[0]["head"].as_str().unwrap();
        post(
            &format!("/statuses/{head}"),
            &json!({"context": "ci", "state": "success"}),
        );
    };
    let wait_for_merge = |seconds| {
        wait_until(Duration::from_secs(seconds), || {
            let state = list_pulls(testbed, &repository)[0]["state"].clone();
            (state == "closed").then_some(()).ok_or(state.to_string())
        })
    };

    let rule = json!({"rule_name": "main", "enable_push": true, "enable_status_check": true, "status_check_contexts": ["ci"]});
    post("/branch_protections", &rule);
    propose(testbed, &repository, &[]);
    schedule_merge();

    let config = std::fs::read_to_string(repository.folder().join("leeward.yaml")).unwrap();
    commit_as_user(
        &repository,
        "main",
        "leeward.yaml",
        &config.replace("pxc-dr", "another"),
    );
    let changed = propose(testbed, &repository, &[]);
    assert_eq!(operation_and_state(&changed), ("updated", "open"));
    // Gitea processes a push in the background, and its API does not show when that has ended. A check
    // that passes earlier could fail to merge for that reason alone.
    std::thread::sleep(Duration::from_secs(3));
    pass_check();
    assert!(wait_for_merge(10).is_err());

    // The same check merges it once a person has asked for that again.
    schedule_merge();
    pass_check();
    wait_for_merge(60).unwrap();
}
