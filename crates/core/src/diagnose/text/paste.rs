//! Undoes copy-and-paste damage to a log: typographic spaces and quotes, email quoting, line
//! numbers, colours, code fences, shell prompts and line wrapping.
//!
//! A rejoined line is followed by one empty line for each removed break, so that line numbers stay
//! the same.

use std::sync::LazyLock;

use regex::Regex;

use super::frame::remove_frame;
use super::line_text::regex;
use super::log_metadata::pod_prefix;
use crate::diagnose::kubectl::{find_namespace_option, is_header};
use crate::diagnose::scan::triggers::has_phrase_across;
use crate::redact::line::ANSI_ESCAPES;

const CODE_FENCE: &str = "```";

/// The widths at which terminals and editors wrap.
const WRAP_WIDTHS: std::ops::RangeInclusive<usize> = 40..=250;

/// The number of bytes examined on each side of a line break.
const BREAK_CONTEXT_BYTES: usize = 80;

/// `  12  `, `12:`, `12|` before a line.
static LINE_NUMBER: LazyLock<Regex> = LazyLock::new(|| regex(r"^ *(\d{1,7})(?:[:|]\s?|\t|\s\s?)"));
/// A shell's prompt: `$ `, `me@host:~$ `, `[me@host ~]# `, `bash-5.1$ `.
static PROMPT: LazyLock<Regex> =
    LazyLock::new(|| regex(r"^(?:\[?[\w.-]+@[\w.-]+[^$#%❯➜]{0,80}|bash-[\d.]+|~? ?)[$#%❯➜] +"));
/// Matches common commands after a prompt.
static COMMAND: LazyLock<Regex> = LazyLock::new(|| {
    regex(
        r"^(?:sudo |watch )?(?:kubectl|k|oc|k9s|stern|docker|crictl|journalctl|cat|less|more|tail|head|z?grep|vim?|ls|cd|echo|leeward)\b",
    )
});
/// Matches a command as far as it shows that its output is from a Job of a restore.
static RESTORE_COMMAND: LazyLock<Regex> =
    LazyLock::new(|| regex(r"^(?:kubectl|k|oc) [^|]*?(?:restore|prepare|pitr)-job-"));
/// Matches the typical start of a log line. A timestamp that is alone or followed by `is` continues
/// a message instead.
static LOG_LINE_START: LazyLock<Regex> = LazyLock::new(|| {
    regex(concat!(
        r#"^(?:\[?\d{4}[-/]\d\d[-/]\d\d[T ][\d:.,]+(?:Z|[+-]\d\d:?\d\d)?\]?\s+(?:[^\si]|i[^s]|is[^ ])|\d{6} +\d{1,2}:\d\d:\d\d|"#,
        r#"[EIW]\d{4} \d\d:|time="|\++ \S|\[pod/|\[SST script\]|<\?xml|-----|(?:xbcloud|mc|aws|socat|InnoDB|panic|API|Time|DeploymentID|RequestID|"#,
        r"RemoteHost|Host|UserAgent|fatal error|upload failed|delete failed|ERROR CODE): |RESPONSE \d|An error occurred \(|",
        r"Could not connect to the endpoint URL|(?:Connect|Read) timeout on endpoint|Unable to (?:locate|connect to the server)|successfully |",
        r"Error from server|ERROR \d{4} \(|/\S+: line \d+: |goroutine \d)",
    ))
});

/// Matches a field of `kubectl describe`, and the row of a pod.
static KUBECTL_LINE: LazyLock<Regex> = LazyLock::new(|| {
    regex(
        r"^(?:[A-Z][A-Za-z ]{1,20}:  |(?:Spec|Status|Events):$|(?:[a-z0-9.-]+ +){1,2}\d+/\d+ +[A-Z])",
    )
});

/// Restores the original lines of a pasted log.
pub(super) fn restore_pasted(text: &str) -> String {
    let plain: String = text.chars().filter_map(normalize_char).collect();
    let plain = remove_frame(&ANSI_ESCAPES.replace_all(&plain, ""));
    let mut lines: Vec<&str> = plain
        .split('\n')
        .map(|line| line.strip_suffix('\r').unwrap_or(line))
        .map(|line| {
            line.trim_start_matches(CODE_FENCE)
                .trim_end_matches(CODE_FENCE)
        })
        .collect();
    unquote(&mut lines);
    strip_numbers(&mut lines);
    strip_commands(&mut lines);

    rejoin_wrapped(&lines)
}

