//! The input of the key workflow.

use std::path::PathBuf;
use std::time::Duration;

use crate::forge::ForgeKind;
use crate::git::Signing;
use crate::report::DiagnosisReport;
use crate::state::{BuildOptions, RepositoryOptions};
use crate::suggestion::Arguments;

pub(crate) struct KeyRequest {
    pub(crate) action: KeyAction,
    pub(crate) storage: KeyStorage,
    /// The selected clusters. An empty list selects all.
    pub(crate) clusters: Vec<String>,
    /// The file that holds the new key, or receives it. Empty if there is none.
    pub(crate) key_file: PathBuf,
    /// The file with the keys of a MinIO administrator. Without it, they are taken from the
    /// environment.
    pub(crate) admin_key_file: Option<PathBuf>,
    /// Set to propose the key in a pull request.
    pub(crate) rotation: Option<RotationOptions>,
    /// The days until a created key expires.
    pub(crate) lifetime_days: Option<u16>,
    /// The address of the storage from this machine, if it differs from that in Git.
    pub(crate) endpoint: Option<String>,
    pub(crate) ca_file: Option<PathBuf>,
    /// The time limit for the test of the key, and for each change on the server.
    pub(crate) timeout: Duration,
    /// The kubeconfig contexts in which to look for clusters that have none in `leeward.yaml`.
    pub(crate) contexts: Vec<String>,
    pub(crate) kubeconfig: Option<PathBuf>,
    /// Whether to read the current access keys from the live Secrets, so that they can be revoked
    /// later.
    pub(crate) reads_current_keys: bool,
    pub(crate) repository: RepositoryOptions,
    /// The flags of a suggested `leeward key` that repeats this request with
    /// [`KeyAction::Provide`].
    pub(crate) provide_flags: Arguments,
    /// The flags that pass the repository and the target on to a suggested `leeward propose`.
    pub(crate) propose_flags: Arguments,
}

/// The settings of the pull request that delivers a key.
pub(crate) struct RotationOptions {
    pub(crate) remote: Option<String>,
    /// `None` and an empty list of reviewers select those of `leeward.yaml`.
    pub(crate) forge: Option<ForgeKind>,
    pub(crate) reviewers: Vec<String>,
    pub(crate) signing: Signing,
    pub(crate) build: BuildOptions,
    /// `None` finds or names the incident.
    pub(crate) incident: Option<String>,
    /// The diagnosis on which `advance` acts. `None` if a person has asked for the key.
    pub(crate) diagnosis: Option<DiagnosisReport>,
}

impl KeyRequest {
    pub(super) fn has_key_file(&self) -> bool {
        !self.key_file.as_os_str().is_empty()
    }

    pub(super) fn is_unattended(&self) -> bool {
        self.rotation
            .as_ref()
            .is_some_and(|rotation| rotation.diagnosis.is_some())
    }

    pub(super) fn reads_secrets(&self) -> bool {
        self.action == KeyAction::Revoke || self.reads_current_keys
    }

    /// Returns whether the key is for a storage to which backups have yet to move.
    pub(super) fn is_for_target(&self) -> bool {
        !matches!(self.storage, KeyStorage::Existing(_))
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum KeyAction {
    /// Tests the key in the key file, after creating it if necessary.
    Provide,
    /// Disables the old keys that the key file or the storage names.
    Revoke,
}

/// The storage that needs the key.
pub(crate) enum KeyStorage {
    /// A storage of the clusters. `None` selects the only one in use.
    Existing(Option<String>),
    /// A target in `leeward.yaml`.
    ConfiguredTarget(String),
    /// A bucket that Git does not mention yet. `url` has the form
    /// `https://HOST[:PORT]/BUCKET[/PREFIX]`.
    NewTarget {
        name: String,
        url: String,
        region: String,
    },
}
