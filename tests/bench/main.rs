//! Benchmarks the leeward binary on large generated repositories, with `kubectl kustomize` as the
//! baseline.
//!
//! Run `cargo bench --profile optimized --bench main_job`. Add `-- NAME` for a single part:
//!
//! - `one`: `plan` for one cluster, in a repository with 1,000 kustomizations and 20,000 files.
//! - `plans` and `incidents`: many clusters at once, see [`fleet`].
//! - `check`: `check` from Git alone, see [`check`].
//! - `helm`: many clusters that Helm installs, see [`helm`].
//! - `helm-root`: many Helm releases in one kustomization, see [`helm_root`].
//! - `cleanup`: the cleanup of chained incidents, see [`cleanup`].
//! - `merged`: one merged incident with many clusters, see [`merged_incident`].
//! - `advance`: `advance` with many clusters, see [`advance`].
//! - `outage`: `advance` while storage servers hang, see [`outage`].
//!
//! `LEEWARD_BENCH=PROGRAM cargo test --bench main_job -- NAME` measures another build of leeward.
//! With `LEEWARD_BENCH_INPUTS=FOLDER`, the run only saves repositories, see [`inputs`].
//! `LEEWARD_BENCH_CLUSTERS=N` limits the size of `advance` and `helm-root`, for a quick check.

mod advance;
mod check;
mod cleanup;
mod fleet;
#[path = "../support/git.rs"]
#[allow(
    dead_code,
    clippy::allow_attributes,
    reason = "the benchmark may use only a part of this module"
)]
mod git;
#[path = "../support/git_http.rs"]
#[expect(dead_code, reason = "the benchmark uses only a part of this module")]
mod git_http;
mod helm;
mod helm_root;
#[path = "../support/http.rs"]
#[expect(dead_code, reason = "the benchmark uses only a part of this module")]
mod http;
mod inputs;
#[path = "../support/listener.rs"]
mod listener;
mod live_site;
mod merged_incident;
mod outage;
#[path = "../support/programs.rs"]
mod programs;

use std::fmt::Write as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use tempfile::TempDir;
use wait4::Wait4 as _;

/// How often each command runs.
const RUNS: usize = 9;
/// How many kustomizations the repository has.
const ROOTS: usize = 1000;
/// How many manifests each of them lists.
const MANIFESTS: usize = 19;

/// The resources that a run used.
#[derive(Clone, Copy)]
struct Measurement {
    wall: Duration,
    cpu: Duration,
    /// Peak memory in KiB.
    memory: f64,
}

impl Measurement {
    /// Returns the median of each field.
    fn median(runs: &[Self]) -> Self {
        fn median<T: PartialOrd + Copy>(
            runs: &[Measurement],
            field: impl Fn(&Measurement) -> T,
        ) -> T {
            let mut all: Vec<T> = runs.iter().map(field).collect();
            all.sort_by(|a, b| a.partial_cmp(b).unwrap());
            all[all.len() / 2]
        }

        Self {
            wall: median(runs, |run| run.wall),
            cpu: median(runs, |run| run.cpu),
            memory: median(runs, |run| run.memory),
        }
    }
}

fn main() {
    let program = path_from_env("LEEWARD_BENCH").unwrap_or(env!("CARGO_BIN_EXE_leeward").into());
    let program = program.to_str().unwrap();
    if let Some(folder) = path_from_env("LEEWARD_BENCH_INPUTS") {
        inputs::save_all(program, &folder);
        return;
    }

    let selected: Vec<String> = std::env::args()
        .skip(1)
        .filter(|arg| !arg.starts_with('-'))
        .collect();
    for (part, run) in [
        ("one", bench_one_cluster as fn(&str)),
        ("plans", fleet::bench_plan_all),
        ("check", check::bench_check),
        ("helm", helm::bench_plan_all),
        ("helm-root", helm_root::bench_growth),
        ("cleanup", cleanup::bench_chained_incidents),
        ("incidents", fleet::bench_status),
        ("merged", merged_incident::bench_commands),
        ("advance", advance::bench_advance),
        ("outage", outage::bench_hanging_servers),
    ] {
        if selected.is_empty() || selected.iter().any(|arg| arg == part) {
            run(program);
        }
    }
}

#[expect(
    clippy::disallowed_methods,
    reason = "the benchmark is configured through the environment"
)]
fn path_from_env(name: &str) -> Option<PathBuf> {
    std::env::var_os(name).map(|path| std::path::absolute(path).unwrap())
}

/// Returns `count`, or `LEEWARD_BENCH_CLUSTERS` if that is smaller.
#[expect(
    clippy::disallowed_methods,
    reason = "the benchmark is configured through the environment"
)]
fn limit_clusters(count: usize) -> usize {
    let limit = std::env::var("LEEWARD_BENCH_CLUSTERS");
    limit.map_or(count, |limit| count.min(limit.parse().unwrap()))
}

fn bench_one_cluster(program: &str) {
    let (_temp_dir, repo) = generate_repo();
    // A root is a deployed folder. If `--cluster` does not name it, leeward has to search for it.
    let root = "apps/team0/app0";
    let target = ["--storage", "minio-a", "--to", "minio-b"];
    let with_root = [
        &["plan", "--cluster", "apps/team0/app0:ns0/cluster1"],
        &target[..],
    ]
    .concat();
    let without_root = [&["plan", "--cluster", "ns0/cluster1"], &target[..]].concat();
    let build = vec!["build", root, "--base", "HEAD", "--load-restrictor", "none"];

    let baseline = measure(
        &repo,
        "kubectl",
        &[
            "kustomize",
            root,
            "--load-restrictor",
            "LoadRestrictionsNone",
        ],
        RUNS,
    );

    // Each root also has a kustomization and a Flux object.
    println!(
        "{} files, {ROOTS} kustomizations; median of {RUNS} runs",
        ROOTS * (MANIFESTS + 2)
    );
    print_row("kubectl kustomize, one build", baseline, baseline);
    for (name, args) in [
        ("plan, root named", with_root),
        ("plan, root to be found", without_root),
        ("build", build),
    ] {
        print_row(
            &format!("leeward {name}"),
            measure(&repo, program, &args, RUNS),
            baseline,
        );
    }
}

