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
use crate::testbed::Testbed;
use crate::testbed::pxc_objects;

/// The number of clusters and the number of runs for each measurement.
const BENCHMARK_SIZES: [(usize, usize); 2] = [(1, 31), (200, 7)];
/// A normal test run only checks that the benchmark works.
const SMOKE_SIZES: [(usize, usize); 1] = [(2, 1)];

/// A command, its expected exit code, and the durations of its runs.
struct TimedPreview {
    name: &'static str,
    command: Box<dyn Fn() -> Command>,
    runs: Vec<Duration>,
    code: i32,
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
#[expect(clippy::print_stdout, reason = "the report of a benchmark")]
fn measure(env: &PreviewEnv, leeward: &Path, clusters: usize, runs: usize) {
    let name = format!("bench-{clusters}");
    let objects = |side: &str| -> Vec<Value> {
        (0..clusters)
            .flat_map(|index| cluster_objects(&name, index, side))
            .collect()
    };
    env.kubernetes.create_namespace(&name).unwrap();
    env.deploy(&objects("old"));
    let tree = |side: &str| {
        (0..clusters)
            .flat_map(|index| {
                kustomization_files(
                    &format!("clusters/{index}"),
                    &cluster_objects(&name, index, side),
                )
            })
            .collect()
    };

    let change = ChangeRepo::new(env.folder(&name), &tree("old"), &tree("new"));

    let built = env.folder(&format!("{name}-built")).join("all.yaml");
    let live = env.folder(&format!("{name}-live"));
    std::fs::write(&built, build_all(leeward, change.folder(), clusters)).unwrap();
    let list = env.kubernetes.get(&["pxc,configmap", "-n", &name]).unwrap();
    std::fs::write(live.join("live.json"), list.to_string()).unwrap();

    let mut commands = commands(env, leeward, &change, &built, &live);
    for _ in 0..runs {
        commands.iter_mut().for_each(TimedPreview::run);
    }

    // Run the two main commands once more, untimed, to check their output and count their requests.
    let (preview, kubectl_diff) = (&commands[0], &commands[1]);
    let report: Value =
        serde_json::from_slice(&(preview.command)().output().unwrap().stdout).unwrap();
    assert_eq!(
        report["summary"]["change"], clusters,
        "{}",
        report["summary"]
    );

    // With `-v=6`, kubectl logs each response.
    let kubectl_output = env.run((kubectl_diff.command)().arg("-v=6"));
    assert!(
        kubectl_output.stdout.matches("+    ").count() >= clusters,
        "{}",
        kubectl_output.stdout
    );

    let requests = report["requests"].clone();
    let kubectl_requests = kubectl_output.stderr.matches("\"Response\"").count();

    println!(
        "{clusters} clusters, {} objects, {runs} runs in turns",
        clusters * 3
    );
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

    println!("  requests: leeward {requests}, kubectl {kubectl_requests}");
}

impl TimedPreview {
    /// Times one run and checks its exit code.
    fn run(&mut self) {
        let started = Instant::now();
        let mut command = (self.command)();
        let output = command.stdin(Stdio::null()).output().unwrap();
        self.runs.push(started.elapsed());
        let stderr = String::from_utf8_lossy(&output.stderr);
        assert_eq!(
            output.status.code(),
            Some(self.code),
            "{}: {stderr}",
            self.name
        );
    }

    /// Returns the minimum and the median in milliseconds.
    fn min_and_median(&self) -> (f64, f64) {
        let mut runs = self.runs.clone();
        runs.sort();
        (
            runs[0].as_secs_f64() * 1000.0,
            runs[runs.len() / 2].as_secs_f64() * 1000.0,
        )
    }
}

/// Returns the commands to time: `preview`, `kubectl diff`, and two variants of `preview`.
fn commands(
    env: &PreviewEnv,
    leeward: &Path,
    change: &ChangeRepo,
    built: &Path,
    live: &Path,
) -> Vec<TimedPreview> {
    let kubeconfig = env.kubernetes.kubeconfig().to_owned();
    let folder = change.folder().to_owned();
    let preview = {
        let program = leeward.to_owned();
        let folder = folder.clone();
        let kubeconfig = kubeconfig.clone();
        move |extra_args: &[&str]| {
            let mut command = Command::new(&program);
            command
                .current_dir(&folder)
                .env_clear()
                .env("KUBECONFIG", &kubeconfig);
            command
                .args([
                    "preview",
                    "--base",
                    "main",
                    "--controller",
                    "flux",
                    "--format",
                    "json",
                ])
                .args(extra_args);

            command
        }
    };

    let kubectl = crate::testbed::program::path("kubectl").unwrap();
    let built = built.to_owned();
    let live = live.display().to_string();
    let path = crate::testbed::process::search_path();
    let diff = move || {
        let mut command = Command::new(&kubectl);
        command
            .env_clear()
            .env("PATH", &path)
            .env("KUBECONFIG", &kubeconfig)
            .env("HOME", &folder);
        command
            .args([
                "diff",
                "--server-side",
                "--force-conflicts",
                "--field-manager=kustomize-controller",
                "-f",
            ])
            .arg(&built);

        command
    };

    let plain = preview.clone();
    let dry = preview.clone();
    let files = preview;
    let timed = |name, command| TimedPreview {
        name,
        command,
        runs: Vec::new(),
        // `kubectl diff` has the same exit code for a difference.
        code: FOUND,
    };

    vec![
        timed("leeward preview", Box::new(move || plain(&[]))),
        timed("kubectl diff --server-side", Box::new(diff)),
        timed(
            "leeward preview --dry-run server",
            Box::new(move || dry(&["--dry-run", "server"])),
        ),
        timed(
            "leeward preview --live (building)",
            Box::new(move || files(&["--live", &live])),
        ),
    ]
}

/// Returns the objects of one cluster. `side` is `old` or `new`.
fn cluster_objects(namespace: &str, index: usize, side: &str) -> Vec<Value> {
    let mut cluster = pxc_objects::sample_cluster(namespace);
    cluster["metadata"]["name"] = format!("db-{index}").into();
    cluster["spec"]["backup"]["storages"]["minio"] =
        pxc_objects::storage(&format!("http://minio-{side}"));
    let map = |name: &str| {
        let metadata = json!({"name": format!("{name}-{index}"), "namespace": namespace});
        json!({
            "apiVersion": "v1",
            "kind": "ConfigMap",
            "metadata": metadata,
            "data": {"my.cnf": "[mysqld]\n"},
        })
    };
    vec![cluster, map("config"), map("proxy")]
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
