//! Runs `leeward propose` on generated repositories whose roots (deployed folders) share files.
//!
//! They have bases that are also deployed, components used twice, roots that include other roots,
//! broken roots, and Flux objects for another repository. Every root that built before must still
//! build, and only the clusters in the commit's `Leeward-Clusters` trailer may change.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use serde_json::Value;

use crate::properties::proposal::leeward_branches;
use crate::properties::{case_count, for_each_seed, run_hint};
use crate::reference_build::{BuildResult, try_build_root};
use crate::support::exit_code::REFUSED;
use crate::support::random::Random;
use crate::support::repo::{Run, TestRepo};

/// The command, without the flags that select clusters.
const PROPOSE: [&str; 13] = [
    "propose",
    "--base",
    "main",
    "--storage",
    "minio-a",
    "--to",
    "minio-b",
    "--endpoint",
    "https://minio-b.example:9000",
    "--bucket",
    "dr",
    "--credentials-secret",
    "minio-b-keys",
];

const COMPONENT: &str = "components/mysql";

struct SharedRootsCase {
    files: BTreeMap<String, String>,
    /// The folders that Flux deploys or, without Flux objects, the folders that no kustomization
    /// includes.
    roots: Vec<String>,
    /// The root whose cluster is selected with `--cluster`, or `None` for `--all`.
    selected_root: Option<String>,
}

fn cluster_manifest(name: &str) -> String {
    format!(
        "apiVersion: pxc.percona.com/v1\nkind: PerconaXtraDBCluster\nmetadata: {{name: {name}, namespace: db}}\nspec:\n  \
         crVersion: 1.19.0\n  backup:\n    storages:\n      minio-a:\n        type: s3\n        s3: {{bucket: {name}, \
         credentialsSecret: a, endpointUrl: 'https://minio-a.example:9000'}}\n    schedule:\n    - {{name: daily, \
         schedule: '0 3 * * *', keep: 5, storageName: minio-a}}\n    pitr: {{enabled: true, storageName: minio-a}}\n"
    )
}

fn flux_kustomization(name: &str, path: Option<&str>, source: &str) -> String {
    let path = path.map_or_default(|path| format!("path: ./{path}, "));
    format!(
        "apiVersion: kustomize.toolkit.fluxcd.io/v1\nkind: Kustomization\nmetadata: {{name: {name}, namespace: flux-system}}\n\
         spec: {{interval: 10m, {path}prune: true, sourceRef: {{kind: GitRepository, name: {source}}}}}\n"
    )
}

/// Returns a `GitRepository` with another URL, and a Flux Kustomization that deploys `path` from
/// it.
fn deploy_from_other_repository(path: Option<&str>) -> String {
    let source = "apiVersion: source.toolkit.fluxcd.io/v1\nkind: GitRepository\nmetadata: {name: crds, namespace: \
                  flux-system}\nspec: {interval: 1h, url: 'https://git.example/crds.git'}\n---\n";
    format!("{source}{}", flux_kustomization("crds", path, "crds"))
}

