//! Lays out reports for a terminal, as sentences, tables and labelled rows:
//!
//! ```text
//! Move the backups of shop/db from minio-a to minio-b
//!   warning   the text of a row, wrapped at 100 columns
//!             hint: --all
//! Next: leeward propose
//! ```
//!
//! All text is escaped, so names from a repository cannot control the terminal.

use textwrap::WordSplitter;

use super::escape::escaped;
use super::phrases::{abbreviate_list, group_by_ordered_key};
use super::{Style, StyledText};
use crate::redact;
use crate::suggestion::Hint;

/// The column at which prose is wrapped.
pub(super) const WIDTH: usize = 100;
/// The column at which the text of a row starts.
pub(super) const INDENT: usize = 12;

pub(super) const WARNING: Label = Label {
    text: "warning",
    style: Style::Warning,
};
pub(super) const REFUSED: Label = Label {
    text: "refused",
    style: Style::Error,
};

/// The word in front of a row. A string converts into a plain label.
#[derive(Clone, Copy, PartialEq)]
pub(super) struct Label {
    text: &'static str,
    style: Style,
}

impl Label {
    pub(super) const fn new(text: &'static str, style: Style) -> Self {
        Self { text, style }
    }
}

impl From<&'static str> for Label {
    fn from(text: &'static str) -> Self {
        Self {
            text,
            style: Style::Plain,
        }
    }
}

#[derive(Default)]
pub(super) struct TextWriter {
    output: StyledText,
    /// Consecutive rows with the same label show it only once.
    previous_label: Option<Label>,
}

impl TextWriter {
    pub(super) fn finish(self) -> StyledText {
        self.output
    }

    /// Writes a line without wrapping it.
    pub(super) fn line(&mut self, line: &str) {
        self.styled_line(Style::Plain, line);
    }

    pub(super) fn styled_line(&mut self, style: Style, line: &str) {
        self.end_line(style, line);
        self.repeat_label();
    }

    /// Writes wrapped text with a hanging indent.
    pub(super) fn sentence(&mut self, text: &str) {
        self.styled_sentence(Style::Plain, text);
    }

    pub(super) fn styled_sentence(&mut self, style: Style, text: &str) {
        for (index, line) in wrapped(text, WIDTH - 2).iter().enumerate() {
            let indent = if index == 0 { "" } else { "  " };
            self.styled_line(style, &format!("{indent}{line}"));
        }
    }

    /// Writes an item of a numbered list.
    pub(super) fn numbered_item(&mut self, number: usize, text: &str) {
        let mut prefix = format!("  {number}. ");
        for line in wrapped(text, WIDTH - prefix.len()) {
            self.line(&format!("{prefix}{line}"));
            prefix = " ".repeat(prefix.len());
        }
    }

    /// Writes each text as a wrapped row.
    pub(super) fn rows(
        &mut self,
        label: impl Into<Label> + Copy,
        texts: impl IntoIterator<Item = impl AsRef<str>>,
    ) {
        for text in texts {
            self.unwrapped_rows(label, wrapped(text.as_ref(), WIDTH - INDENT));
        }
    }

    pub(super) fn unwrapped_rows(
        &mut self,
        label: impl Into<Label> + Copy,
        lines: impl IntoIterator<Item = impl AsRef<str>>,
    ) {
        for line in lines {
            self.styled_row(label, Style::Plain, line.as_ref());
        }
    }

    pub(super) fn styled_row(&mut self, label: impl Into<Label>, style: Style, line: &str) {
        let label = label.into();
        let prefix = if self.previous_label == Some(label) {
            String::new()
        } else {
            format!("  {}", label.text)
        };
        let padding = " ".repeat(INDENT.saturating_sub(prefix.len()).max(1));

        self.output.push(label.style, &prefix);
        self.end_line(style, &format!("{padding}{line}"));
        self.previous_label = Some(label);
    }

    /// Makes the next row show its label even if the previous row had the same one.
    pub(super) fn repeat_label(&mut self) {
        self.previous_label = None;
    }

