//! Tests how the client maintains one pull request for each stage of an incident, on all three
//! forges.
//!
//! The client is the user `bot`. It recognizes its pull request by the author and by the marker, a
//! hidden HTML comment in the body.

use leeward_adapters::forge::{PullRequestAction, PullRequestSpec, PullRequestState, ReopenPolicy};

use crate::support::exit_code::REFUSED;
use crate::support::forge::fake::FakeForge;
use crate::support::forge::fake::state::StoredPull;
use crate::support::forge::fixture::{BRANCH, marker, sample_spec};

#[test]
fn opens_a_pull_request_and_a_rerun_writes_nothing() {
    for fake in FakeForge::all() {
        let first = fake.open_or_update(&sample_spec()).unwrap();
        assert_eq!(
            (first.action, first.warnings),
            (PullRequestAction::Created, vec![])
        );

        let stored = fake.only_pull();
        assert_eq!(
            (stored.title, stored.head, stored.base),
            (sample_spec().title, BRANCH.to_owned(), "main".to_owned())
        );
        assert_eq!(
            (stored.labels, stored.is_draft),
            (sample_spec().labels, false)
        );
        assert!(
            stored
                .body
                .starts_with("<!-- leeward:minio-a-1122/protect -->\n## What happened\n"),
            "{}",
            stored.body
        );

        fake.server.clear_requests();
        for _ in 0..3 {
            let rerun = fake.open_or_update(&sample_spec()).unwrap();
            assert_eq!(rerun.action, PullRequestAction::Nothing);
            assert_eq!(rerun.pull.state, PullRequestState::Open);
            assert!(rerun.pull.is_ours);
            assert_eq!(rerun.pull.url, first.pull.url);
        }
        fake.assert_no_writes();
    }
}

#[test]
fn a_draft_stays_a_draft_when_its_title_changes() {
    for fake in FakeForge::all() {
        let draft = PullRequestSpec {
            is_draft: true,
            ..sample_spec()
        };
        fake.open_or_update(&draft).unwrap();

        let rerun = fake.open_or_update(&draft).unwrap();
        assert_eq!(
            (rerun.action, rerun.pull.state, rerun.pull.title),
            (
                PullRequestAction::Nothing,
                PullRequestState::Draft,
                sample_spec().title
            )
        );

        let renamed = PullRequestSpec {
            title: "Another title".to_owned(),
            ..draft
        };
        let rerun = fake.open_or_update(&renamed).unwrap();
        assert_eq!(rerun.action, PullRequestAction::Updated);

        let rerun = fake.open_or_update(&renamed).unwrap();
        assert_eq!(
            (rerun.action, rerun.pull.state, rerun.pull.title.as_str()),
            (
                PullRequestAction::Nothing,
                PullRequestState::Draft,
                "Another title"
            )
        );
    }
}

#[test]
fn an_update_keeps_text_labels_and_reviewers_that_people_added() {
    for fake in FakeForge::all() {
        fake.open_or_update(&sample_spec()).unwrap();
        // A browser saves the body with CRLF line ends.
        fake.edit(|state| {
            let pull = &mut state.pulls[0];
            pull.labels.push("urgent".to_owned());
            pull.reviewers.push("ann".to_owned());
            pull.body = format!(
                "Please read!\r\n\r\n{}\r\n\r\nI did.",
                pull.body.replace('\n', "\r\n")
            );
        });

        fake.server.clear_requests();
        let updated = PullRequestSpec {
            body: "## New\n\nwords".to_owned(),
            ..sample_spec()
        };

        let result = fake.open_or_update(&updated).unwrap();
        assert_eq!(result.action, PullRequestAction::Updated);
        assert_eq!(fake.take_writes().len(), 1);

        let stored = fake.only_pull();
        assert!(stored.body.starts_with(
            "Please read!\r\n\r\n<!-- leeward:minio-a-1122/protect -->\n## New\n\nwords\n"
        ));
        assert!(
            stored.body.ends_with(" -->\r\n\r\nI did."),
            "{}",
            stored.body
        );
        assert_eq!(stored.labels, ["leeward/protect", "urgent"]);
        assert_eq!(stored.reviewers, ["ann"]);
        assert_eq!(
            fake.open_or_update(&updated).unwrap().action,
            PullRequestAction::Nothing
        );

        fake.assert_no_writes();
    }
}

