//! The incident, the clusters and the storage that `--incident` stands for.

use std::collections::BTreeSet;

use crate::model::cluster::ClusterId;

/// The meaning of `--incident`.
#[derive(Default)]
pub(crate) struct RequestedIncident {
    /// The incident to open or continue. `None` leaves the choice to the other options.
    pub id: Option<String>,
    /// The clusters of the named incident, if `id` is another one.
    pub clusters: Option<BTreeSet<ClusterId>>,
    /// The failed storage, if a buffer is named in order to leave it.
    pub storage: Option<String>,
}
