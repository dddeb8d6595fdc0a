//! Times `leeward preview` against `kubectl diff --server-side` on the same objects.
//!
//! The commands take turns, and both must report the change.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use serde_json::{Value, json};

use super::environment::PreviewEnv;
use super::repository::{ChangeRepo, kustomization_files};
use crate::support::exit_code::FOUND;
use crate::testbed::process::search_path;
use crate::testbed::{Testbed, program, pxc_objects};

/// The number of clusters and the number of runs for each measurement.
const BENCHMARK_SIZES: [(usize, usize); 2] = [(1, 31), (200, 7)];
/// A normal test run only checks that the benchmark works.
const SMOKE_SIZES: [(usize, usize); 1] = [(2, 1)];
/// The `PerconaXtraDBCluster` and two `ConfigMaps`.
const OBJECTS_PER_CLUSTER: usize = 3;

/// A command and the durations of its runs.
struct TimedCommand<'a> {
    name: &'static str,
    command: Box<dyn Fn() -> Command + 'a>,
    durations: Vec<Duration>,
}

/// A change to some clusters, in the forms that the commands read.
struct Workload<'a> {
    env: &'a PreviewEnv,
    leeward: &'a Path,
    kubectl: PathBuf,
    change: ChangeRepo,
    /// The file with all objects after the change, for `kubectl diff`.
    new_manifests: PathBuf,
    /// The folder with a dump of the live objects, for `preview --live`.
    live_dump: PathBuf,
}

pub(crate) fn times_preview_against_kubectl_diff(testbed: &Testbed) {
    let env = testbed.preview_env();
    pxc_objects::install_crds(&env.kubernetes);

    let (leeward, sizes) = match release_binary() {
        Some(binary) => (binary, &BENCHMARK_SIZES[..]),
        None => (
            PathBuf::from(env!("CARGO_BIN_EXE_leeward")),
            &SMOKE_SIZES[..],
        ),
    };
    for &(clusters, runs) in sizes {
        measure(env, &leeward, clusters, runs);
    }
}

/// Returns the release build of leeward under `tests/real/run bench`, and `None` in a normal test
/// run.
#[expect(
    clippy::disallowed_methods,
    reason = "the script passes the path through the environment"
)]
pub(crate) fn release_binary() -> Option<PathBuf> {
    std::env::var_os("LEEWARD_BENCH")
        .filter(|path| !path.is_empty())
        .map(PathBuf::from)
}

/// Measures one number of clusters and prints the timings.
fn measure(env: &PreviewEnv, leeward: &Path, clusters: usize, runs: usize) {
    let workload = Workload::deploy(env, leeward, clusters);
    let mut commands = [
        TimedCommand::new("leeward preview", || workload.preview(&[])),
        TimedCommand::new("kubectl diff --server-side", || workload.kubectl_diff()),
        TimedCommand::new("leeward preview --server-dry-run", || {
            workload.preview(&["--server-dry-run"])
        }),
        // This sends no request, so it times only building and predicting.
        TimedCommand::new("leeward preview --live (no server)", || {
            workload.preview(&["--live", workload.live_dump.to_str().unwrap()])
        }),
    ];
    for _ in 0..runs {
        commands.iter_mut().for_each(TimedCommand::run);
    }

    // Run the two main commands once more, untimed, to check their output and count their requests.
    let report: Value =
        serde_json::from_slice(&workload.preview(&[]).output().unwrap().stdout).unwrap();
    assert_eq!(
        report["summary"]["change"], clusters,
        "{}",
        report["summary"]
    );

    // With `-v=6`, kubectl logs each response.
    let kubectl_output = env.run(workload.kubectl_diff().arg("-v=6"));
    let is_new_endpoint = |line: &&str| line.starts_with('+') && line.contains("http://minio-new");
    assert!(
        kubectl_output
            .stdout
            .lines()
            .filter(is_new_endpoint)
            .count()
            >= clusters,
        "{}",
        kubectl_output.stdout
    );

    println!(
        "{clusters} clusters, {} objects, {runs} runs in turns",
        clusters * OBJECTS_PER_CLUSTER
    );
    let [_, kubectl_diff, ..] = &commands;
    let (kubectl_min, kubectl_median) = kubectl_diff.min_and_median();
    for timed in &commands {
        let (min, median) = timed.min_and_median();
        let min_speedup = kubectl_min / min;
        let median_speedup = kubectl_median / median;
        println!(
            "  {:<34} min {min:>8.1} ms, median {median:>8.1} ms; kubectl {min_speedup:>5.1} x, {median_speedup:>5.1} x",
            timed.name
        );
    }

    let leeward_requests = &report["requests"];
    let kubectl_requests = kubectl_output.stderr.matches("\"Response\"").count();
    println!("  requests: leeward {leeward_requests}, kubectl {kubectl_requests}");
}

