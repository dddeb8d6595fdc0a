//! A cluster as Git declares it, and the comparison of its backup settings with the live object.
//!
//! The comparison reuses `leeward preview` with an empty change, so all that it reports is drift
//! between Git and the live object. Like any preview, it ignores defaults, fields that the operator
//! writes, substituted variables and namespaces. A cluster from a Helm chart has no manifest in Git,
//! so the prediction of the chart is compared instead.

use std::collections::BTreeMap;

use anyhow::Context as _;
use serde_json::Value;

use super::helm::compare_prediction;
use super::{DriftedField, SpecComparison, UnpredictableField};
use crate::discovery::{Owner, Root};
use crate::model::cluster::Cluster;
use crate::model::live::{LiveData, ReadResult};
use crate::model::location_template::matches_template;
use crate::model::object::{Object, ObjectId, PXC_GROUP, PXC_KIND};
use crate::model::substitution::find_variable;
use crate::model::version::VersionRules;
use crate::preview::schema::KindSchema;
use crate::preview::{self, MergeTarget, ObjectPreview, PreviewOptions, RootChange, SecretReading};

const BACKUP_POINTER: &str = "/spec/backup";

/// A cluster as one commit builds it.
#[derive(Debug, Clone)]
pub struct DesiredCluster {
    /// The deployed kustomization that contains the cluster.
    pub root: Root,
    /// The input of the preview. Its `before` and `after` both hold a single object: the cluster's
    /// manifest as built from Git, or else its `HelmRelease` or Application. They are empty for a
    /// file of Helm values.
    pub empty_change: RootChange,
    pub cluster: Cluster,
    pub namespace: String,
    /// The behaviour of the cluster's operator version.
    pub rules: VersionRules,
}

impl DesiredCluster {
    pub fn name(&self) -> &str {
        &self.cluster.id.name
    }

    /// Returns the id of the live `PerconaXtraDBCluster`.
    pub fn object_id(&self) -> ObjectId {
        ObjectId::namespaced(PXC_GROUP, "v1", PXC_KIND, &self.namespace, self.name())
    }

    /// Returns the id of the `HelmRelease` or Application that installs the cluster.
    pub fn installer_id(&self) -> Option<ObjectId> {
        Some(self.cluster.backup_source.installer_manifest()?.0)
    }

    /// Returns the name of the object that the owner of the root applies.
    pub(super) fn applied_object_name(&self) -> &str {
        let applied = self.empty_change.after.first();
        applied.map_or(self.name(), |object| &object.id.name)
    }

    /// Returns whether both clusters have the same manifests, before and after Helm.
    pub fn has_same_manifests(&self, other: &Self) -> bool {
        self.empty_change.after == other.empty_change.after
            && self.cluster.backup_source.predicted_object()
                == other.cluster.backup_source.predicted_object()
    }

    /// Finds the backup settings that the live object lacks. `schemas` has the API server's schemas
    /// by API version.
    pub fn compare_with_live(
        &self,
        live: &LiveData,
        schemas: &BTreeMap<String, Value>,
    ) -> anyhow::Result<SpecComparison> {
        let predicted = self.cluster.backup_source.predicted_object();
        let manifest_in_git = predicted.unwrap_or_else(|| &self.empty_change.after[0]);
        let id = ObjectId {
            namespace: Some(self.namespace.clone()),
            ..manifest_in_git.id.clone()
        };
        let live_object = match live.objects.get(&id) {
            Some(ReadResult::Found(object)) => object,
            Some(ReadResult::Unread(error)) => return Ok(SpecComparison::Unread(error.clone())),
            Some(ReadResult::Absent(_)) | None => {
                return Ok(SpecComparison::Absent(id.to_string()));
            }
        };
        if predicted.is_some() {
            return self.compare_with_prediction(&id, live_object, schemas);
        }

        let live = LiveData {
            openapi_documents: schemas.clone(),
            ..live.clone()
        };
        let forced_apply_method = None;
        let built_owner = self.root.owner.as_ref().map(|owner| &owner.manifest);
        let controller = preview::find_controller(
            &self.owner_manifests(&live),
            &live,
            &self.empty_change,
            forced_apply_method,
        )
        .with_built_owners(built_owner, built_owner);
        let operator_version = self.cluster.cr_version.clone();
        let options = PreviewOptions {
            secrets: SecretReading::NotRead,
            operator: operator_version,
            merge_target: MergeTarget::default(),
        };
        let objects =
            preview::preview_each_object(&self.empty_change, &controller, &live, &options);

        let object = objects.iter().find(|object| object.id == id);
        Ok(self.backup_drift(object.with_context(|| format!("the preview does not have `{id}`"))?))
    }

