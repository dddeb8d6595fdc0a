//! Decides how a repository is set up for leeward: the context of each cluster, the rights of the
//! service accounts, and the release that a pipeline installs.

mod access;
mod buffer;
mod contexts;
mod distribution;
mod drill;
mod environment;
mod pipeline;
mod preview_access;
mod release;
mod resources;
mod schedule;
mod sources;
mod warnings;

pub use access::{
    Account, MIN_TOKEN_DAYS, account_namespace, has_unresolved_secret, namespace_access,
};
pub(crate) use access::{NamespaceAccess, to_label};
pub use buffer::BufferDraft;
pub use contexts::{ContextChoice, ContextSource, Sighting, choose_contexts};
pub use distribution::{Program, Registry};
pub use drill::{DrillSite, check_drill_settings};
pub use environment::GitHubEnvironment;
pub use pipeline::{
    CHECK_SCHEDULE, CiSystem, GITLAB_ENTRY_FILE, GITLAB_JOBS_FILE, SHARED_SECRETS, gitlab_stage,
    parse_branch, parse_image,
};
pub use preview_access::DeployedKinds;
pub use release::{InstallStatus, PinnedArchive, ReleaseUrl};
pub use resources::ResourceCatalog;
pub use schedule::{AdvanceSchedule, Interval, Scheduler};
pub use sources::{FoundSource, SourceKind, combine_provenances, declare_from_sites};
pub use warnings::{
    warn_deployed_top_folder, warn_ignored_schedule, warn_internal_storages, warn_plain_folders,
    warn_unwatched_clusters,
};
