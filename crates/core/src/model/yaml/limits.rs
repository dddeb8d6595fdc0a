//! Protects `serde_yaml` from alias bombs, and from deep nesting, which takes it quadratic time.
//!
//! The input is first scanned with an event parser that does not expand aliases.

use std::collections::HashMap;

use saphyr_parser::{Event, Parser};

use crate::failure::{Failure, refused};

/// The total size that aliases may add to a stream. Each node and each byte of a scalar counts as
/// one.
pub(super) const MAX_ALIAS_EXPANSION: usize = 1 << 20;

const MAX_DEPTH: usize = 500;

/// The anchor id that the parser reports for a node without an anchor.
const NO_ANCHOR: usize = 0;

/// A sequence or mapping whose end has not been reached yet.
#[derive(Debug)]
struct UnfinishedNode {
    anchor: usize,
    size: usize,
}

/// Adds up how much the aliases of a stream would expand it.
#[derive(Debug, Default)]
struct ExpansionCounter {
    /// The enclosing collections, outermost first.
    open: Vec<UnfinishedNode>,
    /// The expanded size of each complete anchored node, by anchor id.
    anchor_sizes: HashMap<usize, usize>,
    expansion: usize,
}

impl ExpansionCounter {
    /// Counts one parser event. Fails on a recursive alias, or when the total exceeds
    /// [`MAX_ALIAS_EXPANSION`].
    fn record(&mut self, event: &Event<'_>, line: usize) -> Result<(), Failure> {
        match event {
            Event::Scalar(value, _, anchor, _) => self.finish_node(*anchor, 1 + value.len()),
            Event::SequenceStart(anchor, _) | Event::MappingStart(anchor, _) => {
                self.open.push(UnfinishedNode {
                    anchor: *anchor,
                    size: 1,
                });
            }
            Event::SequenceEnd | Event::MappingEnd => {
                if let Some(UnfinishedNode { anchor, size }) = self.open.pop() {
                    self.finish_node(anchor, size);
                }
            }
            Event::Alias(anchor) => {
                // An anchor without a size belongs to an unfinished node, which contains this
                // alias.
                let recursive = || refused(format!("line {line}: the alias refers to itself"));
                let size = *self.anchor_sizes.get(anchor).ok_or_else(recursive)?;
                self.expansion = self.expansion.saturating_add(size);
                self.finish_node(NO_ANCHOR, size);
            }
            _ => {}
        }

        if self.expansion <= MAX_ALIAS_EXPANSION {
            return Ok(());
        }

        Err(refused(format!(
            "line {line}: aliases make it grow by more than {} MiB",
            MAX_ALIAS_EXPANSION >> 20
        ))
        .hint(format!("write out the alias in line {line}")))
    }

    /// Adds the size of a complete node to its parent, and remembers it for later aliases.
    fn finish_node(&mut self, anchor: usize, size: usize) {
        if anchor != NO_ANCHOR {
            self.anchor_sizes.insert(anchor, size);
        }
        if let Some(parent) = self.open.last_mut() {
            parent.size = parent.size.saturating_add(size);
        }
    }
}

/// The result of a [`check`] that found no limit exceeded.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Measurement {
    WithinLimits,
    /// A syntax error ended the scan, so the rest of the text may exceed the limits.
    Incomplete,
}

/// Rejects excessive alias expansion and nesting.
pub(super) fn check(text: &str) -> Result<Measurement, Failure> {
    let may_be_deep = max_bracket_depth(text) > MAX_DEPTH;
    let may_have_aliases = text.contains('&') && text.contains('*');
    if !may_be_deep && !may_have_aliases {
        return Ok(Measurement::WithinLimits);
    }

    let mut counter = ExpansionCounter::default();
    for event in Parser::new_from_str(text) {
        let (event, span) = match event {
            Ok(parsed) => parsed,
            // `serde_yaml` normally reports syntax errors, but it could take too long on this text.
            Err(error) if may_be_deep => {
                return Err(refused(format!(
                    "line {}: {}",
                    error.marker().line(),
                    error.info()
                )));
            }
            Err(_) => return Ok(Measurement::Incomplete),
        };

        if counter.open.len() > MAX_DEPTH {
            let line = span.start.line();
            return Err(refused(format!(
                "line {line}: more than {MAX_DEPTH} nested levels"
            )));
        }

        counter.record(&event, span.start.line())?;
    }

    Ok(Measurement::WithinLimits)
}

