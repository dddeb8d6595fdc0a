//! Tests the requests that the client sends to Gitea, which takes labels by id and marks drafts in
//! the title.

use leeward_adapters::forge::{ForgeKind, PullRequestSpec, ReopenPolicy};
use serde_json::json;

use crate::support::forge::fake::FakeForge;
use crate::support::forge::fake::state::StoredPull;
use crate::support::forge::fixture::{marker, preview_parts, sample_spec};

#[test]
fn the_first_run_sends_these_requests_in_order() {
    let fake = FakeForge::new(ForgeKind::Gitea);
    let draft = PullRequestSpec {
        reviewers: vec!["ann".to_owned()],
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
    let repo = "/api/v1/repos/o/r";

    // The fake gives the new label the id 101, and the pull request the number 102.
    assert_eq!(
        fake.server.request_lines(),
        [
            "GET /api/v1/user".to_owned(),
            format!("GET {repo}/pulls"),
            format!("GET {repo}/pulls/main/leeward%2Fminio-a-1122%2Fprotect"),
            format!("GET {repo}/labels"),
            "GET /api/v1/orgs/o/labels".to_owned(),
            format!("POST {repo}/labels"),
            format!("GET {repo}/labels"),
            "GET /api/v1/orgs/o/labels".to_owned(),
            format!("POST {repo}/pulls"),
            format!("GET {repo}/pulls"),
            format!("POST {repo}/pulls/102/requested_reviewers"),
            format!("GET {repo}/issues/102/comments"),
            format!("POST {repo}/issues/102/comments"),
            format!("GET {repo}/issues/102/comments"),
        ]
    );

    let posted_to = |path: &str| fake.first_request(&format!("POST {repo}/{path}")).json();
    let new_label = posted_to("labels");
    let new_pull = posted_to("pulls");
    let review_request = posted_to("pulls/102/requested_reviewers");
    assert_eq!(
        new_label,
        json!({"name": "leeward/protect", "color": "#0e8a8a", "description": "set by leeward"})
    );
    assert_eq!(
        new_pull["title"],
        json!(format!("WIP: {}", sample_spec().title))
    );
    assert_eq!(new_pull["labels"], json!([101]));
    assert_eq!(
        review_request,
        json!({"reviewers": ["ann"], "team_reviewers": []})
    );

    fake.assert_requests_were_valid();
}

#[test]
fn uses_the_oldest_of_two_labels_with_the_same_name_on_a_later_page() {
    let fake = FakeForge::new(ForgeKind::Gitea);
    // The labels get the ids 1 to 4, and the fake returns two on each page.
    let names = ["other", "more", "leeward/protect", "leeward/protect"];
    fake.edit(|state| state.labels.extend((1..).zip(names.map(str::to_owned))));
    fake.open_or_update(&sample_spec()).unwrap();
    let sent = fake.first_request("POST /api/v1/repos/o/r/pulls");

    assert_eq!(sent.json()["labels"], json!([3]));
}

#[test]
fn a_rerun_lists_only_open_pull_requests() {
    let fake = FakeForge::new(ForgeKind::Gitea);
    fake.open_or_update(&sample_spec()).unwrap();
    fake.edit(|state| {
        let closed_pulls = (1..50).map(|number| StoredPull {
            is_open: false,
            ..StoredPull::new(number, "ann", "x", "")
        });
        state.pulls.splice(0..0, closed_pulls.collect::<Vec<_>>());
    });

    fake.server.clear_requests();
    fake.open_or_update(&sample_spec()).unwrap();
    assert_eq!(
        fake.server.request_lines(),
        ["GET /api/v1/user", "GET /api/v1/repos/o/r/pulls"]
    );
}
