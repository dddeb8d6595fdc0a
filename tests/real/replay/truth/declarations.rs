//! Recognizes the objects that decide what is deployed: owners, their sources and their variables.

use std::collections::BTreeMap;

use serde_json::Value;

use crate::replay::object::{ObjectId, group, is_object, items, text};

#[derive(Clone, Copy, PartialEq)]
pub(super) enum OwnerKind {
    Kustomization,
    Application,
    ApplicationSet,
}

pub(super) fn owner_kind(object: &Value) -> Option<OwnerKind> {
    match (group(object), text(object, "/kind")) {
        _ if !is_object(object) => None,
        ("kustomize.toolkit.fluxcd.io", "Kustomization") => Some(OwnerKind::Kustomization),
        ("argoproj.io", "Application") => Some(OwnerKind::Application),
        ("argoproj.io", "ApplicationSet") => Some(OwnerKind::ApplicationSet),
        _ => None,
    }
}

pub(super) fn is_source(object: &Value) -> bool {
    ["GitRepository", "ArtifactGenerator"].contains(&text(object, "/kind"))
}

/// Returns whether an object registers a cluster with Argo CD.
pub(super) fn is_cluster(object: &Value) -> bool {
    object["metadata"]["labels"]["argocd.argoproj.io/secret-type"] == "cluster"
}

/// The objects of one site that decide what is deployed there.
#[derive(Default, PartialEq)]
pub(super) struct Declarations {
    objects: BTreeMap<ObjectId, Value>,
}

impl Declarations {
    /// Selects from all objects of a site. A later object replaces an earlier one with its id.
    pub(super) fn select(objects: &[&Value]) -> Self {
        let variable_sources: Vec<&Value> = objects
            .iter()
            .flat_map(|object| items(object, "/spec/postBuild/substituteFrom"))
            .collect();
        let has_variables = |object: &Value| {
            variable_sources.iter().any(|source| {
                source["kind"] == object["kind"] && source["name"] == object["metadata"]["name"]
            })
        };

        let mut selected = BTreeMap::new();
        for &object in objects {
            let is_owner = owner_kind(object).is_some();
            if is_owner || is_source(object) || is_cluster(object) || has_variables(object) {
                // Argo CD applies an object without a namespace to the one where it already is.
                let mut id = ObjectId::of(object);
                if id.group == "argoproj.io" {
                    id.namespace.clear();
                }
                selected.insert(id, object.clone());
            }
        }
        Self { objects: selected }
    }

    pub(super) fn all(&self) -> impl Iterator<Item = &Value> {
        self.objects.values()
    }

    pub(super) fn owners(&self) -> impl Iterator<Item = &Value> {
        self.all().filter(|object| owner_kind(object).is_some())
    }
}

/// Finds an object. One without a namespace is in any.
pub(super) fn find<'a>(
    mut objects: impl Iterator<Item = &'a Value>,
    reference: &Value,
    namespace: &str,
) -> Option<&'a Value> {
    objects.find(|object| {
        object["kind"] == reference["kind"]
            && object["metadata"]["name"] == reference["name"]
            && ["", namespace].contains(&text(object, "/metadata/namespace"))
    })
}
