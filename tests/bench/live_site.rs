//! Fake servers for clusters whose backups work. Each responds at once.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::{Arc, RwLock};

use jiff::{SignedDuration, Timestamp};
use serde_json::{Value, json};

use super::http::{Request, Response, Server};
use super::{git, write};

/// Half an hour after the fixed date of all commits.
pub(super) const CLOCK: &str = "LEEWARD_NOW=2026-11-22T09:30:00Z";
/// The time of the newest Backups, between the commits and [`CLOCK`].
const NEWEST_BACKUP: &str = "2026-11-22T09:10:00Z";
const BACKUPS_PER_SCHEDULE: i64 = 3;

const API_VERSION: &str = "pxc.percona.com/v1";
const CLUSTER_KIND: &str = "PerconaXtraDBCluster";
const BACKUP_KIND: &str = "PerconaXtraDBClusterBackup";

/// An API server with one ready cluster in each namespace, and its successful Backups.
pub(super) struct LiveSite {
    api_server: Server,
    objects: Arc<RwLock<Objects>>,
}

/// The JSON texts for each path. They are prepared, because the server shares the processors with
/// the measured program.
#[derive(Default)]
struct Objects {
    clusters: BTreeMap<String, String>,
    others: BTreeMap<String, String>,
}

impl Objects {
    fn respond(&self, request: &Request) -> Response {
        let path = &request.path;
        if *path == format!("/apis/{API_VERSION}/perconaxtradbclusters") {
            let items: Vec<&str> = self.clusters.values().map(String::as_str).collect();
            return Response::json(200, &list(CLUSTER_KIND, &items.join(",")));
        }

        match self.clusters.get(path).or_else(|| self.others.get(path)) {
            Some(text) => Response::json(200, text),
            None => not_found(request),
        }
    }
}

impl LiveSite {
    pub(super) fn start() -> Self {
        let objects = Arc::new(RwLock::new(Objects::default()));
        let served = Arc::clone(&objects);
        Self {
            api_server: Server::start(move |request| served.read().unwrap().respond(request)),
            objects,
        }
    }

    /// Creates or replaces a cluster, with recent Backups of each of its schedules.
    pub(super) fn apply(&self, namespace: &str, name: &str, spec: &Value) {
        let cluster = json!({
            "apiVersion": API_VERSION,
            "kind": CLUSTER_KIND,
            "metadata": {"namespace": namespace, "name": name, "generation": 1},
            "spec": spec,
            "status": {"state": "ready", "observedGeneration": 1},
        });

        let mut backups = Vec::new();
        for schedule in spec["backup"]["schedule"].as_array().unwrap() {
            for days in 0..BACKUPS_PER_SCHEDULE {
                backups.push(backup(&cluster, schedule, days).to_string());
            }
        }

        let prefix = format!("/apis/{API_VERSION}/namespaces/{namespace}");
        let mut objects = self.objects.write().unwrap();
        objects.clusters.insert(
            format!("{prefix}/perconaxtradbclusters/{name}"),
            cluster.to_string(),
        );
        objects.others.insert(
            format!("{prefix}/perconaxtradbclusterrestores"),
            list("PerconaXtraDBClusterRestore", ""),
        );
        objects.others.insert(
            format!("{prefix}/perconaxtradbclusterbackups"),
            list(BACKUP_KIND, &backups.join(",")),
        );
    }

    /// Reports that Flux has fetched a commit of `main`, and applied it with these Kustomizations.
    /// Each is given by its name and folder.
    pub(super) fn report_applied(&self, commit: &str, kustomizations: &[(String, String)]) {
        let revision = format!("main@sha1:{commit}");
        let source = json!({
            "apiVersion": "source.toolkit.fluxcd.io/v1",
            "kind": "GitRepository",
            "metadata": {"namespace": "flux-system", "name": "gitops"},
            "spec": {"ref": {"branch": "main"}},
            "status": {"artifact": {"revision": revision}},
        });
        self.put_flux_object("gitrepositories", &source);

        for (name, folder) in kustomizations {
            let kustomization = json!({
                "apiVersion": "kustomize.toolkit.fluxcd.io/v1",
                "kind": "Kustomization",
                "metadata": {"namespace": "flux-system", "name": name, "generation": 1},
                "spec": {
                    "path": format!("./{folder}"),
                    "prune": true,
                    "sourceRef": {"kind": "GitRepository", "name": "gitops"},
                },
                "status": {
                    "lastAppliedRevision": revision,
                    "lastAttemptedRevision": revision,
                    "observedGeneration": 1,
                    "conditions": [{"type": "Ready", "status": "True"}],
                },
            });
            self.put_flux_object("kustomizations", &kustomization);
        }
    }

