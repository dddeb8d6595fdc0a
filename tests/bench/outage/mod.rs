//! Benchmarks the time from the start of `advance` until every cluster is in an open pull request,
//! while the storage servers accept connections and never answer.
//!
//! The run has `readSecrets: true` and the default timeout. The baseline is the same run for one
//! cluster, which is little more than one timeout. The API server, the forge and the target are fakes.

mod servers;

use std::path::Path;

use serde_json::{Value, json};
use tempfile::TempDir;

use super::http::{Response, Server};
use super::{Measurement, commit_all, git, measure_once, print_row, write};

pub(super) fn bench_hanging_servers(program: &str) {
    println!("advance while storage servers hang; each cluster fails after the previous one");
    let mut baseline = None;
    for (clusters, servers) in [(1, 1), (200, 20), (200, 1)] {
        let measurement = measure_rescue(program, clusters, servers);
        let name = format!("clusters: {clusters}, servers: {servers}");
        print_row(&name, measurement, *baseline.get_or_insert(measurement));
    }
}

fn measure_rescue(program: &str, cluster_count: usize, server_count: usize) -> Measurement {
    let storages: Vec<Server> = (0..server_count)
        .map(|_| Server::always(Response::Stall))
        .collect();
    let clusters: Vec<Value> = (0..cluster_count)
        .map(|number| {
            manifest(
                number,
                &storages[number * server_count / cluster_count].url(),
            )
        })
        .collect();

    let temp_dir = TempDir::new().unwrap();
    let repo = temp_dir.path().join("repo");
    let target = servers::start_target();
    let forge = servers::start_forge(temp_dir.path().to_owned());
    create_repo(&repo, &clusters, &target, &forge);

    let api_server = servers::start_api_server(clusters);
    let kubeconfig = json!({
        "current-context": "bench",
        "clusters": [{"name": "bench", "cluster": {"server": api_server.url()}}],
        "contexts": [{"name": "bench", "context": {"cluster": "bench"}}],
    });
    write(&temp_dir.path().join("kubeconfig"), &kubeconfig.to_string());

    let clock = format!("LEEWARD_NOW={}", servers::time_at(2 * cluster_count));
    let args = [
        &clock,
        "GITEA_TOKEN=benchmark",
        program,
        "advance",
        "--no-sign",
        "--kubeconfig",
        "../kubeconfig",
    ];
    let measurement = measure_once(&repo, "env", &args);

    assert_eq!(
        count_proposed_clusters(&temp_dir.path().join("o/r.git"), &forge),
        cluster_count
    );
    measurement
}

/// Counts the overlays on the branches for which a pull request was opened.
fn count_proposed_clusters(remote: &Path, forge: &Server) -> usize {
    let mut count = 0;
    for request in forge.requests() {
        if request.line() == "POST /api/v1/repos/o/r/pulls" {
            let pull = request.json();
            let files = git::run(
                remote,
                &[
                    "diff",
                    "--name-only",
                    "main",
                    pull["head"].as_str().unwrap(),
                ],
            );
            count += files.matches("/incident.yaml").count();
        }
    }
    count
}

fn create_repo(repo: &Path, clusters: &[Value], target: &Server, forge: &Server) {
    for (number, cluster) in clusters.iter().enumerate() {
        let root = repo.join(format!("shop{number:03}"));
        write(
            &root.join("db.yaml"),
            &serde_yaml::to_string(cluster).unwrap(),
        );
        write(&root.join("kustomization.yaml"), "resources:\n- db.yaml\n");
    }
    let config = json!({
        "version": 1,
        "forge": "gitea",
        "readSecrets": true,
        "targets": {"dr": {
            "type": "s3",
            "endpoint": target.url(),
            "bucket": "recovery",
            "region": "us-east-1",
            "credentialsSecret": "keys",
        }},
    });
    write(&repo.join("leeward.yaml"), &config.to_string());

    commit_all(repo);
    git::run(repo, &["clone", "-q", "--bare", ".", "../o/r.git"]);
    git::run(
        repo,
        &[
            "remote",
            "add",
            "origin",
            &format!("{}/o/r.git", forge.url()),
        ],
    );
    git::run(repo, &["config", "user.name", "leeward"]);
    git::run(repo, &["config", "user.email", "leeward@localhost"]);
}

fn manifest(number: usize, endpoint: &str) -> Value {
    let storage = |folder: &str| {
        json!({"type": "s3", "s3": {
            "endpointUrl": endpoint,
            "bucket": format!("shop{number}/{folder}"),
            "region": "us-east-1",
            "credentialsSecret": "keys",
        }})
    };
    json!({
        "apiVersion": "pxc.percona.com/v1",
        "kind": "PerconaXtraDBCluster",
        "metadata": {"name": "db", "namespace": format!("shop{number}")},
        "spec": {
            "crVersion": "1.20.0",
            "backup": {
                "image": "backup",
                "storages": {"minio": storage("full"), "binlogs": storage("binlogs")},
                "pitr": {"enabled": true, "storageName": "binlogs"},
                "schedule": [{"name": "daily", "schedule": "0 3 * * *", "storageName": "minio"}],
            },
        },
    })
}
