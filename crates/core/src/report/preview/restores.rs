//! The lines of a preview about the Restores that the merge starts. Unlike other notes, theirs are
//! shown without `--details`.

use super::PreviewReport;
use super::summary::has_warning;
use crate::model::finding::{Finding, Level, ids};
use crate::preview::{ObjectPreview, RootPreview};
use crate::report::phrases::abbreviate_list;
use crate::report::writer::{INDENT, TextWriter};
use crate::suggestion::Hint;

/// The findings that mean that a Restore is likely to fail.
const FAILURES: [&str; 5] = [
    ids::RESTORE_FAILS,
    ids::RESTORE_TARGET_MISSED,
    ids::IMAGE_MISMATCH,
    ids::BACKUP_DAMAGED,
    ids::BINLOGS_UNUSABLE,
];

pub(super) fn heading(report: &PreviewReport) -> Option<String> {
    let names: Vec<String> = restores(report)
        .map(|(root, object)| report.object_name(root, object))
        .collect();
    let is_doomed = restores(report)
        .flat_map(|(_, object)| &object.findings)
        .any(|finding| FAILURES.contains(&finding.id));
    let verdict = if is_doomed {
        ", which is likely to fail"
    } else if restores(report).any(|(_, object)| has_warning(&object.findings)) {
        ", which has warnings"
    } else {
        ""
    };
    (!names.is_empty()).then(|| {
        format!(
            "Merging erases a database: it starts Restore {}{verdict}",
            abbreviate_list(&names)
        )
    })
}

/// A note about a Restore, with the label of its line.
pub(super) struct RestoreNote<'a> {
    pub(super) label: &'static str,
    pub(super) message: String,
    /// `None` if the next note has the same hint.
    pub(super) hint: Option<&'a Hint>,
}

pub(super) fn list_erasures(report: &PreviewReport) -> Vec<RestoreNote<'_>> {
    list_notes(report, "erases", ids::RESTORE_ERASES)
}

pub(super) fn list_caveats(report: &PreviewReport) -> Vec<RestoreNote<'_>> {
    let mut notes = list_notes(report, "unchecked", ids::NOT_CHECKED);
    notes.extend(list_notes(report, "then", ids::RESTORE_REPEATS));
    notes
}

pub(super) fn write_notes(writer: &mut TextWriter, notes: &[RestoreNote<'_>]) {
    for note in notes {
        writer.repeat_label();
        writer.rows(note.label, [&note.message]);
        writer.hint(INDENT, note.hint);
    }
}

fn list_notes<'a>(
    report: &'a PreviewReport,
    label: &'static str,
    id: &str,
) -> Vec<RestoreNote<'a>> {
    let has_several = restores(report).nth(1).is_some();
    let mut lines = Vec::new();
    for (root, object) in restores(report) {
        let subject = if has_several {
            format!("{}: ", report.object_name(root, object))
        } else {
            String::new()
        };
        let is_selected = |finding: &&Finding| finding.id == id && finding.level == Level::Note;
        let mut notes = object.findings.iter().filter(is_selected).peekable();
        while let Some(note) = notes.next() {
            let is_last_with_hint = notes.peek().is_none_or(|next| next.hint != note.hint);
            lines.push(RestoreNote {
                label,
                message: format!("{subject}{}", note.message),
                hint: note.hint.as_ref().filter(|_| is_last_with_hint),
            });
        }
    }
    lines
}

fn restores(report: &PreviewReport) -> impl Iterator<Item = (&RootPreview, &ObjectPreview)> {
    report
        .roots
        .iter()
        .flat_map(|root| root.objects.iter().map(move |object| (root, object)))
        .filter(|(_, object)| {
            object
                .findings
                .iter()
                .any(|finding| finding.id == ids::RESTORE_ERASES)
        })
}
