//! Benchmarks `leeward build` against `kustomize build` 5.6.0 and `kubectl kustomize`.
//!
//! Run `cargo bench --profile optimized --bench build`. Add `-- NAME` for a single part:
//!
//! - `small`: one small root.
//! - `sample`: the operator's sample cluster.
//! - `corpus`: 400 roots of public repositories.
//! - `growth`: one root with 100 to 10,000 objects.
//!
//! A root is a folder with a kustomization. Each build is a process of its own. A missing program
//! or data set is reported and left out.
//!
//! `LEEWARD_BENCH=PROGRAM cargo test --bench build -- NAME` measures another build of leeward.

#[path = "../support/data.rs"]
#[expect(dead_code, reason = "the benchmark uses only a part of this module")]
mod data;
#[path = "../support/kustomize_input.rs"]
#[expect(dead_code, reason = "the benchmark uses only a part of this module")]
mod kustomize_input;

use std::fmt::Write as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use leeward_kustomize::Restrictor;
use tempfile::TempDir;
use wait4::Wait4 as _;

use crate::kustomize_input::CorpusRoot;

const CORPUS_SAMPLE: usize = 400;
/// The operator's sample cluster, in the data folder.
const SAMPLE_CLUSTER: &str = "pxc-operator/1.19.0/deploy/cr.yaml";

/// The resources that one run used. Measurements sort by wall time.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct BuildMeasurement {
    wall: Duration,
    cpu: Duration,
    /// Peak memory in KiB.
    memory: u64,
}

/// A program that builds one root per process.
#[derive(Debug, Clone)]
struct BuildProgram {
    name: &'static str,
    program: PathBuf,
    args: &'static [&'static str],
    /// The value of `--load-restrictor` that allows files outside the root.
    unrestricted: &'static str,
}

impl BuildProgram {
    /// Builds a root once. Returns `None` if the build fails.
    fn measure(&self, root: &Path, restrictor: Restrictor) -> Option<BuildMeasurement> {
        let mut command = Command::new(&self.program);
        command.args(self.args).arg(root);
        if restrictor == Restrictor::None {
            command.args(["--load-restrictor", self.unrestricted]);
        }

        let started = Instant::now();
        let child = command
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .stdin(Stdio::null())
            .spawn()
            .ok()?;

        let used = child.wait4().ok()?;
        let cpu = used.rusage.utime + used.rusage.stime;
        used.status.success().then(|| BuildMeasurement {
            wall: started.elapsed(),
            cpu,
            memory: used.rusage.maxrss / 1024,
        })
    }
}

#[expect(
    clippy::disallowed_methods,
    reason = "the benchmark is configured through the environment"
)]
fn find_leeward() -> PathBuf {
    std::env::var_os("LEEWARD_BENCH").map_or(env!("CARGO_BIN_EXE_leeward").into(), PathBuf::from)
}

/// Returns the available builders. The first is leeward, which is the baseline.
fn find_builders() -> Vec<BuildProgram> {
    let mut all = vec![BuildProgram {
        name: "leeward build",
        program: find_leeward(),
        args: &["build", "--builder", "builtin"],
        unrestricted: "none",
    }];

    let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/real/tools/build.sh");
    match Command::new(script).arg("kustomize").output() {
        Ok(output) if output.status.success() => {
            let program = PathBuf::from(String::from_utf8_lossy(&output.stdout).trim());
            all.push(BuildProgram {
                name: "kustomize build 5.6.0",
                program,
                args: &["build"],
                unrestricted: "LoadRestrictionsNone",
            });
        }
        _ => println!("left out: kustomize 5.6.0, which does not build here"),
    }

    let kubectl = BuildProgram {
        name: "kubectl kustomize",
        program: "kubectl".into(),
        args: &["kustomize"],
        unrestricted: "LoadRestrictionsNone",
    };
    if Command::new("kubectl")
        .arg("help")
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .status()
        .is_ok()
    {
        all.push(kubectl);
    } else {
        println!("left out: kubectl, which is not in `PATH`");
    }

    all
}

fn main() {
    let builders = find_builders();
    let selected: Vec<String> = std::env::args()
        .skip(1)
        .filter(|arg| !arg.starts_with('-'))
        .collect();

    for (part, run) in [
        ("small", bench_small_root as fn(&[BuildProgram])),
        ("sample", bench_sample_cluster),
        ("corpus", bench_corpus),
        ("growth", bench_growth),
    ] {
        if selected.is_empty() || selected.iter().any(|arg| arg == part) {
            run(&builders);
        }
    }
}

/// Prints a measurement, and its times as multiples of `baseline`.
fn print_row(name: &str, measurement: BuildMeasurement, baseline: BuildMeasurement) {
    let milliseconds = |time: Duration| time.as_secs_f64() * 1000.0;
    let ratio =
        |time: Duration, baseline: Duration| time.as_secs_f64() / baseline.as_secs_f64().max(1e-9);
    println!(
        "  {name:<24} wall {:>9.1} ms {:>6.1}x   cpu {:>9.1} ms {:>6.1}x   peak {:>7} KiB",
        milliseconds(measurement.wall),
        ratio(measurement.wall, baseline.wall),
        milliseconds(measurement.cpu),
        ratio(measurement.cpu, baseline.cpu),
        measurement.memory
    );
}

