//! Connects to the sites, which are Kubernetes API servers, and reads the clusters there.
//!
//! - [`Sites::observe`] reads given clusters of the repository, each from its own site.
//! - [`ClusterSelector`] finds the one live cluster that the user names.
//! - [`AllClusters`] lists the live clusters of every site, including those that Git lacks.
//!
//! Each of them leads to a [`LiveCluster`].

mod all_clusters;
mod backup_cache;
pub(crate) mod cluster_lookup;
mod connections;
mod identity;
mod live_cluster;
mod observe;
mod selector;

pub(crate) use all_clusters::{AllClusters, ListedCluster, SiteListing, UnlistedSite, Visited};
pub(crate) use backup_cache::BackupCache;
pub(crate) use cluster_lookup::cluster_request;
pub(crate) use connections::{Connection, Sites};
pub(crate) use identity::{access_for, access_for_single, check_identity, find_live};
pub(crate) use live_cluster::{ClusterStorages, LiveCluster};
pub(crate) use observe::{Observation, Observations, Unobserved};
pub(crate) use selector::{ClusterSelector, ConnectedCluster};
