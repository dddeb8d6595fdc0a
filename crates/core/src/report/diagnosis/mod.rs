//! The report of `leeward diagnose`. `plan` and `propose` read its JSON form with `--diagnosis`.
//!
//! A probe is a series of test requests from this machine. A site is the Kubernetes cluster whose
//! objects were read.

mod keep_data;
mod list;
mod support;
mod text;

use jiff::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::clock::ClockReport;
use super::finding::FindingReport;
use super::{Report, StyledText, next_step};
use crate::diagnose::{
    Cause, Citation, Confidence, Contradiction, Decision, Diagnosis, Evidence, FailureContext,
    FailurePeriod, LastGoodBackup, Observed, Peer, PendingDeletion, ProbeSummary, Remedy, Side,
    Suspect, WorkedBefore,
};
use crate::model::job::Job;
use crate::model::live::ErrorReason;
use crate::model::setting::SuggestedSetting;
use crate::redact::{serialize_quoted, serialize_resolved};
use crate::suggestion::{Arguments, Hint};
pub use list::{DiagnosedCluster, DiagnosisList, SuggestedRecovery};
pub use support::{DiagnosisFilter, select_supporting};

/// The result of `leeward diagnose`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DiagnosisReport {
    /// The most likely cause.
    #[serde(flatten)]
    pub leading_suspect: SuspectReport,
    /// The component that is at fault.
    pub side: Side,
    /// The clusters and storages in question, as far as they are known.
    #[serde(default)]
    pub subject: DiagnosisSubject,
    /// The kind of remedy.
    #[serde(rename = "calls_for")]
    pub remedy: Remedy,
    /// The remedy in a sentence.
    pub advice: String,
    /// The tickets or issues of the operator's bugs that the advice names.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub known_bugs: Vec<String>,
    /// The causes that the log excludes, if the true cause is unknown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ruled_out: Option<String>,
    /// The setting that `--action repair` should change. `calls_for` is then `fix-wiring`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub repair: Option<SuggestedSetting>,
    /// Whether the storage ever worked with its current settings. Present for causes that a wrong
    /// setting can explain: connection, DNS, TLS, region and bucket.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub worked_before: Option<WorkedBefore>,
    /// Other possible causes, the likeliest first.
    #[serde(rename = "others")]
    pub other_suspects: Vec<SuspectReport>,
    /// Problems that have ended, as far as the evidence shows.
    #[serde(rename = "over")]
    pub resolved_suspects: Vec<SuspectReport>,
    /// A contradiction between the pods' logs and leeward's probe.
    #[serde(default)]
    pub contradiction: Option<ExplainedContradiction>,
    /// The results of leeward's probes, which may differ from what the pods see.
    #[serde(default)]
    #[serde(rename = "places")]
    pub probes: Vec<ProbeSummary>,
    /// With `--as-target`, whether backups can move to the probed storage.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub target: Option<TargetVerdict>,
    /// Remarks on the evidence and its limits.
    pub notes: Vec<String>,
    /// The state of the cluster's objects, if they were read.
    #[serde(default)]
    pub site: Option<SiteReport>,
    /// Failures of other storages of the cluster, the most certain first.
    #[serde(default)]
    #[serde(rename = "elsewhere")]
    pub other_failures: Vec<OtherFailureReport>,
    /// How much time is left, for each cluster that was read.
    #[serde(default)]
    pub clock: Vec<ClockReport>,
    /// The logs that were read.
    #[serde(rename = "looked_at")]
    pub logs_read: Vec<LogSummary>,
    /// The next command, if anything has to be done.
    #[serde(
        flatten,
        serialize_with = "next_step::serialize",
        deserialize_with = "next_step::deserialize"
    )]
    #[schemars(with = "next_step::Next")]
    pub next: Option<Hint>,
}

/// Whether backups can move to a storage.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "TargetLine")]
pub struct TargetVerdict {
    /// Whether everything that backups, retention and the binlog collector do was allowed and
    /// worked.
    pub(crate) works: bool,
    /// The region to write into the storage.
    pub(crate) region: String,
}

