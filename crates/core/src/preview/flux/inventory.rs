//! Compares Git with Flux's inventory, the list of applied objects in the status of a
//! Kustomization.
//!
//! Flux can prune an object in its inventory even if neither of the compared commits contains it.
//! A *root* is the folder that is previewed, and `in_git` lists its objects in both commits.

use std::collections::HashSet;

use super::settings::Inventory;
use crate::model::finding::{Finding, ids};
use crate::model::object::{ObjectId, UnversionedKey};
use crate::preview::controller::settings::Pruning;
use crate::preview::controller::unmodelled;
use crate::preview::{RootChange, RootController};

/// Returns the inventory entries that are in neither commit, or nothing if the inventory is not
/// comparable with Git.
pub(crate) fn stale_objects<'a>(
    in_git: &'a [ObjectId],
    root_change: &RootChange,
    controller: &'a RootController,
) -> impl Iterator<Item = &'a ObjectId> {
    let is_comparable =
        controller.method.is_flux() && incomparable_reason(root_change, controller).is_none();
    entries_missing_from_git(in_git, controller).filter(move |_| is_comparable)
}

fn entries_missing_from_git<'a>(
    in_git: &'a [ObjectId],
    controller: &'a RootController,
) -> impl Iterator<Item = &'a ObjectId> {
    let in_git: HashSet<UnversionedKey<&str>> = in_git.iter().map(ObjectId::key).collect();
    controller
        .flux
        .inventory
        .objects()
        .unwrap_or_default()
        .iter()
        .filter(move |id| !in_git.contains(&id.key()))
}

/// Returns why the inventory cannot be compared with the objects of this root, if it cannot.
fn incomparable_reason(
    root_change: &RootChange,
    controller: &RootController,
) -> Option<&'static str> {
    if controller.flux.inventory == Inventory::Unparsable {
        Some("it has entries in an unknown format")
    } else if controller.flux.path.as_ref() != Some(&root_change.path) {
        // A Kustomization for a parent folder also lists the objects of other roots.
        Some("`spec.path` is not this root")
    } else if unmodelled::may_rename_objects(controller) {
        Some("settings that leeward does not evaluate may change names")
    } else if controller.flux.substitution.is_some() {
        Some("`spec.postBuild` may change names")
    } else {
        None
    }
}

/// Notes that Flux may prune objects that the preview omits, because the inventory is not
/// comparable with Git.
pub(crate) fn omitted_objects_finding(
    in_git: &[ObjectId],
    root_change: &RootChange,
    controller: &RootController,
) -> Option<Finding> {
    let may_prune = controller.method.is_flux() && controller.flux.prune != Pruning::Off;
    if !may_prune {
        return None;
    }
    let why = incomparable_reason(root_change, controller)?;
    let count = entries_missing_from_git(in_git, controller).count();
    let objects = match count {
        // The entries of an unparsable inventory cannot be counted.
        0 if controller.flux.inventory == Inventory::Unparsable => "objects".to_owned(),
        0 => return None,
        1 => "1 object".to_owned(),
        count => format!("{count} objects"),
    };
    let owner = controller.describe_owner();
    let message = format!(
        "the inventory of `{owner}` has {objects} outside of this root, and leeward cannot tell whether they will be deleted: {why}"
    );

    Some(Finding::note(ids::INVENTORY_NOT_SHOWN, message))
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use crate::preview::ApplyMethod;
    use crate::preview::fixtures::{
        applied, changed_root, cluster, default_options, kustomization, live_state, run_preview,
    };

    #[test]
    fn reports_an_inventory_that_cannot_be_compared_with_git() {
        let manifest = cluster(3, &json!({}));
        // The inventory lists the cluster and a ConfigMap that is not in Git. Returns the number of
        // previewed objects and the notes about omitted ones, after editing the Kustomization.
        let preview_with = |change: &dyn Fn(&mut Value)| {
            let mut owner = kustomization();
            let ids = [
                "pxc_cluster1_pxc.percona.com_PerconaXtraDBCluster",
                "pxc_old__ConfigMap",
            ];
            let entries = ids.map(|id| json!({"id": id, "v": "v1"}));
            owner["status"] = json!({"inventory": {"entries": entries}});
            change(&mut owner);
            let live = live_state(&[applied(&manifest, ApplyMethod::Flux)], owner);
            let preview = run_preview(
                &changed_root(&[&manifest], &[&manifest]),
                &live,
                ApplyMethod::Flux,
                &default_options(),
            );

            let messages: Vec<String> = preview
                .findings
                .iter()
                .filter(|finding| finding.id == "inventory-not-shown")
                .map(|finding| finding.message.clone())
                .collect();

            (preview.objects.len(), messages)
        };

        let start = "the inventory of `Kustomization flux-system/pxc` has";
        let omitted = |why: &str| {
            (
                1,
                vec![format!(
                    "{start} 1 object outside of this root, and leeward cannot tell whether they will be deleted: {why}"
                )],
            )
        };

        assert_eq!(preview_with(&|_| {}), (2, vec![]));
        assert_eq!(
            preview_with(&|owner| owner["spec"]["path"] = "./".into()),
            omitted("`spec.path` is not this root")
        );

        let substitutes =
            |owner: &mut Value| owner["spec"]["postBuild"] = json!({"substitute": {"a": "b"}});
        assert_eq!(
            preview_with(&substitutes),
            omitted("`spec.postBuild` may change names")
        );

        let malformed =
            |owner: &mut Value| owner["status"]["inventory"]["entries"][1]["id"] = "odd".into();
        let why = "it has entries in an unknown format";
        let message = format!(
            "{start} objects outside of this root, and leeward cannot tell whether they will be deleted: {why}"
        );

        assert_eq!(preview_with(&malformed), (1, vec![message]));
        let (_, without_pruning) = preview_with(&|owner| owner["spec"]["prune"] = false.into());
        assert_eq!(without_pruning, Vec::<String>::new());
    }
}
