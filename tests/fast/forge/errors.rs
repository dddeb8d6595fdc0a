//! Tests the error message and hint for each way in which a forge can fail.

use std::time::{Duration, Instant};

use leeward_adapters::forge::{Forge, ForgeKind, ReopenPolicy};
use leeward_core::failure::kind_of;
use serde_json::json;

use crate::support::exit_code::EXTERNAL;
use crate::support::forge::fake::responses::{
    error_response, html_response, json_response, page_link, truncated_response,
};
use crate::support::forge::fake::{FakeForge, endpoints};
use crate::support::forge::fixture::{
    BRANCH, ErrorText, connect, connect_with_timeout, marker, sample_spec,
};
use crate::support::http::{Response, Server, closed_port};

/// Returns the error for a server that gives every request the same response.
fn error_for_response(kind: ForgeKind, response: Response) -> ErrorText {
    let server = Server::always(response);
    expect_error(&connect(kind, &server), server.port)
}

/// Tries to open a pull request, and asserts that this fails as an external error.
fn expect_error(client: &Forge, port: u16) -> ErrorText {
    let error = client
        .open_or_update(&sample_spec(), &marker(), ReopenPolicy::default())
        .unwrap_err();
    assert_eq!(i32::from(kind_of(&error).exit_code()), EXTERNAL);
    ErrorText::new(&error, port)
}

#[test]
fn the_hint_for_a_rejected_token_sets_a_new_one() {
    for (kind, message, hint) in [
        (
            ForgeKind::GitHub,
            "Bad credentials",
            "export GH_ENTERPRISE_TOKEN=\"$(gh auth token --hostname 127.0.0.1)\"",
        ),
        (
            ForgeKind::GitLab,
            "401 Unauthorized",
            "export GITLAB_TOKEN=TOKEN # scope `api`, role Developer",
        ),
        (
            ForgeKind::Gitea,
            "invalid username, password or token",
            "export GITEA_TOKEN=TOKEN # scopes `write:repository`, `write:issue`, `read:user`, and write access for its user",
        ),
    ] {
        let body = json!({"message": message, "documentation_url": "https://d"});
        let error = error_for_response(kind, json_response(401, &body));

        assert_eq!(
            error.context,
            format!("failed to open or update the pull request of `{BRANCH}`")
        );
        assert_eq!(
            error.message,
            format!(
                "`{}` on `HOST:PORT` returned 401: {message}",
                endpoints::current_user(kind)
            )
        );
        assert_eq!(error.hint.as_deref(), Some(hint));
    }
}

/// Errors that are not about a permission get no hint.
#[test]
fn the_hint_for_a_missing_permission_names_it() {
    let github_hint = "give the token of `GH_ENTERPRISE_TOKEN` on `o/r`: permissions: {contents: write, pull-requests: write}";
    let actions_hint = "http://HOST:PORT/o/r/settings/actions: allow GitHub Actions to create and approve pull requests";
    let saml_hint = "http://HOST:PORT/settings/tokens: authorise the token of `GH_ENTERPRISE_TOKEN` for the organisation";
    let gitlab_hint = "give the token of `GITLAB_TOKEN` on `g/s/r`: scope `api`, role Developer";
    let gitea_hint = "give the token of `GITEA_TOKEN` on `o/r`: scopes `write:repository`, `write:issue`, `read:user`, and write access for its user";

    for (kind, status, message, hint) in [
        (
            ForgeKind::GitHub,
            403,
            "Resource not accessible by integration",
            Some(github_hint),
        ),
        (ForgeKind::GitHub, 404, "Not Found", Some(github_hint)),
        (
            ForgeKind::GitHub,
            403,
            "GitHub Actions is not permitted to create or approve pull requests.",
            Some(actions_hint),
        ),
        (
            ForgeKind::GitHub,
            403,
            "Resource protected by organization SAML enforcement.",
            Some(saml_hint),
        ),
        (ForgeKind::GitHub, 422, "Validation Failed", None),
        (ForgeKind::GitLab, 403, "403 Forbidden", Some(gitlab_hint)),
        (ForgeKind::GitLab, 400, "target_branch is missing", None),
        (
            ForgeKind::Gitea,
            403,
            "token does not have at least one of required scope(s)",
            Some(gitea_hint),
        ),
        (ForgeKind::Gitea, 409, "odd", None),
    ] {
        let fake = FakeForge::new(kind);
        fake.fail_next(
            &endpoints::create_pull(kind),
            error_response(status, message),
        );

        let error = expect_error(&fake.client(), fake.server.port);
        assert!(
            error
                .message
                .ends_with(&format!(" returned {status}: {message}")),
            "{error:?}"
        );
        assert_eq!(error.hint.as_deref(), hint, "{error:?}");
    }
}

