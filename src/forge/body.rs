//! The text of a pull request: leeward's part between two hidden marks, what people wrote around it.
//!
//! The second mark holds what leeward last wrote, as two short digests: so a rerun compares with its own words and not
//! with what the forge or a person made of them. Must never drop what stands outside the marks.

use sha2::{Digest as _, Sha256};

use super::pull::{Draft, Marker};

/// The digests of what leeward last wrote.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Digests {
    title: String,
    text: String,
    /// Of the reviewers that were asked: those whom a person took off are not asked again.
    asked: String,
}

impl Digests {
    fn of(draft: &Draft) -> Self {
        Self { title: digest(&draft.title), text: digest(&draft.body), asked: digest(&draft.reviewers.join(",")) }
    }
}

/// What a pull request should become; `None` stays as it is.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Edit {
    pub(super) title: Option<String>,
    pub(super) body: Option<String>,
    /// Whether reviewers are asked who were not before.
    pub(super) asks: bool,
}

pub(super) fn is_marked(text: &str, marker: &Marker) -> bool {
    bounds(text, marker).is_some()
}

/// Returns the text of a new pull request.
pub(super) fn first(draft: &Draft, marker: &Marker) -> String {
    region(&draft.body, marker, &Digests::of(draft))
}

/// Returns what has to change so that a pull request says something else: nothing where leeward said the same before,
/// never the title that a person gave, never the text around the marks.
pub(super) fn edit(old_title: &str, old_text: &str, draft: &Draft, marker: &Marker) -> Edit {
    // Without both marks nobody can tell leeward's words from a person's.
    let Some((start, end, Some(last))) = bounds(old_text, marker) else { return Edit::default() };
    let mut digests = Digests::of(draft);
    let is_other = old_title != draft.title;
    let by_person = is_other && digest(old_title) != last.title;
    if by_person {
        digests.title.clone_from(&last.title);
    }
    let said = || format!("{}{}{}", &old_text[..start], region(&draft.body, marker, &digests), &old_text[end..]);
    Edit {
        title: (is_other && !by_person).then(|| draft.title.clone()),
        body: (digests != last).then(said),
        asks: digests.asked != last.asked,
    }
}

/// Returns leeward's part with its marks.
fn region(body: &str, marker: &Marker, digests: &Digests) -> String {
    let name = &marker.0;
    let body = body.trim_matches('\n');
    let end = format!("{} title={} text={} asked={} -->", closing(marker), digests.title, digests.text, digests.asked);
    format!("<!-- leeward:{name} -->\n{body}\n\n{end}")
}

/// Returns how the second mark starts.
fn closing(marker: &Marker) -> String {
    format!("<!-- /leeward:{}", marker.0)
}

/// Returns where leeward's part starts and ends, and what it last wrote; without the second mark the end is the first's.
fn bounds(text: &str, marker: &Marker) -> Option<(usize, usize, Option<Digests>)> {
    let opening = format!("<!-- leeward:{} -->", marker.0);
    let start = text.match_indices(&opening).map(|(at, _)| at).find(|at| starts_line(text, *at))?;
    let inside = start + opening.len();
    let closing = closing(marker);
    let close = text[inside..].rmatch_indices(&closing).map(|(at, _)| inside + at).find(|at| starts_line(text, *at));
    let ended = close.and_then(|close| Some((close, close + text[close..].find("-->")? + 3)));
    match ended {
        Some((close, end)) => Some((start, end, read(&text[close + closing.len()..end]))),
        None => Some((start, inside, None)),
    }
}

/// Returns whether a place is the start of a line: a quoted mark is not one.
fn starts_line(text: &str, at: usize) -> bool {
    text[..at].is_empty() || text[..at].ends_with('\n')
}

/// Reads the digests in a second mark.
fn read(text: &str) -> Option<Digests> {
    let word = |name: &str| text.split_whitespace().find_map(|word| word.strip_prefix(name)).map(str::to_owned);
    Some(Digests { title: word("title=")?, text: word("text=")?, asked: word("asked=")? })
}

/// Returns a short digest of a text, the same for every kind of line break.
fn digest(text: &str) -> String {
    let digest = Sha256::digest(text.replace("\r\n", "\n").trim().as_bytes());
    digest.iter().take(6).fold(String::new(), |text, byte| text + &format!("{byte:02x}"))
}

#[cfg(test)]
mod tests;
