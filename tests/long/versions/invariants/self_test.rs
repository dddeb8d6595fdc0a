//! Tests the invariants themselves: each must fail when a correct result is damaged in the way that
//! it guards against.

use serde_json::{Value, json};

use crate::versions::invariants::{INVARIANTS, MergedStage};
use crate::versions::matrix::{Depth, run_scenario};
use crate::versions::repository::{FAILED_ENDPOINT, ROOT, RepoSpec};
use crate::versions::samples::ClusterCrd;
use crate::versions::scenario::{
    FAILOVER_SCENARIO, PROTECT, RESUME, Scenario, ScenarioStage, ScenarioStep,
};

/// A change to a correct `protect` stage that an invariant has to detect.
struct Violation {
    invariant: &'static str,
    description: &'static str,
    apply: fn(&mut MergedStage),
}

/// `case.files` maps the path of each changed file to its text before and after.
const VIOLATIONS: &[Violation] = &[
    Violation {
        invariant: "no standalone volume",
        description: "adds a claim of its own",
        apply: |case| {
            case.after.objects.push(
            json!({"kind": "PersistentVolumeClaim", "metadata": {"name": "temp-backup-storage"}}),
        );
        },
    },
    Violation {
        invariant: "no standalone volume",
        description: "uses an existing claim",
        apply: |case| {
            add_storage(
                case,
                "buffer",
                json!({"type": "filesystem", "volume": {"persistentVolumeClaim": {"claimName": "x"}}}),
            );
        },
    },
    Violation {
        invariant: "no standalone volume",
        description: "uses a host path",
        apply: |case| {
            add_storage(
                case,
                "buffer",
                json!({"type": "filesystem", "volume": {"hostPath": {"path": "/"}}}),
            );
        },
    },
    Violation {
        invariant: "old storages",
        description: "redirects the old storage",
        apply: |case| {
            case.after.backup_mut()["storages"]["minio-a"]["s3"]["endpointUrl"] =
                json!("https://minio.b.example:9000");
        },
    },
    Violation {
        invariant: "old storages",
        description: "removes the old storage",
        apply: |case| {
            case.after.backup_mut()["storages"]
                .as_object_mut()
                .unwrap()
                .remove("minio-a");
        },
    },
    Violation {
        invariant: "new storages",
        description: "adds a storage that nothing uses",
        apply: |case| {
            add_storage(
                case,
                "minio-secondary",
                json!({"type": "s3", "s3": {"bucket": "b"}}),
            );
        },
    },
    Violation {
        invariant: "new storages",
        description: "leaves out the Secret",
        apply: |case| {
            new_s3(case).remove("credentialsSecret");
        },
    },
    Violation {
        invariant: "new storages",
        description: "leaves the bucket empty",
        apply: |case| {
            new_s3(case).insert("bucket".to_owned(), json!(""));
        },
    },
    Violation {
        invariant: "new storages",
        description: "keeps a schedule on the old storage",
        apply: |case| {
            case.after.backup_mut()["schedule"][0]["storageName"] = json!("minio-a");
        },
    },
    Violation {
        invariant: "other objects",
        description: "adds an object",
        apply: |case| {
            case.after
                .objects
                .push(json!({"kind": "Deployment", "metadata": {"name": "backup"}}));
        },
    },
    Violation {
        invariant: "other objects",
        description: "removes an object",
        apply: |case| {
            case.after.objects.pop();
        },
    },
    Violation {
        invariant: "endpoints",
        description: "leaves out the URL scheme",
        apply: |case| {
            new_s3(case).insert("endpointUrl".to_owned(), json!("minio.b.example:9000"));
        },
    },
    Violation {
        invariant: "endpoints",
        description: "uses the failed endpoint",
        apply: |case| {
            new_s3(case).insert("endpointUrl".to_owned(), json!(FAILED_ENDPOINT));
        },
    },
    Violation {
        invariant: "endpoints",
        description: "writes a command with an `mc` alias",
        apply: |case| {
            case.files.insert(
                format!("{ROOT}/recovery/x/job.yaml"),
                (String::new(), "mc ls local/x".to_owned()),
            );
        },
    },
    Violation {
        invariant: "changed files",
        description: "changes no file",
        apply: |case| {
            case.files.clear();
        },
    },
    Violation {
        invariant: "changed files",
        description: "changes a file of the shared base",
        apply: |case| {
            case.files.insert(
                "base/pxc/cr.yaml".to_owned(),
                ("a".to_owned(), "b".to_owned()),
            );
        },
    },
    Violation {
        invariant: "changed files",
        description: "advises a change outside Git",
        apply: |case| {
            case.report.push_str("kubectl patch pxc cluster1");
        },
    },
    Violation {
        invariant: "reported risks",
        description: "omits a warning",
        apply: |case| {
            case.report = case.report.replace("retention-frozen", "x");
        },
    },
    Violation {
        invariant: "binlog pause",
        description: "leaves point-in-time recovery on",
        apply: |case| {
            case.after.backup_mut()["pitr"]["enabled"] = json!(true);
        },
    },
    Violation {
        invariant: "schedule names",
        description: "keeps a schedule's name",
        apply: |case| {
            case.after.backup_mut()["schedule"][0]["name"] = json!("daily");
        },
    },
    Violation {
        invariant: "binlog storage type",
        description: "sends binlogs to a volume",
        apply: |case| {
            case.after.backup_mut()["pitr"] =
                json!({"enabled": true, "storageName": "unused-volume"});
        },
    },
    Violation {
        invariant: "volume claims",
        description: "adds a volume without a claim",
        apply: |case| {
            add_storage(case, "buffer", json!({"type": "filesystem", "volume": {}}));
        },
    },
    Violation {
        invariant: "collisions",
        description: "gives two schedules one storage",
        apply: |case| {
            case.after.backup_mut()["schedule"][0]["storageName"] =
                case.after.backup()["schedule"][1]["storageName"].clone();
        },
    },
    Violation {
        invariant: "old backups",
        description: "removes the credentials of old backups",
        apply: |case| {
            case.after
                .objects
                .retain(|object| object["kind"] != "ExternalSecret");
        },
    },
    Violation {
        invariant: "name limits",
        description: "makes a name too long",
        apply: |case| {
            // One character more than fits into the operator's label.
            case.after.backup_mut()["schedule"][0]["name"] = json!("d".repeat(58));
        },
    },
    Violation {
        invariant: "schedule settings",
        description: "drops the retention",
        apply: |case| {
            case.after.backup_mut()["schedule"][0]
                .as_object_mut()
                .unwrap()
                .remove("retention");
        },
    },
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

/// Runs steps of a failover on operator 1.19.
fn run_failover(steps: &'static [ScenarioStep]) -> MergedStage {
    let scenario = Scenario {
        steps,
        ..FAILOVER_SCENARIO
    };

    run_scenario(
        &ClusterCrd::embedded("1.19.0"),
        &RepoSpec::new("1.19.0"),
        &scenario,
        Depth::Commits,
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

#[test_with::executable(kustomize || kubectl)]
#[test]
fn each_invariant_detects_its_violations() {
    let correct = run_failover(&[PROTECT]);
    assert_eq!(correct.stage, ScenarioStage::Protect);

    for violation in VIOLATIONS {
        let mut case = correct.clone();
        (violation.apply)(&mut case);
        assert!(
            find_invariant(violation.invariant)(&case).is_err(),
            "`{}` accepts a recovery that {}",
            violation.invariant,
            violation.description
        );
    }
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn binlogs_with_another_endpoint_or_secret_are_detected() {
    let correct = run_failover(&[PROTECT, RESUME]);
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
            has_own_test
                || VIOLATIONS
                    .iter()
                    .any(|violation| violation.invariant == name),
            "{name}"
        );
    }
}
