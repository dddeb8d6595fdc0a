//! Adds the lifecycle rules that were read from the buckets to a risk clock.

use jiff::Timestamp;

use super::caveats::LIFECYCLE_QUESTION;
use super::deadlines::earliest_deadline;
use super::{Expiries, RiskClock, SuccessfulBackup};
use crate::integrity::Expirations;

impl RiskClock {
    /// Takes the expiries from the buckets, unless the user has stated a rule.
    pub fn apply_expirations(&mut self, expirations: &Expirations) {
        let (None, Some(newest)) = (self.lifecycle, &self.newest_backup) else {
            return;
        };

        let expiry = |backup: &SuccessfulBackup| {
            expirations
                .of_backup(&backup.name)?
                .expiry(backup.started_at)
        };
        let days = |backup: &SuccessfulBackup| {
            expirations.of_backup(&backup.name)?.days(backup.started_at)
        };
        let oldest = self.oldest_backup.as_ref();
        self.lifecycle = days(newest).or(oldest.and_then(days)).map(|days| Expiries {
            days,
            oldest: oldest.and_then(expiry),
            newest: expiry(newest),
        });

        let binlog_expiry = self.binlog_expiry(newest, expirations);
        let expires_at = expiry(newest).into_iter().chain(binlog_expiry).min();
        self.act_before = earliest_deadline(self.computed_at, expires_at, self.binlogs);

        if expirations.backups.contains_key(&newest.name) && expirations.errors().next().is_none() {
            self.open_questions
                .retain(|question| question != LIFECYCLE_QUESTION);
        }
    }

    /// Returns when the first binlog expires that a restore of `backup` replays.
    fn binlog_expiry(
        &self,
        backup: &SuccessfulBackup,
        expirations: &Expirations,
    ) -> Option<Timestamp> {
        let (binlogs, _) = self.checked_backups.get(&backup.name)?.longest_replay()?;
        expirations
            .of_binlogs(&binlogs.storage)?
            .expiry(backup.started_at)
    }
}
