//! The report of `leeward check`: whether each cluster can be restored, and could fail over.
//!
//! This file and `drill` have the data, and `formats` assembles the output from the other files.

mod drill;
mod formats;
mod html;
mod metrics;
mod summary;
mod text;
mod timeline;

use std::cmp::Reverse;
use std::collections::BTreeSet;

use jiff::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{FindingReport, VerifiedBackup, next_step};
use crate::integrity::{Completeness, Timeline};
use crate::model::evidence::Trust;
use crate::model::incident::{Action, Incident, Stage};
use crate::readiness::{CheckResult, Question, Readiness, WaivedReads, require_evidence};
use crate::redact::redact_url_credentials;
use crate::suggestion::Hint;
pub use drill::{CheckReport, ClusterDrills};

/// The readiness of the clusters of a repository.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct ReadinessReport {
    /// The worst state. It decides the exit code.
    pub state: Readiness,
    /// What was left out without failing the run.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub trusted: BTreeSet<Trust>,
    /// When the check began.
    #[serde(rename = "at")]
    pub checked_at: Timestamp,
    /// The name of the revision that was read.
    pub base: String,
    /// Its commit.
    pub commit: String,
    /// The clusters, worst state first.
    pub clusters: Vec<ClusterReadiness>,
    /// The warnings about the repository.
    pub findings: Vec<FindingReport>,
    /// The first command that helps with a problem. Each problem has its own `hint`.
    #[serde(flatten, with = "next_step")]
    #[schemars(with = "next_step::Next")]
    pub next: Option<Hint>,
}

/// The readiness of one cluster.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct ClusterReadiness {
    #[serde(flatten)]
    pub identity: ClusterIdentity,
    /// The worse of `restore` and `failover`.
    pub state: Readiness,
    /// Whether the cluster can be restored now.
    pub restore: Readiness,
    /// Whether its backups could fail over now.
    pub failover: Readiness,
    /// The results behind both answers.
    pub checks: Vec<CheckResult>,
    /// The warnings that change neither answer.
    pub findings: Vec<FindingReport>,
    /// The backups; null if the cluster was not read.
    pub history: Option<BackupHistory>,
    /// The open incidents.
    pub incidents: Vec<IncidentSummary>,
}

/// The names of a cluster.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct ClusterIdentity {
    /// `ROOT:NAMESPACE/NAME`. It is `NAMESPACE/NAME` for a cluster that is only known live, a
    /// path for a folder or file whose clusters are unknown, and `NAMESPACE` for that of drills.
    pub cluster: String,
    /// A short name for people.
    pub name: String,
    /// The kubeconfig context; null if none is set.
    pub context: Option<String>,
}

/// The backups of a cluster, and the times that they can restore.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct BackupHistory {
    /// The latest time that a restore is known to reach.
    pub restorable_until: Option<Timestamp>,
    /// The successful Backups, oldest first.
    pub backups: Vec<BackupSummary>,
    #[serde(flatten)]
    pub timeline: Timeline,
}

/// A successful Backup.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct BackupSummary {
    /// The name of the Backup.
    pub(crate) name: String,
    /// The name of its storage.
    pub(crate) storage: String,
    /// When it ended; null if that is not known.
    pub(crate) finished_at: Option<Timestamp>,
    /// The state of its data in the bucket.
    pub(crate) data: DataState,
}

/// Whether the data of a backup is in its bucket.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum DataState {
    Complete,
    Damaged,
    NotChecked,
}

impl_as_str!(pub(crate) DataState: Complete "complete", Damaged "damaged", NotChecked "not-checked");

/// An open incident.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct IncidentSummary {
    /// The id of the incident.
    pub(crate) id: String,
    /// The kind of recovery.
    pub(crate) action: Action,
    /// The merged stage; null if the incident is only proposed.
    pub(crate) stage: Option<Stage>,
    /// When it was opened.
    pub(crate) opened_at: Option<Timestamp>,
}

