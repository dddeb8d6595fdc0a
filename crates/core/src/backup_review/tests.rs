use serde_json::{Value, json};

use super::*;
use crate::model::cluster::Cluster;
use crate::model::finding::Level;
use crate::model::incident::{Action, Incident};
use crate::model::live::{Absence, ErrorReason, LiveData, ReadResult, RequestError};
use crate::model::object::{Object, ObjectId};
use crate::model::observed::BackupObject;
use crate::model::path::RepoPath;
use crate::model::version::Version;
use crate::preview::{BackupEffect, DeclaredSecrets};

fn storage(host: &str, bucket: &str) -> Value {
    let s3 = json!({
        "endpointUrl": format!("https://{host}.example:9000"),
        "bucket": bucket,
        "region": "us-east-1",
        "credentialsSecret": "keys",
    });
    json!({"type": "s3", "s3": s3})
}

fn schedule(name: &str, cron: &str, storage: &str, count: u32) -> Value {
    let retention = json!({"type": "count", "count": count});
    json!({"name": name, "schedule": cron, "storageName": storage, "retention": retention})
}

fn daily(name: &str, storage: &str, count: u32) -> Value {
    json!({"schedule": [schedule(name, "0 3 * * *", storage, count)]})
}

/// Merges `patch` into `target`. A null removes its field.
fn merge_patch(target: &mut Value, patch: &Value) {
    let (Some(fields), Some(changes)) = (target.as_object_mut(), patch.as_object()) else {
        return target.clone_from(patch);
    };
    for (key, change) in changes {
        if change.is_null() {
            fields.remove(key);
        } else {
            merge_patch(fields.entry(key).or_insert(Value::Null), change);
        }
    }
}

/// Returns a healthy cluster with `patch` merged into its `spec`.
fn cluster_in(root: &str, patch: &Value) -> Cluster {
    let mut spec = json!({
        "crVersion": "1.20.0",
        "pxc": {"image": "percona/percona-xtradb-cluster:8.0.42-33.1"},
        "backup": {
            "image": "percona/percona-xtrabackup:8.0.35-34.1",
            "pitr": {"enabled": true, "storageName": "binlogs"},
            "schedule": [schedule("daily", "0 3 * * *", "a", 7)],
            "storages": {
                "a": storage("a", "pxc/full"),
                "a-2": storage("a", "pxc/other"),
                "b": storage("b", "dr"),
                "binlogs": storage("a", "pxc/binlogs"),
            },
        },
    });
    merge_patch(&mut spec, patch);
    let object = Object::new(json!({
        "apiVersion": "pxc.percona.com/v1",
        "kind": "PerconaXtraDBCluster",
        "metadata": {"name": "db", "namespace": "shop"},
        "spec": spec,
    }));
    Cluster::from_partial_object(&RepoPath::parse(root).unwrap(), &object, None).unwrap()
}

fn cluster(backup_patch: &Value) -> Cluster {
    cluster_in("db", &json!({"backup": backup_patch}))
}

/// Returns a successful Backup of the schedule `daily` on the storage `a`.
fn backup(day: u8) -> BackupObject {
    BackupObject::from_value(&json!({
        "metadata": {
            "name": format!("cron-{day}"),
            "creationTimestamp": format!("2026-11-{day:02}T03:00:00Z"),
            "labels": {"percona.com/backup-ancestor": "12345-daily"},
        },
        "spec": {"pxcCluster": "db", "storageName": "a"},
        "status": {"state": "Succeeded"},
    }))
}

fn secret(name: &str) -> Object {
    Object::new(json!({
        "apiVersion": "v1", "kind": "Secret", "metadata": {"name": name, "namespace": "shop"},
        "stringData": {"AWS_ACCESS_KEY_ID": "a", "AWS_SECRET_ACCESS_KEY": "b"},
    }))
}

fn declared(before: &[Object], after: &[Object]) -> DeclaredSecrets {
    DeclaredSecrets::from_objects([(before, after)].into_iter())
}

#[derive(Default)]
struct Review {
    operator: Option<Version>,
    backups: Option<Result<Vec<BackupObject>, RequestError>>,
    neighbours: Option<BeforeAndAfter<Neighbours>>,
    secrets: DeclaredSecrets,
    incidents: Vec<Incident>,
    live: LiveData,
}

