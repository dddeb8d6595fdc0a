//! Checks that the client sends the token only in one header and only to the forge, and never
//! prints it.
//!
//! `CANARY` is the token.

use std::time::Duration;

use leeward_adapters::forge::{Forge, ForgeEnvironment, ForgeKind, Project, ReopenPolicy, Token};
use serde_json::json;

use crate::support::forge::fake::FakeForge;
use crate::support::forge::fake::responses::{html_response, json_response};
use crate::support::forge::fixture::{
    ALL_KINDS, CANARY, ErrorText, connect, in_parallel, marker, preview_parts, sample_spec,
};
use crate::support::http::{Response, Server, closed_port};

#[test]
fn a_token_that_the_forge_echoes_is_masked_in_errors() {
    let redirect_url = format!("http://{CANARY}@127.0.0.1:{}/", closed_port());
    let responses = [
        json_response(
            401,
            &json!({
                "message": format!("Bearer {CANARY} is wrong"),
                "errors": [{"message": CANARY}],
            }),
        ),
        json_response(422, &json!({"message": {CANARY: [CANARY]}})),
        Response::new(500, format!("{CANARY}\u{1b}[2J\n{CANARY}")).with_content_type("text/plain"),
        html_response(502, &format!("<title>{CANARY}</title>")),
        html_response(302, "").with_header("location", &redirect_url),
    ];

    in_parallel(ALL_KINDS, |kind| {
        in_parallel(responses.clone(), |response| {
            let Response::Complete { status, .. } = response else {
                unreachable!()
            };
            let server = Server::always(response);
            let client = connect(kind, &server);

            let error = client
                .open_or_update(&sample_spec(), &marker(), ReopenPolicy::default())
                .unwrap_err();

            // Another error, such as a timeout, would not contain the token in the first place.
            let message = ErrorText::new(&error, server.port).message;
            assert!(message.contains(&status.to_string()), "{message}");

            let printed = format!("{error:?}\n{error:#}\n{client:?}");
            assert!(
                !printed.contains(CANARY) && !printed.contains('\u{1b}'),
                "{printed}"
            );
        });
    });
}

#[test]
fn the_token_is_in_one_header_of_each_request_and_nowhere_else() {
    for fake in FakeForge::all() {
        let client = fake.client();
        let result = client
            .open_or_update(&sample_spec(), &marker(), ReopenPolicy::default())
            .unwrap();
        client
            .sync_comments(result.pull.number, "preview", &preview_parts(&["one"]))
            .unwrap();
        let requests = fake.server.requests();

        assert!(
            requests.iter().any(|request| request.method == "POST"),
            "{requests:?}"
        );

        for request in requests {
            let headers_with_token: Vec<&String> = request
                .headers
                .iter()
                .filter(|(_, value)| value.contains(CANARY))
                .map(|(name, _)| name)
                .collect();

            assert_eq!(
                headers_with_token,
                [if fake.kind == ForgeKind::GitLab {
                    "private-token"
                } else {
                    "authorization"
                }]
            );
            assert!(!request.target.contains(CANARY) && !request.text().contains(CANARY));
        }

        assert!(!format!("{client:?}{result:?}").contains(CANARY));
        fake.assert_requests_were_valid();
    }
}

#[test]
fn no_redirect_and_no_link_is_followed_to_another_server() {
    let other_server = Server::always(json_response(200, &json!([])));
    let other_url = format!("{}/api/v3/user", other_server.url());
    for status in [301, 302, 303, 307, 308] {
        let server =
            Server::always(json_response(status, &json!({})).with_header("location", &other_url));

        let error = connect(ForgeKind::GitHub, &server)
            .open_or_update(&sample_spec(), &marker(), ReopenPolicy::default())
            .unwrap_err();
        assert!(
            ErrorText::new(&error, server.port)
                .message
                .contains("was redirected"),
            "{error:#}"
        );
    }

    // The client requests the next page from the forge, wherever the link points.
    let link = format!("<{other_url}>; rel=\"next\"");
    let server =
        Server::start(
            move |request| match (request.path.as_str(), request.parameter("page")) {
                ("/api/v3/user", _) => json_response(200, &json!({"login": "bot"})),
                (_, Some("1")) => json_response(200, &json!([])).with_header("link", &link),
                _ => json_response(200, &json!([])),
            },
        );

    assert_eq!(
        connect(ForgeKind::GitHub, &server)
            .find("x", "main", &marker())
            .unwrap(),
        None
    );
    // The user, the first page and the second page.
    assert_eq!(server.request_lines().len(), 3);
    assert_eq!(other_server.request_lines(), Vec::<String>::new());
}

#[test]
fn parsing_a_remote_url_never_reveals_credentials() {
    let environment = ForgeEnvironment::from_variables([
        ("GITHUB_SERVER_URL", format!("https://u:{CANARY}@h")),
        ("GH_TOKEN", CANARY.to_owned()),
    ]);
    for url in [
        format!("https://u:{CANARY}@git.example/o/r"),
        format!("https://{CANARY}@github.com/o"),
        format!("https://{CANARY}@github.com/o/r"),
        format!("https://x:{CANARY}/{CANARY}@github.com/o/r"),
        format!("ssh://{CANARY}@github.com:99999/o/r"),
        format!("{CANARY}@github.com:o/r"),
        format!("http://u:{CANARY}@[::1/o/r"),
    ] {
        let detected = Project::detect(&url, None, &environment);
        assert!(
            !format!("{detected:?}").contains(CANARY),
            "{url}: {detected:?}"
        );
    }
}

#[test]
fn a_token_with_control_characters_is_refused_without_showing_it() {
    let environment = ForgeEnvironment::from_variables([("GH_TOKEN", format!("{CANARY}\u{1}x"))]);
    let project =
        Project::detect("git@github.com:o/r", None, &ForgeEnvironment::default()).unwrap();
    let token = Token::choose(&project, &environment).unwrap();
    let failure = Forge::connect(project, token, Duration::from_secs(5)).unwrap_err();
    assert_eq!(
        failure.message,
        "`GH_TOKEN` has characters that no token has"
    );
}
