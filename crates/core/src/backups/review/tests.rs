//! Tests of the verdicts on the Backups of a [`Case`].

use serde_json::json;

use super::*;
use crate::backups::fixture::{Case, complete, day, gone, unreadable};
use crate::model::observed::{BackupState, PROBE_PURPOSE};

fn verdicts(case: &Case) -> Vec<Verdict> {
    let backups = case.decide().backups.into_iter();
    backups.map(|(_, verdict)| verdict).collect()
}

/// Returns the verdict on the only candidate.
#[track_caller]
fn verdict(case: &Case) -> Verdict {
    let [only] = verdicts(case).try_into().unwrap();
    only
}

fn kept_by_daily(until: u8) -> Verdict {
    Err(Hold::Retention("daily".to_owned(), Expiry::At(day(until))))
}

fn kept_for_its_times(until: u8) -> Verdict {
    Err(Hold::RestorePoints(Expiry::At(day(until))))
}

/// Returns a case whose only candidate may go.
fn expired() -> Case {
    Case::new()
        .backup("new", 22, &complete())
        .three_days_later()
}

fn restore(cluster: &str, state: &str, mut spec: Value) -> RestoreObject {
    spec["pxcCluster"] = cluster.into();
    RestoreObject::from_value(
        &json!({"metadata": {"name": "r1"}, "spec": spec, "status": {"state": state}}),
    )
}

#[test]
fn a_backup_stays_for_its_own_retention_even_if_another_restores_the_same_times() {
    let covered = || {
        Case::new()
            .backup("old", 20, &complete())
            .binlogs("old", 25)
            .backup("new", 22, &complete())
    };

    let daily = covered().backup("old", 24, &complete());
    assert_eq!(verdict(&daily), kept_by_daily(27));
    assert_eq!(verdict(&covered().three_days_later()), Ok(Release::Expired));

    let weekly = covered().of_schedule(Some("weekly-old-1121"));
    let fourth_sunday = Expiry::At("2026-12-20T05:00:00Z".parse().unwrap());
    assert_eq!(
        verdict(&weekly.three_days_later()),
        Err(Hold::Retention("weekly".to_owned(), fourth_sunday))
    );
}

#[test]
fn retention_counts_the_backups_under_both_names_of_a_schedule() {
    let case = Case::new()
        .backup("new", 20, &complete())
        .backup("new", 21, &complete())
        .backup("old", 22, &complete());
    assert_eq!(verdicts(&case), [kept_by_daily(26), kept_by_daily(27)]);

    let case = case.backup("old", 23, &complete());
    assert_eq!(verdicts(&case), [Ok(Release::Expired), kept_by_daily(26)]);
    assert_eq!(
        case.decide().describe_lost_restore_points().unwrap(),
        "2026-11-20 03:00 UTC"
    );
}

#[test]
fn backups_that_have_lost_their_data_do_not_count_for_retention() {
    let case = Case::new()
        .backup("new", 22, &complete())
        .backup("old", 23, &gone())
        .backup("old", 24, &gone())
        .backup("old", 25, &complete());

    assert_eq!(verdict(&case), kept_by_daily(27));
}

#[test]
fn a_backup_without_a_known_limit_stays_until_a_person_gives_it_up() {
    let with_schedule = |name| {
        Case::new()
            .backup("new", 22, &complete())
            .of_schedule(name)
            .three_days_later()
    };
    let mut unlimited = with_schedule(Some("daily"));
    unlimited.schedules[1]["keep"] = Value::Null;

    for (mut case, hold) in [
        (with_schedule(None), Hold::OnDemand),
        // Only its name looks like that of a renamed schedule.
        (
            with_schedule(Some("daily-archive")),
            Hold::UnknownSchedule("daily-archive".to_owned()),
        ),
        (
            unlimited,
            Hold::Retention("daily".to_owned(), Expiry::Never),
        ),
    ] {
        assert!(hold.is_expected() && hold.can_be_lifted());
        assert_eq!(verdict(&case), Err(hold.clone()));

        case.given_up = vec!["new-22".to_owned()];
        assert_eq!(verdict(&case), Ok(Release::GivenUp(hold)));
    }
}

