//! The transformer for `namePrefix` and `nameSuffix`.

use super::collection::ObjectCollection;
use super::error::Result;
use super::field_spec::{CreateMode, FieldSpec};
use super::field_write::set_scalar;
use super::node::Tag;
use super::object::{PREFIXES, SUFFIXES};

/// Adds a name prefix or suffix, and records it in a build annotation for resolving name references later.
pub(super) fn add_affix(
    collection: &mut ObjectCollection,
    is_prefix: bool,
    text: &str,
    specs: &[FieldSpec],
) -> Result<()> {
    if text.is_empty() {
        return Ok(());
    }

    for object in &mut collection.objects {
        let original = object.original_id().gvk;
        let is_service =
            &*original.group == "apiregistration.k8s.io" && &*original.kind == "APIService";
        if is_service || matches!(&*original.kind, "CustomResourceDefinition" | "Namespace") {
            continue;
        }

        for spec in specs.iter().filter(|spec| spec.applies_to(&original)) {
            if *spec.path == ["metadata", "name"] {
                object.append_to_annotation(if is_prefix { PREFIXES } else { SUFFIXES }, text)?;
                object.store_previous_id()?;
            }

            let gvk = object.gvk();
            spec.apply(
                &gvk,
                &mut object.node,
                CreateMode::Scalar(Tag::Str),
                &mut |node| {
                    let name = node.text();
                    let name = if is_prefix {
                        format!("{text}{name}")
                    } else {
                        format!("{name}{text}")
                    };
                    set_scalar(node, &name, Tag::None)
                },
            )?;
        }
    }

    Ok(())
}
