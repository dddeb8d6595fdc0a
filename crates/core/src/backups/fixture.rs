//! A cluster that has failed back from the storage `new` to `old`, for the tests of deletions.
//!
//! Times are days of November, at 03:00. It is the 25th at noon, and `daily` keeps three backups.

use jiff::Timestamp;
use serde_json::{Value, json};

use super::{DeletionPlan, DeletionReview, IncidentFacts, SiteRestores};
use crate::integrity::CheckedBackup;
use crate::model::backup::BackupSpec;
use crate::model::observed::{BackupObject, RestoreObject, TestedChange};

pub(crate) const NOW: &str = "2026-11-25T12:00:00Z";

pub(crate) fn day(day: u8) -> Timestamp {
    format!("2026-11-{day:02}T03:00:00Z").parse().unwrap()
}

pub(crate) fn complete() -> Value {
    json!({"state": "complete", "chunks": 9, "bytes": 99, "checksums_verified": 9, "deep": false})
}

pub(crate) fn gone() -> Value {
    json!({"state": "damaged", "damage": [{"kind": "no-data", "count": 1, "example": "it is empty"}]})
}

pub(crate) fn unreadable() -> Value {
    json!({"state": "not-checked", "reason": "unreachable", "fact": "no answer"})
}

pub(crate) struct Case {
    pub(crate) schedules: Value,
    pub(crate) storages: Value,
    pub(crate) backups: Vec<BackupObject>,
    pub(crate) checked: Vec<CheckedBackup>,
    pub(crate) restores: Option<Vec<RestoreObject>>,
    pub(crate) foreign_restores: Vec<SiteRestores>,
    pub(crate) is_stopped: bool,
    pub(crate) incidents: IncidentFacts,
    pub(crate) selected: Vec<String>,
    pub(crate) given_up: Vec<String>,
}

impl Case {
    pub(crate) fn new() -> Self {
        Self {
            schedules: json!([
                {"name": "weekly", "schedule": "0 5 * * 0", "keep": 4, "storageName": "old"},
                {"name": "daily", "schedule": "0 3 * * *", "keep": 3, "storageName": "old"},
            ]),
            backups: Vec::new(),
            checked: Vec::new(),
            storages: json!({
                "old": {"type": "s3", "s3": {"bucket": "old", "credentialsSecret": "old-keys"}},
                "new": {"type": "s3", "s3": {"bucket": "new", "credentialsSecret": "new-keys"}},
                "new-binlogs": {"type": "s3", "s3": {"bucket": "new/binlogs", "credentialsSecret": "new-keys"}},
            }),
            restores: Some(Vec::new()),
            foreign_restores: Vec::new(),
            is_stopped: false,
            incidents: IncidentFacts {
                original_schedules: ["daily", "weekly"]
                    .map(|name| (format!("{name}-old-1121"), name.to_owned()))
                    .into(),
                left_storages: ["new", "new-binlogs"].map(str::to_owned).into(),
                binlog_storages: ["new-binlogs".to_owned()].into(),
                ..IncidentFacts::default()
            },
            selected: Vec::new(),
            given_up: Vec::new(),
        }
    }

    /// Adds a successful Backup of `daily`, with the result of its check.
    pub(crate) fn backup(mut self, storage: &str, date: u8, data: &Value) -> Self {
        let name = format!("{storage}-{date}");
        let mut backup = BackupObject::from_value(&json!({
            "metadata": {"namespace": "shop", "name": name, "creationTimestamp": day(date),
                "finalizers": ["percona.com/delete-backup"]},
            "spec": {"storageName": storage},
            "status": {"state": "Succeeded", "destination": format!("s3://{storage}/{name}-full")},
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
    pub(crate) fn binlogs(self, storage: &str, until: u8) -> Self {
        let state = json!({"state": "continuous", "transactions": 5, "until": day(until)});
        self.binlogs_in_state(storage, state)
    }

    pub(crate) fn binlogs_in_state(mut self, storage: &str, mut check: Value) -> Self {
        check["storage"] = storage.into();
        check["active"] = (storage == "old").into();
        let result = &mut self.checked.last_mut().unwrap().restorability;
        result.binlogs.push(serde_json::from_value(check).unwrap());
        self
    }

    pub(crate) fn edit_backup(mut self, edit: impl FnOnce(&mut BackupObject)) -> Self {
        edit(self.backups.last_mut().unwrap());
        self
    }

    /// Adds a test backup of leeward, which has no finalizer.
    pub(crate) fn test_backup(self, storage: &str, date: u8, data: &Value) -> Self {
        self.backup(storage, date, data).edit_backup(|backup| {
            backup.schedule = None;
            backup.meta.finalizers.clear();
            backup.tested_change = Some(TestedChange {
                incident: "old-1121".to_owned(),
                digest: "0a".to_owned(),
            });
        })
    }

    /// Moves the last Backup to another schedule, or makes it one that a person has created.
    pub(crate) fn of_schedule(self, name: Option<&str>) -> Self {
        self.edit_backup(|backup| backup.schedule = name.map(str::to_owned))
    }

    /// Adds the three backups after which retention would have deleted all earlier ones of `daily`.
    pub(crate) fn three_days_later(self) -> Self {
        (23..=25).fold(self, |case, date| case.backup("old", date, &complete()))
    }

    pub(crate) fn spec(&self) -> BackupSpec {
        let spec = json!({"schedule": self.schedules, "storages": self.storages});
        BackupSpec::from_value(&spec).unwrap()
    }

    pub(crate) fn with_review<T>(&self, call: impl FnOnce(DeletionReview<'_>) -> T) -> T {
        call(DeletionReview {
            namespace: "shop",
            cluster: "db",
            backups: &self.backups,
            spec: &self.spec(),
            is_stopped: self.is_stopped,
            restores: self.restores.as_deref(),
            foreign_restores: &self.foreign_restores,
            incidents: &self.incidents,
            checked: &self.checked,
            storages: &self.selected,
            given_up: &self.given_up,
            now: NOW.parse().unwrap(),
        })
    }

    #[expect(
        clippy::redundant_closure_for_method_calls,
        reason = "the method does not accept every lifetime of the review"
    )]
    pub(crate) fn decide(&self) -> DeletionPlan {
        self.with_review(|review| review.decide())
    }
}
