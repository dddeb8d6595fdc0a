//! Compares the schemas that are embedded in leeward with the API server's OpenAPI documents,
//! defaulting and pruning.

use std::time::Duration;

use leeward_core::model::object::ObjectId;
use leeward_core::model::yaml;
use leeward_core::preview::schema::KindSchema;
use serde_json::{Value, json};

use crate::support::schema_diff::first_schema_difference;
use crate::testbed::kubernetes::ControlPlane;
use crate::testbed::wait::wait_until;
use crate::testbed::{Testbed, pxc_objects};

/// How long the API server may take to publish a new CRD.
const SETTLE_TIMEOUT: Duration = Duration::from_mins(1);
const NAMESPACE: &str = "schema-samples";
const GROUP: &str = "pxc.percona.com";
/// The operator version whose CRDs are installed.
const OPERATOR_VERSION: Option<&str> = Some("1.20.0");
/// The Kubernetes version that the embedded schemas come from.
pub(crate) const KUBERNETES_VERSION: &str = "1.34";
/// The group and kind of built-in types that have an embedded schema.
const BUILT_IN: [(&str, &str); 9] = [
    ("", "ConfigMap"),
    ("", "PersistentVolumeClaim"),
    ("", "Pod"),
    ("", "Secret"),
    ("", "Service"),
    ("apps", "StatefulSet"),
    ("batch", "CronJob"),
    ("policy", "PodDisruptionBudget"),
    ("rbac.authorization.k8s.io", "Role"),
];

/// Returns the id of an arbitrary object of this kind.
fn object_id(group: &str, version: &str, kind: &str) -> ObjectId {
    let [group, version, kind] = [group, version, kind].map(str::to_owned);
    ObjectId {
        group,
        version,
        kind,
        namespace: None,
        name: "any".to_owned(),
    }
}

/// Returns an id for each served version of each of the operator's CRDs.
fn operator_kinds(kubernetes: &ControlPlane) -> Vec<ObjectId> {
    let list = kubernetes
        .read("/apis/apiextensions.k8s.io/v1/customresourcedefinitions")
        .unwrap();
    let crds = list["items"]
        .as_array()
        .unwrap()
        .iter()
        .filter(|crd| crd["spec"]["group"] == GROUP);
    let ids_of = |crd: &Value| {
        let kind = crd["spec"]["names"]["kind"].as_str().unwrap().to_owned();
        let versions = crd["spec"]["versions"].as_array().unwrap().clone();
        let served_versions = versions
            .into_iter()
            .filter(|version| version["served"] == true);
        served_versions
            .map(|version| object_id(GROUP, version["name"].as_str().unwrap(), &kind))
            .collect::<Vec<_>>()
    };

    crds.flat_map(ids_of).collect()
}

/// Waits until the API server publishes the schema of a kind, and returns it.
fn fetch_schema(kubernetes: &ControlPlane, id: &ObjectId) -> KindSchema {
    let path = if id.group.is_empty() {
        format!("api/{}", id.version)
    } else {
        format!("apis/{}/{}", id.group, id.version)
    };
    let schema = wait_until(SETTLE_TIMEOUT, || {
        let document = kubernetes.read(&format!("/openapi/v3/{path}"))?;
        KindSchema::from_openapi(&document, id)
            .ok_or_else(|| format!("no `{}` in `{path}`", id.kind))
    });

    schema.unwrap()
}

fn assert_schema_matches(kubernetes: &ControlPlane, id: &ObjectId) {
    let served = fetch_schema(kubernetes, id);
    let embedded = KindSchema::embedded(id, OPERATOR_VERSION).unwrap();

    let mut node_count = 0;
    assert_eq!(
        first_schema_difference(&id.kind, &embedded.root, &served.root, &mut node_count),
        None
    );
    // Two empty schemas would match too.
    assert!(
        node_count > 5,
        "{id}: only {node_count} fields were compared"
    );
}

pub(crate) fn embedded_operator_schemas_match_the_server(testbed: &Testbed) {
    let env = testbed.preview_env();
    pxc_objects::install_crds(&env.kubernetes);

    let kinds = operator_kinds(&env.kubernetes);
    // Guards against a listing that misses kinds.
    assert_eq!(kinds.len(), 5, "{kinds:?}");
    for id in kinds {
        assert_schema_matches(&env.kubernetes, &id);
    }
}

pub(crate) fn embedded_kubernetes_schemas_match_the_server(testbed: &Testbed) {
    let env = testbed.preview_env();
    for (group, kind) in BUILT_IN {
        assert_schema_matches(&env.kubernetes, &object_id(group, "v1", kind));
    }
}

pub(crate) fn defaulting_and_pruning_match_the_server(testbed: &Testbed) {
    let env = testbed.preview_env();
    pxc_objects::install_crds(&env.kubernetes);

    env.kubernetes.create_namespace(NAMESPACE).unwrap();
    for sample in samples() {
        let id = object_id(GROUP, "v1", sample["kind"].as_str().unwrap());
        let schema = KindSchema::embedded(&id, OPERATOR_VERSION).unwrap();

        // Predict what the server stores: prune unknown fields, then add defaults.
        let mut predicted = sample.clone();
        schema
            .undeclared_fields(&sample)
            .iter()
            .for_each(|path| crate::support::fields::remove(&mut predicted, path));
        schema.apply_defaults(&mut predicted);

        assert_ne!(
            predicted, sample,
            "the sample must need defaulting or pruning"
        );

        let args = [
            "create",
            "--dry-run=server",
            "--validate=ignore",
            "-o",
            "json",
            "-f",
            "-",
        ];

        let stored = wait_until(SETTLE_TIMEOUT, || {
            env.kubernetes
                .kubectl_with_input(&args, &sample.to_string())
        })
        .unwrap();
        let mut stored: Value = serde_json::from_str(&stored).unwrap();
        let metadata = stored["metadata"].as_object_mut().unwrap();
        // Drop the metadata that the server generates, such as `uid`.
        metadata.retain(|name, _| {
            ["name", "namespace", "finalizers", "annotations", "labels"].contains(&name.as_str())
        });

        assert_eq!(stored, predicted);
    }
}

/// Returns samples for the 1.20 CRDs: the full 1.19 cluster, which has fields that were since
/// removed, a cluster with nulls and unknown fields, and a Restore.
fn samples() -> [Value; 3] {
    let read_sample = |file: &str| {
        let mut value = yaml::parse_documents(&pxc_objects::read_release_file(file))
            .unwrap()
            .remove(0);
        value["metadata"]["namespace"] = NAMESPACE.into();
        value
    };
    let mut irregular = pxc_objects::sample_cluster(NAMESPACE);
    irregular["spec"]["unknownSection"] = json!({"unknownList": [1]});
    irregular["spec"]["pxc"]["sidecars"] = Value::Null;
    irregular["spec"]["backup"]["pitr"] =
        json!({"enabled": true, "storageName": "minio", "timeBetweenUploads": null});
    irregular["spec"]["backup"]["storages"]["minio"]["s3"]["unknown"] = json!("x");
    irregular["spec"]["updateStrategy"] = Value::Null;

    let mut restore = read_sample("1.19.0/deploy/backup/restore.yaml");
    restore["spec"]["pitr"] = json!({
        "type": "latest",
        "backupSource": {"storageName": "minio", "unknown": 1},
        "date": null,
    });
    [read_sample("1.19.0/deploy/cr.yaml"), irregular, restore]
}