/// The clusters and storages that were diagnosed.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "SubjectLine")]
pub struct DiagnosisSubject {
    /// The clusters: `[ROOT:][NAMESPACE/]NAME`; empty if not known.
    pub clusters: Vec<String>,
    /// The storages on the same endpoint, the failing one first; empty if not known.
    pub storages: Vec<String>,
}

/// A possible cause with its evidence.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "SuspectLine")]
pub struct SuspectReport {
    /// The cause.
    pub cause: Cause,
    /// The job that fails; absent if the evidence does not show it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub job: Option<Job>,
    /// Whom the failing call went to.
    #[serde(default)]
    pub peer: Peer,
    /// How certain the cause is.
    pub confidence: Confidence,
    /// The cause in a sentence.
    #[serde(rename = "claim")]
    pub cause_description: String,
    /// The endpoint that the evidence names: host and port.
    #[serde(serialize_with = "serialize_quoted")]
    pub endpoint: Option<String>,
    /// The operations of S3 that the evidence names.
    pub operations: Vec<String>,
    /// The log lines that show the cause best.
    pub evidence: Vec<Citation>,
    /// The number of log lines that show it.
    #[serde(rename = "lines")]
    pub line_count: u64,
}

/// A contradiction between the logs and the probe.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "ContradictionLine")]
pub struct ExplainedContradiction {
    #[serde(flatten)]
    pub(crate) contradiction: Contradiction,
    /// The contradiction in a sentence.
    #[serde(rename = "says")]
    pub(crate) explanation: String,
}

/// The state of the cluster's objects. "The endpoint" is that of the failing storage.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SiteReport {
    /// The cluster: `namespace/name`.
    pub cluster: String,
    /// When its objects were read.
    #[serde(rename = "at")]
    pub read_at: Timestamp,
    /// The objects that were read: `3 Backups, 2 Jobs`.
    #[serde(rename = "objects")]
    pub objects_summary: String,
    /// The storages on the same endpoint, the failing one first.
    pub storages: Vec<String>,
    /// The endpoint that they share, if it is known: host and port.
    #[serde(serialize_with = "serialize_resolved")]
    pub endpoint: Option<String>,
    /// When backups to the endpoint began to fail.
    #[serde(rename = "since")]
    pub failure_period: Option<FailurePeriod>,
    /// The last successful backup to the endpoint.
    #[serde(rename = "last_good")]
    pub last_good_backup: Option<LastGoodBackup>,
    /// The Backups on the endpoint that are being deleted with their data.
    pub being_deleted: Vec<PendingDeletion>,
    /// The commands that keep that data.
    #[serde(rename = "keep_commands")]
    pub keep_data_commands: Vec<String>,
    /// Other obstacles to a backup, and remarks.
    pub findings: Vec<FindingReport>,
    /// The causes that the objects rule out.
    #[serde(rename = "not")]
    pub ruled_out: Vec<String>,
    /// The objects and logs that could not be read.
    #[serde(rename = "unseen")]
    pub failed_reads: Vec<FailedReadReport>,
}

/// An object or log that could not be read.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "UnseenLine")]
pub struct FailedReadReport {
    /// Its description.
    #[serde(rename = "what")]
    pub description: String,
    /// Why it could not be read.
    pub reason: ErrorReason,
    /// The error message.
    #[serde(rename = "fact")]
    pub message: String,
    /// The suggested fix.
    pub hint: Option<Hint>,
}

/// A failure on another endpoint.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "ElsewhereLine")]
pub struct OtherFailureReport {
    /// The storages on that endpoint.
    pub(crate) storages: Vec<String>,
    /// The most likely cause.
    pub(crate) suspect: SuspectReport,
}

/// A log that was read.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "SourceLine")]
pub struct LogSummary {
    /// Its name.
    pub(crate) name: String,
    /// How many lines it has.
    #[serde(rename = "lines")]
    pub(crate) line_count: u64,
}

