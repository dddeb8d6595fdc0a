//! Checks the Restores that a merge starts. A restore erases the cluster's data first, and many
//! mistakes make it fail only afterwards.
//!
//! The caller finds each [`PendingRestore`], reads what that asks for, and lets it add its findings
//! to the preview. A condition that could not be checked becomes a note.

mod cluster;
mod declared;
mod decryption;
mod interference;
mod job;
mod pending;
mod replay;
mod source;

use jiff::Timestamp;
use serde_json::Value;

pub use declared::DeclaredCluster;
pub use pending::PendingRestore;
pub use source::BackupLocation;

use super::{RootPreview, SharedPreviewData};
use crate::compatibility::{Crds, Series};
use crate::integrity::{Restorability, RestoreVersions};
use crate::model::finding::{Finding, ids};
use crate::model::live::{LiveData, RequestError};
use crate::model::version::Version;
use crate::suggestion::Hint;

/// The fields that the CRD has in `spec` and in `spec.pitr`.
const KNOWN_FIELDS: [(&str, &[&str]); 2] = [
    (
        "",
        &[
            "pxcCluster",
            "backupName",
            "backupSource",
            "pitr",
            "resources",
            "containerOptions",
        ],
    ),
    ("/pitr", &["type", "date", "gtid", "backupSource"]),
];

/// The versions, other Restores and stored data that a Restore is checked against.
pub struct RestoreEvidence {
    pub operator_version: Option<Version>,
    /// The reason why the operator's pods did not confirm that version.
    pub operator_error: Option<RequestError>,
    /// Whether the merge also changes the operator, or the cluster's `crVersion` or images.
    pub changes_versions: bool,
    pub crds: Crds,
    /// The live Restores of the namespace.
    pub restores: Result<Vec<Value>, RequestError>,
    pub bucket: Result<BucketEvidence, RequestError>,
    pub now: Option<Timestamp>,
}

/// The result of verifying a Restore's backup in its bucket.
pub struct BucketEvidence {
    /// Has at most the binlogs that the Restore names.
    pub restorability: Restorability,
    /// The series of MySQL that wrote the backup.
    pub series: Result<Series, RequestError>,
}

/// The input of the checks of one Restore, and their findings so far.
struct Review<'a> {
    restore: &'a PendingRestore,
    live: &'a LiveData,
    evidence: &'a RestoreEvidence,
    versions: RestoreVersions,
    findings: Vec<Finding>,
}

impl PendingRestore {
    /// Checks the Restore, and adds the findings to its entry in `roots`.
    pub fn add_findings(
        &self,
        roots: &mut [RootPreview],
        live: &LiveData,
        evidence: &RestoreEvidence,
        shared: &SharedPreviewData<'_>,
    ) {
        let mut review = Review {
            restore: self,
            live,
            evidence,
            versions: self.versions(live, evidence.operator_version),
            findings: vec![self.describe_erasure(live)],
        };
        if self.has_variables() {
            review.skip("the Restore", "it has a variable whose value is not in Git");
        } else {
            review.check_field_names();
            review.check_cluster();
            review.check_source();
            review.check_replay();
            review.check_job();
            review.check_interference();
        }
        review.findings.push(self.repetition.clone());

        shared.redactor.redact_findings(&mut review.findings);
        roots[self.root_index].objects[self.object_index]
            .findings
            .extend(review.findings);
    }

    fn describe_erasure(&self, live: &LiveData) -> Finding {
        let backup = match (self.text("/backupName"), self.backup(live)) {
            (Some(name), Some(backup)) => {
                let time = backup
                    .completed_at
                    .map(|time| format!(" from {time}"))
                    .unwrap_or_default();
                format!("Backup `{name}` of cluster `{}`{time}", backup.cluster)
            }
            (Some(name), None) => format!("Backup `{name}`"),
            (None, _) => match self.text("/backupSource/destination") {
                Some(destination) => format!("`{destination}`"),
                None => "a backup that the Restore does not name".to_owned(),
            },
        };
        let message = format!(
            "the operator stops cluster `{}`, erases the data on all its nodes, and restores {backup}; {}",
            self.describe_cluster(),
            self.describe_replay()
        );
        Finding::note(ids::RESTORE_ERASES, message)
    }
}

impl Review<'_> {
    /// A client-side apply drops a mistyped field, and the rest of the Restore runs.
    fn check_field_names(&mut self) {
        for (pointer, known) in KNOWN_FIELDS {
            let fields = self
                .restore
                .spec()
                .pointer(pointer)
                .and_then(Value::as_object);
            let mut names = fields.into_iter().flat_map(|fields| fields.keys());
            if let Some(name) = names.find(|name| !known.contains(&name.as_str())) {
                self.fail(
                    format!("a Restore has no field `{name}`, so it is rejected or runs without that field"),
                    format!("use only `{}`", known.join("`, `")),
                );
            }
        }
    }

    fn warn(&mut self, id: &'static str, message: impl Into<String>, hint: impl Into<Hint>) {
        self.findings.push(Finding::warn(id, message).hint(hint));
    }

    /// Warns that the Restore will fail or misbehave.
    fn fail(&mut self, message: impl Into<String>, hint: impl Into<Hint>) {
        self.warn(ids::RESTORE_FAILS, message, hint);
    }

    /// Lists a condition as not checked.
    fn skip(&mut self, condition: &str, reason: &str) {
        self.findings.push(Finding::note(
            ids::NOT_CHECKED,
            format!("{condition}: {reason}"),
        ));
    }

    fn skip_unread(&mut self, condition: &str, error: &RequestError) {
        let note = Finding::note(ids::NOT_CHECKED, format!("{condition}: {}", error.message));
        self.findings.push(note.optional_hint(error.hint.as_ref()));
    }

    /// Returns whether the operator is known to be of this minor version or newer.
    fn is_operator_at_least(&self, minor: u32) -> bool {
        let oldest = self.versions.operator.or(self.versions.cr_version);
        oldest.is_some_and(|version| version.minor >= minor)
    }
}
