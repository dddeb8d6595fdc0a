//! Server-side apply with `dryRun=All`: shows an object as it would be stored, after defaults and
//! admission webhooks.
//!
//! The URLs of common kinds are assumed, which saves API discovery. After a 404 that a wrong URL
//! could explain, discovery runs and the request is repeated.

use std::collections::BTreeMap;

use leeward_core::model::live::{Absence, ErrorReason, RequestError};
use leeward_core::model::object::ObjectId;
use leeward_core::model::percent::encode_segment;
use leeward_core::model::shell::kubectl_command;
use leeward_core::redact::Redactor;
use serde_json::Value;

use super::ReadDetail;
use super::api_server::ApiServer;
use super::locate::{self, ObjectAddress};
use super::read::classify_not_found;
use super::response::{ApiResponse, not_an_api_server};
use super::transport::{ApiRequest, Transport, run_concurrently};

/// An object to apply in a dry run.
#[derive(Debug, Clone, PartialEq)]
pub struct DryRunRequest {
    pub id: ObjectId,
    pub object: Value,
    /// The field manager, such as `kustomize-controller`. Conflicts are forced, as Flux and Argo CD
    /// do.
    pub manager: String,
}

struct DryRunOutcome<'a> {
    request: &'a DryRunRequest,
    result: Result<Value, RequestError>,
    /// Whether the error may be caused by a wrong assumption about the kind's URL.
    needs_discovery: bool,
}

pub(super) async fn apply_all(
    server: &ApiServer,
    requests: &[DryRunRequest],
) -> BTreeMap<ObjectId, Result<Value, RequestError>> {
    server
        .discovery
        .fetch_unknown(
            &server.transport,
            requests.iter().map(|request| &request.id),
        )
        .await;
    let outcomes = run_concurrently(
        requests
            .iter()
            .map(|request| locate_and_apply(server, request)),
    )
    .await;

    let (doubtful_outcomes, mut outcomes): (Vec<_>, Vec<_>) = outcomes
        .into_iter()
        .partition(|outcome| outcome.needs_discovery);

    // A dry run stores nothing, so it is safe to repeat after discovery.
    let versions = doubtful_outcomes
        .iter()
        .map(|outcome| outcome.request.id.api_version());
    server.discovery.fetch(&server.transport, versions).await;
    let retries = doubtful_outcomes
        .into_iter()
        .map(|outcome| locate_and_apply(server, outcome.request));
    outcomes.extend(run_concurrently(retries).await);

    outcomes
        .into_iter()
        .map(|outcome| (outcome.request.id.clone(), outcome.result))
        .collect()
}

async fn locate_and_apply<'a>(server: &ApiServer, request: &'a DryRunRequest) -> DryRunOutcome<'a> {
    let error = match locate::address_of(server, &request.id) {
        Ok(Some(address)) => return apply(&server.transport, request, &address).await,
        // The kind is not served, so the object cannot be applied.
        Ok(None) => RequestError {
            reason: ErrorReason::Rejected,
            ..locate::not_served(&request.id)
        }
        .hint("apply its CustomResourceDefinition first"),
        Err(error) => error,
    };

    DryRunOutcome {
        request,
        result: Err(error),
        needs_discovery: false,
    }
}

async fn apply<'a>(
    transport: &Transport,
    request: &'a DryRunRequest,
    address: &ObjectAddress,
) -> DryRunOutcome<'a> {
    let path = format!(
        "{}?dryRun=All&fieldManager={}&force=true",
        address.path,
        encode_segment(&request.manager)
    );
    let patch = ApiRequest::with_body(
        "PATCH",
        path,
        "application/apply-patch+yaml",
        &request_body(request, address),
    );

    let label = address.label("patch", &request.id, Redactor::for_request(&request.object));
    // A 404 that names neither the object nor its namespace may be due to a wrongly assumed URL.
    let unexplained_404 = |error| DryRunOutcome {
        request,
        result: Err(error),
        needs_discovery: address.is_assumed,
    };

    let result = match transport.execute(&patch, &label).await {
        ApiResponse::Value(value) => address.validate_object(value, &request.id, ReadDetail::Whole),
        ApiResponse::Error(error) => Err(error),
        ApiResponse::Bare404 => {
            return unexplained_404(RequestError {
                hint: None,
                ..not_an_api_server()
            });
        }
        ApiResponse::NotFound(details) => {
            match classify_not_found(&details, &request.id, address) {
                Err(error) => return unexplained_404(error),
                Ok(Absence::Namespace) => Err(missing_namespace(
                    address.namespace.as_deref().unwrap_or_default(),
                )),
                // Applying creates a missing object, so it can only be absent after a race.
                Ok(Absence::Object | Absence::Kind) => Err(RequestError::new(
                    ErrorReason::CannotTell,
                    "the object was deleted during the request",
                )),
            }
        }
    };

    DryRunOutcome {
        request,
        result,
        needs_discovery: false,
    }
}

/// Returns the object with the namespace of `address` and without the metadata that the server
/// sets.
fn request_body(request: &DryRunRequest, address: &ObjectAddress) -> Value {
    let mut object = request.object.clone();
    if let Some(Value::Object(metadata)) = object.get_mut("metadata") {
        for field in [
            "managedFields",
            "resourceVersion",
            "uid",
            "generation",
            "creationTimestamp",
        ] {
            metadata.remove(field);
        }

        match &address.namespace {
            Some(namespace) => metadata.insert("namespace".to_owned(), namespace.as_str().into()),
            None => metadata.remove("namespace"),
        };
    }

    object
}

pub(super) fn missing_namespace(namespace: &str) -> RequestError {
    let error = RequestError::new(
        ErrorReason::Rejected,
        format!("namespace `{namespace}` does not exist"),
    );
    error.optional_hint(kubectl_command("create", "namespace", namespace, None))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_namespace_cannot_inject_commands_or_flags_into_the_hint() {
        let hint = |namespace: &str| missing_namespace(namespace).hint_text();
        assert_eq!(hint("pxc").as_deref(), Some("kubectl create namespace pxc"));
        assert_eq!(
            hint("a; reboot").as_deref(),
            Some("kubectl create namespace 'a; reboot'")
        );
        assert_eq!(hint("--server=http://evil"), None);
    }
}
