//! The incident, the clusters and the storage that `--incident` stands for.

use std::collections::BTreeSet;

use leeward_core::model::cluster::ClusterId;

/// The meaning of `--incident`.
#[derive(Default)]
pub(crate) struct RequestedIncident {
    /// The incident to open or continue. `None` leaves the choice to the other options.
    pub(crate) id: Option<String>,
    /// The clusters that `--incident` selects, if it names a different incident than `id`. That
    /// happens for a buffer and the failover after it.
    pub(crate) clusters: Option<BTreeSet<ClusterId>>,
    /// The storage that failed first, if `--incident` names a buffer and the run fails over from
    /// that buffer to S3.
    pub(crate) storage: Option<String>,
}
