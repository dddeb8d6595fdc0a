//! Tests concurrent runs and lost responses. Neither may lead to a duplicate pull request or
//! comment.
//!
//! With `moved_branch: false`, a run is a follower: it found the branch already pushed, so another
//! run is probably about to open the pull request.

use std::thread;
use std::time::{Duration, Instant};

use leeward_adapters::forge::{ForgeKind, PullRequestAction, PullRequestSpec, ReopenPolicy};
use serde_json::json;

use crate::support::forge::fake::responses::{
    error_response, html_response, json_response, truncated_response,
};
use crate::support::forge::fake::state::{DelayedLabels, StoredPull};
use crate::support::forge::fake::{FakeForge, endpoints};
use crate::support::forge::fixture::{
    BRANCH, ErrorText, in_parallel, marker, preview_parts, sample_spec,
};
use crate::support::http::Response;

fn wait_for_first_request(fake: &FakeForge) {
    let deadline = Instant::now() + Duration::from_secs(20);
    while fake.server.requests().is_empty() {
        assert!(Instant::now() < deadline, "no request arrived");

        thread::sleep(Duration::from_millis(1));
    }
}

#[test]
fn twenty_concurrent_runs_create_one_pull_request_and_one_set_of_comments() {
    for fake in FakeForge::all() {
        let actions: Vec<PullRequestAction> = thread::scope(|scope| {
            let run = || {
                let client = fake.client();
                let result = client
                    .open_or_update(&sample_spec(), &marker(), ReopenPolicy::default())
                    .unwrap();
                assert_eq!(result.warnings, []);

                client
                    .sync_comments(
                        result.pull.number,
                        "preview",
                        &preview_parts(&["one", "two"]),
                    )
                    .unwrap();
                result.action
            };

            let runs: Vec<_> = (0..20).map(|_| scope.spawn(run)).collect();
            runs.into_iter().map(|run| run.join().unwrap()).collect()
        });

        let creations = actions
            .iter()
            .filter(|action| **action == PullRequestAction::Created);
        assert_eq!(creations.count(), 1);
        fake.assert_one_pull();

        let state = fake.state();
        assert_eq!(
            state
                .comments
                .iter()
                .map(|comment| comment.body.clone())
                .collect::<Vec<_>>(),
            preview_parts(&["one", "two"])
        );
        assert!(state.labels.len() <= 1, "{:?}", state.labels);
    }
}

#[test]
fn a_run_that_did_not_push_waits_for_another_to_open_the_pull_request() {
    let follower_spec = PullRequestSpec {
        moved_branch: false,
        ..sample_spec()
    };
    for fake in FakeForge::all() {
        thread::scope(|scope| {
            let follower = scope.spawn(|| fake.open_or_update(&follower_spec).unwrap());
            wait_for_first_request(&fake);
            assert_eq!(
                fake.open_or_update(&sample_spec()).unwrap().action,
                PullRequestAction::Created
            );
            assert_ne!(follower.join().unwrap().action, PullRequestAction::Created);
        });
        fake.assert_one_pull();
    }

    // If no other run opens the pull request, the waiting run does.
    let fake = FakeForge::new(ForgeKind::Gitea);
    assert_eq!(
        fake.open_or_update(&follower_spec).unwrap().action,
        PullRequestAction::Created
    );
}

#[test]
fn a_run_that_finds_the_pull_request_before_its_labels_writes_nothing() {
    let follower_spec = PullRequestSpec {
        moved_branch: false,
        ..sample_spec()
    };

    // On GitHub, labels need a separate request after the pull request is created.
    let fake = FakeForge::new(ForgeKind::GitHub);
    let unlabelled = PullRequestSpec {
        labels: Vec::new(),
        ..sample_spec()
    };
    assert_eq!(
        fake.open_or_update(&unlabelled).unwrap().action,
        PullRequestAction::Created
    );

    fake.server.clear_requests();
    fake.edit(|state| {
        state.delayed_labels = Some(DelayedLabels {
            after_listings: 1,
            names: follower_spec.labels.clone(),
        });
    });

    assert_eq!(
        fake.open_or_update(&follower_spec).unwrap().action,
        PullRequestAction::Nothing
    );

    fake.assert_no_writes();

    // The run adds the labels if they never appear, because a person removed them or the first run
    // crashed.
    fake.edit(|state| state.pulls[0].labels.clear());
    assert_eq!(
        fake.open_or_update(&follower_spec).unwrap().action,
        PullRequestAction::Updated
    );
    assert_eq!(fake.only_pull().labels, follower_spec.labels);
}

#[test]
fn gitlab_and_gitea_get_the_labels_with_the_new_pull_request() {
    for kind in [ForgeKind::GitLab, ForgeKind::Gitea] {
        let fake = FakeForge::new(kind);
        fake.open_or_update(&sample_spec()).unwrap();
        let last_write = fake.take_writes().pop();
        assert_eq!(last_write, Some(endpoints::create_pull(kind)));
        assert_eq!(fake.only_pull().labels, ["leeward/protect"]);
    }
}

