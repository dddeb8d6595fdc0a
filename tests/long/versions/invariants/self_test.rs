//! Tests the invariants themselves: each must fail when a correct result is damaged in the way that
//! it guards against.

use serde_json::{Value, json};

use crate::versions::invariants::{INVARIANTS, MergedStage};
use crate::versions::matrix::{RunCounts, run_scenario};
use crate::versions::repository::{FAILED_ENDPOINT, ROOT, RepoSpec};
use crate::versions::samples::ClusterCrd;
use crate::versions::scenario::{RecoveryKind, SCENARIOS, Scenario, ScenarioStage};

/// The failover scenario's steps are: a refused `resume`, `protect`, a refused `resume`, `resume`.
const STEPS_THROUGH_PROTECT: usize = 2;
const STEPS_THROUGH_RESUME: usize = 4;

type Damage = fn(&mut MergedStage);

/// The name of an invariant, and a change to a correct `protect` stage that violates it.
const VIOLATIONS: [(&str, Damage); 26] = [
    ("no standalone volume", |case| {
        case.after.objects.push(
            json!({"kind": "PersistentVolumeClaim", "metadata": {"name": "temp-backup-storage"}}),
        );
    }),
    ("no standalone volume", |case| {
        add_storage(
            case,
            "buffer",
            json!({"type": "filesystem", "volume": {"persistentVolumeClaim": {"claimName": "x"}}}),
        );
    }),
    ("no standalone volume", |case| {
        add_storage(
            case,
            "buffer",
            json!({"type": "filesystem", "volume": {"hostPath": {"path": "/"}}}),
        );
    }),
    ("old storages", |case| {
        case.after.backup_mut()["storages"]["minio-a"]["s3"]["endpointUrl"] =
            json!("https://minio.b.example:9000");
    }),
    ("old storages", |case| {
        drop(
            case.after.backup_mut()["storages"]
                .as_object_mut()
                .unwrap()
                .remove("minio-a"),
        );
    }),
    ("new storages", |case| {
        add_storage(
            case,
            "minio-secondary",
            json!({"type": "s3", "s3": {"bucket": "b"}}),
        );
    }),
    ("new storages", |case| {
        drop(new_s3(case).remove("credentialsSecret"));
    }),
    ("new storages", |case| {
        drop(new_s3(case).insert("bucket".to_owned(), json!("")));
    }),
    ("new storages", |case| {
        case.after.backup_mut()["schedule"][0]["storageName"] = json!("minio-a");
    }),
    ("other objects", |case| {
        case.after
            .objects
            .push(json!({"kind": "Deployment", "metadata": {"name": "backup"}}));
    }),
    ("other objects", |case| drop(case.after.objects.pop())),
    ("endpoints", |case| {
        drop(new_s3(case).insert("endpointUrl".to_owned(), json!("minio.b.example:9000")));
    }),
    ("endpoints", |case| {
        drop(new_s3(case).insert("endpointUrl".to_owned(), json!(FAILED_ENDPOINT)));
    }),
    ("endpoints", |case| {
        drop(case.files.insert(
            format!("{ROOT}/recovery/x/job.yaml"),
            (String::new(), "mc ls local/x".to_owned()),
        ));
    }),
    ("changed files", |case| case.files.clear()),
    ("changed files", |case| {
        drop(case.files.insert(
            "base/pxc/cr.yaml".to_owned(),
            ("a".to_owned(), "b".to_owned()),
        ));
    }),
    ("changed files", |case| {
        case.report.push_str("kubectl patch pxc cluster1");
    }),
    ("reported risks", |case| {
        case.report = case.report.replace("retention-frozen", "x");
    }),
    ("binlog pause", |case| {
        case.after.backup_mut()["pitr"]["enabled"] = json!(true);
    }),
    ("schedule names", |case| {
        case.after.backup_mut()["schedule"][0]["name"] = json!("daily");
    }),
    ("binlog storage type", |case| {
        case.after.backup_mut()["pitr"] = json!({"enabled": true, "storageName": "fs-pvc"});
    }),
    ("volume claims", |case| {
        add_storage(case, "buffer", json!({"type": "filesystem", "volume": {}}));
    }),
    ("collisions", |case| {
        case.after.backup_mut()["schedule"][0]["storageName"] =
            case.after.backup()["schedule"][1]["storageName"].clone();
    }),
    ("old backups", |case| {
        case.after
            .objects
            .retain(|object| object["kind"] != "ExternalSecret");
    }),
    ("name limits", |case| {
        // One character more than fits into the operator's label.
        case.after.backup_mut()["schedule"][0]["name"] = json!("d".repeat(58));
    }),
    ("schedule settings", |case| {
        drop(
            case.after.backup_mut()["schedule"][0]
                .as_object_mut()
                .unwrap()
                .remove("retention"),
        );
    }),
];

