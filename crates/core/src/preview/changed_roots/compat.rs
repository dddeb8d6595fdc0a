//! Keeps programs compiling that were written against an earlier release. leeward uses none of these
//! items.

use std::collections::BTreeMap;

use super::owners::{check_owner_pairs, find_new_root};
use super::{ChangedRoot, pair_owners};
use crate::discovery::{Root, Site, SiteOwner};
use crate::model::finding::Finding;
use crate::model::path::RepoPath;
use crate::preview::{ReleaseChange, RootChange};

/// Compares the owners of the root at `path` in the base and head revisions.
pub fn compare_owners(
    path: &RepoPath,
    base: &BTreeMap<RepoPath, Root>,
    head: &BTreeMap<RepoPath, Root>,
) -> Vec<Finding> {
    let old = without_sites(base.get(path));
    let new = without_sites(head.get(path));
    let pairs = pair_owners(&Vec::from_iter(&old), &Vec::from_iter(&new));
    check_owner_pairs(path, &pairs, |owner| find_new_root(owner, base, head))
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
        let mut owners: Vec<_> = root.owners().map(Some).collect();
        if owners.is_empty() {
            owners.push(None);
        }

        let entries = owners.into_iter().filter_map(|owner| {
            let before = in_base.map(|root| {
                let mut same = root
                    .owners()
                    .filter(|old| owner.is_some_and(|new| old.is_same(new)));
                root.with_only_owner(same.next().or(root.owner.as_ref()))
            });
            let after = in_head.map(|root| root.with_only_owner(owner));
            let before = if after.is_none() {
                Some(root.with_only_owner(owner))
            } else {
                before
            };
            Self::new(before, after, built.clone(), releases.to_vec())
        });
        entries.collect()
    }
}

fn without_sites(root: Option<&Root>) -> Vec<SiteOwner> {
    let owners = root.into_iter().flat_map(Root::owners);
    owners
        .map(|owner| SiteOwner {
            site: Site::default(),
            owner: owner.clone(),
            doubt: None,
        })
        .collect()
}
