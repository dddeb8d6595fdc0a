//! Creating, annotating and watching objects. A write is never retried, and a failing watch never
//! causes a busy loop.

use std::time::{Duration, Instant};

use leeward_adapters::kubernetes::{CreateOutcome, WatchedObject};
use leeward_core::model::live::ErrorReason;
use serde_json::{Value, json};

use super::fixtures::{
    PXC_PATH, healthy_api_with, pxc_id, pxc_object, truncated_body, truncated_headers,
};
use crate::support::http::Response;
use crate::support::kube_api::FakeKubeApi;
use crate::support::kube_api::responses::{failure, failure_with_details, plain_text};

const COLLECTION_PATH: &str = "/apis/pxc.percona.com/v1/namespaces/pxc/perconaxtradbclusters";

/// Returns the line and body of each request other than `GET`.
fn write_requests(api: &FakeKubeApi) -> Vec<(String, Value)> {
    let writes = api
        .requests()
        .into_iter()
        .filter(|request| request.method != "GET");
    writes
        .map(|request| {
            (
                format!("{} {}", request.method, request.target),
                request.json(),
            )
        })
        .collect()
}

#[test]
fn create_posts_the_object() {
    let api = healthy_api_with([(COLLECTION_PATH, Response::json(201, &pxc_object()))]);
    assert_eq!(
        api.client().create(&pxc_id(), &pxc_object()),
        Ok(CreateOutcome::Created(pxc_object()))
    );
    assert_eq!(
        write_requests(&api),
        [(
            format!("POST {COLLECTION_PATH}?fieldManager=leeward"),
            pxc_object()
        )]
    );
}

#[test]
fn create_reports_an_existing_object() {
    let conflict = failure_with_details(
        409,
        "AlreadyExists",
        "\"c1\" already exists",
        json!({"name": "c1"}),
    );
    let api = healthy_api_with([(COLLECTION_PATH, conflict)]);

    assert_eq!(
        api.client().create(&pxc_id(), &pxc_object()),
        Ok(CreateOutcome::AlreadyExists)
    );
}

#[test]
fn a_write_is_not_retried_after_a_lost_response() {
    for response in [
        truncated_headers(),
        truncated_body(),
        Response::json(503, &json!({})),
    ] {
        let api = healthy_api_with([(COLLECTION_PATH, response)]);
        let error = api.client().create(&pxc_id(), &pxc_object()).unwrap_err();
        assert!(
            matches!(
                error.reason,
                ErrorReason::Unreachable | ErrorReason::CannotTell
            ),
            "{error:?}"
        );
        assert_eq!(write_requests(&api).len(), 1);
    }
}

#[test]
fn a_refused_write_reports_the_reason() {
    let denied = "perconaxtradbclusters.pxc.percona.com is forbidden: User \"ci\" cannot create resource \
                  \"perconaxtradbclusters\" in API group \"pxc.percona.com\" in the namespace \"pxc\"";
    let webhook = "admission webhook \"x.example\" denied the request: no";
    for (code, reason, message, expected_reason, expected_message) in [
        (
            403,
            "Forbidden",
            denied,
            ErrorReason::Forbidden,
            "user `ci` may not `create` `perconaxtradbclusters.pxc.percona.com` in namespace `pxc`",
        ),
        (
            403,
            "Forbidden",
            webhook,
            ErrorReason::Rejected,
            "an admission rule rejects the object: admission webhook \"x.example\" denied the request: no",
        ),
        (
            422,
            "Invalid",
            "spec.x: Required value",
            ErrorReason::Rejected,
            "the API server rejects the object: spec.x: Required value",
        ),
    ] {
        let api = healthy_api_with([(COLLECTION_PATH, failure(code, reason, message))]);
        let error = api.client().create(&pxc_id(), &pxc_object()).unwrap_err();
        assert_eq!(
            (error.reason, error.message.as_str()),
            (expected_reason, expected_message)
        );
    }
}

#[test]
fn an_object_of_an_unknown_kind_is_not_sent() {
    let api_without_crd = healthy_api_with([
        ("/apis/pxc.percona.com/v1", plain_text(404, "")),
        (
            "/apis",
            Response::json(
                200,
                &json!({"kind": "APIGroupList", "apiVersion": "v1", "groups": []}),
            ),
        ),
    ]);

    let error = api_without_crd
        .client()
        .create(&pxc_id(), &pxc_object())
        .unwrap_err();
    let message =
        "the API server does not know kind `PerconaXtraDBCluster` of `pxc.percona.com/v1`";

    assert_eq!(
        (
            error.reason,
            error.message.as_str(),
            write_requests(&api_without_crd).len()
        ),
        (ErrorReason::Absent, message, 0)
    );
}

#[test]
fn annotate_patches_only_the_annotation() {
    let api = healthy_api_with([(PXC_PATH, Response::json(200, &pxc_object()))]);
    api.client()
        .annotate(&pxc_id(), "reconcile.fluxcd.io/requestedAt", "now")
        .unwrap();
    let expected = json!({"metadata": {"annotations": {"reconcile.fluxcd.io/requestedAt": "now"}}});
    assert_eq!(
        write_requests(&api),
        [(format!("PATCH {PXC_PATH}?fieldManager=leeward"), expected)]
    );
}

/// Watches version 7 of an object for at most two seconds, and returns how long the call took.
fn time_watch(response: Response) -> Duration {
    let api = healthy_api_with([(COLLECTION_PATH, response)]);
    let client = api.client();
    let mut object = pxc_object();
    object["metadata"]["resourceVersion"] = "7".into();
    let watched: Vec<WatchedObject> = WatchedObject::from_object(&pxc_id(), &object)
        .into_iter()
        .collect();
    assert_eq!(watched.len(), 1);

    let started = Instant::now();
    client.wait_for_change(&watched, Duration::from_secs(2));
    let elapsed = started.elapsed();

    let requests = api.sorted_requests();
    // The server-side timeout is longer than the wait, so the client ends the watch.
    let line = format!(
        "GET {COLLECTION_PATH}?watch=true&fieldSelector=metadata.name%3Dc1&timeoutSeconds=3"
    );
    assert_eq!(requests, [line]);

    elapsed
}

#[test]
fn only_a_newer_resource_version_ends_a_watch_early() {
    let event = |kind: &str, version: &str| {
        json!({"type": kind, "object": {"metadata": {"resourceVersion": version}}}).to_string()
            + "\n"
    };
    let newer_version = Response::json(200, &(event("ADDED", "7") + &event("MODIFIED", "10")));
    assert!(time_watch(newer_version) < Duration::from_millis(1500));

    let expired =
        json!({"type": "ERROR", "object": {"kind": "Status", "code": 410, "reason": "Expired"}});
    let responses_without_change = [
        Response::json(200, &event("ADDED", "7")),
        Response::json(200, &event("ADDED", "6")),
        Response::json(200, &format!("{expired}\n")),
        Response::json(200, ""),
        failure(403, "Forbidden", "no"),
        truncated_headers(),
        Response::Stall,
    ];

    std::thread::scope(|scope| {
        for response in responses_without_change {
            scope.spawn(move || {
                assert!(
                    time_watch(response.clone()) >= Duration::from_secs(2),
                    "{response:?}"
                );
            });
        }
    });
}

#[test]
fn an_object_without_a_resource_version_is_not_watched() {
    assert_eq!(WatchedObject::from_object(&pxc_id(), &pxc_object()), None);
}