fn bench_small_root(builders: &[BuildProgram]) {
    let root =
        Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/fixtures/kustomize/merge-lists/input");
    compare("one small root", builders, &root, 25);
}

fn bench_sample_cluster(builders: &[BuildProgram]) {
    let path = data::root().join(SAMPLE_CLUSTER);
    let Ok(manifest) = std::fs::read_to_string(&path) else {
        println!(
            "left out: the sample cluster, which is not at `{}`",
            path.display()
        );
        return;
    };

    let root = write_root("resources: [objects.yaml]\nnamespace: pxc\n", &manifest);
    compare("the operator's sample cluster", builders, root.path(), 25);
}

/// Prints the median of `count` builds. The builders take turns, so that a change in load affects
/// them equally.
fn compare(title: &str, builders: &[BuildProgram], root: &Path, count: usize) {
    let mut runs: Vec<Vec<BuildMeasurement>> = vec![Vec::new(); builders.len()];
    for _ in 0..count {
        for (builder, runs) in builders.iter().zip(&mut runs) {
            runs.extend(builder.measure(root, Restrictor::RootOnly));
        }
    }

    println!("{title}, median of {count}:");
    let medians: Vec<Option<BuildMeasurement>> = runs.iter_mut().map(|runs| median(runs)).collect();
    for (builder, measurement) in builders.iter().zip(&medians) {
        match (measurement, medians[0]) {
            (Some(measurement), Some(baseline)) => print_row(builder.name, *measurement, baseline),
            _ => println!("  {} fails", builder.name),
        }
    }
}

fn median(runs: &mut [BuildMeasurement]) -> Option<BuildMeasurement> {
    runs.sort();
    runs.get(runs.len() / 2).copied()
}

/// Measures the total for a sample of the corpus. A root counts only if all builders can build it.
fn bench_corpus(builders: &[BuildProgram]) {
    let folder = data::corpus_root().join("real");
    if !folder.is_dir() {
        println!(
            "left out: the corpus, which is not at `{}`",
            folder.display()
        );
        return;
    }

    // Take evenly spaced roots, so that the sample is spread over all repositories.
    let roots = CorpusRoot::read_all(&folder);
    let step = (roots.len() / CORPUS_SAMPLE).max(1);
    let by_root: Vec<Vec<BuildMeasurement>> = roots
        .iter()
        .step_by(step)
        .take(CORPUS_SAMPLE)
        .filter_map(|root| {
            let path = folder.join(root.path());
            builders
                .iter()
                .map(|builder| builder.measure(&path, root.restrictor()))
                .collect()
        })
        .collect();

    let total = |builder: usize| {
        let runs = || by_root.iter().map(|runs| runs[builder]);
        BuildMeasurement {
            wall: runs().map(|run| run.wall).sum(),
            cpu: runs().map(|run| run.cpu).sum(),
            memory: runs().map(|run| run.memory).max().unwrap_or(0),
        }
    };
    println!("{} roots of the corpus, in total:", by_root.len());
    for (index, builder) in builders.iter().enumerate() {
        print_row(builder.name, total(index), total(0));
    }
}

/// Measures how the build time grows with the number of objects. Only leeward builds the largest
/// root, because the others take too long.
fn bench_growth(builders: &[BuildProgram]) {
    for (count, builders) in [(100, builders), (1000, builders), (10_000, &builders[..1])] {
        let root = generate_root(count);
        compare(
            &format!("one root of {count} objects"),
            builders,
            root.path(),
            3,
        );
    }
}

/// Returns a root with `count` objects, to which it applies a namespace, a prefix, labels, an image
/// tag and a patch.
fn generate_root(count: usize) -> TempDir {
    let mut objects = String::new();
    let mut generators = String::new();
    // Of every five objects, two are Deployments, two are Services and one is a generated
    // ConfigMap.
    for index in 0..count / 5 * 2 {
        objects.extend([
            format!("apiVersion: apps/v1\nkind: Deployment\nmetadata: {{name: app{index}}}\nspec:\n  template:\n    spec:\n"),
            format!("      containers:\n      - {{name: c, image: nginx, envFrom: [{{configMapRef: {{name: map{index}}}}}]}}\n---\n"),
            format!("apiVersion: v1\nkind: Service\nmetadata: {{name: svc{index}}}\nspec: {{selector: {{app: a}}}}\n---\n"),
        ]);
    }

    for index in 0..count / 5 {
        writeln!(
            generators,
            "- {{name: map{index}, literals: [key=value{index}]}}"
        )
        .expect("writing to a String succeeds");
    }

    let kustomization = format!(
        "resources: [objects.yaml]\nnamespace: ns\nnamePrefix: p-\ncommonLabels: {{team: a}}\n\
         images: [{{name: nginx, newTag: \"2\"}}]\npatches:\n- target: {{kind: Service}}\n  \
         patch: '[{{\"op\": \"add\", \"path\": \"/spec/type\", \"value\": \"ClusterIP\"}}]'\nconfigMapGenerator:\n{generators}"
    );
    write_root(&kustomization, &objects)
}

fn write_root(kustomization: &str, objects: &str) -> TempDir {
    let root = TempDir::new().expect("a temporary folder");
    for (name, text) in [
        ("kustomization.yaml", kustomization),
        ("objects.yaml", objects),
    ] {
        std::fs::write(root.path().join(name), text).expect("a file can be written");
    }
    root
}
