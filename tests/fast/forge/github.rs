//! Tests the requests that the client sends to GitHub Enterprise, and how it finds the pull request
//! of a CI job.

use leeward::forge::{ForgeEnvironment, ForgeKind, Project, PullRequestSpec, ReopenPolicy, Token};
use serde_json::json;

use crate::forge::fake::FakeForge;
use crate::forge::fake::state::StoredPull;
use crate::forge::fixture::{BRANCH, CANARY, marker, preview_parts, sample_spec};

#[test]
fn the_first_run_sends_these_requests_in_order() {
    let fake = FakeForge::new(ForgeKind::GitHub);
    let draft = PullRequestSpec {
        reviewers: vec!["ann".to_owned(), "acme/dba".to_owned()],
        is_draft: true,
        ..sample_spec()
    };
    let client = fake.client();

    let result = client
        .open_or_update(&draft, &marker(), ReopenPolicy::default())
        .unwrap();
    client
        .sync_comments(result.pull.number, "preview", &preview_parts(&["one"]))
        .unwrap();
    let repo = "/api/v3/repos/o/r";

    // The new pull request is number 101. The client lists again after it creates a pull request or
    // a comment, to detect duplicates from a concurrent run.
    assert_eq!(
        fake.server.request_lines(),
        [
            "GET /api/v3/user".to_owned(),
            format!("GET {repo}/pulls"),
            format!("POST {repo}/pulls"),
            format!("GET {repo}/pulls"),
            format!("GET {repo}/labels/leeward%2Fprotect"),
            format!("POST {repo}/labels"),
            format!("POST {repo}/issues/101/labels"),
            format!("POST {repo}/pulls/101/requested_reviewers"),
            format!("GET {repo}/issues/101/comments"),
            format!("POST {repo}/issues/101/comments"),
            format!("GET {repo}/issues/101/comments"),
        ]
    );

    let requests = fake.server.requests();
    let list_pulls = &requests[1];
    let create_pull = &requests[2];
    let create_label = &requests[5];
    let add_labels = &requests[6];
    let request_reviews = &requests[7];
    let create_comment = &requests[9];

    assert_eq!(
        list_pulls.query,
        "head=o%3Aleeward%2Fminio-a-1122%2Fprotect&state=all&sort=created&direction=desc&per_page=100&page=1"
    );

    let sent = create_pull.json();
    assert_eq!(sent["title"], sample_spec().title);
    assert_eq!(sent["head"], BRANCH);
    assert_eq!(sent["base"], "main");
    assert_eq!(sent["draft"], true);
    assert_eq!(
        create_label.json(),
        json!({"name": "leeward/protect", "color": "0e8a8a", "description": "set by leeward"})
    );
    assert_eq!(add_labels.json(), json!({"labels": ["leeward/protect"]}));
    assert_eq!(
        request_reviews.json(),
        json!({"reviewers": ["ann"], "team_reviewers": ["dba"]})
    );
    assert_eq!(
        create_comment.json(),
        json!({"body": preview_parts(&["one"])[0]})
    );

    fake.assert_requests_were_valid();
}

#[test]
fn a_rerun_sends_two_requests() {
    let fake = FakeForge::new(ForgeKind::GitHub);
    fake.open_or_update(&sample_spec()).unwrap();
    fake.server.clear_requests();
    fake.open_or_update(&sample_spec()).unwrap();
    assert_eq!(
        fake.server.request_lines(),
        ["GET /api/v3/user", "GET /api/v3/repos/o/r/pulls"]
    );
}

#[test]
fn an_update_sends_only_the_changed_fields() {
    let fake = FakeForge::new(ForgeKind::GitHub);
    fake.open_or_update(&sample_spec()).unwrap();
    fake.server.clear_requests();
    fake.open_or_update(&PullRequestSpec {
        body: "new".to_owned(),
        ..sample_spec()
    })
    .unwrap();
    let edit = fake.server.requests().pop().unwrap();

    assert_eq!(edit.line(), "PATCH /api/v3/repos/o/r/pulls/101");
    assert_eq!(
        edit.json().as_object().unwrap().keys().collect::<Vec<_>>(),
        ["body"]
    );
}

