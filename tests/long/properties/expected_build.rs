//! Compares the kustomize output of a deployed folder before and after a recovery.
//!
//! The rules come from docs/internals/operator.md 0. They share no code with leeward's planner, so
//! they cannot share its bugs.

use serde_json::{Map, Value, json};

use crate::reference_build::BuiltObjects;

/// The S3 endpoint that is down in every generated case.
const FAILED_ENDPOINT: &str = "minio.a.example:9000";

/// The recovery that the test asked leeward for.
pub(crate) struct ExpectedRecovery<'a> {
    pub(crate) incident: &'a str,
    /// Whether backups go to volumes instead of S3.
    pub(crate) is_buffer: bool,
    /// Whether the stage `resume` has turned point-in-time recovery on again.
    pub(crate) is_resumed: bool,
}

/// Returns whether a schedule or the binlog collector of the cluster uses the failed endpoint.
pub(crate) fn writes_to_failed_endpoint(cluster: &Value) -> bool {
    let backup = &cluster["spec"]["backup"];
    let pitr = &backup["pitr"];
    schedules(backup)
        .iter()
        .any(|schedule| is_on_failed_endpoint(backup, &schedule["storageName"]))
        || (pitr["enabled"] == json!(true) && is_on_failed_endpoint(backup, &pitr["storageName"]))
}

/// Asserts that the selected clusters have left the failed endpoint, and that nothing else has
/// changed.
pub(crate) fn assert_recovered(
    expected: &ExpectedRecovery,
    before: &BuiltObjects,
    after: &BuiltObjects,
    is_selected: impl Fn(&Value) -> bool,
) {
    let keys = |objects: &BuiltObjects| objects.keys().cloned().collect::<Vec<_>>();
    assert_eq!(keys(before), keys(after), "objects were added or removed");
    for (key, old_object) in before {
        let new_object = &after[key];
        if old_object["kind"] != "PerconaXtraDBCluster" || !is_selected(old_object) {
            assert_eq!(old_object, new_object, "{key} must not change");
            continue;
        }

        let other_fields = |object: &Value| {
            let mut object = object.clone();
            object["spec"]["backup"] = Value::Null;
            object
        };
        assert_eq!(
            other_fields(old_object),
            other_fields(new_object),
            "{key} changed outside its backup block"
        );

        println!(
            "{key}: {} -> {}",
            old_object["spec"]["backup"]["schedule"], new_object["spec"]["backup"]["schedule"]
        );
        check_backup_spec(
            expected,
            &old_object["spec"]["backup"],
            &new_object["spec"]["backup"],
        );
    }
}

fn check_backup_spec(expected: &ExpectedRecovery, before: &Value, after: &Value) {
    for (field, value) in before.as_object().unwrap() {
        if !["storages", "schedule", "pitr"].contains(&field.as_str()) {
            assert_eq!(value, &after[field], "{field}");
        }
    }
    let old = schedules(before);
    let new = schedules(after);
    assert_eq!(old.len(), new.len(), "schedules were added or removed");

    let mut destinations = Vec::new();
    for (old, new) in old.iter().zip(new) {
        if is_on_failed_endpoint(before, &old["storageName"]) {
            check_moved_schedule(expected, old, new);
            assert_usable_storage(expected, after, &new["storageName"]);
            destinations.push((
                location(after, &new["storageName"]),
                new["schedule"].clone(),
            ));
        } else {
            assert_eq!(old, new, "a schedule on a healthy storage must not change");
        }
    }

    // Two backups that start in the same second at the same S3 location overwrite each other.
    if !expected.is_buffer {
        for (index, destination) in destinations.iter().enumerate() {
            assert!(
                !destinations[index + 1..].contains(destination),
                "same location and cron: {destination:?}"
            );
        }
    }

    for (name, storage) in before["storages"].as_object().unwrap() {
        assert_eq!(storage, &after["storages"][name], "storage {name} stays");
    }

    check_pitr(expected, before, after);
}