#[test]
fn giving_up_needs_the_name_of_a_candidate_or_a_storage() {
    let is_accepted = |name: &str, storages: &[&str]| {
        let mut case = expired();
        case.given_up = vec![name.to_owned()];
        case.selected = storages.iter().map(|&name| name.to_owned()).collect();
        case.with_review(|review| review.check_given_up().is_ok())
    };

    assert!(is_accepted("new-22", &[]) && is_accepted("all", &["new"]));
    assert!(!is_accepted("all", &[]));
    assert!(!is_accepted("old-23", &[]) && !is_accepted("new-22", &["old"]));
}

#[test]
fn only_a_newer_complete_backup_replaces_one_that_was_given_up() {
    let outage = || {
        let mut case = Case::new().backup("old", 20, &complete());
        case.given_up = vec![ALL_BACKUPS.to_owned()];
        case.backup("new", 22, &complete())
    };

    assert_eq!(verdict(&outage()), Err(Hold::NoNewerBackup));
    for data in [gone(), unreadable()] {
        let case = outage().backup("old", 24, &data);
        assert_eq!(verdict(&case), Err(Hold::NoCompleteBackup));
        assert!(case.decide().failed_check.unwrap().contains("`old-24`"));
    }

    let mut case = outage()
        .backup("old", 24, &complete())
        .backup("old", 25, &gone());
    assert!(matches!(verdict(&case), Ok(Release::GivenUp(_))));
    case.checked.clear();
    assert!(case.decide().needs_checks());
}

#[test]
fn a_pending_restore_holds_what_it_may_need() {
    let other_backup = || json!({"backupName": "old-23"});
    let by_name = || json!({"backupName": "new-22"});
    let by_source = json!({"backupSource": {"destination": "s3://new/new-22-full"}});

    // (the Restore, whether `db` is stopped, whether the Backup stays)
    for (restore, is_stopped, is_held) in [
        (restore("db", "Restoring", other_backup()), false, true),
        (restore("db", "Failed", other_backup()), true, true),
        (restore("db", "Failed", other_backup()), false, false),
        (restore("db", "Failed", by_name()), false, true),
        (restore("db", "Succeeded", by_name()), true, false),
        (restore("copy", "", by_name()), false, true),
        (restore("copy", "Restoring", by_source), false, true),
        (restore("copy", "Restoring", other_backup()), true, false),
    ] {
        let mut case = expired();
        case.given_up = vec!["new-22".to_owned()];
        case.is_stopped = is_stopped;
        case.restores = Some(vec![restore.clone()]);

        let expected = is_held.then(|| Hold::Restore("r1".to_owned()));
        assert_eq!(verdict(&case).err(), expected, "{restore:?}");
    }

    let mut case = expired();
    case.restores = None;
    assert_eq!(verdict(&case), Err(Hold::RestoresNotRead));
}

#[test]
fn a_test_backup_stays_for_the_times_that_the_original_binlogs_lack() {
    let with_first = |first: Case| {
        let case = first
            .test_backup("new", 22, &complete())
            .binlogs("new", 25)
            .backup("old", 24, &complete())
            .binlogs("old", 25);
        verdict(&case)
    };
    let first = |data| Case::new().backup("old", 20, &data);

    assert_eq!(
        with_first(first(complete()).binlogs("old", 25)),
        Ok(Release::Covered)
    );
    for first in [
        first(complete()).binlogs("old", 23),
        first(complete()).binlogs("new", 25),
        first(unreadable()).binlogs("old", 25),
        first(gone()),
    ] {
        assert_eq!(with_first(first), kept_for_its_times(27));
    }
}

#[test]
fn a_backup_covers_restore_points_only_for_as_long_as_it_stays() {
    // Retention deletes the backup of the 19th one day before it would delete the test backup.
    let case = Case::new()
        .backup("old", 19, &complete())
        .binlogs("old", 25)
        .backup("old", 20, &gone())
        .test_backup("new", 22, &complete())
        .backup("old", 24, &complete());

    assert_eq!(verdict(&case), kept_for_its_times(27));
}

