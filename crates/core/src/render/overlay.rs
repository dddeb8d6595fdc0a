//! Renders the overlay of one cluster: the files in its folder, and the kustomization entry that
//! activates them.
//!
//! The entry goes into the *root*, the kustomization that Flux or Argo CD deploys. The caller
//! chooses the activation method, by building the result of each and checking it against the plan.

use std::collections::BTreeMap;

use serde::Serialize;
use serde_json::json;

use super::values_edit::EDIT_FILE;
use super::yaml_edit::{KustomizationItem, PatchTarget};
use super::{patch, template};
use crate::model::cluster::Cluster;
use crate::model::incident::Incident;
use crate::model::object::ObjectId;
use crate::model::path::RepoPath;
use crate::plan::BackupChange;

/// The files that an overlay may have. Any other file in its folder belongs to the user.
pub const OVERLAY_FILES: [&str; 4] = [
    "backup-patch.yaml",
    "incident.yaml",
    "kustomization.yaml",
    EDIT_FILE,
];

/// How the overlay takes effect (docs/internals/architecture.md "The overlay").
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum ActivationMethod {
    /// A line in the root's `components`.
    Component,
    /// The patch appended to the root's own `patches`, after the patches that would override a
    /// component.
    Append,
}

/// The overlay of one cluster.
#[derive(Debug, Clone, PartialEq)]
pub struct Overlay {
    pub files: BTreeMap<RepoPath, Vec<u8>>,
    /// The entry to add to the root's kustomization.
    pub item: KustomizationItem,
}

/// The location of an overlay and the cluster that it patches.
pub struct OverlayPlacement<'a> {
    /// The folder of the root.
    pub root: &'a RepoPath,
    /// The folder of the overlay.
    pub folder: &'a RepoPath,
    /// The cluster's name as it appears in comments.
    pub cluster_name: &'a str,
    /// The patch target that selects the cluster.
    pub target: PatchTarget,
}

/// Renders an overlay. `cluster` is the cluster at the point of the build where `method` applies
/// the patch.
///
/// # Errors
/// Fails if a change does not apply to `cluster`, or if a template rejects a value.
pub fn render_overlay(
    placement: &OverlayPlacement,
    incident: &Incident,
    changes: &[BackupChange],
    cluster: &Cluster,
    method: ActivationMethod,
) -> anyhow::Result<Overlay> {
    let target = placement.target.clone();
    let patch = patch::render_backup_patch(incident, changes, cluster, placement.cluster_name)?;
    let record = template::render("incident.yaml.j2", &json!({"i": incident}))?;
    let mut files = BTreeMap::from([
        (placement.folder.join("backup-patch.yaml")?, patch),
        (placement.folder.join("incident.yaml")?, record),
    ]);
    let relative = placement
        .folder
        .relative_to(placement.root)
        .unwrap_or_default()
        .to_owned();
    let item = match method {
        ActivationMethod::Component => {
            let context = json!({
                "id": incident.id,
                "stage": incident.stage,
                "cluster": placement.cluster_name,
                "patch": "backup-patch.yaml",
                "target": target,
            });
            let kustomization = template::render("overlay-kustomization.yaml.j2", &context)?;
            files.insert(placement.folder.join("kustomization.yaml")?, kustomization);
            KustomizationItem {
                path: relative,
                target: None,
            }
        }
        ActivationMethod::Append => KustomizationItem {
            path: format!("{relative}/backup-patch.yaml"),
            target: Some(target),
        },
    };

    Ok(Overlay { files, item })
}

/// The files of an overlay whose patch leeward applies to a file of Helm values itself.
pub struct InPlaceOverlay {
    pub patch: Vec<u8>,
    pub incident: Vec<u8>,
}

/// Renders the overlay for a file of Helm values.
///
/// # Errors
/// As [`render_overlay`].
pub fn render_in_place_overlay(
    incident: &Incident,
    changes: &[BackupChange],
    cluster: &Cluster,
) -> anyhow::Result<InPlaceOverlay> {
    let name = incident.cluster.id().namespaced_name();
    let record = template::render("incident.yaml.j2", &json!({"i": incident}))?;

    // This overlay has no kustomization, so Argo CD could apply `incident.yaml` together with the
    // files around it. The comment in its first line makes Argo CD skip it.
    Ok(InPlaceOverlay {
        patch: patch::render_backup_patch(incident, changes, cluster, &name)?,
        incident: [b"# +argocd:skip-file-rendering\n", &record[..]].concat(),
    })
}

/// Returns the target that selects `object`. kustomize reads the name and namespace as anchored
/// regular expressions.
pub fn patch_target(object: &ObjectId) -> PatchTarget {
    // Names may still contain Flux variables such as `${NAME}`.
    let escape = |text: &str| {
        text.replace('.', r"\.")
            .replace('$', r"\$")
            .replace('{', r"\{")
            .replace('}', r"\}")
    };

    PatchTarget {
        group: object.group.clone(),
        // Leave out a version such as `v1-11-0`. Upgrading the operator to 1.12 changes it to `v1`,
        // and the patch has to go on matching.
        version: Some(object.version.clone()).filter(|version| version == "v1"),
        kind: object.kind.clone(),
        name: escape(&object.name),
        namespace: object.namespace.as_deref().map(escape),
    }
}

/// Like [`patch_target`], but also matches the object if it has no namespace.
///
/// The user may later remove the namespace from the manifest, and have the kustomization, Flux or
/// Argo CD set it. That happens after the patches ran, so the patch then sees no namespace, which
/// kustomize matches as `default`. Omitting the namespace from the target would be too broad: it
/// would also select a cluster of the same name in another namespace.
pub fn lenient_patch_target(object: &ObjectId) -> PatchTarget {
    let mut target = patch_target(object);
    if let Some(namespace) = target
        .namespace
        .as_mut()
        .filter(|namespace| *namespace != "default")
    {
        *namespace = format!("({namespace}|default)");
    }
    target
}

/// Returns a kustomization that lists files of its folder.
///
/// # Errors
/// Fails if the template rejects a value.
pub fn render_new_kustomization(resources: &[String]) -> anyhow::Result<Vec<u8>> {
    template::render(
        "created-kustomization.yaml.j2",
        &json!({"resources": resources}),
    )
}