/// A moved schedule gets the incident id as a suffix, and keeps its cron and retention. A buffer
/// keeps two backups.
fn check_moved_schedule(expected: &ExpectedRecovery, old: &Value, new: &Value) {
    let original = old["name"].as_str().unwrap();
    assert_eq!(
        new["name"],
        json!(format!("{original}-{}", expected.incident))
    );
    assert!(
        new["name"].as_str().unwrap().len() <= 57,
        "the name does not fit into the operator's label"
    );
    assert_eq!(old["schedule"], new["schedule"]);

    let old_count = if old["retention"]["count"].is_u64() {
        &old["retention"]["count"]
    } else {
        &old["keep"]
    };
    let new_count = if new["keep"].is_u64() {
        &new["keep"]
    } else {
        &new["retention"]["count"]
    };
    assert_eq!(new_count, old_count, "retention count: {old} {new}");

    // A `retention` that leeward has rewritten must be complete.
    if let Some(retention) = new["retention"].as_object()
        && old["retention"] != new["retention"]
    {
        let fields: Vec<&str> = retention.keys().map(String::as_str).collect();
        assert_eq!(fields, ["count", "deleteFromStorage", "type"]);
        let old_setting = old["retention"].get("deleteFromStorage");
        let expected_deletion = old_setting.cloned().unwrap_or(json!(true));
        assert_eq!(retention["deleteFromStorage"], expected_deletion);
    }

    let other_fields = |schedule: &Value| {
        let mut fields: Map<String, Value> = schedule.as_object().unwrap().clone();
        fields.retain(|field, _| {
            !["name", "schedule", "storageName", "retention", "keep"].contains(&field.as_str())
        });
        fields
    };

    assert_eq!(other_fields(old), other_fields(new));
}

/// Asserts that a storage is not on the failed endpoint and has the fields that the operator needs.
fn assert_usable_storage(expected: &ExpectedRecovery, after: &Value, name: &Value) {
    let storage = &after["storages"][name.as_str().unwrap()];
    assert!(
        !is_on_failed_endpoint(after, name),
        "{name} is on the failed endpoint"
    );

    if expected.is_buffer {
        let volume = &storage["volume"]["persistentVolumeClaim"];
        assert!(
            volume["accessModes"].is_array()
                && volume["resources"]["requests"]["storage"].is_string(),
            "{storage}"
        );
    } else {
        let text = |field: &str| storage["s3"][field].as_str().unwrap_or_default();
        assert!(
            !text("bucket").is_empty() && !text("bucket").starts_with('/'),
            "{storage}"
        );
        assert!(
            ["minio-b-keys", "archive-keys"].contains(&text("credentialsSecret")),
            "{storage}"
        );
    }
}

/// Binlog collection stays off from the failover until `resume`, and for as long as backups go to a
/// buffer.
fn check_pitr(expected: &ExpectedRecovery, before: &Value, after: &Value) {
    let old = &before["pitr"];
    let new = &after["pitr"];
    let is_on = old["enabled"] == json!(true);
    let is_affected = is_on && is_on_failed_endpoint(before, &old["storageName"]);

    let mut expected_pitr = old.clone();
    if is_on && (expected.is_buffer || is_affected) {
        expected_pitr["enabled"] = json!(expected.is_resumed && !expected.is_buffer);
    }

    if is_affected && !expected.is_buffer {
        assert_usable_storage(expected, after, &new["storageName"]);
        let binlog_location = location(after, &new["storageName"]);
        for schedule in schedules(after) {
            assert_ne!(
                location(after, &schedule["storageName"]),
                binlog_location,
                "binlogs are mixed with backups"
            );
        }
        expected_pitr["storageName"] = new["storageName"].clone();
    }

    assert_eq!(&expected_pitr, new, "pitr");
}

fn schedules(backup: &Value) -> &[Value] {
    backup["schedule"].as_array().map_or_default(Vec::as_slice)
}

fn is_on_failed_endpoint(backup: &Value, name: &Value) -> bool {
    let storage = &backup["storages"][name.as_str().unwrap()];
    storage["s3"]["endpointUrl"]
        .as_str()
        .is_some_and(|url| url.contains(FAILED_ENDPOINT))
}

/// Returns the endpoint, bucket and prefix of a storage.
fn location(backup: &Value, name: &Value) -> Value {
    let s3 = &backup["storages"][name.as_str().unwrap()]["s3"];
    json!([s3["endpointUrl"], s3["bucket"], s3["prefix"]])
}
