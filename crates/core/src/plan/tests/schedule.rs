//! Schedules: names that retention counts by, expressions, retention.

use super::fixture::Case;
use crate::model::incident::{Action, Incident, MovedSchedule, Stage};
use crate::model::name::IncidentId;

/// A base whose one moving schedule has a retention of this text.
fn retention(text: &str) -> Case {
    Case::failover().base(&format!("schedule: [{{name: daily, schedule: 0 0 * * *, storageName: minio-a, {text}}}]"))
}

#[test]
fn refuses_names_that_are_too_long_or_taken() {
    let name = "a".repeat(58);
    Case::failover().base(&format!("schedule: [{{name: {name}, schedule: 0 0 * * *, storageName: minio-a}}]")).says(
        "schedule-name-long",
        &format!("refuse: schedule name `{name}` has 58 characters, but the operator runs only names up to 57\n  hint: shorten the name of the schedule"),
    );
    let base = "schedule: [{name: daily, schedule: 0 0 * * *, storageName: minio-a}, {name: daily-inc1, \
        schedule: 1 1 * * *, storageName: archive}]";
    Case::failover().base(base).says(
        "schedule-name-taken",
        "refuse: schedule name `daily-inc1` is taken: the operator prunes by name, and would delete backups on both storages\n  hint: --incident ID",
    );
}

#[test]
fn refuses_a_name_whose_backups_another_incident_left_behind() {
    let incident = Case::failover().plan().incident.unwrap();
    let moved = MovedSchedule {
        was: "daily-inc1".to_owned(),
        now: "daily-inc1-inc0".to_owned(),
        storage_was: "minio-a".to_owned(),
        retention_was: serde_json::Value::Null,
    };
    let before = Incident { id: "inc0".to_owned(), schedules: vec![moved], ..incident };
    Case::failover().know(|subject| subject.history.push(before)).says(
        "schedule-name-taken",
        "refuse: schedule name `daily-inc1` is taken: the operator prunes by name, and would delete backups on both storages\n  hint: --incident ID",
    );
}

#[test]
fn backups_that_leave_a_buffer_get_their_retention_back() {
    for (text, version, back) in [
        ("keep: 7", "1.20.0", (Some(7), true)),
        ("keep: 7", "1.17.0", (Some(7), true)),
        ("retention: {type: count, count: 7, deleteFromStorage: false}", "1.20.0", (Some(7), false)),
        ("type: full", "1.20.0", (None, false)),
    ] {
        // Returns the failover of what a case moved to a buffer.
        let leave = |case: Case, storage: &str| {
            let plan = case.plan();
            Case::failover().operator(version).know(|subject| {
                storage.clone_into(&mut subject.storage);
                subject.history = case.subject.history;
                subject.history.extend(plan.incident);
                subject.bare.backup = plan.desired.clone();
                subject.current.backup = plan.desired;
            })
        };
        let to_buffer = |case: Case, id: &str| {
            case.ask(|request| (request.action, request.incident) = (Action::Buffer, IncidentId::parse(id).unwrap()))
        };
        let volumes = "{type: filesystem, size: 1Gi}";
        let first = to_buffer(retention(text).operator(version).target("nas", volumes), "inc8");
        let next = leave(first, "nas");
        let second = leave(to_buffer(next.clone().target("san", volumes), "inc9"), "san");
        let moved = next.clone().ask(|request| request.action = Action::Move).merged();
        let moved = moved.ask(|request| request.stage = Stage::Resume);
        for case in [&next, &second, &moved] {
            assert_eq!(case.plan().desired.schedules[0].keeps(), back, "{text}");
        }
        let asked = next.ask(|request| request.retention = Some(3));
        assert_eq!(asked.plan().desired.schedules[0].keeps().0, Some(3));
    }
}

#[test]
fn refuses_backups_of_one_name() {
    let base = "schedule: [{name: daily, schedule: 0 0 * * *, storageName: minio-a}, {name: copy, schedule: \
        0 0 * * *, storageName: a-very-long-storage-2}]";
    let storages = "storages: {a-very-long-storage-2: {type: s3, s3: {bucket: x, endpointUrl: 'https://d'}}}";
    let case = Case::failover().base(base).base(storages);
    let long = "{type: s3, endpoint: 'https://b:9000', bucket: dr, credentialsSecret: b-keys}";
    case.target("a-very-long-storage-1", long).says(
        "backup-name-shared",
        "refuse: schedules `daily-inc1` and `copy` run at the same time, and their storage names share the prefix `a-very-long-stor`: both backups get the same name, and one is lost\n  hint: give the target another name",
    );
    let before = "schedule: [{name: a, schedule: 0 0 * * *, storageName: archive}, {name: b, schedule: 0 0 * \
        * *, storageName: archive}, {name: daily, schedule: 1 0 * * *, storageName: minio-a}]";
    Case::failover().base(before).says(
        "backup-name-shared",
        "warn: schedules `a` and `b` run at the same time, and their storage names share the prefix `archive`: both backups get the same name, and one is lost\n  hint: give the target another name",
    );
}

