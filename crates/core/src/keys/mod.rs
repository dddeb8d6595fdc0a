//! Decides which Secrets get a new S3 key, whether anything may still use the old one, and which
//! keys are left over.

mod deliveries;
pub mod delivery;
mod old_key;
mod other_cluster;
mod scoped_cluster;
mod server_key;
mod sharing;
mod target_secret;

pub use deliveries::{DeliveryPlanner, count_deployments, warn_approver};
pub use old_key::{check_backups, check_collector, check_restores, list_restore_secrets};
pub use other_cluster::{OtherCluster, SecretReach};
pub use scoped_cluster::{ScopedCluster, list_secrets};
pub use server_key::{ProposedKeyState, list_removable, rotation_digest};
pub use sharing::{SecretRef, find_groups};
pub use target_secret::TargetSecret;
