//! The input of a diagnosis: scanned logs and the state of the cluster's Kubernetes objects.
//!
//! A [`Log`] keeps only the lines that match a signature (a known message pattern). Secrets are
//! redacted before a line is stored.

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use super::classify::signature::{LineMeaning, Signature};
use super::kubectl::StatusDetail;
use super::objects::observed::Observed;
use super::parse::{ErrorFields, Peer};
use super::scan::line_match::LineMatch;
use super::scan::line_subject::LineSubject;
use super::scan::reconciled::ReconciledObject;
use super::scan::uploads::LinePosition;
use super::text::log_time::LogTime;
use crate::model::cause::Confidence;
use crate::model::job::Job;

/// All input of one diagnosis.
#[derive(Debug, Clone, Default)]
pub struct Evidence {
    /// The logs in the order that the user passed them. Logs read from a cluster are oldest first.
    pub logs: Vec<Log>,
    /// The Kubernetes objects, if the cluster was read.
    pub observed: Option<Observed>,
    /// The name of the failed storage, if known. Probes of other storages are then not used to find
    /// the cause.
    pub storage: Option<String>,
    /// The `host:port` of each storage that is known without reading the cluster.
    pub endpoints: Vec<String>,
}

/// The source of a log and the objects that it belongs to.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct LogContext {
    /// Where the lines come from.
    pub(crate) source: LogOrigin,
    /// The name of the Backup that the log belongs to.
    pub(crate) backup: Option<String>,
    /// The name of the storage that the log belongs to.
    pub(crate) storage: Option<String>,
    /// When the log started, or when the reported state was reached.
    pub(crate) time: Option<Timestamp>,
    /// Caps the confidence for sources that may only repeat the errors of other components.
    pub(crate) max_confidence: Option<Confidence>,
    /// Whether the log belongs to the binlog collector, which uploads independently of backups.
    pub(crate) is_from_collector: bool,
}

/// Where the lines of a log come from.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) enum LogOrigin {
    /// Supplied by the user, or produced by a probe.
    #[default]
    Supplied,
    /// Read from a container in the cluster.
    Container,
    /// Generated from the status of a Kubernetes object. Such lines are cited without a line
    /// number.
    ObjectStatus,
}

/// Identifies the log of one container.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ContainerLogId {
    /// The pod's role.
    pub role: PodRole,
    /// The namespace of the pod.
    pub namespace: String,
    /// The pod.
    pub pod: String,
    /// The container.
    pub container: String,
    /// Whether this is the log from before the last restart, as with `kubectl logs --previous`.
    pub is_previous: bool,
}

/// The role of a pod in making backups.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum PodRole {
    /// A pod of a backup's Job.
    Backup,
    /// The binlog collector.
    Collector,
    /// The operator.
    Operator,
}

impl PodRole {
    /// Returns the label for these pods in the list of failed reads.
    pub fn pods_label(self) -> &'static str {
        match self {
            Self::Backup => "pods of backups",
            Self::Collector => "pods of the collector of binlogs",
            Self::Operator => "pods of the operator",
        }
    }
}

impl ContainerLogId {
    /// Returns the name of the log in reports.
    pub fn name(&self) -> String {
        let suffix = if self.is_previous {
            ", before its restart"
        } else {
            ""
        };
        format!("pod {}, container {}{suffix}", self.pod, self.container)
    }
}

/// A log, and how it relates to later events.
#[derive(Debug, Clone, Copy)]
pub(super) struct DatedLog<'a> {
    pub(super) log: &'a Log,
    /// Whether later events have superseded the log.
    pub(super) is_outdated: bool,
    /// Whether a full backup has succeeded since. For other clients, such as the binlog collector,
    /// this proves only that the storage is reachable.
    pub(super) has_later_success: bool,
}

impl<'a> DatedLog<'a> {
    /// Wraps a log that describes the current state.
    pub(super) fn current(log: &'a Log) -> Self {
        Self {
            log,
            is_outdated: false,
            has_later_success: false,
        }
    }
}

