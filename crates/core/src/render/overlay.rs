//! The overlay of one cluster: the files of its folder and the item that activates them.
//! Pure: a cluster as the method sees it in, bytes out; which method proves is decided by who can build.

use std::collections::BTreeMap;

use serde::Serialize;
use serde_json::json;

use super::yaml_edit::{Item, PatchTarget};
use super::{patch, template};
use crate::model::cluster::Cluster;
use crate::model::incident::Incident;
use crate::model::object::ObjectId;
use crate::model::path::RepoPath;
use crate::plan::Change;

/// The files that an overlay may have; nothing else in its folder is leeward's.
pub const FILES: [&str; 3] = ["backup-patch.yaml", "incident.yaml", "kustomization.yaml"];

/// How the overlay takes effect (docs/architecture.md "The overlay").
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum ActivationMethod {
    /// A line in the root's `components`.
    Component,
    /// The patch appended to the root's own `patches`, after the patches that would override a component.
    Append,
}

/// The overlay of one cluster.
#[derive(Debug, Clone, PartialEq)]
pub struct Overlay {
    /// Its files.
    pub files: BTreeMap<RepoPath, Vec<u8>>,
    /// What goes into the root's kustomization.
    pub item: Item,
}

/// Where an overlay lies and for whom it is.
pub struct Site<'a> {
    /// The folder of the root.
    pub root: &'a RepoPath,
    /// The folder of the overlay.
    pub folder: &'a RepoPath,
    /// The cluster's name for people.
    pub shown: &'a str,
    /// The patch target that selects the cluster.
    pub target: PatchTarget,
}

/// Returns the overlay for a cluster as the method sees it.
///
/// # Errors
/// Fails where a change has no subject in the cluster as seen, or a text cannot be written.
pub fn render(
    site: &Site,
    incident: &Incident,
    changes: &[Change],
    seen: &Cluster,
    method: ActivationMethod,
) -> anyhow::Result<Overlay> {
    let target = site.target.clone();
    let patch = patch::patch(incident, changes, seen, site.shown)?;
    let kept = template::render("incident.yaml.j2", &json!({"i": incident}))?;
    let mut files =
        BTreeMap::from([(site.folder.join("backup-patch.yaml")?, patch), (site.folder.join("incident.yaml")?, kept)]);
    let relative = site.folder.below(site.root).unwrap_or_default().to_owned();
    let item = match method {
        ActivationMethod::Component => {
            let context = json!({
                "id": incident.id, "stage": incident.stage, "cluster": site.shown, "patch": "backup-patch.yaml", "target": target,
            });
            let kustomization = template::render("overlay-kustomization.yaml.j2", &context)?;
            files.insert(site.folder.join("kustomization.yaml")?, kustomization);
            Item { path: relative, target: None }
        }
        ActivationMethod::Append => Item { path: format!("{relative}/backup-patch.yaml"), target: Some(target) },
    };
    Ok(Overlay { files, item })
}

/// Returns what selects the carrier; kustomize anchors the name and takes it for a regular expression.
pub fn patch_target(object: &ObjectId) -> PatchTarget {
    // Variables of Flux are still part of names.
    let is_special = |c: char| matches!(c, '.' | '$' | '{' | '}');
    let escaped = |text: &str| -> String {
        text.chars().flat_map(|c| is_special(c).then_some('\\').into_iter().chain([c])).collect()
    };
    PatchTarget {
        group: object.group.clone(),
        // An upgrade of the operator to 1.12 changes `v1-11-0` to `v1`: the patch has to go on matching.
        version: Some(object.version.clone()).filter(|version| version == "v1"),
        kind: object.kind.clone(),
        name: escaped(&object.name),
        namespace: object.namespace.as_deref().map(escaped),
    }
}

/// Returns a target that still matches after the namespace moves from the manifest to the root or the controller.
///
/// Both set it after the patches ran, and kustomize matches an object without a namespace as `default`. A target
/// without any namespace would also select a cluster of the same name that is added in another namespace later.
pub fn lenient_patch_target(object: &ObjectId) -> PatchTarget {
    let mut target = patch_target(object);
    if let Some(namespace) = target.namespace.as_mut().filter(|namespace| *namespace != "default") {
        *namespace = format!("({namespace}|default)");
    }
    target
}

/// Returns a kustomization that lists files of its folder.
///
/// # Errors
/// Fails where a text cannot be written.
pub fn created_kustomization(resources: &[String]) -> anyhow::Result<Vec<u8>> {
    template::render("created-kustomization.yaml.j2", &json!({"resources": resources}))
}
