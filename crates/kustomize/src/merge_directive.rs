//! The `$patch` directive of strategic merges.
//!
//! Reading a directive removes it from the patch, as in kustomize.

use super::error::{Result, unsupported};
use super::list_element::remove_elements;
use super::node::{Map, Node};

const DIRECTIVE_KEY: &str = "$patch";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum PatchDirective {
    /// Merge, the default.
    Merge,
    /// Take the patch instead of the target.
    Replace,
    /// Remove the target.
    Delete,
}

/// Removes the directive from a mapping and returns it.
pub(super) fn take_from_map(map: &mut Map) -> Result<PatchDirective> {
    let Some(value) = map.get(DIRECTIVE_KEY) else {
        return Ok(PatchDirective::Merge);
    };
    let directive = parse_directive(value.text())?;
    map.remove(DIRECTIVE_KEY);
    Ok(directive)
}

/// Removes the element `- $patch: ...` from a list and returns its directive.
pub(super) fn take_from_list(items: &mut Vec<Node>) -> Result<PatchDirective> {
    let mut maps = items.iter().filter_map(Node::as_map);
    let Some(element) = maps.find(|map| map.get(DIRECTIVE_KEY).is_some()) else {
        return Ok(PatchDirective::Merge);
    };
    // If the element has other fields, the directive applies to that element and not to the list.
    if element.entries.len() > 1 {
        return Ok(PatchDirective::Merge);
    }

    let name = element.get(DIRECTIVE_KEY).map_or("", Node::text).to_owned();
    let directive = parse_directive(&name)?;
    remove_elements(items, &[DIRECTIVE_KEY], &[name]);
    Ok(directive)
}

fn parse_directive(name: &str) -> Result<PatchDirective> {
    match name {
        "delete" => Ok(PatchDirective::Delete),
        "replace" => Ok(PatchDirective::Replace),
        "merge" => Ok(PatchDirective::Merge),
        // kustomize either fails, or keeps it as an ordinary field if the target lacks the mapping.
        other => Err(unsupported(format!("the `$patch` word `{other}`"))),
    }
}
