//! The lines of a preview about the Restores that the merge starts. Unlike other notes, theirs are
//! shown without `--details`.

use super::PreviewReport;
use super::summary::has_warning;
use crate::model::finding::{Finding, Level, ids};
use crate::preview::{ObjectPreview, RootPreview};
use crate::report::phrases::abbreviate_list;
use crate::report::writer::{INDENT, TextWriter};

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

pub(super) fn write_erasures(writer: &mut TextWriter, report: &PreviewReport) {
    write_notes(writer, report, "erases", ids::RESTORE_ERASES);
}

pub(super) fn write_caveats(writer: &mut TextWriter, report: &PreviewReport) {
    write_notes(writer, report, "unchecked", ids::NOT_CHECKED);
    write_notes(writer, report, "then", ids::RESTORE_REPEATS);
}

fn write_notes(writer: &mut TextWriter, report: &PreviewReport, label: &'static str, id: &str) {
    let has_several = restores(report).nth(1).is_some();
    for (root, object) in restores(report) {
        let subject = if has_several {
            format!("{}: ", report.object_name(root, object))
        } else {
            String::new()
        };
        let is_selected = |finding: &&Finding| finding.id == id && finding.level == Level::Note;
        let notes: Vec<&Finding> = object.findings.iter().filter(is_selected).collect();
        for same_hint in notes.chunk_by(|left, right| left.hint == right.hint) {
            for note in same_hint {
                writer.repeat_label();
                writer.rows(label, [format!("{subject}{}", note.message)]);
            }
            writer.hint(INDENT, same_hint[0].hint.as_ref());
        }
    }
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
