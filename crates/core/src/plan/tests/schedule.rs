//! Tests of schedule names, cron expressions and retention.
//!
//! In the fixture, incident `inc1` moves schedule `daily` away from `minio-a` and renames it to
//! `daily-inc1`. The storage `archive` is not affected. An expected `""` means no finding.

use super::fixture::PlanCase;
use crate::model::incident::{Action, Incident, MovedSchedule, Stage};
use crate::model::name::IncidentId;

/// Returns a failover whose only schedule has these additional YAML fields.
fn with_retention(text: &str) -> PlanCase {
    PlanCase::failover().patch_manifest(&format!(
        "schedule: [{{name: daily, schedule: 0 0 * * *, storageName: minio-a, {text}}}]"
    ))
}

#[test]
fn refuses_names_that_are_too_long_or_taken() {
    let name = "a".repeat(58);
    PlanCase::failover().patch_manifest(&format!("schedule: [{{name: {name}, schedule: 0 0 * * *, storageName: minio-a}}]")).assert_findings(
        "schedule-name-long",
        &format!("refuse: schedule name `{name}` has 58 characters, but the operator runs only names up to 57\n  hint: shorten the name of the schedule"),
    );
    let schedule_patch = "schedule: [{name: daily, schedule: 0 0 * * *, storageName: minio-a}, {name: daily-inc1, \
        schedule: 1 1 * * *, storageName: archive}]";

    PlanCase::failover()
        .patch_manifest(schedule_patch)
        .assert_findings(
            "schedule-name-taken",
            "refuse: schedule name `daily-inc1` is taken: the operator prunes by name, and \
             would delete backups on both storages\n  \
             hint: --incident ID",
        );
}

#[test]
fn refuses_a_name_that_another_incident_used() {
    let incident = PlanCase::failover().plan().incident.unwrap();
    let moved = MovedSchedule {
        original_name: "daily-inc1".to_owned(),
        new_name: "daily-inc1-inc0".to_owned(),
        original_storage: "minio-a".to_owned(),
        original_retention: serde_json::Value::Null,
    };
    let earlier_incident = Incident {
        id: "inc0".to_owned(),
        schedules: vec![moved],
        ..incident
    };

    PlanCase::failover()
        .with_subject(|subject| subject.other_incidents.push(earlier_incident))
        .assert_findings(
            "schedule-name-taken",
            "refuse: schedule name `daily-inc1` is taken: the operator prunes by name, and \
             would delete backups on both storages\n  \
             hint: --incident ID",
        );
}

#[test]
fn backups_that_leave_a_buffer_get_their_retention_back() {
    // A buffer of volumes shortens the retention. `expected` is the restored one, as (backups to
    // keep, whether pruning deletes their data).
    for (fields, version, expected) in [
        ("keep: 7", "1.20.0", (Some(7), true)),
        ("keep: 7", "1.17.0", (Some(7), true)),
        (
            "retention: {type: count, count: 7, deleteFromStorage: false}",
            "1.20.0",
            (Some(7), false),
        ),
        // A schedule without any retention.
        ("type: full", "1.20.0", (None, false)),
    ] {
        // Merges `case`, and returns a new failover away from its buffer `storage`.
        let fail_over_from = |case: PlanCase, storage: &str| {
            let plan = case.plan();
            PlanCase::failover()
                .with_operator(version)
                .with_subject(|subject| {
                    storage.clone_into(&mut subject.storage);
                    subject.other_incidents = case.subject.other_incidents;
                    subject.other_incidents.extend(plan.incident);
                    subject.without_overlay.backup = plan.desired_spec.clone();
                    subject.current.backup = plan.desired_spec;
                })
        };

        let to_buffer = |case: PlanCase, id: &str| {
            case.with_request(|request| {
                request.action = Action::Buffer;
                request.incident = IncidentId::parse(id).unwrap();
            })
        };
        let volumes = "{type: filesystem, size: 1Gi}";
        let first_buffer = to_buffer(
            with_retention(fields)
                .with_operator(version)
                .with_target("nas", volumes),
            "inc8",
        );

        let after_one_buffer = fail_over_from(first_buffer, "nas");
        let after_two_buffers = fail_over_from(
            to_buffer(after_one_buffer.clone().with_target("san", volumes), "inc9"),
            "san",
        );
        let after_planned_move = after_one_buffer
            .clone()
            .with_request(|request| request.action = Action::Move)
            .merged();
        let after_planned_move =
            after_planned_move.with_request(|request| request.stage = Stage::Resume);

        for case in [&after_one_buffer, &after_two_buffers, &after_planned_move] {
            assert_eq!(
                case.plan().desired_spec.schedules[0].retention(),
                expected,
                "{fields}"
            );
        }

        let overridden = after_one_buffer.with_request(|request| request.retention = Some(3));
        let (kept_backups, _) = overridden.plan().desired_spec.schedules[0].retention();
        assert_eq!(kept_backups, Some(3));
    }
}

