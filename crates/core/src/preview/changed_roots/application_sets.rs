//! Warns about the effects of a change to an `ApplicationSet` that the objects of no root show.

use super::OwnerPair;
use super::owners::describe_deletion;
use crate::discovery::{Deployers, UnsettledSet};
use crate::model::finding::{Finding, ids};

/// Warns about each set that may generate other Applications after the change, if Git does not show
/// which.
#[doc(hidden)]
pub fn check_unsettled_sets(base: &Deployers, head: &Deployers) -> Vec<Finding> {
    let changed = (base.unsettled_sets.iter())
        .filter(|old| !head.unsettled_sets.iter().any(|new| new.includes(old)));
    let is_new = |new: &&UnsettledSet| base.unsettled_sets.iter().all(|old| old.id() != new.id());
    let added = head.unsettled_sets.iter().filter(is_new);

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

/// Warns if an Application keeps its name but leaves its set. That set deletes it, even if something
/// else creates it again.
#[doc(hidden)]
pub fn check_handover(pair: &OwnerPair<'_>, head: &Deployers) -> Option<Finding> {
    let old = pair.before.filter(|old| old.doubt.is_none())?;
    let old_set = old.application_set.as_ref()?;
    let new = pair.after.or_else(|| head.find_successor(old))?;
    if !new.owner.is_same(&old.owner) || new.application_set.as_ref() == Some(old_set) {
        return None;
    }

    let message = format!(
        "`{old_set}` deletes `{}` before it is created again: {}",
        old.owner.display_name,
        describe_deletion(&old.owner)
    );
    Some(Finding::warn(ids::OWNER_LEAVES, message))
}
