//! Replica counts by name.

use serde::Deserialize;

use super::collection::Collection;
use super::error::{Result, invalid};
use super::field_spec::{Create, FieldSpec};
use super::field_write::set_scalar;
use super::id::is_selected;
use super::node::{Node, Tag};

/// An entry of `replicas`.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(default)]
pub(super) struct Replica {
    name: String,
    count: i64,
}

/// Sets a replica count; a name that nothing has is an error.
pub(super) fn set_replicas(collection: &mut Collection, replica: &Replica, specs: &[FieldSpec]) -> Result<()> {
    let Replica { name, count } = replica;
    let mut is_found = false;
    for spec in specs {
        for at in collection.matching_any_id(|id| *id.name == **name && is_selected(id.gvk.parts(), spec.kinds())) {
            is_found = true;
            let object = &mut collection.objects[at];
            let gvk = object.gvk();
            let mut set = |node: &mut Node| set_scalar(node, &count.to_string(), Tag::Int);
            spec.apply(&gvk, &mut object.node, Create::Scalar(Tag::Int), &mut set)?;
        }
    }
    if is_found { Ok(()) } else { Err(invalid(format!("no object named `{name}` has replicas"))) }
}
