//! Reads the objects of an owner from `flux build` and from a preview, and compares them.

use std::collections::{BTreeMap, BTreeSet};

use serde::Deserialize as _;
use serde_json::{Value, json};

use super::{FOLDER, OWNER_FILE, OWNER_NAME};
use crate::support::exit_code::FOUND;
use crate::support::repo::{Run, TestRepo};

/// The labels with which Flux marks the objects of an owner. They are no change in Git.
const OWNER_LABELS: [&str; 2] = [
    "kustomize.toolkit.fluxcd.io/name",
    "kustomize.toolkit.fluxcd.io/namespace",
];

/// The objects of an owner, or the output of the program that could not build them.
pub(super) type Build = Result<Vec<Value>, String>;

pub(super) fn by_flux(repo: &TestRepo) -> Build {
    let mut flux = repo.command_in_repo("flux");
    flux.args(["build", "kustomization", OWNER_NAME, "--dry-run"])
        .args(["--path", FOLDER, "--kustomization-file", OWNER_FILE]);
    let run = Run::from_command(&mut flux);
    if run.code != 0 {
        return Err(run.stderr);
    }

    let documents = serde_yaml::Deserializer::from_str(&run.stdout);
    Ok(documents
        .map(|document| Value::deserialize(document).unwrap())
        .filter(|document| !document.is_null())
        .map(without_owner_labels)
        .collect())
}

pub(super) fn by_leeward(repo: &TestRepo) -> Build {
    let run = repo.leeward(&["preview", "--base=main", "--git-only", "--format=json"]);
    if run.code != FOUND {
        assert!(run.stdout.contains("failed to build"), "{run:?}");
        return Err(run.stdout);
    }

    let report = run.json();
    let roots = report["roots"].as_array().unwrap().iter();
    Ok(roots
        .flat_map(|root| root["objects"].as_array().unwrap())
        .filter(|object| object["id"]["kind"] != "Kustomization")
        .map(assemble)
        .collect())
}

/// Describes each difference between the builds. Two failures count as equal.
pub(super) fn differences(flux: &Build, leeward: &Build) -> Vec<String> {
    let (flux, leeward) = match (flux, leeward) {
        (Ok(flux), Ok(leeward)) => (list_fields(flux), list_fields(leeward)),
        (Err(_), Err(_)) => return Vec::new(),
        (Err(output), Ok(_)) => return vec![format!("only Flux fails: {output}")],
        (Ok(_), Err(output)) => return vec![format!("only leeward fails: {output}")],
    };

    let paths: BTreeSet<&String> = flux.keys().chain(leeward.keys()).collect();
    paths
        .into_iter()
        .filter(|path| flux.get(*path) != leeward.get(*path))
        .map(|path| {
            let [expected, actual] = [&flux, &leeward].map(|fields| json!(fields.get(path)));
            format!("{path}: Flux has {expected}, leeward has {actual}")
        })
        .collect()
}

fn without_owner_labels(mut object: Value) -> Value {
    let metadata = object["metadata"].as_object_mut().unwrap();
    let labels = metadata["labels"].as_object_mut().unwrap();
    labels.retain(|key, _| !OWNER_LABELS.contains(&key.as_str()));
    if labels.is_empty() {
        metadata.remove("labels");
    }
    object
}

/// Returns the manifest that the `intended` changes of a new object add up to.
fn assemble(preview: &Value) -> Value {
    let id = &preview["id"];
    let version = id["version"].as_str().unwrap();
    let api_version = match id["group"].as_str().unwrap() {
        "" => version.to_owned(),
        group => format!("{group}/{version}"),
    };
    let mut object =
        json!({"apiVersion": api_version, "kind": id["kind"], "metadata": {"name": id["name"]}});
    if id["namespace"].is_string() {
        object["metadata"]["namespace"] = id["namespace"].clone();
    }

    for change in preview["intended"].as_array().unwrap() {
        let keys = change["pointer"].as_str().unwrap().split('/').skip(1);
        *keys.fold(&mut object, |parent, key| &mut parent[key]) = change["after"].clone();
    }
    object
}

/// Returns the values of each field, by object and path. A duplicate object yields two values.
fn list_fields(objects: &[Value]) -> BTreeMap<String, Vec<Value>> {
    let mut pending: Vec<(String, &Value)> = Vec::new();
    for object in objects {
        let text = |pointer| object.pointer(pointer).and_then(Value::as_str);
        let id = ["/kind", "/metadata/namespace", "/metadata/name"]
            .map(|pointer| text(pointer).unwrap_or("-"));
        pending.push((format!("{} ", id.join("/")), object));
    }

    let mut fields: BTreeMap<String, Vec<Value>> = BTreeMap::new();
    while let Some((path, value)) = pending.pop() {
        match value {
            Value::Object(entries) if !entries.is_empty() => {
                pending
                    .extend((entries.iter()).map(|(key, entry)| (format!("{path}.{key}"), entry)));
            }
            Value::Array(entries) if !entries.is_empty() => {
                let entries = entries.iter().enumerate();
                pending.extend(entries.map(|(index, entry)| (format!("{path}[{index}]"), entry)));
            }
            _ => fields.entry(path).or_default().push(value.clone()),
        }
    }
    fields
}