#[test]
fn a_test_backup_goes_on_a_storage_in_use_too() {
    let tested = |data| Case::new().test_backup("old", 22, &data);
    let replace = |case: Case| case.backup("old", 24, &complete());

    assert_eq!(verdict(&tested(complete())), Err(Hold::NoNewerBackup));
    assert_eq!(
        verdict(&replace(tested(complete()))),
        kept_for_its_times(27)
    );
    assert_eq!(
        verdict(&replace(tested(unreadable()))),
        kept_for_its_times(27)
    );
    assert_eq!(verdict(&replace(tested(gone()))), Ok(Release::Damaged));
    assert_eq!(
        verdict(&tested(complete()).three_days_later()),
        Ok(Release::Expired)
    );
}

#[test]
fn an_open_incident_holds_the_backups_of_the_schedule_that_it_has_renamed() {
    let mut case = Case::new()
        .backup("new", 22, &complete())
        .of_schedule(Some("hourly"))
        .three_days_later();
    case.incidents.storages_in_play = [("new".to_owned(), "new-1122".to_owned())].into();

    assert_eq!(verdict(&case), Err(Hold::Incident("new-1122".to_owned())));
}

#[test]
fn a_test_backup_stays_while_advance_relies_on_it() {
    let tested = || Case::new().test_backup("old", 22, &complete());

    let mut case = tested().three_days_later();
    case.incidents.storages_in_play = [("old".to_owned(), "key-1122".to_owned())].into();
    assert_eq!(verdict(&case), Err(Hold::Incident("key-1122".to_owned())));

    let probe = |passed_at| {
        let case = tested().edit_backup(|backup| {
            backup.tested_change.as_mut().unwrap().incident = PROBE_PURPOSE.to_owned();
            backup.storage_passed_at = passed_at;
        });
        verdict(&case.three_days_later())
    };
    assert_eq!(probe(Vec::new()), Err(Hold::ProbeRecord));
    assert_eq!(probe(vec![day(23)]), Ok(Release::Expired));
}

#[test]
fn only_a_finished_backup_of_a_schedule_or_of_leeward_goes() {
    let in_state = |state| {
        Case::new()
            .backup("new", 22, &complete())
            .edit_backup(|backup| backup.state = state)
    };
    let replace = |case: Case| verdict(&case.backup("old", 24, &unreadable()));
    let failed = || in_state(BackupState::Failed);

    assert_eq!(verdict(&failed()), Err(Hold::NoNewerBackup));
    assert_eq!(replace(failed()), Ok(Release::Failed));
    assert_eq!(replace(failed().of_schedule(None)), Err(Hold::OnDemand));
    assert_eq!(
        replace(in_state(BackupState::Running)),
        Err(Hold::Unfinished)
    );

    let deleting = failed().edit_backup(|backup| backup.meta.deletion_requested_at = Some(day(23)));
    assert_eq!(replace(deleting), Err(Hold::BeingDeleted));
    let flag = failed().edit_backup(|backup| backup.meta.name = "--all".to_owned());
    assert_eq!(verdicts(&flag), []);
}

fn on_other_site(restore: RestoreObject) -> Vec<SiteRestores> {
    vec![SiteRestores {
        context: Some("us".to_owned()),
        restores: vec![restore],
        clusters: None,
    }]
}

#[test]
fn a_restore_of_another_site_holds_only_the_backup_at_its_address() {
    let is_held = |spec| {
        let mut case = expired();
        case.foreign_restores = on_other_site(restore("db", "Restoring", spec));
        verdict(&case).is_err()
    };

    assert!(is_held(
        json!({"backupSource": {"destination": "s3://new/new-22-full/"}})
    ));
    assert!(!is_held(json!({"backupName": "new-22"})));
}

#[test]
fn a_backup_stays_with_one_that_has_the_same_objects() {
    let case = Case::new()
        .backup("new", 22, &complete())
        .backup("new", 22, &complete())
        .of_schedule(None)
        .edit_backup(|backup| backup.meta.name = "mine".to_owned())
        .three_days_later();

    assert_eq!(
        verdicts(&case),
        [
            Err(Hold::SharedData("mine".to_owned())),
            Err(Hold::OnDemand)
        ]
    );
}

