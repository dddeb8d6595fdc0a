//! Limits the test backups, because each one is a full backup that loads the database.

use jiff::{SignedDuration, Timestamp};

use super::{Progress, Reason};
use crate::model::duration::{format_duration, format_time};
use crate::model::observed::BackupObject;
use crate::suggestion::{Hint, SuggestedCommand};

const MAX_ATTEMPTS: usize = 3;
/// The pause after the first attempt. It doubles after each further one.
const FIRST_PAUSE: SignedDuration = SignedDuration::from_mins(30);

/// The test backups that have tried one version of a change on some storages, without success.
pub(crate) struct Attempts<'a>(Vec<&'a BackupObject>);

impl<'a> Attempts<'a> {
    pub(crate) fn find(backups: &'a [BackupObject], storages: &[String], digest: &str) -> Self {
        let is_attempt = |backup: &&BackupObject| {
            let tested = backup.tested_change.as_ref();
            storages.contains(&backup.storage) && tested.is_some_and(|test| test.digest == digest)
        };
        Self(backups.iter().filter(is_attempt).collect())
    }

    /// Allows another test backup, or explains why not. `problem` describes the last attempt, and
    /// `test_backup` is the command with which a person takes one regardless.
    pub(crate) fn check(
        &self,
        problem: &str,
        test_backup: &SuggestedCommand,
        now: Timestamp,
    ) -> Result<(), Progress> {
        let count = self.0.len();
        if count >= MAX_ATTEMPTS {
            let message = format!("{count} test backups gave no usable backup: {problem}");
            return Err(Progress::new(Reason::TooManyAttempts, message).hint(test_backup.clone()));
        }

        let ended_at = |backup: &&BackupObject| backup.ended_at();
        let Some(last_attempt) = self.0.iter().filter_map(ended_at).max() else {
            return Ok(());
        };
        let pause = FIRST_PAUSE * (1 << (count - 1));
        let due = last_attempt.saturating_add(pause).unwrap_or(last_attempt);
        if now >= due {
            return Ok(());
        }

        let event = format!(
            "test backup {} of {MAX_ATTEMPTS} at {}, {} after the last",
            count + 1,
            format_time(due),
            format_duration(pause.as_secs())
        );
        Err(Progress::new(Reason::Retry, problem)
            .waiting_for(event)
            .hint(Hint::from(test_backup.clone())))
    }
}
