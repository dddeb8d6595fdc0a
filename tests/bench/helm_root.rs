//! Benchmarks how commands grow from 100 to 1,000 Helm releases that one kustomization lists.

use std::fmt::Write as _;
use std::path::{Path, PathBuf};

use serde_json::{Value, json};
use tempfile::TempDir;

use super::helm::{ENDPOINT, helm_release, values, write_yaml};
use super::live_site::{CLOCK, LiveSite, start_storage};
use super::{
    commit_all, edit, git, limit_clusters, measure, print_row, write, write_flux_kustomization,
};

/// Returns the object that installs one release, and writes the files that it refers to.
type Declare = fn(repo: &Path, name: &str) -> Value;

pub(super) const FORMS: [(&str, Declare); 2] = [
    ("HelmReleases", |_, name| helm_release(name)),
    ("Applications", application),
];
pub(super) const SIZES: [usize; 2] = [100, 1000];
const RUNS: usize = 3;

const GIT_COMMANDS: [&str; 4] = [
    "check --git-only",
    "plan --all --storage minio-a --to minio-b",
    "init --offline",
    "status",
];

pub(super) fn bench_growth(program: &str) {
    println!("Helm releases in one kustomization; the baseline is the smaller size");
    let sizes = SIZES.map(limit_clusters);
    let storage = start_storage();
    let site = start_site(sizes[1], &storage.url());

    for (form, declare) in FORMS {
        let repos = sizes.map(|releases| generate_repo(releases, declare));
        let compare_sizes = |command: &str| {
            let args: Vec<&str> = command.split(' ').collect();
            let mut baseline = None;
            for (releases, (_, repo)) in sizes.iter().zip(&repos) {
                let measurement =
                    measure(repo, "env", &[&[CLOCK, program], &args[..]].concat(), RUNS);
                let name = format!("leeward {}, {releases} {form}", args[0]);
                print_row(&name, measurement, *baseline.get_or_insert(measurement));
            }
        };

        for command in GIT_COMMANDS {
            compare_sizes(command);
        }

        // The remote comes last, because `check` fails for one that is not on a forge.
        for (_, repo) in &repos {
            replace_endpoint(repo, &storage.url());
            site.connect(repo);
        }
        compare_sizes("advance --dry-run --kubeconfig ../kubeconfig");
    }
}

/// Starts a site with the cluster of each release, which backs up to `endpoint`.
fn start_site(releases: usize, endpoint: &str) -> LiveSite {
    let site = LiveSite::start();
    for number in 0..releases {
        let namespace = format!("shop{number}");
        let spec = values(&namespace).to_string().replace(ENDPOINT, endpoint);
        site.apply(
            &namespace,
            "db-pxc-db",
            &serde_json::from_str(&spec).unwrap(),
        );
    }
    site
}

/// Moves the storages of all releases to a server that `advance` can probe.
fn replace_endpoint(repo: &Path, endpoint: &str) {
    for file in git::run(repo, &["grep", "-l", "-F", ENDPOINT]).lines() {
        edit(&repo.join(file), |text| text.replace(ENDPOINT, endpoint));
    }
    git::run(repo, &["commit", "-q", "-a", "--amend", "--no-edit"]);
    git::run(repo, &["repack", "-q", "-a", "-d"]);
}

pub(super) fn generate_repo(releases: usize, declare: Declare) -> (TempDir, PathBuf) {
    let temp_dir = TempDir::new().unwrap();
    let repo = temp_dir.path().join("repo");
    write(
        &repo.join("leeward.yaml"),
        include_str!("../../overlays/gitops/leeward.yaml"),
    );

    let mut kustomization = "resources:\n".to_owned();
    for number in 0..releases {
        let name = format!("shop{number}");
        write_yaml(
            &repo.join(format!("apps/{name}.yaml")),
            &declare(&repo, &name),
        );
        writeln!(kustomization, "- {name}.yaml").unwrap();
    }
    write(&repo.join("apps/kustomization.yaml"), &kustomization);
    write_flux_kustomization(&repo, "apps", "apps");

    commit_all(&repo);
    (temp_dir, repo)
}

fn application(repo: &Path, name: &str) -> Value {
    let file = format!("values/{name}.yaml");
    write_yaml(&repo.join(&file), &values(name));

    let helm = json!({"releaseName": "db", "valueFiles": [format!("$git/{file}")]});
    json!({
        "apiVersion": "argoproj.io/v1alpha1",
        "kind": "Application",
        "metadata": {"name": name, "namespace": "argocd"},
        "spec": {
            "destination": {"name": "in-cluster", "namespace": name},
            "syncPolicy": {"automated": {}},
            "sources": [
                {"chart": "pxc-db", "targetRevision": "1.20.0", "helm": helm},
                {"ref": "git"},
            ],
        },
    })
}