#[test]
fn an_existing_label_is_not_created_again() {
    let fake = FakeForge::new(ForgeKind::GitHub);
    fake.edit(|state| state.labels.push((3, "leeward/protect".to_owned())));
    fake.open_or_update(&sample_spec()).unwrap();
    assert!(
        !fake
            .server
            .request_lines()
            .contains(&"POST /api/v3/repos/o/r/labels".to_owned())
    );
    assert_eq!(fake.only_pull().labels, ["leeward/protect"]);
}

#[test]
fn reads_the_pull_request_number_from_ci_variables() {
    let github = "https://github.com/o/r";
    let gitlab = "https://gitlab.com/o/r";
    let pull_number = |url: &str, variables: [(&str, &str); 2]| {
        let project = Project::detect(url, None, &ForgeEnvironment::default()).unwrap();
        ForgeEnvironment::from_variables(variables.map(|(name, value)| (name, value.to_owned())))
            .pull_request(&project)
    };
    let merge_ref = ("GITHUB_REF", "refs/pull/12/merge");

    assert_eq!(
        pull_number(github, [merge_ref, ("GITHUB_REPOSITORY", "O/r")]),
        Some(12)
    );
    assert_eq!(
        pull_number(
            github,
            [
                ("GITHUB_REF", "refs/heads/main"),
                ("GITHUB_REPOSITORY", "o/r")
            ]
        ),
        None
    );

    // The number is ignored if it belongs to another project, another forge or an unknown project.
    assert_eq!(
        pull_number(github, [merge_ref, ("GITHUB_REPOSITORY", "o/other")]),
        None
    );
    assert_eq!(
        pull_number(gitlab, [merge_ref, ("GITHUB_REPOSITORY", "o/r")]),
        None
    );
    assert_eq!(
        pull_number(
            github,
            [merge_ref, ("CI_MERGE_REQUEST_PROJECT_PATH", "o/r")]
        ),
        None
    );

    let merge_request = ("CI_MERGE_REQUEST_IID", "13");
    assert_eq!(
        pull_number(
            gitlab,
            [merge_request, ("CI_MERGE_REQUEST_PROJECT_PATH", "o/r")]
        ),
        Some(13)
    );
    assert_eq!(
        pull_number(
            gitlab,
            [merge_request, ("CI_MERGE_REQUEST_PROJECT_PATH", "up/r")]
        ),
        None
    );
}

#[test]
fn the_open_pull_request_of_a_branch_is_found_whoever_opened_it() {
    for fake in FakeForge::all() {
        assert_eq!(fake.client().find_open_pull("feature/x").unwrap(), None);
        fake.edit(|state| {
            state
                .pulls
                .push(StoredPull::new(7, "ann", "feature/x", "mine"));
        });

        assert_eq!(
            fake.client()
                .find_open_pull("feature/x")
                .unwrap()
                .unwrap()
                .number,
            7
        );

        fake.edit(|state| state.pulls[0].is_open = false);
        assert_eq!(fake.client().find_open_pull("feature/x").unwrap(), None);
        fake.assert_requests_were_valid();
    }
}

#[test]
fn a_token_with_control_characters_is_refused_without_showing_it() {
    let environment = ForgeEnvironment::from_variables([("GH_TOKEN", format!("{CANARY}\u{1}x"))]);
    let project =
        Project::detect("git@github.com:o/r", None, &ForgeEnvironment::default()).unwrap();
    let token = Token::choose(&project, &environment).unwrap();
    let failure = leeward::forge::Forge::connect(project, token, std::time::Duration::from_secs(5))
        .unwrap_err();
    assert_eq!(
        failure.message,
        "`GH_TOKEN` has characters that no token has"
    );
}
