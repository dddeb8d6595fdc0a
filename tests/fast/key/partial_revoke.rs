//! `key --revoke` reports a MinIO user that it has disabled, even if a later step fails.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::json;

use crate::support::exit_code::EXTERNAL;
use crate::support::http::Response;
use crate::support::live_cluster::LiveCluster;
use crate::support::repo::TestRepo;
use crate::support::s3::{ADMIN_VARIABLES, FakeS3, s3_error, starts_with};

/// `{"accounts":null}`, encrypted for the admin credentials.
const NO_ACCESS_KEYS: &str = "AQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQECAgICAgICAgJUenv3Ji44i8PTuX7p/dfMVTGuXqpVuPFtT+hIQfriAzA=";
const KEY_FILE: &str = "AWS_ACCESS_KEY_ID=sesame-new\nAWS_SECRET_ACCESS_KEY=sesame-secret\nOLD_ACCESS_KEY_ID=sesame-old\n";

/// Starts a MinIO server on which the old key is a user, and stays valid after it is disabled.
fn start_minio() -> FakeS3 {
    FakeS3::start()
        .on(
            starts_with("GET /minio/admin/v3/user-info?accessKey=sesame-old"),
            Response::new(200, "{}"),
        )
        .on(
            starts_with("GET /minio/admin/v3/list-service-accounts?user=sesame-old"),
            Response::new(200, STANDARD.decode(NO_ACCESS_KEYS).unwrap()),
        )
        // leeward tests the old access key with a wrong secret key. This error means "active".
        .on(
            |request| request.method == "GET" && request.target == "/",
            s3_error(403, "SignatureDoesNotMatch"),
        )
}

#[test]
fn an_error_after_disabling_a_user_says_how_to_undo_that() {
    let storage = start_minio();
    let mut live = LiveCluster::during_outage();
    live.set_endpoint(&storage.endpoint());
    live.collector_pods.clear();

    let repo = TestRepo::empty();
    repo.write("pxc/cluster.yaml", &live.cluster.to_string());
    repo.write("pxc/kustomization.yaml", "resources: [cluster.yaml]\n");
    repo.commit("first");
    repo.write("../new.env", KEY_FILE);

    let rotated_secret = json!({
        "apiVersion": "v1",
        "kind": "Secret",
        "metadata": {"name": "keys", "namespace": "pxc"},
        "data": {
            "AWS_ACCESS_KEY_ID": STANDARD.encode("sesame-new"),
            "AWS_SECRET_ACCESS_KEY": STANDARD.encode("sesame-secret"),
        },
    });
    let api = live
        .with_route(
            "/api/v1/namespaces/pxc/secrets/keys",
            Response::json(200, &rotated_secret),
        )
        .start_api();
    let kubeconfig = api.kubeconfig_path();

    let run = repo.leeward_with_env(
        &[
            "key",
            "--credentials",
            "../new.env",
            "--storage",
            "minio-a",
            "--revoke",
            "--kubeconfig",
            kubeconfig.to_str().unwrap(),
        ],
        &ADMIN_VARIABLES,
    );

    assert_eq!(run.code, EXTERNAL, "{run:?}");
    for part in [
        "the whole user is disabled",
        "To undo: mc admin user enable ALIAS USER",
        "the storage still takes the old key",
    ] {
        assert!(run.stderr.contains(part), "{part}: {run:?}");
    }
    assert!(!format!("{run:?}").contains("sesame"), "{run:?}");
}
