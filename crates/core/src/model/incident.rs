//! The file `incident.yaml`, which records an incident's cause, its stage and the cluster's
//! original settings.
//!
//! leeward changes a cluster through an overlay: a folder with a kustomize patch, which is added to
//! the cluster's root (its deployed kustomization). Each overlay has one `incident.yaml`. The file
//! is written from a template, and only leeward reads it.
//!
//! A *target* is the new destination of backups.

mod parse;

use std::collections::BTreeSet;

use clap::ValueEnum;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

pub use super::action::Action;
use super::backup::BackupSpec;
use super::cluster_id::ClusterId;
use super::new_key::NewKey;
use super::path::RepoPath;
use super::repair::RepairedSetting;
use super::selector::Selector;
pub use super::storage_annotation::EXPIRY_ANNOTATION;
pub(crate) use super::storage_annotation::REVISION_ANNOTATION;

/// A step of an incident.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema, ValueEnum)]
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
    /// All stages in chronological order. An incident can skip some; `crate::lifecycle` decides
    /// which.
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

impl_as_str!(pub Stage: Protect "protect", Resume "resume", Failback "failback", Cleanup "cleanup");

/// The file `incident.yaml` of one cluster.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Incident {
    /// `leeward/v1`.
    #[serde(rename = "apiVersion")]
    pub api_version: String,
    /// `Incident`.
    pub kind: String,
    /// The id, which appears in the names of the overlay folder, the branches and the pull
    /// requests.
    pub id: String,
    pub stage: Stage,
    pub action: Action,
    pub cause: IncidentCause,
    /// An RFC 3339 time in UTC.
    pub opened_at: String,
    pub cluster: IncidentCluster,
    #[serde(rename = "from")]
    pub affected: AffectedStorages,
    #[serde(rename = "to")]
    pub destination: IncidentTarget,
    pub schedules: Vec<MovedSchedule>,
    pub pitr: PitrBefore,
    /// The settings that a repair changes.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub settings: Vec<RepairedSetting>,
    /// The Backup that showed that the target works. Set from stage resume on.
    pub confirmed_backup: Option<String>,
    /// The storage that still receives the binlogs after a failback has returned the schedules.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub binlogs_remain_on: Option<String>,
    /// Whether the nodes may have purged binlogs that their new storage lacks, so that
    /// point-in-time recovery needs a full backup from after this stage.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub needs_full_backup: bool,
    /// A digest of the schedules that the overlay has copied from a lower layer of Helm values.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub inherited_schedules: Option<String>,
}

/// Why an incident was opened.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct IncidentCause {
    /// The diagnosed cause, or empty if there was no diagnosis.
    pub name: String,
    /// The reason that the user gave.
    pub reason: String,
    /// Set if the incident was opened to deliver this key.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub new_key: Option<NewKey>,
}

/// The cluster of an incident, as recorded when the incident was opened.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct IncidentCluster {
    pub root: String,
    /// Empty if unknown.
    pub namespace: String,
    pub name: String,
    /// Empty if unset.
    #[serde(rename = "crVersion")]
    pub cr_version: String,
}

impl IncidentCluster {
    /// Returns the cluster's id. The root was validated when the file was parsed.
    pub fn id(&self) -> ClusterId {
        let namespace = Some(self.namespace.clone()).filter(|namespace| !namespace.is_empty());
        ClusterId {
            root: RepoPath::parse(&self.root).unwrap_or_default(),
            namespace,
            name: self.name.clone(),
        }
    }

    /// Returns the value for `--cluster`. An unknown namespace is left out, since Git may have it
    /// by now.
    pub fn to_selector(&self) -> String {
        let id = self.id();
        if id.namespace.is_some() {
            id.to_string()
        } else {
            format!("{}:{}", id.root, id.name)
        }
    }

    /// Returns whether `[ROOT:][NAMESPACE/]NAME` matches the cluster. An unknown namespace matches
    /// any.
    pub fn matches_selector(&self, selector: &str) -> bool {
        let mut id = self.id();

        // Adopt the selector's namespace if none is recorded, so that it always matches.
        if id.namespace.is_none()
            && let Some(namespace) = Selector::new(selector).namespace
        {
            id.namespace = Some(namespace.to_owned());
        }
        id.matches_selector(selector)
    }

