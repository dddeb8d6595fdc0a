//! An object that leaves one root and comes to another in the same change: whether it is handed over. Asked by `object` on both
//! sides. Must never call such an object deleted, or safe, where that hangs on which controller comes first.

use serde_json::Value;

use super::context::Context;
use super::desired::Sent;
use super::difference::{bare, differences};
use super::identity::Pair;
use super::prune::{Leaving, leaving};
use super::schema::Schema;
use super::sentences::{APPLIES_BOTH, DELETED_FIRST, MAY_DELETE, NOT_HEALED, ORDER_UNDEFINED, TAKES_OVER};
use super::settings_argo::OPTIONS;
use super::settings_flux::GROUP;
use super::strip::comparable;
use super::{Action, ApplyMethod, Basis, Deployed, ObjectPreview, RootController};
use crate::model::finding::Finding;
use crate::model::live::{Reason, Trouble};
use crate::model::object::{Object, ObjectId};
use crate::model::path::RepoPath;
use crate::model::shell::kubectl_of;

/// A root, and who applies it.
pub(super) type Root<'a> = (&'a Deployed, &'a RootController);

/// Returns the other roots that may be applied to the same cluster.
fn others<'a>(context: &Context<'a>) -> impl Iterator<Item = Root<'a>> {
    let own = context.root;
    let by = context.controller;
    context.shared.roots.iter().copied().filter(move |(root, other)| {
        let is_one_name = other.owner.is_some() && other.owner == by.owner;
        root.path != own.path && !other.reach.is_apart(&by.reach, is_one_name)
    })
}

/// Returns an object among others.
fn find<'a>(objects: &'a [Object], id: &ObjectId) -> Option<&'a Object> {
    objects.iter().find(|object| object.id.key() == id.key())
}

/// Returns the root that has an object after it left this one.
pub(super) fn taker<'a>(id: &ObjectId, context: &Context<'a>) -> Option<Root<'a>> {
    others(context).find(|(root, _)| find(&root.after, id).is_some())
}

/// Returns the root that an object leaves for this one, and the object as that root builds it.
pub(super) fn giver<'a>(pair: Pair<'_>, context: &Context<'a>) -> Option<(Root<'a>, &'a Value)> {
    if pair.before.is_some() || pair.after.is_none() {
        return None;
    }
    let mut left = others(context).filter(|(root, _)| find(&root.after, pair.id).is_none());
    left.find_map(|root| Some((root, &find(&root.0.before, pair.id)?.value)))
}

/// Returns what becomes of a live object between the root that gives it away and the one that takes it.
pub(super) fn handover(id: &ObjectId, live: &Value, (giver, taker): (Root<'_>, Root<'_>)) -> Leaving {
    let name = |(root, by): Root<'_>| {
        by.owner.as_ref().map_or_else(|| format!("what applies `{}`", root.path), |owner| format!("`{owner}`"))
    };
    let is_one = giver.1.owner.is_some() && giver.1.owner == taker.1.owner;
    if is_one && !giver.0.in_head && !taker.0.in_base {
        return Leaving::Kept(format!("{}{APPLIES_BOTH}", name(giver)));
    }
    match leaving(id, live, giver.1) {
        Leaving::Kept(why) => Leaving::Kept(format!("{} does not delete it: {why}", name(giver))),
        Leaving::Unsure(trouble) => Leaving::Unsure(trouble),
        Leaving::Deleted if !is_one && let Some(is_kept) = by_order(giver.1, taker.1) => {
            if is_kept {
                Leaving::Kept(format!("{}{TAKES_OVER}", name(taker)))
            } else {
                Leaving::Deleted
            }
        }
        Leaving::Deleted => {
            let fact = format!("{}{MAY_DELETE}{}{ORDER_UNDEFINED}", name(giver), name(taker));
            let mark = match giver.1.method {
                ApplyMethod::Flux => format!("{GROUP}/prune=disabled"),
                ApplyMethod::ArgoCd | ApplyMethod::ArgoCdSsa => format!("{OPTIONS}=Prune=false"),
            };
            let hint = kubectl_of("annotate", id).map(|command| format!("{command} {mark}"));
            Leaving::Unsure(hint.into_iter().fold(Trouble::new(Reason::Undecided, fact), Trouble::hint))
        }
    }
}

/// Returns whether an object that the first controller would delete is taken over before; `None` where nothing orders the two.
fn by_order(giver: &RootController, taker: &RootController) -> Option<bool> {
    // Neither Flux nor Argo CD takes the other's marks away, by which each finds what to delete.
    if giver.method.is_flux() != taker.method.is_flux() {
        return Some(false);
    }
    let is_held =
        |one: &RootController| if one.method.is_flux() { one.flux.is_suspended } else { one.argo.held.is_some() };
    match (is_held(giver), is_held(taker)) {
        (true, false) => Some(true),
        (false, true) => Some(false),
        _ if waits(giver, taker) => Some(true),
        _ => waits(taker, giver).then_some(false),
    }
}

/// Returns whether Flux applies one root only after another, of the same revision of the same source.
fn waits(one: &RootController, other: &RootController) -> bool {
    let one = &one.flux;
    let other = &other.flux;
    let is_it =
        |(place, own): &(String, String)| other.named.as_ref().is_some_and(|(name, at)| (place, own) == (at, name));
    one.waits_for.iter().any(is_it) && one.source == other.source
}

/// Previews an object that the root it leaves deletes, and that its new root makes again.
pub(super) fn recreated(
    after: Sent,
    schema: &Schema,
    (giver, taker): (Root<'_>, Root<'_>),
    preview: &mut ObjectPreview,
) {
    if giver.1.method.is_flux() && !taker.1.method.is_flux() && !taker.1.argo.heals {
        preview.trouble = Some(Trouble::new(Reason::Undecided, NOT_HEALED));
        return;
    }
    let mut value = after.value;
    schema.defaulted(&mut value);
    (preview.action, preview.basis, preview.unsure) = (Action::Create, Basis::Predicted, after.unsure);
    preview.effective = differences(&bare(&value), &comparable(&value), &schema.root);
}

/// Says where an object goes to or comes from, a warning where it may be deleted on the way.
pub(super) fn finding(way: &str, root: &RepoPath, handover: &Leaving) -> Finding {
    let (finding, why): (fn(_, String) -> _, _) = match handover {
        Leaving::Kept(why) => (Finding::note, why.as_str()),
        Leaving::Unsure(trouble) => (Finding::warn, trouble.fact.as_str()),
        Leaving::Deleted => (Finding::warn, DELETED_FIRST),
    };
    finding("moves-root", format!("{way}`{root}`: {why}"))
}

#[cfg(test)]
mod tests;
