//! Tests the requests that the client sends to GitHub Enterprise.

use leeward_adapters::forge::{ForgeKind, PullRequestSpec, ReopenPolicy};
use serde_json::json;

use crate::support::forge::fake::FakeForge;
use crate::support::forge::fixture::{BRANCH, marker, preview_parts, sample_spec};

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
            format!("POST {repo}/pulls/101/requested_reviewers"),
            format!("GET {repo}/issues/101/comments"),
            format!("POST {repo}/issues/101/comments"),
            format!("GET {repo}/issues/101/comments"),
        ]
    );

    let post_to = |path: &str| fake.first_request(&format!("POST {repo}/{path}"));
    let list_pulls = fake.first_request(&format!("GET {repo}/pulls"));
    let create_pull = post_to("pulls");
    let create_label = post_to("labels");
    let add_labels = post_to("issues/101/labels");
    let request_reviews = post_to("pulls/101/requested_reviewers");
    let create_comment = post_to("issues/101/comments");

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
        json!({"reviewers": ["ann"], "team_reviewers": []})
    );
    assert_eq!(fake.only_pull().reviewers, ["ann", "dba"]);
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
