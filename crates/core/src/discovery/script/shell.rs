//! Splits shell code into commands and here-documents, without running it.
//!
//! A variable is filled in only if the text assigns it once, with a literal. Every other expansion
//! leaves a `$` in its word.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use regex::{Captures, Regex};

fn compile(pattern: &str) -> Regex {
    Regex::new(pattern).expect("the pattern is constant")
}

static ASSIGNMENT: LazyLock<Regex> = LazyLock::new(|| {
    compile(
        r"(?-u:\b)(?:([A-Za-z_][A-Za-z0-9_]*) *([:?+]?)= *([^ \t\r\n;]*)|(?:for|read(?: -r)?) +([A-Za-z0-9_]+))",
    )
});
/// Matches an expansion of the shell, of Make or of a pipeline.
static EXPANSION: LazyLock<Regex> = LazyLock::new(|| {
    compile(r"\$?\{\{[^{}\n]*\}\}|\$\{[^{}\n]*\}|\$\([^()\n]*\)|\$[A-Za-z0-9_]+|`[^`\n]*`")
});
static HERE_DOCUMENT: LazyLock<Regex> =
    LazyLock::new(|| compile(r#"(?:^|[^<])<<-? *[\\"']?([A-Za-z_][A-Za-z0-9_-]*)"#));
/// Matches quoted text, a comment, or an operator that ends a command.
static SEPARATOR: LazyLock<Regex> =
    LazyLock::new(|| compile(r#""(?:[^"\\]|\\.)*"|'[^']*'|(?:^|[ \t])#.*|([;|&()]+)"#));

/// Limits the growth of a text whose variables are filled in.
const MAX_LITERAL_BYTES: usize = 256;

/// A line with its continuations.
pub(super) struct Line {
    /// The words of each command.
    pub(super) commands: Vec<Vec<String>>,
    pub(super) here_document: Option<String>,
}

/// Returns whether a word is a name, a version or a path that needs no expansion.
pub(in crate::discovery) fn is_literal(word: &str) -> bool {
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-_./:@+".contains(&byte);
    (1..=MAX_LITERAL_BYTES).contains(&word.len()) && word.bytes().all(is_plain)
}

pub(super) fn split(text: &str) -> Vec<Line> {
    let text = expand(&text.replace("\r\n", "\n").replace("\\\n", " "));

    let mut result = Vec::new();
    let mut lines = text.lines();
    while let Some(line) = lines.next() {
        if line.trim_start().starts_with('#') {
            continue;
        }

        let here_document = HERE_DOCUMENT.captures(line).map(|opening| {
            let body = lines.by_ref().take_while(|line| line.trim() != &opening[1]);
            let body: Vec<&str> = body.map(|line| line.trim_start_matches('\t')).collect();
            body.join("\n")
        });
        result.push(Line {
            commands: split_commands(line),
            here_document,
        });
    }
    result
}

fn split_commands(line: &str) -> Vec<Vec<String>> {
    let separated = SEPARATOR.replace_all(line, |found: &Captures<'_>| match found.get(1) {
        Some(_) => "\n".to_owned(),
        None => found[0].to_owned(),
    });
    separated.lines().filter_map(shlex::split).collect()
}

/// Fills in the constants, and writes every other expansion as `${WORD}`.
fn expand(text: &str) -> String {
    let constants = find_constants(text);
    let expanded = EXPANSION.replace_all(text, |found: &Captures<'_>| {
        let name = found[0].trim_matches(['$', '{', '}', '(', ')']);
        if let Some(Some(value)) = constants.get(name) {
            return (*value).to_owned();
        }
        let word = name.replace(|character: char| !character.is_ascii_alphanumeric(), "_");
        format!("${{{word}}}")
    });
    expanded.into_owned()
}

/// Returns the assigned variables, with the values of those that are constant.
fn find_constants(text: &str) -> BTreeMap<&str, Option<&str>> {
    let code = text
        .lines()
        .filter(|line| !line.trim_start().starts_with('#'));

    let mut constants = BTreeMap::new();
    for assignment in code.flat_map(|line| ASSIGNMENT.captures_iter(line)) {
        let Some(name) = assignment.get(1).or(assignment.get(4)) else {
            continue;
        };
        let value = assignment
            .get(3)
            .map(|value| value.as_str().trim_matches(['"', '\'']))
            .filter(|value| is_literal(value) && matches!(&assignment[2], "" | ":"));
        constants
            .entry(name.as_str())
            .and_modify(|known| *known = None)
            .or_insert(value);
    }
    constants
}
