//! Updates leeward's section of a pull request description and keeps the text that users added
//! around it.
//!
//! The section is delimited by two HTML comments. The closing one stores digests of the last
//! generated content, so a later run can tell whether that content changed, even if a user or the
//! forge has edited the description.
//!
//! ```text
//! <!-- leeward:INCIDENT/STAGE -->
//! The generated text.
//!
//! <!-- /leeward:INCIDENT/STAGE title=DIGEST text=DIGEST asked=DIGEST_OF_REVIEWERS plan=DIGEST -->
//! ```

use sha2::{Digest as _, Sha256};

use super::types::{Marker, PullRequestSpec};

/// The number of bytes of a SHA-256 hash that the closing marker keeps.
const DIGEST_BYTES: usize = 6;

/// Digests of the content that leeward generated.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Digests {
    title: String,
    text: String,
    /// The digest of the list of reviewers. Reviews are requested only when it changes, so a
    /// reviewer whom a user removed is not added again.
    reviewers: String,
    /// The digest of the plan's identity. It is missing if the marker has no plan, or in a
    /// description that an earlier release wrote.
    plan: Option<String>,
}

/// The generated parts of a pull request.
pub(super) struct Content<'a> {
    pub(super) title: &'a str,
    pub(super) text: &'a str,
    /// `None` stands for the reviewers of the last run.
    pub(super) reviewers: Option<&'a [String]>,
}

impl<'a> Content<'a> {
    fn new(spec: &'a PullRequestSpec) -> Self {
        Self {
            title: &spec.title,
            text: &spec.body,
            reviewers: Some(&spec.reviewers),
        }
    }
}

impl Digests {
    fn new(content: &Content<'_>, marker: &Marker) -> Self {
        Self {
            title: digest(content.title),
            text: digest(content.text),
            reviewers: digest(&content.reviewers.unwrap_or_default().join(",")),
            plan: marker.plan.as_deref().map(digest),
        }
    }
}

/// The position of leeward's section in a description, including the markers.
struct Section {
    start: usize,
    end: usize,
    /// `None` if the closing marker is missing or damaged.
    digests: Option<Digests>,
}

/// The updates that a pull request needs. `None` leaves a field unchanged.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct PullRequestEdit {
    pub(super) title: Option<String>,
    pub(super) body: Option<String>,
    /// Whether the list of reviewers differs from the last run.
    pub(super) reviewers_changed: bool,
}

pub(super) fn has_marker(text: &str, marker: &Marker) -> bool {
    find_section(text, marker).is_some()
}

/// Returns whether the title and the description are exactly what leeward wrote last.
pub(super) fn is_unedited(title: &str, text: &str, marker: &Marker) -> bool {
    let text = text.trim();
    let Some(Section {
        start: 0,
        end,
        digests: Some(digests),
    }) = find_section(text, marker)
    else {
        return false;
    };
    // Each marker has a line of its own.
    let content = text
        .split_once('\n')
        .and_then(|(_, rest)| rest.rsplit_once('\n'));
    end == text.len()
        && digest(title) == digests.title
        && content.is_some_and(|(content, _)| digest(content) == digests.text)
}

/// Returns whether a description is known to be about another plan than that of `marker`.
pub(super) fn has_other_plan(text: &str, marker: &Marker) -> bool {
    let recorded = find_section(text, marker).and_then(|section| section.digests?.plan);
    recorded
        .zip(marker.plan.as_deref())
        .is_some_and(|(recorded, plan)| recorded != digest(plan))
}

/// Returns the description of a new pull request.
pub(super) fn new_description(spec: &PullRequestSpec, marker: &Marker) -> String {
    render_section(
        &spec.body,
        marker,
        &Digests::new(&Content::new(spec), marker),
    )
}

