//! Flux: `Kustomization` of `kustomize.toolkit.fluxcd.io`, the folder it deploys and what it does after the build.

use serde_json::Value;

use super::deploy_source::DeploySource;
use super::owners::{DeployClaim, ManifestScope};
use super::{Controller, Owner, Site, Transform, TransformEffect, patch};
use crate::model::object::Object;
use crate::model::path::RepoPath;
use crate::model::substitution::Substitution;

const GROUP: &str = "kustomize.toolkit.fluxcd.io";
/// The fields whose entries patch objects.
const PATCHES: [&str; 3] = ["patches", "patchesJson6902", "patchesStrategicMerge"];

/// Returns what an object asks for when it is a Flux Kustomization; patches of one, without a source, ask for nothing.
pub(super) fn claim(value: &Value, file: &RepoPath) -> Option<DeployClaim> {
    let spec = value.get("spec").filter(|spec| spec.get("sourceRef").is_some())?;
    let object = Object::new(value.clone());
    if object.id.group != GROUP || object.id.kind != "Kustomization" {
        return None;
    }
    let owner = Owner {
        controller: Controller::Flux,
        object: object.id.to_string(),
        file: file.clone(),
        manifest: object.value.clone(),
        namespace: text_field(spec, "targetNamespace"),
        substitutes: spec.get("postBuild").and_then(Substitution::of),
        transforms: transforms(spec),
        suspended: (spec.get("suspend") == Some(&Value::Bool(true))).then(|| "spec.suspend: true".to_owned()),
    };
    Some(DeployClaim {
        source: DeploySource::of_flux(&spec["sourceRef"], object.id.namespace.as_deref()),
        path: text_field(spec, "path").unwrap_or_default(),
        scope: ManifestScope::FluxGenerated,
        fixed_by: None,
        narrowed_by: None,
        components: component_entries(spec, "spec"),
        owner,
        site: Site::default(),
        revision: None,
        is_generated: false,
    })
}

/// Returns a text field that is not empty.
pub(super) fn text_field(value: &Value, name: &str) -> Option<String> {
    value.get(name).and_then(Value::as_str).filter(|text| !text.is_empty()).map(str::to_owned)
}

/// Returns the entries of a list with the field that names them.
pub(super) fn indexed_entries<'a>(of: &'a Value, prefix: &str, name: &str) -> Vec<(String, &'a Value)> {
    let list = of.get(name).and_then(Value::as_array).map(Vec::as_slice).unwrap_or_default();
    list.iter().enumerate().map(|(index, entry)| (format!("{prefix}.{name}[{index}]"), entry)).collect()
}

pub(super) fn component_entries(of: &Value, prefix: &str) -> Vec<(String, String)> {
    let entries = indexed_entries(of, prefix, "components").into_iter();
    entries.filter_map(|(field, entry)| Some((field, entry.as_str()?.to_owned()))).collect()
}

/// Returns whether a field is there and not empty.
pub(super) fn is_given(value: &Value) -> bool {
    match value {
        Value::Null => false,
        Value::String(text) => !text.is_empty(),
        Value::Array(list) => !list.is_empty(),
        Value::Object(fields) => !fields.is_empty(),
        Value::Bool(_) | Value::Number(_) => true,
    }
}

/// Returns what Flux does after the build, `components` aside.
fn transforms(spec: &Value) -> Vec<Transform> {
    let mut transforms = Vec::new();
    for name in PATCHES {
        for (field, entry) in indexed_entries(spec, "spec", name) {
            if patch::is_unrelated_patch(entry) {
                continue;
            }
            let effect =
                if name == PATCHES[2] { patch::patch_effect(entry, None) } else { patch::patch_entry_effect(entry) };
            transforms.push(Transform { field, effect });
        }
    }
    for (field, entry) in indexed_entries(spec, "spec", "ignore") {
        if !patch::may_select_cluster(&entry["target"]) {
            continue;
        }
        transforms.push(Transform { field, effect: patch::ignored_fields_effect(entry, entry.get("target")) });
    }
    let whole = [
        ("namePrefix", TransformEffect::Names),
        ("nameSuffix", TransformEffect::Names),
        ("commonMetadata", TransformEffect::Other),
    ];
    for (name, effect) in whole {
        if spec.get(name).is_some_and(is_given) {
            transforms.push(Transform { field: format!("spec.{name}"), effect });
        }
    }
    transforms
}