#[test]
fn each_kind_of_unexpected_response_has_its_own_message() {
    for (response, expected) in [
        (
            html_response(200, "<html>Log in</html>"),
            "`GET /api/v3/user` on `HOST:PORT` returned a non-JSON response (`text/html`)",
        ),
        (
            html_response(302, "")
                .with_header("location", &format!("http://127.0.0.1:{}/x", closed_port())),
            "`GET /api/v3/user` on `HOST:PORT` was redirected (302); refusing to send the token to another address",
        ),
        (
            Response::Endless,
            "an answer of `HOST:PORT` is larger than 64 MiB",
        ),
        (
            html_response(500, "<title>Unicorn!</title>"),
            "`GET /api/v3/user` on `HOST:PORT` returned 500: Unicorn!",
        ),
    ] {
        assert_eq!(
            error_for_response(ForgeKind::GitHub, response).message,
            expected
        );
    }

    // This server returns an object where the client expects the list of pull requests.
    let server = Server::start(|request| {
        if request.path.ends_with("user") {
            json_response(200, &json!({"login": "bot"}))
        } else {
            json_response(200, &json!({}))
        }
    });

    assert_eq!(
        expect_error(&connect(ForgeKind::GitHub, &server), server.port).message,
        "`GET /api/v3/repos/o/r/pulls` on `HOST:PORT` returned no list"
    );
}

#[test]
fn pagination_stops_at_a_page_limit() {
    let server = Server::start(|request| match request.path.as_str() {
        "/api/v3/user" => json_response(200, &json!({"login": "bot"})),
        _ => json_response(200, &json!([])).with_header("link", &page_link(2, "next")),
    });
    assert_eq!(
        expect_error(&connect(ForgeKind::GitHub, &server), server.port).message,
        "`GET /api/v3/repos/o/r/pulls` on `HOST:PORT` has more than 400 pages"
    );
}

#[test]
fn distinguishes_a_refused_connection_from_a_timeout() {
    let timeout = Duration::from_millis(300);
    let port = closed_port();
    let started = Instant::now();
    let ErrorText { message, hint, .. } = expect_error(
        &connect_with_timeout(ForgeKind::GitHub, port, timeout),
        port,
    );
    assert_eq!(message, "`HOST:PORT` refuses the connection");
    assert_eq!(hint.as_deref(), Some("curl -sSI http://HOST:PORT/api/v3"));

    let server = Server::always(Response::Stall);
    let ErrorText { message, hint, .. } = expect_error(
        &connect_with_timeout(ForgeKind::GitHub, server.port, timeout),
        server.port,
    );
    assert_eq!(
        message,
        "`HOST:PORT` did not answer completely within 0.3 s"
    );
    assert_eq!(hint.as_deref(), Some("--timeout 120"));
    assert!(started.elapsed() < Duration::from_secs(5));
}

#[test]
fn retries_while_the_forge_restarts() {
    let fake = FakeForge::new(ForgeKind::Gitea);
    for response in [
        Response::Disconnect,
        json_response(503, &json!({})),
        truncated_response(),
        json_response(502, &json!({})),
    ] {
        fake.fail_next("GET /api/v1/user", response);
    }

    fake.open_or_update(&sample_spec()).unwrap();
    // Four failures and one success.
    assert_eq!(fake.server.request_lines()[..5], ["GET /api/v1/user"; 5]);
    fake.assert_requests_were_valid();
}