/// Rejects a document with more than `max_nodes` scalars and collections. It stops at the limit,
/// whereas `serde_yaml` first loads the whole document.
pub(super) fn check_node_count(text: &str, max_nodes: usize) -> Result<(), Failure> {
    // Each indicator adds at most a collection, a key and a value.
    let is_indicator = |byte: &u8| matches!(byte, b',' | b':' | b'-' | b'?' | b'[' | b'{');
    let max_indicators = max_nodes / 3;
    if text.len() < max_indicators || text.bytes().filter(is_indicator).count() < max_indicators {
        return Ok(());
    }

    // Stop counting at a syntax error, which `serde_yaml` reports later.
    let mut count = 0;
    for (event, span) in Parser::new_from_str(text).map_while(Result::ok) {
        match event {
            Event::DocumentStart(_) => count = 0,
            Event::Scalar(..) | Event::SequenceStart(..) | Event::MappingStart(..) => count += 1,
            _ => {}
        }
        if count > max_nodes {
            let line = span.start.line();
            return Err(refused(format!(
                "line {line}: the document exceeds the limit of {max_nodes} keys and values"
            )));
        }
    }
    Ok(())
}

/// Estimates the nesting depth without parsing. Brackets in strings and comments count too.
fn max_bracket_depth(text: &str) -> usize {
    let mut depth = 0_usize;
    let mut max_depth = 0;
    for byte in text.bytes() {
        match byte {
            b'[' | b'{' => depth += 1,
            b']' | b'}' => depth = depth.saturating_sub(1),
            _ => {}
        }
        max_depth = max_depth.max(depth);
    }

    max_depth
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns a document with a list of `length` items and `uses` aliases of it.
    fn aliased_list(length: usize, uses: usize) -> String {
        format!(
            "a: &a [{}]\nb: [{}]\n",
            vec!["x"; length].join(", "),
            vec!["*a"; uses].join(", ")
        )
    }

    #[test]
    fn limits_alias_expansion() {
        assert_eq!(
            check(&aliased_list(100, 100)),
            Ok(Measurement::WithinLimits)
        );
        assert_eq!(
            check(&aliased_list(2_000, 2_000)).unwrap_err().message,
            "line 2: aliases make it grow by more than 1 MiB"
        );
    }

    #[test]
    fn rejects_nested_alias_bombs_and_recursive_aliases() {
        let mut bomb = String::from("a0: &a0 [x, x, x, x, x, x, x, x, x]\n");
        for i in 1..12 {
            let items = vec![format!("*a{}", i - 1); 9].join(", ");
            bomb.extend([format!("a{i}: &a{i} [{items}]\n")]);
        }

        assert!(
            check(&bomb)
                .unwrap_err()
                .message
                .contains("aliases make it grow")
        );
        assert!(
            check("a: &a [*a]\n")
                .unwrap_err()
                .message
                .contains("refers to itself")
        );
    }

    #[test]
    fn rejects_deep_nesting_outside_strings() {
        for deep in [
            "[".repeat(100_000),
            "{a: ".repeat(100_000),
            format!("{}{}", "[".repeat(501), "]".repeat(501)),
        ] {
            assert!(check(&deep).is_err(), "{}", &deep[..8]);
        }
        let text = format!("script: |\n  {}\n", "[".repeat(1_000));
        assert_eq!(check(&text), Ok(Measurement::WithinLimits));
    }

    #[test]
    fn leaves_syntax_errors_to_the_main_parser() {
        assert_eq!(check("a & b * c: [\n"), Ok(Measurement::Incomplete));
        assert_eq!(
            check("schedule: 0 0 * * *\n"),
            Ok(Measurement::WithinLimits)
        );
    }
}
