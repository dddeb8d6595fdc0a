//! Benchmarks `plan --all` for 100 and 1,000 clusters that Helm installs.

use std::path::Path;

use serde_json::{Value, json};
use tempfile::TempDir;

use super::fleet::OUTAGE;
use super::merged_incident::SIZES;
use super::{RUNS, commit_all, measure, print_row, write, write_flux_kustomization};

/// The storage server of all releases.
pub(super) const ENDPOINT: &str = "https://minio-a.example";

/// Writes the files that install one release.
type Install = fn(repo: &Path, name: &str);

const FORMS: [(&str, Install); 2] = [
    ("HelmReleases", write_helm_release),
    ("values files", write_helmfile),
];

pub(super) fn bench_plan_all(program: &str) {
    println!("plan --all with Helm; the baseline is kubectl kustomize of one HelmRelease");
    let mut baseline = None;

    for (form, install) in FORMS {
        for (clusters, runs) in SIZES {
            let temp_dir = TempDir::new().unwrap();
            let repo = temp_dir.path();
            write(
                &repo.join("leeward.yaml"),
                include_str!("../../overlays/gitops/leeward.yaml"),
            );
            for number in 0..clusters {
                install(repo, &format!("shop{number}"));
            }
            commit_all(repo);

            let baseline = *baseline.get_or_insert_with(|| {
                let peer = measure(repo, "kubectl", &["kustomize", "apps/shop0"], RUNS);
                print_row("kubectl kustomize", peer, peer);
                peer
            });
            let args = [&["plan", "--all"], &OUTAGE[..]].concat();
            let plan = measure(repo, program, &args, runs);
            print_row(&format!("leeward plan, {clusters} {form}"), plan, baseline);
        }
    }
}

pub(super) fn values(name: &str) -> Value {
    let storage = |folder: &str| {
        let s3 = json!({
            "endpointUrl": ENDPOINT,
            "bucket": format!("backups/{name}/{folder}"),
            "region": "us-east-1",
            "credentialsSecret": "keys",
        });
        json!({"type": "s3", "s3": s3})
    };

    json!({"backup": {
        "storages": {"minio-a": storage("full"), "minio-a-binlogs": storage("binlogs")},
        "schedule": [{"name": "daily", "schedule": "0 3 * * *", "keep": 3, "storageName": "minio-a"}],
        "pitr": {"enabled": true, "storageName": "minio-a-binlogs"},
    }})
}

pub(super) fn helm_release(name: &str) -> Value {
    json!({
        "apiVersion": "helm.toolkit.fluxcd.io/v2",
        "kind": "HelmRelease",
        "metadata": {"name": "db", "namespace": name},
        "spec": {"chart": {"spec": {"chart": "pxc-db", "version": "1.20.0"}}, "values": values(name)},
    })
}

fn write_helm_release(repo: &Path, name: &str) {
    let root = format!("apps/{name}");
    write_yaml(&repo.join(&root).join("release.yaml"), &helm_release(name));
    write(
        &repo.join(&root).join("kustomization.yaml"),
        "resources:\n- release.yaml\n",
    );
    write_flux_kustomization(repo, name, &root);
}

fn write_helmfile(repo: &Path, name: &str) {
    let release = json!({
        "name": "db",
        "namespace": name,
        "chart": "percona/pxc-db",
        "version": "1.20.0",
        "values": ["values.yaml"],
    });

    let folder = repo.join("apps").join(name);
    write_yaml(
        &folder.join("helmfile.yaml"),
        &json!({"releases": [release]}),
    );
    write_yaml(&folder.join("values.yaml"), &values(name));
}

pub(super) fn write_yaml(path: &Path, document: &Value) {
    write(path, &serde_yaml::to_string(document).unwrap());
}
