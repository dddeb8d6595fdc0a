//! Reads objects by id. Each object has its own result, so one error does not hide the other
//! objects.
//!
//! Large groups are read in batches and the rest by name. An object only counts as absent if the
//! API server says so. Its namespace is then looked up, to report whether that is missing too.
//!
//! The URLs of common kinds are assumed, which saves API discovery. After an error that a wrong URL
//! could explain, discovery runs, and the object is read again if its URL is different.

use std::collections::{BTreeMap, BTreeSet};

use futures_util::future::join;
use kube::core::response::StatusDetails;
use leeward_core::model::live::{Absence, ErrorReason, ReadResult, RequestError};
use leeward_core::model::object::ObjectId;
use leeward_core::model::percent::encode_segment;
use leeward_core::redact::Redactor;

use super::api_server::ApiServer;
use super::locate::{self, ObjectAddress};
use super::response::{ApiResponse, not_an_api_server};
use super::transport::{ApiRequest, ConnectionLimiter, Transport, run_concurrently};
use super::{ReadDetail, ReadRequest, batch};

const ACCEPT_METADATA: &str = "application/json;as=PartialObjectMetadata;g=meta.k8s.io;v=v1";

/// A request whose URL has been resolved.
#[derive(Clone)]
pub(super) struct ObjectToRead<'a> {
    pub(super) request: &'a ReadRequest,
    pub(super) address: ObjectAddress,
}

struct ReadOutcome<'a> {
    request: &'a ReadRequest,
    /// `None` if no request could be sent.
    address: Option<ObjectAddress>,
    result: ReadResult,
    /// Whether the result may be caused by a wrong assumption about the kind's URL.
    needs_discovery: bool,
}

pub(super) async fn read_all(
    server: &ApiServer,
    requests: &[ReadRequest],
) -> BTreeMap<ObjectId, ReadResult> {
    server
        .discovery
        .fetch_unknown(
            &server.transport,
            requests.iter().map(|request| &request.id),
        )
        .await;

    let outcomes = read_once(server, requests).await;
    let (doubtful_outcomes, mut outcomes): (Vec<_>, Vec<_>) = outcomes
        .into_iter()
        .partition(|outcome| outcome.needs_discovery);
    outcomes.extend(retry_after_discovery(server, doubtful_outcomes).await);

    let missing_namespaces = find_missing_namespaces(&server.transport, &outcomes).await;
    let mut results = BTreeMap::new();
    for outcome in outcomes {
        let result = match outcome.namespace_if_absent() {
            Some(namespace) if missing_namespaces.contains(namespace) => {
                ReadResult::Absent(Absence::Namespace)
            }
            _ => outcome.result,
        };
        results.insert(outcome.request.id.clone(), result);
    }

    results
}

/// Reads each object from a batch or by name, without running discovery.
async fn read_once<'a>(server: &ApiServer, requests: &'a [ReadRequest]) -> Vec<ReadOutcome<'a>> {
    let mut outcomes = Vec::new();
    let mut objects = Vec::new();
    for request in requests {
        match locate::address_of(server, &request.id) {
            Ok(Some(address)) => objects.push(ObjectToRead { request, address }),
            Ok(None) => outcomes.push(ReadOutcome::without_address(
                request,
                ReadResult::Absent(Absence::Kind),
            )),
            Err(error) => outcomes.push(ReadOutcome::without_address(
                request,
                ReadResult::Unread(error),
            )),
        }
    }

    let transport = &server.transport;
    let batches = batch::group(&objects);
    let (batched, unbatched): (Vec<_>, Vec<_>) = objects
        .iter()
        .cloned()
        .partition(|object| batches.iter().any(|batch| batch.contains(object)));
    let (mut found_in_batches, unbatched_outcomes) = join(
        batch::read_all(transport, &batches),
        read_by_name(transport, unbatched),
    )
    .await;
    outcomes.extend(unbatched_outcomes);

    let mut missed_by_batches = Vec::new();
    for object in batched {
        match found_in_batches.remove(&object.request.id) {
            Some(value) => outcomes.push(ReadOutcome {
                request: object.request,
                address: Some(object.address),
                result: ReadResult::Found(value),
                needs_discovery: false,
            }),
            None => missed_by_batches.push(object),
        }
    }

    outcomes.extend(read_by_name(transport, missed_by_batches).await);
    outcomes
}

async fn read_by_name<'a>(
    transport: &Transport,
    objects: Vec<ObjectToRead<'a>>,
) -> Vec<ReadOutcome<'a>> {
    let limiter = ConnectionLimiter::new(objects.len());
    run_concurrently(
        objects
            .into_iter()
            .map(|object| limiter.run(get(transport, object))),
    )
    .await
}

