//! Benchmarks `advance` for 1,000 clusters on 20 storage servers: while all are protected, and while
//! those of one server or of all servers have failed over and wait for its return.
//!
//! Each cluster has a root and a namespace of its own. Point-in-time recovery and `readSecrets` are
//! off. All servers are fakes that respond at once. The remote is a local folder, so the run needs
//! `--dry-run`. No state needs a request to the forge.
//!
//! `plan --all` plans the clusters of one server, so there are two baselines: the same repository,
//! and one in which all clusters share a server.

use std::path::{Path, PathBuf};
use std::process::Command;

use leeward_core::model::yaml;
use serde_json::Value;
use tempfile::TempDir;

use super::fleet::{Layout, OUTAGE, generate_repo, root_folder};
use super::http::{Response, Server};
use super::live_site::{CLOCK, LiveSite, start_storage};
use super::{Measurement, edit, git, limit_clusters, measure, print_row, write};

const CLUSTERS: usize = 1000;
const SERVERS: usize = 20;
const RUNS: usize = 5;
/// Shortly before the fixed date of the merges. Only a later Backup proves a failover.
const OUTAGE_CLOCK: &str = "LEEWARD_NOW=2026-11-22T08:50:00Z";

pub(super) fn bench_advance(program: &str) {
    let fleet = Fleet::start(program, limit_clusters(CLUSTERS));
    let clusters = fleet.clusters;
    let servers = fleet.storages.len();
    println!("advance, {clusters} clusters on {servers} servers; the baseline is plan --all");

    let (_temp_dir, one_server) = generate_repo(clusters, Layout::RootPerCluster);
    let plan = |repo: &Path, flags: &[&str]| {
        measure(repo, program, &[&["plan", "--all"], flags].concat(), RUNS)
    };
    let plan_of_all = plan(&one_server, &OUTAGE);
    let plan_of_server = plan(&fleet.repo, &outage_flags(&storage_name(0)));
    print_row("leeward plan, all clusters", plan_of_all, plan_of_all);
    print_row("leeward plan, one server", plan_of_server, plan_of_all);

    for (name, failed_servers) in [
        ("idle", 0..0),
        ("one server down", 0..1),
        ("all servers down", 1..servers),
    ] {
        let failed_count = failed_servers.end;
        for server in failed_servers {
            fleet.fail_over(server);
        }
        git::run(&fleet.repo, &["repack", "-q", "-a", "-d"]);
        fleet.report_applied();

        let requests = fleet.check_state(failed_count);
        let advance = fleet.measure_advance();
        print_row(&format!("leeward advance, {name}"), advance, plan_of_all);
        print_row("  compared with plan, one server", advance, plan_of_server);
        println!("  {requests}");
    }
}

/// A repository with its live clusters. Cluster `n` backs up to server `n % SERVERS`.
struct Fleet<'a> {
    program: &'a str,
    clusters: usize,
    repo: PathBuf,
    site: LiveSite,
    storages: Vec<Server>,
    _target: Server,
    _temp_dir: TempDir,
}

impl<'a> Fleet<'a> {
    fn start(program: &'a str, clusters: usize) -> Self {
        let (temp_dir, repo) = generate_repo(clusters, Layout::RootPerCluster);
        let storages: Vec<Server> = (0..SERVERS.min(clusters))
            .map(|_| start_storage())
            .collect();
        let target = start_storage();
        spread_clusters(&repo, clusters, &storages);
        edit(&repo.join("leeward.yaml"), |config| {
            config.replace("https://minio.b.example:9000", &target.url())
        });
        git::run(&repo, &["config", "user.name", "bench"]);
        git::run(&repo, &["config", "user.email", "bench@example.org"]);
        git::run(&repo, &["add", "-A"]);
        git::run(&repo, &["commit", "-q", "--amend", "--no-edit"]);
        git::run(&repo, &["repack", "-q", "-a", "-d"]);

        let fleet = Self {
            program,
            clusters,
            repo,
            site: LiveSite::start(),
            storages,
            _target: target,
            _temp_dir: temp_dir,
        };
        fleet.site.connect(&fleet.repo);
        for number in 0..clusters {
            fleet.deploy(number);
        }
        fleet
    }

    /// Gives a live cluster the settings that its root has now.
    fn deploy(&self, number: usize) {
        let built = self.run(&[self.program, "build", &root_folder(number)]);
        let objects = yaml::parse_documents(&built).unwrap();
        let cluster = objects
            .iter()
            .find(|object| object["kind"] == "PerconaXtraDBCluster")
            .unwrap();

        let [namespace, name] =
            ["namespace", "name"].map(|field| cluster["metadata"][field].as_str().unwrap());
        self.site.apply(namespace, name, &cluster["spec"]);
    }

