//! The live Helm release that was found for a values file.

use crate::model::config::HelmValuesEntry;

/// A live Helm release whose cluster has the storages of a values file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LiveRelease {
    pub entry: HelmValuesEntry,
    pub cluster_name: String,
    /// The UID of its cluster, which is the same in all contexts for one site.
    pub cluster_uid: String,
}

impl LiveRelease {
    pub(crate) fn describe(&self) -> String {
        format!(
            "the live Helm release `{}/{}` has its storages",
            self.entry.namespace, self.entry.release
        )
    }
}
