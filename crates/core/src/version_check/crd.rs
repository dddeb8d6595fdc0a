//! Holds the operator's CRDs, and finds out from their fields whether they are older than the operator.
//! `helm upgrade` does not update CRDs, and only those from 1.18 on have a label with their version.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde_json::Value;

use crate::integrity::RestoreVersions;
use crate::model::finding::{Finding, Level, ids};
use crate::model::object::{PXC_GROUP, PXC_KIND, RESTORE_KIND};

/// The fields whose absence shows that a CRD is outdated. Each row has a kind, one of its fields,
/// and the minor version that added the field. The first row is the only one whose absence always
/// does damage.
const MARKERS: [(&str, &str, u32); 9] = [
    (RESTORE_KIND, "status.clusterSize", 17),
    (PXC_KIND, "spec.backup.allowParallel", 13),
    (PXC_KIND, "spec.initContainer", 14),
    (PXC_KIND, "spec.unsafeFlags", 15),
    (PXC_KIND, "spec.users", 16),
    (PXC_KIND, "spec.backup.startingDeadlineSeconds", 17),
    (PXC_KIND, "spec.pmm.customClusterName", 18),
    (PXC_KIND, "spec.pxc.mysqlAllocator", 19),
    (PXC_KIND, "spec.storageScaling", 20),
];

/// The schemas of the CRDs that were read, by kind.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Crds(BTreeMap<String, Arc<Value>>);

impl Crds {
    /// Reads the OpenAPI document that an API server has for the operator's group.
    pub fn from_openapi(document: &Value) -> Self {
        let mut crds = Self::default();
        for kind in [PXC_KIND, RESTORE_KIND] {
            crds.add_schema(
                kind,
                &document["components"]["schemas"][format!("com.percona.pxc.v1.{kind}")],
            );
        }
        crds
    }

    /// Adds an object, if it is one of the operator's CRDs.
    pub fn add_manifest(&mut self, object: &Value) {
        let spec = &object["spec"];
        if object["kind"] != "CustomResourceDefinition" || spec["group"] != PXC_GROUP {
            return;
        }
        let mut versions = spec["versions"].as_array().into_iter().flatten();
        if let Some(version) = versions.find(|version| version["storage"] == true)
            && let Some(kind) = spec["names"]["kind"].as_str()
        {
            self.add_schema(kind, &version["schema"]["openAPIV3Schema"]);
        }
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the schema of a kind, unless it leaves the fields of `spec` open.
    pub(crate) fn structural_schema(&self, kind: &str) -> Option<&Value> {
        let schema = self.0.get(kind)?;
        schema["properties"]["spec"]["properties"]
            .is_object()
            .then_some(schema)
    }

    fn add_schema(&mut self, kind: &str, schema: &Value) {
        if [PXC_KIND, RESTORE_KIND].contains(&kind) && schema["properties"].is_object() {
            self.0.insert(kind.to_owned(), Arc::new(schema.clone()));
        }
    }

    pub fn check(&self, versions: RestoreVersions) -> Option<Finding> {
        // The operator is at least as new as `crVersion`.
        let (Some(version), false) = (versions.operator.or(versions.cr_version), self.is_empty())
        else {
            return Some(Finding::note(
                ids::NOT_CHECKED,
                "the CRDs were not compared with the operator, because their schemas or its version are unknown",
            ));
        };
        let (kind, field, minor) = MARKERS.into_iter().find(|(kind, field, minor)| {
            *minor <= version.minor
                && self
                    .0
                    .get(*kind)
                    .is_some_and(|schema| !keeps_field(schema, field))
        })?;

        let (level, effect) = if kind == RESTORE_KIND {
            (
                Level::Refuse,
                "a restore loses the cluster's size and does not start it again",
            )
        } else {
            (Level::Warn, "the API server drops newer settings")
        };
        let message = format!(
            "the CRD of {kind} is older than 1.{minor} and lacks `{field}`, so with version {version} {effect}"
        );
        let hint = format!(
            "apply `deploy/crd.yaml` of operator {version}; `helm upgrade` does not update CRDs"
        );
        Some(Finding::new(ids::VERSION_MISMATCH, level, message).hint(hint))
    }
}

/// Returns whether the API server stores the field at a dotted path.
fn keeps_field(mut schema: &Value, path: &str) -> bool {
    for name in path.split('.') {
        match schema["properties"].get(name) {
            Some(child) => schema = child,
            None => return schema["x-kubernetes-preserve-unknown-fields"] == true,
        }
    }
    true
}