#[test]
fn binlogs_stay_while_anything_on_the_target_may_need_them() {
    let hold = |edit: &dyn Fn(&mut Case)| {
        let mut case = expired();
        edit(&mut case);
        case.with_review(|review| {
            let storage = review.binlog_storages().next().unwrap();
            review.hold_binlogs(storage, &review.decide())
        })
    };
    let assert_held = |reason: &str, edit: &dyn Fn(&mut Case)| {
        let hold = hold(edit).unwrap_or_default();
        assert!(hold.contains(reason), "{hold}");
    };

    assert_eq!(hold(&|_| {}), None);
    assert_held("`new-22` stays", &|case| case.backups[0].schedule = None);
    assert_held("were not read", &|case| case.restores = None);
    assert_held("Restore `r1`", &|case| {
        case.restores = Some(vec![restore("copy", "", json!({"pitr": {}}))]);
    });
    let replay_elsewhere = |case: &mut Case, source: &Value| {
        let spec = json!({"pitr": {"backupSource": source}});
        case.foreign_restores = on_other_site(restore("db", "", spec));
    };
    for source in [
        json!({"s3": {"bucket": "s3://new/binlogs/"}}),
        json!({"storageName": "any"}),
    ] {
        assert_held("/r1`", &|case| replay_elsewhere(case, &source));
    }
    let other_folder = json!({"s3": {"bucket": "new/other"}});
    assert_eq!(hold(&|case| replay_elsewhere(case, &other_folder)), None);

    // A `storageName` stands for the storage of the Restore's own cluster.
    let replay_storage = |case: &mut Case, bucket: &str| {
        replay_elsewhere(case, &json!({"storageName": "logs"}));
        let site = &mut case.foreign_restores[0];
        site.clusters = Some(vec![json!({
            "metadata": {"namespace": site.restores[0].meta.namespace, "name": "db"},
            "spec": {"backup": {"storages": {"logs": {"s3": {"bucket": bucket}}}}},
        })]);
    };
    assert_held("/r1`", &|case| replay_storage(case, "new/binlogs"));
    assert_eq!(hold(&|case| replay_storage(case, "new/other")), None);

    let replay_unknown_storage = |case: &mut Case, state: &str| {
        replay_elsewhere(case, &json!({"storageName": "logs"}));
        let site = &mut case.foreign_restores[0];
        site.clusters = Some(Vec::new());
        site.restores[0].state = state.to_owned();
    };
    assert_held("/r1`", &|case| replay_unknown_storage(case, "Restoring"));
    assert_eq!(hold(&|case| replay_unknown_storage(case, "Failed")), None);

    assert_held("`old` uses that folder", &|case| {
        case.storages["old"]["s3"]["bucket"] = "new/binlogs".into();
    });
    assert_held("`weekly` leaves the data", &|case| {
        case.schedules[0]["retention"] = json!({"count": 1, "deleteFromStorage": false});
    });
}

#[test]
fn a_long_list_of_times_is_named_by_its_bounds() {
    let on_target = (1..=5).fold(Case::new(), |case, date| {
        case.backup("new", date, &complete())
    });
    let plan = on_target.three_days_later().decide();

    assert_eq!(
        plan.describe_lost_restore_points().unwrap(),
        "5 times from 2026-11-01 03:00 UTC to 2026-11-05 03:00 UTC"
    );
}

#[test]
fn nobody_can_give_up_a_backup_of_an_unknown_type_or_its_base() {
    let held = || Err(Hold::UnknownType("incremental".to_owned()));
    let mut case = Case::new()
        .backup("new", 21, &complete())
        .backup("new", 22, &complete())
        .edit_backup(|backup| backup.spec["type"] = "incremental".into())
        .three_days_later();
    assert_eq!(verdicts(&case), [held(), held()]);

    case.given_up = vec!["new-21".to_owned(), "new-22".to_owned()];
    assert_eq!(verdicts(&case), [held(), held()]);
}

#[test]
fn a_test_backup_stays_if_a_schedule_of_an_unknown_type_may_build_on_it() {
    let mut case = Case::new()
        .test_backup("old", 22, &complete())
        .three_days_later();
    assert!(verdict(&case).is_ok());

    case.schedules[1]["type"] = "incremental".into();
    assert_eq!(
        verdict(&case),
        Err(Hold::UnknownType("incremental".to_owned()))
    );
}
