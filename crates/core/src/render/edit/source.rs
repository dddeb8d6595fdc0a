//! The lines of a user's kustomization: where those of an item go in, and which come out again. What is told from lines
//! alone may be wrong, as inside a block scalar: whoever edits has every result parsed.

use std::ops::Range;

use serde_json::{Map, Value};

use super::flow;
use super::item::Item;
use crate::failure::{Failure, refused};
use crate::model::yaml::{self, indent};

/// The comment on a key line that leeward created, so that taking back knows to take it too.
const CREATED: &str = "# added by leeward";
/// How many places are tried for an item.
const PLACES: usize = 20;

/// A kustomization that may be edited.
pub(super) struct Source<'a> {
    /// What it says.
    pub fields: Map<String, Value>,
    /// Its lines with their endings.
    lines: Vec<&'a str>,
    /// The column of its fields.
    column: usize,
    /// The line behind the document.
    end: usize,
}

/// An entry of a top-level list.
pub(super) struct ListEntry<'a> {
    /// The key of the list.
    pub key: &'a str,
    pub index: usize,
    /// The entry's value, unless it has fields that leeward does not write.
    pub item: Option<Item>,
    /// Whether the list has no other entry.
    pub is_only: bool,
}

/// A file without an item.
pub(super) struct Removal {
    pub text: String,
    /// Whether the key of the list went too.
    pub with_key: bool,
}

impl<'a> Source<'a> {
    /// Reads a kustomization.
    ///
    /// # Errors
    /// Refuses what is not exactly one mapping.
    pub(super) fn read(text: &'a str) -> Result<Self, Failure> {
        let mut documents = yaml::documents(text)?;
        let Some(Value::Object(fields)) = documents.pop().filter(|_| documents.is_empty()) else {
            return Err(refused("the file is not one mapping").hint("write one `key:` per line"));
        };
        let lines: Vec<&str> = text.split_inclusive('\n').collect();
        let is_mark = |line: &str| ["---", "...", "%"].iter().any(|mark| line.starts_with(mark));
        let first = lines.iter().position(|line| !is_aside(line) && !is_mark(line)).unwrap_or_default();
        let end = (first..lines.len()).find(|line| is_mark(lines[*line])).unwrap_or(lines.len());
        Ok(Self { fields, column: indent(lines[first]), lines, end })
    }

    /// Returns the file with the item in each place that it may go to, the one that reads best first.
    pub(super) fn insertions(&self, item: &Item) -> impl Iterator<Item = String> {
        let key = self.key_line(item.key());
        let next = key.and_then(|key| (key + 1..self.end).find(|line| self.is_field(*line))).unwrap_or(self.end);
        let content = (key.unwrap_or_default()..next).rfind(|line| !is_aside(self.lines[*line])).unwrap_or_default();
        let n_own = |below: &[&str]| if key.is_some() { self.n_of_the_list(below) } else { n_of_the_end(below) };
        // Comments and blank lines below the last that is neither can be part of a block scalar: it may end at each of them.
        let mut places: Vec<usize> =
            (content + 1..=next).map(|at| at + n_own(&self.lines[at..])).take(PLACES).collect();
        places.dedup();
        let column = key.and_then(|key| self.dash_column(key)).unwrap_or_else(|| self.usual_column(content));
        let created = key.is_none().then(|| format!("{:1$}{2}: {CREATED}", "", self.column, item.key()));
        let lines = item.lines().into_iter().map(|line| format!("{:column$}{line}", ""));
        let lines: Vec<String> = created.into_iter().chain(lines).collect();
        places.into_iter().map(move |at| self.with_lines(at, &lines))
    }

    /// Returns the file with lines before another. Behind a last line without an ending each brings the ending before it.
    fn with_lines(&self, at: usize, lines: &[String]) -> String {
        let (before, after) = self.lines.split_at(at);
        let ended = before.iter().rfind(|line| line.ends_with('\n'));
        let ending = if ended.is_some_and(|line| line.ends_with("\r\n")) { "\r\n" } else { "\n" };
        let is_bare = before.last().is_some_and(|line| !line.ends_with('\n'));
        let (head, tail) = if is_bare { (ending, "") } else { ("", ending) };
        let run: String = lines.iter().flat_map(|line| [head, line, tail]).collect();
        [before.concat(), run, after.concat()].concat()
    }

    /// Returns the file without a list entry, in block or flow style.
    pub(super) fn remove_entry(&self, entry: &ListEntry) -> Option<Removal> {
        let text = self.lines.concat();
        if let Some(start) = flow::find_document_start(&text) {
            let field = flow::find_field(&text, start, entry.key)?;
            let span = if entry.is_only { field } else { flow::find_list_entry(&text, field.start, entry.index)? };
            return Some(Removal { text: flow::remove_entry(&text, span), with_key: entry.is_only });
        }

        let key = self.key_line(entry.key)?;
        let end = (key + 1..self.end).find(|line| self.is_field(*line)).unwrap_or(self.end);
        if self.dash_column(key).is_some() {
            return self.remove_block_entry(key..end, entry);
        }
        if entry.is_only {
            let text = self.remove_lines(|line| (key..end).contains(&line) && !is_aside(self.lines[line]));
            return Some(Removal { text, with_key: true });
        }

        let offset = self.lines[..key].iter().map(|line| line.len()).sum();
        let span = flow::find_list_entry(&text, offset, entry.index)?;
        Some(Removal { text: flow::remove_entry(&text, span), with_key: false })
    }

