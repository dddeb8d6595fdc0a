//! The operator's own files: sample clusters and CRDs by version. Read where they lie, never copied into this repository.

use std::path::{Path, PathBuf};

use serde_json::Value;

use crate::support::repo::has_program;
use crate::support::skip::skip;
use crate::versions::schema::faults;

/// The versions with a sample cluster, and the file with the CRD that goes with it.
pub(crate) const SAMPLES: [(&str, &str); 9] = [
    ("1.12.0", "1.12.0/deploy/crd.yaml"),
    ("1.13.0", "1.13.0/deploy/crd.yaml"),
    ("1.14.1", "1.14.1/deploy/crd.yaml"),
    ("1.15.1", "1.15.1/deploy/crd.yaml"),
    ("1.16.1", "1.16.1/deploy/crd.yaml"),
    ("1.17.0", "1.17.0/deploy/crd.yaml"),
    ("1.18.0", "1.18.0/deploy/crd.yaml"),
    ("1.19.0", "1.19.0/deploy/crd.yaml"),
    // The CRD beside this sample lacks fields that 1.20.0 shipped; that of the chart is the released one.
    ("1.20.0-dev", "1.20.0/charts/pxc-operator/crds/crd.yaml"),
];
/// Versions whose CRD has no schema: they are judged by that of 1.12 without the fields of the backup block that it brought.
const BARE: [(&str, &[&str]); 2] = [("1.10.0", &["azure", "verifyTLS", "backoffLimit"]), ("1.11.0", &["azure"])];

/// Returns the folder of the operator's files where it and a program that builds are there, for tests that judge builds;
/// says which test does without otherwise.
pub(crate) fn files_and_program(test: &str) -> Option<PathBuf> {
    operator_files(test).filter(|_| has_program(test))
}

/// Returns the folder of the operator's files where it is there; says which test does without otherwise.
pub(crate) fn operator_files(test: &str) -> Option<PathBuf> {
    let folder = root().join("pxc-operator");
    if !folder.is_dir() {
        skip(Some("data"), test, &format!("no `{}` (set LEEWARD_DATA)", folder.display()));
        return None;
    }
    Some(folder)
}

/// Returns where data lies.
#[expect(clippy::disallowed_methods, reason = "tests find their data through the environment")]
fn root() -> PathBuf {
    let beside = || Path::new(env!("CARGO_MANIFEST_DIR")).join("../shared/data");
    std::env::var_os("LEEWARD_DATA").map_or_else(beside, PathBuf::from)
}

/// Returns the sample cluster of a version, as text.
pub(crate) fn sample(files: &Path, version: &str) -> String {
    let is_bare = BARE.iter().any(|(bare, _)| *bare == version);
    let folder = if is_bare { "1.12.0" } else { version };
    let text = std::fs::read_to_string(files.join(folder).join("deploy/cr.yaml")).unwrap();
    if is_bare { text.replace("crVersion: 1.12.0", &format!("crVersion: {version}")) } else { text }
}

/// Returns the minor version of a sample.
pub(crate) fn minor(version: &str) -> u32 {
    version.split('.').nth(1).unwrap().parse().unwrap()
}

/// The CRD of `PerconaXtraDBCluster` of one version.
pub(crate) struct Crd(Value);

impl Crd {
    /// Reads the CRD that goes with a sample.
    pub(crate) fn of(files: &Path, version: &str) -> Self {
        let bare = BARE.iter().find(|(bare, _)| *bare == version);
        let version = if bare.is_some() { "1.12.0" } else { version };
        let (_, path) = SAMPLES.iter().find(|(known, _)| *known == version).unwrap();
        let text = std::fs::read_to_string(files.join(path)).unwrap();
        let of_clusters = |document: &&str| document.contains("\n    kind: PerconaXtraDBCluster\n");
        let mut crd: Value = serde_yaml::from_str(text.split("\n---\n").find(of_clusters).unwrap()).unwrap();
        bare.into_iter().flat_map(|(_, fields)| *fields).for_each(|field| forget(&mut crd, field));
        Self(crd)
    }

    /// Returns a manifest without the fields that an API server with this CRD would drop.
    pub(crate) fn fitted(&self, manifest: &str) -> String {
        let mut object: Value = serde_yaml::from_str(manifest).unwrap();
        let faults = faults(self.schema("v1"), &object);
        let pruned: Vec<&str> = faults.iter().filter_map(|fault| fault.strip_suffix(": pruned")).collect();
        for path in &pruned {
            let (parent, field) = path.rsplit_once('/').unwrap();
            drop(object.pointer_mut(parent).unwrap().as_object_mut().unwrap().remove(field));
        }
        if pruned.is_empty() { manifest.to_owned() } else { serde_yaml::to_string(&object).unwrap() }
    }

    /// Returns the schema of a served version.
    pub(crate) fn schema(&self, name: &str) -> &Value {
        let versions = self.0["spec"]["versions"].as_array().unwrap();
        let version = versions.iter().find(|version| version["name"] == name && version["served"] == true);
        version.unwrap().pointer("/schema/openAPIV3Schema").unwrap()
    }
}

/// Takes a field out of every mapping of a schema.
fn forget(schema: &mut Value, field: &str) {
    match schema {
        Value::Object(fields) => {
            if let Some(Value::Object(known)) = fields.get_mut("properties") {
                known.remove(field);
            }
            fields.values_mut().for_each(|inner| forget(inner, field));
        }
        Value::Array(items) => items.iter_mut().for_each(|inner| forget(inner, field)),
        _ => {}
    }
}
