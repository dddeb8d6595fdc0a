//! Adds a second site to a restore test, and runs `advance` for both.
//!
//! The cluster on site `us` has the same namespace and name. Its API server and Flux are real, but it
//! has neither an operator nor a database.

use std::path::PathBuf;

use serde_json::{Value, json};

use crate::advance::sites::PlainSite;
use crate::restore::environment::RestoreEnv;
use crate::restore::report::items;
use crate::support::json::merge_patch;
use crate::support::two_sites::merge_kubeconfigs;
use crate::testbed::gitea::FileTree;
use crate::testbed::s3_server::{ROOT_SECRET, ROOT_USER};
use crate::testbed::{flux, pxc_objects};

const MAX_ROUNDS: usize = 60;

pub(in crate::restore) struct TwoSites<'a> {
    pub(in crate::restore) env: RestoreEnv<'a>,
    pub(in crate::restore) us: PlainSite<'a>,
    pub(in crate::restore) kubeconfig: PathBuf,
    /// The commit with both sites.
    first_commit: String,
    /// The merged pull requests, as the forge returned them.
    pub(super) merged: Vec<Value>,
}

impl<'a> TwoSites<'a> {
    /// `settings` are merged into `leeward.yaml`.
    pub(in crate::restore) fn start(env: RestoreEnv<'a>, settings: &Value) -> Self {
        let incident = &env.incident;
        let us = PlainSite {
            kubernetes: incident.testbed.kubernetes(),
            namespace: incident.pxc.namespace.clone(),
        };
        prepare_site(&us);

        let servers = [&incident.pxc.operator.kubernetes, us.kubernetes];
        let texts = servers.map(|server| std::fs::read_to_string(server.kubeconfig()).unwrap());
        let kubeconfig = env.sandbox.path().join("kubeconfig");
        // The other commands of a restore test know the first site by this name.
        std::fs::write(
            &kubeconfig,
            merge_kubeconfigs(texts).replace("\"eu\"", "\"bed\""),
        )
        .unwrap();

        let repository = &incident.repository;
        let first_commit = repository
            .push(&files(&env, settings), "Add a site")
            .unwrap();
        incident
            .testbed
            .flux()
            .deploy_folders(repository, &["us"], &json!({}))
            .unwrap();

        let sites = Self {
            env,
            us,
            kubeconfig,
            first_commit,
            merged: Vec::new(),
        };
        sites.deploy_second_site();
        sites.us.create_backup("first");
        sites.run_second_operator();
        sites
    }

    /// Runs `advance` in a fresh clone, and returns its report.
    pub(super) fn advance(&mut self) -> Value {
        let clone = tempfile::tempdir_in(self.env.sandbox.path()).unwrap();
        let url = self.git(&["remote", "get-url", "origin"]);
        self.git(&["clone", "-q", &url, clone.path().to_str().unwrap()]);

        let mut command = self.env.incident.leeward(&["advance", "--format=json"]);
        command
            .current_dir(&clone)
            .env("KUBECONFIG", &self.kubeconfig);
        let finished = self.env.run(command);
        assert_eq!(finished.stderr, "");
        serde_json::from_str(&finished.stdout).unwrap()
    }

    /// Merges what `advance` proposes until both clusters report `reason`, and returns that report.
    #[track_caller]
    pub(super) fn advance_until(&mut self, reason: &str) -> Value {
        for round in 0..MAX_ROUNDS {
            let report = self.advance();
            let clusters = items(&report["clusters"]);
            if clusters.iter().all(|cluster| cluster["reason"] == reason) {
                return report;
            }
            let is_expected =
                |cluster: &Value| cluster["state"] != "needs-person" || cluster["reason"] == reason;
            assert!(clusters.iter().all(is_expected), "{report:#}");

            let awaits_schedule =
                |cluster: &Value| cluster["waiting_for"] == "the next scheduled backup";
            if let Some(cluster) = clusters
                .iter()
                .find(|cluster| cluster["reason"] == "approval")
            {
                self.merge(cluster["pull_request"]["number"].as_u64().unwrap());
            } else if clusters.iter().any(awaits_schedule) {
                let name = format!("scheduled-{round}");
                self.env.back_up(&name, "minio-a");
                // `us` has no binlogs, so its backups of the outage stay until two newer ones exist.
                self.us.create_backup(&name);
                self.us.create_backup(&format!("{name}-2"));
            }
            self.run_second_operator();
        }
        panic!("the clusters do not reach `{reason}`: {:#}", self.advance());
    }

