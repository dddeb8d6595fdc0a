//! Decides which roots (deployed folders) a preview covers, and explains why others are left out.
//!
//! The *owner* of a root is the Flux Kustomization or Argo CD Application that applies it.

mod files;
mod handover;
mod namesakes;
mod other_clusters;
pub(super) mod owners;
mod pairing;
mod select;
mod unfollowed;

use serde_json::Value;

use crate::discovery::{Owner, Root};
use crate::model::object::Object;
use crate::preview::{ReleaseChange, RootChange};
pub use files::{is_touched, list_unread_files, parse_paths, undeployed_files_note};
pub use handover::{add_handover_warnings, join_moved_releases};
pub use namesakes::{SiteMarks, note_owner_of_shared_root};
pub use other_clusters::remove_roots_of_other_sites;
pub use owners::{check_owner_pairs, find_new_root};
pub use pairing::{OwnerPair, pair_owners};
pub use select::select_clusters;
pub use unfollowed::{
    check_deleted_owners, check_generated_applications, check_recreated_applications,
    check_unsettled_sets,
};

/// A root that differs between the base revision (before the change) and the head revision (after
/// it), with at most one owner.
pub struct ChangedRoot {
    /// The root in the head revision, or in the base if the change removes it.
    pub root: Root,
    /// The objects before and after the change.
    pub built: RootChange,
    /// The clusters that the root's Helm releases create.
    pub releases: Vec<ReleaseChange>,
    /// Whether the base deploys the root with the same owner.
    pub was_deployed: bool,
    /// The owner's manifest in the base. For a new owner, this is the manifest of the previous one.
    pub owner_before: Option<Value>,
    /// Whether the head deploys the root.
    pub is_deployed: bool,
}

impl ChangedRoot {
    /// Returns whether the root has a database cluster in either revision.
    pub fn has_cluster(&self) -> bool {
        let mut objects = self.built.before.iter().chain(&self.built.after);
        objects.any(Object::is_cluster) || !self.releases.is_empty()
    }

    /// Describes a root that has at most one owner in each revision. Returns `None` if it is in
    /// neither. The variables that Git defines for an owner's `substituteFrom` are copied into the
    /// owner's manifest.
    pub fn new(
        before: Option<Root>,
        after: Option<Root>,
        built: RootChange,
        releases: Vec<ReleaseChange>,
    ) -> Option<Self> {
        let is_deployed = after.is_some();
        let old_owner = before.as_ref().and_then(|root| root.owner.clone());
        let was_in_base = before.is_some();
        let mut root = after.or(before)?;

        let was_deployed = match &root.owner {
            Some(owner) => old_owner.as_ref().is_some_and(|old| old.is_same(owner)),
            None => was_in_base,
        };
        if let Some(owner) = &mut root.owner {
            owner.manifest = owner.manifest_with_variables();
        }

        Some(Self {
            root,
            built,
            releases,
            was_deployed,
            owner_before: old_owner.as_ref().map(Owner::manifest_with_variables),
            is_deployed,
        })
    }
}
