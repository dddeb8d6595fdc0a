//! The facts from a site and its buckets that a Restore is checked against.

use jiff::Timestamp;
use serde_json::Value;

use crate::integrity::Restorability;
use crate::model::backup::Storage;
use crate::model::live::{ErrorReason, RequestError};
use crate::model::version::Version;
use crate::version_check::{Crds, Series};

/// The versions, other Restores and stored data that a Restore is checked against.
pub struct RestoreEvidence {
    pub operator_version: Option<Version>,
    /// The reason why the operator's pods did not confirm that version.
    pub operator_error: Option<RequestError>,
    /// Whether the merge also changes the operator, or the cluster's `crVersion` or images.
    pub changes_versions: bool,
    pub crds: Crds,
    /// The live Restores of the namespace.
    pub restores: Result<Vec<Value>, RequestError>,
    pub bucket: Result<BucketEvidence, RequestError>,
    pub now: Option<Timestamp>,
}

impl RestoreEvidence {
    /// Returns the evidence that there is before a site is read.
    pub fn from_git(operator_version: Option<Version>) -> Self {
        let unread = RequestError::new(ErrorReason::NotRequested, "no API server was read");
        Self {
            operator_version,
            operator_error: None,
            changes_versions: false,
            crds: Crds::default(),
            restores: Err(unread.clone()),
            bucket: Err(unread),
            now: None,
        }
    }
}

/// The result of verifying a Restore's backup in its bucket.
pub struct BucketEvidence {
    /// Has at most the binlogs that the Restore names.
    pub restorability: Restorability,
    pub format: BackupFormat,
    /// The results for [`super::PendingRestore::storages_to_probe`].
    pub tls_probes: Vec<TlsProbe>,
}

/// The properties of a stored backup that a Restore has to match.
pub struct BackupFormat {
    /// The series of MySQL that wrote the backup. This has the error if the backup was not read.
    pub series: Result<Series, RequestError>,
    /// Whether it has the keys of encrypted tables.
    pub needs_keyring: bool,
    /// Whether xbstream has to decrypt its files.
    pub is_encrypted: bool,
}

impl From<RequestError> for BackupFormat {
    fn from(error: RequestError) -> Self {
        Self {
            series: Err(error),
            needs_keyring: false,
            is_encrypted: false,
        }
    }
}

/// The result of connecting to a storage with the TLS settings of a Job.
pub struct TlsProbe {
    pub storage: Storage,
    pub is_trusted: bool,
}
