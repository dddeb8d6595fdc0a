//! Tests of the decision to delete the Backups on the storage `new`, after a failback to `old`.
//!
//! Times are days of November, at 03:00. It is the 25th at noon, and `daily` keeps three backups.

use serde_json::{Value, json};

use super::*;

fn day(day: u8) -> Timestamp {
    format!("2026-11-{day:02}T03:00:00Z").parse().unwrap()
}

fn complete() -> Value {
    json!({"state": "complete", "chunks": 9, "bytes": 99, "checksums_verified": 9, "deep": false})
}

fn gone() -> Value {
    json!({"state": "damaged", "damage": [{"kind": "no-data", "count": 1, "example": "it is empty"}]})
}

fn unreadable() -> Value {
    json!({"state": "not-checked", "reason": "unreachable", "fact": "no answer"})
}

struct Case {
    schedules: Value,
    backups: Vec<BackupObject>,
    checked: Vec<CheckedBackup>,
}

impl Case {
    fn new() -> Self {
        Self {
            schedules: json!([
                {"name": "weekly", "schedule": "0 5 * * 0", "keep": 4, "storageName": "old"},
                {"name": "daily", "schedule": "0 3 * * *", "keep": 3, "storageName": "old"},
            ]),
            backups: Vec::new(),
            checked: Vec::new(),
        }
    }

    /// Adds a successful Backup of `daily`, with the result of its check.
    fn backup(mut self, storage: &str, date: u8, data: &Value) -> Self {
        let name = format!("{storage}-{date}");
        let mut backup = BackupObject::from_value(&json!({
            "metadata": {"namespace": "shop", "name": name, "creationTimestamp": day(date)},
            "spec": {"storageName": storage},
            "status": {"state": "Succeeded", "destination": format!("s3://{storage}/{name}")},
        }));
        let schedule = if storage == "new" {
            "daily-old-1121"
        } else {
            "daily"
        };
        backup.schedule = Some(schedule.to_owned());
        self.backups.push(backup);

        let result =
            json!({"finished_at": day(date), "data": data, "binlogs": [], "pitr_refused": false});
        self.checked.push(CheckedBackup {
            name,
            restorability: serde_json::from_value(result).unwrap(),
        });
        self
    }

    /// Lets the binlogs on a storage continue the last Backup until a day.
    fn binlogs(self, storage: &str, until: u8) -> Self {
        let state = json!({"state": "continuous", "transactions": 5, "until": day(until)});
        self.binlogs_in_state(storage, state)
    }

    fn binlogs_in_state(mut self, storage: &str, mut check: Value) -> Self {
        check["storage"] = storage.into();
        check["active"] = (storage == "old").into();
        let result = &mut self.checked.last_mut().unwrap().restorability;
        result.binlogs.push(serde_json::from_value(check).unwrap());
        self
    }

    fn edit_backup(mut self, edit: impl FnOnce(&mut BackupObject)) -> Self {
        edit(self.backups.last_mut().unwrap());
        self
    }

    fn decide(&self) -> DeletionDecision {
        self.with_request(|request| request.decide())
    }

