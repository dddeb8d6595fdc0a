//! The object store of the fake API server. It implements only the Kubernetes API calls that
//! leeward uses.

use std::collections::BTreeMap;

use percent_encoding::percent_decode_str;
use serde_json::{Value, json};

use super::responses::{self, api_group, api_prefix, api_resource, failure, object_not_found};
use super::{Objects, object_path};
use crate::support::http::{Request, Response};
use crate::support::json::merge_patch;
use crate::support::repo::NOW;

/// The API version, resource name and kind of each type that the store serves.
const KINDS: [(&str, &str, &str); 17] = [
    ("v1", "configmaps", "ConfigMap"),
    ("storage.k8s.io/v1", "storageclasses", "StorageClass"),
    ("helm.toolkit.fluxcd.io/v2", "helmreleases", "HelmRelease"),
    ("v1", "persistentvolumeclaims", "PersistentVolumeClaim"),
    (
        "pxc.percona.com/v1",
        "perconaxtradbclusters",
        "PerconaXtraDBCluster",
    ),
    (
        "pxc.percona.com/v1",
        "perconaxtradbclusterbackups",
        "PerconaXtraDBClusterBackup",
    ),
    (
        "pxc.percona.com/v1",
        "perconaxtradbclusterrestores",
        "PerconaXtraDBClusterRestore",
    ),
    (
        "kustomize.toolkit.fluxcd.io/v1",
        "kustomizations",
        "Kustomization",
    ),
    (
        "source.toolkit.fluxcd.io/v1",
        "gitrepositories",
        "GitRepository",
    ),
    ("argoproj.io/v1alpha1", "applications", "Application"),
    ("argoproj.io/v1alpha1", "applicationsets", "ApplicationSet"),
    ("apps/v1", "deployments", "Deployment"),
    ("batch/v1", "jobs", "Job"),
    ("coordination.k8s.io/v1", "leases", "Lease"),
    ("v1", "pods", "Pod"),
    ("v1", "secrets", "Secret"),
    ("v1", "services", "Service"),
];

#[derive(Clone, Default)]
pub(super) struct ObjectStore {
    pub(super) objects: Objects,
    /// Logs by pod name.
    pub(super) pod_logs: BTreeMap<String, String>,
    /// The pairs of RBAC verb and resource that are forbidden.
    pub(super) denied: Vec<(String, String)>,
    created_count: u64,
}

impl ObjectStore {
    pub(super) fn handle(&mut self, request: &Request) -> Response {
        if let Some(response) = self.forbidden_response(request) {
            return response;
        }

        if let Some(pod_path) = request.path.strip_suffix("/log") {
            return match self.pod_logs.get(last_segment(pod_path)) {
                Some(log) => responses::plain_text(200, log),
                None => object_not_found(&request.path),
            };
        }

        // Each watch reports a change at once, so that the client polls again without waiting.
        if request.parameter("watch").is_some() {
            let event = json!({"type": "MODIFIED", "object": {}});
            return Response::json(200, &format!("{event}\n")).with_header("connection", "close");
        }

        match request.method.as_str() {
            "POST" => self.create(request.json()),
            "PATCH" => self.patch(&request.path, &request.json()),
            "DELETE" if is_dry_run(request) => self.get(request),
            "DELETE" => match self.objects.remove(&request.path) {
                Some(object) => Response::json(200, &object),
                None => object_not_found(&request.path),
            },
            _ => self.get(request),
        }
    }

    fn create(&mut self, mut object: Value) -> Response {
        let path = object_path(&object);
        if self.objects.contains_key(&path) {
            return failure(
                409,
                "AlreadyExists",
                &format!("\"{}\" already exists", last_segment(&path)),
            );
        }

        // The initial objects count as version 1.
        self.created_count += 1;
        let version = self.created_count + 1;
        object["metadata"]["uid"] = format!("uid-{version}").into();
        object["metadata"]["resourceVersion"] = version.to_string().into();
        object["metadata"]["creationTimestamp"] = NOW.into();

        self.objects.insert(path, object.clone());
        Response::json(201, &object)
    }

