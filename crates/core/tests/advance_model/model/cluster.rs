//! One cluster of the model: its settings in Git and on its site, its incidents and its Backups.

use std::collections::BTreeMap;

use jiff::Timestamp;
use leeward_core::model::cluster::ClusterId;
use leeward_core::model::incident::{Incident, Stage};
use leeward_core::model::observed::{
    BackupObject, BackupState, Meta, TestedChange, UnprotectedRecords,
};
use leeward_core::model::path::RepoPath;
use serde_json::Value;

use super::world::Place;
use crate::judge::truth::Condition;

/// Where a cluster writes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Settings {
    pub(crate) backups: Place,
    pub(crate) binlogs: Option<Place>,
}

/// One stage of an incident, in a pull request or in Git.
#[derive(Clone)]
pub(crate) struct Overlay {
    pub(crate) incident: Incident,
    pub(crate) from: Place,
    pub(crate) to: Place,
    pub(crate) settings: Settings,
    pub(crate) merged_at: Timestamp,
    /// When stage protect was merged.
    pub(crate) left_at: Timestamp,
}

/// The true state of a Backup, which leeward cannot see.
#[derive(Clone, Copy)]
pub(crate) enum Fate {
    Stored,
    Lost,
    NeverStarted,
    /// Its log shows this fault.
    Failed(Condition),
}

pub(crate) struct Cluster {
    pub(crate) id: ClusterId,
    pub(crate) site: &'static str,
    pub(crate) created_at: Timestamp,
    /// The settings without any overlay.
    pub(crate) manifest: Settings,
    /// Oldest first.
    pub(crate) overlays: Vec<Overlay>,
    /// The overlays before the last merge, which a revert restores, and the number of its pull request.
    pub(crate) before_merge: Option<(Vec<Overlay>, usize)>,
    pub(crate) reverted: Vec<Overlay>,
    /// The settings in Git since each change, oldest first.
    pub(crate) history: Vec<(Timestamp, Settings)>,
    pub(crate) live: Settings,
    pub(crate) is_suspended: bool,
    /// Whether the collector is in a crash loop, which blocks every backup.
    pub(crate) is_in_error: bool,
    /// When it became `ready`, then `error`, and so on in turns.
    pub(crate) transitions: Vec<Timestamp>,
    /// When its schedule was last due.
    pub(crate) due_at: Option<Timestamp>,
    pub(crate) restored_at: Option<Timestamp>,
    pub(crate) backups: Vec<BackupObject>,
    pub(crate) records: UnprotectedRecords,
    pub(crate) fates: BTreeMap<String, Fate>,
    pub(crate) end_times: BTreeMap<String, Timestamp>,
}

impl Cluster {
    pub(crate) fn new(site: &'static str, name: &str, manifest: Settings, now: Timestamp) -> Self {
        Self {
            id: ClusterId {
                root: RepoPath::parse(site).unwrap(),
                namespace: Some("shop".to_owned()),
                name: name.to_owned(),
            },
            site,
            created_at: now,
            manifest,
            overlays: Vec::new(),
            before_merge: None,
            reverted: Vec::new(),
            history: vec![(now, manifest)],
            live: manifest,
            is_suspended: false,
            is_in_error: false,
            transitions: vec![now],
            due_at: None,
            restored_at: None,
            backups: Vec::new(),
            records: UnprotectedRecords::new(),
            fates: BTreeMap::new(),
            end_times: BTreeMap::new(),
        }
    }

    pub(crate) fn git(&self) -> Settings {
        self.history.last().unwrap().1
    }

    /// Replaces the overlays. The one that was merged last decides the settings.
    pub(crate) fn commit(&mut self, overlays: Vec<Overlay>, now: Timestamp) {
        let newest = overlays.iter().max_by_key(|overlay| overlay.merged_at);
        let settings = newest.map_or(self.manifest, |overlay| overlay.settings);
        self.history.push((now, settings));
        self.overlays = overlays;
    }

    pub(crate) fn overlay(&self, id: &str) -> Option<&Overlay> {
        self.overlays
            .iter()
            .find(|overlay| overlay.incident.id == id)
    }

    /// Returns whether an incident has left `place`, and has not returned there.
    pub(crate) fn has_left(&self, place: Place) -> bool {
        let mut overlays = self.overlays.iter();
        overlays.any(|overlay| overlay.from == place && overlay.incident.stage != Stage::Failback)
    }

    pub(crate) fn backups_on(
        &self,
        place: Place,
    ) -> impl DoubleEndedIterator<Item = &BackupObject> {
        self.backups
            .iter()
            .filter(move |backup| backup.storage == place.name())
    }

    pub(crate) fn fate(&self, backup: &BackupObject) -> Option<Fate> {
        self.fates.get(&backup.meta.name).copied()
    }

    /// Returns whether the data of a Backup really exists.
    pub(crate) fn is_stored(&self, backup: &BackupObject) -> bool {
        matches!(self.fate(backup), Some(Fate::Stored))
    }

    pub(crate) fn has_unfinished_backup(&self) -> bool {
        self.backups
            .iter()
            .any(|backup| !backup.state.is_finished())
    }

    pub(crate) fn create_backup(
        &mut self,
        name: String,
        storage: &str,
        tested_change: Option<TestedChange>,
        now: Timestamp,
    ) -> &mut BackupObject {
        assert!(
            self.backups.iter().all(|backup| backup.meta.name != name),
            "{name} exists"
        );
        self.backups.push(BackupObject {
            meta: Meta {
                namespace: "shop".to_owned(),
                name,
                created_at: Some(now),
                ..Meta::from_object(&Value::Null)
            },
            cluster: self.id.name.clone(),
            storage: storage.to_owned(),
            tested_change,
            state: BackupState::New,
            ..BackupObject::from_value(&Value::Null)
        });
        self.backups.last_mut().unwrap()
    }
}
