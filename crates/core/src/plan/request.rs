//! The input of planning: the user's request, and the facts about each cluster.
//!
//! The recovery workflow collects them from the options, Git and, if available, the API server.
//!
//! The base is the branch that is deployed, and a root is a deployed kustomization in it. The
//! overlay is the patch that leeward adds to a root for an incident.

use std::collections::BTreeSet;

use jiff::civil::Date;

use super::{BinlogEvidence, RepairFacts};
use crate::discovery::Owner;
use crate::failure::Failure;
use crate::integrity::CheckedBackup;
use crate::model::backup::Storage;
use crate::model::cluster::Cluster;
use crate::model::incident::{Action, Incident, IncidentCause, Stage};
use crate::model::location::is_recorded_endpoint;
use crate::model::name::IncidentId;
use crate::model::observed::BackupObject;
use crate::model::target::Target;
use crate::model::version::VersionRules;
use crate::suggestion::Arguments;

/// The settings that apply to all clusters of a plan.
#[derive(Debug, Clone, PartialEq)]
pub struct StageRequest {
    pub action: Action,
    pub stage: Stage,
    pub incident: IncidentId,
    /// When the incident was opened, RFC 3339.
    pub opened_at: String,
    pub cause: IncidentCause,
    pub scope: StorageScope,
    /// Overrides the number of backups that each moved schedule keeps.
    pub retention: Option<u32>,
    /// A Backup that succeeded on the target, according to the user.
    pub confirmed_backup: Option<String>,
    /// The new Secret, for a rotation that does not update the existing one in place.
    pub new_secret: Option<String>,
    /// The expiry date of the new access key.
    pub key_expires: Option<Date>,
}

/// The storages that count as affected.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum StorageScope {
    /// Every storage on the same server. For a key rotation, only those with the same Secret.
    Endpoint,
    /// Only the selected storage.
    OnlyStorage,
}

/// A cluster to plan for, with all facts that planning needs.
#[derive(Debug, Clone)]
pub struct PlanSubject {
    /// The cluster without this incident's overlay.
    pub without_overlay: Cluster,
    /// The cluster in the base revision, including this incident's overlay if it is merged.
    pub current: Cluster,
    /// The storage that failed.
    pub storage: String,
    /// `None` for a rotation and a repair.
    pub target: Option<Target>,
    pub repair: RepairFacts,
    /// The names of all targets in `leeward.yaml`, for suggestions.
    pub target_names: Vec<String>,
    /// The path of the work tree's `leeward.yaml`, if it defines the target and the base revision
    /// does not.
    pub local_config_path: Option<String>,
    pub rules: VersionRules,
    /// The Flux or Argo CD objects that deploy the root.
    pub owners: Vec<Owner>,
    /// The names of the Secrets that the root's build produces in the cluster's namespace.
    pub secrets: BTreeSet<String>,
    pub renamed_secrets: Vec<RenamedSecret>,
    pub foreign_secrets: Vec<ForeignSecret>,
    /// Whether another namespace of the root has a cluster of this name.
    pub has_name_clash: bool,
    /// Whether the user declared that the new binlog location is empty.
    pub is_binlog_location_empty: bool,
    /// The names of the new storages for binlogs whose folder was found to have objects.
    pub used_binlog_storages: BTreeSet<String>,
    /// This incident, if a stage of it is already merged.
    pub incident_in_base: Option<Incident>,
    /// Other incidents of this cluster in the base.
    pub other_incidents: Vec<Incident>,
    /// For stage `cleanup`: the earlier incidents that this one builds on. They end with it.
    pub underlying_incidents: Vec<Incident>,
    /// For stages `resume` and `failback`: the evidence that the destination works.
    pub proof: BackupProof,
    /// For stages `resume` and `failback`: what is known about the next location of the binlogs.
    pub binlogs: BinlogEvidence,
    /// The Backups whose data was checked in the bucket. For stages `resume` and `failback`, that
    /// is the one in `proof`. For stage `cleanup`, they are the successful ones, from the newest
    /// back to the first that has no known defect.
    pub inspected_backups: Vec<CheckedBackup>,
    /// The storages that failed in other open incidents.
    pub failed_storages: Vec<PriorStorageFailure>,
    /// For stage `cleanup`: the cluster's Backups, or `None` if they were not read.
    pub live_backups: Option<Vec<BackupObject>>,
    /// The flags that select the API server of the cluster, as far as it is known.
    pub access_flags: Arguments,
    /// The reason why `live_backups` is missing although an API server was selected.
    pub backup_count_error: Option<Failure>,
    /// For stage `failback`: the Backups on the failed storages that are being deleted.
    pub terminating_backups: Vec<String>,
    /// For stage `failback`: whether the data of [`Self::last_backup_before_incident`] is known to be gone.
    pub has_lost_old_backup: bool,
}

