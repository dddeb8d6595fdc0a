//! The servers that keep working during the outage. Each responds at once.

use std::path::PathBuf;
use std::sync::Mutex;

use jiff::{SignedDuration, Timestamp};
use serde_json::{Value, json};

use crate::git_http;
use crate::http::{Response, Server};

const PXC_API: &str = "pxc.percona.com/v1";

/// Returns the time this many minutes after the first backup.
pub(super) fn time_at(minutes: usize) -> Timestamp {
    let start: Timestamp = "2026-11-23T03:00:00Z".parse().unwrap();
    start + SignedDuration::from_mins(minutes.try_into().unwrap())
}

/// Starts an S3 server with empty buckets.
pub(super) fn start_target() -> Server {
    Server::start(|request| {
        let body = match request.method.as_str() {
            "HEAD" => "",
            _ => "<ListBucketResult><IsTruncated>false</IsTruncated></ListBucketResult>",
        };
        Response::new(200, body).with_header("x-amz-request-id", "1")
    })
}

/// Starts a Gitea for the bare repository `o/r.git` in `root`.
pub(super) fn start_forge(root: PathBuf) -> Server {
    let pulls = Mutex::new(Vec::new());
    let user = json!({"login": "bot"});
    let labels = json!([{"id": 1, "name": "leeward"}, {"id": 2, "name": "leeward/protect"}]);

    Server::start(move |request| {
        let Some(path) = request.path.strip_prefix("/api/v1/") else {
            return git_http::serve(&root, request);
        };
        let mut pulls = pulls.lock().unwrap();
        match (request.method.as_str(), path) {
            ("GET", "user") => Response::json(200, &user),
            ("GET", "repos/o/r/labels") => Response::json(200, &labels),
            ("GET", "repos/o/r/pulls") => Response::json(200, &json!(*pulls)),
            ("POST", "repos/o/r/pulls") => {
                let sent = request.json();
                let pull = json!({
                    "number": pulls.len() + 1,
                    "state": "open",
                    "title": sent["title"],
                    "body": sent["body"],
                    "head": {"ref": sent["head"]},
                    "base": {"ref": sent["base"]},
                    "labels": labels,
                    "user": user,
                });
                pulls.push(pull.clone());
                Response::json(201, &pull)
            }
            _ => Response::new(404, ""),
        }
    })
}

/// Starts an API server on which each cluster has a successful Backup, and then a failed one.
pub(super) fn start_api_server(mut clusters: Vec<Value>) -> Server {
    for cluster in &mut clusters {
        cluster["status"] = json!({"state": "ready"});
    }
    let not_found =
        json!({"kind": "Status", "apiVersion": "v1", "reason": "NotFound", "code": 404});
    Server::start(move |request| {
        if request.path == format!("/apis/{PXC_API}/perconaxtradbclusters") {
            return Response::json(200, &list(PXC_API, "PerconaXtraDBCluster", &clusters));
        }

        let scoped = request.path.split_once("/namespaces/shop");
        let response = scoped.and_then(|(_, rest)| {
            let (number, resource) = rest.split_once('/')?;
            let number: usize = number.parse().unwrap();
            respond(&clusters[number], number, resource)
        });
        response.unwrap_or_else(|| Response::json(404, &not_found))
    })
}

fn list(api_version: &str, kind: &str, items: &[Value]) -> Value {
    json!({"apiVersion": api_version, "kind": format!("{kind}List"), "items": items})
}

fn respond(cluster: &Value, number: usize, resource: &str) -> Option<Response> {
    let s3 = &cluster["spec"]["backup"]["storages"]["minio"]["s3"];
    let failed_at = time_at(2 * number + 1);
    let metadata = |name: &str, time: Timestamp| {
        json!({
            "name": name,
            "namespace": cluster["metadata"]["namespace"],
            "creationTimestamp": time,
            "labels": {"percona.com/backup-name": name, "percona.com/cluster": "db"},
        })
    };
    let backup = |name: &str, state: &str, time: Timestamp| {
        let destination = format!("s3://shop{number}/full/{name}-full");
        json!({
            "apiVersion": PXC_API,
            "kind": "PerconaXtraDBClusterBackup",
            "metadata": metadata(name, time),
            "spec": {"pxcCluster": "db", "storageName": "minio"},
            "status": {"state": state, "completed": time, "destination": destination, "s3": s3},
        })
    };

    let body = match resource {
        "perconaxtradbclusters/db" => cluster.clone(),
        "perconaxtradbclusterbackups" => list(
            PXC_API,
            "PerconaXtraDBClusterBackup",
            &[
                backup("good", "Succeeded", time_at(2 * number)),
                backup("bad", "Failed", failed_at),
            ],
        ),
        "secrets/keys" => json!({
            "apiVersion": "v1",
            "kind": "Secret",
            "metadata": metadata("keys", time_at(0)),
            "data": {"AWS_ACCESS_KEY_ID": "c2VzYW1l", "AWS_SECRET_ACCESS_KEY": "c2VzYW1l"},
        }),
        "pods" => list(
            "v1",
            "Pod",
            &[json!({
                "apiVersion": "v1",
                "kind": "Pod",
                "metadata": metadata("bad", failed_at),
                "spec": {"containers": [{"name": "xtrabackup"}]},
                "status": {"phase": "Failed", "containerStatuses": [{
                    "name": "xtrabackup",
                    "state": {"terminated": {"exitCode": 1, "finishedAt": failed_at}},
                }]},
            })],
        ),
        "pods/bad/log" => {
            let log = format!(
                "Could not connect to the endpoint URL: {}\n",
                s3["endpointUrl"]
            );
            return Some(Response::new(200, log));
        }
        "perconaxtradbclusterrestores" => list(PXC_API, "PerconaXtraDBClusterRestore", &[]),
        "jobs" => list("batch/v1", "Job", &[]),
        "events" => list("v1", "Event", &[]),
        _ => return None,
    };
    Some(Response::json(200, &body))
}
