//! Incidents as `incident.yaml` keeps them: what, why, when, from where to where, and the names that were.
//! Read from Git by leeward alone (`read`); written by a template, never by a serialiser.

mod read;

use std::collections::BTreeSet;

use clap::ValueEnum;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::cluster::ClusterId;
use super::path::RepoPath;

/// The annotation whose change rolls the binlog collector (docs/operator.md 12.18); its value is the id of the incident.
pub const REVISION_ANNOTATION: &str = "leeward/credentials-revision";
/// The annotation of a storage that says on which day its key ends.
pub const EXPIRY_ANNOTATION: &str = "leeward/key-expires";

/// What a plan does.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema, ValueEnum)]
#[serde(rename_all = "lowercase")]
pub enum Action {
    /// Backups move to another S3 place.
    Failover,
    /// Backups move to volumes.
    Buffer,
    /// Keys change, the place stays.
    Rotate,
    /// Backups leave a storage that works for another S3 place.
    Move,
}

impl Action {
    /// Returns whether it is for a storage that failed.
    pub fn is_outage(self) -> bool {
        matches!(self, Self::Failover | Self::Buffer)
    }
}

/// Where an incident stands.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema, ValueEnum)]
#[serde(rename_all = "lowercase")]
pub enum Stage {
    /// Backups flow again.
    Protect,
    /// Point-in-time recovery is on again.
    Resume,
    /// Backups go where they went before the incident.
    Failback,
    /// The new values are in the manifests, and the overlay is gone.
    Cleanup,
}

impl Stage {
    /// All stages in chronological order. An incident can skip some; `crate::lifecycle` decides which.
    pub const ALL: [Self; 4] = [Self::Protect, Self::Resume, Self::Failback, Self::Cleanup];

    /// Returns the index of the stage in [`Self::ALL`], for sorting.
    pub fn position(self) -> usize {
        self as usize
    }

    /// Returns whether this stage is `other` or a later one.
    pub fn has_reached(self, other: Self) -> bool {
        self.position() >= other.position()
    }
}

words!(Action: Failover "failover", Buffer "buffer", Rotate "rotate", Move "move");

words!(Stage: Protect "protect", Resume "resume", Failback "failback", Cleanup "cleanup");

/// The file `incident.yaml` of one cluster.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Incident {
    /// `leeward/v1`.
    #[serde(rename = "apiVersion")]
    pub api_version: String,
    /// `Incident`.
    pub kind: String,
    /// The id that names folder, branches, pull requests.
    pub id: String,
    /// The stage these files are at.
    pub stage: Stage,
    /// What is done.
    pub action: Action,
    /// Why.
    pub cause: Cause,
    /// When it was opened, RFC 3339, UTC.
    pub opened_at: String,
    /// For which cluster.
    pub cluster: ClusterName,
    /// What failed.
    pub from: From,
    /// Where backups go.
    pub to: To,
    /// The schedules that moved.
    pub schedules: Vec<MovedSchedule>,
    /// Point-in-time recovery as it was.
    pub pitr: PitrBefore,
    /// The Backup object that proved the target, from stage resume on.
    pub confirmed_backup: Option<String>,
}

/// Why an incident was opened.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Cause {
    /// The cause as diagnosed; empty where nobody diagnosed.
    pub name: String,
    /// The reason a person gave.
    pub reason: String,
}

/// The cluster of an incident, as it was when opened.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ClusterName {
    /// The root.
    pub root: String,
    /// The namespace, empty where unknown.
    pub namespace: String,
    /// The name.
    pub name: String,
    /// Its `crVersion`, empty where unset.
    #[serde(rename = "crVersion")]
    pub cr_version: String,
}

impl ClusterName {
    /// Returns the cluster that is named; its root was checked when the file was read.
    pub fn id(&self) -> ClusterId {
        let namespace = Some(self.namespace.clone()).filter(|namespace| !namespace.is_empty());
        ClusterId { root: RepoPath::parse(&self.root).unwrap_or_default(), namespace, name: self.name.clone() }
    }

    /// Returns the long name, as `--cluster` takes it. An unknown namespace is left out, since Git may have it by now.
    pub fn shown(&self) -> String {
        let id = self.id();
        if id.namespace.is_some() { id.to_string() } else { format!("{}:{}", id.root, id.name) }
    }

    /// Returns whether `[ROOT:][NAMESPACE/]NAME` names it. An unknown namespace matches any.
    pub fn is_named(&self, text: &str) -> bool {
        let without_root = text.split_once(':').map_or(text, |(_, rest)| rest);
        let mut id = self.id();
        id.namespace = id.namespace.or_else(|| Some(without_root.split_once('/')?.0.to_owned()));
        id.is_named(text)
    }

