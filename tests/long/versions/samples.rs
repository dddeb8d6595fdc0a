//! The sample cluster and the schema of each operator version.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, OnceLock};

use serde_json::Value;

use crate::support::data::operator_files;
use crate::versions::tables::table_path;
use crate::versions::validator::validate;

/// The versions whose CRDs have a schema.
pub(crate) const VERSIONS: [&str; 9] = [
    "1.12.0", "1.13.0", "1.14.1", "1.15.1", "1.16.1", "1.17.0", "1.18.0", "1.19.0", "1.20.0",
];
pub(crate) const OLDEST: &str = "1.10.0";
pub(crate) const NEWEST: &str = VERSIONS[VERSIONS.len() - 1];

/// The CRDs of 1.10 and 1.11 have no schema. The tests use the schema of this version for them.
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

/// Returns the folder of the optional test data that has the sample manifests of a version.
pub(crate) fn upstream_samples(version: &str) -> PathBuf {
    // The samples of 1.20.0 are from a commit before the release.
    let folder = version.replace("1.20.0", "1.20.0-dev");
    operator_files().join(folder).join("deploy")
}

pub(crate) fn upstream_cluster(version: &str) -> String {
    std::fs::read_to_string(upstream_samples(version).join("cr.yaml")).unwrap()
}

/// Returns the path of a version's CRDs, relative to [`operator_files`].
pub(crate) fn upstream_crd_path(version: &str) -> String {
    match version {
        "1.20.0" => format!("{version}/charts/pxc-operator/crds/crd.yaml"),
        _ => format!("{version}/deploy/crd.yaml"),
    }
}

/// Returns the CRDs of a version. They are cached, because the file is slow to parse.
pub(crate) fn upstream_crds(version: &str) -> &'static [Value] {
    static CACHE: [OnceLock<Vec<Value>>; VERSIONS.len()] =
        [const { OnceLock::new() }; VERSIONS.len()];

    let index = VERSIONS.iter().position(|known| *known == version).unwrap();
    CACHE[index].get_or_init(|| {
        let path = operator_files().join(upstream_crd_path(version));
        let text = std::fs::read_to_string(path).unwrap();
        text.split("\n---\n")
            .map(|document| serde_yaml::from_str::<Value>(document).unwrap())
            .filter(|document| document["kind"] == "CustomResourceDefinition")
            .collect()
    })
}

pub(crate) fn minor_version(version: &str) -> u32 {
    version.split('.').nth(1).unwrap().parse().unwrap()
}

/// The schemas of `PerconaXtraDBCluster` in one operator version, by served API version.
pub(crate) struct ClusterCrd(BTreeMap<String, Value>);

impl ClusterCrd {
    /// Returns the schemas in leeward's table. They have the fields and types of the upstream CRD,
    /// but no constraints such as `required` and `enum`.
    pub(crate) fn embedded(version: &'static str) -> Arc<Self> {
        static CACHE: Mutex<BTreeMap<&str, Arc<ClusterCrd>>> = Mutex::new(BTreeMap::new());

        let mut cache = CACHE.lock().unwrap();
        let crd = cache
            .entry(version)
            .or_insert_with(|| Arc::new(Self::read_table(version)));
        Arc::clone(crd)
    }

    fn read_table(version: &str) -> Self {
        if let Some(fields) = missing_fields(version) {
            let mut crd = Self::read_table(OLDEST_WITH_SCHEMA);
            for field in fields {
                remove_property(crd.0.get_mut("v1").unwrap(), field);
            }
            return crd;
        }

        let bytes = std::fs::read(table_path(&format!("pxc-{version}.json"))).unwrap();
        let table: Value = serde_json::from_slice(&bytes).unwrap();
        let mut schemas = BTreeMap::new();
        for (name, schema) in table["components"]["schemas"].as_object().unwrap() {
            if let Some(api_version) = name.strip_prefix("PerconaXtraDBCluster.") {
                schemas.insert(api_version.to_owned(), resolve_references(schema, &table));
            }
        }
        Self(schemas)
    }

    /// Returns the complete schemas from the optional test data.
    pub(crate) fn upstream(version: &str) -> Self {
        let crd = upstream_crds(version)
            .iter()
            .find(|crd| crd["spec"]["names"]["kind"] == "PerconaXtraDBCluster")
            .unwrap();

        let mut schemas = BTreeMap::new();
        for entry in crd["spec"]["versions"].as_array().unwrap() {
            if entry["served"] == true {
                let api_version = entry["name"].as_str().unwrap().to_owned();
                schemas.insert(api_version, entry["schema"]["openAPIV3Schema"].clone());
            }
        }
        Self(schemas)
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
        &self.0[api_version]
    }
}

/// Returns a schema in which each `$ref` is replaced with its definition in `table`.
fn resolve_references(schema: &Value, table: &Value) -> Value {
    if let Some(reference) = schema["$ref"].as_str() {
        let definition = table.pointer(reference.trim_start_matches('#')).unwrap();
        return resolve_references(definition, table);
    }

    match schema {
        Value::Object(fields) => fields
            .iter()
            .map(|(name, field)| (name.clone(), resolve_references(field, table)))
            .collect(),
        _ => schema.clone(),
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
