//! The facts about a cluster and its storage that planning a repair needs.

use crate::model::live::RequestError;
use crate::model::observed::BackupObject;
use crate::model::repair::RepairSettings;

/// The input of a repair for one cluster. It is empty for other actions. A cleanup has only the
/// Backups and the context.
#[derive(Debug, Clone, Default)]
pub struct RepairFacts {
    /// The requested values.
    pub settings: RepairSettings,
    pub readiness: ClusterReadiness,
    /// The cluster's Backups, or `None` if they were not read.
    pub backups: Option<Vec<BackupObject>>,
    /// The kubeconfig context of the cluster, if it is known.
    pub context: Option<String>,
    /// The result of a listing at the new endpoint.
    pub address: AddressEvidence,
    /// The name of a target in `leeward.yaml` that is on the new endpoint.
    pub target_on_endpoint: Option<String>,
}

/// Whether the operator would update the binlog collector now (docs/internals/operator.md 12.10).
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum ClusterReadiness {
    #[default]
    Unknown,
    Ready(ReadinessSource),
    Failing(ReadinessSource),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ReadinessSource {
    Cluster,
    Diagnosis,
}

/// The result of looking for existing backups at the new endpoint.
#[derive(Debug, Clone, Default, PartialEq)]
pub enum AddressEvidence {
    /// There are no keys, or the endpoint does not change.
    #[default]
    NotRequested,
    /// The new host comes from a file or a branch, and the user has not typed it. So leeward has
    /// not sent it the storage's keys.
    UntrustedHost,
    Unread(RequestError),
    /// The new endpoint has no bucket of this name.
    BucketMissing(String),
    /// The new endpoint lacks the backup at this path, which is known to exist.
    BackupMissing(String),
    /// The new endpoint has the backup at this path.
    BackupFound(String),
    /// The new endpoint accepts the keys and has the bucket, and no backup is known to look for.
    NoBackups,
}
