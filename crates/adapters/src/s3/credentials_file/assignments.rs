//! Reads the accounts of a credentials file that is an INI file, an env file or a shell script.
//! Users mix these, so the syntax is chosen for each line.

use std::sync::LazyLock;

use regex::Regex;

use super::profile::{NOT_LITERAL, Profile, UNCLEAR};
use super::{ini, shell};

const POWERSHELL_PREFIX: &str = "$env:";

/// Returns one profile per INI section. Assignments before the first section form the profile
/// `default`.
pub(super) fn parse_assignments(text: &str) -> Vec<Profile> {
    let mut profiles = vec![Profile::new("default")];
    for (number, line) in logical_lines(text) {
        let is_in_section = profiles.len() > 1;
        // Even a malformed header ends a section, so that the keys of two accounts never mix.
        if is_header(&line, is_in_section) {
            profiles.push(match ini::parse_header(&line) {
                Some(name) => Profile::new(&name),
                None => Profile::unnamed(number),
            });
            continue;
        }

        let profile = profiles.last_mut().expect("the list starts with one entry");
        if shell::is_assignment_command(&line) || !(is_in_section || has_spaced_equals(&line)) {
            shell::add_line(&line, number, profile);
        } else {
            add_setting(&line, number, is_in_section, profile);
        }
    }

    profiles
}

fn is_header(line: &str, is_in_section: bool) -> bool {
    static HEADER: LazyLock<Regex> =
        LazyLock::new(|| Regex::new(r"^\[[^\]]*\]?\s*([#;].*)?$").expect("the pattern is valid"));

    if is_in_section {
        line.starts_with('[') || (line.ends_with(']') && !line.contains(['=', ':']))
    } else {
        // A command can start with a bracket too, as in `[ -f FILE ] && …`.
        HEADER.is_match(line)
    }
}

/// Returns whether the first `=` has whitespace next to it. A shell does not allow that, so such a
/// line is not a shell assignment.
fn has_spaced_equals(line: &str) -> bool {
    line.split_once('=').is_some_and(|(name, value)| {
        name.ends_with(char::is_whitespace) || value.starts_with(char::is_whitespace)
    })
}

/// Adds a setting of an INI file, or an assignment of PowerShell.
fn add_setting(line: &str, number: usize, is_in_section: bool, profile: &mut Profile) {
    let powershell_assignment = line
        .split_at_checked(POWERSHELL_PREFIX.len())
        .filter(|(prefix, _)| prefix.eq_ignore_ascii_case(POWERSHELL_PREFIX))
        .map(|(_, assignment)| assignment);
    let Some((name, written)) = ini::parse_setting(powershell_assignment.unwrap_or(line)) else {
        return;
    };

    let is_quoted = written.starts_with(['"', '\'']);
    let is_expanded = powershell_assignment.is_some() && !written.starts_with('\'');
    let value = match ini::unquote(&written) {
        value if is_expanded && value.contains(['$', '`']) => NOT_LITERAL,
        value if value.contains(' ') && !is_quoted && !is_in_section => UNCLEAR,
        value => value,
    };
    profile.add(&name, value, Some(number));
}

/// Returns the lines that are not comments, with their numbers. Continued lines are joined.
fn logical_lines(text: &str) -> Vec<(usize, String)> {
    let mut lines: Vec<(usize, String)> = Vec::new();
    let mut follows_comment = false;
    for (number, line) in (1..).zip(text.lines()) {
        // Concatenated files have byte order marks in the middle.
        let trimmed = line.trim_start_matches('\u{feff}').trim();
        let is_comment = trimmed.starts_with(['#', ';']) || trimmed.starts_with("//");

        match lines.last_mut() {
            _ if is_comment => {}
            Some((_, previous)) if !follows_comment && is_continued(previous, trimmed) => {
                previous.pop();
                previous.push_str(line.trim_end());
            }
            _ => lines.push((number, trimmed.to_owned())),
        }
        follows_comment = is_comment;
    }
    lines
}

/// Returns whether a backslash at the end of `line` continues it on `next`. After whitespace or
/// `=`, it always does. Directly after a value, it may be part of that value, as in a Windows
/// folder. It then continues the line only if `next` is a bare word, and not a setting or a header.
fn is_continued(line: &str, next: &str) -> bool {
    let Some(start) = line.strip_suffix('\\') else {
        return false;
    };
    let is_fragment = !next.is_empty() && !next.contains(['=', ':', '[', ' ']);
    is_fragment || start.ends_with([' ', '\t', '='])
}
