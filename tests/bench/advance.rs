//! Benchmarks `advance` for 100 and 1,000 clusters, each in a root and namespace of its own: while
//! all are healthy, and while all wait for the rollout of a merged failover.
//!
//! The API server is a fake that responds at once. The remote is a local folder, so the run needs
//! `--dry-run`. Neither state needs a request to the forge.

use std::path::Path;
use std::process::Command;

use serde_json::{Value, json};

use super::fleet::{Layout, OUTAGE, generate_repo, measure_kubectl};
use super::http::{Request, Response, Server};
use super::merged_incident::{SIZES, merge_failover};
use super::{git, measure, print_row, write};

const API_VERSION: &str = "pxc.percona.com/v1";
const CLUSTER_KIND: &str = "PerconaXtraDBCluster";
const BACKUP_KIND: &str = "PerconaXtraDBClusterBackup";
/// Shortly after the fixed date of the merge, so that its rollout is not overdue.
const CLOCK: &str = "LEEWARD_NOW=2026-11-22T09:30:00Z";
const BACKUPS_PER_CLUSTER: usize = 7;

pub(super) fn bench_advance(program: &str) {
    println!("advance; the baseline is kubectl kustomize of one cluster");
    let api_server = start_api_server();

    for (clusters, runs) in SIZES {
        let (_temp_dir, repo) = generate_repo(clusters, Layout::RootPerCluster);
        connect(&repo, &api_server);

        let baseline = measure_kubectl(&repo, clusters);
        let name = format!("kubectl kustomize, one of {clusters}");
        print_row(&name, baseline, baseline);

        let args = [
            CLOCK,
            program,
            "advance",
            "--dry-run",
            "--kubeconfig",
            "../kubeconfig",
        ];
        let name = format!("leeward idle, {clusters} clusters");
        print_row(&name, measure(&repo, "env", &args, runs), baseline);
        print_builds(&repo, &args, clusters);

        let plan = measure(
            &repo,
            program,
            &[&["plan", "--all"], &OUTAGE[..]].concat(),
            runs,
        );
        print_row(
            &format!("leeward plan, {clusters} clusters"),
            plan,
            baseline,
        );

        merge_failover(&repo, program);
        git::run(&repo, &["push", "-q", "origin", "HEAD"]);
        let name = format!("leeward rollout, {clusters} clusters");
        let rollout = measure(&repo, "env", &args, runs);
        print_row(&name, rollout, baseline);
        print_row("  compared with plan --all", rollout, plan);
        print_builds(&repo, &args, clusters);
    }
}

/// Prints how often a run builds each root, according to `--verbose`.
fn print_builds(repo: &Path, args: &[&str], roots: usize) {
    let mut command = Command::new("env");
    let output = command
        .args(args)
        .arg("--verbose")
        .current_dir(repo)
        .output()
        .unwrap();
    let log = String::from_utf8(output.stderr).unwrap();
    let builds = log.matches(" build clusters/").count();
    assert!(output.status.success() && builds >= roots, "{log}");

    println!("  {builds} builds, {} of each root", builds.div_ceil(roots));
}

pub(super) fn start_api_server() -> Server {
    Server::start(respond)
}

/// Gives a repository a remote, and writes `../kubeconfig`.
pub(super) fn connect(repo: &Path, api_server: &Server) {
    git::run(repo, &["clone", "-q", "--bare", ".", "../remote.git"]);
    git::run(repo, &["remote", "add", "origin", "../remote.git"]);
    let kubeconfig = json!({
        "current-context": "bench",
        "clusters": [{"name": "bench", "cluster": {"server": api_server.url()}}],
        "contexts": [{"name": "bench", "context": {"cluster": "bench"}}],
    });
    write(&repo.with_file_name("kubeconfig"), &kubeconfig.to_string());
}

/// Serves a ready cluster with successful Backups in every namespace.
fn respond(request: &Request) -> Response {
    let path = request.path.strip_prefix(&format!("/apis/{API_VERSION}"));
    let segments: Vec<&str> = path.unwrap_or("?").split('/').collect();

    let body = match segments[..] {
        ["", "namespaces", namespace, "perconaxtradbclusters", name] => {
            let mut cluster = object(CLUSTER_KIND, namespace, name);
            cluster["status"] = json!({"state": "ready"});
            cluster
        }
        ["", "namespaces", namespace, "perconaxtradbclusterbackups"] => {
            let backups = (0..BACKUPS_PER_CLUSTER).map(|number| backup(namespace, number));
            json!({
                "apiVersion": API_VERSION,
                "kind": format!("{BACKUP_KIND}List"),
                "metadata": {},
                "items": backups.collect::<Vec<_>>(),
            })
        }
        _ => {
            let status =
                json!({"kind": "Status", "apiVersion": "v1", "reason": "NotFound", "code": 404});
            return Response::json(404, &status);
        }
    };
    Response::json(200, &body)
}

fn backup(namespace: &str, number: usize) -> Value {
    let mut backup = object(BACKUP_KIND, namespace, &format!("daily-{number}"));
    backup["spec"] = json!({"pxcCluster": "cluster1", "storageName": "minio-a"});
    backup["status"] = json!({"state": "Succeeded"});
    backup
}

fn object(kind: &str, namespace: &str, name: &str) -> Value {
    json!({
        "apiVersion": API_VERSION,
        "kind": kind,
        "metadata": {"namespace": namespace, "name": name},
    })
}