impl DiagnosisReport {
    /// Returns whether an upload has timed out, and the diagnosis knows no higher limit to suggest.
    pub fn has_exhausted_time_limit(&self) -> bool {
        self.leading_suspect.cause == Cause::ClientTimeout
            && (self.repair.as_ref())
                .is_some_and(|repair| repair.field.is_of_collector() && repair.value.is_none())
    }

    pub fn new(
        diagnosis: &Diagnosis,
        decision: &Decision,
        evidence: &Evidence,
        next: Option<Hint>,
    ) -> Self {
        let mut leading = diagnosis.leading_suspect.clone();
        if let Some(confidence) = decision.bug_confidence {
            leading.cause = Cause::ClusterWiring;
            leading.confidence = confidence;
        }
        let cause = leading.cause;

        let report_all = |suspects: &[Suspect]| suspects.iter().map(SuspectReport::new).collect();
        let mut leading_suspect = SuspectReport::new(&leading);
        let context = diagnosis.context.as_ref();
        let storage = evidence
            .storage
            .as_ref()
            .or(context.and_then(|context| context.storages.first()));
        if let (Some(context), Some(storage)) = (context, storage) {
            leading_suspect.cause_description =
                cause.description_for(&format!("storage `{storage}` of {}", context.cluster));
        }

        Self {
            leading_suspect,
            side: cause.side(),
            subject: DiagnosisSubject::default(),
            remedy: decision.remedy,
            advice: decision.advice(),
            known_bugs: decision.known_bugs.clone(),
            ruled_out: describe_ruled_out(&leading, diagnosis).map(str::to_owned),
            repair: decision.repair.clone(),
            worked_before: decision.worked_before.clone(),
            other_suspects: report_all(&diagnosis.other_suspects),
            resolved_suspects: report_all(&diagnosis.resolved_suspects),
            contradiction: diagnosis.contradiction.map(|found| ExplainedContradiction {
                explanation: found.explanation(),
                contradiction: found,
            }),
            probes: diagnosis.probes.clone(),
            target: None,
            notes: diagnosis.notes.clone(),
            site: context
                .zip(evidence.observed.as_ref())
                .map(|(context, observed)| SiteReport::new(context, observed)),
            other_failures: diagnosis
                .other_failures
                .iter()
                .map(|entry| OtherFailureReport {
                    storages: entry.storages.clone(),
                    suspect: SuspectReport::new(&entry.suspect),
                })
                .collect(),
            clock: Vec::new(),
            logs_read: evidence
                .logs
                .iter()
                .map(|log| LogSummary {
                    name: log.name.clone(),
                    line_count: log.line_count,
                })
                .collect(),
            next,
        }
    }

    /// Adds the clusters and storages in question: the named storage, then those that the cluster
    /// has on the same endpoint.
    pub fn set_subject(&mut self, clusters: &[String], storage: Option<&String>) {
        let mut storages: Vec<String> = storage.into_iter().cloned().collect();
        let on_same_endpoint = self.site.iter().flat_map(|site| &site.storages);
        storages.extend(
            on_same_endpoint
                .filter(|name| Some(*name) != storage)
                .cloned(),
        );

        self.subject = DiagnosisSubject {
            clusters: clusters.to_vec(),
            storages,
        };
    }

    /// Returns the endpoint of the failing storage, as the cluster has it or else as the evidence
    /// names it.
    pub fn failing_endpoint(&self) -> Option<&str> {
        let configured = self.site.as_ref().and_then(|site| site.endpoint.as_deref());
        configured.or(self.leading_suspect.endpoint.as_deref())
    }

    /// Adds the flags that select the API server to the commands that act on it.
    pub fn set_access_flags(&mut self, namespace: &str, flags: &Arguments) {
        if let Some(site) = &mut self.site {
            site.keep_data_commands =
                keep_data::commands(namespace, &site.being_deleted, &flags.or_any_context());
            for finding in &mut site.findings {
                finding.hint = finding.hint.take().map(|hint| hint.on_site(flags));
            }
        }
    }

