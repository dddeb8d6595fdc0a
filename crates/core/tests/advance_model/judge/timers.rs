//! Measures for how long conditions have held without interruption.

use std::collections::BTreeMap;

use jiff::{SignedDuration, Timestamp};

pub(super) struct Timers<Key>(BTreeMap<Key, Timestamp>);

impl<Key> Default for Timers<Key> {
    fn default() -> Self {
        Self(BTreeMap::new())
    }
}

impl<Key: Ord> Timers<Key> {
    /// Starts or keeps the timers of these conditions, and drops all others.
    pub(super) fn update(&mut self, conditions: impl IntoIterator<Item = Key>, now: Timestamp) {
        let earlier = std::mem::take(&mut self.0);
        for key in conditions {
            let start = earlier.get(&key).copied().unwrap_or(now);
            self.0.insert(key, start);
        }
    }

    /// Starts the timers of these conditions, and keeps all others.
    pub(super) fn start(&mut self, conditions: impl IntoIterator<Item = Key>, now: Timestamp) {
        for key in conditions {
            self.0.entry(key).or_insert(now);
        }
    }

    pub(super) fn ages(&self, now: Timestamp) -> impl Iterator<Item = SignedDuration> {
        self.0.values().map(move |start| now.duration_since(*start))
    }

    pub(super) fn age(&self, key: &Key, now: Timestamp) -> Option<SignedDuration> {
        self.0.get(key).map(|start| now.duration_since(*start))
    }

    pub(super) fn has_started_after(&self, time: Timestamp) -> bool {
        self.0.values().any(|start| *start > time)
    }
}
