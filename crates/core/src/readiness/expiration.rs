//! Compares the lifecycle rules of a cluster's buckets with its schedules and their retention.

use jiff::Timestamp;

use super::{CheckKind, CheckResult};
use crate::integrity::{Expirations, ObjectLifetime};
use crate::model::backup::{BackupSpec, Schedule};
use crate::model::cron::Cron;
use crate::model::duration::format_time;
use crate::model::finding::{Finding, ids};
use crate::model::live::ErrorReason;
use crate::model::observed::BackupObject;

const LONGER_RULE_HINT: &str =
    "raise the days of the bucket's lifecycle rule, or back up more often";

/// The live state of one cluster, and the rules of its buckets.
pub struct ExpirationFacts<'a> {
    pub spec: &'a BackupSpec,
    pub backups: &'a [BackupObject],
    pub expirations: &'a Expirations,
    pub now: Timestamp,
}

/// A successful Backup, and the time from which its objects age.
#[derive(Clone, Copy)]
struct DatedBackup<'a> {
    object: &'a BackupObject,
    started_at: Timestamp,
}

impl ExpirationFacts<'_> {
    /// Returns a result for each rule that limits the newest restore, and the other findings.
    pub fn judge(&self) -> (Vec<CheckResult>, Vec<Finding>) {
        let backups = self.list_backups();
        let mut results = Vec::from_iter(self.report_unread());
        let mut findings = Vec::new();

        if let Some(&newest) = backups.last() {
            let name = &newest.object.meta.name;
            let of_backup = self.expirations.of_backup(name);
            results.extend(self.check_expiry(
                CheckKind::Backup,
                &format!("`{name}`"),
                of_backup,
                newest,
            ));

            let binlogs = format!("the binlogs that follow `{name}`");
            results.extend(self.check_expiry(
                CheckKind::Binlogs,
                &binlogs,
                self.binlog_lifetime(),
                newest,
            ));

            findings.extend(self.warn_archived(&format!("`{name}`"), of_backup, newest));
            findings.extend(self.warn_archived(&binlogs, self.binlog_lifetime(), newest));
        }
        let oldest = backups.first();
        findings.extend(oldest.and_then(|backup| self.warn_outliving_backup(*backup)));
        (results, findings)
    }

    /// Returns the successful Backups, oldest first.
    fn list_backups(&self) -> Vec<DatedBackup<'_>> {
        let successful = self.backups.iter().filter(|backup| backup.is_restorable());
        let mut backups: Vec<DatedBackup<'_>> = successful
            .filter_map(|object| {
                Some(DatedBackup {
                    object,
                    started_at: object.meta.created_at?,
                })
            })
            .collect();
        backups.sort_by_key(|backup| backup.started_at);
        backups
    }

    fn binlog_lifetime(&self) -> Option<&ObjectLifetime> {
        self.expirations
            .of_binlogs(self.spec.active_pitr_storage()?)
    }

    fn report_unread(&self) -> Option<CheckResult> {
        // Skip `NotRequested`. In a run without keys, the checks of the backup already say that
        // nothing was read. A failed read comes before a rule that leeward cannot evaluate.
        let error = self
            .expirations
            .errors()
            .filter(|error| error.reason != ErrorReason::NotRequested)
            .min_by_key(|error| !error.reason.is_failure())?;
        let message = format!(
            "a lifecycle rule may delete backups or binlogs: {}",
            error.message
        );
        let result = CheckKind::Backup.lacking(error.reason, message);
        Some(result.optional_hint(error.hint))
    }

    /// Fails if data that was written with the `newest` backup expires before the next one is due.
    fn check_expiry(
        &self,
        check: CheckKind,
        data: &str,
        lifetime: Option<&ObjectLifetime>,
        newest: DatedBackup<'_>,
    ) -> Option<CheckResult> {
        let expiry = lifetime?.expiry(newest.started_at)?;
        let message = format!(
            "a lifecycle rule deletes {data} from {} on",
            format_time(expiry)
        );

        let schedules = self.spec.schedules.iter();
        let next_run = schedules
            .filter_map(|schedule| nth_run(schedule, self.now, 1))
            .min();
        Some(if next_run.is_some_and(|run| run < expiry) {
            check.ready(message)
        } else {
            check
                .not_ready(
                    ids::BUCKET_LIFECYCLE,
                    format!("{message}, before the next backup is due"),
                )
                .hint(LONGER_RULE_HINT)
        })
    }

    /// Warns if a backup is still kept when the binlogs that follow it expire.
    fn warn_outliving_backup(&self, backup: DatedBackup<'_>) -> Option<Finding> {
        let lifetime = self.binlog_lifetime()?;
        let expiry = lifetime.expiry(backup.started_at)?;
        let name = &backup.object.meta.name;
        if !self.is_kept_after(backup, expiry) {
            return None;
        }

        let message = format!(
            "a lifecycle rule deletes the binlogs that follow `{name}` from {} on, while that backup is still kept; \
             it can then be restored only to its own time",
            format_time(expiry)
        );
        let hint = "to restore any point since the oldest backup, let the rule keep binlogs as long as backups";
        Some(Finding::warn(ids::BUCKET_LIFECYCLE, message).hint(hint))
    }

    /// Warns if data that was written with the `newest` backup is archived while that backup is kept.
    fn warn_archived(
        &self,
        data: &str,
        lifetime: Option<&ObjectLifetime>,
        newest: DatedBackup<'_>,
    ) -> Option<Finding> {
        let time = lifetime?.archived_at(newest.started_at)?;
        let message = format!(
            "a lifecycle rule archives {data} from {} on; a restore then fails until you have retrieved every object, \
             which takes hours",
            format_time(time)
        );
        let hint =
            "exclude the folder from the rule, or use a storage class that can be read at once";
        self.is_kept_after(newest, time)
            .then(|| Finding::warn(ids::BUCKET_LIFECYCLE, message).hint(hint))
    }

    /// Returns whether neither a rule nor retention has deleted a backup by `time`.
    fn is_kept_after(&self, backup: DatedBackup<'_>, time: Timestamp) -> bool {
        let lifetime = self.expirations.of_backup(&backup.object.meta.name);
        let deleted_at = lifetime.and_then(|own| own.expiry(backup.started_at));
        let end = deleted_at.into_iter().chain(self.pruned_at(backup)).min();
        end.is_none_or(|end| end > time)
    }

    /// Returns when retention deletes a Backup if every run succeeds, or `None` if it never does.
    fn pruned_at(&self, backup: DatedBackup<'_>) -> Option<Timestamp> {
        let schedule = self.spec.schedule(backup.object.schedule.as_deref()?)?;
        let (count, _) = schedule.retention();
        nth_run(schedule, backup.started_at, count?)
    }
}