impl ReadinessReport {
    pub fn new(
        mut clusters: Vec<ClusterReadiness>,
        mut findings: Vec<FindingReport>,
        base: String,
        commit: String,
        checked_at: Timestamp,
        waived: WaivedReads,
    ) -> Self {
        let mut trusted = BTreeSet::new();
        for cluster in &mut clusters {
            trusted.extend(require_evidence(&mut cluster.checks, waived));
            cluster.update_answers();
        }

        clusters.sort_by_key(|cluster| Reverse(cluster.state));
        for result in clusters.iter_mut().flat_map(|cluster| &mut cluster.checks) {
            redact(&mut result.message, &mut result.hint);
        }
        let cluster_findings = clusters
            .iter_mut()
            .flat_map(|cluster| &mut cluster.findings);
        for finding in cluster_findings.chain(&mut findings) {
            redact(&mut finding.message, &mut finding.hint);
        }

        let next = clusters
            .iter()
            .flat_map(ClusterReadiness::problems)
            .filter_map(|problem| problem.hint.as_ref())
            .find(|hint| matches!(hint, Hint::Command(_)))
            .cloned();
        let state = match clusters.first() {
            Some(worst) if clusters.iter().any(ClusterReadiness::is_checked) => worst.state,
            _ => Readiness::CannotTell,
        };
        Self {
            state,
            trusted,
            checked_at,
            base,
            commit,
            clusters,
            findings,
            next,
        }
    }
}

/// Hides the credentials in URLs, because a message can quote a URL from the repository.
fn redact(message: &mut String, hint: &mut Option<Hint>) {
    *message = redact_url_credentials(message);
    *hint = hint
        .take()
        .map(|hint| hint.redacted(redact_url_credentials));
}

impl ClusterReadiness {
    /// Drops repeated results, which occur because the storages of one target share their server.
    pub fn new(identity: ClusterIdentity, results: Vec<CheckResult>) -> Self {
        let mut cluster = Self {
            identity,
            state: Readiness::NotChecked,
            restore: Readiness::NotChecked,
            failover: Readiness::NotChecked,
            checks: Vec::new(),
            findings: Vec::new(),
            history: None,
            incidents: Vec::new(),
        };
        cluster.add_results(results);
        cluster
    }

    /// Adds the results that are new, and updates the answers.
    pub fn add_results(&mut self, results: Vec<CheckResult>) {
        for result in results {
            if !self.checks.contains(&result) {
                self.checks.push(result);
            }
        }
        self.update_answers();
    }

    fn update_answers(&mut self) {
        self.checks.sort_by_key(|result| result.check);
        self.restore = Question::Restore.answer(&self.checks);
        self.failover = Question::Failover.answer(&self.checks);
        self.state = self.restore.max(self.failover);
    }

    /// Returns whether any check has run.
    fn is_checked(&self) -> bool {
        self.checks
            .iter()
            .any(|result| result.state != Readiness::NotChecked)
    }

    fn problems(&self) -> impl Iterator<Item = &CheckResult> {
        self.checks
            .iter()
            .filter(|result| result.state.is_problem())
    }

    fn last_backup_at(&self) -> Option<Timestamp> {
        let backups = &self.history.as_ref()?.backups;
        backups.iter().filter_map(|backup| backup.finished_at).max()
    }

    fn restorable_until(&self) -> Option<Timestamp> {
        self.history.as_ref()?.restorable_until
    }
}

impl BackupSummary {
    /// Returns `None` for a backup that is still running.
    pub fn from_verified(backup: &VerifiedBackup) -> Option<Self> {
        Some(Self {
            name: backup.name.clone(),
            storage: backup.storage.clone(),
            finished_at: backup.restorability.finished_at,
            data: match backup.restorability.data {
                Completeness::Complete(_) => DataState::Complete,
                Completeness::Damaged { .. } => DataState::Damaged,
                Completeness::NotChecked(_) => DataState::NotChecked,
                Completeness::Uploading => return None,
            },
        })
    }
}

impl IncidentSummary {
    pub fn merged(incident: &Incident) -> Self {
        Self {
            stage: Some(incident.stage),
            ..Self::proposed(incident)
        }
    }

    pub fn proposed(incident: &Incident) -> Self {
        Self {
            id: incident.id.clone(),
            action: incident.action,
            stage: None,
            opened_at: incident.opening_time(),
        }
    }

    fn describe(&self) -> String {
        let stage = self.stage.map_or("proposed", Stage::as_str);
        format!("`{}` ({}, {stage})", self.id, self.action.as_str())
    }
}
