//! Tests the validator itself: it must find pruned fields and invalid values, and accept the
//! operator's samples.

use serde_json::{Value, json};

use crate::versions::samples::{ClusterCrd, VERSIONS, minor_version, upstream_cluster};
use crate::versions::validator::validate;

/// Returns a cluster with one S3 storage and one schedule. The fields of `schedule` are added to a
/// valid default.
fn cluster(s3: &Value, schedule: &Value) -> Value {
    let mut full_schedule =
        json!({"name": "daily", "schedule": "0 0 * * *", "storageName": "minio-a"});
    for (name, value) in schedule.as_object().unwrap() {
        full_schedule[name] = value.clone();
    }
    json!({
        "apiVersion": "pxc.percona.com/v1",
        "kind": "PerconaXtraDBCluster",
        "metadata": {"name": "c", "labels": {"a": "b"}},
        "spec": {
            "backup": {
                "image": "i",
                "storages": {"minio-a": {"type": "s3", "s3": s3}},
                "schedule": [full_schedule],
            },
        },
    })
}

#[test]
fn finds_the_fields_that_each_version_prunes() {
    let with_ca = cluster(
        &json!({"bucket": "b", "caBundle": {"name": "ca", "key": "ca.crt"}}),
        &json!({}),
    );
    let with_retention = cluster(
        &json!({}),
        &json!({"retention": {"type": "count", "count": 3}}),
    );
    let with_prefix = cluster(&json!({"prefix": "p"}), &json!({"keep": 3}));
    // For each version, the errors of the three clusters. An empty string means none.
    let errors = VERSIONS.map(|version| {
        let crd = ClusterCrd::embedded(version);
        [&with_ca, &with_retention, &with_prefix]
            .map(|object| validate(crd.schema("v1"), object).join(", "))
    });
    let ca = "/spec/backup/storages/minio-a/s3/caBundle: pruned";
    let retention = "/spec/backup/schedule/0/retention: pruned";
    let prefix = "/spec/backup/storages/minio-a/s3/prefix: pruned";

    // `retention` exists since 1.18, `caBundle` since 1.19 and `prefix` since 1.20.
    for (version, errors) in VERSIONS.into_iter().zip(errors) {
        let expected = match minor_version(version) {
            ..=17 => [ca, retention, prefix],
            18 => [ca, "", prefix],
            19 => ["", "", prefix],
            20.. => ["", "", ""],
        };
        assert_eq!(errors, expected, "{version}");
    }
}

#[test_with::path(../shared/data/pxc-operator)]
#[test]
fn finds_invalid_values() {
    let crd = ClusterCrd::upstream("1.20.0");
    let errors = |s3: Value, schedule: Value| {
        validate(crd.schema("v1"), &cluster(&s3, &schedule)).join(", ")
    };
    let s3 = "/spec/backup/storages/minio-a/s3";
    assert_eq!(
        errors(json!({"bucket": 7}), json!({})),
        format!("{s3}/bucket: not of type \"string\"")
    );
    assert_eq!(
        errors(json!({"bucket": null}), json!({})),
        format!("{s3}/bucket: null")
    );
    assert_eq!(
        errors(json!({"caBundle": {"name": "ca"}}), json!({})),
        format!("{s3}/caBundle: `key` is missing")
    );
    assert_eq!(
        errors(json!({"forcePathStyle": "yes"}), json!({})),
        format!("{s3}/forcePathStyle: not of type \"boolean\"")
    );

    let retention_errors = errors(
        json!({}),
        json!({"retention": {"type": "days", "count": -1}}),
    );
    let retention = "/spec/backup/schedule/0/retention";
    assert_eq!(
        retention_errors,
        format!(
            "{retention}/count: -1 against minimum 0, {retention}/type: \"days\" against enum [\"count\"]"
        )
    );

    // All errors of one object are reported together.
    let mut invalid = cluster(&json!({}), &json!({"storageName": "x"}));
    invalid["spec"]["backup"]["schedule"][0]
        .as_object_mut()
        .unwrap()
        .remove("storageName");
    invalid["spec"]["backup"]["backoffLimit"] = json!(5_000_000_000_u64);
    invalid["spec"]["backup"]["pitr"] =
        json!({"resources": {"limits": {"cpu": true, "memory": "1 GB"}}});
    let errors = validate(crd.schema("v1"), &invalid);
    let expected = [
        "/spec/backup/backoffLimit: 5000000000 against format \"int32\"",
        "/spec/backup/pitr/resources/limits/cpu: not of type null",
        "/spec/backup/schedule/0: `storageName` is missing",
    ];

    assert!(
        expected
            .iter()
            .all(|error| errors.contains(&(*error).to_owned())),
        "{errors:#?}"
    );
    // The remaining error quotes a long regular expression, so only its start is compared.
    assert_eq!(errors.len(), 4, "{errors:#?}");
    assert!(
        errors[2]
            .starts_with("/spec/backup/pitr/resources/limits/memory: \"1 GB\" against pattern"),
        "{errors:#?}"
    );
}

#[test]
fn reports_an_unimplemented_keyword() {
    let schema = json!({"type": "object", "not": {"required": ["a"]}});
    assert_eq!(
        validate(&schema, &json!({})),
        [": keyword `not` is not implemented"]
    );
}

#[test_with::path(../shared/data/pxc-operator)]
#[test]
fn passes_every_sample_of_the_operator() {
    for version in VERSIONS {
        let object: Value = serde_yaml::from_str(&upstream_cluster(version)).unwrap();
        assert_eq!(
            validate(ClusterCrd::upstream(version).schema("v1"), &object),
            Vec::<String>::new(),
            "{version}"
        );
    }
}
