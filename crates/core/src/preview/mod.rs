//! Predicts how Flux or Argo CD will change a cluster when a change in Git is merged.
//!
//! A *root* is a folder that a controller deploys. The *base* and *head* commits are the states of
//! Git before and after the change. For each object in a root, the preview reports three separate
//! differences:
//!
//! | Difference | From | To |
//! |---|---|---|
//! | intended | base commit | head commit |
//! | drift | base commit | live object |
//! | effective | live object | live object after the controller has applied the head commit |
//!
//! This module does no I/O: callers pass the cluster's state as [`crate::model::live::LiveData`].
//! Secrets in the results are redacted. The entry point is [`preview_root`].

mod api_server;
mod argocd;
mod backup_effect;
pub mod changed_roots;
mod context;
mod controller;
mod declared_secrets;
mod diff;
pub(crate) mod flux;
mod git_only;
pub(crate) mod identity;
mod input;
mod object;
pub(crate) mod origins;
mod outcome;
mod redaction;
mod release;
pub mod restore;
mod root;
pub mod schema;
mod shared;

#[cfg(test)]
pub(crate) mod fixtures;
#[cfg(test)]
mod properties;
#[cfg(test)]
mod tests;

pub(crate) use backup_effect::BackupEffect;
pub use controller::namespaces::resolve_namespaces;
pub use controller::related::related_object_to_read;
pub(crate) use controller::target::is_different_owner;
pub use controller::{RootController, controller_objects_to_read, find_controller};
pub use declared_secrets::DeclaredSecrets;
pub(crate) use diff::field_path::pointers_overlap;
pub use flux::release::FluxInGit;
pub use input::{ApplyMethod, MergeTarget, PreviewOptions, RootChange, SecretReading};
pub use outcome::RootPreview;
pub(crate) use outcome::{
    Basis, FieldChange, NAME_POINTER, ObjectAction, ObjectPreview, UnsureField,
};
pub use release::{PredictedCluster, ReleaseChange, add_release_previews};
pub(crate) use root::preview_each_object;
pub use root::{objects_to_dry_run, objects_to_read, preview_root};
pub use shared::SharedPreviewData;
