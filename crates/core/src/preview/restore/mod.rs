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
mod evidence;
mod interference;
mod job;
mod keyring;
mod known_cluster;
mod pending;
mod replay;
mod review;
mod source;

pub use declared::DeclaredCluster;
pub use evidence::{BackupFormat, BucketEvidence, RestoreEvidence, TlsProbe};
pub use known_cluster::KnownCluster;
pub use pending::PendingRestore;
use review::Review;
pub use source::BackupLocation;

use super::schema::spelling;
use super::{RootPreview, SharedPreviewData};
use crate::model::finding::{Finding, Level, ids};
use crate::model::live::{LiveData, RequestError};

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

    /// Checks whether the operator can carry out the Restore. Returns the findings, and an error
    /// for each required condition that could not be checked. The message of each error starts with
    /// the condition.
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

impl Review<'_> {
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
}
