//! Repositories in which clusters are deployed several times, or by something that leeward cannot
//! change. This module has the helpers that build such repositories.
//!
//! A root is a folder that gets deployed. A site is the Kubernetes cluster that it is deployed to.

mod controllers;
mod helm;
mod helm_changes;
mod left_behind;
mod shared_folder;
mod site_variables;

use serde_json::{Value, json};

use crate::support::repo::{Run, TestRepo, kustomize_build};

/// The endpoint that has failed.
const OLD: &str = "https://old.example";
const HEALTHY: &str = "https://healthy.example";
/// The flags that move backups from the storage `old` to a new endpoint.
const FAILOVER: &str = "--storage old --to new --endpoint https://new.example --bucket rescue --region us-east-1 --credentials-secret new";

/// Returns backup settings with a schedule and point-in-time recovery on one endpoint.
fn backup_settings(endpoint: &str, bucket: &str) -> Value {
    json!({
        "storages": {
            "old": storage(endpoint, bucket),
            "logs": storage(endpoint, &format!("{bucket}/logs")),
        },
        "schedule": [{"name": "nightly", "schedule": "0 1 * * *", "keep": 3, "storageName": "old"}],
        "pitr": {"enabled": true, "storageName": "logs"},
    })
}

fn storage(endpoint: &str, bucket: &str) -> Value {
    json!({
        "type": "s3",
        "s3": {
            "endpointUrl": endpoint,
            "bucket": bucket,
            "region": "us-east-1",
            "credentialsSecret": "keys",
        },
    })
}

fn object(api_version: &str, kind: &str, name: &str, spec: &Value) -> Value {
    json!({
        "apiVersion": api_version,
        "kind": kind,
        "metadata": {"name": name, "namespace": "db"},
        "spec": spec,
    })
}

fn cluster(name: &str, backup_settings: &Value) -> Value {
    object(
        "pxc.percona.com/v1",
        "PerconaXtraDBCluster",
        name,
        &json!({"crVersion": "1.19.0", "backup": backup_settings}),
    )
}

fn flux_kustomization(name: &str, path: &str, mut spec: Value) -> Value {
    spec["path"] = json!(path);
    spec["sourceRef"] = json!({"kind": "GitRepository", "name": "flux-system"});
    object(
        "kustomize.toolkit.fluxcd.io/v1",
        "Kustomization",
        name,
        &spec,
    )
}

/// Returns the part of a Flux Kustomization's `spec` that defines `${site}`.
fn site_variable(site: &str) -> Value {
    json!({"postBuild": {"substitute": {"site": site}}})
}

fn application(name: &str, source: &Value, server: &str) -> Value {
    let spec = json!({
        "source": source,
        "destination": {"server": server, "namespace": "db"},
        "syncPolicy": {"automated": {}},
    });
    object("argoproj.io/v1alpha1", "Application", name, &spec)
}

fn application_set(generator: &Value, template: &Value) -> Value {
    object(
        "argoproj.io/v1alpha1",
        "ApplicationSet",
        "all",
        &json!({"generators": [generator], "template": template}),
    )
}

/// Returns an entry of `patches` that sets the field at `path` in every object called `name`.
fn patch(name: &str, path: &str, value: &Value) -> Value {
    json!({
        "target": {"name": name},
        "patch": json!([{"op": "add", "path": path, "value": value}]).to_string(),
    })
}

fn write_yaml(repo: &TestRepo, path: &str, value: &Value) {
    repo.write(path, &serde_yaml::to_string(value).unwrap());
}

/// Writes a kustomization that has one object, in `object.yaml`.
fn write_root(repo: &TestRepo, folder: &str, object: &Value) {
    write_yaml(repo, &format!("{folder}/object.yaml"), object);
    repo.write(
        &format!("{folder}/kustomization.yaml"),
        "resources:\n- object.yaml\n",
    );
}

/// Returns a repository with the cluster `db/orders` in the root `orders`.
fn repo_with_cluster_in_bucket(bucket: &str) -> TestRepo {
    let repo = TestRepo::empty();
    write_root(
        &repo,
        "orders",
        &cluster("orders", &backup_settings(OLD, bucket)),
    );
    repo
}

/// Commits the work tree and runs leeward with its default output.
fn commit_and_run(repo: &TestRepo, arguments: &str) -> Run {
    repo.commit("Update");
    repo.leeward(&arguments.split_whitespace().collect::<Vec<_>>())
}

fn plan_failover(repo: &TestRepo) -> Run {
    commit_and_run(repo, &format!("plan {FAILOVER}"))
}

/// Proposes a stage of the incident `old-1122` and merges it.
fn merge_stage(repo: &TestRepo, stage: &str, flags: &str) {
    assert_output(
        &commit_and_run(repo, &format!("propose --stage {stage} {flags}")),
        0,
        &[],
    );
    repo.git(&["merge", "-q", &format!("leeward/old-1122/{stage}")]);
}

/// Returns the backup settings that the `kustomize` program builds for a folder with one cluster.
fn built_backup(repo: &TestRepo, folder: &str) -> Value {
    let manifest = kustomize_build(&repo.path().join(folder));
    let mut cluster: Value = serde_yaml::from_str(&manifest).unwrap();
    cluster["spec"]["backup"].take()
}

/// Returns both streams without line wrapping.
fn output(run: &Run) -> String {
    run.stdout
        .split_whitespace()
        .chain(run.stderr.split_whitespace())
        .collect::<Vec<_>>()
        .join(" ")
}

#[track_caller]
fn assert_output(run: &Run, code: i32, expected: &[&str]) {
    let output = output(run);
    assert_eq!(run.code, code, "{output}");
    for text in expected {
        assert!(output.contains(text), "missing {text:?} in: {output}");
    }
}

#[track_caller]
fn assert_succeeds_without(run: &Run, unexpected: &str) {
    assert!(
        run.code == 0 && !output(run).contains(unexpected),
        "{}",
        output(run)
    );
}