/// The result of scanning one log.
#[derive(Debug, Clone, Default)]
pub struct Log {
    /// The name of the log in reports.
    pub name: String,
    /// The source of the log and the objects that it belongs to.
    pub context: LogContext,
    /// The number of lines.
    pub line_count: u64,
    /// The size in bytes.
    pub byte_count: u64,
    /// Whether a line was too long to read in full.
    pub(super) has_overlong_line: bool,
    /// Set if the log has so many unknown errors that the scanner searched a part of it only for
    /// known ones. The value is the number of the last line of that part.
    pub(super) partly_read_until: Option<u64>,
    /// The matching lines, grouped by signature, in order of first occurrence.
    pub sightings: Vec<MatchedLines>,
    /// The position of the latest line that reports an uploaded chunk of a full backup.
    pub last_chunk_upload: Option<u64>,
    /// The position of the latest line that reports an uploaded binlog.
    pub last_binlog_upload: Option<u64>,
    /// The line at `last_chunk_upload`, with its time and its pod.
    pub(super) last_chunk_line: Option<LinePosition>,
    /// The line at `last_binlog_upload`.
    pub(super) last_binlog_line: Option<LinePosition>,
    /// The last few lines that have words, with secrets redacted.
    pub(super) last_lines: Vec<MatchedLine>,
    /// A probe's summary of its steps. Empty for other logs.
    pub probe_summary: String,
    /// The proxy that a probe went through.
    pub(super) proxy: Option<String>,
    /// Whether a probe has a failure that the proxy may have caused.
    pub(super) has_proxy_failure: bool,
    /// A message for each test object that a probe may have left in the bucket.
    pub leftover_warnings: Vec<String>,
}

/// A group of log lines that match the same signature, mention the same host and come from the same
/// pod.
#[derive(Debug, Clone)]
pub struct MatchedLines {
    /// The signature that the lines match.
    pub(crate) signature: &'static Signature,
    /// The host or service that the lines mention.
    pub(super) subject: LineSubject,
    /// Whether the binlog collector wrote the lines.
    pub(super) is_from_collector: bool,
    /// The pod that wrote the lines, if the log combines several pods.
    pub(super) writer_pod: Option<String>,
    /// The object that lines of the operator are about.
    object: Option<ReconciledObject>,
    /// The job that the lines are from.
    pub(super) job: Option<Job>,
    /// Whom the failing call went to, as far as the lines themselves show it.
    pub(super) peer: Peer,
    /// Set if the latest line is the status of an object.
    pub(super) status: Option<StatusDetail>,
    /// How many lines match.
    pub(crate) count: u64,
    /// The position of the earliest line in chronological order, starting at 1.
    pub(crate) first_position: u64,
    /// The position of the latest line.
    pub(crate) last_position: u64,
    /// The timestamp of the earliest line, if it has one.
    pub(super) first_time: Option<LogTime>,
    /// The timestamp of the latest line, if it has one.
    pub(super) last_time: Option<LogTime>,
    /// The first few distinct lines, with secrets redacted.
    pub(crate) sample_lines: Vec<MatchedLine>,
    /// The latest line, with secrets redacted.
    pub(super) latest_line: MatchedLine,
}

/// A log line that matches a signature.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct MatchedLine {
    /// The line number, starting at 1.
    pub(crate) number: u64,
    /// The text, with secrets redacted.
    pub(crate) text: String,
    /// The parsed parts of the line.
    pub(super) fields: ErrorFields,
}

/// The number of distinct lines that a group keeps.
const MAX_SAMPLE_LINES: usize = 4;
/// Bounds memory use: beyond this limit, matches are no longer grouped by host and pod.
const MAX_GROUPS_PER_SIGNATURE: usize = 32;

