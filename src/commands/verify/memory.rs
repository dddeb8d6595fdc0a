//! What one look saw and what it leaves for the next. Each part of a look adds to it. Must never ask anything.

use std::collections::BTreeMap;

use jiff::Timestamp;
use serde_json::Value;

use super::live::is_passing;
use crate::kubernetes::Watched;
use crate::model::live::{Live, Reading, Trouble};
use crate::model::object::ObjectId;
use crate::model::observed::BackupObject;
use crate::report::BackupLine;
use crate::verify::Verdict;

/// What one look leaves for the next.
#[derive(Default)]
pub(super) struct Memory {
    /// The schemas of the operator's kinds.
    pub(super) schemas: Option<BTreeMap<String, Value>>,
    /// When the controller had applied the change, as it said first.
    pub(super) applied_at: Option<Timestamp>,
    /// The backup that is followed.
    pub(super) followed: Option<String>,
    /// The backups of the namespace, as they were last read; `None` where they never were.
    pub(super) backups: Option<Vec<BackupObject>>,
    /// Since when binlogs are collected on the new storage.
    pub(super) collector_since: Option<Timestamp>,
    /// The run of the collector's container that was last seen.
    pub(super) collector: Option<Seen>,
    /// Whether the controller was asked to look.
    pub(super) has_asked: bool,
    /// What a person has to know.
    pub(super) notes: Vec<String>,
}

/// A run of the collector's container, and when this run of ours saw it first.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct Seen {
    /// The pod, and how often its container was started again.
    pub(super) run: (String, u32),
    /// When.
    pub(super) at: Timestamp,
}

/// What one look saw.
#[derive(Default)]
pub(super) struct Look {
    /// The checks so far.
    pub(super) verdict: Verdict,
    /// The backup that was followed.
    pub(super) backup: Option<BackupLine>,
    /// How far it is, while it is not over.
    pub(super) progress: Option<String>,
    /// What may change next.
    pub(super) watched: Vec<Watched>,
    /// What failed for want of an answer.
    pub(super) broken: Option<Trouble>,
    /// Whether the API server answered anything.
    pub(super) has_answer: bool,
}

impl Look {
    /// Takes in an object that may change next.
    pub(super) fn watch(&mut self, id: &ObjectId, live: &Live) {
        let found = live.objects.get(id).and_then(Reading::found);
        self.watched.extend(found.and_then(|object| Watched::of(id, object)));
    }

    /// Takes in what failed: what may go better the next time is asked again.
    pub(super) fn broke(&mut self, trouble: &Trouble) {
        if is_passing(trouble) {
            self.broken.get_or_insert_with(|| trouble.clone());
        }
    }
}
