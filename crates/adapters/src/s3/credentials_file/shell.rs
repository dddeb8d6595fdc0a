//! Reads one line of an env file or a shell script.
//!
//! Nothing is evaluated. Text that a shell would expand is replaced with [`NOT_LITERAL`].

use std::sync::LazyLock;

use regex::{Captures, Regex};

use super::profile::{NOT_LITERAL, Profile, UNCLEAR};

/// Shell commands whose arguments are variable assignments.
const ASSIGNMENT_COMMANDS: [&str; 7] = [
    "@set", "declare", "env", "export", "readonly", "set", "typeset",
];

/// Returns whether `line` starts with a command that sets variables.
pub(super) fn is_assignment_command(line: &str) -> bool {
    let command = line.split_whitespace().next().unwrap_or_default();
    ASSIGNMENT_COMMANDS.contains(&command.to_ascii_lowercase().as_str())
}

/// Adds the variables that the commands in a line set.
pub(super) fn add_line(line: &str, number: usize, profile: &mut Profile) {
    for command in separate_commands(line).lines() {
        // `shlex` fails if a quote is not closed. Still record the assignments, with each quote
        // marked as `UNCLEAR`, so that an earlier value of the same variable is not used instead.
        let words = shlex::split(command).unwrap_or_else(|| {
            let marked = command.replace(['"', '\''], UNCLEAR);
            marked.split_whitespace().map(str::to_owned).collect()
        });
        let words: Vec<&str> = words.iter().map(String::as_str).collect();

        for (name, value) in find_assignments(&words) {
            profile.add(name, value, Some(number));
        }
    }
}

/// Puts each command on a line of its own, and marks expansions. `shlex` knows neither.
fn separate_commands(line: &str) -> String {
    static SYNTAX: LazyLock<Regex> = LazyLock::new(|| {
        let patterns = [
            r"(?<literal>'[^']*')",
            r#"(?<quoted>"[^"]*")"#,
            r"(?<end>(?:^|[;&]*\s)#.*|&&|[;&](?:\s|$))",
            // In `a;b` the user may have meant one value, so it is as unknown as an expansion.
            r"[$`\\;&]",
        ];
        Regex::new(&patterns.join("|")).expect("the pattern is valid")
    });

    let replace = |found: &Captures| {
        if found.name("literal").is_some() {
            found[0].to_owned()
        } else if found.name("quoted").is_some() {
            found[0].replace(['$', '`', '\\'], NOT_LITERAL)
        } else if found.name("end").is_some() {
            "\n".to_owned()
        } else {
            NOT_LITERAL.to_owned()
        }
    };
    SYNTAX.replace_all(line, replace).into_owned()
}

/// Returns the names and values that a command sets.
fn find_assignments<'a>(words: &[&'a str]) -> Vec<(&'a str, &'a str)> {
    match *words {
        [command, name, "=", value] if is_assignment_command(command) => vec![(name, value)],
        [command, name, "=", ..] if is_assignment_command(command) => vec![(name, UNCLEAR)],
        // `set -gx NAME VALUE` in fish, and `setenv NAME VALUE` in csh.
        ["set", _, name, value] | ["setenv", name, value] if !name.contains('=') => {
            vec![(name, value)]
        }
        [command, name, value]
        | [command, "/M" | "/m", name, value]
        | [command, name, value, "/M" | "/m"]
            if command.eq_ignore_ascii_case("setx") =>
        {
            vec![(name, value)]
        }
        [first, ..] if first.contains('=') || is_assignment_command(first) => {
            split_assignments(words)
        }
        _ => Vec::new(),
    }
}

/// Splits the `NAME=value` words of a command. `NAME=a b` is ambiguous without quotes.
fn split_assignments<'a>(words: &[&'a str]) -> Vec<(&'a str, &'a str)> {
    let mut assignments = Vec::new();
    for word in words {
        if let Some(assignment) = word.split_once('=') {
            assignments.push(assignment);
        } else if let Some((_, value)) = assignments.last_mut()
            && !value.contains(NOT_LITERAL)
        {
            *value = UNCLEAR;
        }
    }
    assignments
}
