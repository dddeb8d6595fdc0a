//! Covers the objects whose manifests stay, while their owner or their root changes.

use std::collections::BTreeMap;

use super::ChangedRoot;
use crate::model::finding::{Finding, ids};
use crate::model::object::{Object, PXC_KIND};
use crate::preview::RootPreview;
use crate::preview::controller::prune::{possible_data_loss_warning, survives_owner};
use crate::preview::controller::target::DeployTarget;
use crate::preview::identity::{is_same, pair_manifests};

/// Warns about the data in a root that gets another owner, or whose owner deploys to another site.
pub fn add_handover_warnings(preview: &mut RootPreview, change: &ChangedRoot) {
    let owner = change.root.owner.as_ref().filter(|_| change.is_deployed);
    let (Some(old), Some(new)) = (&change.owner_before, owner) else {
        return;
    };
    let old_id = Object::new(old.clone()).id;
    let is_replaced = !change.was_deployed;
    let changes_site = DeployTarget::from_owner(old)
        .is_other_cluster(&DeployTarget::from_owner(&new.manifest), false);
    if !is_replaced && !changes_site {
        return;
    }

    let manifests = pair_manifests(&change.built).into_iter();
    let manifests = manifests.filter_map(|pair| Some((pair.id, pair.after.and(pair.before)?)));
    let predicted = change.releases.iter().filter_map(|release| {
        let before = release.after.as_ref().and(release.before.as_ref())?;
        // A cluster from a Helm release has no manifest. The owner deletes it by deleting the
        // `HelmRelease` or Application, so check the manifest of that object instead.
        let installer = before.installer()?;
        let mut objects = change.built.before.iter();
        let installer = objects.find(|object| is_same(&object.id, installer))?;
        Some((&release.id, &installer.value))
    });

    let cause =
        format!("changes its owner: if `{old_id}` is deleted before the new one has adopted it");
    for (id, manifest) in manifests.chain(predicted) {
        let mut warnings = Vec::new();
        if is_replaced && !survives_owner(manifest, old) {
            warnings.extend(possible_data_loss_warning(
                id,
                manifest,
                preview.method,
                &cause,
            ));
        }
        if changes_site && id.kind == PXC_KIND {
            let message =
                format!("`{id}` gets another destination: on another site, it starts empty");
            let hint = "add a second owner for the new site, and restore a backup there";
            warnings.push(Finding::warn(ids::CLUSTER_RENAMED, message).hint(hint));
        }

        if !warnings.is_empty()
            && let Some(object) = preview.objects.iter_mut().find(|object| object.id == *id)
        {
            object.findings.extend(warnings);
        }
    }
}

/// Turns the cluster of a Helm release whose owner gets another root into one change, in the new root.
/// Otherwise it would count as deleted and created.
pub fn join_moved_releases(changes: &mut [ChangedRoot]) {
    // Identify an owner by its file too, because the owners of two sites can have the same name.
    let owner_key = |change: &ChangedRoot| {
        let owner = change.root.owner.as_ref()?;
        Some((owner.file.clone(), owner.display_name.clone()))
    };
    let new_roots: BTreeMap<_, usize> = (changes.iter().enumerate())
        .filter(|(_, change)| !change.was_deployed)
        .filter_map(|(index, change)| Some((owner_key(change)?, index)))
        .collect();

    for old in 0..changes.len() {
        let key = owner_key(&changes[old]).filter(|_| !changes[old].is_deployed);
        let Some(&new) = key.and_then(|key| new_roots.get(&key)) else {
            continue;
        };

        for release in std::mem::take(&mut changes[old].releases) {
            let mut added = changes[new].releases.iter_mut();
            match added.find(|other| other.id == release.id && other.before.is_none()) {
                Some(added) => added.before = release.before,
                None => changes[old].releases.push(release),
            }
        }
    }
}
