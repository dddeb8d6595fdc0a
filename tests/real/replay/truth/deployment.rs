//! Describes what one owner deploys from one source, and how to build it.

use serde::Serialize;
use serde_json::Value;

use super::inputs::Inputs;

#[derive(Serialize)]
pub(super) enum Recipe {
    /// `flux build` of a Kustomization that has all its known variables in `substitute`.
    Flux {
        kustomization: Value,
        has_unknown_variables: bool,
    },
    /// `kustomize build`, with the settings of Argo CD's `source.kustomize`.
    Kustomize(Value),
    /// The objects in the input files.
    Manifests,
    /// The documents of a chart's values file, which is the only input.
    Values,
    /// The Applications that an ApplicationSet generates.
    Generated(Vec<Value>),
}

pub(super) struct Deployment {
    /// The owner, such as `Kustomization flux-system/apps`.
    pub(super) owner: String,
    /// The folder or values file in the repository.
    pub(super) path: String,
    /// The folder in `inputs`. It differs from `path` in an artifact.
    pub(super) build_folder: String,
    pub(super) inputs: Inputs,
    pub(super) recipe: Recipe,
    /// Argo CD's destination cluster. It is empty for the cluster that has the owner.
    pub(super) cluster: String,
    /// The namespace of objects that name none.
    pub(super) default_namespace: String,
    /// Whether Git shows that the commits of the branch reach a cluster this way.
    pub(super) is_certain: bool,
    /// Whether deleting the owner deletes its objects.
    pub(super) deletes_with_owner: bool,
}

impl Deployment {
    pub(super) fn new(owner: String, folder: &str, inputs: Inputs, recipe: Recipe) -> Self {
        Self {
            owner,
            path: folder.to_owned(),
            build_folder: folder.to_owned(),
            inputs,
            recipe,
            cluster: String::new(),
            default_namespace: String::new(),
            is_certain: true,
            deletes_with_owner: true,
        }
    }
}