    /// Returns the file without an entry of the block list in the lines `field`. Comment lines stay.
    fn remove_block_entry(&self, field: Range<usize>, entry: &ListEntry) -> Option<Removal> {
        let column = self.dash_column(field.start)?;
        let is_start = |line: &usize| indent(self.lines[*line]) == column && is_element(self.lines[*line]);
        let mut starts = field.clone().filter(is_start).skip(entry.index);
        let span = starts.next()?..starts.next().unwrap_or(field.end);

        // A tool that rewrote the entry may have dropped the marker from the key. An empty list means the same as none.
        let is_verbatim = entry.item.as_ref().is_some_and(|item| {
            let written = self.lines[span.clone()].iter().filter(|line| !is_aside(line));
            written.map(|line| line.trim()).eq(item.lines().iter().map(|line| line.trim()))
        });
        let key_line = self.lines[field.start].trim_end();
        let with_key = entry.is_only && (key_line.ends_with(CREATED) || !is_verbatim && !key_line.contains('#'));

        let text = self.remove_lines(|line| {
            span.contains(&line) && !is_aside(self.lines[line]) || with_key && line == field.start
        });
        Some(Removal { text, with_key })
    }

    /// Returns the file without some lines. A file without a final line ending is left without one.
    fn remove_lines(&self, is_removed: impl Fn(usize) -> bool) -> String {
        let mut text: String =
            (0..self.lines.len()).filter(|line| !is_removed(*line)).map(|line| self.lines[line]).collect();
        if self.lines.last().is_some_and(|line| !line.ends_with('\n')) {
            text.truncate(body(&text).len());
        }
        text
    }

    /// Returns whether a line begins a field.
    fn is_field(&self, line: usize) -> bool {
        let line = self.lines[line];
        !is_aside(line)
            && indent(line) <= self.column
            && !is_element(line)
            && !line.trim_start().starts_with([']', '}'])
    }

    /// Returns the line of a key, in any case and quoted or not.
    fn key_line(&self, name: &str) -> Option<usize> {
        let is_key = |line: &usize| {
            let key = self.lines[*line].split(':').next().unwrap_or_default();
            self.is_field(*line) && key.trim().trim_matches(['"', '\'']).eq_ignore_ascii_case(name)
        };
        (0..self.end).find(is_key)
    }

    /// Returns the column of the dashes of the list below a key.
    fn dash_column(&self, key: usize) -> Option<usize> {
        let first = self.lines[key + 1..self.end].iter().find(|line| !is_aside(line))?;
        (is_element(first) && indent(first) >= self.column).then(|| indent(first))
    }

    /// Returns the column of the dashes of the list above a line, else of the first below, else that of the fields.
    fn usual_column(&self, line: usize) -> usize {
        let is_list = |at: &usize| self.is_field(*at) && self.lines[*at].trim_end().ends_with(':');
        let lists = (0..self.end).filter(is_list).filter_map(|key| Some((key, self.dash_column(key)?)));
        let lists: Vec<(usize, usize)> = lists.collect();
        let above = lists.iter().rfind(|(key, _)| *key < line);
        above.or(lists.first()).map_or(self.column, |(_, column)| *column)
    }

    /// Returns how many comments right behind a list belong to it: deeper ones, switched off elements.
    fn n_of_the_list(&self, lines: &[&str]) -> usize {
        let mut is_first = true;
        let is_own = |line: &&&str| {
            let is_rest = !std::mem::take(&mut is_first) && line.trim_start().trim_start_matches('#').starts_with("  ");
            is_comment(line) && (indent(line) > self.column || is_switched_off(line) || is_rest)
        };
        lines.iter().take_while(is_own).count()
    }
}

/// Returns how many lines of the end of a document stay above a new field: comments right behind the last field, and
/// everything up to the last switched off element, which somebody may want back in its own list.
fn n_of_the_end(lines: &[&str]) -> usize {
    let n_rest = lines.iter().take_while(|line| is_aside(line)).count();
    let above = lines[..n_rest].iter().rposition(|line| is_switched_off(line)).map_or(0, |last| last + 1);
    above + lines[above..].iter().take_while(|line| is_comment(line)).count()
}

/// Returns a line without its ending.
fn body(line: &str) -> &str {
    line.strip_suffix('\n').map_or(line, |line| line.strip_suffix('\r').unwrap_or(line))
}

/// Returns whether a line looks like a comment; inside a scalar it is none.
fn is_comment(line: &str) -> bool {
    line.trim_start().starts_with('#')
}

/// Returns whether a line is blank or a comment.
fn is_aside(line: &str) -> bool {
    line.trim().is_empty() || is_comment(line)
}

/// Returns whether a line begins an element of a list.
fn is_element(line: &str) -> bool {
    line.trim() == "-" || line.trim_start().starts_with("- ")
}

/// Returns whether a line is a list element that somebody made a comment.
fn is_switched_off(line: &str) -> bool {
    is_comment(line) && line.trim_start_matches([' ', '#']).starts_with("- ")
}
