//! Names the live Backups that a change puts at stake, and the days that they can restore.

use std::collections::BTreeSet;

use jiff::tz::TimeZone;

use crate::model::finding::{Finding, ids};
use crate::model::live::RequestError;
use crate::model::observed::BackupObject;

/// With more Backups than this, only the oldest and the newest are named.
const MAX_NAMED: usize = 3;

/// The Backups of a cluster, as far as they were read.
#[derive(Clone, Copy)]
pub(super) struct Stake<'a>(Option<&'a Result<Vec<BackupObject>, RequestError>>);

impl<'a> Stake<'a> {
    pub(super) fn new(backups: Option<&'a Result<Vec<BackupObject>, RequestError>>) -> Self {
        Self(backups)
    }

    /// Returns the successful Backups that match, the oldest first, or `None` if none was read.
    pub(super) fn select(
        self,
        matches: impl Fn(&BackupObject) -> bool,
    ) -> Option<Vec<&'a BackupObject>> {
        let backups = self.0?.as_ref().ok()?.iter();
        let mut selected: Vec<&BackupObject> = backups
            .filter(|backup| backup.is_restorable() && matches(backup))
            .collect();
        selected.sort_by_key(|backup| (backup.meta.created_at, &backup.meta.name));
        Some(selected)
    }

    /// Returns a sentence that continues a message, or nothing if no Backup is known to match.
    pub(super) fn describe(self, matches: impl Fn(&BackupObject) -> bool) -> String {
        describe_backups(&self.select(matches).unwrap_or_default())
    }

    /// Notes what remains of a cluster that leaves Git.
    pub(super) fn describe_remaining(self) -> Option<Finding> {
        let backups = self.select(|_| true)?;
        let message = match list_backups(&backups) {
            Some(list) => format!("no schedule prunes the backups of a deleted cluster: {list}"),
            None => "the cluster has no successful Backup to restore it from".to_owned(),
        };
        Some(Finding::note(ids::BACKUPS_HELD, message))
    }

    pub(super) fn describe_read_error(self) -> Option<Finding> {
        let error = self.0?.as_ref().err()?;
        let message = format!("the Backups at stake are not known: {}", error.message);
        Some(Finding::note(ids::NOT_CHECKED, message).optional_hint(error.hint.clone()))
    }
}

/// Like [`Stake::describe`]. `backups` are sorted by age.
pub(super) fn describe_backups(backups: &[&BackupObject]) -> String {
    list_backups(backups).map_or_else(String::new, |list| format!(". At stake: {list}"))
}

fn list_backups(backups: &[&BackupObject]) -> Option<String> {
    let names: Vec<String> = (backups.iter())
        .map(|backup| format!("`{}`", backup.meta.name))
        .collect();
    let names = match &names[..] {
        [] => return None,
        [only] => format!("Backup {only}"),
        [oldest, .., newest] if names.len() > MAX_NAMED => {
            format!("{} Backups, from {oldest} to {newest}", names.len())
        }
        _ => format!("Backups {}", names.join(", ")),
    };

    let days: BTreeSet<_> = (backups.iter())
        .filter_map(|backup| Some(backup.ended_at()?.to_zoned(TimeZone::UTC).date()))
        .collect();
    Some(match (days.first(), days.last()) {
        (Some(first), Some(last)) if first != last => format!(
            "{names}, with restore points on {} days from {first} to {last}",
            days.len()
        ),
        (Some(only), _) => format!("{names}, of {only}"),
        (None, _) => names,
    })
}
