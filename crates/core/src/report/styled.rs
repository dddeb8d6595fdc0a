//! Text whose parts are marked with their meaning, so that a terminal can colour it without parsing
//! it.

use std::fmt;

/// The meaning of a part of a report. A report reads the same without colours.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Style {
    Plain,
    /// A line that a diff adds.
    Added,
    /// A line that a diff removes.
    Removed,
    Error,
    Warning,
    Hint,
}

/// A sequence of styled spans. `Display` prints the text without styles.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct StyledText {
    spans: Vec<(Style, String)>,
}

impl StyledText {
    pub fn plain(text: String) -> Self {
        Self {
            spans: vec![(Style::Plain, text)],
        }
    }

    pub fn push(&mut self, style: Style, text: &str) {
        match self.spans.last_mut() {
            _ if text.is_empty() => {}
            Some((last_style, last_text)) if *last_style == style => last_text.push_str(text),
            _ => self.spans.push((style, text.to_owned())),
        }
    }

    pub fn spans(&self) -> impl Iterator<Item = (Style, &str)> {
        self.spans
            .iter()
            .map(|(style, text)| (*style, text.as_str()))
    }

    /// Applies `redact` to the text. Drops the styles if a secret reaches across spans.
    pub(super) fn redacted(mut self, redact: impl Fn(&str) -> String) -> Self {
        let redacted_as_whole = redact(&self.to_string());
        for (_, text) in &mut self.spans {
            *text = redact(text);
        }

        if self.to_string() == redacted_as_whole {
            self
        } else {
            Self::plain(redacted_as_whole)
        }
    }
}

impl fmt::Display for StyledText {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.spans()
            .try_for_each(|(_, text)| formatter.write_str(text))
    }
}
