//! Nodes as text: byte for byte what go-yaml v2 and its copy of libyaml's emitter write.
//!
//! Last stage of a build. Keys come out in natural order, sequences are not indented under their key, long lines fold.

use super::error::{Result, unsupported};
use super::json::{self, Writing, key_text};
use super::key_order;
use super::node::{Map, Node};
use super::number;
use super::resolve::Dialect;
use super::scalar_form::{Form, choose, is_printable, plain_wish};

/// Lines are folded at spaces past this column.
const BEST_WIDTH: usize = 80;

/// The text written so far and where the emitter stands in it.
struct Emitter {
    out: String,
    /// Characters since the last line break.
    column: usize,
    /// The current indentation; -1 before the first collection.
    indent: i32,
    /// Whether the last thing written was blank.
    whitespace: bool,
    /// Whether only indentation stands in this line.
    indention: bool,
}

pub(super) fn document(node: &Node) -> Result<String> {
    let mut emitter = Emitter { out: String::new(), column: 0, indent: -1, whitespace: true, indention: true };
    emitter.node(node, Writing::Block, false)?;
    emitter.indent = 0;
    emitter.write_indent();
    Ok(emitter.out)
}

impl Emitter {
    /// Writes a node; `in_mapping` says whether it is the value of a key.
    fn node(&mut self, node: &Node, writing: Writing, in_mapping: bool) -> Result<()> {
        match node {
            Node::Scalar(scalar) => match json::of_scalar(scalar, writing)? {
                serde_json::Value::String(text) => self.string(&text, false),
                // Read again, a negative zero is an integer.
                serde_json::Value::Number(value) if value.as_f64() == Some(0.0) => self.mark("0"),
                serde_json::Value::Number(value) => self.mark(&number::written(&value, number::shortest_float)),
                word => self.mark(&word.to_string()),
            },
            Node::List(list) if list.items.is_empty() => self.mark("[]"),
            Node::Map(map) if map.entries.is_empty() => self.mark("{}"),
            Node::List(list) => {
                let outer = self.increase_indent(in_mapping && !self.indention);
                for item in &list.items {
                    self.write_indent();
                    self.write_indicator("-", true, true);
                    self.node(item, writing.inside(list.is_flow), false)?;
                }
                self.indent = outer;
            }
            Node::Map(map) => self.map(map, writing.inside(map.is_flow))?,
        }
        Ok(())
    }

    fn map(&mut self, map: &Map, writing: Writing) -> Result<()> {
        let outer = self.increase_indent(false);
        let entries = map.entries.iter().map(|(key, value)| Ok((key_text(key, writing)?, value)));
        let mut sorted: Vec<_> = entries.collect::<Result<_>>()?;
        sorted.sort_by(|left, right| key_order::compare(&left.0, &right.0));
        for (key, value) in sorted {
            self.write_indent();
            if key.len() > 128 || key.contains('\r') {
                return Err(unsupported("a key of more than 128 bytes or several lines"));
            }
            self.string(&key, true);
            self.write_indicator(":", false, false);
            self.node(value, writing, true)?;
        }
        self.indent = outer;
        Ok(())
    }

    /// Writes a string, quoted if it would not read back as one.
    fn string(&mut self, text: &str, is_simple_key: bool) {
        let outer = self.increase_indent(false);
        let wish = if text.contains('\n') { Form::Literal } else { plain_wish(text, Dialect::V2) };
        match choose(text, wish, is_simple_key) {
            Form::Plain => self.line(text, "", !is_simple_key),
            Form::SingleQuoted => self.line(text, "'", !is_simple_key),
            Form::DoubleQuoted => self.line(text, "\"", !is_simple_key),
            Form::Literal => self.literal(text),
        }
        self.indent = outer;
    }

    /// Writes text in quotes of a kind, or in none; `may_fold` allows line breaks at spaces.
    fn line(&mut self, text: &str, quote: &str, may_fold: bool) {
        let is_double = quote == "\"";
        // The emitter asks for a byte-order mark at the start of the text, whatever character it is at.
        let escapes_all = text.starts_with('\u{FEFF}');
        self.write_indicator(quote, true, false);
        if quote.is_empty() && (self.column + text.len() < BEST_WIDTH || !text.contains(' ')) {
            return self.put(text);
        }
        let mut after_space = true;
        let mut letters = text.chars().peekable();
        while let Some(letter) = letters.next() {
            let next = letters.peek();
            let may_fold = may_fold && letter == ' ' && !after_space && next.is_some() && self.column > BEST_WIDTH;
            after_space = letter == ' ' && !escapes_all;
            if is_double && (escapes_all || !is_printable(letter) || matches!(letter, '\n' | '"' | '\\')) {
                self.put(&escaped(letter));
            } else if may_fold && (is_double || next != Some(&' ')) {
                self.write_indent();
                self.put(if next == Some(&' ') { "\\" } else { "" });
            } else {
                self.put(if letter == '\'' && quote == "'" { "'" } else { "" });
                self.put(letter.encode_utf8(&mut [0; 4]));
            }
        }
        self.write_indicator(quote, false, false);
    }

    fn literal(&mut self, text: &str) {
        self.write_indicator("|", true, false);
        if text.starts_with([' ', '\n']) {
            self.put("2");
        }
        if !text.ends_with('\n') {
            self.put("-");
        } else if text == "\n" || text.ends_with("\n\n") {
            self.put("+");
        }
        for line in text.split('\n') {
            self.put_break();
            (self.whitespace, self.indention) = (true, true);
            if !line.is_empty() {
                self.write_indent();
                self.put(line);
                self.indention = false;
            }
        }
    }

    /// Enters a deeper level; returns the indentation to go back to.
    fn increase_indent(&mut self, is_indentless: bool) -> i32 {
        let outer = self.indent;
        if outer < 0 {
            self.indent = 0;
        } else if !is_indentless {
            self.indent += 2;
        }
        outer
    }

    /// Moves to the current indentation, on a new line where needed.
    fn write_indent(&mut self) {
        let indent = usize::try_from(self.indent).unwrap_or(0);
        if !self.indention || self.column > indent || (self.column == indent && !self.whitespace) {
            self.put_break();
        }
        while self.column < indent {
            self.put(" ");
        }
        (self.whitespace, self.indention) = (true, true);
    }

    /// Writes a word that needs no analysis.
    fn mark(&mut self, text: &str) {
        self.write_indicator(text, true, false);
    }

    fn write_indicator(&mut self, mark: &str, needs_blank: bool, is_indention: bool) {
        if needs_blank && !self.whitespace {
            self.put(" ");
        }
        self.put(mark);
        self.whitespace = false;
        self.indention = self.indention && is_indention;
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

/// The characters that have a short escape, and its letters.
const ESCAPES: [&str; 2] = ["\0\u{7}\u{8}\t\n\u{B}\u{C}\r\u{1B}\"\\\u{85}\u{A0}\u{2028}\u{2029}", "0abtnvfre\"\\N_LP"];

/// Returns the escape of a character.
fn escaped(letter: char) -> String {
    let [letters, escapes] = ESCAPES.map(str::chars);
    match (letters.zip(escapes).find(|(known, _)| *known == letter), u32::from(letter)) {
        (Some((_, short)), _) => format!("\\{short}"),
        (None, code @ 0..=0xFF) => format!("\\x{code:02X}"),
        (None, code @ 0x100..=0xFFFF) => format!("\\u{code:04X}"),
        (None, code) => format!("\\U{code:08X}"),
    }
}