fn generate_case(seed: u64) -> SharedRootsCase {
    let mut random = Random::new(seed);
    let mut files = BTreeMap::from([
        ("base/cr.yaml".to_owned(), cluster_manifest("wiki")),
        ("base/kustomization.yaml".to_owned(), "resources:\n- cr.yaml\n".to_owned()),
        ("components/mysql/cr.yaml".to_owned(), cluster_manifest("shop")),
        (
            "components/mysql/kustomization.yaml".to_owned(),
            "apiVersion: kustomize.config.k8s.io/v1alpha1\nkind: Component\nresources:\n- cr.yaml\n".to_owned(),
        ),
    ]);

    let has_flux_objects = !random.one_in(4);
    let mut folders: Vec<String> = Vec::new();
    let mut included_folders: Vec<String> = Vec::new();
    for number in 0..2 + random.below(3) {
        let folder = format!("{}/r{number}", random.pick(&["apps", "clusters"]));
        let mut text = String::new();
        // A folder gets its cluster from the previous folder, the component, its own file or the
        // base.
        match (random.below(5), folders.last().cloned()) {
            (0, Some(other)) => {
                writeln!(text, "resources:\n- ../../{other}").unwrap();
                included_folders.push(other);
            }
            (1, _) => text.push_str("components:\n- ../../components/mysql\n"),
            (2, _) => {
                files.insert(
                    format!("{folder}/cr.yaml"),
                    cluster_manifest(&format!("own{number}")),
                );
                text.push_str("resources:\n- cr.yaml\n");
            }
            _ => {
                text.push_str("resources:\n- ../../base\n");
                included_folders.push("base".to_owned());
            }
        }

        text.push_str(random.pick(&["", "", "namespace: other\n", "namePrefix: eu-\n"]));
        files.insert(format!("{folder}/kustomization.yaml"), text);
        folders.push(folder);
    }

    // The base can be deployed itself. If nothing includes it, it always is.
    if random.one_in(2) || !included_folders.contains(&"base".to_owned()) {
        folders.push("base".to_owned());
    }

    // A root that does not build.
    if random.one_in(3) {
        let base = random.pick(&["", "- ../../base\n"]);
        files.insert(
            "apps/broken/kustomization.yaml".to_owned(),
            format!("resources:\n{base}- missing.yaml\n"),
        );
        if !base.is_empty() {
            included_folders.push("base".to_owned());
        }

        // Without other Flux objects, this one would make the broken folder the base's only root.
        if has_flux_objects || base.is_empty() {
            files.insert(
                "flux/broken.yaml".to_owned(),
                flux_kustomization("broken", Some("apps/broken"), "flux-system"),
            );
        }
    }

    let mut foreign_path = None;
    if random.one_in(2) {
        foreign_path = random.pick(&[None, Some(COMPONENT), Some("deploy")]);
        let objects = deploy_from_other_repository(foreign_path);
        files.insert("flux/crds.yaml".to_owned(), objects);
    }

    let mut roots: Vec<String> = folders
        .iter()
        .filter(|folder| !included_folders.contains(folder))
        .cloned()
        .collect();
    if has_flux_objects {
        for folder in &folders {
            let name = folder.replace('/', "-");
            files.insert(
                format!("flux/{name}.yaml"),
                flux_kustomization(&name, Some(folder), "flux-system"),
            );
        }
        roots.clone_from(&folders);
    } else if foreign_path == Some(COMPONENT) && !files.contains_key("flux/broken.yaml") {
        // Nothing else deploys this repository, so it may be a fork of the other one.
        roots.push(COMPONENT.to_owned());
    }

    let selected_root = if random.one_in(3) {
        None
    } else {
        Some(roots[random.below(roots.len())].clone())
    };
    SharedRootsCase {
        files,
        roots,
        selected_root,
    }
}

/// Proposes a failover and checks the commit. Returns false if the selected root is broken, so
/// there is nothing to check.
fn check_case(case: &SharedRootsCase) -> bool {
    let repo = TestRepo::empty();
    case.files
        .iter()
        .for_each(|(path, text)| repo.write(path, text));
    repo.git(&["remote", "add", "origin", "https://git.example/infra.git"]);
    let base = repo.commit("first");
    let before = build_roots(&repo, &base, case);

    let selection = match &case.selected_root {
        None => vec!["--all".to_owned()],
        Some(root) => {
            let Ok(objects) = &before[root] else {
                return false;
            };

            let cluster = objects
                .values()
                .find(|object| object["kind"] == "PerconaXtraDBCluster")
                .unwrap();
            vec![
                "--cluster".to_owned(),
                format!("{root}:{}", cluster["metadata"]["name"].as_str().unwrap()),
            ]
        }
    };

    let args: Vec<&str> = PROPOSE
        .into_iter()
        .chain(selection.iter().map(String::as_str))
        .collect();
    let mut run = repo.leeward(&args);

    // After a refusal, at most three hints must lead to a commit.
    for _ in 0..3 {
        let Some(hint) = suggested_retry(&run) else {
            break;
        };

        assert!(
            leeward_branches(&repo).is_empty(),
            "refused and committed: {run:?}"
        );

        let next = run_hint(&repo, &hint);
        assert_ne!(
            next.stderr, run.stderr,
            "`{hint}` fails with the error that suggested it"
        );

        run = next;
    }

    println!("{selection:?}: {} {}", run.code, run.stderr);

    let [(_, tip)] = leeward_branches(&repo)
        .try_into()
        .unwrap_or_else(|_| panic!("no commit: {run:?}"));
    let after = build_roots(&repo, &tip, case);
    let trailer = repo.git(&[
        "log",
        "-1",
        "--format=%(trailers:key=Leeward-Clusters,valueonly)",
        &tip,
    ]);

    let listed_clusters: Vec<&str> = trailer.split_whitespace().collect();
    assert_only_listed_clusters_changed(&before, &after, &listed_clusters);
    true
}

