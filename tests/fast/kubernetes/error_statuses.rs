//! How the client maps HTTP error statuses to a reason, a message and a hint, and which of them it
//! retries.

use leeward_adapters::kubernetes::ReadDetail;
use leeward_core::model::live::{ErrorReason, ReadResult, RequestError};
use serde_json::json;

use super::fixtures::{
    PXC_PATH, THING_DISCOVERY_PATH, healthy_api, healthy_api_with, html_page, pxc_id, pxc_object,
    quoting_error, thing_id, truncated_body, truncated_headers,
};
use crate::support::http::Response;
use crate::support::kube_api::responses::{failure, failure_with_details};

fn forbidden_message(user: &str) -> String {
    format!(
        "perconaxtradbclusters.pxc.percona.com \"c1\" is forbidden: User \"{user}\" cannot get resource \
         \"perconaxtradbclusters\" in API group \"pxc.percona.com\" in the namespace \"pxc\""
    )
}

#[test]
fn each_error_status_has_its_own_reason_and_hint() {
    let details =
        || json!({"name": "c1", "group": "pxc.percona.com", "kind": "perconaxtradbclusters"});
    let grant = "grant verb `get` on `perconaxtradbclusters.pxc.percona.com` in namespace `pxc`";
    let login = "log in again, then: kubectl auth whoami";
    let impersonate = "users \"ops\" is forbidden: User \"dev\" cannot impersonate resource \"users\" in API group \"\" at the cluster scope";
    // Each case is the code, reason and message of the server's `Status`, and the expected error.
    for (code, reason, message, expected) in [
        (
            403,
            "Forbidden",
            forbidden_message("system:serviceaccount:ci:preview"),
            RequestError::new(
                ErrorReason::Forbidden,
                "service account `system:serviceaccount:ci:preview` may not `get` `perconaxtradbclusters.pxc.percona.com` in namespace `pxc`",
            )
            .hint(grant),
        ),
        (
            403,
            "Forbidden",
            forbidden_message("dev@example.com"),
            RequestError::new(
                ErrorReason::Forbidden,
                "user `dev@example.com` may not `get` `perconaxtradbclusters.pxc.percona.com` in namespace `pxc`",
            )
            .hint(grant),
        ),
        (
            403,
            "Forbidden",
            impersonate.to_owned(),
            RequestError::new(ErrorReason::Forbidden, "user `dev` may not `impersonate` `users` in the whole cluster")
                .hint("grant verb `impersonate` on `users` in the whole cluster"),
        ),
        (
            403,
            "Forbidden",
            "no opinion".to_owned(),
            quoting_error(ErrorReason::Forbidden, "`get` of `perconaxtradbclusters.pxc.percona.com` in namespace `pxc` is forbidden", "no opinion")
            .hint(grant),
        ),
        (
            403,
            "Forbidden",
            forbidden_message("system:anonymous"),
            RequestError::new(ErrorReason::Unauthorized, "the API server does not accept these credentials").hint(login),
        ),
        (
            401,
            "Unauthorized",
            "Unauthorized".to_owned(),
            RequestError::new(ErrorReason::Unauthorized, "the token or certificate is missing, wrong or expired").hint(login),
        ),
        (
            409,
            "Conflict",
            "try again".to_owned(),
            quoting_error(ErrorReason::Conflict, "the object changed in the meantime, or already exists", "try again"),
        ),
        (
            422,
            "Invalid",
            "name is\n\u{1b}[31mbad".to_owned(),
            quoting_error(ErrorReason::Rejected, "the API server rejects the object", "name is [31mbad"),
        ),
        (
            400,
            "BadRequest",
            "admission webhook \"w\" denied the request: no".to_owned(),
            quoting_error(ErrorReason::Rejected, "a webhook rejects the object", "admission webhook \"w\" denied the request: no"),
        ),
        (
            500,
            "InternalError",
            "etcd is away".to_owned(),
            quoting_error(ErrorReason::CannotTell, "the API server failed (500)", "etcd is away"),
        ),
        (
            503,
            "ServiceUnavailable",
            "not yet".to_owned(),
            quoting_error(ErrorReason::CannotTell, "the API server failed (503)", "not yet"),
        ),
        (
            410,
            "Gone",
            "too old".to_owned(),
            quoting_error(ErrorReason::CannotTell, "the API server failed (410)", "too old"),
        ),
    ] {
        let response = failure_with_details(code, reason, &message, details());
        let api = healthy_api_with([(PXC_PATH, response)]);
        let result = api.read(&pxc_id(), ReadDetail::Whole);
        assert_eq!(result, ReadResult::Unread(expected.clone()), "{code} {message}");

        // The same status during discovery gives the same reason.
        let api = healthy_api_with([(THING_DISCOVERY_PATH, failure(code, reason, &message))]);
        let ReadResult::Unread(error) = api.read(&thing_id(), ReadDetail::Whole) else { panic!("{code} {message}") };
        assert_eq!(error.reason, expected.reason, "{code} {message}");
    }
}

#[test]
fn a_transient_error_is_retried() {
    for (name, response) in [
        ("429", Response::json(429, "{}")),
        (
            "429 with Retry-After",
            Response::json(429, "{}").with_header("retry-after", "1"),
        ),
        ("503", failure(503, "ServiceUnavailable", "not yet")),
        ("502", html_page(502)),
        ("cut in headers", truncated_headers()),
        ("cut in body", truncated_body()),
    ] {
        let api = healthy_api();
        api.respond_once(PXC_PATH, response);

        assert_eq!(
            api.read(&pxc_id(), ReadDetail::Whole),
            ReadResult::Found(pxc_object()),
            "{name}"
        );

        let expected = [format!("GET {PXC_PATH}"), format!("GET {PXC_PATH}")];
        assert_eq!(api.sorted_requests(), expected, "{name}");
    }
}

#[test]
fn a_retry_after_beyond_the_deadline_is_not_waited_for() {
    for seconds in [300, u64::MAX] {
        let busy = Response::json(429, "{}").with_header("retry-after", &seconds.to_string());
        let api = healthy_api_with([(PXC_PATH, busy)]);
        let message =
            format!("the API server is throttling requests (429) and asks for {seconds} s");
        assert_eq!(
            api.read(&pxc_id(), ReadDetail::Whole),
            ReadResult::Unread(RequestError::new(ErrorReason::CannotTell, message))
        );
        assert_eq!(api.sorted_requests().len(), 1);
    }
}

#[test]
fn a_throttled_request_is_tried_five_times() {
    let api = healthy_api_with([(PXC_PATH, Response::new(429, ""))]);
    let expected = RequestError::new(
        ErrorReason::CannotTell,
        "the API server is throttling requests (429)",
    );
    assert_eq!(
        api.read(&pxc_id(), ReadDetail::Whole),
        ReadResult::Unread(expected)
    );
    assert_eq!(api.sorted_requests().len(), 5);
}
