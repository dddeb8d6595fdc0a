//! A typed view of a Flux Kustomization, `HelmRelease` or source, from Git or from an API server.

use serde_json::Value;

use super::json_fields::{non_empty, string_list, text_field};
use super::object::ObjectId;
use super::path::RepoPath;
use super::substitution::Substitution;

/// The API group of Kustomizations, and the prefix of their labels and annotations.
pub(crate) const FLUX_GROUP: &str = "kustomize.toolkit.fluxcd.io";
pub(crate) const SOURCE_GROUP: &str = "source.toolkit.fluxcd.io";
/// Flux does not apply an object whose live state has this annotation with the value `disabled`.
pub(crate) const FLUX_RECONCILE: &str = "kustomize.toolkit.fluxcd.io/reconcile";
/// Flux removes fields that the default field managers of `kubectl` wrote, but keeps those of this
/// manager.
pub(crate) const FLUX_FIELD_MANAGER: &str = "--field-manager=flux-client-side-apply";
/// The fields of a Kustomization whose entries patch objects.
pub(crate) const PATCH_FIELDS: [&str; 3] = ["patches", "patchesJson6902", "patchesStrategicMerge"];

/// The key in `spec.postBuild` under which leeward lists the entries of `substituteFrom` that it has
/// replaced with their variables.
pub(crate) const INLINED_SOURCES: &str = "inlinedFrom";

#[derive(Clone, Copy)]
pub(crate) struct FluxObject<'a>(pub(crate) &'a Value);

impl<'a> FluxObject<'a> {
    pub(crate) fn is_suspended(self) -> bool {
        self.0["spec"]["suspend"] == true
    }

    /// Returns whether [`FLUX_RECONCILE`] keeps Flux from updating this object.
    pub(crate) fn is_ignored(self) -> bool {
        self.0["metadata"]["annotations"][FLUX_RECONCILE] == "disabled"
    }

    /// Returns `spec.driftDetection` of a `HelmRelease`, if it corrects drift.
    pub(crate) fn drift_correction(self) -> Option<&'a Value> {
        Some(&self.0["spec"]["driftDetection"]).filter(|detection| detection["mode"] == "enabled")
    }

    pub(crate) fn prunes(self) -> bool {
        self.0["spec"]["prune"] == true
    }

    /// Returns `spec.path`, if it is set and valid.
    pub(crate) fn folder(self) -> Option<RepoPath> {
        RepoPath::parse_deployed(self.0["spec"]["path"].as_str()?).ok()
    }

    pub(crate) fn target_namespace(self) -> Option<&'a str> {
        non_empty(&self.0["spec"]["targetNamespace"])
    }

    pub(crate) fn substitution(self) -> Option<Substitution> {
        Substitution::from_post_build(self.0["spec"].get("postBuild")?)
    }

    /// Returns the entries of [`INLINED_SOURCES`], such as `ConfigMap/settings`.
    pub(crate) fn inlined_sources(self) -> Vec<String> {
        string_list(&self.0["spec"]["postBuild"][INLINED_SOURCES])
    }

    /// Returns `spec.kubeConfig`. Without it, Flux applies to the cluster that it runs in.
    pub(crate) fn kube_config(self) -> Option<&'a Value> {
        Some(&self.0["spec"]["kubeConfig"]).filter(|config| config.is_object())
    }

    /// Returns the object that `spec.sourceRef` names, by default in this object's namespace.
    pub(crate) fn source(self) -> Option<ObjectId> {
        let reference = &self.0["spec"]["sourceRef"];
        Some(ObjectId {
            group: SOURCE_GROUP.to_owned(),
            version: "v1".to_owned(),
            kind: text_field(reference, "kind")?,
            namespace: text_field(reference, "namespace")
                .or_else(|| text_field(&self.0["metadata"], "namespace")),
            name: text_field(reference, "name")?,
        })
    }

    /// Returns the name that Helm has for a `HelmRelease`.
    pub(crate) fn release_name(self) -> String {
        let name = text_field(&self.0["metadata"], "name").unwrap_or_default();
        text_field(&self.0["spec"], "releaseName").unwrap_or_else(|| {
            match self.target_namespace() {
                Some(namespace) => format!("{namespace}-{name}"),
                None => name,
            }
        })
    }
}
