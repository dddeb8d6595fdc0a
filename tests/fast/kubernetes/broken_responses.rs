//! Responses that are truncated, slow, endless or not from an API server. The client must report an
//! error, and never conclude that the object exists or is absent. Only the API server itself can
//! report an absence.
//!
//! The client knows the API path of `pxc_id()`, but needs discovery for `thing_id()`. In messages,
//! `SERVER` stands for the server's URL.

use std::time::{Duration, Instant};

use leeward_adapters::kubernetes::{KubeClient, KubeOptions, ReadDetail};
use leeward_core::model::live::{Absence, ErrorReason, ReadResult, RequestError};
use leeward_core::suggestion::Hint;
use serde_json::json;

use super::fixtures::{
    NAMESPACE_PATH, PXC_PATH, THING_DISCOVERY_PATH, THING_PATH, healthy_api_with, html_page,
    namespace_not_found, object_id, pxc_id, pxc_object, read_request, served_groups, thing_id,
    truncated_body, truncated_headers, typed_response,
};
use crate::support::http::Response;
use crate::support::kube_api::responses::{
    group_list, object_not_found, page_not_found, plain_text, resource_list,
};

const SERVER_HINT: &str = "`server` and `proxy-url` of the cluster in the kubeconfig";

/// A broken response, and the error that the client should report for it.
struct BrokenResponse {
    response: Response,
    reason: ErrorReason,
    message: String,
}

fn broken_responses() -> Vec<BrokenResponse> {
    let object = pxc_object().to_string();
    let mut cases = Vec::new();
    let mut add = |response, reason, message: &str| {
        cases.push(BrokenResponse {
            response,
            reason,
            message: message.to_owned(),
        });
    };

    let not_http = Response::Raw(b"SSH-2.0-OpenSSH_9.6\r\n".to_vec());
    for response in [
        truncated_headers(),
        truncated_body(),
        Response::Disconnect,
        not_http,
    ] {
        add(
            response,
            ErrorReason::Unreachable,
            "the connection to `SERVER` broke before the answer was complete",
        );
    }

    for response in [
        Response::Stall,
        Response::json(200, &object).trickle(Duration::from_millis(200)),
    ] {
        add(
            response,
            ErrorReason::TimedOut,
            "`SERVER` did not answer completely within 3 s",
        );
    }

    for body in ["", "{", &object[..40], &object.repeat(2)] {
        add(
            Response::json(200, body),
            ErrorReason::CannotTell,
            "the answer is not a complete JSON object",
        );
    }

    for (response, description) in [
        (html_page(200), "(200) is `text/html`"),
        (html_page(403), "(403) is `text/html`"),
        (html_page(500), "(500) is `text/html`"),
        (html_page(502), "(502) is `text/html`"),
        (
            html_page(302).with_header("location", "/login"),
            "is a redirect (302)",
        ),
        (plain_text(200, &object), "(200) is `text/plain`"),
        (
            Response::new(200, object.as_str()),
            "(200) has no media type",
        ),
        (Response::json(204, ""), "(204) is `application/json`"),
    ] {
        add(
            response,
            ErrorReason::CannotTell,
            &format!("the answer {description}, so it is not from an API server"),
        );
    }

    add(
        Response::Endless,
        ErrorReason::CannotTell,
        "the answer is larger than 64 MiB",
    );
    add(
        html_page(401),
        ErrorReason::Unauthorized,
        "the token or certificate is missing, wrong or expired",
    );

    cases
}

/// Checks all cases in parallel, because many of them wait for retries or a timeout.
fn for_each_broken_response(check: impl Fn(BrokenResponse) + Sync) {
    std::thread::scope(|scope| {
        for case in broken_responses() {
            let check = &check;
            scope.spawn(move || check(case));
        }
    });
}

#[test]
fn a_broken_object_or_discovery_response_is_an_error() {
    for (path, id) in [(PXC_PATH, pxc_id()), (THING_DISCOVERY_PATH, thing_id())] {
        for_each_broken_response(|case| {
            let api = healthy_api_with([(path, case.response)]);

            let ReadResult::Unread(error) = api.read(&id, ReadDetail::Whole) else {
                panic!("{path}: expected {}", case.message)
            };
            assert_eq!(
                (error.reason, api.mask_url(&error.message)),
                (case.reason, case.message),
                "{path}"
            );
        });
    }
}

