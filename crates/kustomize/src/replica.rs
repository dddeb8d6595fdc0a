//! The transformer for `replicas`, which sets the replica count of workloads by name.

use serde::Deserialize;

use super::collection::ObjectCollection;
use super::error::{Result, invalid};
use super::field_spec::{CreateMode, FieldSpec};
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

/// Sets a replica count. Fails if no workload has or had the name.
pub(super) fn set_replicas(
    collection: &mut ObjectCollection,
    replica: &Replica,
    specs: &[FieldSpec],
) -> Result<()> {
    let Replica { name, count } = replica;
    let mut is_found = false;
    for spec in specs {
        for index in collection.matching_any_id(|id| {
            *id.name == **name && is_selected(id.gvk.parts(), spec.gvk_parts())
        }) {
            is_found = true;
            let object = &mut collection.objects_mut()[index];
            let gvk = object.gvk();
            let mut set = |node: &mut Node| set_scalar(node, &count.to_string(), Tag::Int);
            spec.apply(
                &gvk,
                &mut object.node,
                CreateMode::Scalar(Tag::Int),
                &mut set,
            )?;
        }
    }

    if is_found {
        Ok(())
    } else {
        Err(invalid(format!("no object named `{name}` has replicas")))
    }
}
