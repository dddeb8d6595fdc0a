//! The objects in the drill namespace, and the rules for which of them belong to a drill.

use jiff::Timestamp;
use serde_json::{Value, json};

use crate::failure::Failure;
use crate::integrity::operator_image_version;
use crate::model::drill::{CLAIM_NAME, DrillRecords, NAME, SOURCE_ANNOTATION, source_of};
use crate::model::drill_settings::DrillSettings;
use crate::model::json_fields::items;
use crate::model::object::{ObjectId, PXC_GROUP, PXC_KIND, RESTORE_KIND};
use crate::model::observed::{ContainerState, Meta, PodState};
use crate::model::version::Version;

pub(super) const INSTANCE_LABEL: &str = "app.kubernetes.io/instance";
pub(super) const STATEFUL_SET: &str = "leeward-drill-pxc";
const DATABASE_POD: &str = "leeward-drill-pxc-0";

pub(super) const REPLAY_JOB: &str = "pitr-job-leeward-drill-leeward-drill";
pub(super) const OPERATOR_JOBS: [&str; 3] = [
    "restore-job-leeward-drill-leeward-drill",
    "prepare-job-leeward-drill-leeward-drill",
    REPLAY_JOB,
];

/// The operator removes this finalizer from its Jobs only while their finished Restore exists. So
/// leeward removes it itself before it deletes a Job.
const KEEP_JOB_FINALIZER: &str = "internal.percona.com/keep-job";

/// Everything in the drill namespace.
///
/// The caller must list the objects in the order of the fields. If owners were listed before their
/// dependents, a dependent that is created in between would look abandoned. If pods were listed
/// before Jobs, the pod of a Job that finishes in between would lack the verdict.
#[derive(Debug, Clone, Default)]
pub struct DrillObjects {
    pub records: DrillRecords,
    pub jobs: Vec<Value>,
    pub pods: Vec<Value>,
    pub claims: Vec<Value>,
    pub events: Vec<Value>,
    pub restores: Vec<Value>,
    pub clusters: Vec<Value>,
}

/// An object to delete, provided that it still has this UID.
#[derive(Debug, Clone, PartialEq)]
pub struct Removal {
    pub id: ObjectId,
    pub uid: String,
    /// The merge patch that removes the operator's finalizer first.
    pub release: Option<Value>,
}

impl DrillObjects {
    /// Refuses a namespace in which a drill could reach anything but its own objects.
    pub(super) fn check_exclusive(&self, settings: &DrillSettings) -> Result<(), Failure> {
        let is_foreign = |object: &&Value| source_of(object).is_none();
        let is_foreign_claim = |claim: &&Value| claim["metadata"]["labels"][INSTANCE_LABEL] != NAME;
        let shared_operator = self
            .pods
            .iter()
            .find(|pod| is_shared_operator(pod, &settings.namespace));

        for (description, occupant) in [
            ("the cluster", self.clusters.iter().find(is_foreign)),
            ("the Restore", self.restores.iter().find(is_foreign)),
            ("the Job", self.job(NAME).filter(is_foreign)),
            ("the volume claim", self.claim().filter(is_foreign_claim)),
            ("an operator for other namespaces, in pod", shared_operator),
        ] {
            if let Some(object) = occupant {
                return Err(
                    settings.refuse_namespace(&format!("{description} `{}`", name_of(object)))
                );
            }
        }
        Ok(())
    }

    pub fn copy(&self) -> Option<&Value> {
        find(&self.clusters, NAME)
    }

    pub(crate) fn restore(&self) -> Option<&Value> {
        find(&self.restores, NAME)
    }

    pub(super) fn job(&self, name: &str) -> Option<&Value> {
        find(&self.jobs, name)
    }

    /// Returns when a Job has succeeded.
    pub(super) fn completion_time(&self, job: &str) -> Option<Timestamp> {
        let time = self.job(job)?["status"]["completionTime"].as_str()?;
        time.parse().ok()
    }

    fn claim(&self) -> Option<&Value> {
        find(&self.claims, CLAIM_NAME)
    }

    /// Returns the database pod and the pods of the drill's Jobs, oldest first.
    pub(crate) fn drill_pods(&self) -> Vec<PodState> {
        let mut pods: Vec<PodState> = self
            .pods
            .iter()
            .filter(|pod| name_of(pod) == DATABASE_POD || is_drill_job(job_of(pod)))
            .map(PodState::from_value)
            .collect();
        pods.sort_by_key(|pod| pod.meta.created_at);
        pods
    }

    /// Returns the containers that have failed, each with the name of its pod, newest first. A running
    /// replay counts too, because the recoverer can hang after an error of MySQL.
    pub fn suspect_containers(&self) -> Vec<(String, ContainerState)> {
        let mut suspects = Vec::new();
        for pod in self.drill_pods().into_iter().rev() {
            for container in pod.containers {
                let has_failed = container
                    .terminated
                    .as_ref()
                    .is_some_and(|(code, _)| *code != 0);
                if has_failed || (container.is_running && pod.meta.name.starts_with(REPLAY_JOB)) {
                    suspects.push((pod.meta.name.clone(), container));
                }
            }
        }
        suspects
    }

