//! The input of `leeward backups` without `--verify`.

use leeward_adapters::kubernetes::KubeOptions;

use crate::state::RepositoryOptions;

#[derive(Clone)]
pub(crate) struct BackupsRequest {
    /// `None` selects the only cluster.
    pub(crate) cluster: Option<String>,
    /// Limits the report or the script to these storages, unless it is empty.
    pub(crate) storages: Vec<String>,
    /// The storage or target for which to generate a copy script.
    pub(crate) copy_to: Option<String>,
    /// Set to print the deletion script. The list names the Backups that the user wants to delete
    /// although they would otherwise be kept.
    pub(crate) delete_script: Option<Vec<String>>,
    /// The ids of the findings that do not stop the deletion script.
    pub(crate) accepted_risks: Vec<String>,
    /// For a copy: the addresses at which this machine reaches storages, as `[STORAGE=]URL`.
    pub(crate) endpoints: Vec<String>,
    /// Whether to use the keys in the cluster's Secrets, to measure the size of each backup or to
    /// check the sources of a copy.
    pub(crate) reads_secrets: bool,
    /// The access to the API server. Its time limit also applies to each response of a storage.
    pub(crate) access: KubeOptions,
    pub(crate) repository: RepositoryOptions,
}