    /// Writes a hint on one line, so that it can be copied.
    pub(super) fn hint(&mut self, indent: usize, hint: Option<&Hint>) {
        if let Some(hint) = hint {
            self.output.push(Style::Plain, &" ".repeat(indent));
            self.output.push(Style::Hint, "hint");
            self.end_line(Style::Plain, &format!(": {hint}"));
        }
    }

    pub(super) fn table(&mut self, headers: &[&str], rows: impl IntoIterator<Item = Vec<String>>) {
        let header_row = headers.iter().map(ToString::to_string).collect();
        let rows: Vec<Vec<String>> = std::iter::once(header_row).chain(rows).collect();
        let column_width = |column: usize| {
            rows.iter()
                .map(|row| row[column].chars().count())
                .max()
                .unwrap_or_default()
        };
        let widths: Vec<usize> = (0..headers.len()).map(column_width).collect();

        for row in &rows {
            let cells = row
                .iter()
                .zip(&widths)
                .map(|(cell, width)| format!("{cell:<width$}"));
            self.line(&cells.collect::<Vec<_>>().join("  "));
        }
    }

    /// Writes pairs of a name and a message. Names with the same message share a line.
    pub(super) fn grouped_messages(
        &mut self,
        messages: impl IntoIterator<Item = (String, String)>,
    ) {
        for (message, names) in
            group_by_ordered_key(messages.into_iter().map(|(name, message)| (message, name)))
        {
            if !message.is_empty() {
                self.sentence(&format!("  {}: {message}", abbreviate_list(&names)));
            }
        }
    }

    /// Writes the first `limit` commands as [`Self::next_commands`] does, and counts the others.
    pub(super) fn first_commands<'a>(
        &mut self,
        commands: impl IntoIterator<Item = &'a Hint>,
        limit: usize,
    ) {
        let mut commands = commands.into_iter();
        self.next_commands(commands.by_ref().take(limit));

        self.omitted_lines(commands.count());
    }

    /// Says how many entries of a list only `--details` shows, if any.
    pub(super) fn omitted_lines(&mut self, omitted: usize) {
        if omitted > 0 {
            self.line(&format!("  … and {omitted} more: --details"));
        }
    }

    /// Writes `Next:` with the commands, on the same line if there is only one and it fits.
    pub(super) fn next_commands<'a>(&mut self, commands: impl IntoIterator<Item = &'a Hint>) {
        self.labelled_commands("Next", commands);
    }

    /// Writes something that only a person can do.
    pub(super) fn task(&mut self, text: &str) {
        self.output.push(Style::Hint, "To do");
        self.line(&format!(": {text}"));
    }

    /// Like [`Self::next_commands`], with another label.
    pub(super) fn labelled_commands<'a>(
        &mut self,
        label: &str,
        commands: impl IntoIterator<Item = &'a Hint>,
    ) {
        let commands: Vec<String> = commands
            .into_iter()
            .map(|hint| {
                hint.clone()
                    .redacted(redact::redact_url_credentials)
                    .to_string()
            })
            .collect();
        if commands.is_empty() {
            return;
        }

        self.output.push(Style::Hint, label);
        match commands.as_slice() {
            [only] if only.chars().count() + label.len() + ": ".len() <= WIDTH => {
                self.line(&format!(": {only}"));
            }
            _ => {
                self.line(":");
                for command in &commands {
                    self.line(&format!("  {command}"));
                }
            }
        }
    }

    fn end_line(&mut self, style: Style, text: &str) {
        self.output.push(style, escaped(text).trim_end());
        self.output.push(Style::Plain, "\n");
    }
}

/// Breaks `text` at spaces into lines of at most `width` characters. Each line keeps the
/// indentation of the first.
pub(super) fn wrapped(text: &str, width: usize) -> Vec<String> {
    let content = text.trim_start_matches(' ');
    let indent = &text[..text.len() - content.len()];

    // A path or a flag stays whole, so that it can be copied.
    let options = textwrap::Options::new(width)
        .initial_indent(indent)
        .subsequent_indent(indent)
        .break_words(false)
        .word_splitter(WordSplitter::NoHyphenation);
    let lines = textwrap::wrap(content, options);
    lines.into_iter().map(String::from).collect()
}
