//! Roots that share what a recovery edits: bases that are roots themselves, components used twice, nested roots, objects that
//! deploy another repository, roots that are broken. Whatever the command comes to, what built before builds after, and no
//! cluster changes that the commit does not name.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::panic::{AssertUnwindSafe, catch_unwind};

use serde_json::Value;

use crate::properties::builds::{Checkout, Objects};
use crate::properties::dice::Dice;
use crate::properties::generated::{CASES, typed};
use crate::properties::number;
use crate::properties::proposal::branches;
use crate::support::repo::{Run, World, has_program};

/// The command, but for the clusters.
const MOVE: [&str; 13] = [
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

/// A generated repository.
struct Case {
    /// Its files.
    files: BTreeMap<String, String>,
    /// The folders that somebody deploys, and those that no kustomization includes.
    roots: Vec<String>,
    /// The selection.
    selection: Vec<String>,
}

/// Returns a cluster.
fn cluster(name: &str) -> String {
    format!(
        "apiVersion: pxc.percona.com/v1\nkind: PerconaXtraDBCluster\nmetadata: {{name: {name}, namespace: db}}\nspec:\n  \
         crVersion: 1.19.0\n  backup:\n    storages:\n      minio-a:\n        type: s3\n        s3: {{bucket: {name}, \
         credentialsSecret: a, endpointUrl: 'https://minio-a.example:9000'}}\n    schedule:\n    - {{name: daily, \
         schedule: '0 3 * * *', keep: 5, storageName: minio-a}}\n    pitr: {{enabled: true, storageName: minio-a}}\n"
    )
}

/// Returns a Flux Kustomization.
fn owner(name: &str, path: Option<&str>, source: &str) -> String {
    let path = path.map(|path| format!("path: ./{path}, ")).unwrap_or_default();
    format!(
        "apiVersion: kustomize.toolkit.fluxcd.io/v1\nkind: Kustomization\nmetadata: {{name: {name}, namespace: flux-system}}\n\
         spec: {{interval: 10m, {path}prune: true, sourceRef: {{kind: GitRepository, name: {source}}}}}\n"
    )
}

/// Returns a deployment of another repository.
fn foreign(path: Option<&str>) -> String {
    let source = "apiVersion: source.toolkit.fluxcd.io/v1\nkind: GitRepository\nmetadata: {name: crds, namespace: \
                  flux-system}\nspec: {interval: 1h, url: 'https://git.example/crds.git'}\n---\n";
    format!("{source}{}", owner("crds", path, "crds"))
}

/// Makes the case of a seed.
fn case(seed: u64) -> Case {
    let mut dice = Dice::new(seed);
    let mut files = BTreeMap::from([
        ("base/cr.yaml".to_owned(), cluster("wiki")),
        ("base/kustomization.yaml".to_owned(), "resources:\n- cr.yaml\n".to_owned()),
        ("components/mysql/cr.yaml".to_owned(), cluster("shop")),
        (
            "components/mysql/kustomization.yaml".to_owned(),
            "apiVersion: kustomize.config.k8s.io/v1alpha1\nkind: Component\nresources:\n- cr.yaml\n".to_owned(),
        ),
    ]);
    let has_owners = !dice.one_in(4);
    let mut folders: Vec<String> = Vec::new();
    let mut included: Vec<String> = Vec::new();
    for number in 0..2 + dice.roll(3) {
        let folder = format!("{}/r{number}", dice.pick(&["apps", "clusters"]));
        let mut text = String::new();
        match (dice.roll(5), folders.last().cloned()) {
            (0, Some(other)) => {
                writeln!(text, "resources:\n- ../../{other}").unwrap();
                included.push(other);
            }
            (1, _) => text.push_str("components:\n- ../../components/mysql\n"),
            (2, _) => {
                files.insert(format!("{folder}/cr.yaml"), cluster(&format!("own{number}")));
                text.push_str("resources:\n- cr.yaml\n");
            }
            _ => {
                text.push_str("resources:\n- ../../base\n");
                included.push("base".to_owned());
            }
        }
        text.push_str(dice.pick(&["", "", "namespace: other\n", "namePrefix: eu-\n"]));
        files.insert(format!("{folder}/kustomization.yaml"), text);
        folders.push(folder);
    }
    if dice.one_in(2) || !included.contains(&"base".to_owned()) {
        folders.push("base".to_owned());
    }
    if dice.one_in(3) {
        let base = dice.pick(&["", "- ../../base\n"]);
        files.insert("apps/broken/kustomization.yaml".to_owned(), format!("resources:\n{base}- missing.yaml\n"));
        files.insert("flux/broken.yaml".to_owned(), owner("broken", Some("apps/broken"), "flux-system"));
    }
    if dice.one_in(2) {
        files
            .insert("flux/crds.yaml".to_owned(), foreign(dice.pick(&[None, Some("components/mysql"), Some("deploy")])));
    }
    let mut roots: Vec<String> = folders.iter().filter(|folder| !included.contains(folder)).cloned().collect();
    if has_owners {
        for folder in &folders {
            let name = folder.replace('/', "-");
            files.insert(format!("flux/{name}.yaml"), owner(&name, Some(folder), "flux-system"));
        }
        roots.clone_from(&folders);
    }
    let one = dice.pick(&roots.iter().map(String::as_str).collect::<Vec<_>>()).to_owned();
    let selection = match dice.roll(3) {
        0 => vec!["--all".to_owned()],
        _ => vec!["--cluster".to_owned(), one],
    };
    Case { files, roots, selection }
}

/// Runs one case; returns whether it was accepted, by the command itself or by those that it hinted at.
fn one(case: &Case) -> bool {
    let world = World::empty();
    case.files.iter().for_each(|(path, text)| world.write(path, text));
    world.git(&["remote", "add", "origin", "https://git.example/infra.git"]);
    let base = world.commit("first");
    let before = builds(&Checkout::of(&world, &base), &world, case);
    let mut selection = case.selection.clone();
    if selection[0] == "--cluster" {
        let Some(Ok(objects)) = before.get(&selection[1]) else { return false };
        let cluster = objects.values().find(|object| object["kind"] == "PerconaXtraDBCluster").unwrap();
        selection[1] = format!("{}:{}", selection[1], cluster["metadata"]["name"].as_str().unwrap());
    }
    let words: Vec<&str> = MOVE.into_iter().chain(selection.iter().map(String::as_str)).collect();
    let mut run = world.leeward(&words);
    for _ in 0..3 {
        let Some(hint) = hint(&run).filter(|_| run.code == 3) else { break };
        assert!(branches(&world).is_empty(), "refused and committed: {run:?}");
        let next = typed(&world, &hint);
        assert_ne!(next.stderr, run.stderr, "`{hint}` is refused with the words that suggested it");
        run = next;
    }
    println!("{selection:?}: {} {}", run.code, run.stderr);
    let [(_, tip)] = branches(&world).try_into().unwrap_or_else(|_| panic!("no commit: {run:?}"));
    let after = builds(&Checkout::of(&world, &tip), &world, case);
    let message = world.git(&["log", "-1", "--format=%(trailers:key=Leeward-Clusters,valueonly)", &tip]);
    let named: Vec<&str> = message.split_whitespace().collect();
    let mut places: BTreeMap<String, String> = BTreeMap::new();
    for (root, was) in &before {
        let Ok(was) = was else { continue };
        let now = after[root].as_ref().unwrap_or_else(|error| panic!("`{root}` builds no more: {error}"));
        assert!(was.keys().eq(now.keys()), "objects of `{root}` came or went");
        for (key, object) in was {
            let text = |field: &str| object["metadata"][field].as_str().unwrap_or("-").to_owned();
            let id = format!("{root}:{}/{}", text("namespace"), text("name"));
            assert_eq!(*object != now[key], named.contains(&id.as_str()), "{id} of {named:?}");
            if *object != now[key] {
                let other = places.insert(place(&now[key]), id.clone());
                assert_eq!(other, None, "{id} shares its location");
            }
        }
    }
    assert_eq!(places.len(), named.len(), "{named:?} are named, {places:?} changed");
    true
}

/// Builds every root.
fn builds(checkout: &Checkout, world: &World, case: &Case) -> BTreeMap<String, Result<Objects, String>> {
    case.roots.iter().map(|root| (root.clone(), checkout.try_build(world, root))).collect()
}

/// Returns the command that a refusal hints at.
fn hint(run: &Run) -> Option<String> {
    let hint = run.stderr.lines().find_map(|line| line.strip_prefix("hint: "))?;
    hint.starts_with("leeward propose ").then(|| hint.to_owned())
}

/// Returns where the first schedule of a cluster writes.
fn place(cluster: &Value) -> String {
    let backup = &cluster["spec"]["backup"];
    let storage = backup["schedule"][0]["storageName"].as_str().unwrap();
    let s3 = &backup["storages"][storage]["s3"];
    assert_eq!(s3["endpointUrl"], "https://minio-b.example:9000", "{backup}");
    s3["bucket"].as_str().unwrap().to_owned()
}

#[test]
fn what_roots_share_changes_for_those_alone_that_are_named() {
    let test = "what_roots_share_changes_for_those_alone_that_are_named";
    if !has_program(test) {
        return;
    }
    let seeds: Vec<u64> = match number("LEEWARD_LAWS_SEED") {
        Some(seed) => vec![seed],
        None => (0..number("LEEWARD_LAWS_CASES").unwrap_or(CASES)).collect(),
    };
    let mut accepted = 0;
    let mut failed = Vec::new();
    for seed in &seeds {
        println!("{test}: LEEWARD_LAWS_SEED={seed}");
        match catch_unwind(AssertUnwindSafe(|| one(&case(*seed)))) {
            Ok(is_accepted) => accepted += usize::from(is_accepted),
            Err(_) => failed.push(*seed),
        }
    }
    assert!(failed.is_empty(), "{test}: LEEWARD_LAWS_SEED={failed:?} failed");
    assert!(seeds.len() == 1 || accepted * 2 > seeds.len(), "{accepted} of {} accepted", seeds.len());
}
