//! Reads Flux `Kustomization` objects: which folder they deploy, and which fields they ignore.

use serde_json::Value;

use super::deploy_source::DeploySource;
use super::file_filter::FileFilter;
use super::folder_sync::{ManifestScope, SyncSpec};
use super::{Controller, Owner, Site, Transform, ignored_fields};
use crate::model::flux::{FLUX_GROUP, FluxObject};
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
        file_filter: FileFilter::default(),
        owner,
        // `hierarchy` sets the site and the revision, which depend on other objects.
        site: Site::default(),
        revision: None,
        is_generated: false,
        doubt: None,
        obstacle: None,
        copied_folders: Vec::new(),
        parent_folders: Vec::new(),
        is_dormant: false,
        secret_files: Vec::new(),
    })
}

/// Returns the rules that keep fields of a cluster from being applied.
fn read_transforms(spec: &Value) -> Vec<Transform> {
    indexed_entries(spec, "spec", "ignore")
        .into_iter()
        .filter(|(_, entry)| ignored_fields::may_select_cluster(&entry["target"]))
        .map(|(field, entry)| Transform {
            field,
            effect: ignored_fields::ignored_fields_effect(entry, entry.get("target")),
        })
        .collect()
}
