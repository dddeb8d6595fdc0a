//! Tests for choosing and building test backups.
//!
//! The tests verify stage `protect` of incident `a-1122`. The current version of its change has the
//! digest `0a`, and an earlier one has `0b`. A Backup with the state `""` has not started yet.

use super::*;
use crate::model::backup::BackupSpec;
use crate::model::version::Version;

fn rules(version: &str) -> VersionRules {
    VersionRules::new(Version::parse(version).ok(), None).unwrap()
}

fn test_backup(number: u32, stage: &str, state: &str) -> Value {
    json!({
        "metadata": {"name": format!("leeward-a-1122-{number}"), "creationTimestamp": "2026-11-22T10:30:00Z",
            "labels": {INCIDENT_LABEL: "a-1122", STAGE_LABEL: stage}},
        "spec": {"pxcCluster": "c1", "storageName": "b"}, "status": {"state": state, "destination": "s3://dr/x"},
    })
}

fn test_backup_for_change(number: u32, change: &str, state: &str) -> Value {
    let mut backup = test_backup(number, "protect", state);
    backup["metadata"]["labels"][CHANGE_LABEL] = change.into();
    backup
}

fn scheduled(name: &str, storage: &str, created: &str, state: &str) -> Value {
    json!({
        "metadata": {"name": name, "creationTimestamp": created},
        "spec": {"pxcCluster": "c1", "storageName": storage}, "status": {"state": state},
    })
}

fn choose(backups: &[Value], creation: BackupCreation) -> BackupChoice {
    with_settings(|settings| settings.choose(backups, creation))
}