impl Review {
    fn with_backups(days: impl IntoIterator<Item = u8>) -> Self {
        Self {
            backups: Some(Ok(days.into_iter().map(backup).collect())),
            ..Self::default()
        }
    }

    fn findings(&self, before: Option<Cluster>, after: Cluster) -> Vec<Finding> {
        let change = ClusterChange {
            id: after.backup_source.object.clone(),
            root_index: 0,
            owner_file: Some(RepoPath::parse("sites/new.yaml").unwrap()),
            before,
            after: Some(after),
            replaced: None,
            error: None,
        };
        let operator = OperatorInUse {
            version: self.operator,
            ..OperatorInUse::default()
        };
        change.review(&ReviewFacts {
            operator: BeforeAndAfter {
                before: operator.clone(),
                after: operator,
            },
            backups: self.backups.clone(),
            neighbours: self.neighbours.as_ref(),
            secrets: &self.secrets,
            incidents: &self.incidents,
            live: &self.live,
        })
    }

    /// Also checks that each warning has a hint, and counts as a risk.
    fn warnings(&self, before: Option<Cluster>, after: Cluster) -> Vec<Finding> {
        let id = after.backup_source.object.clone();
        let mut findings = self.findings(before, after);
        findings.retain(|finding| finding.level != Level::Note);
        for warning in &findings {
            assert!(warning.hint.is_some(), "{warning:?}");
            assert!(
                BackupEffect::of(warning, Some(&id)).is_some(),
                "{warning:?}"
            );
        }
        findings
    }

    /// Both arguments are patches of `spec.backup`.
    fn ids(&self, before: &Value, after: &Value) -> Vec<&'static str> {
        ids_of(&self.warnings(Some(cluster(before)), cluster(after)))
    }

    fn first_warning(&self, after: &Value) -> Finding {
        self.warnings(Some(cluster(&json!({}))), cluster(after))
            .remove(0)
    }
}

fn ids_of(findings: &[Finding]) -> Vec<&'static str> {
    findings.iter().map(|finding| finding.id).collect()
}

#[test]
fn each_harmful_edit_gets_its_warning() {
    let hourly = schedule("daily", "0 * * * *", "a", 7);
    let meeting = [
        schedule("daily", "0 3 * * *", "a", 7),
        schedule("weekly", "0 3 * * 6", "a", 4),
    ];
    let claim =
        json!({"resources": {"requests": {"storage": "1G"}}, "accessModes": ["ReadWriteOnce"]});
    let volumes = json!({"type": "filesystem", "volume": {"persistentVolumeClaim": claim}});
    let cases: [(Value, &[&str]); 16] = [
        (
            json!({"schedule": [schedule("monthly", "0 3 1 * *", "a", 7)]}),
            &["backups-rarer"],
        ),
        (daily("daily", "a-2", 7), &["retention-continues"]),
        (
            daily("daily", "b", 7),
            &["retention-continues", "pitr-stays"],
        ),
        (daily("daily", "a", 2), &["retention-shrinks"]),
        (json!({"schedule": [hourly]}), &["retention-shrinks"]),
        (json!({"schedule": meeting}), &["place-shared"]),
        (daily("daily", "typo", 7), &["storage-dangling"]),
        (
            json!({"schedule": [schedule("daily", "0 25 * * *", "a", 7)]}),
            &["cron-hazard"],
        ),
        (json!({"schedule": null}), &["schedule-missing"]),
        (
            json!({"image": "percona/percona-xtrabackup:8.4.0-5.1"}),
            &["image-mismatch"],
        ),
        (
            json!({"storages": {"a": {"s3": {"bucket": null}}}}),
            &["bucket-empty"],
        ),
        (
            json!({"storages": {"a": {"s3": {"bucket": "new"}}}}),
            &["address-edited"],
        ),
        (json!({"pitr": {"enabled": false}}), &["pitr-gap"]),
        (json!({"pitr": {"storageName": "a-2"}}), &["pitr-gap"]),
        (
            json!({"pitr": {"storageName": "nas"}, "storages": {"nas": volumes}}),
            &["pitr-filesystem"],
        ),
        (
            json!({"schedule": daily("new", "a-2", 7)["schedule"], "storages": {"a": null}}),
            &["storage-removed"],
        ),
    ];

    for (edit, expected) in cases {
        assert_eq!(Review::default().ids(&json!({}), &edit), expected, "{edit}");
    }
}

