//! What a schedule's retention keeps. It counts backups that succeeded, so an outage alone makes it delete nothing
//! (docs/operator.md 0); the next good run of the same name does.

use super::good::Good;

/// Returns the first backup that goes after one more good run; `goods` are those of the schedule, the oldest first.
pub(super) fn evicted<'a>(keeps: Option<u64>, goods: impl Iterator<Item = &'a Good>) -> Option<String> {
    let goods: Vec<&Good> = goods.collect();
    let oldest = goods.first().filter(|_| keeps.is_some_and(|count| goods.len() as u64 >= count));
    oldest.map(|good| good.name.clone())
}