#[test]
fn a_broken_namespace_response_reports_only_the_object_as_absent() {
    for_each_broken_response(|case| {
        let api = healthy_api_with([
            (PXC_PATH, object_not_found(PXC_PATH)),
            (NAMESPACE_PATH, case.response),
        ]);
        assert_eq!(
            api.read(&pxc_id(), ReadDetail::Whole),
            ReadResult::Absent(Absence::Object),
            "{}",
            case.message
        );
    });
}

#[test]
fn a_404_that_does_not_name_the_object_does_not_prove_absence() {
    let page = |content_type| typed_response(404, content_type, "<html>no such page</html>");
    let without_details = json!({
        "kind": "Status",
        "apiVersion": "v1",
        "reason": "NotFound",
        "code": 404,
        "details": {},
    });

    let other_name = json!({
        "kind": "Status",
        "apiVersion": "v1",
        "reason": "NotFound",
        "code": 404,
        "details": {"name": "c2", "group": "pxc.percona.com", "kind": "perconaxtradbclusters"},
    });
    let not_an_api_server =
        "got 404: the configured server does not look like a Kubernetes API server";
    let other_object = "the API server reports that something else is missing, not the object";

    for (name, response, message, hint) in [
        (
            "page",
            page("text/html"),
            not_an_api_server,
            Some(SERVER_HINT),
        ),
        (
            "text",
            page("text/plain"),
            not_an_api_server,
            Some(SERVER_HINT),
        ),
        (
            "page as JSON",
            page("application/json"),
            not_an_api_server,
            Some(SERVER_HINT),
        ),
        (
            "another JSON",
            Response::json(404, &json!({"message": "no Route matched"})),
            not_an_api_server,
            Some(SERVER_HINT),
        ),
        (
            "status of nothing",
            Response::json(404, &without_details),
            other_object,
            None,
        ),
        (
            "status of another",
            Response::json(404, &other_name),
            other_object,
            None,
        ),
    ] {
        let api = healthy_api_with([(PXC_PATH, response)]);
        let expected = RequestError::new(ErrorReason::CannotTell, message).optional_hint(hint);

        assert_eq!(
            api.read(&pxc_id(), ReadDetail::Whole),
            ReadResult::Unread(expected),
            "{name}"
        );
    }
}

#[test]
fn a_response_with_another_object_is_an_error() {
    let edited_object = |pointer: &str, value: &str| {
        let mut object = pxc_object();
        *object.pointer_mut(pointer).unwrap() = value.into();
        object
    };

    for object in [
        edited_object("/kind", "PerconaXtraDBBackup"),
        edited_object("/apiVersion", "pxc.percona.com/v2"),
        edited_object("/metadata/name", "c2"),
        edited_object("/metadata/namespace", "other"),
        json!({"apiVersion": "v1", "kind": "List", "items": [pxc_object()]}),
        json!({
            "apiVersion": "meta.k8s.io/v1",
            "kind": "PartialObjectMetadata",
            "metadata": pxc_object()["metadata"],
        }),
        json!([]),
        json!("c1"),
        json!(null),
        json!({}),
    ] {
        let api = healthy_api_with([(PXC_PATH, Response::json(200, &object))]);
        let message = "the answer is another object than the requested one";
        let expected = ReadResult::Unread(RequestError::new(ErrorReason::CannotTell, message));
        assert_eq!(api.read(&pxc_id(), ReadDetail::Whole), expected, "{object}");
    }
}

#[test]
fn a_status_in_place_of_the_object_is_an_error() {
    let status = json!({"kind": "Status", "apiVersion": "v1", "status": "Success"});
    let api = healthy_api_with([(PXC_PATH, Response::json(200, &status))]);
    assert!(
        matches!(api.read(&pxc_id(), ReadDetail::Whole), ReadResult::Unread(error) if error.reason == ErrorReason::CannotTell)
    );
}

