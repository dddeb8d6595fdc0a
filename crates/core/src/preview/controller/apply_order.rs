//! The order in which controllers apply objects, and which objects are blocked when the API server
//! refuses one.
//!
//! Flux dry-runs a whole stage before applying it, so a refusal blocks that stage, later stages and
//! pruning. Argo CD still applies the rest of the refused object's sync wave, but no later wave.

use crate::model::finding::{Finding, ids};
use crate::model::object::ObjectId;
use crate::preview::api_server::refusal;
use crate::preview::diff::normalize::annotation;
use crate::preview::identity::ManifestPair;
use crate::preview::{ObjectAction, ObjectPreview, RootController};

/// Returns the stage in which Flux applies an object: first the cluster-wide kinds that others
/// depend on, then classes such as `StorageClass`, then everything else.
fn flux_stage(id: &ObjectId) -> u8 {
    match id.kind.as_str() {
        "CustomResourceDefinition" | "Namespace" | "ClusterRole" => 0,
        kind if kind.ends_with("Class") => 1,
        _ => 2,
    }
}

/// Finds the first refused apply, marks the objects that it blocks as unchanged, and returns a
/// warning about it. `pairs` and `objects` are in the same order.
pub(crate) fn stop_after_refusal(
    controller: &RootController,
    pairs: &[ManifestPair<'_>],
    objects: &mut [ObjectPreview],
) -> Option<Finding> {
    let is_flux = controller.method.is_flux();
    // The Flux stage or Argo CD sync wave of each object. Lower ranks are applied first.
    let ranks: Vec<i64> = if is_flux {
        objects
            .iter()
            .map(|object| i64::from(flux_stage(&object.id)))
            .collect()
    } else {
        pairs.iter().copied().map(sync_wave).collect()
    };
    let (first_refused, &refused_rank) = objects
        .iter()
        .zip(&ranks)
        .filter(|(object, _)| refusal::is_refused(object))
        .min_by_key(|&(_, rank)| *rank)?;
    let refused_id = first_refused.id.clone();

    for (object, rank) in objects.iter_mut().zip(ranks) {
        let is_blocked = match object.action {
            ObjectAction::Create | ObjectAction::Change if is_flux => rank >= refused_rank,
            ObjectAction::Create | ObjectAction::Change => rank > refused_rank,
            // Flux prunes last. Argo CD prunes first in each wave. The waves of its deletions are
            // not modelled, so all of them stay listed.
            ObjectAction::Delete => is_flux,
            ObjectAction::Unchanged | ObjectAction::CannotTell => false,
        };
        if !is_blocked {
            continue;
        }

        object.action = ObjectAction::Unchanged;
        object.effective_changes.clear();
        // These warnings are about effects that no longer happen.
        object.findings.retain(|finding| {
            finding.id != ids::EFFECTIVE_BEYOND_INTENDED && finding.id != ids::DELETES_DATA
        });
        let message = format!("not applied, because the apply of `{refused_id}` fails");
        object
            .findings
            .push(Finding::warn(ids::STAGE_REFUSED, message));
    }

    let consequence = if is_flux {
        "nothing else of its stage or later is applied or pruned"
    } else {
        "later waves wait"
    };
    Some(Finding::warn(
        ids::APPLY_REFUSED,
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