    /// Runs the deletion script that the hint of each cluster prints.
    pub(super) fn run_deletion_scripts(&mut self, report: &Value) {
        self.git(&["fetch", "-q", "origin"]);
        for hint in items(&report["clusters"])
            .iter()
            .flat_map(|cluster| items(&cluster["hints"]))
        {
            let hint = hint.as_str().unwrap();
            let mut shell = self
                .env
                .shell(&format!(r#"script=$({hint}) && sh -c "$script""#));
            shell
                .current_dir(self.env.incident.repository.folder())
                .env("KUBECONFIG", &self.kubeconfig);
            let finished = self.env.run(shell);
            assert_eq!(finished.code, 0, "{hint}: {finished:?}");
        }
    }

    pub(super) fn assert_files_restored(&self) {
        assert_eq!(self.git(&["diff", &self.first_commit, "origin/main"]), "");
    }

    fn merge(&mut self, number: u64) {
        let incident = &self.env.incident;
        let path = format!("{}/pulls/{number}", incident.repository.api_path());
        self.merged
            .push(incident.testbed.gitea().api("GET", &path, None).unwrap());

        self.env.merge(number);
        self.deploy_second_site();
    }

    fn deploy_second_site(&self) {
        let incident = &self.env.incident;
        let revision = self.git(&["rev-parse", "origin/main"]);
        let results = incident
            .testbed
            .flux()
            .reconcile(&incident.repository, &revision);
        assert_eq!(results.unwrap()["us"], Ok(()));
    }

    fn run_second_operator(&self) {
        let incident = &self.env.incident;
        self.us
            .run_operator([&incident.storage_a, &incident.storage_b]);
    }

    fn git(&self, args: &[&str]) -> String {
        self.env.incident.repository.git(args).unwrap()
    }
}

/// Creates the CRDs, the namespace, the Secrets and the `StorageClass` that the first site has too.
fn prepare_site(site: &PlainSite<'_>) {
    pxc_objects::install_crds(site.kubernetes);
    site.kubernetes.create_namespace(&site.namespace).unwrap();

    let secrets = ["minio-a-keys", "minio-b-keys"].map(|name| {
        json!({
            "apiVersion": "v1",
            "kind": "Secret",
            "metadata": {"name": name, "namespace": site.namespace},
            "stringData": {"AWS_ACCESS_KEY_ID": ROOT_USER, "AWS_SECRET_ACCESS_KEY": ROOT_SECRET},
        })
    });
    let class = json!({
        "apiVersion": "storage.k8s.io/v1",
        "kind": "StorageClass",
        "metadata": {"name": "kwok-volume"},
        "provisioner": "example.org/disk",
    });
    for object in secrets.iter().chain([&class]) {
        site.kubernetes.apply(&object.to_string()).unwrap();
    }
}

fn files(env: &RestoreEnv<'_>, settings: &Value) -> FileTree {
    let incident = &env.incident;
    let mut cluster = incident.pxc.manifest.clone();
    let backup = json!({
        "pitr": {"enabled": false},
        "storages": {
            "minio-a": {"s3": {"bucket": "pxc/us/full"}},
            "minio-a-binlogs": {"s3": {"bucket": "pxc/us/binlogs"}},
        },
    });
    merge_patch(&mut cluster["spec"]["backup"], &backup);

    let text = std::fs::read_to_string(incident.repository.folder().join("leeward.yaml")).unwrap();
    let mut config: Value = serde_yaml::from_str(&text).unwrap();
    merge_patch(&mut config, settings);
    for (root, context) in [("pxc", "bed"), ("us", "us")] {
        config["clusters"][format!("{root}:{}", incident.cluster_id())]["context"] = context.into();
    }

    let kustomization = flux::kustomization(&incident.repository, "us");
    [
        ("leeward.yaml", config),
        ("flux/us.yaml", kustomization),
        ("us/cluster.yaml", cluster),
        (
            "us/kustomization.yaml",
            json!({"resources": ["cluster.yaml"]}),
        ),
    ]
    .map(|(path, value)| (path.to_owned(), serde_yaml::to_string(&value).unwrap()))
    .into()
}
