//! Previews an object that moves from one root (deployed folder) to another in the same change.
//!
//! The controller of the old root may prune the object before the controller of the new root adopts
//! it. If nothing fixes the order of the two, the outcome is reported as unknown.

use serde_json::Value;

use crate::model::finding::{Finding, ids};
use crate::model::flux::FLUX_GROUP;
use crate::model::live::{ErrorReason, RequestError};
use crate::model::object::{Object, ObjectId};
use crate::model::path::RepoPath;
use crate::model::shell::kubectl_command_for;
use crate::preview::argocd::settings::SYNC_OPTIONS;
use crate::preview::context::RootContext;
use crate::preview::controller::desired::DesiredObject;
use crate::preview::controller::prune::{
    PruneOutcome, kept_by_settings, possible_data_loss_warning, predict_pruning,
};
use crate::preview::diff::normalize::normalized;
use crate::preview::diff::{differences, identity_only};
use crate::preview::identity::ManifestPair;
use crate::preview::schema::KindSchema;
use crate::preview::shared::ControlledRoot;
use crate::preview::{ApplyMethod, Basis, ObjectAction, ObjectPreview, RootController};

/// Returns the other roots that may be applied to the same cluster.
fn other_roots<'a>(context: &RootContext<'a>) -> impl Iterator<Item = ControlledRoot<'a>> {
    let path = &context.root.path;
    let controller = context.controller;
    context.shared.roots.iter().copied().filter(move |other| {
        let same_owner_name =
            controller.owner.is_some() && other.controller.owner == controller.owner;
        other.root.path != *path
            && !other
                .controller
                .target
                .is_other_cluster(&controller.target, same_owner_name)
    })
}

fn find_object<'a>(objects: &'a [Object], id: &ObjectId) -> Option<&'a Object> {
    objects.iter().find(|object| object.id.key() == id.key())
}

/// Returns the root that an object moves to from the current one.
pub(crate) fn find_new_root<'a>(
    id: &ObjectId,
    context: &RootContext<'a>,
) -> Option<ControlledRoot<'a>> {
    other_roots(context).find(|other| find_object(&other.root.after, id).is_some())
}

/// Returns the root that an object moves from, and its manifest in that root.
pub(crate) fn find_old_root<'a>(
    pair: ManifestPair<'_>,
    context: &RootContext<'a>,
) -> Option<(ControlledRoot<'a>, &'a Value)> {
    let is_new_in_this_root = pair.before.is_none() && pair.after.is_some();
    if !is_new_in_this_root {
        return None;
    }

    // The old root had the object before the change, and no longer has it afterwards.
    other_roots(context)
        .filter(|other| find_object(&other.root.after, pair.id).is_none())
        .find_map(|other| Some((other, &find_object(&other.root.before, pair.id)?.value)))
}

/// Predicts whether a live object is pruned during its move from the `old` root to the `new` one.
/// The owner of a root is its Flux Kustomization or Argo CD Application.
pub(crate) fn predict_handover(
    id: &ObjectId,
    live: &Value,
    old: ControlledRoot<'_>,
    new: ControlledRoot<'_>,
) -> PruneOutcome {
    let name = |side: ControlledRoot<'_>| match &side.controller.owner {
        Some(owner) => format!("`{owner}`"),
        None => format!("what applies `{}`", side.root.path),
    };
    let old_owner = name(old);
    let new_owner = name(new);

    let is_same_owner =
        old.controller.owner.is_some() && old.controller.owner == new.controller.owner;
    let is_folder_renamed = !old.root.in_head && !new.root.in_base;
    if is_same_owner && is_folder_renamed {
        return PruneOutcome::Kept(format!("{old_owner} applies both, so it stays"));
    }

    match predict_pruning(id, live, old.controller) {
        PruneOutcome::Kept(why) => {
            PruneOutcome::Kept(format!("{old_owner} does not delete it: {why}"))
        }
        PruneOutcome::Unsure(error) => PruneOutcome::Unsure(error),
        // Two different owners may have a fixed order.
        PruneOutcome::Deleted
            if !is_same_owner
                && let Some(order) = handover_order(old.controller, new.controller) =>
        {
            match order {
                HandoverOrder::AdoptedFirst => {
                    PruneOutcome::Kept(format!("{new_owner} comes first and takes it over"))
                }
                HandoverOrder::Pruned => PruneOutcome::Deleted,
            }
        }
        // Either can come first. Suggest protecting the object from pruning.
        PruneOutcome::Deleted => {
            let message = format!(
                "{old_owner} may delete it before {new_owner} takes it over, or after: which \
                 comes first is not known"
            );
            let annotation = match old.controller.method {
                ApplyMethod::Flux => format!("{FLUX_GROUP}/prune=disabled"),
                ApplyMethod::ArgoCd | ApplyMethod::ArgoCdSsa => {
                    format!("{SYNC_OPTIONS}=Prune=false")
                }
            };
            let hint =
                kubectl_command_for("annotate", id).map(|command| command.operand(annotation));

            PruneOutcome::Unsure(
                RequestError::new(ErrorReason::Undecided, message).optional_hint(hint),
            )
        }
    }
}

