//! The report of `leeward backups --verify`: which backups can be restored, and up to which time.

mod text;

use jiff::Timestamp;
use schemars::JsonSchema;
use serde::Serialize;

use super::{Report, StyledText, next_step};
use crate::integrity::{Assessment, IntegrityVerdict, Restorability, Timeline, Unchecked};
use crate::suggestion::Hint;

/// The result of verifying the backups of one or more clusters.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct BackupVerificationReport {
    /// The worst result. It decides the exit code.
    pub verdict: IntegrityVerdict,
    /// When the check began.
    #[serde(rename = "at")]
    pub checked_at: Timestamp,
    /// The clusters, those with the worst verdict first.
    pub clusters: Vec<ClusterVerification>,
    /// The parts of a bucket that could not be searched for backups and binlogs.
    pub unchecked: Vec<Unchecked>,
    /// The next command, if anything has to be done. Each cluster also has its own.
    #[serde(flatten, serialize_with = "next_step::serialize")]
    #[schemars(with = "next_step::Next")]
    pub next: Option<Hint>,
}

/// The backups of one cluster.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct ClusterVerification {
    /// `[ROOT:]NAMESPACE/NAME`; with `--url`, the cluster in the names of the backups.
    pub cluster: String,
    /// The kubeconfig context and API server; with `--url`, the folders of the backups. Null if
    /// the context cannot be used.
    pub source: Option<String>,
    /// The result for this cluster.
    pub verdict: IntegrityVerdict,
    /// The name of the backup whose restore loses the least data; null if there is none.
    pub best_backup: Option<String>,
    /// The latest time that a restore of that backup is known to reach.
    pub restorable_until: Option<Timestamp>,
    /// Whether only a new full backup makes the current data restorable.
    pub needs_full_backup: bool,
    /// The step that takes that backup; null if none is needed.
    pub next: Option<Hint>,
    #[serde(flatten)]
    pub timeline: Timeline,
    /// The backups, oldest first.
    pub backups: Vec<VerifiedBackup>,
    /// The Backups that are not meant to be restored, such as failed ones.
    pub skipped: Vec<SkippedBackup>,
    /// The name of the newest finished Backup, if it failed. This does not affect the verdict.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub failed_backup: Option<String>,
    /// The reasons why the cluster or its list of Backups could not be read.
    pub unchecked: Vec<Unchecked>,
}

/// The result for one backup.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct VerifiedBackup {
    /// The name of the Backup; with `--url`, the name in the bucket.
    pub name: String,
    /// The name of its storage; with `--url`, `BUCKET/FOLDER`.
    pub storage: String,
    /// The location for a restore, such as `s3://BUCKET/PATH`.
    pub destination: String,
    /// Whether it can be restored, and up to which time.
    pub restorability: Restorability,
}

/// A Backup that was left out.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct SkippedBackup {
    /// The name of the Backup.
    pub name: String,
    /// Its `status.state`, or `Deleting`.
    pub state: String,
}

/// The input of a [`ClusterVerification`], which describes the fields.
#[derive(Debug, Default)]
pub struct CheckedCluster {
    pub cluster: String,
    pub source: Option<String>,
    /// Their names are unique.
    pub backups: Vec<VerifiedBackup>,
    /// Whether the user's selection leaves out the newest backup.
    pub has_newer_backup: bool,
    pub skipped: Vec<SkippedBackup>,
    pub unchecked: Vec<Unchecked>,
}

impl BackupVerificationReport {
    /// Returns the name of a cluster, with its source if another cluster has the same name.
    pub fn label(&self, cluster: &ClusterVerification) -> String {
        let mut namesakes = self
            .clusters
            .iter()
            .filter(|other| other.cluster == cluster.cluster);
        match &cluster.source {
            Some(source) if namesakes.nth(1).is_some() => {
                format!("{} in {source}", cluster.cluster)
            }
            _ => cluster.cluster.clone(),
        }
    }

    pub fn new(
        mut clusters: Vec<ClusterVerification>,
        unchecked: Vec<Unchecked>,
        checked_at: Timestamp,
    ) -> Self {
        clusters.sort_by_key(|cluster| std::cmp::Reverse(cluster.verdict));
        let worst = clusters.first().map(|cluster| cluster.verdict);
        Self {
            verdict: limit_verdict(worst.unwrap_or(IntegrityVerdict::NotChecked), &unchecked),
            checked_at,
            clusters,
            unchecked,
            next: None,
        }
    }

    /// Returns the next step of each cluster that has one, or else that of the report.
    pub fn next_steps(&self) -> Vec<&Hint> {
        let clusters = self.clusters.iter();
        let steps: Vec<&Hint> = clusters.flat_map(|cluster| &cluster.next).collect();
        if steps.is_empty() {
            return Vec::from_iter(&self.next);
        }
        steps
    }

    pub fn backups(&self) -> impl Iterator<Item = &VerifiedBackup> {
        self.clusters.iter().flat_map(|cluster| &cluster.backups)
    }
}

impl ClusterVerification {
    pub fn new(checked: CheckedCluster) -> Self {
        let CheckedCluster {
            cluster,
            source,
            backups,
            has_newer_backup,
            skipped,
            mut unchecked,
        } = checked;
        let results: Vec<_> = backups.iter().map(|backup| &backup.restorability).collect();
        let assessment = Assessment::from_backups(&results, has_newer_backup);
        let best = assessment.best.map(|index| &backups[index]);
        if !has_newer_backup {
            unchecked.extend(best.and_then(|backup| backup.restorability.missing_upload()));
        }
        let names = backups.iter().map(|backup| backup.name.as_str());

        Self {
            cluster,
            source,
            verdict: limit_verdict(assessment.verdict, &unchecked),
            best_backup: best.map(|backup| backup.name.clone()),
            restorable_until: best.and_then(|backup| backup.restorability.restorable_until()),
            needs_full_backup: assessment.needs_full_backup,
            next: None,
            timeline: Timeline::from_backups(names.zip(results)),
            backups,
            skipped,
            failed_backup: None,
            unchecked,
        }
    }

    pub fn best(&self) -> Option<&VerifiedBackup> {
        let name = self.best_backup.as_ref()?;
        self.backups.iter().find(|backup| backup.name == *name)
    }
}

/// Keeps a verdict from passing if something was not read.
fn limit_verdict(verdict: IntegrityVerdict, unchecked: &[Unchecked]) -> IntegrityVerdict {
    match unchecked {
        [] => verdict,
        _ => verdict.max(IntegrityVerdict::NotChecked),
    }
}

impl Report for BackupVerificationReport {
    const KIND: &'static str = "BackupVerification";

    fn heading(&self) -> String {
        "Verification of backups".to_owned()
    }

    fn styled_text(&self, with_details: bool) -> StyledText {
        text::render(self, with_details)
    }
}
