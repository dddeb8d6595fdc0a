//! The transformer for `namePrefix` and `nameSuffix`.

use super::collection::ObjectCollection;
use super::error::Result;
use super::field_spec::{CreateMode, FieldSpec};
use super::field_write::set_scalar;
use super::node::Tag;
use super::object::{PREFIXES, SUFFIXES};

/// The end of a name that gets the text.
#[derive(Clone, Copy)]
pub(super) enum Affix {
    Prefix,
    Suffix,
}

/// Adds `text` to the fields that `specs` select. A renamed object records the text and its old id
/// in internal annotations, so that references to it can be updated later.
pub(super) fn add_affix(
    collection: &mut ObjectCollection,
    affix: Affix,
    text: &str,
    specs: &[FieldSpec],
) -> Result<()> {
    if text.is_empty() {
        return Ok(());
    }

    let annotation = match affix {
        Affix::Prefix => PREFIXES,
        Affix::Suffix => SUFFIXES,
    };
    for object in collection.objects_mut() {
        // kustomize never adds a prefix or suffix to these three kinds.
        let original_gvk = object.original_id().gvk;
        let is_api_service =
            &*original_gvk.group == "apiregistration.k8s.io" && &*original_gvk.kind == "APIService";
        if is_api_service
            || matches!(
                &*original_gvk.kind,
                "CustomResourceDefinition" | "Namespace"
            )
        {
            continue;
        }

        for spec in specs.iter().filter(|spec| spec.applies_to(&original_gvk)) {
            if *spec.path == ["metadata", "name"] {
                object.append_to_annotation(annotation, text)?;
                object.store_previous_id()?;
            }

            let gvk = object.gvk();
            spec.apply(
                &gvk,
                &mut object.node,
                CreateMode::Scalar(Tag::Str),
                &mut |node| {
                    let name = node.text();
                    let name = match affix {
                        Affix::Prefix => format!("{text}{name}"),
                        Affix::Suffix => format!("{name}{text}"),
                    };
                    set_scalar(node, &name, Tag::None)
                },
            )?;
        }
    }

    Ok(())
}
