//! Resolves the namespace and name that each object gets in the cluster, so that the right live
//! object is read.
//!
//! Flux's `spec.targetNamespace` overrides every namespace, and its variables can be part of names.
//! Argo CD's `spec.destination.namespace` only fills in missing namespaces.

use serde_json::Value;

use crate::model::argo::Application;
use crate::model::flux::FluxObject;
use crate::model::live::ResourceScope;
use crate::model::object::{Object, ObjectId};

/// Applies the namespace settings and variables of `owner`, a Kustomization or Application, to
/// `objects`. An object whose kind has an unknown `scope` keeps the namespace that it has in Git,
/// if any.
pub fn resolve_namespaces(
    objects: Vec<Object>,
    owner: Option<&Value>,
    scope: &dyn Fn(&ObjectId) -> Option<ResourceScope>,
) -> Vec<Object> {
    let owner = owner.unwrap_or(&Value::Null);
    let substitution = FluxObject(owner).substitution();
    let forced_namespace = FluxObject(owner).target_namespace();
    let default_namespace = Application(owner).default_namespace();
    let resolve_namespace = |object: Object| match scope(&object.id) {
        Some(ResourceScope::Cluster) => with_namespace(object, None),
        Some(ResourceScope::Namespaced) => {
            let namespace = forced_namespace
                .or(object.id.namespace.as_deref())
                .or(default_namespace)
                .map(str::to_owned);
            with_namespace(object, namespace)
        }
        None => object,
    };

    let substitute_name = |mut object: Object| {
        if let Some(substitution) = &substitution {
            object.id.name = substitution.apply_to_str(&object.id.name);
            object.id.namespace = object
                .id
                .namespace
                .map(|namespace| substitution.apply_to_str(&namespace));
        }
        object
    };

    objects
        .into_iter()
        .map(substitute_name)
        .map(resolve_namespace)
        .collect()
}

fn with_namespace(mut object: Object, namespace: Option<String>) -> Object {
    if object.id.namespace == namespace {
        return object;
    }

    if let Some(metadata) = object
        .value
        .get_mut("metadata")
        .and_then(Value::as_object_mut)
    {
        if let Some(namespace) = &namespace {
            metadata.insert("namespace".to_owned(), namespace.as_str().into());
        } else {
            metadata.remove("namespace");
        }
    }

    object.id.namespace = namespace;
    object
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// Resolves three objects: one with a namespace, one without, and a cluster-scoped one.
    fn namespaces(owner: &Value) -> Vec<Option<String>> {
        let object = |kind: &str, namespace: Value| {
            Object::new(
                json!({"apiVersion": "v1", "kind": kind, "metadata": {"name": "x", "namespace": namespace}}),
            )
        };
        let objects = vec![
            object("A", json!("own")),
            object("A", Value::Null),
            object("B", json!("odd")),
        ];
        let scope = |id: &ObjectId| {
            Some(if id.kind == "A" {
                ResourceScope::Namespaced
            } else {
                ResourceScope::Cluster
            })
        };

        resolve_namespaces(objects, Some(owner), &scope)
            .into_iter()
            .map(|object| object.id.namespace)
            .collect()
    }

    #[test]
    fn flux_overrides_namespaces_and_argo_cd_fills_them_in() {
        let original = Some("own".to_owned());
        let target = Some("target".to_owned());
        let flux = json!({"spec": {"targetNamespace": "target"}});
        assert_eq!(namespaces(&flux), [target.clone(), target.clone(), None]);
        let argo = json!({"spec": {"destination": {"namespace": "target"}}});
        assert_eq!(namespaces(&argo), [original.clone(), target, None]);
        assert_eq!(namespaces(&json!({})), [original, None, None]);
    }

    #[test]
    fn flux_substitutes_known_variables_in_names() {
        let object = json!({"kind": "A", "metadata": {"name": "${APP}-db", "namespace": "${NS}"}});
        let owner = json!({"spec": {"postBuild": {"substitute": {"APP": "wiki"}}}});
        let placed = resolve_namespaces(vec![Object::new(object)], Some(&owner), &|_| {
            Some(ResourceScope::Namespaced)
        });
        assert_eq!(placed[0].id.to_string(), "A ${NS}/wiki-db");
    }
}
