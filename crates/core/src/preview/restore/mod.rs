//! Checks the Restores that a merge starts. A restore erases the cluster's data first, and many
//! mistakes make it fail only afterwards.
//!
//! The caller finds each [`PendingRestore`], reads what that asks for, and lets it add its findings
//! to the preview. A condition that could not be checked becomes a note. `check` applies the same
//! rules to the Restore that leeward would print.

mod access;
mod binlog_owner;
mod cluster;
mod declared;
mod decryption;
mod interference;
mod job;
mod keyring;
mod pending;
mod replay;
mod source;

use jiff::Timestamp;
use serde_json::Value;

pub use access::TlsProbe;
pub use binlog_owner::KnownCluster;
pub use declared::DeclaredCluster;
pub use pending::PendingRestore;
pub use source::BackupLocation;

use super::schema::spelling;
use super::{RootPreview, SharedPreviewData};
use crate::compatibility::{Crds, Series};
use crate::integrity::{Restorability, RestoreVersions};
use crate::model::finding::{Finding, Level, ids};
use crate::model::live::{ErrorReason, LiveData, RequestError};
use crate::model::version::Version;
use crate::suggestion::Hint;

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

impl RestoreEvidence {
    /// Returns the evidence that there is before a site is read.
    pub fn from_git(operator_version: Option<Version>) -> Self {
        let unread = RequestError::new(ErrorReason::NotRequested, "no API server was read");
        Self {
            operator_version,
            operator_error: None,
            changes_versions: false,
            crds: Crds::default(),
            restores: Err(unread.clone()),
            bucket: Err(unread),
            now: None,
        }
    }
}

/// The result of verifying a Restore's backup in its bucket.
pub struct BucketEvidence {
    /// Has at most the binlogs that the Restore names.
    pub restorability: Restorability,
    pub format: BackupFormat,
    /// The results for [`PendingRestore::storages_to_probe`].
    pub tls_probes: Vec<TlsProbe>,
}

/// The properties of a stored backup that a Restore has to match.
pub struct BackupFormat {
    /// The series of MySQL that wrote the backup. This has the error if the backup was not read.
    pub series: Result<Series, RequestError>,
    /// Whether it has the keys of encrypted tables.
    pub needs_keyring: bool,
    /// Whether xbstream has to decrypt its files.
    pub is_encrypted: bool,
}

impl From<RequestError> for BackupFormat {
    fn from(error: RequestError) -> Self {
        Self {
            series: Err(error),
            needs_keyring: false,
            is_encrypted: false,
        }
    }
}

/// The input of the checks of one Restore, and their findings so far.
struct Review<'a> {
    restore: &'a PendingRestore,
    live: &'a LiveData,
    evidence: &'a RestoreEvidence,
    versions: RestoreVersions,
    findings: Vec<Finding>,
    open_conditions: Vec<RequestError>,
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
        let mut review = Review::new(self, live, evidence);
        review.findings.push(self.describe_erasure(live));
        if self.has_variables() {
            review.skip("the Restore", "it has a variable whose value is not in Git");
        } else {
            review.check_field_names();
            review.check_execution();
            review.check_versions();
            review.check_interference();
        }
        review.findings.push(self.repetition.clone());

        let mut findings: Vec<Finding> = review
            .findings
            .into_iter()
            .map(Finding::without_refusal)
            .collect();
        shared.redactor.redact_findings(&mut findings);
        roots[self.root_index].objects[self.object_index]
            .findings
            .extend(findings);
    }

    /// Checks whether the operator can carry out the Restore. Returns the findings, and the reasons
    /// why conditions that it depends on are open. Each reason starts with its condition.
    pub(crate) fn review_execution(
        &self,
        live: &LiveData,
        evidence: &RestoreEvidence,
    ) -> (Vec<Finding>, Vec<RequestError>) {
        let mut review = Review::new(self, live, evidence);
        review.check_execution();
        (review.findings, review.open_conditions)
    }

    fn describe_erasure(&self, live: &LiveData) -> Finding {
        let backup = match (self.text("/backupName"), self.backup(live)) {
            (Some(name), Some(backup)) => {
                let time = backup
                    .completed_at
                    .map_or_default(|time| format!(" from {time}"));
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

impl<'a> Review<'a> {
    fn new(restore: &'a PendingRestore, live: &'a LiveData, evidence: &'a RestoreEvidence) -> Self {
        Self {
            restore,
            live,
            evidence,
            versions: restore.versions(live, evidence.operator_version),
            findings: Vec::new(),
            open_conditions: Vec::new(),
        }
    }

    fn check_field_names(&mut self) {
        for mut finding in
            spelling::check_restore(self.restore.spec(), self.versions, &self.evidence.crds)
        {
            if finding.level != Level::Note {
                finding.id = ids::RESTORE_FAILS;
            }
            self.findings.push(finding);
        }
    }

    fn check_execution(&mut self) {
        self.check_cluster();
        self.check_source();
        self.check_replay();
        self.check_access();
        self.check_job();
    }

    fn refuse(&mut self, id: &'static str, message: impl Into<String>, hint: impl Into<Hint>) {
        self.findings.push(Finding::refuse(id, message).hint(hint));
    }

    fn warn(&mut self, id: &'static str, message: impl Into<String>, hint: impl Into<Hint>) {
        self.findings.push(Finding::warn(id, message).hint(hint));
    }

    /// Reports that the Restore will fail or misbehave.
    fn fail(&mut self, message: impl Into<String>, hint: impl Into<Hint>) {
        self.refuse(ids::RESTORE_FAILS, message, hint);
    }

    /// Reports a fault that is not proven, or a state that is usually temporary.
    fn may_fail(&mut self, message: impl Into<String>, hint: impl Into<Hint>) {
        self.warn(ids::RESTORE_FAILS, message, hint);
    }

    /// Lists a condition as not checked.
    fn skip(&mut self, condition: &str, reason: &str) {
        self.findings.push(Finding::note(
            ids::NOT_CHECKED,
            format!("{condition}: {reason}"),
        ));
    }

    /// Like [`Self::skip`], for a condition without which the cluster is not ready.
    fn leave_open(&mut self, condition: &str, reason: &str) {
        self.skip(condition, reason);
        let message = format!("{condition}: {reason}");
        self.open_conditions
            .push(RequestError::new(ErrorReason::NotModelled, message));
    }

    fn skip_unread(&mut self, condition: &str, error: &RequestError) {
        let message = format!("{condition}: {}", error.message);
        let note = Finding::note(ids::NOT_CHECKED, message.clone());
        self.findings.push(note.optional_hint(error.hint.as_ref()));
        if error.reason.is_failure() {
            self.open_conditions.push(RequestError {
                message,
                ..error.clone()
            });
        }
    }

    /// Returns whether the operator is known to be of this minor version or newer.
    fn is_operator_at_least(&self, minor: u32) -> bool {
        let oldest = self.versions.operator.or(self.versions.cr_version);
        oldest.is_some_and(|version| version.minor >= minor)
    }
}
