//! A fake S3 server on a loopback port, and repositories whose cluster backs up to it.
//!
//! [`FakeS3`] behaves like a healthy MinIO server that accepts every key. Tests add rules to
//! simulate faults:
//!
//! ```ignore
//! let storage = FakeS3::start().on(starts_with("PUT"), s3_error(403, "AccessDenied"));
//! ```

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use serde_json::{Value, json};

use crate::support::http::{Request, Response, Server, closed_port};
use crate::support::repo::{LONG_AGO, TestRepo};

/// Credentials as environment variables. Every secret contains `sesame`, so that tests can search
/// output for leaks.
pub(crate) const KEY_VARIABLES: [(&str, &str); 2] = [
    ("AWS_ACCESS_KEY_ID", "sesame-key"),
    ("AWS_SECRET_ACCESS_KEY", "sesame-secret"),
];
/// The same credentials as the content of a `--credentials` file.
pub(crate) const KEY_FILE: &str =
    "AWS_ACCESS_KEY_ID=sesame-key\nAWS_SECRET_ACCESS_KEY=sesame-secret\n";
pub(crate) const ADMIN_VARIABLES: [(&str, &str); 2] = [
    ("MINIO_ROOT_USER", "sesame-root"),
    ("MINIO_ROOT_PASSWORD", "sesame-password"),
];

/// The server's clock. It matches the fixed time at which the tests run leeward.
const DATE: &str = "Sun, 22 Nov 2026 10:00:00 GMT";
pub(crate) const EMPTY_LIST: &str =
    "<ListBucketResult><IsTruncated>false</IsTruncated></ListBucketResult>";

type ResponseRule = Box<dyn FnMut(&Request) -> Option<Response> + Send>;

#[derive(Default)]
struct S3State {
    rules: Vec<ResponseRule>,
    /// The test objects of write probes, by path. Several probes can run at the same time.
    markers: BTreeMap<String, Vec<u8>>,
    /// Replaces [`DATE`].
    date: Option<String>,
}

impl S3State {
    fn handle(&mut self, request: &Request) -> Response {
        if request.method == "PUT" && is_for_marker(request) {
            self.markers
                .insert(request.path.clone(), request.body.clone());
        }

        let from_rule = self.rules.iter_mut().find_map(|rule| rule(request));
        let response = from_rule.unwrap_or_else(|| self.healthy_response(request));

        match response {
            Response::Complete { .. } => response
                .with_header("date", self.date.as_deref().unwrap_or(DATE))
                .with_header("connection", "close"),
            malformed => malformed,
        }
    }

    fn healthy_response(&self, request: &Request) -> Response {
        if request.path.starts_with("/minio/health/") {
            Response::new(200, "")
        } else if request.query.starts_with("uploads=") {
            // The start of a multipart upload.
            Response::new(200, "<X><UploadId>u</UploadId></X>")
        } else if reads_marker(request) {
            match self.markers.get(&request.path) {
                Some(content) => Response::new(200, content.clone()),
                None => s3_error(404, "NoSuchKey"),
            }
        } else if request.method == "GET" {
            Response::new(200, EMPTY_LIST)
        } else if is_signed(request) {
            Response::new(200, "")
        } else {
            // MinIO denies anonymous access by default.
            Response::new(403, "")
        }
    }
}

/// A handle to a server. The server keeps running if the handle is dropped.
pub(crate) struct FakeS3 {
    pub(crate) server: Server,
    state: Arc<Mutex<S3State>>,
}

impl FakeS3 {
    /// Starts a healthy server.
    pub(crate) fn start() -> Self {
        let state = Arc::new(Mutex::new(S3State::default()));
        let shared_state = Arc::clone(&state);
        Self {
            server: Server::start(move |request| shared_state.lock().unwrap().handle(request)),
            state,
        }
    }

    /// Starts a healthy HTTPS server.
    pub(crate) fn start_tls(config: rustls::ServerConfig) -> Self {
        let state = Arc::new(Mutex::new(S3State::default()));
        let shared_state = Arc::clone(&state);
        Self {
            server: Server::start_tls(config, move |request| {
                shared_state.lock().unwrap().handle(request)
            }),
            state,
        }
    }

    /// Starts a server that gives every request the same response.
    pub(crate) fn always(response: Response) -> Self {
        Self::start().on(|_| true, response)
    }

    /// Adds a rule with a fixed response. The first matching rule applies.
    pub(crate) fn on(
        self,
        matches: impl Fn(&Request) -> bool + Send + 'static,
        response: Response,
    ) -> Self {
        self.with_rule(move |request| matches(request).then(|| response.clone()))
    }