#[test]
fn a_closed_pull_request_is_reopened_only_on_request() {
    for fake in FakeForge::all() {
        fake.open_or_update(&sample_spec()).unwrap();
        fake.edit(|state| state.pulls[0].is_open = false);
        fake.server.clear_requests();

        let unchanged = fake.open_or_update(&sample_spec()).unwrap();
        assert_eq!(
            (unchanged.action, unchanged.pull.state),
            (PullRequestAction::Nothing, PullRequestState::Closed)
        );
        fake.assert_no_writes();

        let policy = ReopenPolicy {
            reopen: true,
            ..ReopenPolicy::default()
        };
        let opened = fake
            .client()
            .open_or_update(&sample_spec(), &marker(), policy)
            .unwrap();

        assert_eq!(
            (opened.action, opened.pull.state),
            (PullRequestAction::Reopened, PullRequestState::Open)
        );
        assert_eq!(fake.take_writes().len(), 1);
        assert!(fake.only_pull().is_open);
    }
}

#[test]
fn a_merged_pull_request_is_reported_with_its_commit_and_replaced_on_request() {
    for fake in FakeForge::all() {
        fake.open_or_update(&sample_spec()).unwrap();
        fake.merge_latest_pull("c0ffee");
        fake.server.clear_requests();

        let result = fake.open_or_update(&sample_spec()).unwrap();
        assert_eq!(
            (result.action, result.pull.state),
            (
                PullRequestAction::Nothing,
                PullRequestState::Merged {
                    commit: Some("c0ffee".to_owned())
                }
            )
        );

        fake.assert_no_writes();

        // The caller asks for a new pull request if the merge was reverted.
        let policy = ReopenPolicy {
            open_another: true,
            ..ReopenPolicy::default()
        };
        let replacement = fake
            .client()
            .open_or_update(&sample_spec(), &marker(), policy)
            .unwrap();

        assert_eq!(
            (replacement.action, replacement.pull.state),
            (PullRequestAction::Created, PullRequestState::Open)
        );
        assert_eq!(fake.state().pulls.len(), 2);

        // Later runs use the open pull request.
        assert_eq!(
            fake.open_or_update(&sample_spec()).unwrap().action,
            PullRequestAction::Nothing
        );
    }
}