/// Returns the `count`th run after `start`.
fn nth_run(schedule: &Schedule, start: Timestamp, count: u64) -> Option<Timestamp> {
    /// A longer retention counts as endless, which bounds the search.
    const MAX_COUNT: u64 = 10_000;

    let index = usize::try_from(count - 1)
        .ok()
        .filter(|_| count <= MAX_COUNT)?;
    Cron::parse(&schedule.cron)?.runs_after(start).nth(index)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::integrity::{Expiration, ExpirationRule, LifecycleAction};
    use crate::model::finding::Level;
    use crate::model::live::RequestError;
    use crate::readiness::Readiness::{self, NotReady, Ready};

    const DAILY: &str = "0 3 * * *";
    const WEEKLY: &str = "0 3 * * 0";

    fn after(days: Option<u32>) -> ObjectLifetime {
        with_rule(LifecycleAction::Delete, days)
    }

    fn with_rule(action: LifecycleAction, days: Option<u32>) -> ObjectLifetime {
        let rule = days.map(|days| ExpirationRule {
            prefix: String::new(),
            has_tags: false,
            larger_than: None,
            smaller_than: None,
            action,
            expiration: Expiration::AfterDays(days),
        });
        ObjectLifetime::new(rule.as_slice(), "db")
    }

    /// Judges a schedule that keeps seven backups, and made its only one on Sunday, seven hours ago.
    fn judge(
        cron: &str,
        backup: Result<ObjectLifetime, RequestError>,
        binlogs: Result<ObjectLifetime, RequestError>,
    ) -> (Vec<(CheckKind, Readiness)>, Vec<Level>) {
        let spec = json!({
            "schedule": [{"name": "main", "schedule": cron, "keep": 7, "storageName": "s3"}],
            "storages": {"s3": {"type": "s3", "s3": {"bucket": "b"}}},
            "pitr": {"enabled": true, "storageName": "s3"},
        });
        let object = json!({
            "metadata": {
                "name": "first",
                "creationTimestamp": "2026-11-22T03:00:00Z",
                "labels": {"percona.com/backup-ancestor": "1a2b3-main"},
            },
            "status": {"state": "Succeeded"},
        });
        let facts = ExpirationFacts {
            spec: &BackupSpec::from_value(&spec).unwrap(),
            backups: &[BackupObject::from_value(&object)],
            expirations: &Expirations {
                backups: [("first".to_owned(), backup)].into(),
                binlogs: [("s3".to_owned(), binlogs)].into(),
            },
            now: "2026-11-22T10:00:00Z".parse().unwrap(),
        };

        let (results, findings) = facts.judge();
        (
            results
                .iter()
                .map(|result| (result.check, result.state))
                .collect(),
            findings.iter().map(|finding| finding.level).collect(),
        )
    }

    #[test]
    fn data_has_to_last_until_the_next_backup() {
        for (cron, days, state) in [(DAILY, 1, Ready), (WEEKLY, 6, NotReady), (WEEKLY, 7, Ready)] {
            let (results, _) = judge(cron, Ok(after(Some(days))), Ok(after(None)));
            assert_eq!(results, [(CheckKind::Backup, state)], "{cron}, {days}");

            let (results, _) = judge(cron, Ok(after(None)), Ok(after(Some(days))));
            assert_eq!(results, [(CheckKind::Binlogs, state)], "{cron}, {days}");
        }
    }

    #[test]
    fn warns_only_if_a_backup_outlasts_its_binlogs() {
        for (backup_days, binlog_days, expected) in [
            (None, None, vec![]),
            (None, Some(3), vec![Level::Warn]),
            (Some(5), Some(3), vec![Level::Warn]),
            (Some(3), Some(3), vec![]),
            // Retention deletes the backup first.
            (None, Some(7), vec![]),
        ] {
            let (_, levels) = judge(DAILY, Ok(after(backup_days)), Ok(after(binlog_days)));
            assert_eq!(levels, expected, "{backup_days:?}, {binlog_days:?}");
        }
    }

    #[test]
    fn unread_rules_leave_the_backup_unchecked() {
        let denied = || Err(RequestError::new(ErrorReason::Forbidden, "denied"));

        assert_eq!(
            judge(WEEKLY, denied(), denied()),
            (vec![(CheckKind::Backup, Readiness::NotChecked)], vec![])
        );
    }

    #[test]
    fn warns_if_a_backup_or_its_binlogs_are_archived_while_it_is_kept() {
        let archived = |days| Ok(with_rule(LifecycleAction::Archive, Some(days)));
        let untouched = || Ok(after(None));

        assert_eq!(
            judge(DAILY, archived(0), untouched()),
            (vec![], vec![Level::Warn])
        );
        assert_eq!(
            judge(DAILY, untouched(), archived(3)),
            (vec![], vec![Level::Warn])
        );
        assert_eq!(judge(DAILY, archived(30), archived(30)), (vec![], vec![]));
    }
}
