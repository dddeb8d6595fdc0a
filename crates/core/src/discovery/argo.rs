//! Argo CD: `Application` of `argoproj.io`, the folders it deploys and what it does after the build.

use serde_json::Value;

use super::deploy_source::DeploySource;
use super::flux::{component_entries, indexed_entries, is_given, text_field};
use super::owners::{DeployClaim, ManifestScope};
use super::{Controller, Owner, Site, Transform, TransformEffect, patch};
use crate::model::object::Object;
use crate::model::path::RepoPath;
use crate::model::revision::Revision;

const GROUP: &str = "argoproj.io";
/// Fields of `source.kustomize` that change how the build runs, not what it gives.
const SETTINGS: &str = "version kubeVersion apiVersions ignoreMissingComponents forceCommonAnnotations forceCommonLabels \
    commonAnnotationsEnvsubst";

pub(super) fn is_set(value: &Value) -> bool {
    let object = Object::new(value.clone());
    object.id.group == GROUP && object.id.kind == "ApplicationSet"
}

/// Returns what an object asks for when it is an Application: one claim a source with a path.
pub(super) fn claims(value: &Value, file: &RepoPath) -> Vec<DeployClaim> {
    let object = Object::new(value.clone());
    let Some(spec) = value.get("spec").filter(|_| object.id.group == GROUP && object.id.kind == "Application") else {
        return Vec::new();
    };
    let claim = |(field, source): (String, &Value)| {
        let directory = source.get("directory").unwrap_or(&Value::Null);
        let narrowed_by =
            ["include", "exclude", "jsonnet"].iter().find(|name| directory.get(**name).is_some_and(is_given));
        let kustomize = source.get("kustomize").unwrap_or(&Value::Null);
        let is_recursive = directory.get("recurse") == Some(&Value::Bool(true));
        let is_fixed = is_recursive || narrowed_by.is_some();
        Some(DeployClaim {
            source: DeploySource::of_argo(source),
            path: text_field(source, "path")?,
            scope: if is_recursive { ManifestScope::Recursive } else { ManifestScope::FolderOnly },
            fixed_by: is_fixed.then(|| format!("{field}.directory")),
            narrowed_by: narrowed_by.map(|name| format!("{field}.directory.{name}")),
            components: component_entries(kustomize, &format!("{field}.kustomize")),
            site: Site::default(),
            revision: Some(Revision::from_argo_target(source["targetRevision"].as_str())),
            is_generated: false,
            owner: Owner {
                controller: Controller::ArgoCd,
                object: object.id.to_string(),
                file: file.clone(),
                manifest: object.value.clone(),
                namespace: spec.get("destination").and_then(|destination| text_field(destination, "namespace")),
                substitutes: None,
                transforms: transforms(spec, &field, source),
                suspended: suspended(&object, spec),
            },
        })
    };
    sources(spec).into_iter().filter_map(claim).collect()
}

/// Returns the sources of an Application that people write, with the fields that name them.
pub fn sources(spec: &Value) -> Vec<(String, &Value)> {
    if let Some(dry) = spec.pointer("/sourceHydrator/drySource") {
        return vec![("spec.sourceHydrator.drySource".to_owned(), dry)];
    }
    let several = indexed_entries(spec, "spec", "sources");
    let single = || spec.get("source").map(|source| ("spec.source".to_owned(), source)).into_iter().collect();
    if several.is_empty() { single() } else { several }
}

/// Returns the branch on which a hydrator's manifests wait, and the one into which somebody has to merge them.
pub(crate) fn staging(spec: &Value) -> Option<(&str, &str)> {
    let branch = |of: &str| spec.pointer(&format!("/sourceHydrator/{of}/targetBranch")).and_then(Value::as_str);
    branch("hydrateTo").zip(branch("syncSource")).filter(|(from, to)| from != to)
}

/// Returns the field by which an `AppProject` asks for signed commits.
pub(crate) fn asks_for_signatures(project: &Value) -> Option<&'static str> {
    let list = |pointer: &str| project.pointer(pointer).and_then(Value::as_array).into_iter().flatten();
    let is_asked = |policy: &Value| policy.pointer("/gpg/mode").is_some_and(|mode| mode != "none");
    let by_policy = list("/spec/sourceIntegrity/git/policies").any(is_asked).then_some("spec.sourceIntegrity");
    by_policy.or(list("/spec/signatureKeys").next().map(|_| "spec.signatureKeys"))
}

/// Notes that the project of an Application asks for signed commits.
pub(super) fn learn(owner: &mut Owner, project: &Object) {
    let own = owner.manifest.pointer("/spec/project").and_then(Value::as_str).unwrap_or("default");
    let is_own = owner.controller == Controller::ArgoCd
        && (project.id.group.as_str(), project.id.kind.as_str(), project.id.name.as_str())
            == (GROUP, "AppProject", own);
    if let Some(field) = asks_for_signatures(&project.value).filter(|_| is_own) {
        let why = format!("AppProject `{own}` takes only signed commits, the merge commit too ({field})");
        owner.suspended = Some(owner.suspended.iter().cloned().chain([why]).collect::<Vec<_>>().join("; "));
    }
}

/// Returns what keeps Argo CD from applying a merged change by itself.
fn suspended(object: &Object, spec: &Value) -> Option<String> {
    let skip = "argocd.argoproj.io/skip-reconcile";
    if object.value.pointer("/metadata/annotations").and_then(|all| all.get(skip)) == Some(&Value::from("true")) {
        return Some(format!("metadata.annotations[{skip}]: \"true\""));
    }
    if let Some((from, to)) = staging(spec) {
        return Some(format!("spec.sourceHydrator: somebody has to merge `{from}` into `{to}`"));
    }
    let automated = spec.pointer("/syncPolicy/automated").filter(|automated| !automated.is_null());
    match automated.map(|automated| automated.get("enabled")) {
        None => Some("spec.syncPolicy.automated is not set".to_owned()),
        Some(Some(Value::Bool(false))) => Some("spec.syncPolicy.automated.enabled: false".to_owned()),
        Some(_) => None,
    }
}

/// Returns what Argo CD does after the build, `components` aside.
fn transforms(spec: &Value, field: &str, source: &Value) -> Vec<Transform> {
    let kustomize = source.get("kustomize").unwrap_or(&Value::Null);
    let prefix = format!("{field}.kustomize");
    let mut transforms: Vec<Transform> = indexed_entries(kustomize, &prefix, "patches")
        .into_iter()
        .filter(|(_, entry)| !patch::is_unrelated_patch(entry))
        .map(|(field, entry)| Transform { field, effect: patch::patch_entry_effect(entry) })
        .collect();
    for (name, value) in kustomize.as_object().into_iter().flatten() {
        let effect = match name.as_str() {
            "namePrefix" | "nameSuffix" => TransformEffect::Names,
            // `images` and `replicas` change only workloads.
            "patches" | "components" | "images" | "replicas" => continue,
            name if SETTINGS.split_whitespace().any(|setting| setting == name) => continue,
            _ => TransformEffect::Other,
        };
        if is_given(value) {
            transforms.push(Transform { field: format!("{prefix}.{name}"), effect });
        }
    }
    if source.get("plugin").is_some() {
        transforms.push(Transform { field: format!("{field}.plugin"), effect: TransformEffect::Other });
    }
    for (field, entry) in indexed_entries(spec, "spec", "ignoreDifferences") {
        if !patch::may_select_cluster(entry) {
            continue;
        }
        transforms.push(Transform { field, effect: patch::ignored_fields_effect(entry, Some(entry)) });
    }
    transforms
}
