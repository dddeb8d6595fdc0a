//! Reads Argo CD `Application` objects: which folders they deploy, and how they change the built
//! objects.

use serde_json::Value;

use super::deploy_source::DeploySource;
use super::documents::{component_entries, is_non_empty};
use super::folder_sync::{ManifestScope, SyncSpec};
use super::{Controller, Owner, Site, Transform, TransformEffect, transform_effect};
use crate::model::argo::{ARGO_GROUP, Application, argo_sources};
use crate::model::json_fields::{indexed_entries, items, text_field};
use crate::model::object::Object;
use crate::model::path::RepoPath;
use crate::model::revision::Revision;

/// Fields of `source.kustomize` that configure the build but do not change objects themselves.
const BUILD_OPTIONS: [&str; 7] = [
    "version",
    "kubeVersion",
    "apiVersions",
    "ignoreMissingComponents",
    "forceCommonAnnotations",
    "forceCommonLabels",
    "commonAnnotationsEnvsubst",
];

pub(super) fn is_application_set(value: &Value) -> bool {
    let object = Object::new(value.clone());
    object.id.group == ARGO_GROUP && object.id.kind == "ApplicationSet"
}

/// Returns what the Application says to apply: one spec for each source that has a `path`. Returns
/// nothing if `value` is not an Application.
pub(super) fn read_sync_specs(value: &Value, file: &RepoPath) -> Vec<SyncSpec> {
    let object = Object::new(value.clone());
    if object.id.group != ARGO_GROUP || object.id.kind != "Application" {
        return Vec::new();
    }

    let spec = &value["spec"];
    let to_sync_spec = |(field, source): (String, &Value)| {
        let directory = source.get("directory").unwrap_or(&Value::Null);
        let file_selection_field = ["include", "exclude", "jsonnet"]
            .iter()
            .find(|name| directory.get(**name).is_some_and(is_non_empty));
        let kustomize = source.get("kustomize").unwrap_or(&Value::Null);
        let is_recursive = directory.get("recurse") == Some(&Value::Bool(true));
        // With any of these `directory` settings, Argo CD ignores a kustomization in the folder.
        let forces_plain = is_recursive || file_selection_field.is_some();

        Some(SyncSpec {
            source: DeploySource::from_argo(source),
            path: text_field(source, "path")?,
            scope: if is_recursive {
                ManifestScope::Recursive
            } else {
                ManifestScope::FolderOnly
            },
            forced_plain_by: forces_plain.then(|| format!("{field}.directory")),
            file_selection_field: file_selection_field
                .map(|name| format!("{field}.directory.{name}")),
            components: component_entries(kustomize, &format!("{field}.kustomize")),
            argo_kustomize: source.get("kustomize").cloned(),
            // `hierarchy` sets the site, which depends on what applies this Application.
            site: Site::default(),
            revision: Some(Revision::from_argo_target(
                source["targetRevision"].as_str(),
            )),
            is_generated: false,
            owner: Owner {
                controller: Controller::ArgoCd,
                display_name: object.id.to_string(),
                file: file.clone(),
                manifest: object.value.clone(),
                namespace: Application(value).default_namespace().map(str::to_owned),
                substitution: None,
                transforms: read_transforms(spec, &field, source),
                suspension_reason: suspension_reason(Application(value)),
            },
        })
    };

    argo_sources(spec)
        .into_iter()
        .filter_map(to_sync_spec)
        .collect()
}

/// Returns the field with which an `AppProject` requires signed commits, if any.
pub(crate) fn signature_requirement(project: &Value) -> Option<&'static str> {
    let spec = &project["spec"];
    let policies = items(&spec["sourceIntegrity"]["git"]["policies"]);
    let requires_gpg = |policy: &Value| {
        policy
            .pointer("/gpg/mode")
            .is_some_and(|mode| mode != "none")
    };

    if policies.iter().any(requires_gpg) {
        Some("spec.sourceIntegrity")
    } else if !items(&spec["signatureKeys"]).is_empty() {
        Some("spec.signatureKeys")
    } else {
        None
    }
}

/// Adds to `owner.suspension_reason` if `owner` is an Application, and `project` is its
/// `AppProject` and requires signed commits.
pub(super) fn record_signature_requirement(owner: &mut Owner, project: &Object) {
    let name = Application(&owner.manifest).project();
    let is_owners_project = owner.controller == Controller::ArgoCd
        && project.id.group == ARGO_GROUP
        && project.id.kind == "AppProject"
        && project.id.name == name;

    if is_owners_project && let Some(field) = signature_requirement(&project.value) {
        let reason = format!(
            "AppProject `{name}` takes only signed commits, the merge commit too ({field})"
        );
        owner.suspension_reason = Some(match &owner.suspension_reason {
            Some(earlier) => format!("{earlier}; {reason}"),
            None => reason,
        });
    }
}

/// Returns the setting that stops Argo CD from applying a merged change automatically, if any.
pub(super) fn suspension_reason(application: Application<'_>) -> Option<String> {
    match application.hydrator_branches() {
        Some((from, to)) if !application.is_skipped() => Some(format!(
            "spec.sourceHydrator: somebody has to merge `{from}` into `{to}`"
        )),
        _ => application.pause_reason(),
    }
}

/// Returns the settings that change the built objects or keep fields from being synced. Components
/// are read separately. `source_field` is the field path of `source`, such as `spec.sources[0]`.
fn read_transforms(spec: &Value, source_field: &str, source: &Value) -> Vec<Transform> {
    let kustomize = source.get("kustomize").unwrap_or(&Value::Null);
    let prefix = format!("{source_field}.kustomize");
    let mut transforms: Vec<Transform> = indexed_entries(kustomize, &prefix, "patches")
        .into_iter()
        .filter(|(_, entry)| !transform_effect::is_unrelated_patch(entry))
        .map(|(field, entry)| Transform {
            field,
            effect: transform_effect::patch_entry_effect(entry),
        })
        .collect();

    for (name, value) in kustomize.as_object().into_iter().flatten() {
        let effect = match name.as_str() {
            "namePrefix" | "nameSuffix" => TransformEffect::Names,
            // Patches are handled above. `images` and `replicas` change only workloads.
            "patches" | "components" | "images" | "replicas" => continue,
            name if BUILD_OPTIONS.contains(&name) => continue,
            _ => TransformEffect::Other,
        };

        if is_non_empty(value) {
            transforms.push(Transform {
                field: format!("{prefix}.{name}"),
                effect,
            });
        }
    }

    if source.get("plugin").is_some() {
        transforms.push(Transform {
            field: format!("{source_field}.plugin"),
            effect: TransformEffect::Other,
        });
    }

    for (field, entry) in indexed_entries(spec, "spec", "ignoreDifferences") {
        if !transform_effect::may_select_cluster(entry) {
            continue;
        }
        // In Argo CD, the entry is also its own selector: it has `group` and `kind`.
        transforms.push(Transform {
            field,
            effect: transform_effect::ignored_fields_effect(entry, Some(entry)),
        });
    }

    transforms
}
