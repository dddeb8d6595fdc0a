//! The decisions of leeward, as pure functions. This crate does not use the network, files, Git or
//! a clock.
//!
//! The modules follow an incident from start to end:
//!
//! 1. [`discovery`] finds the database clusters in a Git tree, and [`fleet`] matches them with live
//!    objects.
//! 2. [`diagnose`] finds the cause of failed backups.
//! 3. [`plan`] computes the change and checks that it is safe.
//! 4. [`render`] turns the plan into a Kustomize overlay.
//! 5. [`preview`] predicts what Flux or Argo CD will do with the overlay.
//! 6. [`verify`] decides whether backups work again.
//! 7. [`lifecycle`] picks the next step, and [`advance`] decides whether to take it unattended.
//!
//! The other modules support these steps:
//!
//! - [`model`] has the shared types.
//! - [`backups`] predicts how long each Backup is retained.
//! - [`backup_review`] decides what anybody's change of a cluster does to its backups.
//! - [`integrity`] decides whether a backup can be restored, and up to which time.
//! - [`readiness`] decides before an outage whether a restore and a failover would work.
//! - [`setup`] prepares a repository: contexts, rights and the release that a pipeline installs.
//! - [`keys`] decides which Secrets get a new S3 key, and how.
//! - [`drill`] decides the steps of a test restore.
//! - [`source_proof`] decides who deploys a cluster, and [`version_check`] whether its versions fit.
//! - [`direct_script`] turns a plan into `kubectl` commands.
//! - [`next_step`] chooses the command that a report suggests.
//! - [`failure`] has the errors that the user can fix, and [`suggestion`] the hints for them.
//! - [`report`] formats the results, and [`redact`] removes secrets from them.

/// Implements `as_str` for an enum, from the name that reports use for each variant.
#[macro_export]
macro_rules! impl_as_str {
    ($visibility:vis $type:ident: $($variant:ident $name:literal),+) => {
        impl $type {
            /// Returns the name that reports use.
            $visibility fn as_str(self) -> &'static str {
                match self { $(Self::$variant => $name),+ }
            }
        }
    };
}

pub mod advance;
pub mod backup_review;
pub mod backups;
pub mod diagnose;
pub mod direct_script;
pub mod discovery;
pub mod drill;
pub mod failure;
pub mod fleet;
pub mod integrity;
pub mod keys;
pub mod lifecycle;
pub mod model;
pub mod next_step;
pub mod plan;
pub mod preview;
pub mod readiness;
pub mod redact;
pub mod render;
pub mod report;
pub mod setup;
pub mod source_proof;
pub mod suggestion;
pub mod verify;
pub mod version_check;
