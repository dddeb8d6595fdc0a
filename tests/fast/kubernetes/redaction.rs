//! Results and errors of the client never contain the value of a Secret or a token.

use leeward_adapters::kubernetes::{DryRunRequest, ReadDetail};
use leeward_core::model::live::{ErrorReason, ReadResult};
use serde_json::{Value, json};

use super::fixtures::{healthy_api_with, object_id, pxc_id, pxc_object, quoting_error};
use crate::support::http::Response;
use crate::support::kube_api::responses::failure;

const SECRET_PATH: &str = "/api/v1/namespaces/pxc/secrets/s1";
const PASSWORD: &str = "hunter2hunter2";
const PASSWORD_BASE64: &str = "aHVudGVyMmh1bnRlcjI=";

/// Returns a whole Secret, as a server would send it if it ignored the request for metadata only.
fn secret() -> Value {
    let applied = json!({
        "kind": "Secret",
        "metadata": {"annotations": {"x": PASSWORD}},
        "data": {"PASSWORD": PASSWORD_BASE64},
        "stringData": {"OTHER": PASSWORD},
    });
    let annotations = json!({
        "kubectl.kubernetes.io/last-applied-configuration": applied.to_string(),
        "kept": "yes",
    });

    json!({
        "apiVersion": "v1",
        "kind": "Secret",
        "type": "Opaque",
        "data": {"PASSWORD": PASSWORD_BASE64},
        "metadata": {"name": "s1", "namespace": "pxc", "annotations": annotations},
    })
}

#[test]
fn a_metadata_read_returns_no_secret_value() {
    let partial = json!({
        "apiVersion": "meta.k8s.io/v1",
        "kind": "PartialObjectMetadata",
        "metadata": secret()["metadata"],
    });
    for body in [secret(), partial] {
        let api = healthy_api_with([(SECRET_PATH, Response::json(200, &body))]);
        let applied = "{\"data\":{\"PASSWORD\":\"***\"},\"kind\":\"Secret\",\"metadata\":{\"annotations\":{}},\"stringData\":{\"OTHER\":\"***\"}}";
        let expected = json!({
            "apiVersion": "v1",
            "kind": "Secret",
            "metadata": {
                "name": "s1",
                "namespace": "pxc",
                "annotations": {
                    "kubectl.kubernetes.io/last-applied-configuration": applied,
                    "kept": "yes",
                },
            },
        });

        assert_eq!(
            api.read(&object_id("", "Secret", "s1"), ReadDetail::MetadataOnly),
            ReadResult::Found(expected)
        );

        let request = api
            .requests()
            .into_iter()
            .find(|request| request.target == SECRET_PATH)
            .unwrap();
        assert_eq!(
            request.headers["accept"],
            "application/json;as=PartialObjectMetadata;g=meta.k8s.io;v=v1"
        );
        assert_eq!(request.headers["authorization"], "Bearer t0ken-t0ken");
    }
}

#[test]
fn a_server_message_about_a_secret_is_not_quoted() {
    let message = format!(
        "Secret \"s1\" is invalid: data[PASSWORD]: Invalid value: \"{PASSWORD}\" {PASSWORD_BASE64}"
    );
    for (code, reason) in [
        (400, "BadRequest"),
        (403, "Forbidden"),
        (409, "Conflict"),
        (422, "Invalid"),
        (500, "InternalError"),
        (503, "x"),
    ] {
        let api = healthy_api_with([(SECRET_PATH, failure(code, reason, &message))]);
        let object = json!({
            "apiVersion": "v1",
            "kind": "Secret",
            "metadata": {"name": "s1"},
            "stringData": {"a": PASSWORD},
        });
        let request = DryRunRequest {
            id: object_id("", "Secret", "s1"),
            object,
            manager: "m".to_owned(),
        };
        let output = format!(
            "{:?} {:?}",
            api.read(&object_id("", "Secret", "s1"), ReadDetail::Whole),
            api.client()
                .dry_run(&[request])
                .values()
                .collect::<Vec<_>>()
        );

        for part in [PASSWORD, PASSWORD_BASE64, "t0ken", "Invalid value"] {
            assert!(!output.contains(part), "{code}: {output}");
        }
    }
}

#[test]
fn a_password_in_a_dry_run_is_masked_in_the_error() {
    let path = "/apis/pxc.percona.com/v1/namespaces/pxc/perconaxtradbclusters/c1";
    let message = "PerconaXtraDBCluster is invalid: spec.password: Invalid value: \"hunter2hunter2\": too short";
    let api = healthy_api_with([(path, failure(422, "Invalid", message))]);
    let mut object = pxc_object();
    object["spec"]["password"] = PASSWORD.into();
    let id = pxc_id();
    let request = DryRunRequest {
        id: id.clone(),
        object,
        manager: "m".to_owned(),
    };
    let expected = quoting_error(
        ErrorReason::Rejected,
        "the API server rejects the object",
        "PerconaXtraDBCluster is invalid: spec.password: Invalid value: \"***\": too short",
    );

    assert_eq!(
        api.client().dry_run(&[request]),
        [(id, Err(expected))].into()
    );
}
