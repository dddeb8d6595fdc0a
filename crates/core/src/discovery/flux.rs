//! Reads Flux `Kustomization` objects: which folder they deploy, and how they change the built
//! objects.

use serde_json::Value;

use super::deploy_source::DeploySource;
use super::documents::{component_entries, is_non_empty};
use super::folder_sync::{ManifestScope, SyncSpec};
use super::{Controller, Owner, Site, Transform, TransformEffect, transform_effect};
use crate::model::flux::{FLUX_GROUP, FluxObject, PATCH_FIELDS};
use crate::model::json_fields::{indexed_entries, text_field};
use crate::model::object::Object;
use crate::model::path::RepoPath;

/// Returns what a Flux Kustomization says to apply.
/// Returns `None` for other kinds, and for an object without `sourceRef`, which is only a patch.
pub(super) fn read_sync_spec(value: &Value, file: &RepoPath) -> Option<SyncSpec> {
    let spec = value
        .get("spec")
        .filter(|spec| spec.get("sourceRef").is_some())?;
    let object = Object::new(value.clone());
    if object.id.group != FLUX_GROUP || object.id.kind != "Kustomization" {
        return None;
    }

    let flux = FluxObject(value);
    let owner = Owner {
        controller: Controller::Flux,
        display_name: object.id.to_string(),
        file: file.clone(),
        manifest: object.value.clone(),
        namespace: flux.target_namespace().map(str::to_owned),
        substitution: flux.substitution(),
        transforms: read_transforms(spec),
        suspension_reason: flux.is_suspended().then(|| "spec.suspend: true".to_owned()),
    };

    Some(SyncSpec {
        source: DeploySource::from_flux(&spec["sourceRef"], object.id.namespace.as_deref()),
        path: text_field(spec, "path").unwrap_or_default(),
        scope: ManifestScope::FluxGenerated,
        forced_plain_by: None,
        file_selection_field: None,
        components: component_entries(spec, "spec"),
        argo_kustomize: None,
        owner,
        // `hierarchy` sets the site and the revision, which depend on other objects.
        site: Site::default(),
        revision: None,
        is_generated: false,
    })
}

/// Returns the settings that change the built objects or keep fields from being applied. Components
/// are read separately.
fn read_transforms(spec: &Value) -> Vec<Transform> {
    let mut transforms = Vec::new();
    for name in PATCH_FIELDS {
        for (field, entry) in indexed_entries(spec, "spec", name) {
            if transform_effect::is_unrelated_patch(entry) {
                continue;
            }
            // An entry of `patchesStrategicMerge` is the patch itself, and has no target.
            let effect = if name == "patchesStrategicMerge" {
                transform_effect::patch_effect(entry, None)
            } else {
                transform_effect::patch_entry_effect(entry)
            };
            transforms.push(Transform { field, effect });
        }
    }

    for (field, entry) in indexed_entries(spec, "spec", "ignore") {
        if !transform_effect::may_select_cluster(&entry["target"]) {
            continue;
        }
        transforms.push(Transform {
            field,
            effect: transform_effect::ignored_fields_effect(entry, entry.get("target")),
        });
    }

    let global_settings = [
        ("namePrefix", TransformEffect::Names),
        ("nameSuffix", TransformEffect::Names),
        ("commonMetadata", TransformEffect::Other),
    ];
    for (name, effect) in global_settings {
        if spec.get(name).is_some_and(is_non_empty) {
            transforms.push(Transform {
                field: format!("spec.{name}"),
                effect,
            });
        }
    }

    transforms
}
