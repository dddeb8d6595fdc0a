//! The lines of a manifest: which of them say the value at a path. What is told from lines alone may be wrong, as inside a block
//! scalar: whoever changes them has every result parsed.

use std::ops::Range;

use serde_json::Value;

use super::write::{field, scalar};
use crate::model::yaml::indent;

/// The lines of a manifest with their endings.
pub(super) struct Lines<'a>(Vec<&'a str>);

/// The lines of a mapping.
#[derive(Clone)]
struct Block {
    lines: Range<usize>,
    /// The column of its fields.
    column: usize,
    /// Whether its first field stands behind the dash of a list.
    is_element: bool,
}

impl<'a> Lines<'a> {
    pub(super) fn of(text: &'a str) -> Self {
        Self(text.split_inclusive('\n').collect())
    }

    /// Returns the text with a value at a path, or without one, for each document that can be changed so.
    pub(super) fn with(&self, path: &[String], value: Option<&Value>) -> impl Iterator<Item = String> {
        let is_mark = |line: &usize| self.0[*line].starts_with("---");
        let starts = [0].into_iter().chain((0..self.0.len()).filter(is_mark).map(|line| line + 1));
        let documents = starts.map(move |start| start..(start..self.0.len()).find(is_mark).unwrap_or(self.0.len()));
        documents.filter_map(move |document| self.within(document, path, value))
    }

    /// Returns the text with a value at a path of one document.
    fn within(&self, document: Range<usize>, path: &[String], value: Option<&Value>) -> Option<String> {
        let (last, parents) = path.split_last()?;
        let mut block = self.block(document)?;
        let mut parents = parents.iter();
        while let Some(key) = parents.next() {
            let below = self.field(&block, key)?;
            let below = below.start + 1..below.end;
            let is_list = self.0[self.content(below.clone()).next()?].trim_start().starts_with('-');
            block = if is_list { self.element(&below, parents.next()?.parse().ok()?)? } else { self.block(below)? };
        }
        let lines = |column| value.map(|value| field(last, value, column)).unwrap_or_default();
        let Some(found) = self.field(&block, last) else {
            let keep = self.field(&block, "keep").filter(|_| last == "retention");
            let end = match keep {
                Some(keep) => keep.end,
                None => self.content(block.lines.clone()).last()? + 1,
            };
            let mut lines = lines(block.column);
            lines.first_mut()?.insert_str(0, &" ".repeat(block.column));
            return Some(self.replaced(end..end, &lines));
        };
        let first = self.0[found.start];
        if found.len() == 1 && value.is_some_and(|value| !value.is_object() && !value.is_array()) {
            return Some(self.replaced(found.clone(), &[rewritten(first, value?)?]));
        }
        let mut lines = lines(block.column);
        let Some(line) = lines.first_mut() else {
            // What stands right above a field that goes is about that field; above `keep`, about `retention` in its place.
            let is_above = |line: &usize| last != "keep" && self.0[*line].trim_start().starts_with('#');
            let above = (block.lines.start..found.start).rev().take_while(is_above).count();
            return Some(self.replaced(found.start - above..found.end, &lines));
        };
        line.insert_str(0, &first[..block.column]);
        // A comment inside would go.
        let is_bare = !self.0[found.clone()].iter().any(|line| line.contains('#'));
        is_bare.then(|| self.replaced(found, &lines))
    }

    /// Returns the lines that are neither blank nor comments.
    fn content(&self, lines: Range<usize>) -> impl DoubleEndedIterator<Item = usize> {
        let is_aside = |line: &str| line.trim().is_empty() || line.trim_start().starts_with('#');
        lines.filter(move |line| !is_aside(self.0[*line]))
    }

    /// Returns the mapping that lines hold.
    fn block(&self, lines: Range<usize>) -> Option<Block> {
        let column = indent(self.0[self.content(lines.clone()).next()?]);
        Some(Block { lines, column, is_element: false })
    }

    /// Returns an element of the list that lines hold.
    fn element(&self, lines: &Range<usize>, index: usize) -> Option<Block> {
        let dashes = indent(self.0[self.content(lines.clone()).next()?]);
        let is_start = |line: &usize| indent(self.0[*line]) == dashes && self.0[*line].trim_start().starts_with('-');
        let mut starts = self.content(lines.clone()).filter(is_start).skip(index);
        let start = starts.next()?;
        let end = starts.next().unwrap_or(lines.end);
        let behind = indent(&self.0[start][dashes + 1..]);
        Some(Block { lines: start..end, column: dashes + 1 + behind, is_element: true })
    }

    /// Returns the lines of a field, without blank lines and comments behind it.
    fn field(&self, block: &Block, key: &str) -> Option<Range<usize>> {
        let is_first = |line: usize| block.is_element && line == block.lines.start;
        let is_field = |line: &usize| {
            let text = self.0[*line];
            is_first(*line) || indent(text) == block.column && !text.trim_start().starts_with('-')
        };
        let fields: Vec<usize> = self.content(block.lines.clone()).filter(is_field).collect();
        let is_named = |line: &usize| {
            let named = self.0[*line].get(block.column..).and_then(|text| text.split_once(':'));
            named.is_some_and(|(name, _)| name.trim().trim_matches(['"', '\'']) == key)
        };
        let at = fields.iter().position(is_named)?;
        let next = fields.get(at + 1).copied().unwrap_or(block.lines.end);
        Some(fields[at]..self.content(fields[at]..next).last()? + 1)
    }

    /// Returns the text with other lines in place of some.
    fn replaced(&self, lines: Range<usize>, new: &[String]) -> String {
        let ending = if self.0.first().is_some_and(|line| line.ends_with("\r\n")) { "\r\n" } else { "\n" };
        let mut before = self.0[..lines.start].concat();
        let after = self.0[lines.end..].concat();
        if !before.is_empty() && !before.ends_with('\n') {
            before.push_str(ending);
        }
        let new: String = new.iter().flat_map(|line| [line.trim_end(), ending]).collect();
        [before, new, after].concat()
    }
}

/// Returns a line with another value, which keeps the comment behind it.
fn rewritten(line: &str, value: &Value) -> Option<String> {
    let (key, rest) = line.split_at(line.find(':')? + 1);
    let old = rest.trim_start();
    let length = match old.chars().next().filter(|first| matches!(first, '"' | '\'')) {
        Some(quote) => old[1..].find(quote)? + 2,
        None => [" #", "\t#"].iter().filter_map(|mark| old.find(mark)).min().unwrap_or(old.len()),
    };
    let comment = old[length..].trim_end();
    Some(format!("{key} {}{}{comment}", scalar(value), if comment.starts_with('#') { " " } else { "" }))
}