#[test]
fn warns_about_crons_that_the_operator_does_not_survive() {
    for (cron, text) in [
        (
            "'@every 1h'",
            "warn: cron `@every 1h` of schedule `daily-inc1`: `@every` crashes the operator's reconcile: later schedules do not run and nothing is pruned, although the cluster shows ready\n  hint: change a minute of the cron in the base",
        ),
        (
            "54 9 * * 5",
            "warn: cron `54 9 * * 5` of schedule `daily-inc1`: its checksum is too short, which crashes the operator at the next run\n  hint: change a minute of the cron in the base",
        ),
        (
            "0 0 0 * * *",
            "warn: cron `0 0 0 * * *` of schedule `daily-inc1`: the operator cannot parse it as five fields\n  hint: change a minute of the cron in the base",
        ),
    ] {
        Case::failover()
            .base(&format!("schedule: [{{name: daily, schedule: {cron}, storageName: minio-a}}]"))
            .says("cron-hazard", text);
    }
    let every = "schedule: [{name: daily, schedule: '@every 1h', storageName: minio-a}]";
    Case::failover().base(every).operator("1.11.0").says("cron-hazard", "");
}

#[test]
fn says_that_backups_under_the_old_names_are_kept() {
    Case::failover().says(
        "retention-frozen",
        "warn: existing backups of `daily` on `minio-a` are kept and no longer pruned: delete them by hand once you no longer need them",
    );
    let old = Case::failover().operator("1.11.0").findings("retention-frozen");
    assert!(old.ends_with("once you no longer need them, but not while the storage is down: their data would stay"));
}

#[test]
fn says_that_backups_under_the_old_names_are_pruned_again_after_the_return() {
    let back = |case: Case| {
        case.merged().ask(|request| {
            request.stage = Stage::Failback;
            request.confirmed_backup = Some("home-1".to_owned());
        })
    };
    back(Case::failover()).says(
        "retention-continues",
        "warn: retention of `daily` counts the backups from before the incident again: each new one deletes the oldest",
    );
    back(retention("keep: 0")).says("retention-continues", "");
}

#[test]
fn says_what_retention_means_on_this_operator() {
    retention("keep: 3").says(
        "retention-meaning",
        "note: `keep` of schedule `daily` becomes `retention`, which also deletes old backups from the storage",
    );
    retention("keep: 3, retention: {type: count, count: 5}").says(
        "retention-meaning",
        "note: schedule `daily` has both `keep` and `retention`: the operator uses `retention`",
    );
    retention("retention: {type: count, count: 5}").operator("1.17.0").says(
        "retention-meaning",
        "note: `retention` of schedule `daily` has no effect: operator 1.17.0 only knows `keep`",
    );
    let kept = retention("retention: {type: count, count: 5, deleteFromStorage: false}");
    kept.says(
        "retention-meaning",
        "note: schedule `daily` has `deleteFromStorage: false`: pruned backups stay in the bucket, but lose their Backup object",
    );
    kept.know(|subject| {
        let cr = crate::model::version::Version::parse("1.17.0").unwrap();
        subject.rules = crate::model::version::Rules::new(Some(subject.rules.operator), Some(cr)).unwrap();
    })
    .says(
        "retention-meaning",
        "note: `deleteFromStorage: false` of schedule `daily` has no effect with crVersion 1.17.0: pruning deletes the data",
    );
}

#[test]
fn says_that_lifecycle_rules_go_on() {
    Case::failover().says(
        "bucket-lifecycle",
        "note: not checked: lifecycle rules on the bucket of `minio-a` would go on deleting old backups while no new ones arrive",
    );
}

#[test]
fn shortened_names_fit_and_stay_distinct() {
    let stem = "a".repeat(56);
    let base = format!(
        "schedule: [{{name: {stem}1, schedule: 0 0 * * *, storageName: minio-a}}, \
        {{name: {stem}2, schedule: 0 0 * * 0, storageName: minio-a}}]"
    );
    let case =
        Case::failover().ask(|request| request.incident = IncidentId::parse("a-quite-long-incident-id").unwrap());

    let plan = case.base(&base).plan();

    assert!(!plan.is_refused(), "{:?}", plan.findings);
    let schedules = &plan.desired.schedules;
    assert!(schedules.iter().all(|schedule| schedule.name.len() <= 57 && schedule.storage.len() <= 63));
    assert_ne!(schedules[0].name, schedules[1].name);
    assert_ne!(schedules[0].storage, schedules[1].storage);
}