/// Also asserts that each listed cluster has changed, and has a bucket path of its own.
fn assert_only_listed_clusters_changed(
    before: &BTreeMap<String, BuildResult>,
    after: &BTreeMap<String, BuildResult>,
    listed_clusters: &[&str],
) {
    let mut cluster_by_bucket: BTreeMap<String, String> = BTreeMap::new();
    for (root, old_objects) in before {
        let Ok(old_objects) = old_objects else {
            continue;
        };

        let new_objects = after[root]
            .as_ref()
            .unwrap_or_else(|error| panic!("`{root}` builds no more: {error}"));
        assert!(
            old_objects.keys().eq(new_objects.keys()),
            "objects of `{root}` came or went"
        );

        for (key, object) in old_objects {
            let text = |field: &str| object["metadata"][field].as_str().unwrap_or("-").to_owned();
            let id = format!("{root}:{}/{}", text("namespace"), text("name"));
            let has_changed = *object != new_objects[key];
            let is_listed = listed_clusters.contains(&id.as_str());
            assert_eq!(has_changed, is_listed, "{id} of {listed_clusters:?}");

            if has_changed {
                let other = cluster_by_bucket.insert(target_bucket(&new_objects[key]), id.clone());
                assert_eq!(other, None, "{id} shares its location");
            }
        }
    }

    assert_eq!(
        cluster_by_bucket.len(),
        listed_clusters.len(),
        "{listed_clusters:?} are named, {cluster_by_bucket:?} changed"
    );
}

fn build_roots(
    repo: &TestRepo,
    revision: &str,
    case: &SharedRootsCase,
) -> BTreeMap<String, BuildResult> {
    case.roots
        .iter()
        .map(|root| (root.clone(), try_build_root(repo, revision, root)))
        .collect()
}

/// Returns the `leeward propose` command in the hint of a refusal.
fn suggested_retry(run: &Run) -> Option<String> {
    let hint = run
        .stderr
        .lines()
        .find_map(|line| line.strip_prefix("hint: "))?;
    (run.code == REFUSED && hint.starts_with("leeward propose ")).then(|| hint.to_owned())
}

/// Returns the bucket path of the first schedule, and asserts that it is on the target endpoint.
fn target_bucket(cluster: &Value) -> String {
    let backup = &cluster["spec"]["backup"];
    let storage = backup["schedule"][0]["storageName"].as_str().unwrap();
    let s3 = &backup["storages"][storage]["s3"];
    assert_eq!(
        s3["endpointUrl"], "https://minio-b.example:9000",
        "{backup}"
    );
    s3["bucket"].as_str().unwrap().to_owned()
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn only_listed_clusters_change_when_roots_share_files() {
    let mut checked_count = 0;
    let total = for_each_seed(0..case_count(), |seed| {
        checked_count += u64::from(check_case(&generate_case(seed)));
    });

    // Most cases must have been checked, unless a single seed is being reproduced.
    assert!(
        total == 1 || checked_count * 2 > total,
        "{checked_count} of {total} accepted"
    );
}
