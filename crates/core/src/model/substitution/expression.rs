//! Parses the expressions of Flux's `envsubst`, such as `${name:-default}`.
//!
//! The syntax resembles that of bash, but is stricter: only a default may mix text and variables, and
//! `${name-default}` is an error.

use super::operator::Operator;

/// Limits the recursion on text from Git.
const MAX_DEPTH: usize = 32;

/// The spellings of the operators. A spelling comes before those that it starts with.
const OPERATORS: [(&str, Operator); 20] = [
    // Unlike in a shell, all of these introduce a default.
    (":-", Operator::Default),
    (":=", Operator::Default),
    (":+", Operator::Default),
    (":?", Operator::Default),
    ("=", Operator::Default),
    (":", Operator::Substring),
    ("##", Operator::RemoveLongestPrefix),
    ("#", Operator::RemoveShortestPrefix),
    ("%%", Operator::RemoveLongestSuffix),
    ("%", Operator::RemoveShortestSuffix),
    ("//", Operator::ReplaceAll),
    ("/#", Operator::ReplacePrefix),
    ("/%", Operator::ReplaceSuffix),
    ("/", Operator::ReplaceFirst),
    (",^", Operator::Value),
    ("^,", Operator::Value),
    (",,", Operator::Lowercase),
    (",", Operator::LowercaseFirst),
    ("^^", Operator::Uppercase),
    ("^", Operator::UppercaseFirst),
];

/// A piece of a text or of an operand.
#[derive(Debug)]
pub(super) enum Part<'a> {
    Text(String),
    Expression(Expression<'a>),
}

#[derive(Debug)]
pub(super) struct Expression<'a> {
    pub(super) name: &'a str,
    pub(super) operator: Operator,
    pub(super) operands: Vec<Part<'a>>,
}

/// Splits a text into expressions and the text between them. Returns `None` if one is malformed.
pub(super) fn parse(text: &str) -> Option<Vec<Part<'_>>> {
    let mut parser = Parser {
        rest: text,
        depth: 0,
    };
    let mut parts = Vec::new();
    while !parser.rest.is_empty() {
        parts.push(parser.read_part(&[], &["$$"])?);
    }
    Some(parts)
}

/// Returns the length of the expression at the start of `text`, or `None` if there is no valid one.
pub(super) fn expression_length(text: &str) -> Option<usize> {
    let rest = text.strip_prefix("${")?;
    let mut parser = Parser { rest, depth: 0 };
    parser.read_expression()?;
    Some(text.len() - parser.rest.len())
}

struct Parser<'a> {
    rest: &'a str,
    /// The number of expressions that have begun but not ended.
    depth: usize,
}

impl<'a> Parser<'a> {
    /// Skips `prefix`, and returns whether it was there.
    fn skip(&mut self, prefix: &str) -> bool {
        let rest = self.rest.strip_prefix(prefix);
        self.rest = rest.unwrap_or(self.rest);
        rest.is_some()
    }

    /// Skips one or more `delimiter`s, and returns whether there were any.
    fn skip_repeated(&mut self, delimiter: char) -> bool {
        let has_delimiter = self.rest.starts_with(delimiter);
        self.rest = self.rest.trim_start_matches(delimiter);
        has_delimiter
    }

    /// Reads one expression, or the text up to the next expression or delimiter. Each of the `escapes`
    /// stands for its second character. Returns `None` if there is nothing to read.
    fn read_part(&mut self, delimiters: &[char], escapes: &[&str]) -> Option<Part<'a>> {
        if self.skip("${") {
            return self.read_expression().map(Part::Expression);
        }

        let mut text = String::new();
        while !self.rest.starts_with("${") && !self.rest.starts_with(delimiters) {
            if escapes.iter().any(|escape| self.rest.starts_with(escape)) {
                self.rest = &self.rest[1..];
            }
            let Some(character) = self.rest.chars().next() else {
                break;
            };
            text.push(character);
            self.rest = &self.rest[character.len_utf8()..];
        }
        (!text.is_empty()).then_some(Part::Text(text))
    }

    /// Reads what follows `${`.
    fn read_expression(&mut self) -> Option<Expression<'a>> {
        if self.depth == MAX_DEPTH {
            return None;
        }
        self.depth += 1;

        let is_length = self.skip("#");
        let name = self.read_name()?;
        let operator = if is_length {
            Operator::Length
        } else {
            self.read_operator()
        };
        let operands = self.read_operands(operator)?;

        self.depth -= 1;
        self.skip("}").then_some(Expression {
            name,
            operator,
            operands,
        })
    }

    fn read_name(&mut self) -> Option<&'a str> {
        let end = self.rest.find(|c: char| !c.is_alphanumeric() && c != '_')?;
        let (name, rest) = self.rest.split_at(end);
        self.rest = rest;
        (!name.is_empty()).then_some(name)
    }

    fn read_operator(&mut self) -> Operator {
        let found = OPERATORS
            .into_iter()
            .find(|(spelling, _)| self.skip(spelling));
        found.map_or(Operator::Value, |(_, operator)| operator)
    }

    fn read_operands(&mut self, operator: Operator) -> Option<Vec<Part<'a>>> {
        const REPLACEMENT_ESCAPES: &[&str] = &["$$", r"\/", r"\\"];

        let mut operands = Vec::new();
        match operator {
            Operator::Default => {
                while !self.rest.starts_with('}') {
                    operands.push(self.read_part(&['}'], &[])?);
                }
            }
            Operator::Substring => {
                operands.push(self.read_part(&[':', '}'], &[])?);
                if self.skip_repeated(':') {
                    operands.push(self.read_part(&['}'], &[])?);
                }
            }
            Operator::RemoveShortestPrefix
            | Operator::RemoveLongestPrefix
            | Operator::RemoveShortestSuffix
            | Operator::RemoveLongestSuffix => operands.push(self.read_part(&['}'], &[])?),
            Operator::ReplaceFirst
            | Operator::ReplaceAll
            | Operator::ReplacePrefix
            | Operator::ReplaceSuffix => {
                operands.push(self.read_part(&['/'], REPLACEMENT_ESCAPES)?);
                if !self.skip_repeated('/') {
                    return None;
                }
                if !self.rest.starts_with('}') {
                    operands.push(self.read_part(&['}'], REPLACEMENT_ESCAPES)?);
                }
            }
            Operator::Value
            | Operator::Length
            | Operator::Lowercase
            | Operator::LowercaseFirst
            | Operator::Uppercase
            | Operator::UppercaseFirst => {}
        }
        Some(operands)
    }
}
