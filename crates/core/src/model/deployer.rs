//! Reads from the metadata of a live object which tool applies it.

use std::fmt;

use serde_json::Value;

use super::flux::FLUX_GROUP;
use super::object::ObjectId;

const FLUX_HELM_GROUP: &str = "helm.toolkit.fluxcd.io";
pub(crate) const EVEREST_GROUP: &str = "everest.percona.com";

/// The name of a controller's object or of a Helm release.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Reference {
    pub(crate) namespace: Option<String>,
    pub(crate) name: String,
}

impl fmt::Display for Reference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.namespace {
            Some(namespace) => write!(f, "{namespace}/{}", self.name),
            None => f.write_str(&self.name),
        }
    }
}

/// The tool that applies a live object.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Deployer {
    /// A controller creates the object from its owner, as Percona Everest does.
    Owner {
        group: String,
        kind: String,
        name: String,
    },
    FluxKustomization(Reference),
    FluxHelmRelease(Reference),
    Application(Reference),
    HelmRelease(Reference),
    /// Only the field manager of the spec is known, such as `kubectl` or `Terraform`.
    FieldManager(String),
    Unknown,
}

impl Deployer {
    /// Returns the tool that controls the object. An object can have the metadata of several tools,
    /// so the order of the checks matters. For example, it keeps Helm's annotations after a
    /// controller has adopted it, and an owner may pass its own labels on.
    pub fn from_object(object: &Value) -> Self {
        controlling_owner(object)
            .or_else(|| flux_kustomization(object).map(Self::FluxKustomization))
            .or_else(|| flux_helm_release(object).map(Self::FluxHelmRelease))
            .or_else(|| application(object).map(Self::Application))
            .or_else(|| helm_release(object).map(Self::HelmRelease))
            .or_else(|| spec_manager(object).map(|name| Self::FieldManager(name.to_owned())))
            .unwrap_or(Self::Unknown)
    }

    /// Returns the Kustomization or Application, if the deployer is one.
    pub fn controller_id(&self) -> Option<ObjectId> {
        let (reference, group, version, kind, default_namespace) = match self {
            Self::FluxKustomization(reference) => {
                (reference, FLUX_GROUP, "v1", "Kustomization", "flux-system")
            }
            Self::Application(reference) => (
                reference,
                "argoproj.io",
                "v1alpha1",
                "Application",
                "argocd",
            ),
            _ => return None,
        };
        let namespace = reference.namespace.as_deref().unwrap_or(default_namespace);
        Some(ObjectId::namespaced(
            group,
            version,
            kind,
            namespace,
            &reference.name,
        ))
    }
}

impl fmt::Display for Deployer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Owner { group, kind, name } if group == EVEREST_GROUP => {
                write!(f, "Percona Everest's {kind} `{name}`")
            }
            Self::Owner { kind, name, .. } => write!(f, "the controller of {kind} `{name}`"),
            Self::FluxKustomization(name) => write!(f, "Flux's Kustomization `{name}`"),
            Self::FluxHelmRelease(name) => write!(f, "Flux's HelmRelease `{name}`"),
            Self::Application(name) => write!(f, "Argo CD's Application `{name}`"),
            Self::HelmRelease(name) => write!(f, "the Helm release `{name}`"),
            Self::FieldManager(name) => write!(f, "the field manager `{name}`"),
            Self::Unknown => f.write_str("an unknown tool"),
        }
    }
}

/// Returns the Flux Kustomization in the labels of an object.
pub(crate) fn flux_kustomization(object: &Value) -> Option<Reference> {
    read_reference(&object["metadata"]["labels"], &format!("{FLUX_GROUP}/"))
}

/// Returns the Flux `HelmRelease` in the labels of an object.
pub(crate) fn flux_helm_release(object: &Value) -> Option<Reference> {
    read_reference(
        &object["metadata"]["labels"],
        &format!("{FLUX_HELM_GROUP}/"),
    )
}

/// Returns the Helm release in the annotations of an object.
pub(crate) fn helm_release(object: &Value) -> Option<Reference> {
    read_reference(&object["metadata"]["annotations"], "meta.helm.sh/release-")
}

/// Returns the Application that tracks an object. It has no namespace if it is in that of Argo CD.
pub(crate) fn application(object: &Value) -> Option<Reference> {
    let metadata = &object["metadata"];
    let instance = match metadata["annotations"]["argocd.argoproj.io/tracking-id"].as_str() {
        // The format is `[NAMESPACE_]APPLICATION:GROUP/KIND:NAMESPACE/NAME`.
        Some(tracking_id) => tracking_id.split(':').next()?,
        None => instance_label(object)?,
    };

    let (namespace, name) = match instance.split_once('_') {
        Some((namespace, name)) => (Some(namespace.to_owned()), name),
        None => (None, instance),
    };
    Some(Reference {
        namespace,
        name: name.to_owned(),
    })
}

/// Returns the Application that a tracking label names. Helm charts set Argo CD's default label
/// too, so that label counts only if the object has Argo CD's field manager.
fn instance_label(object: &Value) -> Option<&str> {
    let labels = &object["metadata"]["labels"];
    let is_applied_by_argo = metadata_list(object, "managedFields")
        .filter_map(|entry| entry["manager"].as_str())
        .any(|manager| manager.starts_with("argocd"));
    let default_label = labels["app.kubernetes.io/instance"]
        .as_str()
        .filter(|_| is_applied_by_argo);
    labels["argocd.argoproj.io/instance"]
        .as_str()
        .or(default_label)
}

/// Reads the keys `PREFIXname` and `PREFIXnamespace`.
fn read_reference(fields: &Value, prefix: &str) -> Option<Reference> {
    let read = |key: &str| fields[format!("{prefix}{key}")].as_str().map(str::to_owned);
    Some(Reference {
        name: read("name")?,
        namespace: read("namespace"),
    })
}

fn controlling_owner(object: &Value) -> Option<Deployer> {
    metadata_list(object, "ownerReferences").find_map(|owner| {
        let (group, _version) = owner["apiVersion"].as_str()?.split_once('/')?;
        if owner["controller"] != true && group != EVEREST_GROUP {
            return None;
        }
        Some(Deployer::Owner {
            group: group.to_owned(),
            kind: owner["kind"].as_str()?.to_owned(),
            name: owner["name"].as_str()?.to_owned(),
        })
    })
}

/// Returns the manager that owns the most top-level fields of `spec`, other than the operator. That
/// is likely the tool that deploys the object, because a later patch or edit owns only a few.
fn spec_manager(object: &Value) -> Option<&str> {
    let managers = metadata_list(object, "managedFields").filter_map(|entry| {
        let fields = entry["fieldsV1"]["f:spec"].as_object()?;
        Some((fields.len(), entry["manager"].as_str()?))
    });
    let (_, manager) = managers
        .filter(|(_, manager)| !manager.starts_with("percona-xtradb"))
        .max()?;
    Some(manager)
}

fn metadata_list<'a>(object: &'a Value, field: &str) -> impl Iterator<Item = &'a Value> + use<'a> {
    object["metadata"][field].as_array().into_iter().flatten()
}
