//! Objects, responses and client helpers that the tests of the Kubernetes client share.
//!
//! The healthy server has two objects. The client has a built-in resource name for the
//! `PerconaXtraDBCluster`, but it needs API discovery to find the `Thing`.

use std::time::Duration;

use leeward_adapters::kubernetes::{KubeClient, KubeOptions, ReadDetail, ReadRequest};
use leeward_core::model::live::{ErrorReason, ReadResult, RequestError};
use leeward_core::model::object::ObjectId;
use serde_json::{Value, json};

use crate::support::http::Response;
use crate::support::kube_api::responses::{
    api_resource, discovery_routes, failure_with_details, group_list, resource_list,
};
use crate::support::kube_api::{FakeKubeApi, Route};

pub(super) const PXC_PATH: &str =
    "/apis/pxc.percona.com/v1/namespaces/pxc/perconaxtradbclusters/c1";
pub(super) const PXC_DISCOVERY_PATH: &str = "/apis/pxc.percona.com/v1";
pub(super) const THING_PATH: &str = "/apis/things.example/v1/namespaces/pxc/things/t1";
pub(super) const THING_DISCOVERY_PATH: &str = "/apis/things.example/v1";
pub(super) const NAMESPACE_PATH: &str = "/api/v1/namespaces/pxc";

/// Returns the id of an object of version `v1` in the namespace `pxc`.
pub(super) fn object_id(group: &str, kind: &str, name: &str) -> ObjectId {
    ObjectId {
        group: group.to_owned(),
        version: "v1".to_owned(),
        kind: kind.to_owned(),
        namespace: Some("pxc".to_owned()),
        name: name.to_owned(),
    }
}

pub(super) fn pxc_id() -> ObjectId {
    object_id("pxc.percona.com", "PerconaXtraDBCluster", "c1")
}

pub(super) fn pxc_object() -> Value {
    json!({
        "apiVersion": "pxc.percona.com/v1",
        "kind": "PerconaXtraDBCluster",
        "metadata": {"name": "c1", "namespace": "pxc"},
        "spec": {"size": 3},
    })
}

pub(super) fn thing_id() -> ObjectId {
    object_id("things.example", "Thing", "t1")
}

pub(super) fn thing_object() -> Value {
    json!({
        "apiVersion": "things.example/v1",
        "kind": "Thing",
        "metadata": {"name": "t1", "namespace": "pxc"},
    })
}

pub(super) fn config_map(name: &str) -> Value {
    json!({
        "apiVersion": "v1",
        "kind": "ConfigMap",
        "metadata": {"name": name, "namespace": "pxc"},
        "data": {"a": name},
    })
}

pub(super) fn read_request(id: &ObjectId, detail: ReadDetail) -> ReadRequest {
    ReadRequest {
        id: id.clone(),
        detail,
    }
}

/// Returns an error whose message is `own_text`, followed by what the server has written.
pub(super) fn quoting_error(
    reason: ErrorReason,
    own_text: &str,
    server_text: &str,
) -> RequestError {
    let quotation = format!(": {server_text}");
    let message = format!("{own_text}{quotation}");
    RequestError {
        quotation,
        ..RequestError::new(reason, message)
    }
}

pub(super) fn namespace_not_found() -> Response {
    failure_with_details(
        404,
        "NotFound",
        "namespaces \"pxc\" not found",
        json!({"name": "pxc", "kind": "namespaces"}),
    )
}

pub(super) fn typed_response(code: u16, content_type: &str, body: &str) -> Response {
    Response::new(code, body).with_content_type(content_type)
}

/// Returns a page such as a proxy or an ingress would send.
pub(super) fn html_page(code: u16) -> Response {
    typed_response(code, "text/html", "<html>not here</html>")
}

pub(super) fn truncated_headers() -> Response {
    Response::json(200, &pxc_object()).cut_in_headers()
}

pub(super) fn truncated_body() -> Response {
    Response::json(200, &pxc_object()).cut_in_body()
}

pub(super) fn served_groups() -> Response {
    group_list(&["pxc.percona.com", "things.example"], "v1")
}

pub(super) fn healthy_api() -> FakeKubeApi {
    healthy_api_with(Vec::<Route>::new())
}

/// Starts the healthy server with additional routes, which take precedence.
pub(super) fn healthy_api_with(
    overrides: impl IntoIterator<Item = (impl Into<String>, Response)>,
) -> FakeKubeApi {
    let mut routes: Vec<Route> = overrides
        .into_iter()
        .map(|(url, response)| (url.into(), response))
        .collect();
    routes.extend([
        ("/apis".to_owned(), served_groups()),
        (
            THING_DISCOVERY_PATH.to_owned(),
            resource_list("things.example/v1", &[api_resource("things", "Thing")]),
        ),
        (THING_PATH.to_owned(), Response::json(200, &thing_object())),
        (PXC_PATH.to_owned(), Response::json(200, &pxc_object())),
    ]);

    routes.extend(discovery_routes());
    FakeKubeApi::with_routes(routes)
}

impl FakeKubeApi {
    /// Returns connection options for this server. The request timeout is short only if the test
    /// waits for it, so that retries do not run into it on a busy machine.
    pub(super) fn client_options(&self) -> KubeOptions {
        KubeOptions {
            kubeconfig: Some(self.kubeconfig_path()),
            time_limit: Duration::from_mins(1),
            request_timeout: Duration::from_secs(if self.has_slow_route() { 3 } else { 15 }),
            ..KubeOptions::default()
        }
    }

    pub(super) fn client(&self) -> KubeClient {
        KubeClient::connect(&self.client_options()).unwrap()
    }

    /// Reads one object with a new client.
    pub(super) fn read(&self, id: &ObjectId, detail: ReadDetail) -> ReadResult {
        let mut results = self.client().read(&[read_request(id, detail)]);
        let result = results.remove(id).unwrap();
        assert!(results.is_empty(), "{results:?}");
        result
    }

    /// Replaces the server's URL with `SERVER` in the message of an error.
    pub(super) fn mask_error(&self, error: RequestError) -> RequestError {
        RequestError {
            message: self.mask_url(&error.message),
            ..error
        }
    }
}