    fn with_request<T>(&self, call: impl FnOnce(DeletionRequest<'_>) -> T) -> T {
        let spec = json!({"schedule": self.schedules});
        let request = DeletionRequest {
            backups: &self.backups,
            spec: &BackupSpec::from_value(&spec).unwrap(),
            storages: &["new".to_owned()],
            checked: &self.checked,
            owns_folders: true,
            access_flags: &Arguments::new(),
            now: "2026-11-25T12:00:00Z".parse().unwrap(),
        };
        call(request)
    }

    #[track_caller]
    fn assert_kept(&self, periods: &[(u8, u8)], until: Option<u8>) {
        let decision = self.decide();
        let DeletionDecision::Keep(kept) = decision else {
            panic!("{decision:?}");
        };
        let periods = periods.iter().map(|(from, until)| day(*from)..=day(*until));
        assert_eq!(kept.periods, periods.collect::<Vec<_>>());
        assert_eq!(kept.until, until.map(day));
    }

    #[track_caller]
    fn assert_deleted(&self, lost: &[&str]) {
        let decision = self.decide();
        let DeletionDecision::Delete(deletions) = decision else {
            panic!("{decision:?}");
        };
        assert_eq!(deletions[0].lost_restore_points, lost);
    }
}

#[test]
fn only_a_newer_complete_backup_replaces_the_others() {
    let outage = || {
        Case::new()
            .backup("old", 20, &complete())
            .binlogs("old", 25)
            .backup("new", 22, &complete())
    };
    let blocked = DeletionDecision::Blocked;

    assert_eq!(outage().decide(), blocked(DeletionBlocker::OnlyBackups));
    assert_eq!(
        outage().backup("old", 24, &gone()).decide(),
        blocked(DeletionBlocker::OnlyBackups)
    );
    assert_eq!(
        outage().backup("old", 24, &unreadable()).decide(),
        blocked(DeletionBlocker::NoCompleteBackup)
    );

    let mut case = outage()
        .backup("old", 24, &complete())
        .backup("old", 25, &gone());
    case.assert_deleted(&[]);
    case.checked.clear();
    assert_eq!(case.decide(), blocked(DeletionBlocker::NoCompleteBackup));
}

#[test]
fn the_times_that_the_original_binlogs_lack_stay() {
    let with_first = |first: Case| {
        first
            .backup("new", 22, &complete())
            .binlogs("new", 25)
            .backup("old", 24, &complete())
            .binlogs("old", 25)
    };
    let first = |data| Case::new().backup("old", 20, &data);

    with_first(first(complete()).binlogs("old", 25)).assert_deleted(&[]);
    with_first(first(complete()).binlogs("old", 23)).assert_kept(&[(23, 24)], Some(27));
    for first in [
        first(complete()).binlogs("old", 21),
        first(complete()).binlogs("new", 25),
        first(unreadable()).binlogs("old", 25),
        first(gone()),
    ] {
        with_first(first).assert_kept(&[(22, 24)], Some(27));
    }
}

#[test]
fn an_unread_backup_is_assumed_to_restore_and_a_damaged_one_is_not() {
    let replace = |case: Case| case.backup("old", 24, &complete());
    let on_target = |data| Case::new().backup("new", 22, &data);

    replace(on_target(unreadable())).assert_kept(&[(22, 22)], Some(27));
    replace(on_target(unreadable()).binlogs_in_state("new", unreadable()))
        .assert_kept(&[(22, 24)], Some(27));
    replace(on_target(gone())).assert_deleted(&[]);

    let on_volume = on_target(unreadable())
        .binlogs_in_state("old", unreadable())
        .edit_backup(|backup| backup.destination = "pvc/xb-22".to_owned());
    replace(on_volume).assert_kept(&[(22, 22)], Some(27));
}

#[test]
fn retention_counts_the_backups_under_both_names_of_a_schedule() {
    let case = Case::new()
        .backup("new", 20, &complete())
        .backup("new", 21, &complete())
        .backup("old", 22, &complete());
    case.assert_kept(&[(20, 20), (21, 21)], Some(27));

    let case = case.backup("old", 23, &complete());
    case.assert_kept(&[(21, 21)], Some(26));

    case.backup("old", 24, &complete())
        .assert_deleted(&["2026-11-20 03:00 UTC", "2026-11-21 03:00 UTC"]);
}

#[test]
fn a_test_backup_follows_the_most_frequent_schedule() {
    let tested_change = failed_test_backup("test", "new", "").tested_change;
    Case::new()
        .backup("new", 22, &complete())
        .edit_backup(|backup| {
            backup.schedule = None;
            backup.tested_change = tested_change;
        })
        .backup("old", 24, &complete())
        .assert_kept(&[(22, 22)], Some(27));
}

#[test]
fn without_a_limit_the_restore_points_stay_for_ever() {
    let with_schedule = |schedule: Option<&str>| {
        Case::new()
            .backup("new", 22, &complete())
            .edit_backup(|backup| backup.schedule = schedule.map(str::to_owned))
            .backup("old", 24, &complete())
    };
    with_schedule(None).assert_kept(&[(22, 22)], None);
    with_schedule(Some("removed")).assert_kept(&[(22, 22)], None);

    for retention in [
        json!({"count": 0}),
        json!({"count": 1, "deleteFromStorage": false}),
    ] {
        let mut case = with_schedule(Some("daily"));
        case.schedules[1]["retention"] = retention;
        case.assert_kept(&[(22, 22)], None);
    }
}

#[test]
fn a_long_list_of_times_is_named_by_its_bounds() {
    let on_target = (1..=5).fold(Case::new(), |case, date| {
        case.backup("new", date, &complete())
    });
    let case = (6..=8).fold(on_target, |case, date| {
        case.backup("old", date, &complete())
    });
    case.assert_deleted(&["5 times from 2026-11-01 03:00 UTC to 2026-11-05 03:00 UTC"]);
}

fn failed_test_backup(name: &str, storage: &str, destination: &str) -> BackupObject {
    BackupObject::from_value(&json!({
        "metadata": {"namespace": "shop", "name": name, "labels": {"leeward/incident": "i", "leeward/change": "0a"}},
        "spec": {"storageName": storage},
        "status": {"state": "Failed", "destination": destination},
    }))
}

fn deletes_data(backups: &[BackupObject], owns_folders: bool) -> bool {
    let spec = json!({"storages": {"new": {"type": "s3", "s3": {"bucket": "dr/eu"}}}});
    let request = DeletionRequest {
        backups,
        spec: &BackupSpec::from_value(&spec).unwrap(),
        storages: &["new".to_owned()],
        checked: &[],
        owns_folders,
        access_flags: &Arguments::new(),
        now: day(25),
    };
    let DeletionDecision::Delete(deletions) = request.decide() else {
        panic!("failed Backups need no check");
    };
    !deletions[0].data_commands.is_empty()
}

/// Returns the commands of the line that deletes test backups on a storage with these S3 settings.
fn deletion_commands(s3: &Value, destinations: &[&str]) -> Vec<String> {
    let spec = json!({"storages": {"new": {"type": "s3", "s3": s3}}});
    let backups: Vec<BackupObject> = (1..)
        .zip(destinations)
        .map(|(number, destination)| {
            failed_test_backup(&format!("test-{number}"), "new", destination)
        })
        .collect();
    let request = DeletionRequest {
        backups: &backups,
        spec: &BackupSpec::from_value(&spec).unwrap(),
        storages: &["new".to_owned()],
        checked: &[],
        owns_folders: true,
        access_flags: &Arguments::new().flag("--context", "eu"),
        now: day(25),
    };
    let DeletionDecision::Delete(deletions) = request.decide() else {
        panic!("failed Backups need no check");
    };

    let line = crate::backups::deletion_hint(&deletions)
        .unwrap()
        .to_string();
    line.split(" && kubectl ").map(str::to_owned).collect()
}

#[test]
fn a_backup_is_deleted_only_after_its_objects_and_a_dry_run_for_its_claim() {
    let destinations = ["s3://dr/a-full", "pvc/xb-test-2", "s3://dr/b-full"];

    let commands = deletion_commands(&json!({"bucket": "dr"}), &destinations);

    let claim = "delete persistentvolumeclaims xb-test-2 --ignore-not-found -n shop --context eu";
    assert_eq!(
        commands,
        [
            "rclone delete :s3:dr/ --s3-provider AWS --s3-env-auth --include '/a-full/**' --include '/a-full.**' --include '/b-full/**' --include '/b-full.**'",
            &format!("{claim} --dry-run=server"),
            "delete perconaxtradbclusterbackups.pxc.percona.com test-1 test-2 test-3 -n shop --context eu --ignore-not-found",
            claim,
        ]
    );
}

#[test]
fn objects_behind_a_service_are_deleted_through_a_forward_to_the_site() {
    let command_for = |url: &str| {
        let s3 = json!({"bucket": "dr", "endpointUrl": url, "caBundle": {"name": "ca", "key": "ca.crt"}});
        deletion_commands(&s3, &["s3://dr/a-full"]).remove(0)
    };

    let short = command_for("https://minio:9000");
    assert!(
        short.contains("kubectl port-forward service/minio :9000 -n shop --context eu |"),
        "{short}"
    );

    // This may be a DNS name too.
    let ambiguous = command_for("https://minio.storage");
    assert!(
        ambiguous.contains("service/minio :443 -n storage"),
        "{ambiguous}"
    );
    // A placeholder would make it fail, even behind a forward.
    assert!(!ambiguous.contains("FILE"), "{ambiguous}");

    assert!(command_for("https://minio.b.example").starts_with("rclone delete "));
}

#[test]
fn only_a_destination_of_the_operator_is_deleted() {
    for (destination, expected) in [
        ("s3://dr/eu/db-2026-11-22-03:00:00-full", true),
        ("s3://dr/us/db-2026-11-22-03:00:00-full", false),
        ("s3://dr/eu/*-full", false),
        ("s3://dr/eu/binlogs", false),
        ("s3://dr/eu/", false),
        ("pvc/xb-test", true),
        ("pvc/datadir-db-pxc-0", false),
        ("pvc/--all", false),
        ("", false),
    ] {
        let backups = [failed_test_backup("test", "new", destination)];
        assert_eq!(deletes_data(&backups, true), expected, "{destination}");
    }
}

#[test]
fn data_that_may_be_shared_stays() {
    let backups = [
        failed_test_backup("test", "new", "s3://dr/eu/db-full"),
        failed_test_backup("kept", "alias", "s3://dr/eu/db-full"),
    ];
    assert!(!deletes_data(&backups, true));
    assert!(!deletes_data(&backups[..1], false));
}

/// Returns a case with a backup on a volume from the 22nd, and an older one on S3.
fn case_with_volume() -> Case {
    Case::new()
        .backup("old", 20, &complete())
        .backup("new", 22, &unreadable())
        .edit_backup(|backup| backup.destination = "pvc/xb-new-22".to_owned())
}

#[test]
#[expect(deprecated, reason = "it tests the deprecated method")]
fn plan_needs_a_complete_replacement_only_for_a_volume() {
    let plan = |case: Case| {
        let deletions = case.with_request(|request| request.plan())?;
        Ok(deletions[0].lost_restore_points.clone())
    };
    let on_s3 = || Case::new().backup("new", 22, &complete());

    assert_eq!(
        plan(on_s3().backup("old", 24, &unreadable())),
        Ok(Vec::new())
    );
    assert_eq!(
        plan(on_s3().backup("old", 24, &gone())),
        Err(DeletionBlocker::OnlyBackups)
    );
    assert_eq!(
        plan(case_with_volume().backup("old", 24, &complete())),
        Ok(vec!["the end of `new-22`".to_owned()])
    );
    assert_eq!(
        plan(case_with_volume().backup("old", 24, &unreadable())),
        Err(DeletionBlocker::NoCompleteBackup)
    );
}

#[test]
fn the_replacements_of_a_volume_are_newer_and_sorted() {
    let names = |case: Case| {
        case.with_request(|request| {
            let backups = request.volume_replacements()?;
            let names = backups.iter().map(|backup| backup.meta.name.as_str());
            Some(names.collect::<Vec<_>>().join(" "))
        })
    };
    let replaced = case_with_volume()
        .backup("old", 23, &complete())
        .backup("old", 24, &complete());

    assert_eq!(names(replaced).as_deref(), Some("old-24 old-23"));
    assert_eq!(names(Case::new().backup("new", 22, &complete())), None);
}
