//! The default output of `leeward preview`: the warnings, one row for each cluster, and the values
//! that change.
//!
//! Changed lines start with `+`, `-` or `~` in the first column, and no other line does. So the
//! text can be highlighted as a diff.

use super::edits::{Edit, EditKind, Sign};
use super::sections::{self, Section};
use super::{PreviewReport, listed_objects, problems, restores, text};
use crate::preview::{ObjectAction, ObjectPreview, RootPreview};
use crate::redact;
use crate::report::phrases::pluralize;
use crate::report::writer::{TextWriter, WIDTH, wrapped};
use crate::report::{Report as _, Style, StyledText};

/// The most lines that a section shows, apart from backup settings.
const MAX_OTHER_LINES: usize = 20;
/// The longest line that is shown in full, apart from backup settings.
const MAX_OTHER_CHARS: usize = 240;
/// The most names in the heading of a section about all objects of a kind.
const MAX_NAMES: usize = 4;

/// How a section is written: for a terminal, or for a comment.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Notation {
    /// `~ PATH: BEFORE → AFTER`
    Arrow,
    /// A `-` line and a `+` line, because forges do not highlight `~`.
    Diff,
}

pub(super) fn render(report: &PreviewReport) -> StyledText {
    let objects: Vec<(String, &ObjectPreview)> = (report.roots.iter())
        .flat_map(|root| listed_objects(report, root))
        .collect();

    let mut writer = TextWriter::default();
    writer.sentence(&report.heading());
    restores::write_notes(&mut writer, &restores::list_erasures(report));
    write_problems(&mut writer, report, objects.len());
    restores::write_notes(&mut writer, &restores::list_caveats(report));
    write_clusters(&mut writer, report);

    let sections = sections::group(objects.iter().map(|(name, object)| (&**name, *object)));
    for section in &sections {
        writer.line("");
        write_section(&mut writer, section, Notation::Arrow);
    }
    if !sections.is_empty() {
        writer.line("");
    }

    writer.rows(
        "live",
        [format!("{}; more: --details", describe_sources(report))],
    );
    writer.next_commands(&report.next);
    writer.finish().redacted(redact::redact_url_credentials)
}

/// Writes the warnings and the failed reads.
fn write_problems(writer: &mut TextWriter, report: &PreviewReport, object_count: usize) {
    // A count of 0 turns off the suffix "(all)". A root with an error counts as a subject too, so
    // an error could otherwise seem to affect all objects.
    let has_root_error = report.roots.iter().any(|root| root.read_error.is_some());
    let subject_count = if has_root_error { 0 } else { object_count };

    for same_rank in problems::list(report).chunk_by(|left, right| left.rank == right.rank) {
        let lines = same_rank.iter();
        writer.important_findings(
            subject_count,
            lines.map(|problem| (problem.subject.as_str(), problem.finding.clone())),
        );
    }
}

/// Writes one row for each database cluster, if there are several.
fn write_clusters(writer: &mut TextWriter, report: &PreviewReport) {
    if report.clusters().nth(1).is_none() {
        return;
    }

    let has_contexts = report.roots.iter().any(|root| root.context.is_some());
    let to_row = |(root, object): (&RootPreview, &ObjectPreview)| {
        let mut row = vec![format!("  {}", report.object_name(root, object))];
        row.extend(has_contexts.then(|| root.context.clone().unwrap_or_default()));
        row.push(text::describe_outcome(object).to_owned());
        row
    };
    let headers: &[&str] = if has_contexts {
        &["  CLUSTER", "CONTEXT", "EFFECT"]
    } else {
        &["  CLUSTER", "EFFECT"]
    };

    writer.line("");
    writer.table(headers, report.clusters().map(to_row));
}

