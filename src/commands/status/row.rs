//! One row of the answer: an incident of a cluster, its state, and the branch that proposes more. Git fills it in. What is
//! in effect, and the forge, can change it. This file reads nothing itself.

use jiff::Timestamp;

use crate::git::Commit;
use crate::model::cluster::ClusterId;
use crate::model::incident::{Incident, Stage};
use crate::model::path::RepoPath;
use crate::report::Standing;

/// What tells one incident of a cluster from another: its id, and the cluster's long name.
pub(super) type Key = (String, String);

/// An incident of a cluster.
pub(super) struct Row {
    /// Its id.
    pub(super) id: String,
    /// Its file; `None` if it cannot be read.
    pub(super) incident: Option<Incident>,
    /// The folder of its overlay.
    pub(super) folder: RepoPath,
    pub(super) standing: Standing,
    /// That in a sentence.
    pub(super) fact: String,
    /// What is proposed beyond what stands.
    pub(super) proposed: Option<Proposed>,
    /// The later incident that moved the backups on.
    pub(super) superseded_by: Option<String>,
    /// The incident as it was, if somebody took a stage of it out of the base.
    pub(super) reverted: Option<Incident>,
    /// Since when the base has it, if the history says so.
    pub(super) since: Option<Timestamp>,
}

/// A branch that is not in the base.
#[derive(Debug, Clone)]
pub(super) struct Proposed {
    pub(super) stage: Stage,
    pub(super) branch: String,
    /// The branch as git finds it here, with the remote if only the remote has it.
    pub(super) revision: String,
    /// Its newest commit.
    pub(super) tip: Commit,
    /// Why it counts as abandoned, if it does.
    pub(super) left: Option<String>,
}

impl Row {
    /// Returns the branch of the stage that stands.
    pub(super) fn branch(&self) -> String {
        let stage = self.incident.as_ref().map_or(Stage::Protect, |incident| incident.stage);
        format!("leeward/{}/{}", self.id, stage.word())
    }

    /// Returns the row of an incident.
    pub(super) fn new(incident: Incident, folder: RepoPath, standing: Standing, fact: String) -> Self {
        let id = incident.id.clone();
        let incident = Some(incident);
        let reverted = incident.clone().filter(|_| standing == Standing::TakenOut);
        Self { id, incident, folder, standing, fact, proposed: None, superseded_by: None, reverted, since: None }
    }

    /// Returns the row of a file that cannot be read; its folder names the incident.
    pub(super) fn unreadable(folder: &RepoPath, root: &RepoPath, fact: String) -> Self {
        let below = folder.below(root).unwrap_or_default();
        let id = below.split('/').nth(1).unwrap_or(below).to_owned();
        let standing = Standing::Unreadable;
        let folder = folder.clone();
        Self {
            id,
            incident: None,
            folder,
            standing,
            fact,
            proposed: None,
            superseded_by: None,
            reverted: None,
            since: None,
        }
    }

    /// Returns the cluster if its backups are back on the storage that had failed.
    pub(super) fn came_home(&self) -> Option<ClusterId> {
        let incident = self.incident.as_ref().filter(|incident| incident.stage == Stage::Failback)?;
        Some(incident.cluster.id())
    }

    /// Returns what tells one incident of a cluster from another.
    pub(super) fn key(&self) -> Option<Key> {
        Some(key(self.incident.as_ref()?))
    }

    /// Returns the root that it belongs to.
    pub(super) fn root(&self) -> &str {
        let above = self.folder.as_str().rsplit_once(&format!("recovery/{}", self.id)).map(|(above, _)| above);
        above.unwrap_or_default().trim_end_matches('/')
    }

    /// Returns whether its files are in the base.
    pub(super) fn is_in_base(&self) -> bool {
        matches!(self.standing, Standing::InBase | Standing::Edited)
    }

    /// Returns whether a folder is that of its overlay. The row may only know the folder above it.
    pub(super) fn is_of(&self, folder: &RepoPath) -> bool {
        let Some(incident) = &self.incident else { return false };
        let cluster = &incident.cluster;
        let namespace = if cluster.namespace.is_empty() { "-" } else { cluster.namespace.as_str() };
        let is_own = folder.name() == cluster.name || folder.name() == format!("{namespace}.{}", cluster.name);
        *folder == self.folder || (is_own && folder.parent() == self.folder)
    }
}

/// Returns what tells an incident of a cluster from another.
pub(super) fn key(incident: &Incident) -> Key {
    (incident.id.clone(), incident.cluster.shown())
}
