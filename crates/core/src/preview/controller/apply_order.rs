//! The order in which controllers apply objects, and which objects are blocked when the API server
//! refuses one.
//!
//! Flux dry-runs a whole stage before applying it, so a refusal stops that stage, later stages and
//! pruning. Argo CD still applies the rest of the refused object's sync wave, but no later wave.

use crate::model::finding::Finding;
use crate::model::object::ObjectId;
use crate::preview::api_server::refusal;
use crate::preview::diff::normalize::annotation;
use crate::preview::identity::ManifestPair;
use crate::preview::{ObjectAction, ObjectPreview, RootController};

/// Returns the stage in which Flux applies an object: cluster definitions, then classes, then
/// everything else.
fn flux_stage(id: &ObjectId) -> u8 {
    match id.kind.as_str() {
        "CustomResourceDefinition" | "Namespace" | "ClusterRole" => 0,
        kind if kind.ends_with("Class") => 1,
        _ => 2,
    }
}

/// Marks the objects that the first refused apply blocks as unchanged, and returns a warning for
/// the root. `pairs` and `objects` are in the same order.
pub(crate) fn stop_after_refusal(
    controller: &RootController,
    pairs: &[ManifestPair<'_>],
    objects: &mut [ObjectPreview],
) -> Option<Finding> {
    let rank = |index: usize| {
        if controller.method.is_flux() {
            i64::from(flux_stage(&objects[index].id))
        } else {
            sync_wave(pairs[index])
        }
    };
    let first_refused = (0..objects.len())
        .filter(|index| refusal::is_refused(&objects[*index]))
        .min_by_key(|index| rank(*index))?;
    let is_flux = controller.method.is_flux();
    let is_blocked_by_rank = |index: usize| {
        rank(index) > rank(first_refused) || (is_flux && rank(index) == rank(first_refused))
    };
    let is_stopped = |index: usize| match objects[index].action {
        ObjectAction::Create | ObjectAction::Change => is_blocked_by_rank(index),
        // Flux prunes last; Argo CD prunes first in its wave.
        ObjectAction::Delete => is_flux,
        ObjectAction::Unchanged | ObjectAction::CannotTell => false,
    };

    let stopped: Vec<usize> = (0..objects.len())
        .filter(|index| is_stopped(*index))
        .collect();
    let refused_id = objects[first_refused].id.clone();
    for index in stopped {
        let object = &mut objects[index];
        object.action = ObjectAction::Unchanged;
        object.effective.clear();
        // These warnings are about effects that no longer happen.
        object.findings.retain(|finding| {
            finding.id != "effective-beyond-intended" && finding.id != "deletes-data"
        });
        let message = format!("not applied, because the apply of `{refused_id}` fails");
        object
            .findings
            .push(Finding::warn("stage-refused", message));
    }

    let consequence = if is_flux {
        "nothing else of its stage or later is applied or pruned"
    } else {
        "later waves wait"
    };
    Some(Finding::warn(
        "apply-refused",
        format!("the apply of `{refused_id}` fails: {consequence}"),
    ))
}

/// Returns the Argo CD sync wave of an object, which defaults to 0.
fn sync_wave(pair: ManifestPair<'_>) -> i64 {
    let wave = pair
        .after
        .and_then(|after| annotation(after, "argocd.argoproj.io/sync-wave"));
    wave.and_then(|wave| wave.trim().parse().ok()).unwrap_or(0)
}