    /// Returns the version of an operator that runs in the drill namespace.
    pub fn operator_version(&self) -> Option<Version> {
        let operators = self.pods.iter().filter(|pod| is_operator(pod));
        operator_image_version(&operators.map(PodState::from_value).collect::<Vec<_>>())
    }

    /// Returns the objects that leeward deletes, in that order. The garbage collector deletes their
    /// pods. No step needs the operator, so a drill that it has never seen is cleaned up too.
    fn deletable(&self) -> impl Iterator<Item = (ObjectId, &Value)> {
        let jobs = self.jobs.iter().filter(|job| is_drill_job(name_of(job)));
        [
            (PXC_GROUP, PXC_KIND, self.copy()),
            (PXC_GROUP, RESTORE_KIND, self.restore()),
        ]
        .into_iter()
        .chain(jobs.map(|job| ("batch", "Job", Some(job))))
        .chain([("", "PersistentVolumeClaim", self.claim())])
        .filter_map(|(group, kind, object)| {
            let meta = Meta::from_object(object?);
            let id = ObjectId::namespaced(group, "v1", kind, &meta.namespace, &meta.name);
            Some((id, object?))
        })
    }

    /// Returns the deletions that have not been requested yet.
    pub(super) fn removals(&self) -> Vec<Removal> {
        let mut removals = Vec::new();
        for (id, object) in self.deletable() {
            let meta = Meta::from_object(object);
            let mut finalizers = meta.finalizers.clone();
            finalizers.retain(|name| name != KEEP_JOB_FINALIZER);
            let release = (finalizers != meta.finalizers).then(|| {
                let version = &object["metadata"]["resourceVersion"];
                json!({"metadata": {"resourceVersion": version, "finalizers": finalizers}})
            });

            if release.is_some() || meta.deletion_requested_at.is_none() {
                removals.push(Removal {
                    id,
                    uid: meta.uid,
                    release,
                });
            }
        }
        removals
    }

    /// Returns the kind and the metadata of each object that has to be gone before the next drill.
    pub(super) fn remaining(&self) -> Vec<(String, Meta)> {
        let pods = self
            .drill_pods()
            .into_iter()
            .map(|pod| ("Pod".to_owned(), pod.meta));
        let others = self
            .deletable()
            .map(|(id, object)| (id.kind, Meta::from_object(object)));
        pods.chain(others).collect()
    }
}

/// Returns the metadata of a new object for the drill of `cluster`.
pub(super) fn new_metadata(namespace: &str, cluster: &str) -> Value {
    json!({"name": NAME, "namespace": namespace, "annotations": {SOURCE_ANNOTATION: cluster}})
}

/// Returns the metadata of a new object that belongs to one copy. A copy that is only planned has
/// no UID to refer to.
pub(super) fn dependent_metadata(copy: &Value) -> Value {
    let owner = Meta::from_object(copy);
    let mut metadata = new_metadata(&owner.namespace, source_of(copy).unwrap_or_default());
    if !owner.uid.is_empty() {
        metadata["ownerReferences"] = json!([
            {"apiVersion": format!("{PXC_GROUP}/v1"), "kind": PXC_KIND, "name": NAME, "uid": owner.uid},
        ]);
    }
    metadata
}

pub(super) fn is_owned_by(object: &Value, owner: &Value) -> bool {
    let references = items(&object["metadata"]["ownerReferences"]);
    references
        .iter()
        .any(|reference| reference["uid"] == owner["metadata"]["uid"])
}

pub(super) fn is_drill_job(name: &str) -> bool {
    name == NAME || OPERATOR_JOBS.contains(&name)
}

fn job_of(pod: &Value) -> &str {
    pod["metadata"]["labels"]["job-name"]
        .as_str()
        .unwrap_or_default()
}

fn name_of(object: &Value) -> &str {
    object["metadata"]["name"].as_str().unwrap_or_default()
}

fn find<'a>(objects: &'a [Value], name: &str) -> Option<&'a Value> {
    objects.iter().find(|object| name_of(object) == name)
}

fn is_operator(pod: &Value) -> bool {
    let name = pod["metadata"]["labels"]["app.kubernetes.io/name"].as_str();
    matches!(
        name,
        Some("percona-xtradb-cluster-operator" | "pxc-operator")
    )
}

/// Returns whether `pod` is an operator that watches other namespaces. A Job in its namespace could
/// use its service account.
fn is_shared_operator(pod: &Value, namespace: &str) -> bool {
    let watches_only_itself = items(&pod["spec"]["containers"])
        .iter()
        .flat_map(|container| items(&container["env"]))
        .filter(|variable| variable["name"] == "WATCH_NAMESPACE")
        .any(|variable| {
            variable["value"] == namespace
                || variable["valueFrom"]["fieldRef"]["fieldPath"] == "metadata.namespace"
        });
    is_operator(pod) && !watches_only_itself
}
