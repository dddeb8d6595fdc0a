//! Loads the sample cluster (`deploy/cr.yaml`) and the CRD of each operator version from the test
//! data.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use serde_json::Value;

use crate::support::data::operator_files;
use crate::versions::validator::validate;

/// Each version that has a sample cluster, and the path of its CRDs.
pub(crate) const SAMPLES: [(&str, &str); 9] = [
    ("1.12.0", "1.12.0/deploy/crd.yaml"),
    ("1.13.0", "1.13.0/deploy/crd.yaml"),
    ("1.14.1", "1.14.1/deploy/crd.yaml"),
    ("1.15.1", "1.15.1/deploy/crd.yaml"),
    ("1.16.1", "1.16.1/deploy/crd.yaml"),
    ("1.17.0", "1.17.0/deploy/crd.yaml"),
    ("1.18.0", "1.18.0/deploy/crd.yaml"),
    ("1.19.0", "1.19.0/deploy/crd.yaml"),
    // The CRD next to this sample lacks fields of the 1.20.0 release. The Helm chart has the
    // released CRD.
    ("1.20.0-dev", "1.20.0/charts/pxc-operator/crds/crd.yaml"),
];

/// The CRDs of 1.10 and 1.11 have no schema. The tests use the files of this version for them.
const OLDEST_WITH_SCHEMA: &str = "1.12.0";

/// Returns the backup fields of [`OLDEST_WITH_SCHEMA`] that an older version lacks, or `None` for a
/// version with a schema.
fn missing_fields(version: &str) -> Option<&'static [&'static str]> {
    match version {
        "1.10.0" => Some(&["azure", "verifyTLS", "backoffLimit"]),
        "1.11.0" => Some(&["azure"]),
        _ => None,
    }
}

pub(crate) fn read_sample(version: &str) -> String {
    let predates_schemas = missing_fields(version).is_some();
    if predates_schemas {
        return read_sample(OLDEST_WITH_SCHEMA).replace(
            &format!("crVersion: {OLDEST_WITH_SCHEMA}"),
            &format!("crVersion: {version}"),
        );
    }
    std::fs::read_to_string(operator_files().join(version).join("deploy/cr.yaml")).unwrap()
}

pub(crate) fn minor_version(version: &str) -> u32 {
    version.split('.').nth(1).unwrap().parse().unwrap()
}

/// The `PerconaXtraDBCluster` CRD of one operator version.
pub(crate) struct ClusterCrd(Value);

impl ClusterCrd {
    /// Returns the CRD of a version. The result is cached, because the file is large and slow to
    /// parse.
    pub(crate) fn load(version: &'static str) -> Arc<Self> {
        static CACHE: Mutex<BTreeMap<&str, Arc<ClusterCrd>>> = Mutex::new(BTreeMap::new());
        if let Some(crd) = CACHE.lock().unwrap().get(version) {
            return Arc::clone(crd);
        }

        let crd = Arc::new(Self::parse(version));
        CACHE.lock().unwrap().insert(version, Arc::clone(&crd));
        crd
    }

    fn parse(version: &str) -> Self {
        if let Some(fields) = missing_fields(version) {
            let mut crd = Self::load(OLDEST_WITH_SCHEMA).0.clone();
            for field in fields {
                remove_property(&mut crd, field);
            }
            return Self(crd);
        }

        let (_, path) = SAMPLES.iter().find(|(name, _)| *name == version).unwrap();
        let text = std::fs::read_to_string(operator_files().join(path)).unwrap();
        let document = text
            .split("\n---\n")
            .find(|document| document.contains("\n    kind: PerconaXtraDBCluster\n"));
        Self(serde_yaml::from_str(document.unwrap()).unwrap())
    }

    /// Returns a manifest without the fields that an API server with this CRD would drop.
    pub(crate) fn prune(&self, manifest: &str) -> String {
        let mut object: Value = serde_yaml::from_str(manifest).unwrap();
        let errors = validate(self.schema("v1"), &object);
        let pruned_paths: Vec<&str> = errors
            .iter()
            .filter_map(|error| error.strip_suffix(": pruned"))
            .collect();

        for path in &pruned_paths {
            let (parent, field) = path.rsplit_once('/').unwrap();
            let parent = object.pointer_mut(parent).unwrap();
            parent.as_object_mut().unwrap().remove(field);
        }

        if pruned_paths.is_empty() {
            manifest.to_owned()
        } else {
            serde_yaml::to_string(&object).unwrap()
        }
    }

    /// Returns the schema of an API version such as `v1`.
    pub(crate) fn schema(&self, api_version: &str) -> &Value {
        let versions = self.0["spec"]["versions"].as_array().unwrap();
        let version = versions
            .iter()
            .find(|version| version["name"] == api_version && version["served"] == true);
        version.unwrap().pointer("/schema/openAPIV3Schema").unwrap()
    }
}

/// Removes the property `field` at every level of a schema.
fn remove_property(schema: &mut Value, field: &str) {
    match schema {
        Value::Object(fields) => {
            if let Some(Value::Object(properties)) = fields.get_mut("properties") {
                properties.remove(field);
            }
            fields
                .values_mut()
                .for_each(|inner| remove_property(inner, field));
        }
        Value::Array(items) => items
            .iter_mut()
            .for_each(|inner| remove_property(inner, field)),
        _ => {}
    }
}
