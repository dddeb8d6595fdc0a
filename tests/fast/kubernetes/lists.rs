//! Listing the objects of a kind. A list is either complete or an error, and Secrets are never
//! listed.

use leeward_adapters::kubernetes::{ListRequest, ListResult};
use leeward_core::model::live::{ErrorReason, RequestError};
use serde_json::{Value, json};

use super::fixtures::{
    PXC_DISCOVERY_PATH, healthy_api, healthy_api_with, quoting_error, truncated_body,
};
use crate::support::http::Response;
use crate::support::kube_api::responses::{failure, failure_with_details, page_not_found};

const FIRST_PAGE: &str = "/api/v1/namespaces/pxc/pods?limit=500&labelSelector=app%3Dx";
const SECOND_PAGE: &str =
    "/api/v1/namespaces/pxc/pods?limit=500&labelSelector=app%3Dx&continue=t%2Bk";
const BACKUPS_URL: &str =
    "/apis/pxc.percona.com/v1/namespaces/pxc/perconaxtradbclusterbackups?limit=500";

fn pod_query() -> ListRequest {
    ListRequest {
        group: String::new(),
        version: "v1".to_owned(),
        kind: "Pod".to_owned(),
        namespace: Some("pxc".to_owned()),
        label_selector: Some("app=x".to_owned()),
        field_selector: None,
    }
}

fn backup_query() -> ListRequest {
    let kind = "PerconaXtraDBClusterBackup".to_owned();
    ListRequest {
        group: "pxc.percona.com".to_owned(),
        kind,
        label_selector: None,
        ..pod_query()
    }
}

/// Returns a pod as the server lists it, without `apiVersion` and `kind`.
fn list_item(name: &str) -> Value {
    json!({"metadata": {"name": name, "namespace": "pxc"}})
}

/// Returns a pod as the client returns it.
fn pod(name: &str) -> Value {
    json!({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name, "namespace": "pxc"}})
}

/// Returns a page of pods. An empty token marks the last page.
fn page(items: &Value, continue_token: &str) -> Response {
    let metadata = json!({"continue": continue_token});
    Response::json(
        200,
        &json!({"kind": "PodList", "apiVersion": "v1", "metadata": metadata, "items": items}),
    )
}

/// Lists pods from a server with these routes. Returns the result and the requests that the server
/// received.
fn list_pods<const N: usize>(routes: [(&str, Response); N]) -> (ListResult, Vec<String>) {
    let api = healthy_api_with(routes);
    let result = api
        .client()
        .list(&pod_query())
        .map_err(|error| api.mask_error(error));
    (result, api.sorted_requests())
}

#[test]
fn all_pages_are_read_and_items_get_their_kind() {
    let (result, requests) = list_pods([
        (
            FIRST_PAGE,
            page(&json!([list_item("a"), list_item("b")]), "t+k"),
        ),
        (SECOND_PAGE, page(&json!([pod("c")]), "")),
    ]);

    assert_eq!(result, Ok(vec![pod("a"), pod("b"), pod("c")]));
    assert_eq!(
        requests,
        [format!("GET {FIRST_PAGE}"), format!("GET {SECOND_PAGE}")]
    );
}

#[test]
fn a_list_with_empty_or_null_items_is_empty() {
    for no_items in [json!([]), Value::Null] {
        let (result, _) = list_pods([(FIRST_PAGE, page(&no_items, ""))]);
        assert_eq!(result, Ok(Vec::new()));
    }
}

#[test]
fn a_field_selector_is_sent_with_the_label_selector() {
    let path = "/api/v1/namespaces/pxc/events?limit=500&labelSelector=app%3Dx&fieldSelector=type%21%3DNormal";
    let events = json!({"kind": "EventList", "apiVersion": "v1", "items": []});
    let api = healthy_api_with([(path, Response::json(200, &events))]);
    let listing = ListRequest {
        kind: "Event".to_owned(),
        field_selector: Some("type!=Normal".to_owned()),
        ..pod_query()
    };
    assert_eq!(api.client().list(&listing), Ok(Vec::new()));
}

#[test]
fn an_expired_continue_token_restarts_the_list_at_most_twice() {
    let expired = || failure(410, "Expired", "too old");
    let first_page = || page(&json!([list_item("a")]), "t+k");
    let api = healthy_api_with([
        (FIRST_PAGE, first_page()),
        (SECOND_PAGE, page(&json!([list_item("c")]), "")),
    ]);
    api.respond_once(SECOND_PAGE, expired());

    assert_eq!(
        api.client().list(&pod_query()),
        Ok(vec![pod("a"), pod("c")])
    );
    // Both pages were requested twice.
    assert_eq!(api.requests().len(), 4);

    // The client gives up after three attempts.
    let (result, requests) = list_pods([(FIRST_PAGE, first_page()), (SECOND_PAGE, expired())]);
    assert_eq!(
        result,
        Err(quoting_error(
            ErrorReason::CannotTell,
            "the API server failed (410)",
            "too old"
        ))
    );
    assert_eq!(requests.len(), 6);
}

