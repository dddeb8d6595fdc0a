//! The only ways in which leeward changes a cluster: creating, patching and deleting an object.
//!
//! Existing objects are never replaced. Writes are never retried, because a failed request may have
//! been applied.

use leeward_core::model::live::{Absence, ErrorReason, RequestError};
use leeward_core::model::object::ObjectId;
use leeward_core::redact::Redactor;
use serde_json::{Value, json};

use super::ReadDetail;
use super::api_server::ApiServer;
use super::dry_run::missing_namespace;
use super::locate::{self, ObjectAddress};
use super::read::classify_not_found;
use super::response::{self, ApiResponse, not_an_api_server};
use super::transport::ApiRequest;

const FIELD_MANAGER: &str = "leeward";

#[derive(Debug, Clone, PartialEq)]
pub enum CreateOutcome {
    /// The new object, as the API server stored it.
    Created(Value),
    /// An object with this name exists and was left unchanged.
    AlreadyExists,
}

pub(super) async fn create(
    server: &ApiServer,
    id: &ObjectId,
    object: &Value,
) -> Result<CreateOutcome, RequestError> {
    let address = discover_address(server, id).await?;
    let path = format!("{}?fieldManager={FIELD_MANAGER}", address.collection_path());
    let request = ApiRequest {
        allows_retry: false,
        ..ApiRequest::with_body("POST", path, "application/json", object)
    };
    let response = server.transport.send(&request).await?;

    if response.code == 409
        && let Ok(status) = serde_json::from_slice::<Value>(&response.body)
        && status["kind"] == "Status"
        && status["reason"] == "AlreadyExists"
    {
        return Ok(CreateOutcome::AlreadyExists);
    }

    match response::classify(
        &response,
        &address.label("create", id, Redactor::for_request(object)),
    ) {
        ApiResponse::Value(value) => address
            .validate_object(value, id, ReadDetail::Whole)
            .map(CreateOutcome::Created),
        ApiResponse::Error(error) => Err(error),
        ApiResponse::Bare404 => Err(not_an_api_server()),
        ApiResponse::NotFound(details) => Err(match classify_not_found(&details, id, &address)? {
            Absence::Namespace => {
                missing_namespace(address.namespace.as_deref().unwrap_or_default())
            }
            Absence::Object | Absence::Kind => RequestError::new(
                ErrorReason::CannotTell,
                "it was deleted while it was created",
            ),
        }),
    }
}

pub(super) async fn patch(
    server: &ApiServer,
    id: &ObjectId,
    patch: &Value,
) -> Result<(), RequestError> {
    let address = discover_address(server, id).await?;
    let path = format!("{}?fieldManager={FIELD_MANAGER}", address.path);
    let request = ApiRequest {
        allows_retry: false,
        ..ApiRequest::with_body("PATCH", path, "application/merge-patch+json", patch)
    };

    match server
        .transport
        .execute(&request, &address.label("patch", id, Redactor::default()))
        .await
    {
        ApiResponse::Value(_) => Ok(()),
        ApiResponse::Error(error) => Err(error),
        ApiResponse::Bare404 => Err(not_an_api_server()),
        ApiResponse::NotFound(_) => Err(RequestError::new(
            ErrorReason::Absent,
            format!("`{id}` does not exist"),
        )),
    }
}

pub(super) async fn delete(
    server: &ApiServer,
    id: &ObjectId,
    uid: &str,
) -> Result<(), RequestError> {
    let address = discover_address(server, id).await?;
    // Delete the dependents too. Without a `propagationPolicy`, the pods of a Job would stay.
    let options = json!({"preconditions": {"uid": uid}, "propagationPolicy": "Background"});
    let request = ApiRequest {
        allows_retry: false,
        ..ApiRequest::with_body("DELETE", address.path.clone(), "application/json", &options)
    };
    let response = server.transport.send(&request).await?;
    // The body of a success is either the object or a `Status`.
    if matches!(response.code, 200 | 202) {
        return Ok(());
    }

    match response::classify(&response, &address.label("delete", id, Redactor::default())) {
        ApiResponse::Value(_) | ApiResponse::NotFound(_) => Ok(()),
        ApiResponse::Error(error) => Err(error),
        ApiResponse::Bare404 => Err(not_an_api_server()),
    }
}

/// Runs discovery even for known kinds, because a write should not rely on an assumed URL.
async fn discover_address(
    server: &ApiServer,
    id: &ObjectId,
) -> Result<ObjectAddress, RequestError> {
    server
        .discovery
        .fetch(&server.transport, [id.api_version()].into_iter())
        .await;
    locate::address_of(server, id)?.ok_or_else(|| locate::not_served(id))
}