/// Removes shell prompts, and commands because their arguments could match a signature. Keeps what
/// the output does not repeat: the namespace of a table, and that a log is from a restore.
fn strip_commands(lines: &mut [&str]) {
    for index in 0..lines.len() {
        let Some(prompt) = PROMPT.find(lines[index]) else {
            continue;
        };
        let rest = &lines[index][prompt.end()..];
        let precedes_table = lines.get(index + 1).is_some_and(|next| is_header(next));

        lines[index] = if !COMMAND.is_match(rest) {
            rest
        } else if precedes_table && rest.contains(" get ") {
            find_namespace_option(rest).unwrap_or_default()
        } else {
            RESTORE_COMMAND
                .find(rest)
                .map_or("", |start| start.as_str())
        };
    }
}

/// Maps the typographic characters of chat, mail and office programs to ASCII, and drops invisible
/// ones.
fn normalize_char(c: char) -> Option<char> {
    match c {
        '\u{a0}' | '\u{2000}'..='\u{200a}' | '\u{202f}' | '\u{3000}' => Some(' '),
        '\u{201c}' | '\u{201d}' | '\u{201e}' => Some('"'),
        '\u{2018}' | '\u{2019}' => Some('\''),
        '\u{200b}'..='\u{200d}' | '\u{2060}' | '\u{ad}' | '\u{feff}' => None,
        c => Some(c),
    }
}

/// Removes email quote markers.
fn unquote(lines: &mut [&str]) {
    let is_quoted = lines
        .iter()
        .find(|line| !line.trim().is_empty())
        .is_some_and(|line| line.starts_with('>'));
    for line in lines {
        while let Some(rest) = line.strip_prefix('>').filter(|_| is_quoted) {
            *line = rest.strip_prefix(' ').unwrap_or(rest);
        }
    }
}

/// Removes line numbers added by an editor or `grep -n`, if at least half of the lines have one and
/// they are in order.
fn strip_numbers(lines: &mut [&str]) {
    // Returns a line's number and the length of that prefix.
    let parse_number = |line: &str| {
        let found = LINE_NUMBER.captures(line)?;
        Some((found[1].parse::<u32>().ok()?, found[0].len()))
    };
    let numbers: Vec<u32> = lines
        .iter()
        .filter_map(|line| parse_number(line))
        .map(|(number, _)| number)
        .collect();
    let non_empty_count = lines.iter().filter(|line| !line.trim().is_empty()).count();
    let is_monotonic = numbers.is_sorted_by(|a, b| a < b) || numbers.is_sorted_by(|a, b| a > b);
    let is_numbered = match numbers.len() {
        // A single line counts as numbered if the typical start of a log line follows the number.
        1 if non_empty_count == 1 => lines.iter().any(|line| {
            parse_number(line).is_some_and(|(_, length)| is_log_line_start(&line[length..]))
        }),
        count => count > 1 && count * 2 >= non_empty_count && is_monotonic,
    };

    if !is_numbered {
        return;
    }

    for line in lines {
        if let Some((_, length)) = parse_number(line) {
            *line = &line[length..];
        }
    }
}

/// Where a line was wrapped.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Wrap {
    /// At the last column.
    Edge,
    /// One column before, where a space was.
    Space,
    /// Before a word that did not fit.
    Word,
}

/// Rejoins wrapped lines, taking the longest line as the wrap width.
fn rejoin_wrapped(lines: &[&str]) -> String {
    let width = lines
        .iter()
        .map(|line| column_count(line))
        .max()
        .unwrap_or_default();
    if !WRAP_WIDTHS.contains(&width) {
        return lines.join("\n");
    }

    // The rows of a table are equally long, which looks like wrapping.
    let mut is_in_table = false;
    let mut wraps: Vec<Option<Wrap>> = Vec::new();
    for pair in lines.windows(2) {
        is_in_table = is_header(pair[0])
            || (is_in_table && !pair[0].trim().is_empty() && !is_log_line_start(pair[0]));
        let is_separate = is_in_table || is_header(pair[1]) || KUBECTL_LINE.is_match(pair[1]);
        wraps.push(detect_wrap(pair[0], pair[1], width).filter(|_| !is_separate));
    }
    let count = |wanted: Wrap| wraps.iter().filter(|wrap| **wrap == Some(wanted)).count();

    // A width that is not a round number, and that only one line reaches, suggests word wrapping.
    let has_irregular_width = count(Wrap::Edge) == 1 && width % 10 != 0;
    let is_word_wrapped = has_irregular_width || count(Wrap::Word) > count(Wrap::Edge);
    let mut text = String::new();
    let mut removed_breaks = 0;
    for (index, line) in lines.iter().enumerate() {
        text.push_str(line);
        let Some(next) = lines.get(index + 1) else {
            break;
        };

        let Some(wrap) = wraps[index] else {
            text.extend(std::iter::repeat_n('\n', removed_breaks + 1));
            removed_breaks = 0;
            continue;
        };

        removed_breaks += 1;
        let layout_suggests_split = match wrap {
            // Even word wrapping splits a word that is longer than a line.
            Wrap::Edge => {
                !is_word_wrapped
                    || column_count(line.rsplit(' ').next().unwrap_or_default())
                        + column_count(first_word(next))
                        > width
            }
            Wrap::Space | Wrap::Word => false,
        };

        // Restore the space that wrapping removed, unless the break split a word. Known phrases
        // decide that, or else the layout does.
        if !line.ends_with(' ')
            && !next.starts_with(' ')
            && !is_split_word(&text, next).unwrap_or(layout_suggests_split)
        {
            text.push(' ');
        }
    }

    text.extend(std::iter::repeat_n('\n', removed_breaks));
    text
}