#[test]
fn a_bad_second_page_fails_the_whole_list() {
    let first_page = || page(&json!([list_item("a")]), "t+k");
    let broken = "the connection to `SERVER` broke before the answer was complete";
    for (response, expected) in [
        (
            truncated_body(),
            RequestError::new(ErrorReason::Unreachable, broken),
        ),
        (
            Response::json(
                200,
                &json!({"kind": "PodList", "apiVersion": "v1"})
                    .to_string()
                    .replace('}', ""),
            ),
            RequestError::new(
                ErrorReason::CannotTell,
                "the answer is not a complete JSON object",
            )
            .hint("`server` and `proxy-url` of the cluster in the kubeconfig"),
        ),
        (
            Response::json(
                200,
                &json!({"kind": "ServiceList", "apiVersion": "v1", "items": []}),
            ),
            RequestError::new(ErrorReason::CannotTell, "the answer is not a list of `Pod`"),
        ),
        (
            Response::json(200, &json!("not a list")),
            RequestError::new(ErrorReason::CannotTell, "the answer is not a list of `Pod`"),
        ),
        (
            page(
                &json!([{"metadata": {"name": "x", "namespace": "other"}}]),
                "",
            ),
            RequestError::new(ErrorReason::CannotTell, "the answer is not a list of `Pod`"),
        ),
        (
            page(&json!([{"kind": "Secret"}]), ""),
            RequestError::new(ErrorReason::CannotTell, "the answer is not a list of `Pod`"),
        ),
        (
            failure(500, "InternalError", "etcd is away"),
            quoting_error(
                ErrorReason::CannotTell,
                "the API server failed (500)",
                "etcd is away",
            ),
        ),
        (
            Response::Stall,
            RequestError::new(
                ErrorReason::TimedOut,
                "`SERVER` did not answer completely within 3 s",
            ),
        ),
    ] {
        let (result, _) = list_pods([(FIRST_PAGE, first_page()), (SECOND_PAGE, response.clone())]);
        assert_eq!(result, Err(expected), "{response:?}");
    }
}

#[test]
fn a_forbidden_list_names_verb_resource_and_namespace() {
    let message = "pods is forbidden: User \"system:serviceaccount:ops:leeward\" cannot list resource \"pods\" in API group \"\" in the namespace \"pxc\"";
    let (result, requests) = list_pods([(
        FIRST_PAGE,
        failure_with_details(403, "Forbidden", message, json!({"kind": "pods"})),
    )]);
    let expected = RequestError::new(
        ErrorReason::Forbidden,
        "service account `system:serviceaccount:ops:leeward` may not `list` `pods` in namespace `pxc`",
    );

    assert_eq!(
        result,
        Err(expected.hint("grant verb `list` on `pods` in namespace `pxc`"))
    );
    assert_eq!(
        requests,
        ["GET /api/v1".to_owned(), format!("GET {FIRST_PAGE}")],
        "discovery checks whether the kind exists at all"
    );
}

#[test]
fn a_kind_is_absent_only_if_discovery_confirms_it() {
    let kinds =
        json!({"kind": "APIResourceList", "groupVersion": "pxc.percona.com/v1", "resources": []});
    let api = healthy_api_with([
        (BACKUPS_URL, page_not_found()),
        (PXC_DISCOVERY_PATH, Response::json(200, &kinds)),
    ]);
    let message =
        "the API server does not know kind `PerconaXtraDBClusterBackup` of `pxc.percona.com/v1`";

    assert_eq!(
        api.client().list(&backup_query()),
        Err(RequestError::new(ErrorReason::Absent, message))
    );

    // Here discovery lists the kind, so the 404 proves nothing.
    let api = healthy_api_with([(BACKUPS_URL, page_not_found())]);
    let error = api.client().list(&backup_query()).unwrap_err();
    assert_eq!(
        (error.reason, error.message.as_str()),
        (
            ErrorReason::CannotTell,
            "got 404: the configured server does not look like a Kubernetes API server"
        )
    );
}

#[test]
fn secrets_are_never_listed() {
    let api = healthy_api();
    let secrets = ListRequest {
        kind: "Secret".to_owned(),
        ..pod_query()
    };
    let result = api.client().list_all(&[
        secrets.clone(),
        ListRequest {
            namespace: None,
            ..secrets
        },
    ]);

    let refusal = RequestError::new(
        ErrorReason::NotRequested,
        "Secrets are never listed: each is asked for by its name",
    );
    assert_eq!(result, [Err(refusal.clone()), Err(refusal)]);
    assert_eq!(api.sorted_requests(), Vec::<String>::new());
}

#[test]
fn concurrent_lists_get_independent_results() {
    let api = healthy_api_with([(FIRST_PAGE, page(&json!([list_item("a")]), ""))]);
    let client = api.client();
    // The server has no route for this namespace.
    let unserved_query = ListRequest {
        namespace: Some("lost".to_owned()),
        ..pod_query()
    };
    let result = client.list_all(&[unserved_query, pod_query()]);

    assert_eq!(
        result[0].as_ref().unwrap_err().reason,
        ErrorReason::CannotTell
    );
    assert_eq!(result[1], Ok(vec![pod("a")]));
}

#[test]
fn read_and_list_works_without_objects_to_read() {
    let api = healthy_api_with([(FIRST_PAGE, page(&json!([list_item("a")]), ""))]);
    let (objects, lists) = api.client().read_and_list(&[], &[pod_query()]);
    assert_eq!((objects.len(), lists), (0, vec![Ok(vec![pod("a")])]));
}