/// Prints a measurement, and each value as a multiple of `baseline`.
fn print_row(name: &str, measurement: Measurement, baseline: Measurement) {
    let time = |value: Duration, baseline: Duration| {
        format!(
            "{:>6} ms {:>6.2}x",
            value.as_millis(),
            value.as_secs_f64() / baseline.as_secs_f64().max(1e-9)
        )
    };
    let wall = time(measurement.wall, baseline.wall);
    let cpu = time(measurement.cpu, baseline.cpu);
    let memory_mib = measurement.memory / 1024.0;
    let memory_ratio = measurement.memory / baseline.memory;

    println!(
        "{name:<34} wall {wall}   cpu {cpu}   peak {memory_mib:>4.0} MiB {memory_ratio:>5.2}x"
    );
}

/// Runs a command once to warm the caches, and returns the medians of `runs` further runs.
fn measure(repo: &Path, program: &str, args: &[&str], runs: usize) -> Measurement {
    let runs: Vec<Measurement> = (0..=runs)
        .map(|_| measure_once(repo, program, args))
        .skip(1)
        .collect();
    Measurement::median(&runs)
}

fn measure_once(repo: &Path, program: &str, args: &[&str]) -> Measurement {
    let started = Instant::now();
    let mut command = Command::new(program);
    command
        .args(args)
        .current_dir(repo)
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .stdin(Stdio::null());

    let child = command
        .spawn()
        .unwrap_or_else(|error| panic!("{program}: {error}"));
    let used = child.wait4().unwrap();
    assert!(used.status.success(), "{program} {args:?}: {}", used.status);

    let wall = started.elapsed();
    let usage = used.rusage;
    let memory = f64::from(u32::try_from(usage.maxrss / 1024).unwrap());
    Measurement {
        wall,
        cpu: usage.utime + usage.stime,
        memory,
    }
}

fn generate_repo() -> (TempDir, PathBuf) {
    let temp_dir = TempDir::new().unwrap();
    let repo = temp_dir.path().join("repo");
    let examples = Path::new(env!("CARGO_MANIFEST_DIR")).join("overlays/gitops");
    for file in [
        "base/pxc/cluster.yaml",
        "base/pxc/kustomization.yaml",
        "leeward.yaml",
    ] {
        write(
            &repo.join(file),
            &std::fs::read_to_string(examples.join(file)).unwrap(),
        );
    }

    for number in 0..ROOTS {
        write_root(&repo, number);
    }

    commit_all(&repo);
    (temp_dir, repo)
}

/// Initializes the repository, commits all files, and packs the objects as in a fresh clone.
fn commit_all(repo: &Path) {
    git::run(repo, &["init", "-q", "-b", "main"]);
    git::run(repo, &["config", "gc.auto", "0"]);
    git::run(repo, &["add", "-A"]);
    git::run(repo, &["commit", "-q", "-m", "bench"]);
    git::run(repo, &["repack", "-q", "-a", "-d"]);
}

/// Writes one root with its manifests and the Flux object that deploys it; every hundredth has a
/// cluster.
fn write_root(repo: &Path, number: usize) {
    let path = format!("apps/team{}/app{number}", number % 50);
    let mut resources = String::new();
    for manifest in 0..MANIFESTS {
        let mut data = String::new();
        for key in 0..20 {
            writeln!(data, "  key{key}: \"value {number} {manifest} {key}\"").unwrap();
        }

        let text = format!(
            "apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: app{number}-{manifest}\ndata:\n{data}"
        );
        write(&repo.join(format!("{path}/cm{manifest}.yaml")), &text);
        writeln!(resources, "- cm{manifest}.yaml").unwrap();
    }

    if number.is_multiple_of(100) {
        resources += "- ../../../base/pxc\n";
    }

    let text = format!(
        "apiVersion: kustomize.config.k8s.io/v1beta1\nkind: Kustomization\nnamespace: ns{number}\nresources:\n{resources}"
    );
    write(&repo.join(format!("{path}/kustomization.yaml")), &text);
    write_flux_kustomization(repo, &format!("app{number}"), &path);
}

/// Writes the Flux object that deploys a folder.
fn write_flux_kustomization(repo: &Path, name: &str, path: &str) {
    let flux = format!(
        "apiVersion: kustomize.toolkit.fluxcd.io/v1\nkind: Kustomization\nmetadata:\n  name: {name}\n  namespace: flux-system\n\
         spec:\n  interval: 10m\n  path: ./{path}\n  prune: true\n  sourceRef:\n    kind: GitRepository\n    name: gitops\n"
    );
    write(&repo.join(format!("flux/{name}.yaml")), &flux);
}

fn edit(path: &Path, change: impl Fn(&str) -> String) {
    write(path, &change(&std::fs::read_to_string(path).unwrap()));
}

fn write(path: &Path, text: &str) {
    std::fs::create_dir_all(path.parent().unwrap()).unwrap();
    std::fs::write(path, text).unwrap();
}
