//! Tests the requests that the client sends to GitLab, which takes reviewers by id and marks drafts
//! in the title.

use leeward_adapters::forge::{ForgeKind, PullRequestSpec, ReopenPolicy};
use serde_json::json;

use crate::support::forge::fake::{FakeForge, endpoints};
use crate::support::forge::fixture::{BRANCH, marker, preview_parts, sample_spec};
use crate::support::http::Response;

// The ids that the fake gives to these users.
const ANN_ID: u64 = 1003;
const CARLA_ID: u64 = 1005;

#[test]
fn the_first_run_sends_these_requests_in_order() {
    let fake = FakeForge::new(ForgeKind::GitLab);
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
    let merge_requests = "/api/v4/projects/g%2Fs%2Fr/merge_requests";

    assert_eq!(
        fake.server.request_lines(),
        [
            "GET /api/v4/user".to_owned(),
            format!("GET {merge_requests}"),
            format!("POST {merge_requests}"),
            format!("GET {merge_requests}"),
            "GET /api/v4/users".to_owned(),
            format!("PUT {merge_requests}/101"),
            format!("GET {merge_requests}/101/notes"),
            format!("POST {merge_requests}/101/notes"),
            format!("GET {merge_requests}/101/notes"),
        ]
    );

    let new_merge_request = fake.first_request(&format!("POST {merge_requests}")).json();
    assert_eq!(
        new_merge_request["title"],
        json!(format!("Draft: {}", sample_spec().title))
    );
    assert_eq!(&new_merge_request["source_branch"], &json!(BRANCH));
    assert_eq!(&new_merge_request["target_branch"], &json!("main"));
    assert_eq!(new_merge_request["labels"], "leeward/protect");

    let set_reviewers = fake.first_request(&format!("PUT {merge_requests}/101"));
    assert_eq!(set_reviewers.json(), json!({"reviewer_ids": [ANN_ID]}));

    // The token goes into `private-token` instead.
    assert!(
        fake.server
            .requests()
            .iter()
            .all(|request| !request.headers.contains_key("authorization"))
    );

    fake.assert_requests_were_valid();
}

/// GitLab executes a line such as `/merge` unless it is escaped or inside a code block.
#[test]
fn quick_actions_are_escaped() {
    let fake = FakeForge::new(ForgeKind::GitLab);
    let text = "said:\n/merge\n\n```\n/srv/data\n```";
    let client = fake.client();
    let spec = PullRequestSpec {
        body: text.to_owned(),
        ..sample_spec()
    };

    let result = client
        .open_or_update(&spec, &marker(), ReopenPolicy::default())
        .unwrap();
    client
        .sync_comments(result.pull.number, "preview", &preview_parts(&[text]))
        .unwrap();

    assert!(
        fake.only_pull()
            .body
            .contains("\n\\/merge\n\n```\n/srv/data\n```")
    );
    assert!(
        fake.state().comments[0]
            .body
            .ends_with("\n\\/merge\n\n```\n/srv/data\n```")
    );

    // The escaping must not look like a change to the next run.
    fake.server.clear_requests();
    client
        .open_or_update(&spec, &marker(), ReopenPolicy::default())
        .unwrap();
    client
        .sync_comments(result.pull.number, "preview", &preview_parts(&[text]))
        .unwrap();
    fake.assert_no_writes();
}

#[test]
fn manually_added_reviewers_are_kept() {
    let fake = FakeForge::new(ForgeKind::GitLab);
    fake.open_or_update(&sample_spec()).unwrap();
    fake.edit(|state| state.pulls[0].reviewers.push("carla".to_owned()));
    let with_reviewers = PullRequestSpec {
        reviewers: vec!["ann".to_owned()],
        ..sample_spec()
    };
    fake.open_or_update(&with_reviewers).unwrap();

    assert_eq!(
        fake.only_pull().reviewers,
        [CARLA_ID, ANN_ID].map(|id| id.to_string())
    );
}

#[test]
fn a_branch_that_the_api_does_not_know_yet_gets_its_merge_request() {
    let fake = FakeForge::new(ForgeKind::GitLab);
    let create = endpoints::create_pull(fake.kind);
    let objection = json!({"message": {"source_branch": ["does not exist"]}});
    for _ in 0..2 {
        fake.fail_next(&create, Response::json(400, &objection));
    }

    fake.open_or_update(&sample_spec()).unwrap();

    assert_eq!(fake.only_pull().head, BRANCH);
    assert_eq!(fake.take_writes(), [create.as_str(); 3]);
}

#[test]
fn another_objection_to_a_merge_request_is_final() {
    let fake = FakeForge::new(ForgeKind::GitLab);
    let create = endpoints::create_pull(fake.kind);
    let objection = json!({"message": {"title": ["is too long"]}});
    fake.fail_next(&create, Response::json(400, &objection));

    fake.open_or_update(&sample_spec()).unwrap_err();

    assert_eq!(fake.take_writes(), [create]);
}