/// Returns the updates that make a pull request match `spec`. A title that a user changed is kept.
pub(super) fn plan_edit(
    old_title: &str,
    old_text: &str,
    spec: &PullRequestSpec,
    marker: &Marker,
) -> PullRequestEdit {
    let content = Content::new(spec);
    plan_content_edit(old_title, old_text, &content, marker)
}

/// Like [`plan_edit`], for only the parts that the closing marker records.
pub(super) fn plan_content_edit(
    old_title: &str,
    old_text: &str,
    content: &Content<'_>,
    marker: &Marker,
) -> PullRequestEdit {
    // Without both markers, generated text cannot be told apart from a user's text.
    let Some(Section {
        start,
        end,
        digests: Some(previous),
    }) = find_section(old_text, marker)
    else {
        return PullRequestEdit::default();
    };

    let mut digests = Digests::new(content, marker);
    if content.reviewers.is_none() {
        digests.reviewers.clone_from(&previous.reviewers);
    }
    let title_differs = old_title != content.title;
    let user_changed_title = title_differs && digest(old_title) != previous.title;
    if user_changed_title {
        // The new title is not written, so keep the digest of the last one that was.
        digests.title.clone_from(&previous.title);
    }

    let new_body = || {
        format!(
            "{}{}{}",
            &old_text[..start],
            render_section(content.text, marker, &digests),
            &old_text[end..]
        )
    };

    PullRequestEdit {
        title: (title_differs && !user_changed_title).then(|| content.title.to_owned()),
        body: (digests != previous).then(new_body),
        reviewers_changed: digests.reviewers != previous.reviewers,
    }
}

fn render_section(body: &str, marker: &Marker, digests: &Digests) -> String {
    let name = &marker.name;
    let body = body.trim_matches('\n');
    let plan = (digests.plan.as_ref()).map_or_default(|plan| format!(" plan={plan}"));
    let end = format!(
        "{} title={} text={} asked={}{plan} -->",
        closing_prefix(marker),
        digests.title,
        digests.text,
        digests.reviewers
    );
    format!("<!-- leeward:{name} -->\n{body}\n\n{end}")
}

fn closing_prefix(marker: &Marker) -> String {
    format!("<!-- /leeward:{}", marker.name)
}

/// Finds the section from the first opening marker to the last closing one.
fn find_section(text: &str, marker: &Marker) -> Option<Section> {
    let opening = format!("<!-- leeward:{} -->", marker.name);
    let start = text
        .match_indices(&opening)
        .map(|(offset, _)| offset)
        .find(|offset| starts_line(text, *offset))?;
    let content_start = start + opening.len();
    let closing = closing_prefix(marker);
    let closing_start = text[content_start..]
        .rmatch_indices(&closing)
        .map(|(offset, _)| content_start + offset)
        .find(|offset| starts_line(text, *offset));

    if let Some(closing_start) = closing_start
        && let Some(length) = text[closing_start..].find("-->")
    {
        let end = closing_start + length + "-->".len();
        return Some(Section {
            start,
            end,
            digests: parse_digests(&text[closing_start + closing.len()..end]),
        });
    }

    Some(Section {
        start,
        end: content_start,
        digests: None,
    })
}

/// A marker counts only at the start of a line, which excludes markers in quoted replies.
fn starts_line(text: &str, offset: usize) -> bool {
    text[..offset].is_empty() || text[..offset].ends_with('\n')
}

fn parse_digests(text: &str) -> Option<Digests> {
    let field = |name: &str| {
        text.split_whitespace()
            .find_map(|field| field.strip_prefix(name))
            .map(str::to_owned)
    };
    Some(Digests {
        title: field("title=")?,
        text: field("text=")?,
        reviewers: field("asked=")?,
        plan: field("plan="),
    })
}

/// Returns a short digest that ignores the style of line endings and surrounding whitespace.
pub(super) fn digest(text: &str) -> String {
    let digest = Sha256::digest(text.replace("\r\n", "\n").trim().as_bytes());
    hex::encode(&digest[..DIGEST_BYTES])
}

#[cfg(test)]
mod tests;
