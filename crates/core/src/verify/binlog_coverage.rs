//! After a planned move to a new storage, checks that the binlogs there start before a backup.
//!
//! A point-in-time restore silently skips transactions between the backup and the first binlog
//! (docs/operator.md, section 12.4), so a running collector is not enough.

use jiff::Timestamp;

use super::{Check, CheckName, ProofCriteria};
use crate::model::backup::Storage;
use crate::model::live::RequestError;
use crate::model::observed::{BackupObject, BackupState};
use crate::suggestion::{Subcommand, SuggestedCommand};

/// Returns the common start of the object keys of a storage's binlogs.
pub fn binlog_key_prefix(storage: &Storage) -> String {
    let (_, folder) = storage.bucket_and_prefix();
    if folder.is_empty() {
        "binlog_".to_owned()
    } else {
        format!("{folder}/binlog_")
    }
}

/// Extends a `collector` check that has passed so far: fails it if the oldest binlog on `storage`
/// is newer than every backup. `binlog_keys` are S3 object keys.
///
/// If there are no binlogs yet, or they could not be listed, the check still passes, with a note.
pub fn check_binlog_coverage(
    passed: Check,
    storage: &Storage,
    binlog_keys: Result<&[String], &RequestError>,
    backups: Result<&[BackupObject], &RequestError>,
    criteria: &ProofCriteria<'_>,
    now: Timestamp,
) -> Check {
    let keys = match binlog_keys {
        Ok(keys) => keys,
        Err(error) => {
            return Check {
                hint: error.hint.clone(),
                ..with_unchecked_note(passed, &error.message)
            };
        }
    };

    let prefix = binlog_key_prefix(storage);
    let Some(first_event_second) = keys
        .iter()
        .filter_map(|key| parse_start_time(key, &prefix))
        .min()
    else {
        return with_unchecked_note(passed, "none is there yet");
    };

    let backups = match backups {
        Ok(backups) => backups,
        Err(error) => {
            let message = format!("the Backups could not be listed: {}", error.message);
            return Check::cannot_tell(CheckName::Collector, message)
                .optional_hint(error.hint.clone());
        }
    };

    let covers_a_backup = backups.iter().any(|backup| {
        backup.state == BackupState::Succeeded
            && backup.meta.deletion_requested_at.is_none()
            && criteria.is_on_target(backup)
            && backup
                .meta
                .created_at
                .is_some_and(|created| created.as_second() >= first_event_second)
    });

    if covers_a_backup {
        return passed;
    }

    let start = Timestamp::from_second(first_event_second).unwrap_or(now);
    let message = format!(
        "binlogs on `{}` begin at {start}, after every backup there: no restore can use them",
        storage.name
    );
    Check::failed(CheckName::Collector, message)
        .hint(SuggestedCommand::leeward(Subcommand::Verify).switch("--test-backup"))
}

/// Parses the time in `binlog_<Unix time of the first event>_<number>_<digest>`.
fn parse_start_time(key: &str, prefix: &str) -> Option<i64> {
    key.strip_prefix(prefix)?.split('_').next()?.parse().ok()
}

fn with_unchecked_note(check: Check, reason: &str) -> Check {
    let message = format!(
        "{}; not checked: whether its binlogs reach back to a backup: {reason}",
        check.message
    );
    Check { message, ..check }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::model::backup::BackupSpec;
    use crate::model::live::ErrorReason;
    use crate::verify::Outcome;

    /// Runs the check for a storage that has one binlog.
    fn run_check(backups: Result<&[BackupObject], &RequestError>) -> Check {
        let storage = json!({"type": "s3", "s3": {"bucket": "dr"}});
        let spec = BackupSpec::from_value(&json!({"storages": {"b": storage}})).unwrap();
        let storages = ["b".to_owned()];
        let criteria = ProofCriteria {
            incident: "i",
            cluster: "c1",
            storages: &storages,
            merged_at: None,
            change_digest: "0a",
            spec: &spec,
        };

        check_binlog_coverage(
            Check::passed(CheckName::Collector, "it runs"),
            &spec.storages["b"],
            Ok(&["binlog_1795341600_000001_0a".to_owned()]),
            backups,
            &criteria,
            Timestamp::UNIX_EPOCH,
        )
    }

    #[test]
    fn fails_if_no_backup_follows_the_first_binlog() {
        assert_eq!(run_check(Ok(&[])).outcome, Outcome::Failed);
    }

    #[test]
    fn does_not_take_unread_backups_for_missing_ones() {
        let error = RequestError::new(ErrorReason::TimedOut, "no answer");

        let check = run_check(Err(&error));

        assert_eq!(check.outcome, Outcome::CannotTell);
        assert_eq!(check.message, "the Backups could not be listed: no answer");
    }
}
