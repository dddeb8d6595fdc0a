//! Reads the accounts of a credentials file that is a shell script, an env file or an INI file.
//!
//! Nothing is evaluated. Text that a shell would expand is replaced with [`NOT_LITERAL`].

use super::profile::{NOT_LITERAL, Profile};

/// Shell commands whose arguments are variable assignments.
const ASSIGNMENT_COMMANDS: [&str; 5] = ["declare", "env", "export", "set", "typeset"];

/// Returns one profile per INI section. Assignments before the first section form the profile
/// `default`.
pub(super) fn parse_shell_or_ini(text: &str) -> Vec<Profile> {
    let mut profiles = vec![Profile::new("default")];
    for line in text
        .lines()
        .map(str::trim)
        .filter(|line| !line.starts_with(['#', ';']))
    {
        if let Some(name) = line
            .strip_prefix('[')
            .and_then(|rest| rest.strip_suffix(']'))
        {
            profiles.push(Profile::new(
                name.strip_prefix("profile ").unwrap_or(name).trim(),
            ));
            continue;
        }

        let is_in_section = profiles.len() > 1;
        let profile = profiles.last_mut().expect("the list starts with one entry");

        // A shell allows no spaces around `=`. So a line is INI if it has them, or is in a section.
        if let Some((name, value)) = line.split_once('=')
            && (is_in_section || name.ends_with(' ') || value.starts_with(' '))
        {
            profile.add(name, ini_value(value.trim()));
            continue;
        }

        for words in split_shell_commands(line) {
            add_command(&words, profile);
        }
    }

    profiles
}

/// Adds the variables that a shell command sets, if any.
fn add_command(words: &[String], profile: &mut Profile) {
    match &words.iter().map(String::as_str).collect::<Vec<_>>()[..] {
        // `set -gx NAME VALUE` in fish, and `setenv NAME VALUE` in csh.
        ["set", _, name, value] | ["setenv", name, value] if !name.contains('=') => {
            profile.add(name, *value);
        }
        [first, ..]
            if first.contains('=')
                || ASSIGNMENT_COMMANDS.contains(&first.to_ascii_lowercase().as_str()) =>
        {
            add_assignments(words, profile);
        }
        _ => {}
    }
}

/// Adds the `NAME=value` words of a command. `NAME=a b` is ambiguous without quotes, so it is
/// marked as not literal.
fn add_assignments(words: &[String], profile: &mut Profile) {
    let mut last_name = None;
    for word in words {
        if let Some((name, value)) = word.split_once('=') {
            profile.add(name, value);
            last_name = Some(name);
        } else if let Some(name) = last_name {
            profile.add(name, NOT_LITERAL);
        }
    }
}

/// Removes the quotes or the trailing comment from an INI value.
fn ini_value(value: &str) -> &str {
    let quoted = ['"', '\'']
        .iter()
        .find_map(|quote| value.strip_prefix(*quote)?.strip_suffix(*quote));
    if let Some(quoted) = quoted {
        return quoted;
    }
    if value.starts_with(['#', ';']) {
        return "";
    }

    let comment_start = [" #", " ;"]
        .iter()
        .filter_map(|mark| value.find(mark))
        .min();
    value[..comment_start.unwrap_or(value.len())].trim_end()
}

/// Splits a shell line into commands and their words. Expansions and escapes become
/// [`NOT_LITERAL`].
fn split_shell_commands(line: &str) -> Vec<Vec<String>> {
    let mut commands = vec![Vec::new()];
    // The current word, or `None` between words.
    let mut word = None::<String>;
    let mut open_quote = None;
    let mut rest = line.chars().peekable();
    while let Some(c) = rest.next() {
        let command = commands.last_mut().expect("the list starts with one entry");
        match (open_quote, c) {
            (Some(open), _) if c == open => open_quote = None,
            (None, '\'' | '"') => {
                open_quote = Some(c);
                // Even empty quotes make a word.
                word.get_or_insert_default();
            }
            (None, '#') if word.is_none() => break,
            (None, ' ' | '\t') => command.extend(word.take()),
            // A clear end of a command, as in `a; b` or `a && b`.
            (None, ';' | '&')
                if rest
                    .peek()
                    .is_none_or(|next| [' ', '\t', '&'].contains(next)) =>
            {
                command.extend(word.take());
                commands.push(Vec::new());
            }
            // In `a;b` the user may have meant one value, so it is as unknown as an expansion.
            (None, ';' | '&') | (None | Some('"'), '$' | '`' | '\\') => {
                word.get_or_insert_default().push(NOT_LITERAL);
            }
            _ => word.get_or_insert_default().push(c),
        }
    }

    commands
        .last_mut()
        .expect("the list starts with one entry")
        .extend(word);
    commands
}
