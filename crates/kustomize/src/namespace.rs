//! The transformer for `namespace`. It sets the namespace of every object, and the fields that
//! refer to a namespace.

use super::collection::ObjectCollection;
use super::error::Result;
use super::field_spec::{CreateMode, FieldSpec, descend};
use super::field_write::{set_scalar, wrong_kind};
use super::node::{Node, Scalar, Tag};
use super::object::Object;

pub(super) fn set_namespace(
    collection: &mut ObjectCollection,
    namespace: &str,
    specs: &[FieldSpec],
) -> Result<()> {
    if namespace.is_empty() {
        return Ok(());
    }
    for object in collection.objects_mut() {
        object.store_previous_id()?;
        set_object_namespace(object, namespace, specs)?;
    }
    collection.check_unique()
}

fn set_object_namespace(object: &mut Object, namespace: &str, specs: &[FieldSpec]) -> Result<()> {
    let gvk = object.gvk();
    let mut set = |node: &mut Node| set_scalar(node, namespace, Tag::Str);
    if !gvk.is_cluster_scoped() {
        let path = ["metadata".to_owned(), "namespace".to_owned()];
        descend(
            &mut object.node,
            &path,
            CreateMode::Scalar(Tag::None),
            &mut set,
        )?;
    }

    if matches!(&*gvk.kind, "RoleBinding" | "ClusterRoleBinding") {
        update_default_subjects(&mut object.node, namespace)?;
    }

    let is_core_group = object.api_version() == "v1";
    for spec in specs {
        // The spec for `metadata/name` renames a Namespace object. It must not apply to a custom
        // resource whose kind is also called `Namespace`.
        let renames_custom_resource = *spec.path == ["metadata", "name"] && !is_core_group;
        if is_handled_separately(spec) || renames_custom_resource {
            continue;
        }
        spec.apply(
            &gvk,
            &mut object.node,
            CreateMode::Scalar(Tag::Str),
            &mut set,
        )?;
    }

    Ok(())
}

/// Whether [`set_object_namespace`] has its own rule for the field that `spec` selects.
fn is_handled_separately(spec: &FieldSpec) -> bool {
    let is_binding = matches!(spec.kind.as_str(), "RoleBinding" | "ClusterRoleBinding");
    *spec.path == ["metadata", "namespace"]
        || (is_binding && *spec.path == ["subjects", "namespace"])
}

/// Sets the namespace of a role binding's subjects that are named `default`. Other subjects are
/// updated later, as references to the service accounts in the build.
fn update_default_subjects(node: &mut Node, namespace: &str) -> Result<()> {
    let Some(subjects) = node.as_map_mut().and_then(|map| map.get_mut("subjects")) else {
        return Ok(());
    };
    if subjects.is_null() {
        return Ok(());
    }
    let Node::List(list) = subjects else {
        return Err(wrong_kind("a sequence", subjects));
    };

    for subject in list.items.iter_mut().filter(|subject| !subject.is_null()) {
        let Node::Map(map) = subject else {
            return Err(wrong_kind("a mapping", subject));
        };

        let is_named_default = match map.get("name") {
            None => false,
            Some(Node::Scalar(name)) => &*name.value == "default" && name.tag != Tag::Null,
            Some(other) => return Err(wrong_kind("a scalar", other)),
        };
        if !is_named_default {
            continue;
        }

        match map.get_mut("namespace") {
            Some(field) => set_scalar(field, namespace, Tag::Str)?,
            None => map.push("namespace", Node::Scalar(Scalar::string(namespace))),
        }
    }

    Ok(())
}