enum HandoverOrder {
    /// The new controller adopts the object, so the old one no longer prunes it.
    AdoptedFirst,
    /// The old controller prunes the object.
    Pruned,
}

/// Returns `None` if nothing fixes the order of the two controllers.
fn handover_order(old: &RootController, new: &RootController) -> Option<HandoverOrder> {
    // Flux and Argo CD keep each other's tracking metadata, so the old controller prunes the object
    // in any case.
    let is_between_flux_and_argo = old.method.is_flux() != new.method.is_flux();
    if is_between_flux_and_argo {
        return Some(HandoverOrder::Pruned);
    }

    let is_paused = |controller: &RootController| {
        if controller.method.is_flux() {
            controller.flux.is_suspended
        } else {
            controller.argo.pause_reason.is_some()
        }
    };

    // A paused controller runs second, and so does one that depends on the other.
    match (is_paused(old), is_paused(new)) {
        (true, false) => Some(HandoverOrder::AdoptedFirst),
        (false, true) => Some(HandoverOrder::Pruned),
        _ if depends_on(old, new) => Some(HandoverOrder::AdoptedFirst),
        _ if depends_on(new, old) => Some(HandoverOrder::Pruned),
        _ => None,
    }
}

/// Returns whether Flux applies `dependent` only after `dependency` has applied the same revision
/// of the same source.
fn depends_on(dependent: &RootController, dependency: &RootController) -> bool {
    let is_listed = dependency
        .flux
        .identity
        .as_ref()
        .is_some_and(|name| dependent.flux.depends_on.contains(name));
    is_listed && dependent.flux.source == dependency.flux.source
}

/// Fills in `preview` for an object that the old root deletes and the new root creates again.
pub(crate) fn preview_recreation(
    after: DesiredObject,
    schema: &KindSchema,
    old: ControlledRoot<'_>,
    new: ControlledRoot<'_>,
    preview: &mut ObjectPreview,
) {
    // Flux may delete the object after Argo CD has synced. Only self-heal would then restore it.
    let is_flux_to_argo = old.controller.method.is_flux() && new.controller.method.is_argo_cd();
    if is_flux_to_argo && !new.controller.argo.self_heal {
        let message = "it is deleted there. Argo CD creates it again only if it syncs later, \
                       since self-heal is off";
        preview.error = Some(RequestError::new(ErrorReason::Undecided, message));
        return;
    }
    let mut value = after.value;
    schema.apply_defaults(&mut value);

    preview.action = ObjectAction::Create;
    preview.basis = Basis::Predicted;
    preview.unsure_fields = after.unsure_fields;
    preview.effective_changes =
        differences(&identity_only(&value), &normalized(&value), &schema.root);
}

/// Reports the move of an object that was not read, unless it keeps its owner.
pub(crate) fn describe_unread_move(
    id: &ObjectId,
    manifest: &Value,
    old: ControlledRoot<'_>,
    new: ControlledRoot<'_>,
) -> Option<Finding> {
    if old.controller.owner.is_some() && old.controller.owner == new.controller.owner {
        return None;
    }

    let path = &new.root.path;
    if let Some(reason) = kept_by_settings(manifest, old.controller) {
        let message = format!("moves to the root `{path}`, and stays in the cluster: {reason}");
        return Some(Finding::note(ids::MOVES_ROOT, message));
    }

    let old_owner = (old.controller.owner.as_ref())
        .map_or_else(|| "its controller".to_owned(), |owner| format!("`{owner}`"));
    let cause = format!("moves to the root `{path}`: if {old_owner} deletes it first");
    let message = format!("moves to the root `{path}`: {old_owner} may delete it first");
    possible_data_loss_warning(id, manifest, old.controller.method, &cause)
        .or_else(|| Some(Finding::warn(ids::MOVES_ROOT, message)))
}

/// The direction of a move, seen from the root that is being previewed.
#[derive(Clone, Copy)]
pub(crate) enum Direction {
    Incoming,
    Outgoing,
}

/// Reports the move, as a warning if the object may be deleted.
pub(crate) fn finding(
    direction: Direction,
    other_root: &RepoPath,
    handover: &PruneOutcome,
) -> Finding {
    let message = |why: &str| match direction {
        Direction::Incoming => format!("comes from the root `{other_root}`: {why}"),
        Direction::Outgoing => format!("moves to the root `{other_root}`: {why}"),
    };
    match handover {
        PruneOutcome::Kept(why) => Finding::note(ids::MOVES_ROOT, message(why)),
        PruneOutcome::Unsure(error) => Finding::warn(ids::MOVES_ROOT, message(&error.message)),
        PruneOutcome::Deleted => Finding::warn(
            ids::MOVES_ROOT,
            message("it is deleted there before it is created here"),
        ),
    }
}

#[cfg(test)]
mod tests;
