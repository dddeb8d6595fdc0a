//! Benchmarks the built-in builder against `kustomize build` 5.6.0 and `kubectl kustomize`.
//!
//! Run `cargo bench --bench build`. Add `-- NAME` for a single part:
//!
//! - `small`: one small root, including the start of the process.
//! - `corpus`: 400 roots of public repositories.
//! - `growth`: one root with 10 to 10,000 objects.
//!
//! A root is a folder with a kustomization. A missing program or corpus is reported and left out.

#![expect(clippy::print_stdout, reason = "a benchmark prints its results")]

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

use leeward::kustomize::{Cache, Memory, Options, Restrictor, build};
use wait4::Wait4 as _;

use crate::kustomize_input::{CorpusRoot, DiskTree};

const CORPUS_SAMPLE: usize = 400;

/// Builds and prints one root. The benchmark starts itself with `child` to measure this as a whole
/// process.
fn run_as_child(folder: &str, root: &str, restrictor: Restrictor) {
    let options = Options {
        restrictor,
        ..Options::default()
    };
    let built = build(&DiskTree(folder.into()), root, &options, &Cache::new()).expect("it builds");
    print!("{}", built.text);
}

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
    subcommand: &'static str,
}

impl BuildProgram {
    fn command(&self, folder: &Path, root: &str, restrictor: Restrictor) -> Command {
        let mut command = Command::new(&self.program);
        if self.subcommand == "child" {
            let mode = if restrictor == Restrictor::None {
                "none"
            } else {
                "root"
            };
            command.args(["child", &folder.display().to_string(), root, mode]);
        } else {
            command.arg(self.subcommand).arg(folder.join(root));
            if restrictor == Restrictor::None {
                command.args(["--load-restrictor", "LoadRestrictionsNone"]);
            }
        }

        command
    }

