//! Tests pushes over connections that fail. leeward reads the remote branch again to learn whether
//! the push arrived.
//!
//! `publish(text)` fetches, commits a proposal whose overlay file contains `text`, and pushes it to
//! `BRANCH`.

use std::time::{Duration, Instant};

use leeward_adapters::git::PushOutcome;

use crate::support::git_adapter::fixture::{BRANCH, TestRepoExt as _, now};
use crate::support::git_adapter::push_server::ServerAction;
use crate::support::git_adapter::push_setup::{
    PushError, PushSetup, assert_push, publish_at, push_error,
};
use crate::support::git_http::{is_push, is_push_handshake};
use crate::support::http::{Request, closed_port};

/// Returns a rule that applies `action` to the first push and serves all other requests.
fn on_first_push(action: ServerAction) -> impl FnMut(&Request) -> ServerAction + Send {
    let mut pending = Some(action);
    move |request| {
        if is_push(request) {
            pending.take().unwrap_or(ServerAction::Serve)
        } else {
            ServerAction::Serve
        }
    }
}

#[test]
fn a_push_with_a_truncated_response_is_confirmed_by_reading_the_remote() {
    let setup = PushSetup::with_http_remote();
    // The response is cut at several lengths. Each round needs a new text, or nothing is pushed.
    for (n, bytes) in [0, 12, 150, 300].into_iter().enumerate() {
        setup
            .server()
            .set_rule(on_first_push(ServerAction::CutAfter(bytes)));

        let publication = setup.publish(&format!("text {n}\n")).unwrap();
        assert_push(&publication, &PushOutcome::Pushed);
        assert_eq!(
            setup.remote_tip(),
            publication.commit.id,
            "cut after {bytes}"
        );
    }
}

#[test]
fn a_push_that_did_not_arrive_is_reported_as_failed() {
    let setup = PushSetup::with_http_remote();
    for action in [
        ServerAction::Disconnect,
        ServerAction::Status(500),
        ServerAction::Status(502),
    ] {
        setup.server().set_rule(on_first_push(action));

        let publication = setup.publish("one\n").unwrap();
        assert!(
            matches!(publication.push, PushOutcome::Unreachable { .. }),
            "{action:?}: {publication:?}"
        );
        assert!(!setup.is_published());
        assert_eq!(setup.local.rev_parse(BRANCH), publication.commit.id);
    }

    assert_push(&setup.publish("one\n").unwrap(), &PushOutcome::Pushed);
}

#[test]
fn the_result_is_unclear_if_the_remote_cannot_be_read_after_the_push() {
    let setup = PushSetup::with_http_remote();
    // The server accepts the push, sends no response, and then stays down.
    let mut is_down = false;
    setup.server().set_rule(move |request| {
        if is_down {
            ServerAction::Disconnect
        } else if is_push(request) {
            is_down = true;
            ServerAction::CutAfter(0)
        } else {
            ServerAction::Serve
        }
    });

    let publication = setup.publish("one\n").unwrap();
    assert!(
        matches!(publication.push, PushOutcome::Unconfirmed { .. }),
        "{publication:?}"
    );

    let PushError { hint, message } = push_error(&publication);
    assert_eq!(
        hint,
        format!(
            "git -C {} ls-remote origin refs/heads/{BRANCH}",
            setup.local.path().display()
        )
    );
    assert!(
        message.starts_with(&format!(
            "whether `origin` accepted branch `{BRANCH}` is not known: "
        )),
        "{message}"
    );

    setup.server().set_rule(|_| ServerAction::Serve);
    assert_push(&setup.publish("one\n").unwrap(), &PushOutcome::AlreadyThere);
}

#[test]
fn stops_git_at_the_timeout() {
    let setup = PushSetup::with_http_remote();
    setup.server().set_rule(|_| ServerAction::Stall);
    let start = Instant::now();
    let repo = setup.local.open();

    let publication = publish_at(&repo, "one\n", now(), Duration::from_millis(500)).unwrap();
    assert!(
        matches!(publication.push, PushOutcome::Unreachable { .. }),
        "{publication:?}"
    );
    assert!(
        push_error(&publication)
            .message
            .contains("no answer within 0.5 s")
    );
    assert!(start.elapsed() < Duration::from_secs(30));
    assert_eq!(setup.local.rev_parse(BRANCH), publication.commit.id);

    // This time, reading the remote works and only the push hangs.
    setup.server().set_rule(on_first_push(ServerAction::Stall));
    let publication = publish_at(&repo, "one\n", now(), Duration::from_secs(5)).unwrap();
    assert!(
        matches!(publication.push, PushOutcome::Unreachable { .. }),
        "{publication:?}"
    );
    assert!(!setup.is_published());
}

#[test]
fn keeps_the_local_commit_if_the_connection_is_refused() {
    let setup = PushSetup::with_file_remote();
    let port = closed_port();
    setup.local.git(&[
        "remote",
        "set-url",
        "origin",
        &format!("http://pat:canary-secret@127.0.0.1:{port}/a.git"),
    ]);

    let publication = setup.publish("one\n").unwrap();
    assert!(
        matches!(publication.push, PushOutcome::Unreachable { .. }),
        "{publication:?}"
    );

    let PushError { hint, message } = push_error(&publication);
    assert_eq!(
        hint,
        format!(
            "git -C {} push origin {}:refs/heads/{BRANCH}",
            setup.local.path().display(),
            publication.commit.id
        )
    );
    assert!(
        message.contains(&format!("http://127.0.0.1:{port}/a.git")) && !message.contains("canary"),
        "{message}"
    );
}

#[test]
fn distinguishes_wrong_credentials_from_a_wrong_url() {
    let setup = PushSetup::with_http_remote();
    for status in [401, 403] {
        setup
            .server()
            .set_rule(move |_| ServerAction::Status(status));

        let publication = setup.publish("one\n").unwrap();
        assert!(
            matches!(publication.push, PushOutcome::AuthFailed { .. }),
            "{status}: {publication:?}"
        );
        assert!(
            push_error(&publication)
                .message
                .starts_with("authentication to `origin` failed: ")
        );
    }

    // The token may read but not write.
    setup.server().set_rule(|request| {
        if is_push_handshake(request) {
            ServerAction::Status(403)
        } else {
            ServerAction::Serve
        }
    });
    let publication = setup.publish("one\n").unwrap();

    assert!(
        matches!(publication.push, PushOutcome::AuthFailed { .. }),
        "{publication:?}"
    );

    // The server is up, but has no repository at these URLs.
    for url in [
        setup.server().url("nowhere.git"),
        setup.server().url("bare.git/deeper"),
    ] {
        setup.server().set_rule(|_| ServerAction::Serve);
        setup.local.git(&["remote", "set-url", "origin", &url]);
        let publication = setup.publish("one\n").unwrap();
        assert!(
            matches!(publication.push, PushOutcome::Unreachable { .. }),
            "{publication:?}"
        );
        assert!(
            push_error(&publication).message.contains("not found"),
            "{publication:?}"
        );
    }
}