    fn compare_with_prediction(
        &self,
        id: &ObjectId,
        live: &Value,
        schemas: &BTreeMap<String, Value>,
    ) -> anyhow::Result<SpecComparison> {
        let schema = (schemas.get(&id.api_version()))
            .and_then(|document| KindSchema::from_openapi(document, id))
            .or_else(|| KindSchema::embedded(id, self.cluster.cr_version.as_deref()))
            .unwrap_or_else(KindSchema::unknown);
        let diff = compare_prediction(&self.cluster.backup_source, live, &schema)
            .with_context(|| format!("failed to read the Helm values of `{id}`"))?;

        let summary = self.summarize_backup_spec(&diff.with_variables);
        let drifted = diff.drifted.into_iter().map(|path| DriftedField {
            path,
            changed_by: None,
        });
        Ok(SpecComparison::Compared {
            drifted: drifted.collect(),
            unsure: Vec::new(),
            summary,
        })
    }

    /// Returns the Flux or Argo CD objects that deploy the root. Prefers those that exist on this
    /// API server and deploy the same folder there.
    fn owner_manifests(&self, live: &LiveData) -> Vec<Value> {
        let is_active = |owner: &&Owner| {
            let object = live
                .objects
                .get(&Object::new(owner.manifest.clone()).id)
                .and_then(ReadResult::found);
            object.is_some_and(|object| !preview::is_different_owner(&owner.manifest, object))
        };

        let mut owners: Vec<&Owner> = self.root.owners().collect();
        if owners.iter().any(is_active) {
            owners.retain(is_active);
        }

        owners
            .into_iter()
            .map(|owner| owner.manifest.clone())
            .collect()
    }

    fn backup_drift(&self, object: &ObjectPreview) -> SpecComparison {
        // `before` is the value in Git. Fields that exist only in the live object do not matter.
        let drifted = object
            .drift
            .iter()
            .filter(|change| is_backup_field(&change.pointer) && change.before.is_some())
            .filter(|change| !fills_variables(change.before.as_ref(), change.after.as_ref()));

        // An unpredictable parent, such as `/spec`, makes the backup settings unpredictable too.
        let unpredictable = object.unsure_fields.iter().filter(|field| {
            is_backup_field(&field.pointer) || BACKUP_POINTER.starts_with(&field.pointer)
        });

        // The text around a variable is compared above, and its value is not in Git.
        let manifest = &self.empty_change.after[0].value;
        let (with_variables, unpredictable): (Vec<_>, Vec<_>) = unpredictable.partition(|field| {
            let value = manifest
                .pointer(&field.pointer)
                .filter(|value| value.is_string());
            value.and_then(find_variable).is_some()
        });
        let with_variables: Vec<String> = with_variables
            .iter()
            .map(|field| field.path.clone())
            .collect();

        SpecComparison::Compared {
            drifted: drifted
                .map(|change| DriftedField {
                    path: change.path.clone(),
                    changed_by: change.changed_by.clone(),
                })
                .collect(),
            unsure: unpredictable
                .into_iter()
                .map(|field| UnpredictableField {
                    path: field.path.clone(),
                    reason: field.reason.clone(),
                })
                .collect(),
            summary: self.summarize_backup_spec(&with_variables),
        }
    }