#[test]
fn a_harmless_edit_gets_no_warning() {
    let added = [
        schedule("daily", "0 3 * * *", "a", 7),
        schedule("weekly", "0 5 * * 6", "a", 4),
    ];
    let cases = [
        daily("daily", "a", 14),
        daily("daily", "a", 0),
        daily("renamed", "a", 2),
        daily("renamed", "a-2", 7),
        json!({"schedule": [schedule("daily", "30 1 * * *", "a", 7)]}),
        json!({"schedule": [schedule("daily", "0 3,15 * * *", "a", 14)]}),
        json!({"schedule": [{"name": "daily", "schedule": "0 3 * * *", "storageName": "a", "keep": 7}]}),
        json!({"schedule": [schedule("daily", "${CRON}", "a", 7)]}),
        json!({"schedule": [schedule("daily", "0 3 * * 1-5", "a", 7)]}),
        json!({"schedule": added}),
        json!({"storages": {"b": null, "c": storage("c", "new")}}),
        json!({"storages": {"a": {"s3": {"endpointUrl": "https://A.example:9000/"}}}}),
        json!({"storages": {"a": {"s3": {"bucket": "pxc", "prefix": "full"}}}}),
        json!({"pitr": {"timeBetweenUploads": 30}}),
    ];

    for edit in cases {
        assert_eq!(Review::default().ids(&json!({}), &edit), [""; 0], "{edit}");
    }
}

#[test]
fn the_removal_of_a_schedule_is_no_move() {
    let weekly = schedule("weekly", "0 5 * * 6", "b", 4);
    let both = json!({"schedule": [schedule("daily", "0 3 * * *", "a", 7), weekly]});

    let ids = Review::default().ids(&both, &json!({"schedule": [weekly]}));

    assert_eq!(ids, ["backups-rarer"]);
}

#[test]
fn a_cluster_must_keep_its_volume_claims() {
    let local = cluster_in("db", &json!({"pxc": {"volumeSpec": {"emptyDir": {}}}}));
    let warnings = |before| ids_of(&Review::default().warnings(before, local.clone()));

    assert_eq!(warnings(Some(cluster(&json!({})))), ["restore-fails"]);
    assert_eq!(warnings(None), [""; 0]);
}

#[test]
fn a_problem_from_before_the_change_is_a_note() {
    let broken = daily("daily", "typo", 7);
    let findings =
        Review::default().findings(Some(cluster(&broken)), cluster(&daily("daily", "typo", 9)));

    assert_eq!(ids_of(&findings), ["storage-dangling"]);
    assert_eq!(findings[0].level, Level::Note);
}

#[test]
fn a_step_towards_the_version_of_the_operator_is_no_warning() {
    let review = Review {
        operator: Version::parse("1.19.0").ok(),
        ..Review::default()
    };
    let mismatches = |before: &str, after: &str| {
        let [before, after] =
            [before, after].map(|version| cluster_in("db", &json!({"crVersion": version})));
        let warnings = review.warnings(Some(before), after);
        ids_of(&warnings).contains(&"version-mismatch")
    };

    assert!(mismatches("1.19.0", "1.20.0"));
    assert!(!mismatches("1.15.0", "1.16.0"));
}

#[test]
fn a_value_that_git_does_not_show_is_unknown() {
    let count =
        json!({"name": "daily", "schedule": "0 3 * * *", "storageName": "a", "keep": "${KEEP}"});
    for edit in [
        json!({"storages": {"a": {"s3": {"endpointUrl": "${S3_URL}"}}}}),
        json!({"schedule": [count]}),
    ] {
        assert_eq!(
            Review::default().ids(&json!({}), &edit),
            ["not-checked"],
            "{edit}"
        );
    }
}