#[test]
fn prefers_the_open_pull_request_and_then_the_newest_across_pages() {
    for fake in FakeForge::all() {
        fake.open_or_update(&sample_spec()).unwrap();
        let body = fake.only_pull().body;
        let number = fake.only_pull().number;
        // Surround the open pull request with two older closed ones, five from another branch, one
        // from a fork, and a newer merged one without the marker.
        fake.edit(|state| {
            let current = state.pulls.remove(0);
            let closed_pull = |number| StoredPull {
                is_open: false,
                ..StoredPull::new(number, "bot", BRANCH, &body)
            };
            state
                .pulls
                .extend([closed_pull(1), closed_pull(2), current]);
            state
                .pulls
                .extend((200..205).map(|number| StoredPull::new(number, "ann", "another", "")));
            state.pulls.push(StoredPull {
                is_fork: true,
                ..StoredPull::new(300, "bot", BRANCH, &body)
            });

            state.pulls.push(StoredPull {
                merge_commit: Some("0dd".to_owned()),
                is_open: false,
                ..StoredPull::new(301, "bot", BRANCH, "")
            });
        });

        let found = fake
            .client()
            .find(BRANCH, "main", &marker())
            .unwrap()
            .unwrap();
        assert_eq!(
            (found.number, found.state),
            (number, PullRequestState::Open)
        );

        fake.edit(|state| state.pull_mut(&number.to_string()).is_open = false);
        let found = fake
            .client()
            .find(BRANCH, "main", &marker())
            .unwrap()
            .unwrap();
        assert_eq!(
            (found.number, found.state),
            (number, PullRequestState::Closed)
        );
    }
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
fn never_edits_a_pull_request_with_another_author_or_without_the_marker() {
    for fake in FakeForge::all() {
        fake.open_or_update(&sample_spec()).unwrap();
        let marked_body = fake.only_pull().body;
        for (author, body) in [
            ("ann", marked_body.as_str()),
            ("ann", "mine"),
            ("bot", "a person took the mark away"),
        ] {
            fake.edit(|state| state.pulls = vec![StoredPull::new(7, author, BRANCH, body)]);
            fake.server.clear_requests();
            let updated = PullRequestSpec {
                body: "new".to_owned(),
                ..sample_spec()
            };

            let result = fake.open_or_update(&updated).unwrap();
            assert_eq!(
                (result.action, result.pull.number, result.pull.is_ours),
                (PullRequestAction::Nothing, 7, false)
            );
            fake.assert_no_writes();
        }
    }
}

#[test]
fn finds_its_pull_request_with_a_token_that_cannot_read_its_user() {
    for fake in FakeForge::all() {
        fake.edit(|state| state.forbids_user_lookup = true);
        fake.open_or_update(&sample_spec()).unwrap();

        // On GitHub, only the tokens of bots are denied `GET /user`.
        fake.edit(|state| state.pulls[0].author = "github-actions[bot]".to_owned());
        fake.server.clear_requests();
        let rerun = fake.open_or_update(&sample_spec()).unwrap();
        assert_eq!(rerun.action, PullRequestAction::Nothing);
        assert!(rerun.pull.is_ours);
        fake.assert_no_writes();
    }
}

#[test]
fn reviews_are_requested_once_and_an_unknown_reviewer_is_not_an_error() {
    for fake in FakeForge::all() {
        let with_reviewers = PullRequestSpec {
            reviewers: vec!["ann".to_owned(), "bot".to_owned()],
            ..sample_spec()
        };
        let result = fake.open_or_update(&with_reviewers).unwrap();
        assert_eq!(
            (result.action, result.warnings),
            (PullRequestAction::Created, vec![])
        );
        // The author, `bot`, is not asked for a review.
        assert_eq!(fake.only_pull().reviewers.len(), 1);

        // A reviewer who has left the list is not asked again.
        fake.edit(|state| state.pulls[0].reviewers.clear());
        fake.server.clear_requests();
        assert_eq!(
            fake.open_or_update(&with_reviewers).unwrap().action,
            PullRequestAction::Nothing
        );
        fake.assert_no_writes();

        // The fake forge does not know the user `nobody`.
        let with_unknown_reviewer = PullRequestSpec {
            reviewers: vec!["nobody".to_owned()],
            ..sample_spec()
        };
        let result = fake.open_or_update(&with_unknown_reviewer).unwrap();
        assert_eq!(
            (result.action, result.warnings.len()),
            (PullRequestAction::Updated, 1)
        );
    }
}

#[test]
fn an_oversized_body_is_refused_and_a_long_title_is_shortened() {
    for fake in FakeForge::all() {
        let oversized_body = PullRequestSpec {
            body: "x".repeat(1_000_000),
            ..sample_spec()
        };
        let error = fake.open_or_update(&oversized_body).unwrap_err();
        assert_eq!(
            i32::from(leeward_core::failure::kind_of(&error).exit_code()),
            REFUSED
        );

        let largest_body = PullRequestSpec {
            body: "x".repeat(fake.client().max_body_bytes()),
            ..sample_spec()
        };
        fake.server.clear_requests();
        fake.open_or_update(&largest_body).unwrap();
        let long_title = PullRequestSpec {
            title: "t\n".repeat(999),
            ..sample_spec()
        };
        fake.open_or_update(&long_title).unwrap();

        let max_title_chars = 240;
        assert_eq!(fake.only_pull().title.chars().count(), max_title_chars);
    }
}
