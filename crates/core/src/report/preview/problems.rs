//! Collects the warnings and the failed reads of a preview, in the order in which a reviewer needs
//! them.

use super::summary::is_untouched_secret;
use super::{PreviewReport, listed_objects};
use crate::model::finding::{Finding, Level, ids};
use crate::model::live::RequestError;
use crate::model::object::ObjectId;
use crate::preview::BackupEffect;
use crate::report::finding::{FindingReport, WHOLE_RUN};

/// The importance of a problem. The variants are in the order in which problems are shown.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Rank {
    /// It explains a heading such as "Does not build".
    Failure,
    Risk(BackupEffect),
    Other,
    /// Something was not read or not checked.
    Unchecked,
}

pub(super) struct Problem {
    pub(super) rank: Rank,
    /// An object, a root, or [`WHOLE_RUN`].
    pub(super) subject: String,
    pub(super) finding: FindingReport,
}

pub(super) fn list(report: &PreviewReport) -> Vec<Problem> {
    let mut problems = Problems::default();
    for root in &report.roots {
        for (name, object) in listed_objects(report, root) {
            let subject = format!("{} {name}", object.id.kind);
            problems.add_findings(&subject, &object.findings, Some(&object.id));
            let error = object.error.as_ref();
            problems.add_error(&subject, error.filter(|_| !is_untouched_secret(object)));
        }
    }
    for (root, cluster) in report.clusters() {
        let subject = format!("{} {}", cluster.id.kind, report.object_name(root, cluster));
        problems.add_skipped_checks(&subject, &cluster.findings);
    }
    for root in &report.roots {
        let path = root.path.to_string();
        problems.add_findings(&path, &root.findings, None);
        problems.add_error(&path, root.read_error.as_ref());
    }
    problems.add_findings(WHOLE_RUN, &report.findings, None);

    problems.0.sort_by_key(|problem| problem.rank);
    problems.0
}

#[derive(Default)]
struct Problems(Vec<Problem>);

impl Problems {
    fn add_findings(&mut self, subject: &str, findings: &[Finding], object: Option<&ObjectId>) {
        for finding in findings
            .iter()
            .filter(|finding| finding.level != Level::Note)
        {
            let rank = if [ids::MERGE_CONFLICT, ids::ROOT_UNBUILT].contains(&finding.id) {
                Rank::Failure
            } else {
                BackupEffect::of(finding, object).map_or(Rank::Other, Rank::Risk)
            };
            self.push(rank, subject, FindingReport::new(finding));
        }
    }

    /// Adds the notes that limit what the heading says about backups.
    fn add_skipped_checks(&mut self, subject: &str, findings: &[Finding]) {
        for note in findings {
            if note.level == Level::Note && note.id == ids::NOT_CHECKED {
                let line = FindingReport::read_error(&note.message, note.hint.as_ref());
                self.push(Rank::Unchecked, subject, line);
            }
        }
    }

    fn add_error(&mut self, subject: &str, error: Option<&RequestError>) {
        if let Some(error) = error {
            let line = FindingReport::read_error(&error.message, error.hint.as_ref());
            self.push(Rank::Unchecked, subject, line);
        }
    }

    fn push(&mut self, rank: Rank, subject: &str, finding: FindingReport) {
        let is_named = finding.message.contains(&format!("`{subject}`"));
        let subject = if is_named { WHOLE_RUN } else { subject };
        self.0.push(Problem {
            rank,
            subject: subject.to_owned(),
            finding,
        });
    }
}
