//! Compares two OpenAPI schemas node by node, to check the schemas that are embedded in leeward
//! against their source.

use std::fmt::Debug;

use leeward_core::preview::schema::SchemaNode;

/// Returns the properties of a node itself, without its children, in a form that can be compared
/// and printed.
fn attributes(node: &SchemaNode) -> impl PartialEq + Debug + use<'_> {
    (
        ("type", node.shape.value_type),
        ("nullable", node.nullable),
        (
            "preserves unknown fields",
            node.shape.preserves_unknown_fields,
        ),
        ("is a resource", node.shape.is_resource),
        ("server merge", &node.server_merge),
        ("map", node.shape.map),
        ("client merge", &node.client_merge),
        ("default", &node.default),
    )
}

/// Describes the first difference between two schema trees, or returns `None` if they are equal.
///
/// `path` names the two nodes in that description. `node_count` is increased by the number of nodes
/// compared.
pub(crate) fn first_schema_difference(
    path: &str,
    left: &SchemaNode,
    right: &SchemaNode,
    node_count: &mut usize,
) -> Option<String> {
    *node_count += 1;
    let field_names = |node: &SchemaNode| {
        node.fields()
            .map(|(name, _)| name.to_owned())
            .collect::<Vec<_>>()
    };
    if attributes(left) != attributes(right) || field_names(left) != field_names(right) {
        return Some(format!(
            "{path}: {:?} {:?}, {:?} {:?}",
            attributes(left),
            field_names(left),
            attributes(right),
            field_names(right)
        ));
    }

    // Compare the children: named fields, list items (`[]`) and map values (`{}`).
    let fields = left
        .fields()
        .map(|(name, field)| (format!("{path}.{name}"), Some(field), right.child(name)));
    let elements = [
        (format!("{path}[]"), left.item(), right.item()),
        (format!("{path}{{}}"), left.values(), right.values()),
    ];

    fields
        .chain(elements)
        .find_map(|(path, left, right)| match (left, right) {
            (Some(left), Some(right)) => first_schema_difference(&path, left, right, node_count),
            (None, None) => None,
            // Only one side has this child.
            _ => Some(path),
        })
}
