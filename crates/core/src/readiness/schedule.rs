//! Checks that schedules exist, and that the newest backup is as recent as they promise.

use jiff::Timestamp;

use super::{CheckKind, CheckResult};
use crate::diagnose::clock::BACKUP_CREATION_GRACE;
use crate::model::backup::{BackupSpec, Schedule};
use crate::model::cron::{Cron, Timetable};
use crate::model::duration::format_time;
use crate::model::evidence::Trust;
use crate::model::finding::{Finding, ids};
use crate::model::observed::BackupObject;
use crate::model::symptoms::BackupClock;
use crate::model::version::VersionRules;
use crate::plan::{check_cron, check_storage_references};

const CHECK: CheckKind = CheckKind::Schedule;

/// Returns the problems that the settings alone show. `rules` is `None` for an unknown operator.
pub fn check_schedules(
    spec: &BackupSpec,
    rules: Option<VersionRules>,
    now: Timestamp,
) -> Vec<CheckResult> {
    if spec.schedules.is_empty() {
        return vec![missing_schedule()];
    }

    let hazards = spec
        .schedules
        .iter()
        .filter_map(|schedule| check_cron(schedule, rules?));
    let mut results: Vec<CheckResult> = hazards
        .chain(check_storage_references(spec))
        .map(|finding| CHECK.failed_by(&finding))
        .collect();

    results.extend(check_any_schedule(spec, now).map(|finding| CHECK.failed_by(&finding)));
    results
}

/// Reports a cluster whose schedules never take a backup, or that has none.
pub(crate) fn check_any_schedule(spec: &BackupSpec, now: Timestamp) -> Option<Finding> {
    if spec.schedules.is_empty() {
        return Some(no_schedule_finding());
    }

    // A date such as February 30 is a common way to turn one schedule off.
    let is_never_due = |schedule: &Schedule| {
        Cron::parse(&schedule.cron).is_some_and(|cron| cron.runs_after(now).next().is_none())
    };
    spec.schedules.iter().all(is_never_due).then(|| {
        Finding::refuse(ids::SCHEDULE_MISSING, "no schedule is ever due")
            .hint("give a schedule a date that exists")
    })
}

pub fn missing_schedule() -> CheckResult {
    CHECK.failed_by(&no_schedule_finding())
}

fn no_schedule_finding() -> Finding {
    Finding::refuse(ids::SCHEDULE_MISSING, "the cluster has no backup schedule")
        .hint("add one to `backup.schedule`; Helm values also need `backup.enabled: true`")
}

/// Checks that no schedule has missed a run since the last successful backup on its storage ended.
pub fn check_backup_age(
    spec: &BackupSpec,
    backups: &[BackupObject],
    is_paused: bool,
    now: Timestamp,
) -> CheckResult {
    if last_success(backups.iter()).is_none() {
        return CHECK.not_checked("there is no backup to compare with");
    }
    if is_paused {
        return CHECK.trusted(Trust::Paused, "the cluster is paused, so no backup is due");
    }

    let Some(run) = ScheduleHistory::new(spec, backups, now).find_most_urgent_run() else {
        return CHECK.not_checked("leeward cannot compute the next run of any schedule");
    };
    let due = format_time(run.due);
    match run.state {
        RunState::Missed => CHECK.not_ready("backup-overdue", run.describe_miss()),
        RunState::InProgress => {
            CHECK.ready(format!("the backup that was due at {due} is in progress"))
        }
        RunState::Upcoming => CHECK.ready(format!("the next backup is due at {due}")),
    }
}

/// Returns when the newest successful backup ended.
fn last_success<'a>(backups: impl Iterator<Item = &'a BackupObject>) -> Option<Timestamp> {
    backups
        .filter(|backup| backup.is_restorable())
        .filter_map(BackupObject::ended_at)
        .max()
}

/// The first run of a schedule after its last backup.
#[derive(Clone, Copy)]
pub(crate) struct NextRun<'a> {
    pub(crate) schedule: &'a Schedule,
    pub(crate) due: Timestamp,
    state: RunState,
}

/// The most urgent state comes first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum RunState {
    Missed,
    InProgress,
    Upcoming,
}

impl NextRun<'_> {
    pub(crate) fn describe_miss(&self) -> String {
        format!(
            "no backup has succeeded on {} since schedule `{}` was due at {}",
            self.schedule.storage,
            self.schedule.name,
            format_time(self.due)
        )
    }
}

