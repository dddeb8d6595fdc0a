//! API discovery: finds the resource name and scope of each kind, and fetches OpenAPI documents.
//!
//! Discovery costs one request per API version, so it is skipped for `known_kinds` until a response
//! casts doubt on them. A failed request is an error. It never means that the version is not
//! served.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::known_kinds;
use super::response::ApiResponse;
use super::transport::{Transport, run_concurrently};
use crate::model::live::{ErrorReason, RequestError, ResourceScope};
use crate::model::object::ObjectId;
use crate::model::percent::encode_segment;

/// OpenAPI v3 documents by API version.
pub type OpenApiDocuments = BTreeMap<String, Result<Value, RequestError>>;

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
        match (
            self.versions.borrow().get(&id.api_version()),
            known_kinds::resource(id),
        ) {
            (Some(Ok(kinds)), _) => Ok(kinds
                .as_ref()
                .and_then(|kinds| kinds.get(&id.kind))
                .cloned()),
            (_, Some(assumed)) => Ok(Some(assumed)),
            (Some(Err(error)), None) => Err(error.clone()),
            (None, None) => Err(RequestError::new(
                ErrorReason::CannotTell,
                "the kinds of its API version were not read",
            )),
        }
    }
}

async fn fetch_kinds(transport: &Transport, version: &str) -> Result<ServedKinds, RequestError> {
    let api_root = if version.contains('/') {
        "/apis"
    } else {
        "/api"
    };
    match transport.get(&format!("{api_root}/{version}")).await {
        ApiResponse::Value(list) => parse_kinds(&list, version).map(Some),
        ApiResponse::Error(error) => Err(error),
        // The API server returns a plain-text 404 here, just as a proxy would, so it needs
        // confirmation.
        ApiResponse::NotFound(_) | ApiResponse::Bare404 => {
            confirm_not_served(transport, api_root, version)
                .await
                .map(|()| None)
        }
    }
}

/// Parses an `APIResourceList`, skipping subresources.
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

/// Succeeds if the index at `api_root` (`/api` or `/apis`) does not list `version` either.
async fn confirm_not_served(
    transport: &Transport,
    api_root: &str,
    version: &str,
) -> Result<(), RequestError> {
    let (kind, field) = if api_root == "/api" {
        ("APIVersions", "versions")
    } else {
        ("APIGroupList", "groups")
    };
    let list = transport
        .get(api_root)
        .await
        .into_value("the answer is not from an API server")?;

    // An entry of `/api` is a version string. An entry of `/apis` is a group with its versions.
    let is_served = |entry: &Value| {
        let mut versions = entry["versions"].as_array().into_iter().flatten();
        entry == version || versions.any(|listed| listed["groupVersion"] == version)
    };

    match list[field].as_array() {
        Some(entries) if list["kind"] == kind && !entries.iter().any(is_served) => Ok(()),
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

    let missing = format!("the API server publishes no schema of `{version}`");
    let document = transport.get(&path).await.into_value(&missing)?;
    if document["openapi"]
        .as_str()
        .is_some_and(|version| version.starts_with("3."))
    {
        return Ok(document);
    }

    Err(RequestError::new(
        ErrorReason::CannotTell,
        format!("the schema of `{version}` is not an OpenAPI v3 document"),
    ))
}
