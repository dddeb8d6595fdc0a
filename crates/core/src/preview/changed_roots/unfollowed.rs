//! Warns about the owners that a change deletes, where the objects of no root show the effect.
//!
//! Such an owner deploys a chart or an unknown folder, or is created again under the same name.
//!
//! A *set* is an Argo CD `ApplicationSet`. It is *unsettled* if leeward cannot resolve the name,
//! the source or the destination of one of its Applications from Git.

use std::collections::{BTreeMap, BTreeSet};

use super::ChangedRoot;
use super::owners::{deletes_its_objects, describe_deletion};
use crate::discovery::{Deployers, UnsettledSet};
use crate::model::finding::{Finding, ids};
use crate::model::object::Object;

/// Warns about each set that may generate other Applications after the change, if Git does not show
/// which.
pub fn check_unsettled_sets(base: &Deployers, head: &Deployers) -> Vec<Finding> {
    let changed = (base.unsettled_sets.iter())
        .filter(|old| !head.unsettled_sets.iter().any(|new| new.includes(old)));
    let is_new = |new: &&UnsettledSet| base.unsettled_sets.iter().all(|old| old.id() != new.id());
    // A set that deploys no folder of this repository matters only if it may lose Applications. So
    // leave it out unless it already exists in the base.
    let may_have_effect =
        |new: &&UnsettledSet| new.may_have_root || base.generated.contains_key(&new.id());
    let added = (head.unsettled_sets.iter())
        .filter(is_new)
        .filter(may_have_effect);

    let mut findings = Vec::new();
    for set in changed.chain(added) {
        let message = format!(
            "`{}` may create, change or delete Applications and their objects: leeward cannot tell which, because {}",
            set.id(),
            set.doubt()
        );
        let warning = Finding::warn(ids::ROOT_UNSURE, message);
        if !findings.contains(&warning) {
            findings.push(warning);
        }
    }
    findings
}

/// Warns about each Application that its set no longer generates. The set deletes it, even if another
/// one creates it again. `reported` has the names of the owners that already have a warning.
pub fn check_generated_applications(
    base: &Deployers,
    head: &Deployers,
    reported: &BTreeSet<String>,
) -> Vec<Finding> {
    let mut findings = Vec::new();
    for (set, before) in &base.generated {
        let (Some(before), Some(Some(after))) = (before, head.generated.get(set)) else {
            continue;
        };
        for (name, Object { id, value }) in before {
            if !after.contains_key(name) && !reported.contains(&id.to_string()) {
                let effect = describe_deletion(value);
                let message = format!("`{set}` no longer generates `{id}`: {effect}");
                findings.push(Finding::warn(ids::OWNER_LEAVES, message));
            }
        }
    }
    findings
}

/// Warns about each database whose Application leaves its set, and is then created again under the same
/// name. No object of its root changes.
pub fn check_recreated_applications(base: &Deployers, head: &Deployers) -> Vec<Finding> {
    let mut paths_by_owner = BTreeMap::new();
    for path in &head.with_cluster {
        let owners = head.owners(path).iter();
        paths_by_owner.extend(owners.map(|entry| (&entry.owner.display_name, path)));
    }

    let mut findings = Vec::new();
    for (set, before) in &base.generated {
        for (name, Object { id, value }) in before.iter().flatten() {
            // Assume that the Application stays if its set is unsettled in the head.
            // `check_unsettled_sets` warns about such a set.
            let may_stay = (head.generated.get(set))
                .is_some_and(|after| after.as_ref().is_none_or(|after| after.contains_key(name)));
            if !may_stay
                && deletes_its_objects(value)
                && let Some(path) = paths_by_owner.get(&id.to_string())
            {
                let message = format!(
                    "`{id}` leaves `{set}`: if Argo CD deletes it before creating it again, the database in `{path}` is deleted"
                );
                let hint = "first merge `syncPolicy.preserveResourcesOnDeletion: true` in the set, and remove the Application's finalizer";
                findings.push(Finding::warn(ids::DELETES_DATA, message).hint(hint));
            }
        }
    }
    findings
}

/// Warns about each owner that the change removes from a root's manifests, if deleting it also
/// deletes the objects that it has applied. `reported` has the names of the owners that already
/// have a warning.
pub fn check_deleted_owners(changes: &[&ChangedRoot], reported: &BTreeSet<String>) -> Vec<Finding> {
    // An owner that only moves to another root is not deleted for certain, and has its own finding.
    let added: BTreeSet<_> = (changes.iter())
        .flat_map(|change| subtract(&change.built.after, &change.built.before))
        .map(|object| object.id.key())
        .collect();
    let removed = (changes.iter())
        .filter(|change| !is_orphaned(change))
        .flat_map(|change| subtract(&change.built.before, &change.built.after))
        .filter(|object| deletes_its_objects(&object.value) && !added.contains(&object.id.key()));

    let mut findings = Vec::new();
    for Object { id, value } in removed {
        let message = format!("`{id}` leaves Git: {}", describe_deletion(value));
        let warning = Finding::warn(ids::OWNER_LEAVES, message);
        if !reported.contains(&id.to_string()) && !findings.contains(&warning) {
            findings.push(warning);
        }
    }
    findings
}

/// Returns whether the change removes the root's owner, and that leaves its objects in the cluster.
fn is_orphaned(change: &ChangedRoot) -> bool {
    let owner = change.owner_before.as_ref();
    !change.is_deployed && owner.is_some_and(|owner| !deletes_its_objects(owner))
}

/// Returns those of `objects` that `others` lacks.
fn subtract<'a>(objects: &'a [Object], others: &'a [Object]) -> impl Iterator<Item = &'a Object> {
    let keys: BTreeSet<_> = others.iter().map(|other| other.id.key()).collect();
    (objects.iter()).filter(move |object| !keys.contains(&object.id.key()))
}
