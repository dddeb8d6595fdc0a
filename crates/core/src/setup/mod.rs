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

#[doc(hidden)]
pub use access::MIN_TOKEN_DAYS;
pub use access::{Account, NamespaceAccess, account_namespace, namespace_access, to_label};
#[doc(hidden)]
pub use buffer::BufferDraft;
pub use contexts::{ContextChoice, ContextSource, Sighting, choose_contexts};
#[doc(hidden)]
pub use distribution::{Program, Registry};
#[doc(hidden)]
pub use drill::{DrillSite, check_drill_settings};
#[doc(hidden)]
pub use environment::GitHubEnvironment;
pub use pipeline::{
    CHECK_SCHEDULE, CiSystem, GITLAB_ENTRY_FILE, GITLAB_JOBS_FILE, gitlab_stage, parse_branch,
    parse_image,
};
pub use preview_access::DeployedKinds;
pub use release::{InstallStatus, PinnedArchive, ReleaseUrl};
#[doc(hidden)]
pub use resources::ResourceCatalog;
#[doc(hidden)]
pub use schedule::{AdvanceSchedule, Interval, Scheduler};
#[doc(hidden)]
pub use sources::{FoundSource, SourceKind, combine_provenances, declare_from_sites};
#[doc(hidden)]
pub use warnings::{
    warn_deployed_top_folder, warn_ignored_schedule, warn_internal_storages, warn_plain_folders,
    warn_unwatched_clusters,
};
