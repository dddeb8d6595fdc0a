//! Benchmarks an outage that affects many clusters: `plan --all` for 200 to 5,000 clusters, and
//! `status` for 20 to 500 merged incidents. Each cluster has its own folder, and
//! all folders share one base.

use std::fmt::Write as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use tempfile::TempDir;

use super::{Measurement, commit_all, git, measure, print_row, write, write_flux_kustomization};

/// The number of roots that `kubectl kustomize` builds for the baseline.
const SAMPLE: usize = 20;
/// The number of unrelated commits after each incident.
const UNRELATED_COMMITS: usize = 3;
/// 2026-11-22T10:00:00Z as a Unix time. One incident is committed each minute from then on.
const FIRST_COMMIT_TIME: usize = 1_795_341_600;
pub(super) const OUTAGE: [&str; 4] = ["--storage", "minio-a", "--to", "minio-b"];

pub(super) fn bench_plan_all(program: &str) {
    println!(
        "plan --all with one root per cluster; the baseline is the median kubectl kustomize of {SAMPLE} roots"
    );
    for (clusters, runs) in [(200, 9), (1000, 5), (5000, 1)] {
        let (_temp_dir, repo) = generate_repo(clusters, Layout::RootPerCluster);
        let baseline = measure_kubectl(&repo, clusters);
        print_row(
            &format!("kubectl kustomize, one of {clusters}"),
            baseline,
            baseline,
        );
        let plan = measure(
            &repo,
            program,
            &[&["plan", "--all"], &OUTAGE[..]].concat(),
            runs,
        );

        print_row(
            &format!("leeward plan, {clusters} clusters"),
            plan,
            baseline,
        );
    }
}

pub(super) fn bench_status(program: &str) {
    println!(
        "status with one cluster and {} commits per incident",
        UNRELATED_COMMITS + 1
    );
    let (_temp_dir, repo) = generate_repo(500, Layout::RootPerCluster);
    let template = render_template(&repo, program);
    let mut baseline = None;
    let mut committed = 0;

    for count in [20, 100, 500] {
        commit_incidents(&repo, &template, committed..count);
        committed = count;
        let measurement = measure(&repo, program, &["status"], 9);
        // The first, smallest measurement is the baseline of the others.
        print_row(
            &format!("leeward status, {count} incidents"),
            measurement,
            *baseline.get_or_insert(measurement),
        );
    }
}

/// Returns the median `kubectl kustomize` of the folder of one cluster.
pub(super) fn measure_kubectl(repo: &Path, clusters: usize) -> Measurement {
    let sample = (0..SAMPLE).map(|number| root_folder(number * clusters / SAMPLE));
    let runs: Vec<Measurement> = sample
        .map(|root| measure(repo, "kubectl", &["kustomize", &root], 1))
        .collect();
    Measurement::median(&runs)
}

/// The only root of [`Layout::OneRoot`].
const SHARED_ROOT: &str = "clusters";

/// How the clusters of a repository are deployed.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Layout {
    RootPerCluster,
    /// One root includes the folders of all clusters.
    OneRoot,
}

pub(super) fn root_folder(number: usize) -> String {
    format!("clusters/region{:02}/shop{number:04}/pxc", number % 20)
}