/// Compares each schedule of a live cluster with the Backups on its own storage.
pub(crate) struct ScheduleHistory<'a> {
    spec: &'a BackupSpec,
    backups: &'a [BackupObject],
    /// The Backups that may satisfy a schedule.
    counted: Vec<&'a BackupObject>,
    /// Earlier runs are ignored.
    start: Option<Timestamp>,
    now: Timestamp,
}

impl<'a> ScheduleHistory<'a> {
    pub(crate) fn new(spec: &'a BackupSpec, backups: &'a [BackupObject], now: Timestamp) -> Self {
        Self {
            spec,
            backups,
            counted: backups.iter().collect(),
            start: None,
            now,
        }
    }

    /// Lets only some Backups satisfy a schedule.
    pub(crate) fn counting(mut self, is_counted: impl Fn(&BackupObject) -> bool) -> Self {
        self.counted.retain(|backup| is_counted(backup));
        self
    }

    /// Ignores the runs up to `start`.
    pub(crate) fn after(self, start: Option<Timestamp>) -> Self {
        Self { start, ..self }
    }

    /// Returns the earliest run that has produced no backup, and is not about to.
    pub(crate) fn find_missed_run(&self) -> Option<NextRun<'a>> {
        self.find_most_urgent_run()
            .filter(|run| run.state == RunState::Missed)
    }

    /// Returns whether the run after `missed` is overdue as well. That is `false` if the schedule may
    /// have been added or edited since its last Backup, because it was not due before that.
    pub(crate) fn has_missed_next_run_too(&self, missed: &NextRun<'_>) -> bool {
        let schedule = missed.schedule;
        let Some(timetable) = Timetable::infer(schedule, self.spec, self.backups) else {
            return false;
        };
        let run_after = |time| timetable.cron.runs_after(time).next();
        let is_due_between = |start, created_at: Timestamp| {
            run_after(start).is_some_and(|due| {
                due <= created_at && created_at.duration_since(due) <= BACKUP_CREATION_GRACE
            })
        };

        let mut times: Vec<Timestamp> = self
            .backups
            .iter()
            .filter(|backup| backup.schedule.as_ref() == Some(&schedule.name))
            .filter_map(|backup| backup.meta.created_at)
            .collect();
        times.sort_unstable();
        let is_unchanged = match times[..] {
            [] => false,
            [only] => is_due_between(only - BACKUP_CREATION_GRACE, only),
            [.., previous, newest] => is_due_between(previous, newest),
        };

        is_unchanged
            && run_after(missed.due)
                .is_some_and(|due| timetable.is_overdue(due, BACKUP_CREATION_GRACE, self.now))
    }

    fn find_most_urgent_run(&self) -> Option<NextRun<'a>> {
        let clock = BackupClock::new(self.spec, self.backups, self.now);
        let schedules = self.spec.schedules.iter();
        schedules
            .filter_map(|schedule| self.find_next_run(schedule, clock))
            .min_by_key(|run| (run.state, run.due))
    }

    fn find_next_run(&self, schedule: &'a Schedule, clock: BackupClock) -> Option<NextRun<'a>> {
        let backups = self.list_backups_of(schedule);
        let start = last_success(backups.iter().copied()).max(self.start)?;
        let timetable = Timetable::infer(schedule, self.spec, self.backups)?;
        let due = timetable.cron.runs_after(start).next()?;

        // A Backup that was created later belongs to a later run, so this run was still missed.
        let is_late = |time| timetable.is_overdue(due, BACKUP_CREATION_GRACE, time);
        let is_of_run = |backup: &&BackupObject| {
            clock.is_in_progress(backup) && !backup.meta.created_at.is_some_and(is_late)
        };
        let state = if !is_late(self.now) {
            RunState::Upcoming
        } else if backups.iter().any(is_of_run) {
            RunState::InProgress
        } else {
            RunState::Missed
        };
        Some(NextRun {
            schedule,
            due,
            state,
        })
    }

    /// Returns the Backups that can satisfy a schedule: those on its storage, and those at a place that
    /// no schedule uses, to which it may have written during an incident.
    ///
    /// Nothing shows since when a schedule without a backup on its storage has existed, so all Backups
    /// count for it.
    pub(crate) fn list_backups_of(&self, schedule: &Schedule) -> Vec<&'a BackupObject> {
        let mut backups = self.counted.clone();
        let is_own = |backup: &BackupObject| backup.is_on(&schedule.storage, self.spec);
        let is_of_other_schedule = |backup: &BackupObject| {
            backup.find_storage(self.spec).is_some_and(|storage| {
                storage.name != schedule.storage
                    && self.spec.schedules_on(&storage.name).next().is_some()
            })
        };

        if backups
            .iter()
            .any(|backup| backup.is_restorable() && is_own(backup))
        {
            backups.retain(|backup| !is_of_other_schedule(backup));
        }
        backups
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::readiness::Readiness::{NotReady, Ready};

    fn backup(created: &str, state: &str) -> BackupObject {
        BackupObject::from_value(&json!({
            "metadata": {"creationTimestamp": format!("2026-11-{created}:00Z")},
            "status": {"state": state},
        }))
    }

    #[test]
    fn a_backup_on_the_storage_of_another_schedule_hides_no_missed_run() {
        let spec = BackupSpec::from_value(&json!({
            "storages": {"local": {}, "offsite": {}, "target": {}},
            "schedule": [
                {"name": "daily", "schedule": "0 3 * * *", "storageName": "local"},
                {"name": "weekly", "schedule": "0 23 * * 5", "storageName": "offsite"},
            ],
        }))
        .unwrap();
        let on = |storage: &str, created| BackupObject {
            storage: storage.to_owned(),
            ..backup(created, "Succeeded")
        };

        // The 13th and the 20th are Fridays.
        for (others, expected) in [
            (vec![on("offsite", "13T23:00")], NotReady),
            (vec![on("offsite", "20T23:00")], Ready),
            (
                vec![on("offsite", "13T23:00"), on("target", "20T23:00")],
                Ready,
            ),
            (vec![], Ready),
        ] {
            let backups = [others, vec![on("local", "22T03:00")]].concat();
            let now = "2026-11-22T12:00:00Z".parse().unwrap();

            let result = check_backup_age(&spec, &backups, false, now);

            assert_eq!(result.state, expected, "{result:?}");
        }
    }

    #[test]
    fn only_an_unchanged_schedule_can_have_missed_two_runs() {
        let scheduled = |created| BackupObject {
            schedule: Some("s".to_owned()),
            ..backup(created, "Succeeded")
        };
        let nightly = [scheduled("19T03:00"), scheduled("20T03:00")];
        let by_hand = [backup("20T03:00", "Succeeded")];

        for (cron, backups, now, expected) in [
            ("0 3 * * *", &nightly[..], "21T09:00", false),
            ("0 3 * * *", &nightly[..], "22T09:00", true),
            ("0 3 * * *", &nightly[1..], "22T09:00", true),
            ("0 * * * *", &nightly[..], "20T09:00", false),
            ("0 3 * * *", &by_hand[..], "24T09:00", false),
        ] {
            let schedule = json!({"name": "s", "schedule": cron, "storageName": "old"});
            let spec = BackupSpec::from_value(&json!({"schedule": [schedule]})).unwrap();
            let now = format!("2026-11-{now}:00Z").parse().unwrap();
            let history = ScheduleHistory::new(&spec, backups, now);

            let missed = history.find_missed_run().unwrap();

            assert_eq!(
                history.has_missed_next_run_too(&missed),
                expected,
                "{cron} at {now}"
            );
        }
    }

    #[test]
    fn a_backup_is_overdue_once_a_run_has_produced_none() {
        let daily = "0 3 * * *";
        // The last success was on Friday the 20th.
        for (cron, later_backup, now, expected) in [
            (daily, None, "21T03:02", Ready),
            (daily, None, "21T03:03", NotReady),
            (daily, Some(("21T03:00", "Failed")), "21T04:00", NotReady),
            (daily, Some(("21T03:00", "Running")), "21T09:00", Ready),
            (daily, Some(("21T03:00", "Starting")), "21T09:00", NotReady),
            (daily, Some(("22T03:00", "Running")), "22T04:00", NotReady),
            (daily, Some(("22T08:00", "Succeeded")), "22T09:00", Ready),
            ("0 3 * * 1-5", None, "22T23:00", Ready),
            ("CRON_TZ=Asia/Tokyo 0 12 * * *", None, "21T02:00", Ready),
        ] {
            let schedule = json!({"name": "s", "schedule": cron, "storageName": "old"});
            let spec = BackupSpec::from_value(&json!({"schedule": [schedule]})).unwrap();
            let mut backups = vec![backup("20T03:00", "Succeeded")];
            backups.extend(later_backup.map(|(created, state)| backup(created, state)));
            let now = format!("2026-11-{now}:00Z").parse().unwrap();

            let result = check_backup_age(&spec, &backups, false, now);

            assert_eq!(result.state, expected, "{cron}, {later_backup:?}, {now}");
        }
    }
}
