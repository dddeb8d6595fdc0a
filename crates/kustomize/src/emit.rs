//! Writes the YAML output of a build. The bytes match go-yaml v2, whose emitter is a port of
//! libyaml's.
//!
//! Keys are sorted in natural order, sequences are not indented under their key, and long lines are
//! folded.

use super::error::{Result, unsupported};
use super::json::{self, RoundTrip, key_text};
use super::node::{Map, Node};
use super::resolve::Dialect;
use super::scalar_form::{ScalarForm, ScalarRole, choose_form, is_printable, preferred_form};
use super::{key_order, number};

/// Lines are folded at spaces past this column.
const FOLD_COLUMN: usize = 80;

/// go-yaml writes a longer key in the explicit form `? key`, which this emitter does not support.
const MAX_KEY_BYTES: usize = 128;

/// The position of a node in its document.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Position {
    Root,
    ListItem,
    MapValue,
}

/// The output so far and the state of its last line.
struct Emitter {
    out: String,
    /// Characters since the last line break.
    column: usize,
    /// The current indentation, or `None` before the first collection.
    indent: Option<usize>,
    /// Whether the output ends with white space.
    after_whitespace: bool,
    /// Whether the current line has only indentation and list dashes so far.
    in_indentation: bool,
}

pub(super) fn emit_document(node: &Node) -> Result<String> {
    let mut emitter = Emitter {
        out: String::new(),
        column: 0,
        indent: None,
        after_whitespace: true,
        in_indentation: true,
    };
    emitter.write_node(node, RoundTrip::Block, Position::Root)?;
    // End the last line.
    emitter.indent = Some(0);
    emitter.write_indent();

    Ok(emitter.out)
}

impl Emitter {
    /// Writes a node.
    ///
    /// kustomize converts each object to YAML and then to JSON before it prints it, which can
    /// change scalars. `round_trip` is the style of that intermediate YAML.
    fn write_node(&mut self, node: &Node, round_trip: RoundTrip, position: Position) -> Result<()> {
        match node {
            Node::Scalar(scalar) => match json::from_scalar(scalar, round_trip)? {
                serde_json::Value::String(text) => self.write_string(&text, ScalarRole::Value),
                // kustomize parses the number once more, which turns `-0` into the integer 0.
                serde_json::Value::Number(value) if value.as_f64() == Some(0.0) => {
                    self.write_token("0");
                }
                serde_json::Value::Number(value) => {
                    self.write_token(&number::format_number(&value, number::shortest_float));
                }
                other => self.write_token(&other.to_string()),
            },
            Node::List(list) if list.items.is_empty() => self.write_token("[]"),
            Node::Map(map) if map.entries.is_empty() => self.write_token("{}"),
            Node::List(list) => {
                let follows_key = position == Position::MapValue && !self.in_indentation;
                // A list is not indented under its key.
                let outer = if follows_key {
                    self.indent
                } else {
                    self.increase_indent()
                };
                for item in &list.items {
                    self.write_indent();
                    self.write_list_dash();
                    self.write_node(item, round_trip.inside(list.is_flow), Position::ListItem)?;
                }
                self.indent = outer;
            }
            Node::Map(map) => self.write_map(map, round_trip.inside(map.is_flow))?,
        }

        Ok(())
    }

    fn write_map(&mut self, map: &Map, round_trip: RoundTrip) -> Result<()> {
        let outer = self.increase_indent();
        let entries = map
            .entries
            .iter()
            .map(|(key, value)| Ok((key_text(key, round_trip)?, value)));
        let mut sorted: Vec<_> = entries.collect::<Result<_>>()?;
        sorted.sort_by(|(left_key, _), (right_key, _)| key_order::compare(left_key, right_key));

        for (key, value) in sorted {
            self.write_indent();
            if key.len() > MAX_KEY_BYTES || key.contains('\r') {
                return Err(unsupported("a key of more than 128 bytes or several lines"));
            }
            self.write_string(&key, ScalarRole::Key);
            self.write_attached(":");
            self.write_node(value, round_trip, Position::MapValue)?;
        }

        self.indent = outer;
        Ok(())
    }

    /// Writes a string, quoted if it would not read back as one.
    fn write_string(&mut self, text: &str, role: ScalarRole) {
        let outer = self.increase_indent();
        let preferred = if text.contains('\n') {
            ScalarForm::Literal
        } else {
            preferred_form(text, Dialect::V2)
        };

        match choose_form(text, preferred, role) {
            ScalarForm::Plain => self.write_inline(text, "", role),
            ScalarForm::SingleQuoted => self.write_inline(text, "'", role),
            ScalarForm::DoubleQuoted => self.write_inline(text, "\"", role),
            ScalarForm::Literal => self.write_literal(text),
        }

        self.indent = outer;
    }