/// Runs discovery for the outcomes that need it, and reads an object again if its URL turns out to
/// be different from the assumed one.
async fn retry_after_discovery<'a>(
    server: &ApiServer,
    doubtful_outcomes: Vec<ReadOutcome<'a>>,
) -> Vec<ReadOutcome<'a>> {
    let versions = doubtful_outcomes
        .iter()
        .map(|outcome| outcome.request.id.api_version());
    server.discovery.fetch(&server.transport, versions).await;

    let mut outcomes = Vec::new();
    let mut retries = Vec::new();
    for previous in doubtful_outcomes {
        let request = previous.request;
        let assumed_path = previous.address.as_ref().map(|address| &address.path);
        match locate::address_of(server, &request.id) {
            Ok(Some(address)) if assumed_path.is_some_and(|path| *path != address.path) => {
                retries.push(ObjectToRead { request, address });
            }
            Ok(None) => outcomes.push(ReadOutcome::without_address(
                request,
                ReadResult::Absent(Absence::Kind),
            )),
            // The assumed URL was right, or discovery failed. Keep the first error.
            Ok(Some(_)) | Err(_) => outcomes.push(previous),
        }
    }

    outcomes.extend(read_by_name(&server.transport, retries).await);
    outcomes
}

async fn get<'a>(transport: &Transport, object: ObjectToRead<'a>) -> ReadOutcome<'a> {
    let ObjectToRead { request, address } = object;
    let accept = if request.detail == ReadDetail::MetadataOnly {
        ACCEPT_METADATA
    } else {
        "application/json"
    };
    let api_request = ApiRequest {
        accept,
        ..ApiRequest::get(address.path.as_str())
    };
    let label = address.label("get", &request.id, Redactor::default());

    let mut may_be_wrong_url = false;
    let result = match transport.execute(&api_request, &label).await {
        ApiResponse::Value(value) => address
            .validate_object(value, &request.id, request.detail)
            .map_or_else(ReadResult::Unread, ReadResult::Found),
        ApiResponse::NotFound(details) => {
            let absence = classify_not_found(&details, &request.id, &address);
            may_be_wrong_url = absence.is_err();
            absence.map_or_else(ReadResult::Unread, ReadResult::Absent)
        }
        ApiResponse::Bare404 => {
            may_be_wrong_url = true;
            ReadResult::Unread(not_an_api_server())
        }
        ApiResponse::Error(error) => {
            // Authorization comes first, so a kind that is not served can also result in a 403.
            may_be_wrong_url = error.reason == ErrorReason::Forbidden;
            ReadResult::Unread(error)
        }
    };

    let needs_discovery = may_be_wrong_url && address.is_assumed;
    ReadOutcome {
        request,
        address: Some(address),
        result,
        needs_discovery,
    }
}

impl<'a> ReadOutcome<'a> {
    fn without_address(request: &'a ReadRequest, result: ReadResult) -> Self {
        Self {
            request,
            address: None,
            result,
            needs_discovery: false,
        }
    }

    fn namespace_if_absent(&self) -> Option<&String> {
        match self.result {
            ReadResult::Absent(Absence::Object) => self.address.as_ref()?.namespace.as_ref(),
            _ => None,
        }
    }
}

/// Determines from the details of a 404 whether the object or its namespace is missing.
pub(super) fn classify_not_found(
    details: &StatusDetails,
    id: &ObjectId,
    address: &ObjectAddress,
) -> Result<Absence, RequestError> {
    // Despite its name, `details.kind` holds the plural resource name, such as `pods`.
    let plural = address.resource.split('.').next().unwrap_or_default();
    if details.kind == plural && details.name == id.name && details.group == id.group {
        return Ok(Absence::Object);
    }

    if details.kind == "namespaces"
        && details.group.is_empty()
        && Some(&details.name) == address.namespace.as_ref()
    {
        return Ok(Absence::Namespace);
    }

    Err(RequestError::new(
        ErrorReason::CannotTell,
        "the API server reports that something else is missing, not the object",
    ))
}

/// Returns the namespaces of absent objects that are confirmed to be missing too. Failed lookups
/// are ignored.
async fn find_missing_namespaces(
    transport: &Transport,
    outcomes: &[ReadOutcome<'_>],
) -> BTreeSet<String> {
    let names: BTreeSet<&String> = outcomes
        .iter()
        .filter_map(ReadOutcome::namespace_if_absent)
        .collect();
    let lookups = names.into_iter().map(|name| async move {
        let path = format!("/api/v1/namespaces/{}", encode_segment(name));
        let ApiResponse::NotFound(details) = transport.get(&path).await else {
            return None;
        };
        let is_missing = details.kind == "namespaces" && details.name == *name;
        is_missing.then(|| name.clone())
    });

    run_concurrently(lookups)
        .await
        .into_iter()
        .flatten()
        .collect()
}
