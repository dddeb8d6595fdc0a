//! Applies the lifecycle rules of buckets to the backups and binlogs in them.
//!
//! In a bucket with versioning, an expired object remains as an older version. A restore does not see
//! that, so the object counts as deleted.

use std::collections::BTreeMap;

use jiff::civil::Date;
use jiff::tz::TimeZone;
use jiff::{Span, Timestamp};

use crate::model::live::{ErrorReason, RequestError};

/// Every backup has a chunk above this size, and one below [`SMALLEST_CHUNK_BYTES`].
const LARGE_CHUNK_BYTES: u64 = 1 << 20;
/// An end-of-file chunk has only a header and the name of its file.
const SMALLEST_CHUNK_BYTES: u64 = 128;
/// xbcloud sends each chunk in one request, which S3 limits to this size.
const MAX_CHUNK_BYTES: u64 = 5 << 30;

/// An enabled rule that deletes or archives the current versions of objects.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ExpirationRule {
    pub prefix: String,
    /// Whether it applies only to objects with certain tags.
    pub has_tags: bool,
    /// The limits for the sizes of its objects, in bytes.
    pub larger_than: Option<u64>,
    pub smaller_than: Option<u64>,
    pub action: LifecycleAction,
    pub expiration: Expiration,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LifecycleAction {
    Delete,
    /// Moves objects to a storage class from which they cannot be read until they are retrieved.
    Archive,
}