#[test]
fn reports_colliding_backup_names() {
    let schedule_patch = "schedule: [{name: daily, schedule: 0 0 * * *, storageName: minio-a}, {name: copy, schedule: \
        0 0 * * *, storageName: a-very-long-storage-2}]";
    let storages =
        "storages: {a-very-long-storage-2: {type: s3, s3: {bucket: x, endpointUrl: 'https://d'}}}";
    let case = PlanCase::failover()
        .patch_manifest(schedule_patch)
        .patch_manifest(storages);
    let target = "{type: s3, endpoint: 'https://b:9000', bucket: dr, credentialsSecret: b-keys}";
    case.with_target("a-very-long-storage-1", target)
        .assert_findings(
            "backup-name-shared",
            "refuse: schedules `daily-inc1` and `copy` run at the same time, and their storage \
             names share the prefix `a-very-long-stor`: both backups get the same name, and \
             one is lost\n  \
             hint: give the target another name",
        );

    // A collision that existed before the failover is only a warning.
    let existing_collision = "schedule: [{name: a, schedule: 0 0 * * *, storageName: archive}, {name: b, schedule: 0 0 * \
        * *, storageName: archive}, {name: daily, schedule: 1 0 * * *, storageName: minio-a}]";
    PlanCase::failover()
        .patch_manifest(existing_collision)
        .assert_findings(
            "backup-name-shared",
            "warn: schedules `a` and `b` run at the same time, and their storage names share \
         the prefix `archive`: both backups get the same name, and one is lost\n  \
         hint: give the target another name",
        );
}

#[test]
fn warns_about_crons_that_break_the_operator() {
    for (cron, text) in [
        (
            "'@every 1h'",
            "warn: cron `@every 1h` of schedule `daily-inc1`: `@every` crashes the operator's \
             reconcile: later schedules do not run and nothing is pruned, although the cluster \
             shows ready\n  \
             hint: write minute, hour, day, month and weekday, such as `0 3 * * *`",
        ),
        (
            "54 9 * * 5",
            "warn: cron `54 9 * * 5` of schedule `daily-inc1`: its checksum is too short, \
             which crashes the operator at the next run\n  \
             hint: change a minute of the cron",
        ),
        (
            "0 0 0 * * *",
            "warn: cron `0 0 0 * * *` of schedule `daily-inc1`: it does not have five fields, \
             so the schedule never runs\n  \
             hint: write minute, hour, day, month and weekday, such as `0 3 * * *`",
        ),
        (
            "0 3 * * 7",
            "warn: cron `0 3 * * 7` of schedule `daily-inc1`: the operator does not accept its \
             weekday, so the schedule never runs\n  \
             hint: use 0 to 6, or `sun` to `sat`, in the last field: Sunday is `0`",
        ),
    ] {
        PlanCase::failover()
            .patch_manifest(&format!(
                "schedule: [{{name: daily, schedule: {cron}, storageName: minio-a}}]"
            ))
            .assert_findings("cron-hazard", text);
    }

    // Operator 1.11 can run `@every`.
    let every = "schedule: [{name: daily, schedule: '@every 1h', storageName: minio-a}]";
    PlanCase::failover()
        .patch_manifest(every)
        .with_operator("1.11.0")
        .assert_findings("cron-hazard", "");
}

#[test]
fn warns_that_old_backups_are_no_longer_pruned() {
    PlanCase::failover().assert_findings(
        "retention-frozen",
        "warn: existing backups of `daily` on `minio-a` are kept, and are not pruned unless \
         the schedule returns there",
    );
    let on_old_operator = PlanCase::failover()
        .with_operator("1.11.0")
        .findings("retention-frozen");
    assert!(
        on_old_operator.ends_with("deleting one while the storage is down leaves its data behind")
    );
}

#[test]
fn warns_that_old_backups_are_pruned_again_after_failback() {
    let failback = |case: PlanCase| {
        case.merged().with_request(|request| {
            request.stage = Stage::Failback;
            request.confirmed_backup = Some("home-1".to_owned());
        })
    };
    failback(PlanCase::failover()).assert_findings(
        "retention-continues",
        "warn: retention of `daily` resumes: each new backup deletes the oldest one. Whether the \
         backups from before the incident still have their data was not checked",
    );

    failback(with_retention("keep: 0")).assert_findings("retention-continues", "");
}

