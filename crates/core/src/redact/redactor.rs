//! Replaces known secret values in text, JSON and YAML.

use std::collections::HashSet;
use std::ops::Range;
use std::sync::Arc;

use saphyr_parser::{Event, Parser, ScalarStyle};
use serde_json::Value;

use super::encoding::{decodings, encodings};
use super::fields::collect_all_words;
use super::find::SecretFinder;
use super::line::redact_lines;
use super::prose::{find_prose, find_schema_names};
use super::secrets::{is_secret, secret_values};
use super::{MIN_SECRET_LENGTH, REDACTED, helm_values, line, secrets};

/// Replaces known secrets and the `user:password` part of URLs with [`REDACTED`].
#[derive(Clone, Default)]
pub struct Redactor {
    /// `None` if no secrets are known, so that only URLs are redacted.
    known_secrets: Option<Arc<KnownSecrets>>,
    /// Tells whether a schema declares a field. Without it, every key is treated like a value.
    is_field_name: Option<fn(&str) -> bool>,
}

struct KnownSecrets {
    /// Every encoding of every secret.
    forms: HashSet<String>,
    finder: SecretFinder,
}

impl Redactor {
    pub fn new(secrets: impl IntoIterator<Item = impl AsRef<str>>) -> Self {
        let forms = secrets
            .into_iter()
            .flat_map(|secret| encodings(secret.as_ref()));
        let forms: HashSet<String> = forms.filter(|form| !form.is_empty()).collect();
        if forms.is_empty() {
            return Self::default();
        }
        let finder = SecretFinder::new(forms.iter().filter(|form| form.len() >= MIN_SECRET_LENGTH));
        Self {
            known_secrets: Some(Arc::new(KnownSecrets { forms, finder })),
            is_field_name: None,
        }
    }

    /// Keeps the names of fields for which `is_field_name` holds, even if a secret equals one.
    pub(crate) fn with_field_names(self, is_field_name: fn(&str) -> bool) -> Self {
        Self {
            is_field_name: Some(is_field_name),
            ..self
        }
    }

