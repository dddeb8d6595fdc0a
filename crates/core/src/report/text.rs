//! How every report is written for a person at a terminal: sentences, and rows under labels, in lines of a bounded width.
//! Must never let a text of others move the cursor.

use std::fmt::Display;

use super::escape::escaped;
use crate::redact;
use crate::suggestion::Hint;

/// The columns that a line of prose takes at most.
pub(super) const WIDTH: usize = 100;
/// The columns before the text of a row.
pub(super) const INDENT: usize = 12;
/// The column of the `+` or `-` of a difference in every report.
pub const SIGN_COLUMN: usize = INDENT + 2;
/// How many of several equal things the short texts name.
const NAMED: usize = 4;

/// A text in the making.
#[derive(Default)]
pub(super) struct Page {
    pub(super) text: String,
    /// The label of the row above.
    pub(super) label: &'static str,
}

impl Page {
    /// Writes a line as it is.
    pub(super) fn line(&mut self, line: &str) {
        self.text.extend([escaped(line).trim_end(), "\n"]);
        self.label = "";
    }

    /// Writes a sentence; the lines after the first are indented.
    pub(super) fn sentence(&mut self, text: &str) {
        for (number, line) in wrapped(text, WIDTH - 2).iter().enumerate() {
            self.line(&format!("{}{line}", if number == 0 { "" } else { "  " }));
        }
    }

    /// Writes sentences under a label, which stands on the first line alone.
    pub(super) fn rows(&mut self, label: &'static str, texts: impl IntoIterator<Item = impl AsRef<str>>) {
        for text in texts {
            self.exact(label, wrapped(text.as_ref(), WIDTH - INDENT));
        }
    }

    /// Writes lines under a label as they are.
    pub(super) fn exact(&mut self, label: &'static str, lines: impl IntoIterator<Item = impl AsRef<str>>) {
        for line in lines {
            let shown = if self.label == label { "" } else { label };
            self.line(&format!("  {shown:<9} {}", line.as_ref()));
            self.label = label;
        }
    }

    /// Writes rows below heads, each column as wide as its widest cell.
    pub(super) fn table(&mut self, heads: &[&str], rows: impl IntoIterator<Item = Vec<String>>) {
        let heads = heads.iter().map(|head| (*head).to_owned()).collect();
        let rows: Vec<Vec<String>> = std::iter::once(heads).chain(rows).collect();
        let width = |column: usize| rows.iter().map(|row| row[column].chars().count()).max().unwrap_or_default();
        let widths: Vec<usize> = (0..rows[0].len()).map(width).collect();
        for row in &rows {
            let cells = row.iter().zip(&widths).map(|(cell, width)| format!("{cell:<width$}"));
            self.line(&cells.collect::<Vec<_>>().join("  "));
        }
    }

    /// Writes what is said of each name, once for all names of which the same is said.
    pub(super) fn alike(&mut self, rows: impl IntoIterator<Item = (String, String)>) {
        for (what, names) in grouped(rows.into_iter().map(|(name, what)| (what, name))) {
            if !what.is_empty() {
                self.sentence(&format!("  {}: {what}", few(&names)));
            }
        }
    }

    /// Writes what to type next: one command that fits beside the word, else each on a line of its own.
    pub(super) fn next<'a>(&mut self, commands: impl IntoIterator<Item = &'a Hint>) {
        let commands: Vec<String> =
            commands.into_iter().map(|hint| hint.clone().redacted(redact::text).to_string()).collect();
        match commands.as_slice() {
            [] => {}
            [one] if one.chars().count() + "Next: ".len() <= WIDTH => self.line(&format!("Next: {one}")),
            all => {
                self.line("Next:");
                for command in all {
                    self.line(&format!("  {command}"));
                }
            }
        }
    }
}

/// Returns a text in lines of at most `width` characters, broken at spaces, each indented as the first. A hint is typed, so it
/// stays whole.
pub(super) fn wrapped(text: &str, width: usize) -> Vec<String> {
    let indent = &text[..text.len() - text.trim_start_matches(' ').len()];
    if text[indent.len()..].starts_with("hint: ") {
        return vec![text.to_owned()];
    }
    let mut lines: Vec<String> = Vec::new();
    for word in text[indent.len()..].split(' ') {
        match lines.last_mut().filter(|line| line.chars().count() + 1 + word.chars().count() <= width) {
            Some(line) => line.extend([" ", word]),
            None => lines.push(format!("{indent}{word}")),
        }
    }
    lines
}

/// Returns a count with its words: `1 backup failed`, `2 backups failed`.
pub(super) fn counted(count: impl Copy + Display + From<u8> + PartialEq, one: &str, many: &str) -> String {
    format!("{count} {}", if count == 1.into() { one } else { many })
}

/// Returns names as people write them.
pub(super) fn names(names: &[String]) -> String {
    format!("`{}`", names.join("`, `"))
}

/// Returns the first names of many, and how many more there are.
pub fn few(names: &[impl AsRef<str>]) -> String {
    let (shown, more) = names.split_at(if names.len() > NAMED { NAMED - 1 } else { names.len() });
    let shown = shown.iter().map(AsRef::as_ref).collect::<Vec<&str>>().join(", ");
    if more.is_empty() { shown } else { format!("{shown} … and {} more", more.len()) }
}

/// Returns each key once, with all its values.
pub(super) fn grouped<K: PartialEq, V>(pairs: impl IntoIterator<Item = (K, V)>) -> Vec<(K, Vec<V>)> {
    let mut groups: Vec<(K, Vec<V>)> = Vec::new();
    for (key, value) in pairs {
        match groups.iter_mut().find(|(known, _)| *known == key) {
            Some((_, values)) => values.push(value),
            None => groups.push((key, vec![value])),
        }
    }
    groups
}