impl Log {
    /// Returns the pod that uploaded the last chunk, if the log combines several pods.
    pub(super) fn uploader_pod(&self) -> Option<&String> {
        self.last_chunk_line.as_ref()?.writer_pod.as_ref()
    }

    /// Returns whether any line has the `wanted` meaning.
    pub(super) fn has_line_meaning(&self, wanted: LineMeaning) -> bool {
        self.sightings
            .iter()
            .any(|matched| matched.signature.meaning == wanted)
    }

    /// Adds the match `found`, which is at line `number`, to its group in `sightings`. Returns the
    /// index of that group.
    pub(super) fn record_match(
        &mut self,
        found: &LineMatch,
        number: u64,
        time: Option<LogTime>,
    ) -> usize {
        let is_from_collector = self.context.is_from_collector || found.is_from_collector;
        let is_similar = |matched: &MatchedLines| {
            std::ptr::eq(matched.signature, found.signature)
                && matched.is_from_collector == is_from_collector
                && (matched.job, matched.peer) == (found.job, found.peer)
        };
        let find_group = |group: (&LineSubject, &Option<String>, &Option<ReconciledObject>)| {
            self.sightings.iter().position(|matched| {
                is_similar(matched)
                    && (&matched.subject, &matched.writer_pod, &matched.object) == group
            })
        };

        let mut group = (&found.subject, &found.writer_pod, &found.object);
        let mut index = find_group(group);
        if index.is_none()
            && self
                .sightings
                .iter()
                .filter(|matched| is_similar(matched))
                .count()
                >= MAX_GROUPS_PER_SIGNATURE
        {
            group = (&LineSubject::Unknown, &None, &None);
            index = find_group(group);
        }

        let line = MatchedLine {
            number,
            text: found.excerpt.clone(),
            fields: found.fields.clone(),
        };
        if let Some(index) = index {
            self.sightings[index].add_line(line, time);
            return index;
        }

        self.sightings.push(MatchedLines {
            signature: found.signature,
            subject: group.0.clone(),
            is_from_collector,
            writer_pod: group.1.clone(),
            object: group.2.clone(),
            job: found.job,
            peer: found.peer,
            status: None,
            count: 1,
            first_position: number,
            last_position: number,
            first_time: time,
            last_time: time,
            sample_lines: vec![line.clone()],
            latest_line: line,
        });
        self.sightings.len() - 1
    }
}

impl MatchedLines {
    fn add_line(&mut self, line: MatchedLine, time: Option<LogTime>) {
        self.count += 1;
        self.last_position = line.number;
        self.last_time = time;

        let is_like = |sample: &MatchedLine| {
            sample.text == line.text || differ_only_in_digits(&sample.text, &line.text)
        };
        if self.sample_lines.len() < MAX_SAMPLE_LINES && !self.sample_lines.iter().any(is_like) {
            self.sample_lines.push(line.clone());
        }
        self.latest_line = line;
    }

    /// Returns whether `other` is about the cluster of these lines, or `None` if that is unknown.
    /// Lines that name no object are taken to be about the only cluster of their log.
    pub(super) fn has_same_cluster(&self, other: &Self) -> Option<bool> {
        match &self.object {
            Some(object) => object.has_same_cluster(other.object.as_ref()?),
            None => Some(true),
        }
    }

    /// Returns whether the lines report an error, other than one of a service that backups do not
    /// need.
    pub(super) fn is_relevant_error(&self) -> bool {
        let is_unneeded_service =
            matches!(&self.subject, LineSubject::Service(service, _) if service.cause.is_none());
        self.signature.is_error() && !is_unneeded_service
    }
}

/// Returns whether two lines differ only in digits, such as timestamps, retry counts or chunk
/// numbers.
pub(super) fn differ_only_in_digits(left: &str, right: &str) -> bool {
    let is_kept = |byte: &u8| !byte.is_ascii_digit();
    left.bytes()
        .filter(is_kept)
        .eq(right.bytes().filter(is_kept))
}