/// Calls `run` with the settings for change `0a`, which moved cluster `c1` to storage `b` at 10:00.
fn with_settings<T>(run: impl FnOnce(&TestBackup<'_>) -> T) -> T {
    let storages = ["b".to_owned()];
    let spec =
        BackupSpec::from_value(&json!({"storages": {"b": {"type": "s3", "s3": {"bucket": "dr"}}}}))
            .unwrap();
    let since = "2026-11-22T10:00:00Z".parse().ok();
    let criteria = ProofCriteria {
        incident: "a-1122",
        cluster: "c1",
        storages: &storages,
        merged_at: since,
        change_digest: "0a",
        spec: &spec,
        settings: &[],
    };

    run(&TestBackup {
        stage: Stage::Protect,
        namespace: "pxc",
        criteria,
        storage: "b",
        rules: rules("1.20.0"),
    })
}

#[test]
fn a_rerun_reuses_the_test_backup_unless_it_failed() {
    let follow = |name: &str| BackupChoice::Follow(name.to_owned());
    let create = |text: &str| BackupChoice::Create(text.to_owned());
    assert_eq!(
        choose(&[], BackupCreation::Allowed),
        create("leeward-a-1122-1")
    );

    for state in ["", "Starting", "Running", "Succeeded"] {
        assert_eq!(
            choose(&[test_backup(1, "protect", state)], BackupCreation::Allowed),
            follow("leeward-a-1122-1"),
            "{state}"
        );
    }

    // Only the test with the highest number counts, so the success of number 9 does not.
    let failed = [
        test_backup(1, "protect", "Failed"),
        test_backup(10, "protect", "Failed"),
        test_backup(9, "protect", "Succeeded"),
    ];
    assert_eq!(
        choose(&failed, BackupCreation::Allowed),
        create("leeward-a-1122-11")
    );
    assert_eq!(
        choose(&failed, BackupCreation::NotAllowed),
        follow("leeward-a-1122-10")
    );
}

#[test]
fn an_unrelated_outdated_or_deleted_test_backup_is_not_reused() {
    let create = |name: &str| BackupChoice::Create(name.to_owned());

    let other_stage = [test_backup(3, "resume", "Succeeded")];
    assert_eq!(
        choose(&other_stage, BackupCreation::Allowed),
        create("leeward-a-1122-4")
    );

    let mut other_cluster = test_backup(1, "protect", "Succeeded");
    other_cluster["spec"]["pxcCluster"] = "c2".into();
    assert_eq!(
        choose(&[other_cluster], BackupCreation::Allowed),
        create("leeward-a-1122-2"),
        "that name is taken"
    );

    // A test from before the change, or on another storage, proves nothing.
    for (pointer, value) in [
        ("/metadata/creationTimestamp", "2026-11-22T09:59:59Z"),
        ("/spec/storageName", "a"),
    ] {
        let mut stale = test_backup(1, "protect", "Succeeded");
        *stale.pointer_mut(pointer).unwrap() = value.into();
        assert_eq!(
            choose(&[stale.clone()], BackupCreation::Allowed),
            create("leeward-a-1122-2"),
            "{pointer}"
        );
        assert_eq!(
            choose(&[stale], BackupCreation::NotAllowed),
            BackupChoice::None,
            "{pointer}"
        );
    }

    let mut deleting = test_backup(1, "protect", "Running");
    deleting["metadata"]["deletionTimestamp"] = "2026-11-22T10:00:00Z".into();
    assert_eq!(
        choose(&[deleting], BackupCreation::Allowed),
        create("leeward-a-1122-2")
    );
}

#[test]
fn a_labelled_test_backup_is_followed_despite_clock_skew() {
    let follow = |name: &str| BackupChoice::Follow(name.to_owned());
    for state in ["", "Starting", "Running", "Succeeded"] {
        for created in [
            "2026-11-22T09:59:40Z",
            "2026-11-20T00:00:00Z",
            "2026-11-23T00:00:00Z",
        ] {
            let mut backup = test_backup_for_change(1, "0a", state);
            backup["metadata"]["creationTimestamp"] = created.into();
            for creation in [BackupCreation::Allowed, BackupCreation::NotAllowed] {
                assert_eq!(
                    choose(&[backup.clone()], creation),
                    follow("leeward-a-1122-1"),
                    "{state} {created}"
                );
            }
        }
    }

    let both = [
        test_backup_for_change(1, "0a", "Running"),
        test_backup_for_change(2, "0a", "Failed"),
    ];
    assert_eq!(
        choose(&both, BackupCreation::Allowed),
        follow("leeward-a-1122-1"),
        "no new test is created while an older one may still succeed"
    );
}

#[test]
fn waits_for_a_test_of_an_earlier_version_of_the_change() {
    let awaited = |earlier: &str, next: &str| BackupChoice::Await {
        earlier: earlier.to_owned(),
        next: next.to_owned(),
    };
    let mut unlabelled = test_backup(1, "protect", "Running");
    unlabelled["metadata"]["creationTimestamp"] = "2026-11-22T09:59:40Z".into();

    for earlier in [test_backup_for_change(1, "0b", "Running"), unlabelled] {
        let wait = awaited("leeward-a-1122-1", "leeward-a-1122-2");
        assert_eq!(
            choose(std::slice::from_ref(&earlier), BackupCreation::Allowed),
            wait
        );
        assert_eq!(
            choose(std::slice::from_ref(&earlier), BackupCreation::NotAllowed),
            BackupChoice::None
        );

        let both = [earlier.clone(), test_backup_for_change(2, "0a", "Failed")];
        assert_eq!(
            choose(&both, BackupCreation::Allowed),
            awaited("leeward-a-1122-1", "leeward-a-1122-3")
        );

        let both = [earlier, test_backup_for_change(2, "0a", "Running")];
        assert_eq!(
            choose(&both, BackupCreation::Allowed),
            BackupChoice::Follow("leeward-a-1122-2".to_owned())
        );
    }

    for final_state in ["Succeeded", "Failed"] {
        let create = BackupChoice::Create("leeward-a-1122-2".to_owned());
        assert_eq!(
            choose(
                &[test_backup_for_change(1, "0b", final_state)],
                BackupCreation::Allowed
            ),
            create,
            "{final_state}"
        );
    }
}

#[test]
fn a_misplaced_or_deleted_backup_is_replaced_or_reported() {
    let mut elsewhere = test_backup_for_change(1, "0a", "Succeeded");
    elsewhere["status"]["destination"] = "s3://old/x".into();
    let mut deleting = test_backup_for_change(1, "0a", "Succeeded");
    deleting["metadata"]["deletionTimestamp"] = "2026-11-22T11:00:00Z".into();
    for unusable in [&elsewhere, &deleting] {
        assert_eq!(
            choose(std::slice::from_ref(unusable), BackupCreation::Allowed),
            BackupChoice::Create("leeward-a-1122-2".to_owned())
        );
        assert_eq!(
            choose(std::slice::from_ref(unusable), BackupCreation::NotAllowed),
            BackupChoice::Follow("leeward-a-1122-1".to_owned())
        );
    }

    let other = scheduled("daily", "b", "2026-11-22T11:00:00Z", "Succeeded");
    assert_eq!(
        choose(&[deleting, other], BackupCreation::NotAllowed),
        BackupChoice::Follow("daily".to_owned())
    );
}

#[test]
fn a_scheduled_backup_counts_if_it_is_on_the_new_storage_and_after_the_change() {
    let all = [
        scheduled("before", "b", "2026-11-22T09:00:00Z", "Succeeded"),
        scheduled("elsewhere", "a", "2026-11-22T12:00:00Z", "Succeeded"),
        scheduled("done", "b", "2026-11-22T11:00:00Z", "Succeeded"),
        scheduled("runs", "b", "2026-11-22T12:00:00Z", "Running"),
    ];

    assert_eq!(
        choose(&all, BackupCreation::NotAllowed),
        BackupChoice::Follow("done".to_owned())
    );
    assert_eq!(
        choose(&all[3..], BackupCreation::NotAllowed),
        BackupChoice::Follow("runs".to_owned())
    );
    assert_eq!(
        choose(&all[..2], BackupCreation::NotAllowed),
        BackupChoice::None
    );
    assert_eq!(
        choose(&all, BackupCreation::Allowed),
        BackupChoice::Create("leeward-a-1122-1".to_owned())
    );
}

#[test]
fn deadlines_follow_the_operator_and_no_finalizer_deletes_the_data() {
    let manifest_for = |version: &str| {
        with_settings(|settings| {
            TestBackup {
                rules: rules(version),
                ..*settings
            }
            .manifest("leeward-a-1122-1", &[])
        })
    };

    let (id, manifest) = manifest_for("1.19.0");
    assert_eq!(
        id.to_string(),
        "PerconaXtraDBClusterBackup pxc/leeward-a-1122-1"
    );

    let expected = json!({
        "pxcCluster": "c1", "storageName": "b", "startingDeadlineSeconds": 300, "suspendedDeadlineSeconds": 1200,
        "runningDeadlineSeconds": 1800, "activeDeadlineSeconds": 14400,
    });
    assert_eq!(manifest["spec"], expected);
    assert_eq!(manifest["metadata"].get("finalizers"), None);

    let labels =
        json!({"leeward/incident": "a-1122", "leeward/stage": "protect", "leeward/change": "0a"});
    assert_eq!(manifest["metadata"]["labels"], labels);

    let deadlines = |version| {
        let (_, manifest) = manifest_for(version);
        let mut spec = manifest["spec"].clone();
        spec.as_object_mut()
            .unwrap()
            .retain(|field, _| field.ends_with("DeadlineSeconds"));
        spec
    };

    // The running deadline includes the time that the Job is suspended.
    let seconds = |field: &str| deadlines("1.19.0")[field].as_u64();
    assert!(seconds("runningDeadlineSeconds") > seconds("suspendedDeadlineSeconds"));
    assert_eq!(deadlines("1.18.0").get("runningDeadlineSeconds"), None);
    assert_eq!(deadlines("1.16.0"), json!({"activeDeadlineSeconds": 14400}));
    assert_eq!(deadlines("1.15.0"), json!({}));
}

#[test]
fn the_number_survives_operators_that_truncate_job_names() {
    let long = "minio-a-and-its-neighbours-1122";
    let name = |version| {
        with_settings(|settings| {
            let criteria = ProofCriteria {
                incident: long,
                ..settings.criteria
            };
            TestBackup {
                rules: rules(version),
                criteria,
                ..*settings
            }
            .name(12)
        })
    };

    assert_eq!(name("1.16.0"), "leeward-minio-a-and-its-neighbours-1122-12");
    assert_eq!(name("1.15.0"), "leeward-minio-a-and-its-ne-12");
}

#[test]
fn the_deadline_follows_the_successful_backups_of_the_cluster() {
    for (cluster, state, hours, expected_hours) in [
        ("c1", "Succeeded", 1, 4),
        ("c1", "Succeeded", 5, 15),
        ("c1", "Failed", 5, 4),
        ("other", "Succeeded", 5, 4),
    ] {
        let earlier = [BackupObject::from_value(&json!({
            "metadata": {"creationTimestamp": "2026-11-21T00:00:00Z"},
            "spec": {"pxcCluster": cluster},
            "status": {"state": state, "completed": format!("2026-11-21T{hours:02}:00:00Z")},
        }))];
        let (_, manifest) = with_settings(|settings| settings.manifest("test", &earlier));
        assert_eq!(
            manifest["spec"]["activeDeadlineSeconds"],
            expected_hours * 3600
        );
    }
}

#[test]
fn a_failed_attempt_extends_the_deadline_on_a_storage_of_the_schedules() {
    let spec = BackupSpec::from_value(&json!({
        "storages": {"b": {"type": "s3", "s3": {"bucket": "dr"}}},
        "schedule": [{"name": "daily", "schedule": "0 3 * * *", "storageName": "b"}],
    }))
    .unwrap();
    let find_deadline_hours = |storage: &str, attempts: &[(&str, u64)]| {
        let to_backup = |(day, (state, hours)): (u8, &(&str, u64))| {
            BackupObject::from_value(&json!({
                "metadata": {"creationTimestamp": format!("2026-11-{day}T00:00:00Z")},
                "spec": {"pxcCluster": "c1", "storageName": storage, "activeDeadlineSeconds": hours * 3600},
                "status": {"state": state},
            }))
        };
        let earlier: Vec<BackupObject> = (10..).zip(attempts).map(to_backup).collect();
        with_settings(|settings| {
            let mut settings = TestBackup {
                storage,
                ..*settings
            };
            settings.criteria.spec = &spec;
            settings.active_deadline(&earlier) / 3600
        })
    };

    let failed = ("Failed", 4);
    assert_eq!(find_deadline_hours("b", &[failed]), 12);
    assert_eq!(find_deadline_hours("b", &[failed, ("Failed", 12)]), 24);
    assert_eq!(find_deadline_hours("b", &[failed, ("Succeeded", 12)]), 4);
    assert_eq!(find_deadline_hours("original", &[failed]), 4);
}
