//! Whole processes against a peer in the same run: `plan` in a repository of 1,000 kustomizations and 20,000 files, next to
//! one `kubectl kustomize` (or `kustomize build`) of the same root; and whole [fleets](fleet). `cargo bench --bench main_job`,
//! with `-- one`, `plans` or `incidents` for one of them.

#![expect(
    clippy::print_stdout,
    clippy::unwrap_used,
    clippy::panic,
    reason = "a benchmark prints, and fails as tests do"
)]

mod fleet;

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

/// What runs of one command took, at the median.
#[derive(Clone, Copy)]
struct Figure {
    /// Wall time.
    wall: Duration,
    /// Processor time: what a busy machine hardly changes.
    busy: Duration,
    /// Peak memory in KiB.
    memory: f64,
}

impl Figure {
    /// Returns the medians of some figures.
    fn of(runs: &[Self]) -> Self {
        fn median<T: PartialOrd + Copy>(runs: &[Figure], of: impl Fn(&Figure) -> T) -> T {
            let mut all: Vec<T> = runs.iter().map(of).collect();
            all.sort_by(|a, b| a.partial_cmp(b).unwrap());
            all[all.len() / 2]
        }
        Self {
            wall: median(runs, |run| run.wall),
            busy: median(runs, |run| run.busy),
            memory: median(runs, |run| run.memory),
        }
    }
}

fn main() {
    let program = env!("CARGO_BIN_EXE_leeward");
    let named: Vec<String> = std::env::args().skip(1).filter(|word| !word.starts_with('-')).collect();
    for (part, run) in [("one", one as fn(&str)), ("plans", fleet::plans), ("incidents", fleet::incidents)] {
        if named.is_empty() || named.iter().any(|word| word == part) {
            run(program);
        }
    }
}

/// Prints what planning for one cluster takes.
fn one(program: &str) {
    let (_keep, repo) = repository();
    let root = "apps/team0/app0";
    let target = ["--storage", "minio-a", "--to", "minio-b"];
    let named = [&["plan", "--cluster", "apps/team0/app0:ns0/cluster1"], &target[..]].concat();
    let found = [&["plan", "--cluster", "ns0/cluster1"], &target[..]].concat();
    let build = vec!["build", root, "--base", "HEAD", "--load-restrictor", "none"];
    let peer = measure(&repo, "kubectl", &["kustomize", root, "--load-restrictor", "LoadRestrictionsNone"], RUNS);
    println!("{} files, {ROOTS} kustomizations; median of {RUNS} runs", ROOTS * (MANIFESTS + 2));
    row("kubectl kustomize, one build", peer, peer);
    for (name, args) in [("plan, root named", named), ("plan, root to be found", found), ("build", build)] {
        row(&format!("leeward {name}"), measure(&repo, program, &args, RUNS), peer);
    }
}

/// Prints a row: wall and processor time, memory, and all as ratios to the peer.
fn row(name: &str, figure: Figure, peer: Figure) {
    let time = |own: Duration, peer: Duration| {
        format!("{:>6} ms {:>6.2}x", own.as_millis(), own.as_secs_f64() / peer.as_secs_f64().max(1e-9))
    };
    let wall = time(figure.wall, peer.wall);
    let busy = time(figure.busy, peer.busy);
    let memory = (figure.memory / 1024.0, figure.memory / peer.memory);
    println!("{name:<34} wall {wall}   cpu {busy}   peak {:>4.0} MiB {:>5.2}x", memory.0, memory.1);
}

/// Runs a command so many times, and once before, and returns the medians.
fn measure(repo: &Path, program: &str, args: &[&str], runs: usize) -> Figure {
    let runs: Vec<Figure> = (0..=runs).map(|_| once(repo, program, args)).skip(1).collect();
    Figure::of(&runs)
}

/// Runs a command once.
fn once(repo: &Path, program: &str, args: &[&str]) -> Figure {
    let started = Instant::now();
    let mut command = Command::new(program);
    command.args(args).current_dir(repo).stdout(Stdio::null()).stderr(Stdio::null()).stdin(Stdio::null());
    let child = command.spawn().unwrap_or_else(|error| panic!("{program}: {error}"));
    let used = child.wait4().unwrap();
    assert!(used.status.success(), "{program} {args:?}");
    let wall = started.elapsed();
    let usage = used.rusage;
    let memory = f64::from(u32::try_from(usage.maxrss / 1024).unwrap());
    Figure { wall, busy: usage.utime + usage.stime, memory }
}

/// Returns a generated repository.
fn repository() -> (TempDir, PathBuf) {
    let keep = TempDir::new().unwrap();
    let repo = keep.path().join("repo");
    let examples = Path::new(env!("CARGO_MANIFEST_DIR")).join("overlays/gitops");
    for file in ["base/pxc/cluster.yaml", "base/pxc/kustomization.yaml", "leeward.yaml"] {
        write(&repo.join(file), &std::fs::read_to_string(examples.join(file)).unwrap());
    }
    for number in 0..ROOTS {
        root(&repo, number);
    }
    commit(&repo);
    (keep, repo)
}

/// Commits everything, packed as a clone would be.
fn commit(repo: &Path) {
    git(repo, &["init", "-q", "-b", "main"]);
    git(repo, &["add", "-A"]);
    git(repo, &["commit", "-q", "-m", "bench"]);
    git(repo, &["repack", "-q", "-a", "-d"]);
}

/// Runs git.
fn git(repo: &Path, args: &[&str]) {
    let who = ["-c", "user.name=bench", "-c", "user.email=bench@example.org", "-c", "gc.auto=0"];
    let status = Command::new("git").args(who).args(args).current_dir(repo).stdout(Stdio::null()).status().unwrap();
    assert!(status.success(), "git {args:?}");
}

/// Writes one root with its manifests and the Flux object that deploys it; every hundredth has a cluster.
fn root(repo: &Path, number: usize) {
    let path = format!("apps/team{}/app{number}", number % 50);
    let mut resources = String::new();
    for manifest in 0..MANIFESTS {
        let data: String = (0..20)
            .flat_map(|key| ["  key".to_owned(), format!("{key}: \"value {number} {manifest} {key}\"\n")])
            .collect();
        let text = format!("apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: app{number}-{manifest}\ndata:\n{data}");
        write(&repo.join(format!("{path}/cm{manifest}.yaml")), &text);
        resources.extend(["- cm", &manifest.to_string(), ".yaml\n"]);
    }
    if number.is_multiple_of(100) {
        resources += "- ../../../base/pxc\n";
    }
    let text = format!(
        "apiVersion: kustomize.config.k8s.io/v1beta1\nkind: Kustomization\nnamespace: ns{number}\nresources:\n{resources}"
    );
    write(&repo.join(format!("{path}/kustomization.yaml")), &text);
    deploy(repo, &format!("app{number}"), &path);
}

/// Writes the Flux object that deploys a folder.
fn deploy(repo: &Path, name: &str, path: &str) {
    let flux = format!(
        "apiVersion: kustomize.toolkit.fluxcd.io/v1\nkind: Kustomization\nmetadata:\n  name: {name}\n  namespace: flux-system\n\
         spec:\n  interval: 10m\n  path: ./{path}\n  prune: true\n  sourceRef:\n    kind: GitRepository\n    name: gitops\n"
    );
    write(&repo.join(format!("flux/{name}.yaml")), &flux);
}

/// Writes a file.
fn write(path: &Path, text: &str) {
    std::fs::create_dir_all(path.parent().unwrap()).unwrap();
    std::fs::write(path, text).unwrap();
}
