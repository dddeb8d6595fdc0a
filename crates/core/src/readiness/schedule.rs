//! Checks that schedules exist, and that the newest backup is as recent as they promise.

use jiff::Timestamp;

use super::{CheckKind, CheckResult};
use crate::diagnose::clock::BACKUP_CREATION_GRACE;
use crate::model::backup::{BackupSpec, Schedule};
use crate::model::cron::Cron;
use crate::model::duration::format_time;
use crate::model::finding::{Finding, ids};
use crate::model::observed::BackupObject;
use crate::model::symptoms::is_in_progress;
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

/// Checks that no scheduled run has been missed since the last successful backup ended.
pub fn check_backup_age(
    spec: &BackupSpec,
    backups: &[BackupObject],
    is_paused: bool,
    now: Timestamp,
) -> CheckResult {
    let Some(last_success) = last_success(backups) else {
        return CHECK.not_checked("there is no backup to compare with");
    };
    if is_paused {
        return CHECK.not_checked("the cluster is paused, so no backup is due");
    }
    check_runs_after(last_success, spec, backups, now)
}

/// Returns when the newest successful backup ended.
pub(super) fn last_success(backups: &[BackupObject]) -> Option<Timestamp> {
    backups
        .iter()
        .filter(|backup| backup.is_restorable())
        .filter_map(BackupObject::ended_at)
        .max()
}

/// Checks that the first run after `start` is not overdue. No backup may have succeeded since.
pub(super) fn check_runs_after(
    start: Timestamp,
    spec: &BackupSpec,
    backups: &[BackupObject],
    now: Timestamp,
) -> CheckResult {
    let next_runs = spec.schedules.iter().filter_map(|schedule| {
        let due = Cron::parse(&schedule.cron)?.runs_after(start).next()?;
        Some((due, &schedule.name))
    });
    let Some((due, schedule)) = next_runs.min() else {
        return CHECK.not_checked("leeward cannot compute the next run of any schedule");
    };

    let deadline = due.saturating_add(BACKUP_CREATION_GRACE).unwrap_or(due);
    let due = format_time(due);
    if now <= deadline {
        return CHECK.ready(format!("the next backup is due at {due}"));
    }

    // A Backup that was created later belongs to a later run, so this run was still missed.
    let is_due_run = |backup: &BackupObject| {
        is_in_progress(backup, now) && backup.meta.created_at <= Some(deadline)
    };
    if backups.iter().any(is_due_run) {
        return CHECK.ready(format!("the backup that was due at {due} is in progress"));
    }

    let message = format!("no backup has succeeded since schedule `{schedule}` was due at {due}");
    CHECK.not_ready("backup-overdue", message)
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