    /// Returns whether the incident belongs to a cluster.
    pub fn names(&self, id: &ClusterId) -> bool {
        Self::matching_ids(id).contains(&self.id())
    }

    /// Returns the ids that an incident of a cluster can have recorded, for look-ups in sets and maps.
    ///
    /// An incident that was opened before Git had the namespace matches any namespace, as the target of its patch does.
    pub fn matching_ids(id: &ClusterId) -> [ClusterId; 2] {
        [id.clone(), ClusterId { namespace: None, ..id.clone() }]
    }

    /// Returns whether two incidents belong to one cluster, even if it was upgraded or got a namespace between them.
    pub fn is_same_cluster(&self, other: &Self) -> bool {
        self.names(&other.id()) || other.names(&self.id())
    }

    /// Returns a key that all incidents of a cluster share. Clusters in different namespaces can share it too.
    pub fn group_key(&self) -> ClusterId {
        ClusterId { namespace: None, ..self.id() }
    }
}

/// What failed.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct From {
    /// The storages the failure covers.
    pub storages: Vec<String>,
    /// Their endpoint, `host:port`.
    pub endpoint: String,
}

/// Where backups go.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct To {
    /// The target's name; the new Secret for a rotation.
    pub target: String,
    /// The storages that schedules write to.
    pub storages: Vec<String>,
    /// The storage of binlogs, empty where point-in-time recovery stays as it is.
    pub binlogs: String,
}

/// A schedule that moved.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct MovedSchedule {
    /// The name before any incident.
    pub was: String,
    /// The name now.
    pub now: String,
    /// The storage before.
    pub storage_was: String,
    /// `retention` before, or the number of the older `keep`; null where there was none.
    pub retention_was: Value,
}

/// Point-in-time recovery before the incident.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PitrBefore {
    /// Whether it was on.
    pub was_enabled: bool,
    /// Its storage; empty where none was named.
    pub storage_was: String,
}

/// An incident file as found in a tree.
#[derive(Debug, Clone, PartialEq)]
pub struct FoundIncident {
    /// The folder of the overlay.
    pub folder: RepoPath,
    /// What the file says.
    pub incident: Incident,
}

impl FoundIncident {
    /// Returns what a kustomization of the root may list to activate the overlay: the folder, or the patch alone.
    pub fn items(&self) -> [String; 2] {
        let root = self.incident.cluster.root.as_str();
        let below = self.folder.as_str().strip_prefix(root).unwrap_or_default().trim_start_matches('/').to_owned();
        let patch = format!("{below}/backup-patch.yaml");
        [below, patch]
    }
}

impl Incident {
    /// Returns whether it was opened since another of its cluster and moved the backups on: off the place that that one took
    /// them to, or off the one that a planned move had not left yet.
    pub fn moved_on_from(&self, earlier: &Self) -> bool {
        let has_waited = earlier.action == Action::Move && !earlier.has_moved();
        let homes = earlier.homes();
        let is_left = |storage| homes.contains(storage) || has_waited && earlier.from.storages.contains(storage);
        self.cluster.is_same_cluster(&earlier.cluster)
            && self.id != earlier.id
            && self.opened_at > earlier.opened_at
            && (self.action == Action::Rotate || self.has_moved())
            && self.from.storages.iter().any(is_left)
    }

    /// Returns whether it is about a storage that another one sent backups to.
    pub fn starts_at(&self, earlier: &Self) -> bool {
        let to = &earlier.to;
        self.from.storages.iter().any(|storage| to.storages.contains(storage) || to.binlogs == *storage)
    }

    /// Returns whether binlogs go to a new place.
    pub fn moves_binlogs(&self) -> bool {
        self.pitr.was_enabled && !self.to.binlogs.is_empty()
    }

    /// Returns whether its storages have new keys.
    pub fn has_new_keys(&self) -> bool {
        self.action == Action::Rotate && self.stage < Stage::Failback
    }

    /// Returns whether its schedules are at their new place: a move first adds the storage alone.
    pub fn has_moved(&self) -> bool {
        let is_moved = if self.action == Action::Move { Stage::Resume } else { Stage::Protect };
        self.action != Action::Rotate && self.stage >= is_moved && self.stage < Stage::Failback
    }

    /// Returns the storages that its schedules left.
    pub fn old_homes(&self) -> Vec<String> {
        let homes: BTreeSet<&String> = self.schedules.iter().map(|moved| &moved.storage_was).collect();
        if homes.is_empty() { self.from.storages.clone() } else { homes.into_iter().cloned().collect() }
    }

    /// Returns the storages that its schedules write to now, or will once they move.
    pub fn homes(&self) -> Vec<String> {
        if self.stage == Stage::Failback { self.old_homes() } else { self.to.storages.clone() }
    }
}
