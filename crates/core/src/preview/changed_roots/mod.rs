//! Decides which roots (deployed folders) a preview covers, and explains why others are left out.
//!
//! The *owner* of a root is the Flux Kustomization or Argo CD Application that applies it.

mod files;
mod other_clusters;
mod owners;
mod select;

pub use files::{is_touched, parse_paths, undeployed_files_note};
pub use other_clusters::remove_roots_of_other_clusters;
pub use owners::compare_owners;
pub use select::select_clusters;

use serde_json::Value;

use crate::discovery::Root;
use crate::preview::{ReleaseChange, RootChange};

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
    /// Returns one entry per owner, because owners can apply a root to different clusters or with
    /// different settings.
    pub fn per_owner(
        in_base: Option<&Root>,
        in_head: Option<&Root>,
        built: &RootChange,
        releases: &[ReleaseChange],
    ) -> Vec<Self> {
        let Some(root) = in_head.or(in_base) else {
            return Vec::new();
        };
        let first_base_owner = in_base.and_then(|root| root.owner.as_ref());

        let mut changed = Vec::new();
        for owner in root.owners() {
            let same_owner_in_base =
                in_base.and_then(|root| root.owners().find(|other| other.is_same(owner)));
            changed.push(Self {
                root: Root {
                    owner: Some(owner.clone()),
                    other_owners: Vec::new(),
                    ..root.clone()
                },
                built: built.clone(),
                releases: releases.to_vec(),
                was_deployed: same_owner_in_base.is_some(),
                owner_before: same_owner_in_base
                    .or(first_base_owner)
                    .map(|owner| owner.manifest.clone()),
                is_deployed: in_head.is_some(),
            });
        }

        // A root without any owner still gets one entry.
        if changed.is_empty() {
            changed.push(Self {
                root: root.clone(),
                built: built.clone(),
                releases: releases.to_vec(),
                was_deployed: in_base.is_some(),
                owner_before: first_base_owner.map(|owner| owner.manifest.clone()),
                is_deployed: in_head.is_some(),
            });
        }
        changed
    }
}