    /// Adds a rule that can keep state. It returns `None` to leave a request to later rules.
    pub(crate) fn with_rule(
        self,
        rule: impl FnMut(&Request) -> Option<Response> + Send + 'static,
    ) -> Self {
        self.state.lock().unwrap().rules.push(Box::new(rule));
        self
    }

    pub(crate) fn set_clock(&self, now: jiff::Timestamp) {
        self.state.lock().unwrap().date = Some(now.strftime("%a, %d %b %Y %T GMT").to_string());
    }

    /// Replaces all rules with one response for every request.
    pub(crate) fn set_response(&self, response: Response) {
        self.state.lock().unwrap().rules = vec![Box::new(move |_| Some(response.clone()))];
    }

    pub(crate) fn endpoint(&self) -> String {
        self.server.url()
    }

    /// Returns a URL for `--probe`, with the bucket `pxc-a` and the prefix `c1`.
    pub(crate) fn probe_url(&self) -> String {
        format!("{}/pxc-a/c1", self.endpoint())
    }

    /// Returns an entry of `spec.backup.storages` that points to this server.
    pub(crate) fn spec(&self, secret_name: &str) -> Value {
        storage_spec(&self.endpoint(), secret_name)
    }

    /// Returns `METHOD /path?query` for each request, in order of arrival.
    pub(crate) fn request_lines(&self) -> Vec<String> {
        self.server.requests().iter().map(request_line).collect()
    }

    pub(crate) fn count_requests(&self, matches: impl Fn(&Request) -> bool) -> usize {
        self.server
            .requests()
            .iter()
            .filter(|request| matches(request))
            .count()
    }
}

fn request_line(request: &Request) -> String {
    format!("{} {}", request.method, request.target)
}

/// Matches requests whose line, `METHOD /path?query`, starts with this prefix.
pub(crate) fn starts_with(prefix: &'static str) -> impl Fn(&Request) -> bool {
    move |request| request_line(request).starts_with(prefix)
}

/// Matches requests whose path or query contains this text.
pub(crate) fn url_contains(text: &'static str) -> impl Fn(&Request) -> bool {
    move |request| request.target.contains(text)
}

pub(crate) fn is_signed(request: &Request) -> bool {
    request
        .header("authorization")
        .is_some_and(|value| value.starts_with("AWS4-HMAC-SHA256 "))
}

/// Matches the download of the marker, which is the test object that a write probe uploads.
pub(crate) fn reads_marker(request: &Request) -> bool {
    request.method == "GET" && is_for_marker(request)
}

pub(crate) fn is_for_marker(request: &Request) -> bool {
    request.target.contains("/leeward-probe-")
}

/// Returns an S3 error with its code in an XML body.
pub(crate) fn s3_error(status: u16, code: &str) -> Response {
    Response::new(
        status,
        format!("<Error><Code>{code}</Code><Message>m</Message></Error>"),
    )
}

/// Returns an error with its code in a header, as MinIO sends it for a `HEAD` request.
pub(crate) fn minio_header_error(status: u16, code: &str) -> Response {
    Response::new(status, "").with_header("x-minio-error-code", code)
}

/// Returns an endpoint that refuses connections.
pub(crate) fn dead_endpoint() -> String {
    format!("http://127.0.0.1:{}", closed_port())
}

/// Returns an entry of `spec.backup.storages` with the bucket `pxc` and the prefix `c1`.
pub(crate) fn storage_spec(endpoint: &str, secret_name: &str) -> Value {
    json!({
        "type": "s3",
        "s3": {"bucket": "pxc/c1", "endpointUrl": endpoint, "credentialsSecret": secret_name},
    })
}

/// Creates a repository with the cluster `pxc/db`. Its daily backup goes to the storage whose name
/// sorts first.
pub(crate) fn repo_with_storages(storages: &Value) -> TestRepo {
    let first_storage = storages.as_object().unwrap().keys().next().unwrap();
    let cluster = json!({
        "apiVersion": "pxc.percona.com/v1",
        "kind": "PerconaXtraDBCluster",
        "metadata": {"name": "db", "namespace": "pxc"},
        "spec": {
            "crVersion": "1.20.0",
            "backup": {
                "storages": storages,
                "schedule": [{
                    "name": "daily",
                    "schedule": "0 3 * * *",
                    "storageName": first_storage,
                }],
            },
        },
    });

    let repo = TestRepo::empty();
    repo.write("pxc/cluster.yaml", &cluster.to_string());
    repo.write("pxc/kustomization.yaml", "resources: [cluster.yaml]\n");
    repo.commit_at("first", LONG_AGO);
    repo
}
