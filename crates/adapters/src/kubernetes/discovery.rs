//! API discovery: finds the resource name and scope of each kind, and fetches OpenAPI documents.
//!
//! Discovery costs one request per API version, so it is skipped for the kinds in `known_kinds`.
//! Callers run it for these only after an error that a wrong URL could explain. A failed request is
//! an error. It never means that the version is not served.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};

use leeward_core::model::live::{ErrorReason, RequestError, ResourceScope};
use leeward_core::model::object::ObjectId;
use leeward_core::model::percent::encode_segment;
use serde_json::Value;

use super::known_kinds;
use super::response::ApiResponse;
use super::transport::{Transport, run_concurrently};

/// A document that lists the API versions of a server.
struct VersionIndex {
    path: &'static str,
    kind: &'static str,
    list_field: &'static str,
}

/// Lists the versions without a group, such as `v1`.
const CORE_INDEX: VersionIndex = VersionIndex {
    path: "/api",
    kind: "APIVersions",
    list_field: "versions",
};
/// Lists the versions with a group, such as `apps/v1`.
const GROUP_INDEX: VersionIndex = VersionIndex {
    path: "/apis",
    kind: "APIGroupList",
    list_field: "groups",
};

/// OpenAPI v3 documents by API version.
pub(crate) type OpenApiDocuments = BTreeMap<String, Result<Value, RequestError>>;

#[derive(Debug, Clone)]
pub(super) struct ServedResource {
    /// The resource name in URLs, such as `pods`.
    pub(super) plural: String,
    pub(super) scope: ResourceScope,
    /// Whether this was assumed instead of asking the server.
    pub(super) is_assumed: bool,
}

/// The resources of an API version by kind, or `None` if the version is not served.
type ServedKinds = Option<BTreeMap<String, ServedResource>>;

#[derive(Debug, Default)]
pub(super) struct DiscoveryCache {
    /// Results by `apiVersion`. Errors are retried by the next fetch.
    versions: RefCell<BTreeMap<String, Result<ServedKinds, RequestError>>>,
}

impl DiscoveryCache {
    /// Runs discovery for the objects whose kind is not in `known_kinds`.
    pub(super) async fn fetch_unknown(
        &self,
        transport: &Transport,
        ids: impl Iterator<Item = &ObjectId>,
    ) {
        self.fetch(
            transport,
            ids.filter(|id| known_kinds::resource(id).is_none())
                .map(ObjectId::api_version),
        )
        .await;
    }

    /// Runs discovery for the versions that are not cached yet.
    pub(super) async fn fetch(
        &self,
        transport: &Transport,
        versions: impl Iterator<Item = String>,
    ) {
        let is_cached = |version: &String| {
            self.versions
                .borrow()
                .get(version)
                .is_some_and(Result::is_ok)
        };
        let versions: BTreeSet<String> = versions.filter(|version| !is_cached(version)).collect();

        let reads = versions.into_iter().map(|version| async move {
            let kinds = fetch_kinds(transport, &version).await;
            (version, kinds)
        });
        let fetched = run_concurrently(reads).await;
        self.versions.borrow_mut().extend(fetched);
    }

    /// Looks up an object's kind in the cache, then in `known_kinds`. Returns `None` if the kind is
    /// not served.
    pub(super) fn resource(&self, id: &ObjectId) -> Result<Option<ServedResource>, RequestError> {
        let versions = self.versions.borrow();
        let discovered = versions.get(&id.api_version());
        if let Some(Ok(kinds)) = discovered {
            return Ok(kinds
                .as_ref()
                .and_then(|kinds| kinds.get(&id.kind))
                .cloned());
        }
        if let Some(assumed) = known_kinds::resource(id) {
            return Ok(Some(assumed));
        }

        Err(match discovered {
            Some(Err(error)) => error.clone(),
            _ => RequestError::new(
                ErrorReason::CannotTell,
                "the kinds of its API version were not read",
            ),
        })
    }
}