pub(super) fn write_section(writer: &mut TextWriter, section: &Section<'_>, notation: Notation) {
    let kind = section.key.kind;
    let names = &section.names;
    let subject = if section.has_all && names.len() > MAX_NAMES {
        format!("each of {} {kind} objects", names.len())
    } else {
        format!("{kind} {}", names.join(", "))
    };
    let (marker, style, effect) = match section.key.action {
        _ if section.is_addition => ('#', Style::Plain, ", in addition"),
        ObjectAction::Create if section.key.is_in_git_only => {
            ('+', Style::Added, ": created in Git")
        }
        ObjectAction::Delete if section.key.is_in_git_only => {
            ('-', Style::Removed, ": deleted from Git")
        }
        _ if section.key.is_in_git_only => {
            ('#', Style::Plain, ", in Git (the live effect is not known)")
        }
        ObjectAction::Create => ('+', Style::Added, ": created"),
        ObjectAction::Delete => ('-', Style::Removed, ": deleted"),
        _ => ('#', Style::Plain, ""),
    };
    let origin = if section.key.is_from_chart {
        " (predicted from the chart)"
    } else {
        ""
    };
    for line in wrapped(&format!("{subject}{origin}{effect}"), WIDTH - 2) {
        writer.styled_line(style, &format!("{marker} {line}"));
    }

    let mut other_count = 0_usize;
    let mut previous = None;
    for edit in &section.edits {
        for (style, line) in edit_lines(edit, previous, notation) {
            if edit.is_backup_setting {
                writer.styled_line(style, &line);
                continue;
            }
            other_count += 1;
            if other_count <= MAX_OTHER_LINES {
                writer.styled_line(style, &shorten(&line));
            }
        }
        previous = Some(edit);
    }

    if other_count > MAX_OTHER_LINES {
        let omitted = pluralize(other_count - MAX_OTHER_LINES, "more line", "more lines");
        let place = match notation {
            Notation::Arrow => ": --details",
            Notation::Diff => " under \"Details\"",
        };
        writer.line(&format!("  … {omitted}{place}"));
    }
}

/// Returns the lines of an edit. Members of one mapping share the line with its path.
fn edit_lines(edit: &Edit, previous: Option<&Edit>, notation: Notation) -> Vec<(Style, String)> {
    let path = &edit.path;
    let note = if edit.is_intended {
        ""
    } else {
        "  ← not part of this change"
    };
    let signed = |sign: Sign, text: String| match sign {
        Sign::Added => (Style::Added, format!("+ {text}")),
        Sign::Removed => (Style::Removed, format!("- {text}")),
    };

    match &edit.kind {
        EditKind::Replace { before, after } if notation == Notation::Arrow => {
            vec![(Style::Plain, format!("~ {path}: {before} → {after}{note}"))]
        }
        EditKind::Replace { before, after } => vec![
            signed(Sign::Removed, format!("{path}: {before}")),
            signed(Sign::Added, format!("{path}: {after}{note}")),
        ],
        EditKind::Value(sign, value) => vec![signed(*sign, format!("{path}: {value}{note}"))],
        EditKind::Member(sign, member) => {
            let is_first = previous.is_none_or(|previous| previous.path != *path);
            let heading = is_first.then(|| signed(*sign, format!("{path}:{note}")));
            let member = signed(*sign, format!("  {member}"));
            heading.into_iter().chain([member]).collect()
        }
        EditKind::Lines(lines) => {
            let lines = (lines.iter()).map(|(sign, line)| signed(*sign, format!("  {line}")));
            let heading = (Style::Plain, format!("~ {path}:{note}"));
            [heading].into_iter().chain(lines).collect()
        }
    }
}

/// Truncates a long line. Redacts it first, because the redaction would not recognize a URL that is
/// cut off inside its password.
fn shorten(line: &str) -> String {
    let line = redact::redact_url_credentials(line);
    match line.char_indices().nth(MAX_OTHER_CHARS) {
        Some((end, _)) => format!("{}…", &line[..end]),
        None => line,
    }
}

pub(super) fn describe_sources(report: &PreviewReport) -> String {
    let unread = match report.untouched_secret_count() {
        0 => String::new(),
        count => format!(
            "; not compared: {} that Git does not change",
            pluralize(count, "Secret", "Secrets")
        ),
    };
    format!("{}{unread}", report.live_source)
}