impl ExpirationRule {
    /// Returns whether the rule takes an object of each backup under its prefix, which is enough to
    /// ruin the backup. Returns `None` if that depends on tags or sizes that leeward does not read.
    fn takes_every_backup(&self) -> Option<bool> {
        match (self.larger_than, self.smaller_than) {
            (Some(MAX_CHUNK_BYTES..), _) => Some(false),
            _ if self.has_tags => None,
            (None | Some(..LARGE_CHUNK_BYTES), None) | (None, Some(SMALLEST_CHUNK_BYTES..)) => {
                Some(true)
            }
            _ => None,
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Expiration {
    AfterDays(u32),
    /// From this day on, every object expires at once.
    On(Date),
}

/// The rules that apply to one backup, or to one folder of binlogs.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ObjectLifetime {
    expirations: Vec<Expiration>,
    archivals: Vec<Expiration>,
    /// Whether a rule for objects with certain tags or sizes may take them earlier.
    is_uncertain: bool,
}

/// The lifetimes of a cluster's data, or the reasons why they are unknown.
#[derive(Debug, Clone, Default)]
pub struct Expirations {
    /// By the name of the Backup.
    pub backups: BTreeMap<String, Result<ObjectLifetime, RequestError>>,
    /// By the name of the storage.
    pub binlogs: BTreeMap<String, Result<ObjectLifetime, RequestError>>,
}

impl ObjectLifetime {
    /// Selects the rules that can take any object whose key starts with `key_prefix`.
    pub fn new(rules: &[ExpirationRule], key_prefix: &str) -> Self {
        let mut lifetime = Self::default();
        for rule in rules {
            if !key_prefix.starts_with(&rule.prefix) && !rule.prefix.starts_with(key_prefix) {
                continue;
            }
            match (rule.takes_every_backup(), rule.action) {
                (Some(true), LifecycleAction::Delete) => lifetime.expirations.push(rule.expiration),
                (Some(true), LifecycleAction::Archive) => lifetime.archivals.push(rule.expiration),
                (Some(false), _) => {}
                (None, _) => lifetime.is_uncertain = true,
            }
        }
        lifetime
    }

    /// Returns the reason why an object may be deleted before its [`Self::expiry`].
    fn uncertainty(&self) -> Option<RequestError> {
        let message =
            "a rule selects objects by their tags or sizes, which leeward does not compare";
        self.is_uncertain
            .then(|| RequestError::new(ErrorReason::NotModelled, message))
    }

    /// Returns the whole days that an object lasts, or `None` if no rule deletes it.
    pub(crate) fn days(&self, written: Timestamp) -> Option<u32> {
        days_until_first(&self.expirations, written)
    }

    /// Returns the earliest time at which an object is archived.
    pub(crate) fn archived_at(&self, written: Timestamp) -> Option<Timestamp> {
        expiry_after_days(days_until_first(&self.archivals, written)?, written)
    }

    /// Returns the earliest time at which an object is deleted.
    pub(crate) fn expiry(&self, written: Timestamp) -> Option<Timestamp> {
        expiry_after_days(self.days(written)?, written)
    }
}

impl Expirations {
    pub(crate) fn of_backup(&self, name: &str) -> Option<&ObjectLifetime> {
        self.backups.get(name)?.as_ref().ok()
    }

    pub(crate) fn of_binlogs(&self, storage: &str) -> Option<&ObjectLifetime> {
        self.binlogs.get(storage)?.as_ref().ok()
    }

    /// Returns the reason for each lifetime that is not fully known.
    pub(crate) fn errors(&self) -> impl Iterator<Item = RequestError> {
        let results = self.backups.values().chain(self.binlogs.values());
        results.filter_map(|result| match result {
            Ok(lifetime) => lifetime.uncertainty(),
            Err(error) => Some(error.clone()),
        })
    }
}

fn days_until_first(expirations: &[Expiration], written: Timestamp) -> Option<u32> {
    let days = expirations.iter().map(|expiration| match *expiration {
        Expiration::AfterDays(days) => days,
        Expiration::On(date) => {
            let days_between = (date - utc_date(written)).get_days() - 1;
            u32::try_from(days_between).unwrap_or(0)
        }
    });
    days.min()
}

/// Lifecycle rules count whole UTC days, excluding the day on which the object was written
/// (docs/internals/conventions.md 5.4).
pub(crate) fn expiry_after_days(days: u32, written: Timestamp) -> Option<Timestamp> {
    let lifetime = Span::new().try_days(i64::from(days) + 1).ok()?;
    let day = utc_date(written).checked_add(lifetime).ok()?;
    Some(day.to_zoned(TimeZone::UTC).ok()?.timestamp())
}

fn utc_date(time: Timestamp) -> Date {
    time.to_zoned(TimeZone::UTC).date()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn rule(prefix: &str, expiration: Expiration) -> ExpirationRule {
        ExpirationRule {
            prefix: prefix.to_owned(),
            has_tags: false,
            larger_than: None,
            smaller_than: None,
            action: LifecycleAction::Delete,
            expiration,
        }
    }

    fn expiry(rules: &[ExpirationRule]) -> Option<String> {
        let lifetime = ObjectLifetime::new(rules, "eu/full/db-1");
        let written = "2026-11-22T03:00:00Z".parse().unwrap();
        Some(lifetime.expiry(written)?.to_string())
    }

    #[test]
    fn a_rule_applies_if_it_can_delete_any_object() {
        for (prefix, applies) in [
            ("", true),
            ("eu/fu", true),
            ("eu/full/db-1/ibdata1", true),
            ("eu/binlogs", false),
            ("/eu/full", false),
            ("us/", false),
        ] {
            let rules = [rule(prefix, Expiration::AfterDays(3))];
            assert_eq!(expiry(&rules).is_some(), applies, "{prefix}");
        }
    }

    #[test]
    fn the_earliest_rule_decides() {
        let on_day = |day| Expiration::On(jiff::civil::date(2026, 11, day));
        for (other, expected) in [
            (Expiration::AfterDays(30), "2026-11-26T00:00:00Z"),
            (Expiration::AfterDays(1), "2026-11-24T00:00:00Z"),
            (on_day(25), "2026-11-25T00:00:00Z"),
        ] {
            let rules = [rule("", Expiration::AfterDays(3)), rule("eu/", other)];
            assert_eq!(expiry(&rules).as_deref(), Some(expected));
        }
    }

    #[test]
    fn a_rule_with_tags_is_reported_and_hides_no_other_rule() {
        let by_tags = |prefix| ExpirationRule {
            has_tags: true,
            ..rule(prefix, Expiration::AfterDays(1))
        };
        let for_all = rule("", Expiration::AfterDays(3));

        for (rules, expected_expiry, error_count) in [
            (vec![by_tags("us/")], None, 0),
            (vec![by_tags("eu/")], None, 1),
            (
                vec![by_tags("eu/"), for_all],
                Some("2026-11-26T00:00:00Z"),
                1,
            ),
        ] {
            let lifetime = ObjectLifetime::new(&rules, "eu/full/db-1");
            let expirations = Expirations {
                backups: [("first".to_owned(), Ok(lifetime))].into(),
                binlogs: BTreeMap::new(),
            };

            assert_eq!(expiry(&rules).as_deref(), expected_expiry, "{rules:?}");
            assert_eq!(expirations.errors().count(), error_count, "{rules:?}");
        }
    }

    #[test]
    fn a_size_filter_counts_only_if_it_takes_a_chunk_of_every_backup() {
        for (larger_than, smaller_than, expected) in [
            (Some(128 << 10), None, Some(true)),
            (None, Some(1 << 10), Some(true)),
            (Some(5 << 30), None, Some(false)),
            (Some(100 << 20), None, None),
            (Some(1 << 10), Some(2 << 10), None),
        ] {
            let sized = ExpirationRule {
                larger_than,
                smaller_than,
                ..rule("", Expiration::AfterDays(1))
            };

            let lifetime = ObjectLifetime::new(&[sized], "db");
            let is_deleted = !lifetime.expirations.is_empty();
            let actual = lifetime.uncertainty().is_none().then_some(is_deleted);
            assert_eq!(actual, expected, "{larger_than:?} {smaller_than:?}");
        }
    }
}