    /// Builds a root once. Returns `None` if the build fails.
    fn measure(
        &self,
        folder: &Path,
        root: &str,
        restrictor: Restrictor,
    ) -> Option<BuildMeasurement> {
        let started = Instant::now();
        let mut command = self.command(folder, root, restrictor);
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

/// Returns the available builders. The first is the built-in one, which is the baseline.
fn find_builders() -> Vec<BuildProgram> {
    let this_program = std::env::current_exe().expect("this program has a path");
    let mut all = vec![BuildProgram {
        name: "built-in",
        program: this_program,
        subcommand: "child",
    }];

    let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/real/tools/build.sh");
    match Command::new(script).arg("kustomize").output() {
        Ok(output) if output.status.success() => {
            let program = PathBuf::from(String::from_utf8_lossy(&output.stdout).trim());
            all.push(BuildProgram {
                name: "kustomize build 5.6.0",
                program,
                subcommand: "build",
            });
        }
        _ => println!("left out: kustomize 5.6.0, which does not build here"),
    }

    let kubectl = BuildProgram {
        name: "kubectl kustomize",
        program: "kubectl".into(),
        subcommand: "kustomize",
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
    let arguments: Vec<String> = std::env::args().collect();
    if let [_, arg, folder, root, restrictor] = arguments.as_slice()
        && arg == "child"
    {
        let restrictor = if restrictor == "none" {
            Restrictor::None
        } else {
            Restrictor::RootOnly
        };
        return run_as_child(folder, root, restrictor);
    }

    let builders = find_builders();
    let selected: Vec<&String> = arguments[1..]
        .iter()
        .filter(|arg| !arg.starts_with('-'))
        .collect();
    let is_wanted = |part: &str| selected.is_empty() || selected.iter().any(|arg| *arg == part);
    if is_wanted("small") {
        bench_small_root(&builders);
    }
    if is_wanted("corpus") {
        bench_corpus(&builders);
    }

    if is_wanted("growth") {
        bench_growth(&builders);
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

/// Measures a small root. The builders take turns, so that a change in load affects them equally.
fn bench_small_root(builders: &[BuildProgram]) {
    let folder =
        Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/fixtures/kustomize/merge-lists/input");
    let mut runs: Vec<Vec<BuildMeasurement>> = vec![Vec::new(); builders.len()];
    for _ in 0..25 {
        for (builder, runs) in builders.iter().zip(&mut runs) {
            runs.extend(builder.measure(&folder, "", Restrictor::RootOnly));
        }
    }

    println!("one small root, whole process, median of 25:");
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

/// Measures corpus roots, first all in this process and then with one process per root.
fn bench_corpus(builders: &[BuildProgram]) {
    let folder = data::corpus_root().join("real");
    if !folder.is_dir() {
        println!(
            "left out: the corpus, which is not at `{}`",
            folder.display()
        );
        return;
    }

    let files = DiskTree(folder.clone());
    let mut roots = Vec::new();
    for entry in CorpusRoot::read_all(&folder) {
        let root = entry.path();
        let restrictor = entry.restrictor();
        let options = Options {
            restrictor,
            ..Options::default()
        };
        if build(&files, &root, &options, &Cache::new()).is_ok() {
            roots.push((root, restrictor));
        }
    }

    // Take evenly spaced roots, so that the sample is spread over all repositories.
    let step = (roots.len() / CORPUS_SAMPLE).max(1);
    let roots: Vec<_> = roots
        .into_iter()
        .step_by(step)
        .take(CORPUS_SAMPLE)
        .collect();

    let started = Instant::now();
    let before = cpu_time();
    let cache = Cache::new();
    for (root, restrictor) in &roots {
        let options = Options {
            restrictor: *restrictor,
            ..Options::default()
        };
        drop(build(&files, root, &options, &cache));
    }

    let baseline = BuildMeasurement {
        wall: started.elapsed(),
        cpu: cpu_time().saturating_sub(before),
        memory: peak_memory_kib(),
    };
    println!("{} roots of the corpus:", roots.len());
    print_row("built-in, one process", baseline, baseline);

    for builder in builders {
        let runs: Vec<BuildMeasurement> = roots
            .iter()
            .filter_map(|(root, restrictor)| builder.measure(&folder, root, *restrictor))
            .collect();
        let memory = runs.iter().map(|run| run.memory).max().unwrap_or(0);
        let wall = runs.iter().map(|run| run.wall).sum();
        let cpu = runs.iter().map(|run| run.cpu).sum();
        print_row(
            builder.name,
            BuildMeasurement { wall, cpu, memory },
            baseline,
        );

        if runs.len() < roots.len() {
            println!("    {} of them fail", roots.len() - runs.len());
        }
    }
}

/// Returns the CPU time that the main thread has used.
fn cpu_time() -> Duration {
    let text = std::fs::read_to_string("/proc/self/schedstat").unwrap_or_default();
    Duration::from_nanos(
        text.split(' ')
            .next()
            .and_then(|nanoseconds| nanoseconds.parse().ok())
            .unwrap_or(0),
    )
}

fn peak_memory_kib() -> u64 {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let line = status.lines().find(|line| line.starts_with("VmHWM"));
    line.and_then(|line| line.split_whitespace().nth(1)?.parse().ok())
        .unwrap_or(0)
}

/// Measures how the build time grows with the number of objects. Separate processes run only up to
/// 1,000 objects.
fn bench_growth(builders: &[BuildProgram]) {
    println!("one root with a growing number of objects:");
    for count in [10, 100, 1000, 10_000] {
        let files = generate_root(count);
        let before = cpu_time();
        let built = build(
            &Memory(files.clone()),
            "",
            &Options::default(),
            &Cache::new(),
        )
        .expect("it builds");

        let cpu = cpu_time().saturating_sub(before);
        let micros_per_object =
            cpu.as_secs_f64() * 1e6 / f64::from(u32::try_from(built.objects.len()).unwrap_or(1));
        println!(
            "  {:>6} objects, built-in in process, cpu {cpu:>10.1?}, {micros_per_object:.0} us an object",
            built.objects.len()
        );
        if count > 1000 {
            continue;
        }

        let folder = tempfile::tempdir().expect("a temporary folder");
        for (path, bytes) in files {
            std::fs::write(folder.path().join(path), bytes).expect("a file can be written");
        }

        let measurements: Vec<Option<BuildMeasurement>> = builders
            .iter()
            .map(|builder| builder.measure(folder.path(), "", Restrictor::RootOnly))
            .collect();
        for (builder, measurement) in builders.iter().zip(&measurements) {
            match (measurement, measurements[0]) {
                (Some(measurement), Some(baseline)) => {
                    print_row(builder.name, *measurement, baseline);
                }
                _ => println!("  {} fails", builder.name),
            }
        }
    }
}

/// Returns a root with `count` objects, to which it applies a namespace, a prefix, labels, an image
/// tag and a patch.
fn generate_root(count: usize) -> std::collections::BTreeMap<String, Vec<u8>> {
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
    [
        ("kustomization.yaml", kustomization),
        ("objects.yaml", objects),
    ]
    .map(|(path, text)| (path.to_owned(), text.into_bytes()))
    .into()
}