    fn patch(&mut self, path: &str, patch: &Value) -> Response {
        let Some(object) = self.objects.get_mut(path) else {
            return object_not_found(path);
        };
        merge_patch(object, patch);
        Response::json(200, object)
    }

    /// Serves an object, a list, a discovery document or a namespace. Every namespace exists.
    fn get(&self, request: &Request) -> Response {
        let path = &request.path;
        if let Some(object) = self.objects.get(path) {
            return Response::json(200, object);
        }

        for (api_version, resource, kind) in KINDS {
            let prefix = api_prefix(api_version);
            if *path == prefix {
                return discovery_document(api_version);
            }
            if path.starts_with(&prefix) && last_segment(path) == resource {
                return responses::object_list(api_version, kind, &self.list(request));
            }
        }

        // `/api/v1/namespaces/NAME`, with nothing after it, is the namespace itself.
        if let Some(name) = path.strip_prefix("/api/v1/namespaces/")
            && !name.contains('/')
        {
            return responses::namespace(name);
        }

        if path.contains("/namespaces/") {
            object_not_found(path)
        } else {
            responses::page_not_found()
        }
    }

    /// Returns the selected objects of one namespace. Only database clusters and Restores can be listed
    /// across all namespaces; other such lists are empty.
    fn list(&self, request: &Request) -> Vec<Value> {
        let prefix = format!("{}/", request.path);
        let selector = percent_decode_str(request.parameter("labelSelector").unwrap_or_default())
            .decode_utf8_lossy();
        let kind_of_all_namespaces = match request.path.strip_prefix("/apis/pxc.percona.com/v1/") {
            Some("perconaxtradbclusters") => Some("PerconaXtraDBCluster"),
            Some("perconaxtradbclusterrestores") => Some("PerconaXtraDBClusterRestore"),
            _ => None,
        };

        self.objects
            .iter()
            .filter(|(path, object)| {
                let is_listed = path.starts_with(&prefix)
                    || kind_of_all_namespaces.is_some_and(|kind| object["kind"] == kind);
                is_listed && matches_selector(object, &selector)
            })
            .map(|(_, object)| object.clone())
            .collect()
    }

    /// Returns the RBAC error for a request that the test has denied.
    fn forbidden_response(&self, request: &Request) -> Option<Response> {
        let (_, namespaced_path) = request.path.split_once("/namespaces/")?;
        let mut segments = namespaced_path.split('/');
        let namespace = segments.next()?;
        let resource = segments.next()?;
        let has_name = segments.next().is_some();

        let verb = match request.method.as_str() {
            "POST" => "create",
            "PATCH" => "patch",
            "DELETE" => "delete",
            _ if has_name => "get",
            _ if request.parameter("watch").is_some() => "watch",
            _ => "list",
        };

        if !self
            .denied
            .contains(&(verb.to_owned(), resource.to_owned()))
        {
            return None;
        }

        let group = api_group(&request.path);
        let message = format!(
            "{resource} is forbidden: User \"ci\" cannot {verb} resource \"{resource}\" in API group \"{group}\" \
             in the namespace \"{namespace}\""
        );
        Some(failure(403, "Forbidden", &message))
    }
}

pub(super) fn resource_name(api_version: &str, kind: &str) -> &'static str {
    for (known_version, resource, known_kind) in KINDS {
        if known_version == api_version && known_kind == kind {
            return resource;
        }
    }
    panic!("the fake API server does not serve {api_version} {kind}")
}

fn discovery_document(api_version: &str) -> Response {
    let kinds = KINDS.iter().filter(|(version, ..)| *version == api_version);
    let resources: Vec<Value> = kinds
        .map(|(_, resource, kind)| api_resource(resource, kind))
        .collect();
    responses::resource_list(api_version, &resources)
}

/// kubectl sends the options of a deletion in the body.
fn is_dry_run(request: &Request) -> bool {
    !request.body.is_empty() && request.json()["dryRun"].is_array()
}

fn last_segment(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or_default()
}

/// Checks the `name=value` terms of a label selector, and ignores set-based terms.
fn matches_selector(object: &Value, selector: &str) -> bool {
    let mut terms = selector.split(',').filter_map(|term| term.split_once('='));
    terms.all(|(name, value)| object["metadata"]["labels"][name] == value)
}