#[test]
fn explains_version_dependent_retention_settings() {
    with_retention("keep: 3").assert_findings(
        "retention-meaning",
        "note: `keep` of schedule `daily` becomes `retention`, which also deletes old \
         backups from the storage",
    );
    with_retention("keep: 3, retention: {type: count, count: 5}").assert_findings(
        "retention-meaning",
        "note: schedule `daily` has both `keep` and `retention`: the operator uses \
         `retention`",
    );
    with_retention("retention: {type: count, count: 5}")
        .with_operator("1.17.0")
        .assert_findings(
            "retention-meaning",
            "note: `retention` of schedule `daily` has no effect: operator 1.17.0 only knows \
             `keep`",
        );
    let keeps_data = with_retention("retention: {type: count, count: 5, deleteFromStorage: false}");
    keeps_data.assert_findings(
        "retention-meaning",
        "note: schedule `daily` has `deleteFromStorage: false`: pruned backups stay in the \
         bucket, but lose their Backup object",
    );

    keeps_data
        .with_subject(|subject| {
            let cr = crate::model::version::Version::parse("1.17.0").unwrap();
            subject.rules =
                crate::model::version::VersionRules::new(Some(subject.rules.operator), Some(cr))
                    .unwrap();
        })
        .assert_findings(
            "retention-meaning",
            "note: `deleteFromStorage: false` of schedule `daily` has no effect with crVersion \
         1.17.0: pruning deletes the data",
        );
}

#[test]
fn notes_that_bucket_lifecycle_rules_still_apply() {
    PlanCase::failover().assert_findings(
        "bucket-lifecycle",
        "note: not checked: lifecycle rules on the bucket of `minio-a` would go on \
         deleting old backups while no new ones arrive",
    );
}

#[test]
fn shortened_names_fit_and_stay_distinct() {
    // Schedule names can have 57 characters, and storage names 63. These two schedules are at the
    // limit, and differ only in their last character.
    let stem = "a".repeat(56);
    let schedule_patch = format!(
        "schedule: [{{name: {stem}1, schedule: 0 0 * * *, storageName: minio-a}}, \
        {{name: {stem}2, schedule: 0 0 * * 0, storageName: minio-a}}]"
    );
    let case = PlanCase::failover().with_request(|request| {
        request.incident = IncidentId::parse("a-quite-long-incident-id").unwrap();
    });

    let plan = case.patch_manifest(&schedule_patch).plan();

    assert!(!plan.is_refused(), "{:?}", plan.findings);
    let schedules = &plan.desired_spec.schedules;
    assert!(
        schedules
            .iter()
            .all(|schedule| schedule.name.len() <= 57 && schedule.storage.len() <= 63)
    );
    assert_ne!(schedules[0].name, schedules[1].name);
    assert_ne!(schedules[0].storage, schedules[1].storage);
}

const WITH_INCREMENTS: &str = "schedule: [{name: weekly, schedule: 0 3 * * 0, storageName: minio-a}, \
     {name: hourly, schedule: 0 * * * *, storageName: minio-a, type: incremental}]";

#[test]
fn a_schedule_of_an_unknown_type_stays_with_the_others_of_its_storage() {
    let case = PlanCase::failover().patch_manifest(WITH_INCREMENTS);
    case.assert_findings("schedule-type-unknown", "");

    let storages = case.plan().incident.unwrap().destination.storages;
    assert_eq!(storages, ["minio-b-weekly"]);

    let at_other_times =
        PlanCase::failover().patch_manifest(&WITH_INCREMENTS.replace("0 * * * *", "30 * * * *"));
    assert_eq!(
        at_other_times.plan().incident.unwrap().destination.storages,
        storages
    );
}

#[test]
fn refuses_to_move_a_schedule_of_an_unknown_type_to_volumes() {
    PlanCase::buffer().patch_manifest(WITH_INCREMENTS).assert_findings(
        "schedule-type-unknown",
        "refuse: schedule `hourly` has the type `incremental`, which leeward does not know, so it moves only to S3, and \
         only with all schedules of `minio-a`\n  hint: choose a target on S3, or make the schedule take full backups first",
    );

    let full = WITH_INCREMENTS.replace("incremental", "full");
    PlanCase::buffer()
        .patch_manifest(&full)
        .assert_findings("schedule-type-unknown", "");
}

#[test]
fn a_planned_move_keeps_each_chain_of_backups_on_a_storage_of_its_own() {
    let resumed = PlanCase::failover()
        .patch_manifest("storages: {archive: {s3: {endpointUrl: 'https://a:9000'}}}")
        .patch_manifest(
            "schedule: [{name: a, schedule: 0 1 * * *, storageName: minio-a}, {name: b, schedule: 0 2 * * *, storageName: archive}, \
             {name: c, schedule: 0 3 * * *, storageName: minio-a, type: incremental}, \
             {name: d, schedule: 0 4 * * *, storageName: archive, type: incremental}]",
        )
        .with_request(|request| request.action = Action::Move)
        .merged()
        .confirm_resume();
    resumed.assert_findings("schedule-type-unknown", "");

    let schedules = resumed.plan().desired_spec.schedules;
    let storages: Vec<&str> = schedules
        .iter()
        .map(|schedule| schedule.storage.as_str())
        .collect();
    assert_eq!(
        storages,
        ["minio-b-a", "minio-b-b", "minio-b-a", "minio-b-b"]
    );
}