    /// `with_variables` has the paths of the fields whose value only Flux knows.
    fn summarize_backup_spec(&self, with_variables: &[String]) -> String {
        let spec = &self.cluster.backup;
        let count = |number: usize, noun: &str| {
            format!("{number} {noun}{}", if number == 1 { "" } else { "s" })
        };

        let storages = count(spec.storages.len(), "storage");
        let schedules = count(spec.schedules.len(), "schedule");
        let pitr = if spec.pitr.enabled { "on" } else { "off" };
        let summary = format!("{storages}, {schedules}, point-in-time recovery {pitr}");
        if with_variables.is_empty() {
            return summary;
        }
        let fields = with_variables.join("`, `");
        format!("{summary}; not compared because of Flux variables: `{fields}`")
    }
}

/// Returns whether the live value is that of Git, with values for the variables that Git leaves open.
fn fills_variables(in_git: Option<&Value>, live: Option<&Value>) -> bool {
    match (in_git, live) {
        // Equal strings do not count as a match. The preview has found a difference, so they can be
        // two different secrets that were both redacted.
        (Some(Value::String(template)), Some(Value::String(text))) => {
            template != text && matches_template(template, text)
        }
        _ => false,
    }
}

fn is_backup_field(pointer: &str) -> bool {
    pointer == BACKUP_POINTER || pointer.starts_with(&format!("{BACKUP_POINTER}/"))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::model::version::Version;
    use crate::preview::ApplyMethod;
    use crate::preview::fixtures::{applied, changed_root, kustomization, live_state};

    fn cluster_with_bucket(bucket: &str) -> Value {
        let storage = json!({"type": "s3", "s3": {"bucket": bucket}});
        json!({"apiVersion": "pxc.percona.com/v1", "kind": "PerconaXtraDBCluster",
            "metadata": {"name": "cluster1", "namespace": "pxc"},
            "spec": {"backup": {"storages": {"a": storage}}}})
    }

    fn desired_cluster(manifest: &Value) -> DesiredCluster {
        let empty_change = changed_root(&[manifest], &[manifest]);
        let cluster = Cluster::from_object(&empty_change.path, &empty_change.after[0], None);
        DesiredCluster {
            root: Root::default(),
            empty_change,
            cluster: cluster.unwrap().unwrap(),
            namespace: "pxc".to_owned(),
            rules: VersionRules::new(Version::parse("1.20.0").ok(), None).unwrap(),
        }
    }

    #[test]
    fn reports_drift_whichever_revision_the_controller_follows() {
        let desired = desired_cluster(&cluster_with_bucket("new"));
        let live_cluster = applied(&cluster_with_bucket("old"), ApplyMethod::Flux);
        let mut owner = kustomization();
        owner["spec"]["sourceRef"] = json!({"kind": "GitRepository", "name": "fleet"});

        for reference in [
            json!({"branch": "main"}),
            json!({"tag": "v1"}),
            json!({"semver": ">=1.0"}),
        ] {
            let source = json!({"apiVersion": "source.toolkit.fluxcd.io/v1", "kind": "GitRepository",
                "metadata": {"name": "fleet", "namespace": "flux-system"}, "spec": {"ref": reference}});
            let live = live_state(&[live_cluster.clone(), source], owner.clone());

            let comparison = desired.compare_with_live(&live, &BTreeMap::new()).unwrap();

            let SpecComparison::Compared { drifted, .. } = comparison else {
                panic!("{comparison:?}");
            };
            let paths: Vec<&str> = drifted.iter().map(|field| field.path.as_str()).collect();
            assert_eq!(paths, ["spec.backup.storages.a.s3.bucket"], "{reference}");
        }
    }
}
