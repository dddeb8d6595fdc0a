//! Checks that the binlogs on the new storage of a planned move start before a backup there.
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

/// Takes the collector check that has `passed` so far, and fails it if the oldest binlog on
/// `storage` is newer than every backup. If there are no keys to examine, it only adds a remark.
pub fn check_binlog_coverage(
    passed: Check,
    storage: &Storage,
    binlog_keys: Result<Vec<String>, RequestError>,
    backups: &[BackupObject],
    criteria: &ProofCriteria<'_>,
    now: Timestamp,
) -> Check {
    let keys = match binlog_keys {
        Ok(keys) => keys,
        Err(error) => {
            return Check {
                hint: error.hint,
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
