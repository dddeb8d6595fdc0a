//! A regional outage: `plan --all` for 200 to 5,000 clusters, each in a root of its own on one base, beside `kubectl kustomize`
//! of some of the same roots; and `status` of 20 to 500 incidents that were merged one after the other.

use std::fmt::Write as _;
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use tempfile::TempDir;

use super::{Figure, commit, git, measure, row, write};

/// How many roots the peer builds, one process a root.
const SAMPLE: usize = 20;
/// How many commits of people follow each incident.
const BETWEEN: usize = 3;
/// The flags of the outage.
const OUTAGE: [&str; 4] = ["--storage", "minio-a", "--to", "minio-b"];

/// Prints what planning for every cluster takes.
pub(super) fn plans(program: &str) {
    println!("plan --all, one root a cluster; kubectl kustomize of {SAMPLE} of them, a root");
    for (clusters, runs) in [(200, 9), (1000, 5), (5000, 1)] {
        let (_keep, repo) = repository(clusters);
        let sample = (0..SAMPLE).map(|number| root(number * clusters / SAMPLE));
        let peers = sample.map(|root| measure(&repo, "kubectl", &["kustomize", &root], 1));
        let peers: Vec<Figure> = peers.collect();
        let peer = Figure::of(&peers);
        row(&format!("kubectl kustomize, one of {clusters}"), peer, peer);
        let plan = measure(&repo, program, &[&["plan", "--all"], &OUTAGE[..]].concat(), runs);
        row(&format!("leeward plan, {clusters} clusters"), plan, peer);
    }
}

/// Prints what reading every incident takes.
pub(super) fn incidents(program: &str) {
    println!("status, one cluster an incident, {} commits each", BETWEEN + 1);
    let (_keep, repo) = repository(500);
    let template = template(&repo, program);
    let mut first = None;
    let mut known = 0;
    for count in [20, 100, 500] {
        merge(&repo, &template, known..count);
        known = count;
        let figure = measure(&repo, program, &["status"], 9);
        row(&format!("leeward status, {count} incidents"), figure, *first.get_or_insert(figure));
    }
}

/// Returns the folder of a root.
fn root(number: usize) -> String {
    format!("clusters/region{:02}/shop{number:04}/pxc", number % 20)
}

/// Returns a generated repository of so many clusters.
fn repository(clusters: usize) -> (TempDir, PathBuf) {
    let keep = TempDir::new().unwrap();
    let repo = keep.path().join("repo");
    let examples = Path::new(env!("CARGO_MANIFEST_DIR")).join("overlays/gitops");
    for file in ["base/pxc/cluster.yaml", "base/pxc/kustomization.yaml", "leeward.yaml"] {
        write(&repo.join(file), &std::fs::read_to_string(examples.join(file)).unwrap());
    }
    for number in 0..clusters {
        let root = root(number);
        let name = format!("shop{number:04}");
        let mut patch = String::new();
        for (storage, bucket) in [("minio-a", ""), ("minio-a-binlogs", "-binlogs"), ("archive", "-archive")] {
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
        super::deploy(&repo, &name, &root);
    }
    commit(&repo);
    (keep, repo)
}

/// Returns the files of the recovery of the first cluster.
fn template(repo: &Path, program: &str) -> Vec<(String, String)> {
    let out = repo.with_file_name("out");
    let mut command = Command::new(program);
    command.args(["plan", "--cluster", "shop0000/cluster1", "--out"]).arg(&out).args(OUTAGE).current_dir(repo);
    assert!(command.env("LEEWARD_NOW", "2026-11-22T10:00:00Z").stdout(Stdio::null()).status().unwrap().success());
    let root = root(0);
    let folder = format!("{root}/recovery/minio-a-1122");
    let names = ["backup-patch.yaml", "incident.yaml", "kustomization.yaml"].map(|name| format!("{folder}/{name}"));
    let paths = names.into_iter().chain([format!("{root}/kustomization.yaml")]);
    paths.map(|path| (path.clone(), std::fs::read_to_string(out.join(path)).unwrap())).collect()
}

/// Commits the recoveries of some clusters, each as an incident of its own, and what people do in between.
fn merge(repo: &Path, template: &[(String, String)], clusters: std::ops::Range<usize>) {
    let mut commits = String::new();
    let mut add = |second: usize, message: &str, files: &[(String, String)]| {
        let time = 1_795_341_600 + second;
        let length = message.len();
        write!(
            commits,
            "commit refs/heads/main\ncommitter bench <bench@example.org> {time} +0000\ndata {length}\n{message}\n"
        )
        .unwrap();
        if second == clusters.start * 60 {
            commits += "from refs/heads/main^0\n";
        }
        for (path, text) in files {
            write!(commits, "M 100644 inline {path}\ndata {}\n{text}\n", text.len()).unwrap();
        }
    };
    for number in clusters.clone() {
        let id = format!("minio-{number:03}-1122");
        let own = |text: &String| {
            let text = text.replace("minio-a-1122", &id).replace("region00", &format!("region{:02}", number % 20));
            text.replace("shop0000", &format!("shop{number:04}"))
        };
        let files: Vec<(String, String)> = template.iter().map(|(path, text)| (own(path), own(text))).collect();
        add(number * 60, &format!("move backups\n\nLeeward-Incident: {id}\n"), &files);
        for more in 1..=BETWEEN {
            add(number * 60 + more, "notes", &[(format!("docs/{more}.md"), format!("{number}\n"))]);
        }
    }
    let mut import = Command::new("git");
    let mut import = import.args(["fast-import", "--quiet"]).current_dir(repo).stdin(Stdio::piped()).spawn().unwrap();
    import.stdin.take().unwrap().write_all(commits.as_bytes()).unwrap();
    assert!(import.wait().unwrap().success());
    git(repo, &["repack", "-q", "-a", "-d"]);
}
