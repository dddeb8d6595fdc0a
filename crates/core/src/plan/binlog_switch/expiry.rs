//! Compares the time for which a binlog location has received nothing with the time after which
//! the nodes purge their binlogs. Purged binlogs never reach the location, and a restore skips the
//! gap without an error (docs/internals/operator.md 12.4).

use jiff::{SignedDuration, Timestamp};

use super::{BinlogCache, BinlogSwitch};
use crate::model::duration::format_duration;
use crate::model::finding::{Finding, ids};
use crate::model::incident::{Action, Stage};

const TIME_FORMAT: &str = "%Y-%m-%d %H:%M UTC";

/// The age of the oldest binlog that the location needs, and the age at which it is purged.
struct Backlog {
    since: Timestamp,
    age: SignedDuration,
    expiry: SignedDuration,
}

impl BinlogSwitch<'_> {
    /// Returns whether the nodes may have purged binlogs that the location needs.
    pub(in crate::plan) fn has_expired(&self) -> bool {
        self.backlog()
            .is_some_and(|backlog| backlog.age > backlog.expiry)
    }

    /// Warns about binlogs that have expired, or that have used up half of their time. The other
    /// half is for review and merge.
    pub(super) fn check_expiry(&self) -> Option<Finding> {
        let Backlog { since, age, expiry } = self.backlog()?;
        // A fixed time instead of the age keeps the text of a pull request the same between runs.
        let facts = format!(
            "`{}` needs the binlogs since {}, and the nodes purge them after {}",
            self.storage.name,
            since.strftime(TIME_FORMAT),
            format_duration(expiry.as_secs())
        );

        if self.has_expired() {
            let message = format!(
                "{facts}: take a full backup right after the merge, because a point-in-time recovery from an older one can skip transactions"
            );
            return Some(Finding::warn(ids::BINLOGS_EXPIRED, message));
        }

        let deadline = since.checked_add(expiry).ok()?.strftime(TIME_FORMAT);
        let message = format!("{facts}: merge before {deadline}, or take a full backup afterwards");
        (age > expiry / 2).then(|| Finding::warn(ids::BINLOGS_EXPIRING, message))
    }

    fn backlog(&self) -> Option<Backlog> {
        let expiry_seconds = self.subject.current.binlog_expiry.seconds?;
        let since = self.needs_binlogs_since()?;

        Some(Backlog {
            since,
            age: self.subject.binlogs.now?.duration_since(since),
            expiry: SignedDuration::from_secs(i64::try_from(expiry_seconds).ok()?),
        })
    }

    fn needs_binlogs_since(&self) -> Option<Timestamp> {
        let evidence = &self.subject.binlogs;
        // A new location only has to continue the backup that was taken there.
        if self.stage == Stage::Resume {
            return evidence.backup_taken_at.or(evidence.merged_at);
        }

        // The original location has to continue the binlogs that it already has.
        let last_upload = evidence.location.cache().and_then(BinlogCache::updated_at);
        // Without a recorded upload, use the time at which the location stopped receiving binlogs.
        last_upload.or(match self.merged.action {
            // It received them until a failback paused the collector.
            Action::Rotate | Action::Repair => evidence.merged_at,
            // It received them until stage `resume` was merged.
            Action::Move if self.merged.stage == Stage::Resume => evidence.merged_at,
            // Assume that they stopped when the incident was opened.
            Action::Failover | Action::Buffer | Action::Move => self.merged.opening_time(),
        })
    }
}