#[test]
fn forbidden_labels_are_neither_an_error_nor_an_update() {
    for (kind, create_label) in [
        (ForgeKind::GitHub, "POST /api/v3/repos/o/r/labels"),
        (ForgeKind::Gitea, "POST /api/v1/repos/o/r/labels"),
    ] {
        let fake = FakeForge::new(kind);

        // On Gitea, a run tries to create the label both before and after it opens the pull
        // request.
        let deny_twice = || {
            fake.fail_next(create_label, error_response(403, "no rights"));
            fake.fail_next(create_label, error_response(403, "no rights"));
        };

        deny_twice();
        let first = fake.open_or_update(&sample_spec()).unwrap();
        assert_eq!(
            (first.action, first.warnings.len()),
            (PullRequestAction::Created, 1),
            "{first:?}"
        );

        deny_twice();
        let rerun = fake.open_or_update(&sample_spec()).unwrap();
        assert_eq!(
            (rerun.action, rerun.warnings.len()),
            (PullRequestAction::Nothing, 1),
            "{rerun:?}"
        );
    }
}

/// A forge that is shutting down can reject a token that it has just accepted.
#[test]
fn a_401_after_successful_requests_is_retried() {
    in_parallel(FakeForge::all(), |fake| {
        for _ in 0..2 {
            fake.fail_next(
                &endpoints::create_pull(fake.kind),
                error_response(401, "database is closed"),
            );
        }

        assert_eq!(
            fake.open_or_update(&sample_spec()).unwrap().action,
            PullRequestAction::Created
        );

        fake.assert_one_pull();
    });
}

#[test]
fn after_an_unclear_response_the_client_checks_whether_the_pull_request_exists() {
    in_parallel(FakeForge::all(), |fake| {
        for response in [
            Response::Disconnect,
            truncated_response(),
            json_response(502, &json!({})),
            html_response(200, "<p>"),
        ] {
            // The forge creates the pull request, but the response is lost.
            fake.edit(|state| state.pulls.clear());
            fake.replace_next_response(&endpoints::create_pull(fake.kind), response.clone());

            let result = fake.open_or_update(&sample_spec()).unwrap();
            assert_eq!(result.action, PullRequestAction::Created, "{response:?}");
            fake.assert_one_pull();

            // The request itself is lost, so the client sends it again.
            fake.fail_next(&endpoints::create_pull(fake.kind), response.clone());
            fake.edit(|state| state.pulls.clear());
            let result = fake.open_or_update(&sample_spec()).unwrap();
            assert_eq!(result.action, PullRequestAction::Created, "{response:?}");
            fake.assert_one_pull();
        }

        // The client gives up after three lost requests.
        fake.edit(|state| state.pulls.clear());
        for _ in 0..3 {
            fake.fail_next(&endpoints::create_pull(fake.kind), Response::Disconnect);
        }

        let error = fake.open_or_update(&sample_spec()).unwrap_err();
        let ErrorText { message, .. } = ErrorText::new(&error, fake.server.port);
        assert_eq!(
            message,
            "the connection to `HOST:PORT` broke before the answer was complete"
        );
        assert_eq!(fake.state().pulls.len(), 0);
    });
}

#[test]
fn a_comment_whose_response_is_lost_is_not_written_twice() {
    for fake in FakeForge::all() {
        fake.replace_next_response(
            &endpoints::create_comment(fake.kind, 5),
            json_response(502, &json!({})),
        );
        fake.client()
            .sync_comments(5, "preview", &preview_parts(&["one"]))
            .unwrap();
        assert_eq!(fake.state().comments.len(), 1);
    }
}

#[test]
fn a_conflict_is_reported_and_the_next_run_finds_the_other_pull_request() {
    for fake in FakeForge::all() {
        // A person opens a pull request just after leeward has listed them.
        let conflict = match fake.kind {
            ForgeKind::GitHub => json_response(
                422,
                &json!({
                    "message": "Validation Failed",
                    "errors": [{"message": "A pull request already exists for o:x."}],
                }),
            ),
            _ => error_response(409, "already exists"),
        };
        fake.fail_next(&endpoints::create_pull(fake.kind), conflict);

        let error = fake.open_or_update(&sample_spec()).unwrap_err();
        assert!(format!("{error:#}").contains("already exists"), "{error:#}");

        fake.edit(|state| state.pulls.push(StoredPull::new(7, "ann", BRANCH, "mine")));
        fake.server.clear_requests();
        assert_eq!(fake.open_or_update(&sample_spec()).unwrap().pull.number, 7);
        fake.assert_no_writes();
    }
}

#[test]
fn closes_its_new_pull_request_if_an_older_duplicate_appears() {
    for fake in FakeForge::all() {
        // This forge allows duplicates, and lists the older one only after the new one is created.
        fake.open_or_update(&sample_spec()).unwrap();
        let older = fake.only_pull();
        fake.merge_latest_pull("c0ffee");
        fake.edit(|state| {
            state.hidden_pull = Some(StoredPull {
                number: 50,
                ..older
            });
        });

        let policy = ReopenPolicy {
            open_another: true,
            ..ReopenPolicy::default()
        };
        let result = fake
            .client()
            .open_or_update(&sample_spec(), &marker(), policy)
            .unwrap();
        assert_eq!(result.pull.number, 50);

        let open_numbers: Vec<u64> = fake
            .state()
            .pulls
            .iter()
            .filter(|pull| pull.is_open)
            .map(|pull| pull.number)
            .collect();
        assert_eq!(open_numbers, [50]);
    }
}
