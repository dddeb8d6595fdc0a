//! A merged rotation of a key, whose old key `key --revoke` can disable.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};

use crate::support::exit_code::REFUSED;
use crate::support::http::Response;
use crate::support::kube_api::{FakeKubeApi, kubeconfig_for};
use crate::support::live_cluster::{LiveCluster, collector_pod};
use crate::support::repo::{Run, TestRepo};
use crate::support::s3::{ADMIN_VARIABLES, FakeS3, s3_error, starts_with};

pub(crate) const SECRET_PATH: &str = "/api/v1/namespaces/pxc/secrets/keys";
/// `sesame-old` and `sesame-new`.
pub(crate) const OLD_KEY_BASE64: &str = "c2VzYW1lLW9sZA==";
pub(crate) const NEW_KEY_BASE64: &str = "c2VzYW1lLW5ldw==";
/// MinIO's response for a user without further access keys: `{"accounts":null}`, encrypted for the
/// admin credentials.
pub(crate) const NO_ACCESS_KEYS: &str = "AQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQECAgICAgICAgJUenv3Ji44i8PTuX7p/dfMVTGuXqpVuPFtT+hIQfriAzA=";
pub(crate) const NEW_KEY_FILE: &str = "AWS_ACCESS_KEY_ID=sesame-new\nAWS_SECRET_ACCESS_KEY=sesame-secret\nOLD_ACCESS_KEY_ID=\"sesame-old\" # of the user\n";

pub(crate) fn secret(access_key: &str, updated_at: &str) -> Value {
    json!({
        "apiVersion": "v1",
        "kind": "Secret",
        "metadata": {
            "name": "keys",
            "namespace": "pxc",
            "creationTimestamp": "2026-01-01T00:00:00Z",
            "managedFields": [{"manager": "kubectl", "operation": "Update", "time": updated_at}],
        },
        "data": {
            "AWS_ACCESS_KEY_ID": access_key,
            "AWS_SECRET_ACCESS_KEY": "c2VzYW1lLXNlY3JldA==",
            "OLD_ACCESS_KEY_ID": OLD_KEY_BASE64,
        },
    })
}

pub(crate) const DISABLE_OLD_USER: &str =
    "PUT /minio/admin/v3/set-user-status?accessKey=sesame-old&status=disabled";

/// Starts a MinIO server on which the old key belongs to a user, and no key may access the bucket
/// `closed`.
pub(crate) fn start_minio() -> FakeS3 {
    let no_access_keys = Response::new(200, STANDARD.decode(NO_ACCESS_KEYS).unwrap());
    let mut is_disabled = false;

    FakeS3::start()
        .on(
            starts_with("GET /minio/admin/v3/user-info?accessKey=sesame-old"),
            Response::new(200, "{}"),
        )
        .on(
            starts_with("GET /minio/admin/v3/list-service-accounts?user=sesame-old"),
            no_access_keys,
        )
        .on(
            |request| request.path.starts_with("/closed/"),
            s3_error(403, "AccessDenied"),
        )
        .with_rule(move |request| {
            if starts_with(DISABLE_OLD_USER)(request) {
                is_disabled = true;
            }

            // leeward tests the old access key with a wrong secret key. The error shows whether the
            // key is still active.
            let code = if is_disabled {
                "InvalidAccessKeyId"
            } else {
                "SignatureDoesNotMatch"
            };
            (request.method == "GET" && request.target == "/").then(|| s3_error(403, code))
        })
}

/// A key rotation just before its last step, which revokes the old key.
pub(crate) struct Rotation {
    pub(crate) api: FakeKubeApi,
    pub(crate) repo: TestRepo,
    pub(crate) storage: FakeS3,
}

impl Rotation {
    /// The Secret got the new key at 08:00, and the binlog collector restarted at 09:00.
    pub(crate) fn ready() -> Self {
        Self::with_cluster(|_| {})
    }

    /// Like [`Self::ready`], with another response for the Secret.
    pub(crate) fn with_secret(response: Response) -> Self {
        Self::with_cluster(|live| live.overrides.push((SECRET_PATH.to_owned(), response)))
    }

    /// Like [`Self::ready`], with changes to the live cluster.
    pub(crate) fn with_cluster(edit: impl FnOnce(&mut LiveCluster)) -> Self {
        let storage = start_minio();
        let mut live = LiveCluster::during_outage();
        live.set_endpoint(&storage.endpoint());
        live.collector_pods = vec![collector_pod(&json!({
            "restartCount": 0,
            "state": {"running": {"startedAt": "2026-11-22T09:00:00Z"}},
        }))];
        edit(&mut live);

        let repo = TestRepo::empty();
        repo.write("pxc/cluster.yaml", &live.cluster.to_string());
        repo.write("pxc/kustomization.yaml", "resources: [cluster.yaml]\n");
        repo.commit("first");
        repo.write("../new.env", NEW_KEY_FILE);

        let rotated_secret = Response::json(200, &secret(NEW_KEY_BASE64, "2026-11-22T08:00:00Z"));
        Self {
            api: live.with_route(SECRET_PATH, rotated_secret).start_api(),
            repo,
            storage,
        }
    }

    pub(crate) fn is_old_key_disabled(&self) -> bool {
        self.storage
            .request_lines()
            .iter()
            .any(|line| line == DISABLE_OLD_USER)
    }

    /// Starts the API server of a second site, as context `us`.
    pub(crate) fn start_site(&self, manifest: &str, access_key: &str) -> FakeKubeApi {
        let live = LiveCluster {
            cluster: serde_json::from_str(manifest).unwrap(),
            collector_pods: Vec::new(),
            ..LiveCluster::during_outage()
        };
        let site = live
            .with_route(
                SECRET_PATH,
                Response::json(200, &secret(access_key, "2026-11-22T08:00:00Z")),
            )
            .start_api();

        // Prepend the new server and context to the lists in the first site's kubeconfig.
        let server = format!(
            "clusters: [{{name: us, cluster: {{server: 'http://127.0.0.1:{}'}}}}, ",
            site.port
        );
        let config = kubeconfig_for(self.api.port, "{}")
            .replace("clusters: [", &server)
            .replace(
                "contexts: [",
                "contexts: [{name: us, context: {cluster: us, user: u}}, ",
            );

        std::fs::write(self.api.kubeconfig_path(), config).unwrap();
        site
    }

    pub(crate) fn revoke(&self) -> Run {
        let kubeconfig = self.api.kubeconfig_path();
        let command = [
            "key",
            "--credentials",
            "../new.env",
            "--storage",
            "minio-a",
            "--revoke",
            "--details",
            "--kubeconfig",
        ];

        let run = self.repo.leeward_with_env(
            &[&command[..], &[kubeconfig.to_str().unwrap()]].concat(),
            &ADMIN_VARIABLES,
        );
        assert!(!format!("{run:?}").contains("sesame"), "{run:?}");

        run
    }

    #[track_caller]
    pub(crate) fn assert_revoke_refused(&self, reason: &str) {
        let run = self.revoke();
        assert!(
            run.code == REFUSED && run.stderr.contains(reason),
            "{reason}: {run:?}"
        );
        assert!(!self.is_old_key_disabled(), "{run:?}");
    }
}