pub(super) fn generate_repo(clusters: usize, layout: Layout) -> (TempDir, PathBuf) {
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

    for number in 0..clusters {
        let root = root_folder(number);
        let name = format!("shop{number:04}");
        let mut patch = String::new();
        for (storage, bucket) in [
            ("minio-a", ""),
            ("minio-a-binlogs", "-binlogs"),
            ("archive", "-archive"),
        ] {
            write!(
                patch,
                "    - op: replace\n      path: /spec/backup/storages/{storage}/s3/bucket\n      value: backups/{name}{bucket}\n"
            )
            .unwrap();
        }

        let kustomization = format!(
            "apiVersion: kustomize.config.k8s.io/v1beta1\nkind: Kustomization\nnamespace: {name}\nresources:\n- ../../../../base/pxc\n\
             - users.yaml\npatches:\n- target:\n    kind: PerconaXtraDBCluster\n  patch: |-\n{patch}"
        );
        write(&repo.join(&root).join("kustomization.yaml"), &kustomization);
        let users = format!(
            "apiVersion: external-secrets.io/v1\nkind: ExternalSecret\nmetadata:\n  name: cluster1-secrets\nspec:\n  secretStoreRef:\n    \
             name: vault\n    kind: ClusterSecretStore\n  dataFrom:\n  - extract:\n      key: {name}/mysql\n"
        );
        write(&repo.join(&root).join("users.yaml"), &users);

        if layout == Layout::RootPerCluster {
            write_flux_kustomization(&repo, &name, &root);
        }
    }

    if layout == Layout::OneRoot {
        let mut kustomization = "resources:\n".to_owned();
        for folder in (0..clusters).map(root_folder) {
            writeln!(kustomization, "- {}", &folder[SHARED_ROOT.len() + 1..]).unwrap();
        }
        write(
            &repo.join(SHARED_ROOT).join("kustomization.yaml"),
            &kustomization,
        );
        write_flux_kustomization(&repo, "databases", SHARED_ROOT);
    }

    commit_all(&repo);
    (temp_dir, repo)
}

/// Returns the path and text of each recovery file for the first cluster. The other incidents are
/// copies of these.
fn render_template(repo: &Path, program: &str) -> Vec<(String, String)> {
    let out = repo.with_file_name("out");
    let mut command = Command::new(program);
    command
        .args(["plan", "--cluster", "shop0000/cluster1", "--out"])
        .arg(&out)
        .args(OUTAGE)
        .current_dir(repo);

    assert!(
        command
            .env("LEEWARD_NOW", "2026-11-22T10:00:00Z")
            .stdout(Stdio::null())
            .status()
            .unwrap()
            .success()
    );

    let root = root_folder(0);
    let folder = format!("{root}/recovery/minio-a-1122");
    let names = ["backup-patch.yaml", "incident.yaml", "kustomization.yaml"]
        .map(|name| format!("{folder}/{name}"));
    let paths = names
        .into_iter()
        .chain([format!("{root}/kustomization.yaml")]);

    paths
        .map(|path| {
            (
                path.clone(),
                std::fs::read_to_string(out.join(path)).unwrap(),
            )
        })
        .collect()
}

/// Commits one incident for each of `clusters`, followed by unrelated commits. Uses
/// `git fast-import` for speed.
fn commit_incidents(repo: &Path, template: &[(String, String)], clusters: std::ops::Range<usize>) {
    let mut commits = String::new();
    let mut add_commit = |second: usize, message: &str, files: &[(String, String)]| {
        let is_first_commit = commits.is_empty();
        let time = FIRST_COMMIT_TIME + second;
        let length = message.len();
        write!(
            commits,
            "commit refs/heads/main\ncommitter bench <bench@example.org> {time} +0000\ndata {length}\n{message}\n"
        )
        .unwrap();
        if is_first_commit {
            // Continue the existing branch. Later commits follow the previous one by default.
            commits += "from refs/heads/main^0\n";
        }

        for (path, text) in files {
            write!(
                commits,
                "M 100644 inline {path}\ndata {}\n{text}\n",
                text.len()
            )
            .unwrap();
        }
    };

    for number in clusters {
        let id = format!("minio-{number:03}-1122");
        let for_cluster = |text: &String| {
            let text = text
                .replace("minio-a-1122", &id)
                .replace("region00", &format!("region{:02}", number % 20));
            text.replace("shop0000", &format!("shop{number:04}"))
        };
        let files: Vec<(String, String)> = template
            .iter()
            .map(|(path, text)| (for_cluster(path), for_cluster(text)))
            .collect();
        add_commit(
            number * 60,
            &format!("move backups\n\nLeeward-Incident: {id}\n"),
            &files,
        );

        for offset in 1..=UNRELATED_COMMITS {
            add_commit(
                number * 60 + offset,
                "notes",
                &[(format!("docs/{offset}.md"), format!("{number}\n"))],
            );
        }
    }

    git::run_with_input(repo, &["fast-import", "--quiet"], commits.as_bytes());
    git::run(repo, &["repack", "-q", "-a", "-d"]);
}