#[test]
fn a_missing_object_and_a_missing_namespace_are_distinguished() {
    for (name, api, expected) in [
        (
            "object",
            healthy_api_with([(PXC_PATH, object_not_found(PXC_PATH))]),
            Absence::Object,
        ),
        (
            "namespace",
            healthy_api_with([
                (PXC_PATH, object_not_found(PXC_PATH)),
                (NAMESPACE_PATH, namespace_not_found()),
            ]),
            Absence::Namespace,
        ),
        (
            "namespace at once",
            healthy_api_with([(PXC_PATH, namespace_not_found())]),
            Absence::Namespace,
        ),
    ] {
        assert_eq!(
            api.read(&pxc_id(), ReadDetail::Whole),
            ReadResult::Absent(expected),
            "{name}"
        );
    }
}

#[test]
fn discovery_shows_that_a_kind_is_missing() {
    // After a plain 404, the client uses discovery even for a kind that it knows.
    for (id, path, group) in [
        (pxc_id(), PXC_PATH, "pxc.percona.com"),
        (thing_id(), THING_PATH, "things.example"),
    ] {
        let discovery_path = format!("/apis/{group}/v1");

        for (name, resources, groups) in [
            ("group is missing", page_not_found(), group_list(&[], "v1")),
            (
                "version is missing",
                page_not_found(),
                group_list(&[group], "v2"),
            ),
            (
                "kind is missing",
                resource_list(&format!("{group}/v1"), &[]),
                served_groups(),
            ),
        ] {
            let api = healthy_api_with([
                (path, page_not_found()),
                (&discovery_path, resources),
                ("/apis", groups),
            ]);
            assert_eq!(
                api.read(&id, ReadDetail::Whole),
                ReadResult::Absent(Absence::Kind),
                "{group}: {name}"
            );
        }
    }
}

#[test]
fn a_version_is_absent_only_if_the_group_list_confirms_it() {
    // In each case, `/apis` either still lists the version or gives no usable answer.
    for (name, groups) in [
        ("listed", served_groups()),
        (
            "no list",
            Response::json(200, &json!({"kind": "Status", "apiVersion": "v1"})),
        ),
        ("a page", html_page(404)),
        ("a cut", truncated_body()),
        (
            "another list",
            Response::json(200, &json!({"kind": "APIVersions", "groups": []})),
        ),
    ] {
        for (id, path, discovery_path) in [
            (pxc_id(), PXC_PATH, "/apis/pxc.percona.com/v1"),
            (thing_id(), THING_PATH, THING_DISCOVERY_PATH),
        ] {
            let api = healthy_api_with([
                (path, page_not_found()),
                (discovery_path, page_not_found()),
                ("/apis", groups.clone()),
            ]);
            let result = api.read(&id, ReadDetail::Whole);
            assert!(
                matches!(&result, ReadResult::Unread(error) if error.reason != ErrorReason::NotRequested),
                "{name}: {result:?}"
            );
        }
    }
}

#[test]
fn the_deadline_keeps_finished_reads_and_stops_new_ones_until_it_is_restarted() {
    let api = healthy_api_with([("/api/v1/namespaces/pxc/configmaps/slow", Response::Stall)]);
    let slow = object_id("", "ConfigMap", "slow");
    let time_limit = Duration::from_secs(1);
    let mut client = KubeClient::connect(&KubeOptions {
        time_limit,
        ..api.client_options()
    })
    .unwrap();
    let started = Instant::now();
    let results = client.read(&[
        read_request(&slow, ReadDetail::Whole),
        read_request(&pxc_id(), ReadDetail::Whole),
    ]);

    assert!(started.elapsed() < Duration::from_secs(5));

    let message = "it was not read within the time limit for all reads, 1 s";
    let timed_out =
        RequestError::new(ErrorReason::TimedOut, message).hint(Hint::flag("--timeout", 2));
    assert_eq!(
        results,
        [
            (slow.clone(), ReadResult::Unread(timed_out.clone())),
            (pxc_id(), ReadResult::Found(pxc_object()))
        ]
        .into()
    );

    let request_count = client.request_count();
    assert_eq!(
        client.read(&[read_request(&slow, ReadDetail::Whole)]),
        [(slow, ReadResult::Unread(timed_out))].into()
    );
    assert_eq!(
        client.request_count(),
        request_count,
        "no request is sent after the deadline"
    );

    client.restart_time_limit();
    let again = client.read(&[read_request(&pxc_id(), ReadDetail::Whole)]);
    assert_eq!(
        again,
        [(pxc_id(), ReadResult::Found(pxc_object()))].into(),
        "the time begins again"
    );
}
