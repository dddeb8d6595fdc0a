//! What the aliases of a stream add to it, weighed from the events of a parser that expands none, so that the reader
//! which does expand them stays bounded.

use std::collections::HashMap;

use saphyr_parser::{Event, Parser};

use crate::failure::{Failure, refused};

/// The most bytes and nodes that aliases may add to a stream.
pub const ADDED_MAX: usize = 1 << 20;

/// The most brackets inside each other, closed or not, that a reader is given.
const BRACKETS_MAX: usize = 500;

/// The weight of a stream as its events go by.
#[derive(Debug, Default)]
pub struct Scale {
    /// The collections that are not closed yet, outermost first: the number of the anchor, the weight so far.
    open: Vec<(usize, usize)>,
    /// The weight of every closed anchor.
    anchors: HashMap<usize, usize>,
    /// What aliases added so far.
    added: usize,
}

impl Scale {
    /// Takes the next event, which stands on a line.
    ///
    /// # Errors
    /// Refuses an alias inside what it names, and aliases that together add more than [`ADDED_MAX`].
    pub fn take(&mut self, event: &Event<'_>, line: usize) -> Result<(), Failure> {
        match event {
            Event::Scalar(value, _, anchor, _) => self.close(*anchor, 1 + value.len()),
            Event::SequenceStart(anchor, _) | Event::MappingStart(anchor, _) => self.open.push((*anchor, 1)),
            Event::SequenceEnd | Event::MappingEnd => {
                if let Some((anchor, weight)) = self.open.pop() {
                    self.close(anchor, weight);
                }
            }
            Event::Alias(anchor) => {
                let inside = || refused(format!("line {line}: the alias refers to itself"));
                let weight = *self.anchors.get(anchor).ok_or_else(inside)?;
                self.added = self.added.saturating_add(weight);
                self.close(0, weight);
            }
            _ => {}
        }
        if self.added <= ADDED_MAX {
            return Ok(());
        }
        Err(refused(format!("line {line}: aliases make it grow by more than {} MiB", ADDED_MAX >> 20))
            .hint(format!("write out the alias in line {line}")))
    }

    /// Adds a complete node to what it lies in.
    fn close(&mut self, anchor: usize, weight: usize) {
        if anchor != 0 {
            self.anchors.insert(anchor, weight);
        }
        if let Some((_, outer)) = self.open.last_mut() {
            *outer = outer.saturating_add(weight);
        }
    }
}

/// Refuses a text that aliases expand too far or without end, and one whose brackets lie deeper inside each other than a
/// reader may be given: the time it takes grows with the square. Returns whether that could be told: the text may be no
/// YAML to the weighing parser. Reads it only where it may have aliases, or may be deep.
pub(super) fn check(text: &str) -> Result<bool, Failure> {
    let is_deep = brackets(text) > BRACKETS_MAX;
    let may_alias = text.contains('&') && text.contains('*');
    if !is_deep && !may_alias {
        return Ok(true);
    }
    let mut scale = Scale::default();
    for event in Parser::new_from_str(text) {
        let (event, span) = match event {
            Ok(read) => read,
            Err(error) if is_deep => return Err(refused(format!("line {}: {}", error.marker().line(), error.info()))),
            Err(_) => return Ok(false),
        };
        if scale.open.len() > BRACKETS_MAX {
            let line = span.start.line();
            return Err(refused(format!("line {line}: more than {BRACKETS_MAX} nested levels")));
        }
        scale.take(&event, span.start.line())?;
    }
    Ok(true)
}

/// Returns how deep brackets lie inside each other at most; those in texts and comments count too, so it may be less.
fn brackets(text: &str) -> usize {
    let mut depth = 0_usize;
    let mut most = 0;
    for byte in text.bytes() {
        match byte {
            b'[' | b'{' => depth += 1,
            b']' | b'}' => depth = depth.saturating_sub(1),
            _ => {}
        }
        most = most.max(depth);
    }
    most
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A list of `wide` elements, named `uses` times.
    fn wide(wide: usize, uses: usize) -> String {
        format!("a: &a [{}]\nb: [{}]\n", vec!["x"; wide].join(", "), vec!["*a"; uses].join(", "))
    }

    #[test]
    fn weighs_what_aliases_add() {
        assert_eq!(check(&wide(100, 100)), Ok(true));
        assert_eq!(check(&wide(2_000, 2_000)).unwrap_err().fact, "line 2: aliases make it grow by more than 1 MiB");
    }

    #[test]
    fn weighs_aliases_of_aliases_and_those_without_end() {
        let mut bomb = String::from("a0: &a0 [x, x, x, x, x, x, x, x, x]\n");
        for i in 1..12 {
            let items = vec![format!("*a{}", i - 1); 9].join(", ");
            bomb.extend([format!("a{i}: &a{i} [{items}]\n")]);
        }
        assert!(check(&bomb).unwrap_err().fact.contains("aliases make it grow"));
        assert!(check("a: &a [*a]\n").unwrap_err().fact.contains("refers to itself"));
    }

    #[test]
    fn refuses_brackets_that_a_reader_would_take_long_for() {
        for deep in ["[".repeat(100_000), "{a: ".repeat(100_000), format!("{}{}", "[".repeat(501), "]".repeat(501))] {
            assert!(check(&deep).is_err(), "{}", &deep[..8]);
        }
        let text = format!("script: |\n  {}\n", "[".repeat(1_000));
        assert_eq!(check(&text), Ok(true));
    }

    #[test]
    fn leaves_what_is_no_yaml_to_its_reader() {
        assert_eq!(check("a & b * c: [\n"), Ok(false));
        assert_eq!(check("schedule: 0 0 * * *\n"), Ok(true));
    }
}