    /// Writes a string between `quote`s, which is empty for plain style. A long value is folded
    /// at spaces, but a key never is.
    fn write_inline(&mut self, text: &str, quote: &str, role: ScalarRole) {
        self.write_token(quote);
        let has_nothing_to_fold = self.column + text.len() < FOLD_COLUMN || !text.contains(' ');
        if quote.is_empty() && has_nothing_to_fold {
            return self.put(text);
        }

        let is_double_quoted = quote == "\"";
        // go-yaml means to escape byte order marks, but tests the start of the string instead of
        // the current character. So a leading mark makes it escape every character.
        let escapes_all = text.starts_with('\u{FEFF}');

        let mut after_space = true;
        let mut chars = text.chars().peekable();
        while let Some(character) = chars.next() {
            let is_last = chars.peek().is_none();
            let before_space = chars.peek() == Some(&' ');
            let needs_escape =
                escapes_all || !is_printable(character) || matches!(character, '\n' | '"' | '\\');
            let starts_inner_gap = character == ' ' && !after_space && !is_last;
            let wants_fold =
                role == ScalarRole::Value && starts_inner_gap && self.column > FOLD_COLUMN;

            if is_double_quoted && needs_escape {
                self.put(&escape_char(character));
            } else if wants_fold && !before_space {
                // The line break replaces the space.
                self.write_indent();
            } else if wants_fold && is_double_quoted {
                // Another space follows. A backslash keeps it from counting as indentation.
                self.write_indent();
                self.put("\\");
            } else if character == '\'' && quote == "'" {
                self.put("''");
            } else {
                self.put(character.encode_utf8(&mut [0; 4]));
            }
            after_space = character == ' ' && !escapes_all;
        }

        self.write_attached(quote);
    }

    fn write_literal(&mut self, text: &str) {
        self.write_token("|");
        // State the indentation if a parser could not infer it from the first line.
        if text.starts_with([' ', '\n']) {
            self.put("2");
        }

        // `-` means no final line break, and `+` keeps trailing empty lines.
        if !text.ends_with('\n') {
            self.put("-");
        } else if text == "\n" || text.ends_with("\n\n") {
            self.put("+");
        }

        for line in text.split('\n') {
            self.put_break();
            self.after_whitespace = true;
            self.in_indentation = true;
            if !line.is_empty() {
                self.write_indent();
                self.put(line);
                self.in_indentation = false;
            }
        }
    }

    /// Enters a deeper level; returns the indentation to go back to.
    fn increase_indent(&mut self) -> Option<usize> {
        let outer = self.indent;
        self.indent = Some(outer.map_or(0, |indent| indent + 2));
        outer
    }

    /// Moves to the current indentation, on a new line where needed.
    fn write_indent(&mut self) {
        let indent = self.indent.unwrap_or(0);
        if !self.in_indentation
            || self.column > indent
            || (self.column == indent && !self.after_whitespace)
        {
            self.put_break();
        }

        while self.column < indent {
            self.put(" ");
        }

        self.after_whitespace = true;
        self.in_indentation = true;
    }

    /// Writes a token, such as a number or an opening quote, after a space if one is needed.
    fn write_token(&mut self, text: &str) {
        if !self.after_whitespace {
            self.put(" ");
        }
        self.write_attached(text);
    }

    /// Writes text directly after the previous output, such as the colon after a key.
    fn write_attached(&mut self, text: &str) {
        self.put(text);
        self.after_whitespace = false;
        self.in_indentation = false;
    }

    /// Writes the dash of a list item. It counts as indentation, so the item starts on the same
    /// line.
    fn write_list_dash(&mut self) {
        self.put("-");
        self.after_whitespace = false;
    }

    fn put(&mut self, text: &str) {
        self.out.push_str(text);
        self.column += text.chars().count();
    }

    fn put_break(&mut self) {
        self.out.push('\n');
        self.column = 0;
    }
}

/// Returns the escape sequence for a character in double quotes.
fn escape_char(character: char) -> String {
    let short_escape = match character {
        '\0' => '0',
        '\u{7}' => 'a',
        '\u{8}' => 'b',
        '\t' => 't',
        '\n' => 'n',
        '\u{B}' => 'v',
        '\u{C}' => 'f',
        '\r' => 'r',
        '\u{1B}' => 'e',
        '"' | '\\' => character,
        '\u{85}' => 'N',
        '\u{A0}' => '_',
        '\u{2028}' => 'L',
        '\u{2029}' => 'P',
        _ => {
            return match u32::from(character) {
                code @ 0..=0xFF => format!("\\x{code:02X}"),
                code @ 0x100..=0xFFFF => format!("\\u{code:04X}"),
                code => format!("\\U{code:08X}"),
            };
        }
    };
    format!("\\{short_escape}")
}
