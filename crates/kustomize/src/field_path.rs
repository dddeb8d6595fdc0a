//! Field paths with dots, as replacements and variables write them:
//! `spec.containers.[name=a].image`.
//!
//! [`lookup`] finds a single node and compares list elements by equality. `field_match` finds many,
//! by pattern.

use super::error::{Result, invalid};
use super::field_spec::split_unescaped;
use super::field_write::wrong_kind;
use super::node::Node;

/// The position of a node in a tree: the index of the child at each level.
pub(super) type NodeAddress = Vec<usize>;

/// Splits a path at dots; `\.` is a dot inside a part, and so is one in brackets.
pub(super) fn split(path: &str) -> Vec<String> {
    let mut parts = split_unescaped(path.strip_prefix('.').unwrap_or(path), '.').into_iter();
    let mut out = Vec::new();
    while let Some(part) = parts.next() {
        let has_unclosed_bracket = part.starts_with('[') && !part.ends_with(']');
        if !has_unclosed_bracket {
            out.push(part);
            continue;
        }

        // The path was split at a dot inside brackets. Rejoin the parts up to the closing bracket.
        let mut joined = part;
        for next in parts.by_ref() {
            joined = format!("{joined}.{next}");
            if next.ends_with(']') {
                break;
            }
        }

        // Brackets without `=` only keep a key with dots together.
        out.push(if joined.contains('=') {
            joined
        } else {
            joined.trim_matches(['[', ']']).to_owned()
        });
    }

    out
}

pub(super) fn node_at<'a>(node: &'a Node, address: &[usize]) -> Option<&'a Node> {
    address.iter().try_fold(node, |node, &index| match node {
        Node::Map(map) => map.entries.get(index).map(|(_, value)| value),
        Node::List(list) => list.items.get(index),
        Node::Scalar(_) => None,
    })
}

pub(super) fn node_at_mut<'a>(node: &'a mut Node, address: &[usize]) -> Option<&'a mut Node> {
    address.iter().try_fold(node, |node, &index| match node {
        Node::Map(map) => map.entries.get_mut(index).map(|(_, value)| value),
        Node::List(list) => list.items.get_mut(index),
        Node::Scalar(_) => None,
    })
}

/// Returns the address of the node at `path`, or `None` if it does not exist.
pub(super) fn lookup(node: &Node, path: &[String]) -> Result<Option<NodeAddress>> {
    let mut found = node;
    let mut address = NodeAddress::new();
    for part in path
        .iter()
        .map(|part| part.trim())
        .filter(|part| !part.is_empty())
    {
        let Some(next) = find_child(found, part)? else {
            return Ok(None);
        };
        let Some(child) = node_at(found, &[next]) else {
            return Ok(None);
        };
        found = child;
        address.push(next);
    }

    Ok(Some(address))
}

/// Returns the index of the child that one part of a path selects.
fn find_child(node: &Node, part: &str) -> Result<Option<usize>> {
    match (part.parse::<i64>(), parse_element_selector(part)) {
        (Ok(index), _) if index < 0 => Err(invalid(format!("the index `{index}` in a field path"))),
        (Ok(index), _) => {
            // Fail unless the node is a list. The caller checks that the index is in range.
            items(node)?;
            Ok(usize::try_from(index).ok())
        }
        (Err(_), _) if part == "-" => match items(node)?.len() {
            0 => Err(invalid(
                "a field path names the last element of an empty list",
            )),
            length => Ok(Some(length - 1)),
        },
        (Err(_), _) if part == "*" => Err(invalid("a wildcard where one field is meant")),
        (Err(_), Some(element)) => {
            let (name, value) = element?;
            Ok(items(node)?.iter().position(|item| match name {
                // `[=value]` selects from a list of scalars.
                "" => item.text() == value,
                name => item.get(name).is_some_and(|field| field.text() == value),
            }))
        }
        (Err(_), None) => match node {
            _ if node.is_null() => Ok(None),
            Node::Map(map) => Ok(map.entries.iter().position(|(key, _)| &*key.value == part)),
            _ => Err(wrong_kind("a mapping", node)),
        },
    }
}

/// The elements of a sequence.
pub(super) fn items(node: &Node) -> Result<&[Node]> {
    node.as_list()
        .map(|list| list.items.as_slice())
        .ok_or_else(|| wrong_kind("a sequence", node))
}

/// Parses a part of the form `[name=value]`. Returns `None` if it has no brackets.
pub(super) fn parse_element_selector(part: &str) -> Option<Result<(&str, &str)>> {
    let inner = part.strip_prefix('[')?.strip_suffix(']')?;
    Some(
        inner
            .split_once('=')
            .ok_or_else(|| invalid(format!("`{part}` in a field path has no `=`"))),
    )
}

#[cfg(test)]
mod tests {
    use super::split;

    #[test]
    fn splits_as_kustomize_does() {
        for (path, parts) in [
            ("a.b", &["a", "b"][..]),
            (
                r"metadata.annotations.a\.b/c",
                &["metadata", "annotations", "a.b/c"],
            ),
            ("m.[a.b.c]", &["m", "a.b.c"]),
            ("c.[name=a.b].d", &["c", "[name=a.b]", "d"]),
            ("c.[name=a].d", &["c", "[name=a]", "d"]),
            (".a", &["a"]),
            ("", &[""]),
            ("a.*.0", &["a", "*", "0"]),
        ] {
            assert_eq!(split(path), parts, "{path}");
        }
    }
}
