//! Server-side apply as a dry run, which must never change an object, and reading `OpenAPI`
//! schemas.

use leeward_adapters::kubernetes::DryRunRequest;
use leeward_core::model::live::{ErrorReason, RequestError};
use leeward_core::model::object::ObjectId;
use serde_json::{Value, json};

use super::fixtures::{
    PXC_PATH, healthy_api, healthy_api_with, namespace_not_found, pxc_id, pxc_object,
    typed_response,
};
use crate::support::http::Response;
use crate::support::kube_api::FakeKubeApi;
use crate::support::kube_api::responses::{failure, failure_with_details, object_not_found};

/// Returns a request with server-generated metadata, and a manager name that tries to turn the dry
/// run off.
fn request() -> DryRunRequest {
    let mut object = pxc_object();
    object["metadata"] = json!({
        "name": "c1",
        "uid": "u",
        "resourceVersion": "7",
        "managedFields": [],
        "generation": 2,
    });

    DryRunRequest {
        id: pxc_id(),
        object,
        manager: "kustomize controller&dryRun=None".to_owned(),
    }
}

/// Runs the dry run against a server that gives this response.
fn dry_run(response: Response) -> (FakeKubeApi, Result<Value, RequestError>) {
    let api = healthy_api_with([(PXC_PATH, response)]);
    let mut results = api.client().dry_run(&[request()]);
    let result = results.remove(&request().id).unwrap();
    assert!(results.is_empty());

    (api, result)
}

#[test]
fn an_apply_sets_dry_run_and_escapes_the_field_manager() {
    for code in [200, 201] {
        let (api, result) = dry_run(Response::json(code, &pxc_object()));
        assert_eq!(result, Ok(pxc_object()));

        let manager = "kustomize%20controller%26dryRun%3DNone";
        let line = format!("PATCH {PXC_PATH}?dryRun=All&fieldManager={manager}&force=true");
        assert_eq!(api.sorted_requests(), [line]);

        let sent = api.requests().remove(0);
        assert_eq!(sent.headers["content-type"], "application/apply-patch+yaml");
        // The server-generated metadata was removed, and the namespace was added.
        assert_eq!(sent.json(), pxc_object());
    }
}

#[test]
fn each_refusal_of_a_dry_run_has_its_own_error() {
    let conflicts = json!({
        "causes": [
            {
                "reason": "FieldManagerConflict",
                "message": "conflict with \"kubectl-edit\" using pxc.percona.com/v1",
                "field": ".spec.size",
            },
            {
                "reason": "FieldManagerConflict",
                "message": "conflict with \"ops\"",
                "field": ".spec.pause",
            },
        ],
    });

    let fields =
        json!({"causes": [{"reason": "FieldValueInvalid", "message": "m", "field": "spec.size"}]});
    let denied = "perconaxtradbclusters.pxc.percona.com \"c1\" is forbidden: User \"dev\" cannot patch resource \"perconaxtradbclusters\" in API group \"pxc.percona.com\" in the namespace \"pxc\"";
    let policy = "perconaxtradbclusters.pxc.percona.com \"c1\" is forbidden: ValidatingAdmissionPolicy 'p' with binding 'b' denied request: only dry runs";
    for (response, reason, message, hint) in [
        (
            failure_with_details(409, "Conflict", "2 conflicts", conflicts),
            ErrorReason::Conflict,
            "other field managers own what would change: `kubectl-edit` using pxc.percona.com/v1 owns `.spec.size`, `ops` owns `.spec.pause`",
            None,
        ),
        (
            failure_with_details(422, "Invalid", "too many", fields),
            ErrorReason::Rejected,
            "the API server rejects the object: too many",
            Some("`spec.size` in Git"),
        ),
        (
            failure(
                500,
                "",
                "failed to create typed patch object (pxc/c1): .spec.size: expected integer",
            ),
            ErrorReason::Rejected,
            "the API server rejects the object: failed to create typed patch object (pxc/c1): .spec.size: expected integer",
            None,
        ),
        (
            failure(403, "Forbidden", denied),
            ErrorReason::Forbidden,
            "user `dev` may not `patch` `perconaxtradbclusters.pxc.percona.com` in namespace `pxc`",
            Some(
                "grant verb `patch` on `perconaxtradbclusters.pxc.percona.com` in namespace `pxc`",
            ),
        ),
        (
            failure(403, "Forbidden", policy),
            ErrorReason::Rejected,
            "an admission rule rejects the object: perconaxtradbclusters.pxc.percona.com \"c1\" is forbidden: ValidatingAdmissionPolicy 'p' with binding 'b' denied request: only dry runs",
            None,
        ),
        (
            namespace_not_found(),
            ErrorReason::Rejected,
            "namespace `pxc` does not exist",
            Some("kubectl create namespace pxc"),
        ),
        (
            object_not_found(PXC_PATH),
            ErrorReason::CannotTell,
            "the object was deleted during the request",
            None,
        ),
        (
            typed_response(404, "text/html", ""),
            ErrorReason::CannotTell,
            "got 404: the configured server does not look like a Kubernetes API server",
            None,
        ),
        (
            Response::json(
                200,
                &json!({"kind": "Status", "apiVersion": "v1", "status": "Success"}),
            ),
            ErrorReason::CannotTell,
            "the answer is a status, not an object",
            None,
        ),
    ] {
        let (_api, result) = dry_run(response);

        let error = result.unwrap_err();
        assert_eq!(error.reason, reason);
        assert_eq!(error.message, message);
        assert_eq!(error.hint_text().as_deref(), hint);
    }
}

#[test]
fn a_dry_run_of_an_unknown_kind_is_rejected() {
    let api = healthy_api();
    let id = ObjectId {
        kind: "Nope".to_owned(),
        ..pxc_id()
    };
    let request = DryRunRequest {
        id: id.clone(),
        ..request()
    };
    let message = "the API server does not know kind `Nope` of `pxc.percona.com/v1`";
    let expected = RequestError::new(ErrorReason::Rejected, message)
        .hint("apply its CustomResourceDefinition first");

    assert_eq!(
        api.client().dry_run(&[request]),
        [(id, Err(expected))].into()
    );
}

#[test]
fn a_missing_or_invalid_schema_is_an_error() {
    let document = json!({"openapi": "3.0.0", "components": {}});
    let api = healthy_api_with([
        (
            "/openapi/v3/apis/pxc.percona.com/v1",
            Response::json(200, &document),
        ),
        (
            "/openapi/v3/api/v1",
            Response::json(200, &json!({"swagger": "2.0"})),
        ),
    ]);

    let api_versions = ["pxc.percona.com/v1", "v1", "apps/v1"].map(str::to_owned);
    let error = |message: &str| Err(RequestError::new(ErrorReason::CannotTell, message));
    let expected = [
        (
            "apps/v1".to_owned(),
            error("the API server publishes no schema of `apps/v1`"),
        ),
        ("pxc.percona.com/v1".to_owned(), Ok(document)),
        (
            "v1".to_owned(),
            error("the schema of `v1` is not an OpenAPI v3 document"),
        ),
    ];

    assert_eq!(
        api.client().openapi_documents(&api_versions),
        expected.into()
    );
}