    fn put_flux_object(&self, resource: &str, object: &Value) {
        let api_version = object["apiVersion"].as_str().unwrap();
        let name = object["metadata"]["name"].as_str().unwrap();
        let path = format!("/apis/{api_version}/namespaces/flux-system/{resource}/{name}");
        let mut objects = self.objects.write().unwrap();
        objects.others.insert(path, object.to_string());
    }

    /// Gives a repository a remote, and writes `../kubeconfig`.
    pub(super) fn connect(&self, repo: &Path) {
        git::run(repo, &["clone", "-q", "--bare", ".", "../remote.git"]);
        git::run(repo, &["remote", "add", "origin", "../remote.git"]);
        git::run(repo, &["fetch", "-q", "origin"]);
        let kubeconfig = json!({
            "current-context": "bench",
            "clusters": [{"name": "bench", "cluster": {"server": self.api_server.url()}}],
            "contexts": [{"name": "bench", "context": {"cluster": "bench"}}],
        });
        write(&repo.with_file_name("kubeconfig"), &kubeconfig.to_string());
    }

    /// Returns the number of requests since the previous call.
    pub(super) fn take_request_count(&self) -> usize {
        let count = self.api_server.request_lines().len();
        self.api_server.clear_requests();
        count
    }
}

/// Starts an S3 server that refuses requests without a key, as a private one does.
pub(super) fn start_storage() -> Server {
    let error = "<Error><Code>AccessDenied</Code><Message>Access Denied.</Message></Error>";
    Server::always(Response::new(403, error).with_header("x-amz-request-id", "1"))
}

/// Returns the successful Backup that a schedule took `days` before its newest one.
fn backup(cluster: &Value, schedule: &Value, days: i64) -> Value {
    let time = NEWEST_BACKUP.parse::<Timestamp>().unwrap() - SignedDuration::from_hours(24 * days);
    let schedule_name = schedule["name"].as_str().unwrap();
    let name = format!("cron-{schedule_name}-{days}");
    let storage = schedule["storageName"].as_str().unwrap();
    let s3 = &cluster["spec"]["backup"]["storages"][storage]["s3"];

    json!({
        "apiVersion": API_VERSION,
        "kind": BACKUP_KIND,
        "metadata": {
            "namespace": cluster["metadata"]["namespace"],
            "name": name,
            "creationTimestamp": time,
            "labels": {
                "percona.com/backup-ancestor": format!("1a2b3-{schedule_name}"),
                "percona.com/backup-type": "cron",
            },
        },
        "spec": {"pxcCluster": cluster["metadata"]["name"], "storageName": storage},
        "status": {
            "state": "Succeeded",
            "completed": time,
            "destination": format!("s3://{}/{name}-full", s3["bucket"].as_str().unwrap()),
            "s3": s3,
        },
    })
}

/// Returns a list of the objects in `items`, which are separated by commas.
fn list(kind: &str, items: &str) -> String {
    format!(
        r#"{{"apiVersion":"{API_VERSION}","kind":"{kind}List","metadata":{{}},"items":[{items}]}}"#
    )
}

fn not_found(request: &Request) -> Response {
    let mut segments = request.path.rsplit('/');
    let details = json!({"name": segments.next(), "kind": segments.next()});
    let status = json!({
        "kind": "Status",
        "apiVersion": "v1",
        "reason": "NotFound",
        "details": details,
        "code": 404,
    });
    Response::json(404, &status)
}