fn add_storage(case: &mut MergedStage, name: &str, entry: Value) {
    case.after.backup_mut()["storages"][name] = entry;
}

/// Returns the `s3` block of the storage that the first schedule has moved to.
fn new_s3(case: &mut MergedStage) -> &mut serde_json::Map<String, Value> {
    let backup = case.after.backup_mut();
    let name = backup["schedule"][0]["storageName"]
        .as_str()
        .unwrap()
        .to_owned();
    backup["storages"][name]["s3"].as_object_mut().unwrap()
}

/// Runs the first `steps` steps of the failover scenario on operator 1.19.
fn run_failover(steps: usize) -> MergedStage {
    let scenario = SCENARIOS
        .iter()
        .find(|scenario| scenario.kind == RecoveryKind::Failover)
        .unwrap();
    let scenario = Scenario {
        steps: &scenario.steps[..steps],
        ..*scenario
    };

    run_scenario(
        &ClusterCrd::load("1.19.0"),
        &RepoSpec::new("1.19.0"),
        &scenario,
        &mut RunCounts::default(),
    )
    .unwrap()
}

fn find_invariant(name: &str) -> super::Invariant {
    let (_, check) = INVARIANTS
        .into_iter()
        .find(|(candidate, _)| *candidate == name)
        .unwrap();
    check
}

#[test_with::path(../shared/data/pxc-operator)]
#[test_with::executable(kustomize || kubectl)]
#[test]
fn each_invariant_detects_its_violations() {
    let correct = run_failover(STEPS_THROUGH_PROTECT);
    assert_eq!(correct.stage, ScenarioStage::Protect);

    for (index, (name, damage)) in VIOLATIONS.iter().enumerate() {
        let mut case = correct.clone();
        damage(&mut case);
        assert!(
            find_invariant(name)(&case).is_err(),
            "`{name}` does not detect violation {index}"
        );
    }
}

#[test_with::path(../shared/data/pxc-operator)]
#[test_with::executable(kustomize || kubectl)]
#[test]
fn binlogs_with_another_endpoint_or_secret_are_detected() {
    let correct = run_failover(STEPS_THROUGH_RESUME);
    assert_eq!(correct.stage, ScenarioStage::Resume);

    let check = find_invariant("binlog connection");
    assert_eq!(check(&correct), Ok(()));
    for (field, value) in [
        ("credentialsSecret", "other"),
        ("endpointUrl", "https://minio.c.example"),
    ] {
        let mut case = correct.clone();
        case.after.backup_mut()["storages"]["minio-b-binlogs"]["s3"][field] = json!(value);
        assert!(check(&case).is_err(), "{field}");
    }
}

#[test]
fn every_invariant_is_tested_with_a_violation() {
    for (name, _) in INVARIANTS {
        let has_own_test = name == "binlog connection";
        assert!(
            has_own_test || VIOLATIONS.iter().any(|(violated, _)| *violated == name),
            "{name}"
        );
    }
}
