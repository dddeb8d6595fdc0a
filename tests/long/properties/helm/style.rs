//! Writes a YAML document in a random style: indentation, flow collections, quotes and comments all
//! vary.

use std::fmt::Write as _;

use serde_json::{Map, Value};

use crate::support::random::Random;

/// Returns a mapping as YAML that ends with a line break.
pub(crate) fn render(random: &mut Random, document: &Value) -> String {
    let mut writer = Writer {
        step: random.pick(&[2, 2, 4]),
        list_indent: random.pick(&[0, 2]),
        text: random.pick(&["", "# Ours.\n"]).to_owned(),
        random,
    };
    writer.write_mapping(document.as_object().unwrap(), 0, false);

    let parsed: Value = serde_yaml::from_str(&writer.text).unwrap();
    assert_eq!(&parsed, document, "{}", writer.text);
    writer.text
}

/// Like [`render`], and randomly adds a document marker, switches to CRLF, or removes the final
/// line break.
pub(super) fn render_file(random: &mut Random, document: &Value) -> String {
    let mut text = random.pick(&["", "", "---\n"]).to_owned() + &render(random, document);
    if random.one_in(4) && !text.contains(": |") {
        text.pop();
    }
    if random.one_in(5) {
        text = text.replace('\n', "\r\n");
    }
    text
}

struct Writer<'a> {
    random: &'a mut Random,
    /// The indentation of a mapping below its key.
    step: usize,
    /// The indentation of a list below its key.
    list_indent: usize,
    text: String,
}

impl Writer<'_> {
    /// If `is_list_item` is true, the first key continues the line of the dash.
    fn write_mapping(&mut self, mapping: &Map<String, Value>, indent: usize, is_list_item: bool) {
        let margin = " ".repeat(indent);
        let mut fields: Vec<_> = mapping.iter().collect();
        self.random.shuffle(&mut fields);

        for (index, (key, value)) in fields.into_iter().enumerate() {
            if index > 0 || !is_list_item {
                if self.random.one_in(10) {
                    writeln!(self.text, "{margin}# {key}: see the wiki").unwrap();
                }
                self.text.push_str(&margin);
            }
            write!(self.text, "{key}:").unwrap();
            self.write_value(value, indent);
        }
    }

    fn write_value(&mut self, value: &Value, indent: usize) {
        let comment = self.random.pick(&["", "", "", "", " # a: b"]);
        let is_flow = value.to_string().len() < 160 && self.random.one_in(5);

        match value {
            Value::Object(fields) if !fields.is_empty() && !is_flow => {
                writeln!(self.text, "{comment}").unwrap();
                self.write_mapping(fields, indent + self.step, false);
            }
            Value::Array(items) if items.first().is_some_and(Value::is_object) && !is_flow => {
                writeln!(self.text, "{comment}").unwrap();
                let indent = indent + self.list_indent;
                for item in items {
                    write!(self.text, "{}- ", " ".repeat(indent)).unwrap();
                    self.write_mapping(item.as_object().unwrap(), indent + 2, true);
                }
            }
            Value::String(text) if text.contains('\n') => {
                self.text.push_str(" |\n");
                for line in text.lines() {
                    writeln!(self.text, "{}{line}", " ".repeat(indent + self.step)).unwrap();
                }
            }
            _ => {
                let text = self.render_inline(value);
                writeln!(self.text, " {text}{comment}").unwrap();
            }
        }
    }

    fn render_inline(&mut self, value: &Value) -> String {
        match value {
            Value::Object(fields) => {
                let fields: Vec<String> = (fields.iter())
                    .map(|(key, value)| format!("{key}: {}", self.render_inline(value)))
                    .collect();
                format!("{{{}}}", fields.join(", "))
            }
            Value::Array(items) => {
                let items: Vec<String> =
                    items.iter().map(|item| self.render_inline(item)).collect();
                format!("[{}]", items.join(", "))
            }
            Value::String(text) if !text.contains(['\n', '\'']) => match self.random.below(4) {
                0 => format!("'{text}'"),
                1 | 2 if is_plain(text) => text.clone(),
                _ => value.to_string(),
            },
            _ => value.to_string(),
        }
    }
}

/// Returns whether every YAML reader takes `text` as a string without quotes.
fn is_plain(text: &str) -> bool {
    text.starts_with(|first: char| first.is_ascii_alphabetic())
        && (text.chars()).all(|other| other.is_ascii_alphanumeric() || "-./".contains(other))
        && !["on", "off", "yes", "no", "true", "false", "null"].contains(&text)
}