#[test]
fn retention_that_keeps_the_data_deletes_no_backup() {
    let keeping = |storage, count| {
        let mut edit = daily("daily", storage, count);
        edit["schedule"][0]["retention"]["deleteFromStorage"] = false.into();
        edit
    };
    let review = Review::default();

    assert_eq!(review.ids(&keeping("a", 7), &keeping("a-2", 2)), [""; 0]);
    assert_eq!(
        review.ids(&keeping("a", 7), &daily("daily", "a", 7)),
        ["retention-shrinks"]
    );
    // The existing Backups already have the finalizer.
    assert_eq!(
        review.ids(&daily("daily", "a", 7), &keeping("a", 2)),
        ["retention-shrinks"]
    );
}

#[test]
fn live_backups_are_named_with_their_days() {
    let warning = Review::with_backups(1..=7).first_warning(&daily("daily", "a", 2));

    let stake = "5 Backups, from `cron-1` to `cron-5`, with restore points on 5 days from 2026-11-01 to 2026-11-05";
    assert!(warning.message.ends_with(stake), "{warning:?}");
}

#[test]
fn live_backups_decide_whether_a_storage_or_a_name_is_free() {
    let moved = daily("renamed", "a-2", 7);
    let mut removed = moved.clone();
    removed["storages"] = json!({"a": null});

    assert_eq!(
        Review::with_backups([1]).ids(&moved, &removed),
        ["storage-removed"]
    );
    assert_eq!(Review::with_backups([]).ids(&json!({}), &removed), [""; 0]);
    assert_eq!(
        Review::with_backups([1]).ids(&moved, &daily("daily", "a-2", 7)),
        ["retention-continues"]
    );
}

#[test]
fn a_failed_list_is_no_proof_that_a_storage_is_empty() {
    let review = Review {
        backups: Some(Err(RequestError::new(ErrorReason::Forbidden, "forbidden"))),
        ..Review::default()
    };
    let mut removed = daily("renamed", "a-2", 7);
    removed["storages"] = json!({"a": null});

    assert_eq!(review.ids(&json!({}), &removed), ["storage-removed"]);
}

#[test]
fn the_hint_of_a_move_has_the_new_address() {
    let target_flags = |edit: &Value| {
        let hint = Review::default().first_warning(edit).hint_text().unwrap();
        assert!(hint.starts_with("leeward propose --action move --incident move-"));
        let (_, flags) = hint.split_once(" --cluster db:db --storage a ").unwrap();
        flags.to_owned()
    };

    let same_server = Review::default().first_warning(&daily("daily", "a-2", 7));
    assert!(!same_server.hint_text().unwrap().contains("propose"));

    assert_eq!(target_flags(&daily("daily", "b", 7)), "--to b");
    assert_eq!(
        target_flags(&json!({"storages": {"a": storage("c", "new/shop")}})),
        "--to a-3 --endpoint https://c.example:9000 --bucket new --prefix shop --region us-east-1 --credentials-secret keys"
    );
}

#[test]
fn a_secret_has_to_exist_and_to_stay() {
    let new_secret = json!({"storages": {"a": {"s3": {"credentialsSecret": "new"}}}});
    let mut review = Review::default();
    assert_eq!(review.ids(&json!({}), &new_secret), [""; 0]);

    let id = ObjectId::namespaced("", "v1", "Secret", "shop", "new");
    (review.live.objects).insert(id, ReadResult::Absent(Absence::Object));
    assert_eq!(review.ids(&json!({}), &new_secret), ["secret-missing"]);

    review.secrets = declared(&[], &[secret("new")]);
    assert_eq!(review.ids(&json!({}), &new_secret), [""; 0]);

    review.secrets = declared(&[secret("new")], &[]);
    assert_eq!(review.ids(&new_secret, &new_secret), ["secret-missing"]);
    assert_eq!(review.ids(&new_secret, &json!({})), ["old-secret"]);
}