    /// Creates a redactor for all possible secrets in these Kubernetes objects.
    pub(crate) fn from_objects<'a>(objects: impl IntoIterator<Item = &'a Value>) -> Self {
        let objects: Vec<&Value> = objects.into_iter().collect();
        let assigned = helm_values::find_assigned_secrets(&objects);
        Self::new(objects.into_iter().flat_map(secret_values).chain(assigned))
    }

    /// Creates a redactor for the response to a request that sent `object`.
    /// It also knows the individual words of each secret, because an error may quote only a part.
    pub fn for_request(object: &Value) -> Self {
        let mut values = secret_values(object);
        secrets::collect_sensitive_words(object, &mut values);
        if is_secret(object) {
            for field in ["data", "stringData"] {
                collect_all_words(&object[field], &mut values);
            }
        }
        Self::new(values)
    }

    /// Redacts a value, or a text that may have a secret anywhere.
    pub fn redact(&self, text: &str) -> String {
        line::redact_userinfo(&self.replace_known(text, &[]))
    }

    /// Redacts a message that leeward wrote, but keeps [its own words](super::prose).
    pub(crate) fn redact_sentence(&self, text: &str) -> String {
        let prose = self
            .known_secrets
            .as_ref()
            .map_or_default(|_| find_prose(text));
        line::redact_userinfo(&self.replace_known(text, &prose))
    }

    /// Redacts the name or the path of a field, but keeps [the words of a schema](super::prose).
    pub(crate) fn redact_field_name(&self, name: &str) -> String {
        // Load the schemas only for a name that contains a secret.
        let redacted = self.redact(name);
        let Some(is_field_name) = self.is_field_name.filter(|_| redacted != name) else {
            return redacted;
        };

        let words = find_schema_names(name, is_field_name);
        if words.first() == Some(&(0..name.len())) {
            return name.to_owned();
        }
        line::redact_userinfo(&self.replace_known(name, &words))
    }

    /// Redacts the output of another program, including anything that only looks like a credential.
    pub(crate) fn redact_external_output(&self, text: &str) -> String {
        redact_lines(&self.replace_known(text, &[]))
    }

    /// Redacts a message from another program, including anything that only looks like a
    /// credential. The result is one line without control characters, truncated after `max_chars`.
    pub fn redact_external_message(&self, text: &str, max_chars: usize) -> String {
        // Use the most decoded form that contains a known secret, if there is one.
        let decoded = decodings(text)
            .into_iter()
            .rev()
            .find(|decoded| self.replace_known(decoded, &[]) != *decoded);
        // Redact again after joining the lines, because a secret may have been split across them.
        self.redact_to_single_line(
            &self.redact_external_output(decoded.as_deref().unwrap_or(text)),
            max_chars,
        )
    }

    /// Redacts a text and returns it as one line without control characters, truncated after
    /// `max_chars`.
    pub fn redact_to_single_line(&self, text: &str, max_chars: usize) -> String {
        let words: Vec<&str> = text
            .split(is_invisible)
            .filter(|word| !word.is_empty())
            .collect();
        let line = self.redact(&words.join(" "));
        match line.char_indices().nth(max_chars) {
            Some((offset, _)) => format!("{}…", &line[..offset]),
            None => line,
        }
    }

    /// Redacts the strings, numbers and keys of a JSON value.
    pub fn redact_json(&self, value: &Value) -> Value {
        match value {
            Value::String(text) if helm_values::has_chart_secret_field(text) => {
                Value::String(self.redact_values_text(text))
            }
            Value::String(text) => Value::String(self.redact(text)),
            Value::Number(number) if self.replace_known(&number.to_string(), &[]) == REDACTED => {
                REDACTED.into()
            }
            Value::Array(items) => items.iter().map(|item| self.redact_json(item)).collect(),
            Value::Object(fields) => Value::Object(
                fields
                    .iter()
                    .map(|(key, value)| (self.redact_field_name(key), self.redact_json(value)))
                    .collect(),
            ),
            _ => value.clone(),
        }
    }

    /// Redacts Helm values that are written as YAML text. Unlike [`Self::redact`], this also finds
    /// short secrets, and those that YAML escapes or wraps.
    fn redact_values_text(&self, text: &str) -> String {
        let by_scalar = self.redact_yaml(text);
        let text = if by_scalar.is_empty() {
            text
        } else {
            &by_scalar
        };
        self.redact(&helm_values::redact_commented_settings(text))
    }

    /// Redacts the scalars of a YAML text, however they are quoted or wrapped, and keeps the rest
    /// of its formatting. Returns an empty string for invalid YAML, which cannot be redacted
    /// reliably.
    pub fn redact_yaml(&self, text: &str) -> String {
        // The parser reports positions in characters, not bytes.
        let mut byte_offsets: Vec<usize> = text.char_indices().map(|(offset, _)| offset).collect();
        byte_offsets.push(text.len());
        let mut output = String::with_capacity(text.len());
        let mut copied_to = 0;
        for event in Parser::new_from_str(text) {
            let Ok((event, span)) = event else {
                return String::new();
            };
            let Event::Scalar(value, style, ..) = event else {
                continue;
            };

            let redacted = self.redact(&value);
            if *value == *redacted {
                continue;
            }

            if let (Some(&start), Some(&end)) = (
                byte_offsets.get(span.start.index()),
                byte_offsets.get(span.end.index()),
            ) {
                let (Some(before), Some(source_text)) =
                    (text.get(copied_to..start), text.get(start..end))
                else {
                    return String::new();
                };

                let redacted = match style {
                    ScalarStyle::Literal | ScalarStyle::Folded => {
                        replace_block_content(source_text, &redacted)
                    }
                    // Other scalars become one line.
                    _ => redacted.escape_debug().to_string(),
                };
                let trailing_space = &source_text[source_text.trim_end().len()..];
                output.extend([before, &redacted, trailing_space]);

                copied_to = end;
            }
        }

        output + text.get(copied_to..).unwrap_or_default()
    }

    /// Replaces the known secrets. Overlapping secrets become one placeholder. A match that lies
    /// entirely inside an `exempt` range stays.
    pub(super) fn replace_known(&self, text: &str, exempt: &[Range<usize>]) -> String {
        let Some(known) = &self.known_secrets else {
            return text.to_owned();
        };
        if known.forms.contains(text) {
            return REDACTED.to_owned();
        }

        let mut output = String::new();
        let mut copied_to = 0;
        for range in known.finder.ranges(text, exempt) {
            output.extend([&text[copied_to..range.start], REDACTED]);
            copied_to = range.end;
        }

        output + &text[copied_to..]
    }
}

impl std::fmt::Debug for Redactor {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Redactor")
    }
}

/// Redacts the `user:password` part of every URL in a text. For use where no secret values are
/// known.
pub fn redact_url_credentials(text: &str) -> String {
    Redactor::default().redact(text)
}

/// Returns whether a character is whitespace, a control character, or a zero-width or bidirectional
/// formatting mark.
fn is_invisible(c: char) -> bool {
    c.is_whitespace()
        || c.is_control()
        || matches!(c, '\u{200b}'..='\u{200f}' | '\u{2028}'..='\u{202e}' | '\u{2060}'..='\u{2069}' | '\u{feff}')
}

/// Returns the block scalar `source` with the same header and indentation, but another `content`.
fn replace_block_content(source: &str, content: &str) -> String {
    let (header, body) = source.split_once('\n').unwrap_or((source, ""));
    let first_line = body.lines().find(|line| !line.trim().is_empty());
    let indentation = first_line.map_or(0, |line| line.len() - line.trim_start_matches(' ').len());

    let line_break = format!("\n{}", " ".repeat(indentation));
    let content = content.trim_end().replace('\n', &line_break);
    format!("{header}{line_break}{content}")
}
