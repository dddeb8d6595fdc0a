//! The unit of a preview: one root (deployed folder) as one owner applies it, before and after the
//! change.

use std::collections::BTreeSet;

use leeward_adapters::builder::Builder;
use leeward_core::discovery::{Owner, Root, SiteOwner, Stranding};
use leeward_core::failure::{FailureKind, kind_of};
use leeward_core::model::path::RepoPath;
use leeward_core::preview::changed_roots::{OwnerPair, pair_owners};

use super::side::Side;

/// How well it is known that a root is deployed.
#[derive(Clone, PartialEq)]
pub(super) enum Certainty {
    /// Git has its owner, or it has a database cluster.
    Deployed,
    /// An `ApplicationSet` generates its owner. The string says why leeward cannot fully resolve
    /// that owner from Git.
    Generated(String),
    /// No known owner builds it.
    Unowned,
}

/// A root with at most one owner. A side is `None` if the root is not deployed there.
#[derive(Clone, PartialEq)]
pub(super) struct Unit {
    pub(super) path: RepoPath,
    pub(super) before: Option<Root>,
    pub(super) after: Option<Root>,
    pub(super) certainty: Certainty,
}

impl Unit {
    /// Returns the root in the head, or in the base if the change removes it.
    pub(super) fn root(&self) -> Option<&Root> {
        self.after.as_ref().or(self.before.as_ref())
    }

    /// Returns whether Git does not show which object deploys the root, or where to.
    pub(super) fn lacks_owner(&self) -> bool {
        match self.certainty {
            Certainty::Deployed => self.root().is_some_and(|root| root.owner.is_none()),
            Certainty::Generated(_) => true,
            Certainty::Unowned => false,
        }
    }

    /// Returns the files that the owner's settings add to the builds of both sides.
    pub(super) fn list_added_inputs(
        &self,
        base: &Side,
        head: &Side,
    ) -> anyhow::Result<BTreeSet<RepoPath>> {
        let mut inputs = BTreeSet::new();
        for (side, root) in [(base, &self.before), (head, &self.after)] {
            if let Some(root) = root {
                inputs.extend(side.list_added_inputs(root)?);
            }
        }
        Ok(inputs)
    }
}

/// The owners of one root in both revisions.
pub(super) struct RootOwners<'a> {
    pub(super) pairs: Vec<OwnerPair<'a>>,
    /// The owners that stay in the head, but no longer lead to a known folder. They have no pair,
    /// because that would look like a deletion.
    pub(super) stranded: Vec<(&'a Owner, Stranding)>,
}

impl<'a> RootOwners<'a> {
    pub(super) fn pair(path: &RepoPath, base: &'a Side, head: &'a Side, builder: &Builder) -> Self {
        let list_applied = |side: &'a Side, other: &Side| {
            let mut owners = side.owners(path);
            owners.retain(|entry| !side.deployers.is_detached(entry, &other.deployers));
            owners
        };
        let mut pairs = pair_owners(&list_applied(base, head), &list_applied(head, base));
        for pair in &mut pairs {
            ignore_unbuilt_side(pair, base, head, builder);
        }

        let mut stranded = Vec::new();
        pairs.retain(|pair| {
            let leaving = pair.before.filter(|_| pair.after.is_none());
            let found = leaving
                .and_then(|old| Some((&old.owner, find_stranding(old, base, head, builder)?)));
            let is_kept = found.is_none();
            stranded.extend(found);
            is_kept
        });
        Self { pairs, stranded }
    }
}

/// Handles an owner whose parent, the root that deploys the owner itself, builds in only one
/// revision. The owner of that revision is then used for both. In the other revision, discovery has
/// read the owner without the parent's patches, and no controller would apply it like that.
fn ignore_unbuilt_side(pair: &mut OwnerPair<'_>, base: &Side, head: &Side, builder: &Builder) {
    let (Some(old), Some(new)) = (pair.before, pair.after) else {
        return;
    };
    if old == new {
        return;
    }

    let has_broken_parent = |side: &Side, entry: &SiteOwner| {
        let parents = side.deployers.list_parent_roots(entry);
        let mut errors = side.list_build_errors(parents, builder);
        errors.any(|(path, error)| side.is_mistake(&path, &error, builder))
    };
    match (has_broken_parent(base, old), has_broken_parent(head, new)) {
        (false, true) => pair.after = pair.before,
        (true, false) => pair.before = pair.after,
        (false, false) | (true, true) => {}
    }
}

/// Returns why `old`, an owner of the base that the head lacks, may not be deleted after all.
fn find_stranding(
    old: &SiteOwner,
    base: &Side,
    head: &Side,
    builder: &Builder,
) -> Option<Stranding> {
    head.deployers
        .find_stranding(old, &base.deployers)
        .or_else(|| {
            let parents = base.deployers.list_parent_roots(old);
            // A parent that fails because a remote cannot be fetched also counts as broken, because
            // that error can hide a mistake in its files.
            let (broken, _) = head
                .list_build_errors(parents, builder)
                .find(|(path, error)| {
                    kind_of(error) == FailureKind::External || head.is_mistake(path, error, builder)
                })?;
            let reason = format!("`{broken}`, which included it, cannot be built");
            Some(Stranding::Unknown { reason })
        })
}

/// Returns one unit for each owner of the root at `path`. Owners that differ only in their site have
/// the same effect, and share a unit.
pub(super) fn list_units(
    path: &RepoPath,
    pairs: &[OwnerPair<'_>],
    base: &Side,
    head: &Side,
) -> Vec<Unit> {
    let deploy = |side: &Side, entry: Option<&SiteOwner>| {
        let root = side.roots.get(path)?;
        match entry {
            Some(entry) => Some(root.with_only_owner(Some(&entry.owner))),
            // If a root has no owner at all, assume that something outside Git deploys it.
            None => side.owners(path).is_empty().then(|| root.clone()),
        }
    };

    let mut units = Vec::new();
    for &OwnerPair { before, after } in pairs {
        let doubt = after.or(before).and_then(|entry| entry.doubt.clone());
        let unit = Unit {
            path: path.clone(),
            before: deploy(base, before),
            after: deploy(head, after),
            certainty: doubt.map_or(Certainty::Deployed, Certainty::Generated),
        };
        if !units.contains(&unit) {
            units.push(unit);
        }
    }
    units
}