    /// Returns whether the incident belongs to a cluster.
    pub fn matches_id(&self, id: &ClusterId) -> bool {
        // The root comes last, because it has to be parsed.
        self.name == id.name
            && (self.namespace.is_empty() || id.namespace.as_ref() == Some(&self.namespace))
            && self.id().root == id.root
    }

    /// Returns the ids that an incident of a cluster can have recorded, for look-ups in sets and
    /// maps.
    ///
    /// These are `id` and `id` without its namespace. An incident that was opened before Git had a
    /// namespace records none, and its patch applies in any namespace.
    pub fn matching_ids(id: &ClusterId) -> [ClusterId; 2] {
        [
            id.clone(),
            ClusterId {
                namespace: None,
                ..id.clone()
            },
        ]
    }

    /// Returns whether two incidents belong to one cluster, even if it was upgraded or got a
    /// namespace between them.
    pub(crate) fn is_same_cluster(&self, other: &Self) -> bool {
        self.matches_id(&other.id()) || other.matches_id(&self.id())
    }

    /// Returns a key that all incidents of a cluster share. Clusters in different namespaces can
    /// share it too.
    pub fn group_key(&self) -> ClusterId {
        ClusterId {
            namespace: None,
            ..self.id()
        }
    }
}

/// The storages that the incident affects.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct AffectedStorages {
    pub storages: Vec<String>,
    /// Their endpoint, `host:port`.
    pub endpoint: String,
}

/// The new destination of backups.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct IncidentTarget {
    /// The name of the target. For a key rotation, it is the name of the new Secret instead, or
    /// empty if the keys are replaced inside the same Secret.
    pub target: String,
    /// The storages that schedules write to.
    pub storages: Vec<String>,
    /// The storage for binlogs, or empty if they do not move.
    #[serde(rename = "binlogs")]
    pub binlog_storage: String,
}

/// A schedule that the incident renamed and pointed at the target.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct MovedSchedule {
    /// The name before any incident.
    #[serde(rename = "was")]
    pub original_name: String,
    #[serde(rename = "now")]
    pub new_name: String,
    #[serde(rename = "storage_was")]
    pub original_storage: String,
    /// The original `retention` block, or the number in the older `keep` field. Null if there was
    /// neither.
    #[serde(rename = "retention_was")]
    pub original_retention: Value,
}

/// Point-in-time recovery before the incident.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PitrBefore {
    pub was_enabled: bool,
    /// Empty if `storageName` was unset.
    #[serde(rename = "storage_was")]
    pub original_storage: String,
}

/// An incident and its location in a Git tree.
#[derive(Debug, Clone, PartialEq)]
pub struct FoundIncident {
    /// The folder of the overlay.
    pub folder: RepoPath,
    pub incident: Incident,
}

impl FoundIncident {
    /// Returns the two kustomization entries that can activate the overlay: its folder, or only its
    /// patch.
    pub fn activation_entries(&self) -> [String; 2] {
        let root = self.incident.cluster.root.as_str();
        let relative_folder = self
            .folder
            .as_str()
            .strip_prefix(root)
            .unwrap_or_default()
            .trim_start_matches('/')
            .to_owned();
        let patch = format!("{relative_folder}/backup-patch.yaml");
        [relative_folder, patch]
    }
}

impl Incident {
    /// Parses `opened_at`, which is valid in any incident that was read from a file.
    pub fn opening_time(&self) -> Option<jiff::Timestamp> {
        self.opened_at.parse().ok()
    }

    /// Returns whether this incident replaces `earlier`. It has to be a later incident of the same
    /// cluster. In addition, it either redirects or edits a storage that `earlier` still uses, or
    /// its cleanup ends `earlier` too.
    pub fn supersedes(&self, earlier: &Self) -> bool {
        // A planned move still uses its original storages until it has switched its schedules.
        let is_pending_move = earlier.action == Action::Move && !earlier.writes_to_target();
        let earlier_storages = earlier.destination_storages();
        let was_in_use = |storage| {
            earlier_storages.contains(storage)
                || (is_pending_move && earlier.affected.storages.contains(storage))
        };

        let changes_used_storage = (self.action.is_in_place() || self.writes_to_target())
            && self.affected.storages.iter().any(was_in_use);

        self.cluster.is_same_cluster(&earlier.cluster)
            && self.id != earlier.id
            && self.opened_at > earlier.opened_at
            && (changes_used_storage || self.has_left_target_of(earlier))
    }

