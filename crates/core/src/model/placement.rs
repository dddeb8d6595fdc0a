//! Where a cluster runs, which decides the [`ServerId`] of each of its endpoints.
//!
//! `sites` assigns the placements, and `servers` applies them to the storages of a cluster.

mod servers;
mod sites;

use std::collections::BTreeMap;

pub(crate) use servers::LOCATION_FIELDS;
pub use sites::{assign_sites, prefer_contexts};

use super::location::is_recorded_endpoint;
use super::server_id::{ServerId, SiteId};

/// The site of a cluster, and the addresses that only its live object shows.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Placement {
    pub site: SiteId,
    /// Maps an endpoint in Git to the live endpoint, where the two differ. An incident records the
    /// endpoint in Git.
    live_endpoints: BTreeMap<String, String>,
}

impl Placement {
    /// Returns the placement of a cluster that was not read.
    pub fn new(site: SiteId) -> Self {
        Self {
            site,
            live_endpoints: BTreeMap::new(),
        }
    }

    /// Identifies the server that a pod in `namespace` reaches at a canonical `endpoint`.
    pub fn server_at(&self, endpoint: &str, namespace: Option<&str>) -> ServerId {
        let endpoint = self
            .live_endpoints
            .iter()
            .find(|(in_git, _)| is_recorded_endpoint(endpoint, in_git))
            .map_or(endpoint, |(_, live)| live);
        ServerId::new(endpoint, &self.site, namespace)
    }
}