async fn fetch_kinds(transport: &Transport, version: &str) -> Result<ServedKinds, RequestError> {
    let index = if version.contains('/') {
        &GROUP_INDEX
    } else {
        &CORE_INDEX
    };
    match transport.get(&format!("{}/{version}", index.path)).await {
        ApiResponse::Value(list) => parse_kinds(&list, version).map(Some),
        ApiResponse::Error(error) => Err(error),
        // The API server returns a plain-text 404 here, just as a proxy would, so it needs
        // confirmation.
        ApiResponse::NotFound(_) | ApiResponse::Bare404 => {
            confirm_not_served(transport, index, version)
                .await
                .map(|()| None)
        }
    }
}

/// Parses an `APIResourceList`, skipping subresources such as `pods/log`.
fn parse_kinds(
    list: &Value,
    version: &str,
) -> Result<BTreeMap<String, ServedResource>, RequestError> {
    let is_list = list["kind"] == "APIResourceList" && list["groupVersion"] == version;
    let resources = match list["resources"].as_array() {
        Some(resources) if is_list => resources,
        _ => {
            let message = format!("the answer is not a list of the kinds of `{version}`");
            return Err(RequestError::new(ErrorReason::CannotTell, message));
        }
    };

    let parse_resource = |resource: &Value| {
        let plural = resource["name"]
            .as_str()
            .filter(|name| !name.contains('/'))?
            .to_owned();
        let scope = if resource["namespaced"].as_bool()? {
            ResourceScope::Namespaced
        } else {
            ResourceScope::Cluster
        };

        Some((
            resource["kind"].as_str()?.to_owned(),
            ServedResource {
                plural,
                scope,
                is_assumed: false,
            },
        ))
    };

    Ok(resources.iter().filter_map(parse_resource).collect())
}

/// Succeeds if the index does not list `version` either.
async fn confirm_not_served(
    transport: &Transport,
    index: &VersionIndex,
    version: &str,
) -> Result<(), RequestError> {
    let list = transport
        .get(index.path)
        .await
        .into_value("the answer is not from an API server")?;

    // An entry of `/api` is a version string. An entry of `/apis` is a group with its versions.
    let lists_version = |entry: &Value| {
        let mut versions = entry["versions"].as_array().into_iter().flatten();
        entry == version || versions.any(|listed| listed["groupVersion"] == version)
    };

    match list[index.list_field].as_array() {
        Some(entries) if list["kind"] == index.kind && !entries.iter().any(lists_version) => Ok(()),
        _ => {
            let message =
                format!("the server says both that it serves `{version}` and that it does not");
            Err(RequestError::new(ErrorReason::CannotTell, message))
        }
    }
}

pub(super) async fn fetch_openapi_documents(
    transport: &Transport,
    versions: &[String],
) -> OpenApiDocuments {
    let reads = versions.iter().map(|version| async {
        (
            version.clone(),
            fetch_openapi_document(transport, version).await,
        )
    });
    run_concurrently(reads).await.into_iter().collect()
}

async fn fetch_openapi_document(
    transport: &Transport,
    version: &str,
) -> Result<Value, RequestError> {
    let path = match version.split_once('/') {
        Some((group, version)) => format!(
            "/openapi/v3/apis/{}/{}",
            encode_segment(group),
            encode_segment(version)
        ),
        None => format!("/openapi/v3/api/{}", encode_segment(version)),
    };

    let not_found_message = format!("the API server publishes no schema of `{version}`");
    let document = transport.get(&path).await.into_value(&not_found_message)?;
    if document["openapi"]
        .as_str()
        .is_some_and(|openapi_version| openapi_version.starts_with("3."))
    {
        return Ok(document);
    }

    Err(RequestError::new(
        ErrorReason::CannotTell,
        format!("the schema of `{version}` is not an OpenAPI v3 document"),
    ))
}