    /// Returns whether this later outage has reused the target of `earlier`, and both are at stage
    /// `failback`. Only the earlier overlay defines that storage, so one cleanup ends both.
    pub fn has_left_target_of(&self, earlier: &Self) -> bool {
        let has_failed_back =
            |incident: &Self| incident.action.is_outage() && incident.stage == Stage::Failback;
        let is_shared = |storage| earlier.destination.storages.contains(storage);

        self.opened_at > earlier.opened_at
            && has_failed_back(self)
            && has_failed_back(earlier)
            && self.destination.storages.iter().any(is_shared)
    }

    /// Returns whether this incident affects a storage that `earlier` sent backups or binlogs to.
    pub fn affects_target_of(&self, earlier: &Self) -> bool {
        let destination = &earlier.destination;
        self.affected.storages.iter().any(|storage| {
            destination.storages.contains(storage) || destination.binlog_storage == *storage
        })
    }

    /// Returns whether binlogs go to a new location.
    pub fn redirects_binlogs(&self) -> bool {
        self.pitr.was_enabled && !self.destination.binlog_storage.is_empty()
    }

    /// Returns whether the affected storages currently use rotated keys.
    pub(crate) fn has_new_keys(&self) -> bool {
        self.action == Action::Rotate && matches!(self.stage, Stage::Protect | Stage::Resume)
    }

    /// Returns the settings that a repair has changed. After its failback, there are none.
    pub fn settings_in_use(&self) -> &[RepairedSetting] {
        if self.stage == Stage::Failback {
            &[]
        } else {
            &self.settings
        }
    }

    /// Returns the Secret that a key rotation has switched to. Returns `None` for other actions,
    /// after a failback, and if the keys were replaced inside the same Secret.
    pub(crate) fn new_secret_in_use(&self) -> Option<&str> {
        if self.has_new_keys() && !self.destination.target.is_empty() {
            Some(&self.destination.target)
        } else {
            None
        }
    }

    /// Returns whether the schedules currently write to the target.
    pub fn writes_to_target(&self) -> bool {
        match self.action {
            Action::Failover | Action::Buffer => {
                matches!(self.stage, Stage::Protect | Stage::Resume)
            }
            // The first stage of a move only adds the storage.
            Action::Move => self.stage == Stage::Resume,
            Action::Rotate | Action::Repair => false,
        }
    }

    /// Returns the storages that the schedules wrote to before the incident.
    pub fn original_storages(&self) -> Vec<String> {
        let storages: BTreeSet<&String> = self
            .schedules
            .iter()
            .map(|moved| &moved.original_storage)
            .collect();
        if storages.is_empty() {
            // No schedule moved, as in a key rotation.
            self.affected.storages.clone()
        } else {
            storages.into_iter().cloned().collect()
        }
    }

    /// Returns the storages that the schedules write to now, or will write to once they move. If only
    /// the binlogs move, it returns their storage.
    pub fn destination_storages(&self) -> Vec<String> {
        let destination = &self.destination;
        if self.stage == Stage::Failback {
            self.original_storages()
        } else if destination.storages.is_empty() && !destination.binlog_storage.is_empty() {
            vec![destination.binlog_storage.clone()]
        } else {
            destination.storages.clone()
        }
    }

    /// Returns the storages on which a backup proves the stage. A buffer that only pauses the binlogs
    /// has no destination, so the storages of the schedules in `spec` take its place.
    pub fn proof_storages(&self, spec: &BackupSpec) -> Vec<String> {
        let mut storages = self.destination_storages();
        if storages.is_empty() {
            storages.extend(spec.storages.keys().filter(|name| spec.uses(name)).cloned());
        }
        storages
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn matches_a_cluster_by_root_name_and_recorded_namespace() {
        let record = |root: &str, namespace: &str, name: &str| IncidentCluster {
            root: root.to_owned(),
            namespace: namespace.to_owned(),
            name: name.to_owned(),
            cr_version: String::new(),
        };
        let id = record("eu", "shop", "db").id();

        assert!(record("./eu", "shop", "db").matches_id(&id));
        assert!(record("eu", "", "db").matches_id(&id));
        assert!(!record("us", "shop", "db").matches_id(&id));
        assert!(!record("eu", "blog", "db").matches_id(&id));
        assert!(!record("eu", "shop", "db2").matches_id(&id));
        assert!(!record("eu", "shop", "db").matches_id(&record("eu", "", "db").id()));
    }
}