/// Returns whether a break split a word, judging by known phrases. Returns `None` if they do not
/// settle it.
fn is_split_word(line: &str, next: &str) -> Option<bool> {
    let line = &line[line.floor_char_boundary(line.len().saturating_sub(BREAK_CONTEXT_BYTES))..];
    let next = &next[..next.ceil_char_boundary(BREAK_CONTEXT_BYTES.min(next.len()))];
    let matches_with_space = has_phrase_across(line, " ", next);
    let matches_without_space = has_phrase_across(line, "", next);
    // The phrases settle it only if exactly one way of joining completes one.
    (matches_with_space != matches_without_space).then_some(matches_without_space)
}

/// Returns how `line` wraps into `next`, or `None` if `next` is a separate line.
fn detect_wrap(line: &str, next: &str, width: usize) -> Option<Wrap> {
    let starts_new_json_object = line.ends_with('}') && next.starts_with('{');
    let is_separate = next.trim().is_empty()
        || next.starts_with('\t')
        || next.starts_with("  ")
        || starts_new_json_object;
    if line.trim().is_empty() || is_separate || is_log_line_start(next) {
        return None;
    }

    match column_count(line) {
        columns if columns == width => Some(Wrap::Edge),
        columns if columns + 1 == width => Some(Wrap::Space),
        columns if columns + 1 + column_count(first_word(next)) > width => Some(Wrap::Word),
        _ => None,
    }
}

/// Returns whether the text looks like the start of a log line.
fn is_log_line_start(line: &str) -> bool {
    LOG_LINE_START.is_match(line) || pod_prefix(line).is_some()
}

/// Returns how many columns a line takes.
fn column_count(line: &str) -> usize {
    line.chars().count()
}

/// Returns the first space-separated word of a line.
fn first_word(line: &str) -> &str {
    line.trim_start().split(' ').next().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A line of a backup's log, and one after it.
    const LOG: &str = "2026/11/22 03:00:01 ERROR: new collector: Head \"https://minio.a.example:9000/pxc-a/\": tls: failed to verify certificate: x509: certificate has expired\n261122 03:00:07 xbcloud: Upload failed.";

    /// Returns the lines that are not empty.
    fn restored_lines(text: &str) -> Vec<String> {
        restore_pasted(text)
            .lines()
            .filter(|line| !line.is_empty())
            .map(str::to_owned)
            .collect()
    }

    #[test]
    fn rejoins_wrapped_lines_and_keeps_line_numbers() {
        let lines: Vec<&str> = LOG.lines().collect();
        let wrapped_parts = lines[0]
            .as_bytes()
            .chunks(60)
            .map(|part| str::from_utf8(part).unwrap())
            .collect::<Vec<_>>();
        let text = restore_pasted(&format!("{}\n{}", wrapped_parts.join("\n"), lines[1]));
        assert_eq!(text, format!("{}\n\n\n{}", lines[0], lines[1]));
        assert_eq!(restore_pasted(&text), text);
        assert_eq!(restore_pasted(LOG), LOG);
    }

    #[test]
    fn undoes_quoting_line_numbers_prompts_and_typographic_characters() {
        let lines: Vec<&str> = LOG.lines().collect();
        for text in [
            format!("> {}\n> {}", lines[0], lines[1]),
            format!("     7\t{}\n     8\t{}", lines[0], lines[1]),
            format!("12:{}\n19:{}", lines[0], lines[1]),
            format!("me@laptop:~$ kubectl logs xb-1 | grep AccessDenied\n{LOG}"),
            format!("$ {}\n$ {}", lines[0], lines[1]),
            LOG.replace(' ', "\u{a0}").replace('"', "\u{201d}"),
        ] {
            assert_eq!(restored_lines(&text), lines, "{text}");
        }
    }
}