impl<'a> TimedCommand<'a> {
    fn new(name: &'static str, command: impl Fn() -> Command + 'a) -> Self {
        Self {
            name,
            command: Box::new(command),
            durations: Vec::new(),
        }
    }

    /// Times one run and checks that it found a difference.
    fn run(&mut self) {
        let started = Instant::now();
        let mut command = (self.command)();
        let output = command.stdin(Stdio::null()).output().unwrap();
        self.durations.push(started.elapsed());

        // `kubectl diff` has the same exit code for a difference as leeward.
        let stderr = String::from_utf8_lossy(&output.stderr);
        assert_eq!(output.status.code(), Some(FOUND), "{}: {stderr}", self.name);
    }

    /// Returns the minimum and the median in milliseconds.
    fn min_and_median(&self) -> (f64, f64) {
        let mut sorted = self.durations.clone();
        sorted.sort();
        (
            sorted[0].as_secs_f64() * 1000.0,
            sorted[sorted.len() / 2].as_secs_f64() * 1000.0,
        )
    }
}

impl<'a> Workload<'a> {
    /// Deploys the clusters, and prepares a change of each one's storage endpoint.
    fn deploy(env: &'a PreviewEnv, leeward: &'a Path, clusters: usize) -> Self {
        let namespace = format!("bench-{clusters}");
        let old_objects: Vec<Value> = (0..clusters)
            .flat_map(|index| cluster_objects(&namespace, index, "old"))
            .collect();
        env.kubernetes.create_namespace(&namespace).unwrap();
        env.deploy(&old_objects);

        let tree = |side: &str| {
            (0..clusters)
                .flat_map(|index| {
                    kustomization_files(
                        &format!("clusters/{index}"),
                        &cluster_objects(&namespace, index, side),
                    )
                })
                .collect()
        };
        let change = ChangeRepo::new(env.folder(&namespace), &tree("old"), &tree("new"));

        let new_manifests = env.folder(&format!("{namespace}-built")).join("all.yaml");
        std::fs::write(
            &new_manifests,
            build_all(leeward, change.folder(), clusters),
        )
        .unwrap();

        let live_dump = env.folder(&format!("{namespace}-live"));
        let live_objects = env
            .kubernetes
            .get(&["pxc,configmap", "-n", &namespace])
            .unwrap();
        std::fs::write(live_dump.join("live.json"), live_objects.to_string()).unwrap();

        Self {
            env,
            leeward,
            kubectl: program::path("kubectl").unwrap(),
            change,
            new_manifests,
            live_dump,
        }
    }

    fn preview(&self, extra_args: &[&str]) -> Command {
        let mut command = Command::new(self.leeward);
        command
            .current_dir(self.change.folder())
            .env_clear()
            .env("KUBECONFIG", self.env.kubernetes.kubeconfig())
            .args(["preview", "--base", "main", "--controller", "flux"])
            .args(["--format", "json"])
            .args(extra_args);
        command
    }

    fn kubectl_diff(&self) -> Command {
        let mut command = Command::new(&self.kubectl);
        command
            .env_clear()
            .env("PATH", search_path())
            .env("KUBECONFIG", self.env.kubernetes.kubeconfig())
            .env("HOME", self.change.folder())
            .args(["diff", "--server-side", "--force-conflicts"])
            .args(["--field-manager=kustomize-controller", "-f"])
            .arg(&self.new_manifests);
        command
    }
}

/// Returns the objects of one cluster. `side` is `old` or `new`.
fn cluster_objects(namespace: &str, index: usize, side: &str) -> Vec<Value> {
    let mut cluster = pxc_objects::sample_cluster(namespace);
    cluster["metadata"]["name"] = format!("db-{index}").into();
    cluster["spec"]["backup"]["storages"]["minio"] =
        pxc_objects::storage(&format!("http://minio-{side}"));
    let config_map = |name: &str| {
        let metadata = json!({"name": format!("{name}-{index}"), "namespace": namespace});
        json!({
            "apiVersion": "v1",
            "kind": "ConfigMap",
            "metadata": metadata,
            "data": {"my.cnf": "[mysqld]\n"},
        })
    };
    vec![cluster, config_map("config"), config_map("proxy")]
}

/// Builds all kustomizations into one YAML stream.
fn build_all(leeward: &Path, folder: &Path, clusters: usize) -> String {
    let build_one = |index: usize| {
        let mut command = Command::new(leeward);
        let output = command
            .args(["build", &format!("clusters/{index}")])
            .current_dir(folder)
            .output()
            .unwrap();

        assert!(
            output.status.success(),
            "{}",
            String::from_utf8_lossy(&output.stderr)
        );

        String::from_utf8_lossy(&output.stdout).into_owned()
    };

    (0..clusters)
        .map(build_one)
        .collect::<Vec<_>>()
        .join("---\n")
}
