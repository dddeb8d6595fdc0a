//! Reports for a pull request, a chat or the page of a job: the short text, then all details folded. Both lie in fences, where
//! nothing that others wrote can act.

use std::sync::LazyLock;

use regex::Regex;

/// So many backticks that a fence around them would not fit into the frame.
static TOO_LONG: LazyLock<Regex> = LazyLock::new(|| Regex::new("`{65,}").expect("the pattern is constant"));
/// What a part takes beside its lines: mark, heading, fence and fold.
pub(super) const FRAME: usize = 400;
/// The smallest limit of a comment.
const MINIMUM: usize = 2_000;
/// What stands below a text that is not whole.
const CUT: &str = "\nCut to fit.\n";

/// Returns a text in a fence, which is longer than any in the text.
pub(super) fn fenced(language: &str, text: &str) -> String {
    let longest = text.split(|c| c != '`').map(str::len).max().unwrap_or_default();
    let fence = "`".repeat(longest.max(2) + 1);
    format!("{fence}{language}\n{}\n{fence}\n", text.trim_matches('\n'))
}

/// Returns a report in at most `room` bytes. What does not fit is left out, and the page says so.
pub(super) fn page(heading: &str, texts: (&str, &str), room: usize) -> String {
    let mut parts = parts(texts, room);
    let cut = if parts.len() > 1 { CUT } else { "" };
    format!("## {heading}\n\n{}{cut}", parts.swap_remove(0))
}

/// Returns a report as comments of at most `limit` bytes each. Hidden marks tell them from other comments.
pub(super) fn comments(command: &str, heading: &str, texts: (&str, &str), limit: usize) -> Vec<String> {
    let parts = parts(texts, limit.max(MINIMUM));
    let of = parts.len();
    let comment = |(number, part): (usize, &String)| {
        format!("<!-- leeward:{command} part={} of={of} -->\n## {heading}\n\n{part}", number + 1)
    };
    parts.iter().enumerate().map(comment).collect()
}

/// Returns the short text and the folded details in parts of at most `limit` bytes, frames included.
fn parts((short, details): (&str, &str), limit: usize) -> Vec<String> {
    let shown = split(short, limit / 2);
    let first = fenced("text", &shown[0]) + if shown.len() > 1 { CUT } else { "" };
    if short == details {
        return vec![first];
    }
    let fold = |part: &String| format!("<details><summary>Details</summary>\n\n{}\n</details>\n", fenced("text", part));
    let mut parts: Vec<String> = split(details, limit.saturating_sub(first.len())).iter().map(fold).collect();
    parts[0].insert_str(0, &format!("{first}\n"));
    parts
}

/// Returns a text in parts of at most `limit` bytes, frames included.
fn split(text: &str, limit: usize) -> Vec<String> {
    let room = limit.saturating_sub(FRAME);
    let mut parts = vec![String::new()];
    for line in TOO_LONG.replace_all(text, "…").lines() {
        let end = line.floor_char_boundary(room.saturating_sub(4));
        let line = if end < line.len() { format!("{}…\n", &line[..end]) } else { format!("{line}\n") };
        match parts.last_mut().filter(|part| part.is_empty() || part.len() + line.len() <= room) {
            Some(part) => part.push_str(&line),
            None => parts.push(line),
        }
    }
    parts
}
