//! Reads Argo CD `Application` objects: which folders they deploy, and which fields they
//! ignore.

use serde_json::Value;

use super::deploy_source::DeploySource;
use super::documents::is_non_empty;
use super::file_filter::FileFilter;
use super::folder_sync::{ManifestScope, SyncSpec};
use super::{Controller, Owner, Site, Transform, TransformEffect, ignored_fields};
use crate::model::argo::{ARGO_GROUP, Application, argo_sources};
use crate::model::json_fields::{indexed_entries, items, text_field};
use crate::model::object::Object;
use crate::model::path::RepoPath;
use crate::model::revision::Revision;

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
            file_filter: FileFilter::new(directory),
            // `hierarchy` sets the site, which depends on what applies this Application.
            site: Site::default(),
            revision: Some(Revision::from_argo_target(
                source["targetRevision"].as_str(),
            )),
            is_generated: false,
            doubt: None,
            obstacle: None,
            copied_folders: Vec::new(),
            parent_folders: Vec::new(),
            is_dormant: false,
            secret_files: Vec::new(),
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

/// Returns the settings whose effect no build shows: a plugin, and the rules that keep fields from
/// being synced. `source_field` is the field path of `source`, such as `spec.sources[0]`.
fn read_transforms(spec: &Value, source_field: &str, source: &Value) -> Vec<Transform> {
    let mut transforms = Vec::new();
    if source.get("plugin").is_some() {
        transforms.push(Transform {
            field: format!("{source_field}.plugin"),
            effect: TransformEffect::Other,
        });
    }

    for (field, entry) in indexed_entries(spec, "spec", "ignoreDifferences") {
        if !ignored_fields::may_select_cluster(entry) {
            continue;
        }
        // In Argo CD, the entry is also its own selector: it has `group` and `kind`.
        transforms.push(Transform {
            field,
            effect: ignored_fields::ignored_fields_effect(entry, Some(entry)),
        });
    }

    transforms
}
