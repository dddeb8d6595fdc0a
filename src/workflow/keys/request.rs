//! The input of the `key` command.

use std::path::PathBuf;

use leeward_core::suggestion::{Arguments, Subcommand, SuggestedCommand};

use super::{KeySettings, RotationOptions};

pub(crate) struct KeyRequest {
    pub(crate) settings: KeySettings,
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
    pub(crate) local_endpoint: Option<String>,
    pub(crate) ca_file: Option<PathBuf>,
    /// The flags of a suggested `leeward key` that repeats this request without `--revoke`.
    pub(crate) provide_flags: Arguments,
    /// The flags that pass the repository and the target on to a suggested `leeward propose`.
    pub(crate) propose_flags: Arguments,
}

impl KeyRequest {
    pub(super) fn has_key_file(&self) -> bool {
        !self.key_file.as_os_str().is_empty()
    }

    /// Returns the command that creates or tests the key again.
    pub(super) fn provide_command(&self) -> SuggestedCommand {
        SuggestedCommand::leeward(Subcommand::Key).append(&self.provide_flags)
    }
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
