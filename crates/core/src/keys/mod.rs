//! Decides which Secrets get a new S3 key, and whether anything may still use the old one.

mod deliveries;
mod old_key;
mod other_cluster;
mod scoped_cluster;
mod sharing;

pub use deliveries::{DeliveryPlanner, count_deployments, warn_approver};
pub use old_key::{check_backups, check_collector};
pub use other_cluster::{OtherCluster, SecretReach};
pub use scoped_cluster::{ScopedCluster, list_secrets};
pub use sharing::{SecretReader, SecretRef, find_groups};
