//! Responses in the formats of the Kubernetes API: errors, lists and discovery documents.

use serde_json::{Value, json};

use super::Route;
use crate::support::http::Response;

/// Returns a failure `Status` without details.
pub(crate) fn failure(code: u16, reason: &str, message: &str) -> Response {
    failure_with_details(code, reason, message, json!({}))
}

pub(crate) fn failure_with_details(
    code: u16,
    reason: &str,
    message: &str,
    details: Value,
) -> Response {
    let mut body = json!({
        "kind": "Status",
        "apiVersion": "v1",
        "metadata": {},
        "status": "Failure",
        "message": message,
        "reason": reason,
        "code": code,
    });

    body["details"] = details;
    Response::json(code, &body)
}

/// Returns the `Status` that says that the object at this path does not exist.
pub(crate) fn object_not_found(path: &str) -> Response {
    let mut segments = path.rsplit('/');
    let name = segments.next().unwrap_or_default();
    let resource = segments.next().unwrap_or_default();

    let details = json!({"name": name, "group": api_group(path), "kind": resource});
    failure_with_details(
        404,
        "NotFound",
        &format!("{resource} \"{name}\" not found"),
        details,
    )
}

/// Returns the response to an unknown URL, such as an API version that is not served.
pub(crate) fn page_not_found() -> Response {
    plain_text(404, "404 page not found\n")
}

pub(crate) fn plain_text(code: u16, text: &str) -> Response {
    Response::new(code, text).with_content_type("text/plain")
}

pub(crate) fn object_list(api_version: &str, kind: &str, items: &[Value]) -> Response {
    let list = json!({
        "kind": format!("{kind}List"),
        "apiVersion": api_version,
        "metadata": {},
        "items": items,
    });
    Response::json(200, &list)
}

/// Returns the entry of a namespaced resource for [`resource_list`].
pub(crate) fn api_resource(name: &str, kind: &str) -> Value {
    json!({"name": name, "kind": kind, "namespaced": true})
}

/// Returns the discovery document of one API version.
pub(crate) fn resource_list(api_version: &str, resources: &[Value]) -> Response {
    let list = json!({
        "kind": "APIResourceList",
        "apiVersion": "v1",
        "groupVersion": api_version,
        "resources": resources,
    });
    Response::json(200, &list)
}

/// Returns the discovery document at `/apis`, for groups that all serve the same version.
pub(crate) fn group_list(names: &[&str], version: &str) -> Response {
    let group = |name| {
        json!({
            "name": name,
            "versions": [{"groupVersion": format!("{name}/{version}"), "version": version}],
        })
    };
    let groups: Vec<Value> = names.iter().map(group).collect();

    Response::json(
        200,
        &json!({"kind": "APIGroupList", "apiVersion": "v1", "groups": groups}),
    )
}

pub(super) fn pxc_discovery_route() -> Route {
    let resources = [
        api_resource("perconaxtradbclusters", "PerconaXtraDBCluster"),
        api_resource("perconaxtradbclusters/status", "PerconaXtraDBCluster"),
        api_resource("perconaxtradbclusterbackups", "PerconaXtraDBClusterBackup"),
    ];
    (
        "/apis/pxc.percona.com/v1".to_owned(),
        resource_list("pxc.percona.com/v1", &resources),
    )
}

/// Returns the routes of a server that has the Percona CRDs and the namespace `pxc`.
pub(crate) fn discovery_routes() -> Vec<Route> {
    let core_resources = [
        api_resource("configmaps", "ConfigMap"),
        api_resource("events", "Event"),
        json!({"name": "namespaces", "kind": "Namespace", "namespaced": false}),
        api_resource("pods", "Pod"),
        api_resource("secrets", "Secret"),
    ];

    vec![
        pxc_discovery_route(),
        ("/api/v1".to_owned(), resource_list("v1", &core_resources)),
        (
            "/apis/batch/v1".to_owned(),
            resource_list("batch/v1", &[api_resource("jobs", "Job")]),
        ),
        (
            "/apis".to_owned(),
            group_list(&["pxc.percona.com", "batch"], "v1"),
        ),
        ("/api/v1/namespaces/pxc".to_owned(), namespace("pxc")),
    ]
}

pub(super) fn namespace(name: &str) -> Response {
    Response::json(
        200,
        &json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": name}}),
    )
}

/// Returns the path under which an API version is served.
pub(super) fn api_prefix(api_version: &str) -> String {
    if api_version == "v1" {
        "/api/v1".to_owned()
    } else {
        format!("/apis/{api_version}")
    }
}

/// Returns the API group of a path. The name of the core group is empty.
pub(crate) fn api_group(path: &str) -> &str {
    path.strip_prefix("/apis/")
        .and_then(|rest| rest.split('/').next())
        .unwrap_or_default()
}