    /// Makes a server fail, and merges and deploys the failover of its clusters.
    fn fail_over(&self, server: usize) {
        self.storages[server].intercept(|_| Some(Response::new(503, "")));

        let storage = storage_name(server);
        let propose = [
            OUTAGE_CLOCK,
            self.program,
            "propose",
            "--all",
            "--incident",
            &storage,
        ];
        self.run(&[&propose[..], &outage_flags(&storage)].concat());

        let branch = format!("leeward/{storage}/protect");
        git::run(
            &self.repo,
            &["merge", "-q", "--no-ff", "--no-edit", &branch],
        );
        git::run(&self.repo, &["push", "-q", "origin", "HEAD"]);
        for number in (server..self.clusters).step_by(SERVERS) {
            self.deploy(number);
        }
    }

    /// Lets Flux report that it has applied the newest commit to all clusters.
    fn report_applied(&self) {
        let kustomizations: Vec<(String, String)> = (0..self.clusters)
            .map(|number| (format!("shop{number:04}"), root_folder(number)))
            .collect();
        let commit = git::run(&self.repo, &["rev-parse", "HEAD"]);
        self.site.report_applied(&commit, &kustomizations);
    }

    /// Asserts that exactly the clusters of the first `failed_count` servers wait for their storage,
    /// and that the others are idle. Returns a description of the run's requests.
    fn check_state(&self, failed_count: usize) -> String {
        self.site.take_request_count();
        self.storages.iter().for_each(Server::clear_requests);
        let output = self.run(&[&self.advance_args()[..], &["--format", "json"]].concat());
        let report: Value = serde_json::from_str(&output).unwrap();

        let count = |reason: &str| {
            let clusters = report["clusters"].as_array().unwrap().iter();
            clusters
                .filter(|cluster| cluster["reason"] == reason)
                .count()
        };
        let waiting = (0..self.clusters)
            .filter(|number| number % SERVERS < failed_count)
            .count();
        let state = if waiting == 0 { "idle" } else { "waiting" };
        assert_eq!(report["state"], state, "{report:#}");
        assert_eq!(count("original-storage"), waiting, "{report:#}");
        assert_eq!(count("no-failure"), self.clusters - waiting, "{report:#}");

        let storages = self.storages.iter();
        let probes: usize = storages.map(|server| server.request_lines().len()).sum();
        let api_requests = self.site.take_request_count();
        format!("{api_requests} requests to the API server, {probes} to the original storages")
    }

    fn measure_advance(&self) -> Measurement {
        measure(&self.repo, "env", &self.advance_args(), RUNS)
    }

    /// Returns the arguments for `env`.
    fn advance_args(&self) -> [&str; 6] {
        [
            CLOCK,
            self.program,
            "advance",
            "--dry-run",
            "--kubeconfig",
            "../kubeconfig",
        ]
    }

    /// Runs `env` with these arguments in the repository, and returns its stdout.
    fn run(&self, args: &[&str]) -> String {
        let mut command = Command::new("env");
        let output = command.args(args).current_dir(&self.repo).output().unwrap();
        let stdout = String::from_utf8(output.stdout).unwrap();
        let stderr = String::from_utf8_lossy(&output.stderr);
        assert!(output.status.success(), "{args:?}: {stdout}{stderr}");
        stdout
    }
}

/// Gives each server a copy of the shared base, and bases each cluster on one of them.
fn spread_clusters(repo: &Path, clusters: usize, storages: &[Server]) {
    let read = |name: &str| std::fs::read_to_string(repo.join("base/pxc").join(name)).unwrap();
    let mut cluster = yaml::parse_documents(&read("cluster.yaml"))
        .unwrap()
        .remove(0);
    cluster["spec"]["backup"]["pitr"]["enabled"] = false.into();

    for (server, storage) in storages.iter().enumerate() {
        let entries = cluster["spec"]["backup"]["storages"].as_object_mut();
        for entry in entries.unwrap().values_mut() {
            entry["s3"]["endpointUrl"] = storage.url().into();
        }

        let name = storage_name(server);
        let manifest = serde_yaml::to_string(&cluster).unwrap();
        let base = repo.join("base").join(&name);
        write(
            &base.join("cluster.yaml"),
            &manifest.replace("minio-a", &name),
        );
        write(
            &base.join("kustomization.yaml"),
            &read("kustomization.yaml"),
        );
    }
    std::fs::remove_dir_all(repo.join("base/pxc")).unwrap();

    for number in 0..clusters {
        let name = storage_name(number % SERVERS);
        let file = repo.join(root_folder(number)).join("kustomization.yaml");
        edit(&file, |text| {
            text.replace("minio-a", &name)
                .replace("base/pxc", &format!("base/{name}"))
        });
    }
}

fn storage_name(server: usize) -> String {
    format!("minio-{server:02}")
}

fn outage_flags(storage: &str) -> [&str; 4] {
    ["--storage", storage, "--to", "minio-b"]
}
