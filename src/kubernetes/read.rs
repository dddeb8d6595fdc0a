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

use super::locate::{self, ObjectAddress};
use super::response::{ApiResponse, not_an_api_server};
use super::transport::{ApiRequest, ConnectionLimiter, Transport, run_concurrently};
use super::{KubeClient, ReadDetail, ReadRequest, batch};
use crate::model::live::{Absence, ErrorReason, ReadResult, RequestError};
use crate::model::object::ObjectId;
use crate::model::percent::encode_segment;
use crate::redact::Redactor;

const ACCEPT_METADATA: &str = "application/json;as=PartialObjectMetadata;g=meta.k8s.io;v=v1";

/// A request whose URL has been resolved.
#[derive(Clone)]
pub(super) struct ObjectToRead<'a> {
    pub(super) wanted: &'a ReadRequest,
    pub(super) address: ObjectAddress,
}

struct ReadOutcome<'a> {
    wanted: &'a ReadRequest,
    /// `None` if no request could be sent.
    address: Option<ObjectAddress>,
    result: ReadResult,
    /// Whether the result may be caused by a wrong assumption about the kind's URL.
    needs_discovery: bool,
}

pub(super) async fn read_all(
    client: &KubeClient,
    requests: &[ReadRequest],
) -> BTreeMap<ObjectId, ReadResult> {
    client
        .discovery
        .fetch_unknown(&client.transport, requests.iter().map(|wanted| &wanted.id))
        .await;

    let outcomes = read_once(client, requests).await;
    let (unconfirmed, mut outcomes): (Vec<_>, Vec<_>) = outcomes
        .into_iter()
        .partition(|outcome| outcome.needs_discovery);
    outcomes.extend(retry_after_discovery(client, unconfirmed).await);

    let missing = missing_namespaces(&client.transport, &outcomes).await;
    let mut results = BTreeMap::new();
    for outcome in outcomes {
        let result = match outcome.namespace_if_absent() {
            Some(namespace) if missing.contains(namespace) => {
                ReadResult::Absent(Absence::Namespace)
            }
            _ => outcome.result,
        };
        results.insert(outcome.wanted.id.clone(), result);
    }

    results
}

/// Reads each object from a batch or by name, without running discovery.
async fn read_once<'a>(client: &KubeClient, requests: &'a [ReadRequest]) -> Vec<ReadOutcome<'a>> {
    let mut outcomes = Vec::new();
    let mut objects = Vec::new();
    for wanted in requests {
        match locate::object(client, &wanted.id) {
            Ok(Some(address)) => objects.push(ObjectToRead { wanted, address }),
            Ok(None) => outcomes.push(ReadOutcome::without_address(
                wanted,
                ReadResult::Absent(Absence::Kind),
            )),
            Err(error) => outcomes.push(ReadOutcome::without_address(
                wanted,
                ReadResult::Unread(error),
            )),
        }
    }

    let transport = &client.transport;
    let batches = batch::plan(&objects);
    let (batched, single): (Vec<_>, Vec<_>) = objects
        .iter()
        .cloned()
        .partition(|object| batches.iter().any(|batch| batch.contains(object)));
    let (mut found, single_outcomes) = join(
        batch::read_all(transport, &batches),
        read_by_name(transport, single),
    )
    .await;
    outcomes.extend(single_outcomes);

    let mut missed = Vec::new();
    for object in batched {
        match found.remove(&object.wanted.id) {
            Some(value) => outcomes.push(ReadOutcome {
                wanted: object.wanted,
                address: Some(object.address),
                result: ReadResult::Found(value),
                needs_discovery: false,
            }),
            None => missed.push(object),
        }
    }

    outcomes.extend(read_by_name(transport, missed).await);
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

/// Runs discovery for the kinds of `unconfirmed`, and reads an object again if its URL turns out to
/// be different.
async fn retry_after_discovery<'a>(
    client: &KubeClient,
    unconfirmed: Vec<ReadOutcome<'a>>,
) -> Vec<ReadOutcome<'a>> {
    let versions = unconfirmed
        .iter()
        .map(|outcome| outcome.wanted.id.api_version());
    client.discovery.fetch(&client.transport, versions).await;

    let mut outcomes = Vec::new();
    let mut retries = Vec::new();
    for previous in unconfirmed {
        let wanted = previous.wanted;
        match locate::object(client, &wanted.id) {
            Ok(Some(address))
                if previous
                    .address
                    .as_ref()
                    .is_some_and(|assumed| assumed.path != address.path) =>
            {
                retries.push(ObjectToRead { wanted, address });
            }
            Ok(None) => outcomes.push(ReadOutcome::without_address(
                wanted,
                ReadResult::Absent(Absence::Kind),
            )),
            _ => outcomes.push(previous),
        }
    }

    outcomes.extend(read_by_name(&client.transport, retries).await);
    outcomes
}

async fn get<'a>(transport: &Transport, object: ObjectToRead<'a>) -> ReadOutcome<'a> {
    let ObjectToRead { wanted, address } = object;
    let accept = if wanted.detail == ReadDetail::MetadataOnly {
        ACCEPT_METADATA
    } else {
        "application/json"
    };
    let request = ApiRequest {
        accept,
        ..ApiRequest::get(address.path.as_str())
    };
    let label = address.label("get", &wanted.id, Redactor::default());

    let mut may_be_wrong_url = false;
    let result = match transport.execute(&request, &label).await {
        ApiResponse::Value(value) => address
            .validate_object(value, &wanted.id, wanted.detail)
            .map_or_else(ReadResult::Unread, ReadResult::Found),
        ApiResponse::NotFound(details) => {
            let absence = classify_not_found(&details, &wanted.id, &address);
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
        wanted,
        address: Some(address),
        result,
        needs_discovery,
    }
}

impl<'a> ReadOutcome<'a> {
    fn without_address(wanted: &'a ReadRequest, result: ReadResult) -> Self {
        Self {
            wanted,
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
async fn missing_namespaces(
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