impl PlanSubject {
    /// Returns the newest successful one of `backups` that the original storages had when the merged
    /// incident was opened.
    pub fn last_backup_before_incident<'a>(
        &self,
        backups: &'a [BackupObject],
    ) -> Option<&'a BackupObject> {
        let incident = self.incident_in_base.as_ref()?;
        let opened_at = incident.opened_at.parse().ok();
        let storages = incident.original_storages();
        backups
            .iter()
            .filter(|backup| backup.is_restorable() && storages.contains(&backup.storage))
            .filter(|backup| backup.ended_at() < opened_at)
            .max_by_key(|backup| backup.ended_at())
    }
}

/// A Secret whose name gets a prefix or suffix in the build.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RenamedSecret {
    pub original_name: String,
    pub built_name: String,
}

/// A Secret that the build produces outside the cluster's namespace.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ForeignSecret {
    pub name: String,
    pub namespace: String,
}

/// A storage that failed in an incident that is still open.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PriorStorageFailure {
    /// The canonical `host:port`.
    pub endpoint: String,
    /// `None` if the bucket is no longer in Git. It then matches any bucket.
    pub bucket: Option<String>,
    /// The id of the incident.
    pub incident: String,
    pub recovery: StorageRecovery,
}

/// The evidence that a failed storage works again.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum StorageRecovery {
    Unproven,
    /// The user says that this Backup succeeded there.
    Claimed(String),
    /// A saved verdict or the API server shows that this Backup succeeded there.
    Seen(String),
}

impl PriorStorageFailure {
    /// Returns whether `storage` has the same endpoint and bucket, regardless of its name.
    pub fn matches(&self, storage: &Storage) -> bool {
        let matches_bucket = self.bucket.is_none() || self.bucket.as_deref() == storage.bucket();
        is_recorded_endpoint(&self.endpoint, &storage.endpoint()) && matches_bucket
    }
}

/// The evidence that a backup succeeded on the storage that a stage switches to.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum BackupProof {
    /// Nothing was checked. The user may still name a Backup with `--confirmed-backup`.
    Unchecked,
    /// A verdict that `leeward verify` saved shows a successful Backup.
    Verdict {
        backup: String,
        storage: String,
        /// The time of the verdict, in RFC 3339.
        at: String,
    },
    /// The API server shows a successful Backup.
    Seen { backup: String, storage: String },
    /// The check found no suitable Backup.
    Refuted { message: String },
}

impl BackupProof {
    /// Returns the name of the successful Backup.
    pub fn backup(&self) -> Option<&str> {
        match self {
            Self::Verdict { backup, .. } | Self::Seen { backup, .. } => Some(backup),
            Self::Unchecked | Self::Refuted { .. } => None,
        }
    }

    /// Returns the storage of the successful Backup.
    pub(crate) fn storage(&self) -> Option<&str> {
        match self {
            Self::Verdict { storage, .. } | Self::Seen { storage, .. } => Some(storage),
            Self::Unchecked | Self::Refuted { .. } => None,
        }
    }
}
