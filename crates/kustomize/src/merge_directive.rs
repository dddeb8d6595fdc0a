//! The `$patch` directive of strategic merges.
//!
//! A directive is taken out of the patch when it is read, as in kustomize. Only `delete`, `replace` and `merge` exist.

use super::error::{Result, unsupported};
use super::merge_list::set_element;
use super::node::{Map, Node};

/// The key of a directive.
const KEY: &str = "$patch";

/// What a directive asks for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Directive {
    /// Merge, the default.
    Merge,
    /// Take the patch instead of the target.
    Replace,
    /// Remove the target.
    Delete,
}

/// Returns the directive of a mapping in a patch and takes it out.
pub(super) fn take_from_map(map: &mut Map) -> Result<Directive> {
    let Some(value) = map.get(KEY) else { return Ok(Directive::Merge) };
    let directive = directive(value.text())?;
    map.remove(KEY);
    Ok(directive)
}

/// Returns the directive of a list in a patch and takes its element out.
pub(super) fn take_from_list(items: &mut Vec<Node>) -> Result<Directive> {
    let found = items.iter().find_map(|item| Some((item.as_map()?.entries.len(), item.get(KEY)?.text().to_owned())));
    // In a larger element it belongs to that, not to the list.
    let Some((1, word)) = found else { return Ok(Directive::Merge) };
    let directive = directive(&word)?;
    set_element(items, None, &[KEY], &[word]);
    Ok(directive)
}

/// Reads the word of a directive.
fn directive(word: &str) -> Result<Directive> {
    match word {
        "delete" => Ok(Directive::Delete),
        "replace" => Ok(Directive::Replace),
        "merge" => Ok(Directive::Merge),
        // kustomize fails on it, or keeps it as a field where the target has nothing.
        other => Err(unsupported(format!("the `$patch` word `{other}`"))),
    }
}
