//! The one way to keep secrets out of what leeward hands on: output, errors, saved evidence, pull requests.
//!
//! A [`Redactor`] knows the secrets at hand, and finds them however they are written. [`Redactor::text`] is for texts of
//! leeward, [`Redactor::message`] for what another program said. Which values of an object are secrets is told by
//! `secrets`. Errs on the side of redacting.

mod encoding;
mod find;
#[cfg(test)]
mod laws;
pub mod line;
mod secrets;

use std::collections::HashSet;
use std::ops::Range;
use std::sync::Arc;

use saphyr_parser::{Event, Parser, ScalarStyle};
use serde_json::Value;

use encoding::{decodings, encodings};
use find::Finder;
pub use line::masked_lines;
pub use secrets::{FORGE_TOKENS, is_secret, secret_values, speaks_of_secrets};

/// What stands for a secret.
pub const REDACTED: &str = "***";
/// The fewest bytes of a secret that is looked for inside other texts: shorter ones stand in any sentence.
pub const MIN_LENGTH: usize = 4;

/// Takes secrets out of texts and values: those that it knows, and the users of URLs.
#[derive(Clone, Default)]
pub struct Redactor(Option<Arc<Known>>);

struct Known {
    /// Secrets, in every way they are written.
    forms: HashSet<String>,
    finder: Finder,
}

impl Redactor {
    pub fn new(secrets: impl IntoIterator<Item = impl AsRef<str>>) -> Self {
        let forms = secrets.into_iter().flat_map(|secret| encodings(secret.as_ref()));
        let forms: HashSet<String> = forms.filter(|form| !form.is_empty()).collect();
        if forms.is_empty() {
            return Self::default();
        }
        let finder = Finder::new(forms.iter().filter(|form| form.len() >= MIN_LENGTH));
        Self(Some(Arc::new(Known { forms, finder })))
    }

    /// Knows everything in these objects that could be a secret.
    pub fn of<'a>(objects: impl IntoIterator<Item = &'a Value>) -> Self {
        Self::new(objects.into_iter().flat_map(secret_values))
    }

    /// Knows every word that was sent beneath a key of credentials: an answer may quote any of them.
    pub fn sent(object: &Value) -> Self {
        let mut found = secret_values(object);
        secrets::words(object, false, &mut found);
        if is_secret(object) {
            for field in ["data", "stringData"] {
                secrets::words(&object[field], true, &mut found);
            }
        }
        Self::new(found)
    }

    /// Redacts a text of leeward, or a value.
    pub fn text(&self, text: &str) -> String {
        self.sentence(text, &[])
    }

    /// Redacts a text, but for `own` words of leeward in it: a secret that happens to be such a word is none there.
    pub fn sentence(&self, text: &str, own: &[&str]) -> String {
        line::without_users(&self.known(text, own))
    }

    /// Redacts what another program said, also what only looks like a credential.
    pub fn lines(&self, text: &str) -> String {
        masked_lines(&self.known(text, &[]))
    }

    /// Redacts what another program said, also what only looks like a credential, and returns it as one line without
    /// control characters, cut after so many characters.
    pub fn message(&self, text: &str, most: usize) -> String {
        let read = decodings(text).into_iter().rev().find(|read| self.known(read, &[]) != *read);
        // A secret may only show once its parts are put together again.
        self.line(&self.lines(read.as_deref().unwrap_or(text)), most)
    }

    /// Redacts a text and returns it as one line without control characters, cut after so many characters.
    pub fn line(&self, text: &str, most: usize) -> String {
        let words: Vec<&str> = text.split(is_hidden).filter(|word| !word.is_empty()).collect();
        let line = self.text(&words.join(" "));
        match line.char_indices().nth(most) {
            Some((at, _)) => format!("{}…", &line[..at]),
            None => line,
        }
    }

    /// Redacts every text of a value, names of fields too.
    pub fn value(&self, value: &Value) -> Value {
        match value {
            Value::String(text) => Value::String(self.text(text)),
            Value::Number(number) if self.known(&number.to_string(), &[]) == REDACTED => REDACTED.into(),
            Value::Array(items) => items.iter().map(|item| self.value(item)).collect(),
            Value::Object(fields) => {
                Value::Object(fields.iter().map(|(key, value)| (self.text(key), self.value(value))).collect())
            }
            _ => value.clone(),
        }
    }

    /// Redacts the values of a YAML text, however it quotes and wraps them; returns nothing if it is not YAML, since what
    /// cannot be read cannot be redacted.
    pub fn yaml(&self, text: &str) -> String {
        let mut offsets: Vec<usize> = text.char_indices().map(|(offset, _)| offset).collect();
        offsets.push(text.len());
        let mut out = String::with_capacity(text.len());
        let mut done = 0;
        for event in Parser::new_from_str(text) {
            let Ok((event, span)) = event else { return String::new() };
            let Event::Scalar(value, style, ..) = event else { continue };
            let shown = self.text(&value);
            let bounds = (offsets.get(span.start.index()), offsets.get(span.end.index()));
            if let (true, (Some(&start), Some(&end))) = (*value != *shown, bounds) {
                let (Some(before), Some(written)) = (text.get(done..start), text.get(start..end)) else {
                    return String::new();
                };
                let indent = before.rsplit('\n').next().unwrap_or_default();
                let shown = match style {
                    ScalarStyle::Literal | ScalarStyle::Folded => {
                        shown.trim_end().replace('\n', &format!("\n{}", " ".repeat(indent.chars().count())))
                    }
                    _ => shown.escape_debug().to_string(),
                };
                out.extend([before, &shown, &written[written.trim_end().len()..]]);
                done = end;
            }
        }
        out + text.get(done..).unwrap_or_default()
    }

    /// Replaces the secrets that are known; if two overlap, nothing of either is left.
    fn known(&self, text: &str, own: &[&str]) -> String {
        let Some(known) = &self.0 else { return text.to_owned() };
        if known.forms.contains(text) {
            return REDACTED.to_owned();
        }
        let of = |own: &&str| text.match_indices(*own).map(|(at, own)| at..at + own.len()).collect::<Vec<_>>();
        let spared: Vec<Range<usize>> = own.iter().flat_map(of).collect();
        let mut out = String::new();
        let mut end = 0;
        for range in known.finder.ranges(text, &spared) {
            out.extend([&text[end..range.start], REDACTED]);
            end = range.end;
        }
        out + &text[end..]
    }
}

impl std::fmt::Debug for Redactor {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Redactor")
    }
}

/// Redacts a text of leeward where no secret is known: the users of its URLs.
pub fn text(text: &str) -> String {
    Redactor::default().text(text)
}

/// Returns whether a character separates words or changes what a reader sees, instead of being seen.
fn is_hidden(c: char) -> bool {
    c.is_whitespace()
        || c.is_control()
        || matches!(c, '\u{200b}'..='\u{200f}' | '\u{2028}'..='\u{202e}' | '\u{2060}'..='\u{2069}' | '\u{feff}')
}