    /// Records the result of `--as-target`.
    pub fn set_target_result(&mut self, region: String) {
        self.target = Some(TargetVerdict {
            works: self.leading_suspect.cause == Cause::Healthy,
            region,
        });
    }

    /// Replaces the advice to recover, for a storage that the backups have already left.
    pub fn mark_already_recovered(&mut self, advice: String, next: impl Into<Hint>) {
        if self.remedy.action().is_some() {
            self.remedy = Remedy::LookFurther;
            self.advice = advice;
            self.next = Some(next.into());
        }
    }
}

fn describe_ruled_out(leading: &Suspect, diagnosis: &Diagnosis) -> Option<&'static str> {
    if leading.cause != Cause::CannotTell || leading.is_from_outside || diagnosis.context.is_some()
    {
        return None;
    }
    Some(match leading.peer {
        Peer::Kubernetes => "the storage and its key: this error comes from Kubernetes",
        _ if leading.has_earlier_upload => {
            "a wrong address or key: the storage accepted an upload before this line"
        }
        Peer::Storage => {
            "nothing yet, but no line shows that the storage is down or refuses the key"
        }
        Peer::Database | Peer::Unknown => {
            "nothing yet, but no line points to the storage or its key"
        }
    })
}

impl SuspectReport {
    fn new(suspect: &Suspect) -> Self {
        let mut evidence: Vec<Citation> = Vec::new();
        for citation in &suspect.citations {
            // Two signatures can match the same line.
            if !evidence.iter().any(|known| {
                (known.position(), &known.text) == (citation.position(), &citation.text)
            }) {
                evidence.push(citation.clone());
            }
        }

        let duplicates = suspect.citations.len() - evidence.len();
        Self {
            cause: suspect.cause,
            job: suspect.job,
            peer: suspect.peer,
            confidence: suspect.confidence,
            cause_description: suspect.cause.description(),
            endpoint: suspect.endpoint.clone(),
            operations: suspect.operations.clone(),
            line_count: suspect.line_count.saturating_sub(duplicates as u64),
            evidence,
        }
    }
}

impl SiteReport {
    fn new(context: &FailureContext, observed: &Observed) -> Self {
        let counts = [
            (observed.backups.len(), "Backup"),
            (observed.jobs.len(), "Job"),
            (
                observed.pods.len() + observed.collectors.len() + observed.operators.len(),
                "pod",
            ),
            (observed.events.len(), "warning"),
        ];

        let objects = counts
            .map(|(count, noun)| format!("{count} {noun}{}", if count == 1 { "" } else { "s" }));
        let report_failed_read = |entry: &crate::diagnose::FailedRead| FailedReadReport {
            description: entry.label.clone(),
            reason: entry.error.reason,
            message: entry.error.message.clone(),
            hint: entry.error.hint.clone(),
        };

        Self {
            cluster: context.cluster.clone(),
            read_at: observed.read_at,
            objects_summary: objects.join(", "),
            storages: context.storages.clone(),
            endpoint: context.endpoint.clone(),
            failure_period: context.failure_period.clone(),
            last_good_backup: context.last_good_backup.clone(),
            being_deleted: context.pending_deletions.clone(),
            keep_data_commands: keep_data::commands(
                &context.namespace,
                &context.pending_deletions,
                &Arguments::new(),
            ),
            findings: context.findings.iter().map(FindingReport::new).collect(),
            ruled_out: context.ruled_out.clone(),
            failed_reads: context
                .failed_reads
                .iter()
                .map(report_failed_read)
                .collect(),
        }
    }
}

impl Report for DiagnosisReport {
    const KIND: &'static str = "Diagnosis";

    fn heading(&self) -> String {
        self.leading_suspect.cause.name().to_owned()
    }

    fn styled_text(&self, with_details: bool) -> StyledText {
        text::render(self, with_details)
    }
}