#[test]
fn git_alone_shows_a_misspelled_secret_or_key() {
    let mut review = Review {
        secrets: declared(&[secret("keys")], &[secret("keys")]),
        ..Review::default()
    };
    let misspelled = json!({"storages": {"a": {"s3": {"credentialsSecret": "kyes"}}}});
    assert_eq!(review.ids(&json!({}), &misspelled), ["secret-missing"]);

    let mut renamed = secret("keys");
    renamed.value["stringData"] = json!({"ACCESS_KEY": "a"});
    review.secrets = declared(&[secret("keys")], &[renamed.clone()]);
    assert_eq!(review.ids(&json!({}), &json!({})), ["secret-missing"]);

    let unchanged = [renamed];
    review.secrets = declared(&unchanged, &unchanged);
    assert_eq!(review.ids(&json!({}), &json!({})), [""; 0]);
    assert_eq!(
        review.ids(&json!({"pitr": null, "schedule": null}), &json!({})),
        ["secret-missing"]
    );
}

#[test]
fn a_secret_that_moves_or_that_only_another_site_loses_is_not_missing() {
    let (present, absent) = (&[secret("keys")][..], &[][..]);
    let ids = |roots: [(&[Object], &[Object]); 2]| {
        let review = Review {
            secrets: DeclaredSecrets::from_objects(roots.into_iter()),
            ..Review::default()
        };
        review.ids(&json!({}), &json!({}))
    };

    assert_eq!(ids([(present, absent), (absent, present)]), [""; 0]);
    assert_eq!(ids([(present, present), (present, absent)]), [""; 0]);
    assert_eq!(
        ids([(present, absent), (present, present)]),
        ["secret-missing"]
    );
}

#[test]
fn a_copy_of_a_cluster_must_not_share_its_folders() {
    let original = cluster_in("db", &json!({}));
    let warnings = |after: &[Cluster], added: &Cluster| {
        let neighbours = BeforeAndAfter {
            before: Neighbours::new(std::slice::from_ref(&original)),
            after: Neighbours::new(after),
        };
        let review = Review {
            neighbours: Some(neighbours),
            ..Review::default()
        };
        ids_of(&review.warnings(None, added.clone()))
    };

    let copy = cluster_in("staging", &json!({}));
    assert_eq!(
        warnings(&[original.clone(), copy.clone()], &copy),
        ["place-shared"; 2]
    );

    // Another site starts to deploy the same root.
    assert_eq!(
        warnings(std::slice::from_ref(&original), &original),
        ["place-shared"; 2]
    );

    let storages =
        json!({"a": storage("a", "staging"), "binlogs": storage("a", "staging/binlogs")});
    let separate = cluster_in("staging", &json!({"backup": {"storages": storages}}));
    assert_eq!(
        warnings(&[original.clone(), separate.clone()], &separate),
        [""; 0]
    );
}

#[test]
fn only_the_intended_effects_of_a_proposal_get_no_warning() {
    let incident = json!({
        "apiVersion": "leeward/v1", "kind": "Incident", "id": "leave", "stage": "resume", "action": "move",
        "cause": {"name": "", "reason": ""}, "opened_at": "2026-11-22T10:00:00Z",
        "cluster": {"root": "db", "namespace": "shop", "name": "db", "crVersion": ""},
        "from": {"storages": ["a", "binlogs"], "endpoint": "a.example:9000"},
        "to": {"target": "b", "storages": ["b"], "binlogs": "b"}, "schedules": [],
        "pitr": {"was_enabled": true, "storage_was": "binlogs"}, "confirmed_backup": null,
    });
    let review = Review {
        incidents: vec![serde_json::from_value(incident).unwrap()],
        ..Review::default()
    };

    assert_eq!(review.ids(&json!({}), &daily("daily", "b", 7)), [""; 0]);
    assert_eq!(
        review.ids(&json!({}), &daily("daily", "b", 2)),
        ["retention-shrinks"]
    );
    assert_eq!(
        review.ids(&json!({}), &daily("daily", "a-2", 7)),
        ["retention-continues"]
    );

    // leeward never edits the address of a failed storage.
    let mut outage = review;
    outage.incidents[0].action = Action::Failover;
    let edited = json!({"storages": {"a": storage("c", "new")}, "pitr": {"enabled": false}});
    assert_eq!(outage.ids(&json!({}), &edited), ["address-edited"]);
}
