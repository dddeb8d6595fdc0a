//! What a plan starts from: what is asked for, for every cluster of the set, and each cluster with all that is known of it.
//! Filled in by commands from flags, Git and, where it was asked, the cluster. Must never hold what a plan decides.

use std::collections::{BTreeMap, BTreeSet};

use jiff::civil::Date;

use crate::discovery::Owner;
use crate::failure::Failure;
use crate::model::backup::Storage;
use crate::model::cluster::Cluster;
use crate::model::incident::{Action, Cause, Incident, Stage};
use crate::model::name::IncidentId;
use crate::model::target::Target;
use crate::model::version::Rules;

/// What is asked for, for every cluster of the set.
#[derive(Debug, Clone, PartialEq)]
pub struct Request {
    /// What to do.
    pub action: Action,
    /// Which stage of it.
    pub stage: Stage,
    /// The incident.
    pub incident: IncidentId,
    /// When the incident was opened, RFC 3339.
    pub opened_at: String,
    /// Why.
    pub cause: Cause,
    /// How far the failure reaches.
    pub scope: Scope,
    /// How many backups each moved schedule keeps; as before unless set.
    pub retention: Option<u32>,
    /// The Backup object that succeeded on the target.
    pub confirmed_backup: Option<String>,
    /// The Secret that replaces the one of the place, for a rotation to a new name.
    pub new_secret: Option<String>,
    /// The day on which the key of the new or changed storages ends.
    pub key_expires: Option<Date>,
}

/// How far a failure reaches.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Scope {
    /// Every storage on the same endpoint.
    Endpoint,
    /// The named storage alone.
    OnlyStorage,
}

/// One cluster of the set with what is known of it.
#[derive(Debug, Clone)]
pub struct Subject {
    /// The cluster without this incident's overlay.
    pub bare: Cluster,
    /// The cluster as the base has it, with this incident's overlay where there is one.
    pub current: Cluster,
    /// The storage that failed.
    pub storage: String,
    /// Where its backups go; `None` for a rotation.
    pub target: Option<Target>,
    /// The targets of `leeward.yaml`.
    pub targets: Vec<String>,
    /// The `leeward.yaml` of the work tree, if it has the target and the base does not.
    pub own_config: Option<String>,
    /// The versions' rules.
    pub rules: Rules,
    /// The objects that deploy the root.
    pub owners: Vec<Owner>,
    /// The names of the Secrets that the root's build produces in the cluster's namespace.
    pub secrets: BTreeSet<String>,
    /// The names of Secrets that the build produces only under a changed name, as (before, built).
    pub renamed_secrets: Vec<(String, String)>,
    /// The Secrets that the build produces in another namespace, as (name, namespace).
    pub foreign_secrets: Vec<(String, String)>,
    /// Whether another namespace of the root has a cluster of this name.
    pub has_namesake: bool,
    /// Whether the place for binlogs was declared empty.
    pub has_empty_binlog_place: bool,
    /// This incident as the base has it.
    pub incident_in_base: Option<Incident>,
    /// Other incidents of this cluster in the base.
    pub history: Vec<Incident>,
    /// Those among them that end with this one, since it builds on them, for stage `cleanup`.
    pub below: Vec<Incident>,
    /// What is known of a backup at the new place, for stage `resume`.
    pub proof: Proof,
    /// The storages that other open incidents left.
    pub left: Vec<LeftStorage>,
    /// How many Backup objects name each storage, for stage `cleanup`; `None` if nobody looked.
    pub held: Option<BTreeMap<String, usize>>,
    /// The reason why `held` is missing although an API server was selected.
    pub backups_unknown: Option<Failure>,
    /// The Backups on storages that failed which are being deleted, for stage `failback`.
    pub ending: Vec<String>,
}

/// A storage that an open incident left because it failed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LeftStorage {
    /// Its endpoint, `host:port`.
    pub endpoint: String,
    /// Its bucket; `None` where Git no longer says it, which can be any.
    pub bucket: Option<String>,
    /// The incident.
    pub incident: String,
    /// Whether it works again.
    pub returned: Returned,
}

/// What is known of a storage since an incident left it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Returned {
    /// Nothing.
    Unproven,
    /// A person names a Backup that succeeded there.
    Claimed(String),
    /// A verdict or the cluster shows such a Backup.
    Seen(String),
}

impl LeftStorage {
    /// Returns whether an entry writes to it, whatever its name.
    pub fn is_at(&self, storage: &Storage) -> bool {
        let is_bucket = self.bucket.is_none() || self.bucket.as_deref() == storage.bucket();
        storage.endpoint() == self.endpoint && is_bucket
    }
}

/// What is known of a backup at the new place.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Proof {
    /// What a person says, if anybody does.
    Word,
    /// A saved verdict says that one succeeded.
    Verdict {
        /// The Backup.
        backup: String,
        /// The storage that it is on.
        storage: String,
        /// When that was seen, RFC 3339.
        at: String,
    },
    /// The cluster showed one that succeeded.
    Seen {
        /// The Backup.
        backup: String,
        /// The storage that it is on.
        storage: String,
    },
    /// Somebody looked, and nothing proves the place.
    Refuted {
        /// Why.
        fact: String,
    },
}

impl Proof {
    /// Returns the Backup that proves the place.
    pub fn backup(&self) -> Option<&str> {
        match self {
            Self::Verdict { backup, .. } | Self::Seen { backup, .. } => Some(backup),
            Self::Word | Self::Refuted { .. } => None,
        }
    }
}
