//! A Kubernetes API server that gets, lists, creates and patches namespaced objects.

use std::collections::BTreeMap;

use http::{Method, StatusCode};
use jiff::Timestamp;
use leeward_core::model::json_merge::merge_values;
use serde_json::{Value, json};

use super::http::{Handler, Request, Response, json_response, parameter, response};
use super::text_at;

pub(super) const CLUSTER: &str = "PerconaXtraDBCluster";
pub(super) const BACKUP: &str = "PerconaXtraDBClusterBackup";

/// The API version and the kind of each type that is served.
const TYPES: [(&str, &str); 12] = [
    ("apps/v1", "Deployment"),
    ("batch/v1", "Job"),
    ("coordination.k8s.io/v1", "Lease"),
    ("kustomize.toolkit.fluxcd.io/v1", "Kustomization"),
    ("pxc.percona.com/v1", CLUSTER),
    ("pxc.percona.com/v1", BACKUP),
    ("pxc.percona.com/v1", "PerconaXtraDBClusterRestore"),
    ("source.toolkit.fluxcd.io/v1", "GitRepository"),
    ("v1", "Event"),
    ("v1", "PersistentVolumeClaim"),
    ("v1", "Pod"),
    ("v1", "Secret"),
];

#[derive(Default)]
pub(super) struct ApiServer {
    pub(super) now: Timestamp,
    /// The logs by the name of the pod.
    pub(super) logs: BTreeMap<String, String>,
    /// The objects by kind and name. The objects of a kind are all in one namespace.
    objects: BTreeMap<(String, String), Value>,
}

impl Handler for ApiServer {
    fn handle(&mut self, request: &Request) -> Option<Response> {
        let not_found = || response(StatusCode::NOT_FOUND, "404 page not found");
        Some(self.route(request).unwrap_or_else(not_found))
    }
}

impl ApiServer {
    /// Creates or replaces an object, and returns it with the fields that the server sets.
    pub(super) fn put(&mut self, mut object: Value) -> &Value {
        let kind = text_at(&object, "/kind").to_owned();
        let name = text_at(&object, "/metadata/name").to_owned();
        let stored = self.objects.entry((kind, name)).or_default();

        let created_at = stored.pointer("/metadata/creationTimestamp").cloned();
        object["metadata"]["creationTimestamp"] = created_at.unwrap_or_else(|| json!(self.now));
        object["metadata"]["generation"] = json!(1);
        *stored = object;
        stored
    }

    pub(super) fn delete(&mut self, kind: &str, name: &str) {
        self.objects.remove(&(kind.to_owned(), name.to_owned()));
    }

    pub(super) fn list(&self, kind: &str) -> Vec<Value> {
        let objects = self.objects.values();
        objects
            .filter(|object| object["kind"] == kind)
            .cloned()
            .collect()
    }

    fn route(&mut self, request: &Request) -> Option<Response> {
        let segments: Vec<&str> = request.uri().path().split('/').skip(1).collect();
        let (api_version, path) = match segments.as_slice() {
            ["api", version, path @ ..] => ((*version).to_owned(), path),
            ["apis", group, version, path @ ..] => (format!("{group}/{version}"), path),
            _ => return None,
        };

        match (request.method(), path) {
            (&Method::GET, []) => discovery_document(&api_version),
            (&Method::GET, [resource] | ["namespaces", _, resource]) => {
                let kind = kind_of(resource)?;
                let selector = parameter(request, "labelSelector");
                let mut items = self.list(kind);
                items.retain(|object| matches_selector(object, &selector));
                Some(json_response(
                    StatusCode::OK,
                    &json!({
                        "apiVersion": api_version,
                        "kind": format!("{kind}List"),
                        "metadata": {},
                        "items": items,
                    }),
                ))
            }
            (&Method::GET, ["namespaces", _, resource, name]) => {
                let key = (kind_of(resource)?.to_owned(), (*name).to_owned());
                Some(match self.objects.get(&key) {
                    Some(object) => json_response(StatusCode::OK, object),
                    None => object_not_found(resource, name),
                })
            }
            (&Method::GET, ["namespaces", _, "pods", name, "log"]) => {
                Some(response(StatusCode::OK, self.logs.get(*name)?.clone()))
            }
            (&Method::POST, ["namespaces", _, _]) => {
                let object = serde_json::from_slice(request.body()).ok()?;
                Some(json_response(StatusCode::OK, self.put(object)))
            }
            (&Method::PATCH, ["namespaces", _, resource, name]) => {
                let key = (kind_of(resource)?.to_owned(), (*name).to_owned());
                let object = self.objects.get_mut(&key)?;
                merge_values(object, &serde_json::from_slice(request.body()).ok()?);
                Some(json_response(StatusCode::OK, object))
            }
            _ => None,
        }
    }
}

/// Returns the plural name of a kind, as it appears in URLs.
fn resource_of(kind: &str) -> String {
    let singular = kind.to_lowercase();
    match singular.strip_suffix('y') {
        Some(stem) => format!("{stem}ies"),
        None => format!("{singular}s"),
    }
}

fn kind_of(resource: &str) -> Option<&'static str> {
    let mut kinds = TYPES.into_iter().map(|(_, kind)| kind);
    kinds.find(|kind| resource_of(kind) == resource)
}

fn discovery_document(api_version: &str) -> Option<Response> {
    let resources: Vec<Value> = TYPES
        .into_iter()
        .filter(|(version, _)| *version == api_version)
        .map(|(_, kind)| json!({"name": resource_of(kind), "kind": kind, "namespaced": true}))
        .collect();
    if resources.is_empty() {
        return None;
    }

    Some(json_response(
        StatusCode::OK,
        &json!({
            "kind": "APIResourceList",
            "groupVersion": api_version,
            "resources": resources,
        }),
    ))
}

/// Checks the `name=value` terms of a label selector, and ignores set-based terms.
fn matches_selector(object: &Value, selector: &str) -> bool {
    let mut terms = selector.split(',').filter_map(|term| term.split_once('='));
    terms.all(|(name, value)| object["metadata"]["labels"][name] == value)
}

fn object_not_found(resource: &str, name: &str) -> Response {
    let status = json!({
        "kind": "Status",
        "status": "Failure",
        "code": 404,
        "reason": "NotFound",
        "message": format!("{resource} \"{name}\" not found"),
        "details": {"kind": resource, "name": name},
    });
    json_response(StatusCode::NOT_FOUND, &status)
}
