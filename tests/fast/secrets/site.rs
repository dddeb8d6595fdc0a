//! A repository with one cluster that Flux deploys, and the variants of it that the cases need.

use std::path::{Path, PathBuf};

use leeward_core::model::yaml::parse_documents;
use serde_json::{Value, json};

use crate::support::json::merge_patch;
use crate::support::repo::{TestRepo, copy_dir};

/// The file with the cluster `shop/db`, whose backups go to the storage `main`.
pub(super) const MANIFEST: &str = "site/db.yaml";
/// The file with the Flux Kustomization. Its `spec` comes last.
pub(super) const FLUX: &str = "flux.yaml";

fn fixture(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("tests/fixtures/secrets")
        .join(name)
}

pub(super) fn read_fixture(name: &str) -> String {
    std::fs::read_to_string(fixture(name)).unwrap()
}

/// Returns the repository after `edit`, in one commit.
pub(super) fn repo_with(edit: impl FnOnce(&TestRepo)) -> TestRepo {
    let repo = TestRepo::empty();
    copy_dir(&fixture("repository"), &repo.path());
    edit(&repo);
    repo.commit("Add the site");
    repo
}

pub(super) fn parse(text: &str) -> Value {
    parse_documents(text).unwrap().remove(0)
}

pub(super) fn to_yaml(object: &Value) -> String {
    serde_yaml::to_string(object).unwrap()
}

/// Returns the cluster, with a merge patch applied.
pub(super) fn cluster_with(patch: &Value) -> Value {
    let mut cluster = parse(&read_fixture("repository/site/db.yaml"));
    merge_patch(&mut cluster, patch);
    cluster
}

/// Like [`cluster_with`], with the fields that the API server and the operator add.
pub(super) fn live_cluster_with(patch: &Value) -> Value {
    let mut cluster = cluster_with(patch);
    cluster["metadata"]["generation"] = 1.into();
    cluster["status"] = json!({"state": "ready", "observedGeneration": 1});
    cluster
}

/// Returns a patch that encrypts the backups on `main` with `key`.
pub(super) fn encryption(key: &str) -> Value {
    let args = json!({"xtrabackup": ["--encrypt=AES256", format!("--encrypt-key={key}")]});
    json!({"spec": {"backup": {"storages": {"main": {"containerOptions": {"args": args}}}}}})
}

/// Returns the values with which Percona's chart installs the cluster.
fn chart_values() -> Value {
    let mut cluster = cluster_with(&json!({"spec": {"backup": {"image": null}}}));
    json!({"fullnameOverride": "db", "backup": cluster["spec"]["backup"].take()})
}

/// Returns a HelmRelease for the cluster, which takes further values from a Secret.
pub(super) fn helm_release() -> Value {
    json!({
        "apiVersion": "helm.toolkit.fluxcd.io/v2",
        "kind": "HelmRelease",
        "metadata": {"name": "db", "namespace": "shop"},
        "spec": {
            "chart": {"spec": {"chart": "pxc-db", "version": "1.20.0"}},
            "values": chart_values(),
            "valuesFrom": [{"kind": "Secret", "name": "db-values"}],
        },
    })
}

/// Returns the values of the cluster as a string, with these settings in `pxc`.
pub(super) fn values_string(pxc: Value) -> String {
    let mut values = chart_values();
    values["pxc"] = pxc;
    to_yaml(&values)
}

/// Returns an Argo CD Application that installs the chart with a string of values.
pub(super) fn application(values: &str) -> Value {
    json!({
        "apiVersion": "argoproj.io/v1alpha1",
        "kind": "Application",
        "metadata": {"name": "db", "namespace": "argocd"},
        "spec": {
            "destination": {"name": "in-cluster", "namespace": "shop"},
            "source": {
                "repoURL": "https://charts.example",
                "chart": "pxc-db",
                "targetRevision": "1.20.0",
                "helm": {"values": values},
            },
        },
    })
}
