//! Interprets a group of matched lines in the context of its log: which cause it
//! points to, with what confidence, and whether a later line shows that the problem is resolved.
//!
//! Each group matches a signature (a known message). A probe is a series of test requests from
//! this machine, and the collector is the pod that uploads binlogs.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use jiff::SignedDuration;
use regex::Regex;

use super::peer::{max_confidence_in_peer, relevance};
use super::server_log::is_from_server;
use crate::diagnose::classify::signature::{LineMeaning, Specificity};
use crate::diagnose::classify::{SCHEDULE_SIGNATURE, UPLOAD_SIGNATURE};
use crate::diagnose::evidence::{Log, LogOrigin, MatchedLine, MatchedLines};
use crate::diagnose::parse::{Client, Step};
use crate::diagnose::probe::results::{is_probe, max_confidence};
use crate::diagnose::remedy::endpoint_mistakes::has_unknown_aws_region;
use crate::diagnose::scan::line_subject::{Relevance, StorageHosts};
use crate::diagnose::text::event_row::event_age;
use crate::diagnose::text::line_text::regex;
use crate::model::cause::{Cause, Confidence, Side};
use crate::model::job::Job;

/// Matches the part number of an upload, in a URL or in xbcloud's format, or the request that
/// completes an upload.
static UPLOAD_PART: LazyLock<Regex> =
    LazyLock::new(|| regex(r"(?i)partNumber=(\d+)|\.(\d{20})\b|CompleteMultipartUpload"));

/// The id of the signature for a nearly empty backup.
const EMPTY_BACKUP_SIGNATURE: &str = "empty-backup";
/// Phrases of clients that backup pods do not run (except `mc` in old operator versions). The last
/// one is restic's.
const MANUAL_CLIENT_PHRASES: &str =
    "mc: <|curl: (|* connect to|* Failed to connect|s3cmd|rclone|s5cmd|unable to open config file";
/// How often one connection check of xbcloud tries `bucket.host`: once per signature version. It
/// tries the plain host as often, and prints nothing if that answers with an error status.
const BUCKET_HOST_ATTEMPTS: u64 = 2;
/// The id of the signature for a gap in the binlogs, which later uploads do not close.
const GAP_SIGNATURE: &str = "gap";
/// The id of the signature for a backup that is not in its folder.
const MISSING_BACKUP_SIGNATURE: &str = "backup-not-found";
/// How often a normal line has to appear to show a loop.
const MIN_REPETITIONS: u64 = 3;
/// The maximum number of lines between a command and its error.
const MAX_COMMAND_DISTANCE: u64 = 4;

/// How much later an error must be to supersede another. Retries of one backup can log both within
/// this time.
pub(super) const SUPERSEDE_AFTER: SignedDuration = SignedDuration::from_hours(1);

/// The interpretation of a group of matched lines.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Meaning {
    pub(crate) cause: Cause,
    pub(crate) confidence: Confidence,
    /// Whether the lines concern a storage or another host.
    pub(crate) relevance: Relevance,
}

/// Interprets `matched`. Returns `None` if it shows no cause, or concerns a service that backups
/// do not need.
pub(super) fn interpret(
    log: &Log,
    matched: &MatchedLines,
    hosts: &StorageHosts,
) -> Option<Meaning> {
    let (cause, confidence) = match matched.signature.meaning {
        _ if matched.signature.id == SCHEDULE_SIGNATURE && !is_repeated_for_one_name(matched) => {
            return None;
        }
        // Ignore the rejected signature of an upload if other requests were rejected too. Those
        // already show the cause, which is a wrong secret key.
        _ if matched.signature.id == UPLOAD_SIGNATURE && has_rejected_read(log) => return None,
        LineMeaning::Cause(cause, confidence) => adjust_for_log(log, matched, cause, confidence),
        // xbcloud tries `bucket.host` first. It is only a DNS failure if path-style access fails
        // too.
        LineMeaning::UnresolvedBucketHost if is_endpoint_unresolvable(log, matched) => {
            (Cause::DnsFailure, Confidence::Likely)
        }
        LineMeaning::ConnectionBroke if accepted_earlier_parts(log, matched) => {
            (Cause::ConnectionLost, Confidence::Likely)
        }
        LineMeaning::ConnectionBroke => (Cause::EndpointUnreachable, Confidence::Likely),
        _ => return None,
    };

    // A user's command may use another network path and another key than the pods.
    let may_affect_only_user = (cause.is_connection_failure() || cause.is_credential_failure())
        && is_from_manual_command(log, matched);
    let limit = if may_affect_only_user {
        Confidence::Possible
    } else {
        max_confidence(log, cause)
    };
    let source_limit = log.context.max_confidence.unwrap_or(Confidence::Certain);
    let confidence = confidence.min(limit).min(source_limit);

    let relevance = relevance(log, matched, hosts);
    let (cause, confidence) = match relevance {
        Relevance::Storage => (
            cause,
            confidence.min(max_confidence_in_peer(log, matched, hosts)),
        ),
        Relevance::Service(service) => (service.cause?, confidence.min(Confidence::Likely)),
        Relevance::Unrelated | Relevance::Unidentified => (cause, Confidence::Possible),
    };

    Some(Meaning {
        cause,
        confidence,
        relevance,
    })
}

/// Returns whether the server has rejected the signature of a request that is no upload.
fn has_rejected_read(log: &Log) -> bool {
    let mut meanings = log
        .sightings
        .iter()
        .map(|matched| matched.signature.meaning);
    meanings.any(|meaning| matches!(meaning, LineMeaning::Cause(Cause::SecretKeyWrong, _)))
}

/// Returns whether the operator logs a line again and again for the same object, whose name is the
/// last field of the line.
fn is_repeated_for_one_name(matched: &MatchedLines) -> bool {
    let lines = matched.sample_lines.iter().chain([&matched.latest_line]);
    let names: BTreeSet<&str> = lines
        .filter_map(|line| line.text.rsplit(':').next())
        .collect();
    matched.count >= MIN_REPETITIONS * names.len() as u64
}

/// Returns whether the lines come from a probe or a manual command instead of a pod.
pub(super) fn is_from_outside(log: &Log, matched: &MatchedLines) -> bool {
    is_probe(&log.name) || is_from_manual_command(log, matched)
}

/// Returns whether the lines are output of a command that a user ran, judging by the nearest
/// command line or else by the client.
fn is_from_manual_command(log: &Log, matched: &MatchedLines) -> bool {
    let commands = log.sightings.iter().filter(|other| {
        matches!(
            other.signature.meaning,
            LineMeaning::ManualCommand | LineMeaning::ScriptCommand
        )
    });
    let commands: Vec<(u64, LineMeaning)> = commands
        .flat_map(|other| {
            other
                .sample_lines
                .iter()
                .map(|line| (line.number, other.signature.meaning))
        })
        .collect();

    let is_manual = |line: &MatchedLine| {
        let distance = |position: u64| line.number.abs_diff(position);
        let nearby = commands
            .iter()
            .filter(|(position, _)| distance(*position) <= MAX_COMMAND_DISTANCE);
        match nearby.min_by_key(|(position, _)| distance(*position)) {
            // A timestamp suggests a pod's log, even next to a typed command.
            Some((_, meaning)) => {
                *meaning == LineMeaning::ManualCommand && matched.last_time.is_none()
            }
            None => MANUAL_CLIENT_PHRASES
                .split('|')
                .any(|phrase| line.text.contains(phrase)),
        }
    };

    log.context.source == LogOrigin::Supplied && matched.sample_lines.iter().all(is_manual)
}

/// Adjusts the cause and confidence of a signature to the log in which it matched.
fn adjust_for_log(
    log: &Log,
    matched: &MatchedLines,
    cause: Cause,
    confidence: Confidence,
) -> (Cause, Confidence) {
    match cause {
        Cause::EndpointUnreachable | Cause::DnsFailure if has_unknown_aws_region(matched) => {
            (Cause::RegionMismatch, Confidence::Likely)
        }
        // Neither a probe nor MinIO writes to a buffer volume. So a full disk in their logs is the
        // storage's disk.
        Cause::BufferFull if is_probe(&log.name) || is_from_server(log, matched) => {
            (Cause::StorageFull, confidence.min(Confidence::Likely))
        }
        // Chunks were uploaded to S3, so this backup did not use a volume
        // (docs/internals/operator.md 12.23).
        Cause::BufferFull
            if matched.signature.id == EMPTY_BACKUP_SIGNATURE
                && log.last_chunk_upload.is_some() =>
        {
            (Cause::DatabaseSide, Confidence::Possible)
        }
        // The key worked earlier in this log, so a proxy or a clock may be at fault.
        Cause::SecretKeyWrong
            if is_upload_before(log.last_chunk_upload, matched)
                || is_upload_before(log.last_binlog_upload, matched) =>
        {
            (cause, Confidence::Possible)
        }
        _ => (cause, confidence),
    }
}

/// Returns whether the failing run had uploaded something before the error. An earlier backup or
/// another pod does not count, because it may have used other settings or another storage.
pub(crate) fn has_earlier_upload(log: &Log, matched: &MatchedLines) -> bool {
    if matched.is_from_collector {
        return is_upload_before(log.last_binlog_upload, matched);
    }

    let has_uploader_finished = log.sightings.iter().any(|other| {
        other.signature.meaning == LineMeaning::Succeeded
            && Some(other.last_position) > log.last_chunk_upload
    });
    is_upload_before(log.last_chunk_upload, matched)
        && log.uploader_pod() == matched.writer_pod.as_ref()
        && !has_uploader_finished
}

/// Returns whether there is an upload, and it does not come after the last line of `matched`.
fn is_upload_before(upload_position: Option<u64>, matched: &MatchedLines) -> bool {
    upload_position.is_some_and(|position| position <= matched.last_position)
}

/// Returns whether there is an upload, and it comes after the last line of `matched`.
fn is_upload_after(upload_position: Option<u64>, matched: &MatchedLines) -> bool {
    upload_position.is_some_and(|position| position > matched.last_position)
}

/// Returns whether xbcloud's connection check failed because no form of the endpoint's name
/// resolved.
fn is_endpoint_unresolvable(log: &Log, dns_errors: &MatchedLines) -> bool {
    let failed_checks: u64 = log
        .sightings
        .iter()
        .filter(|matched| matched.signature.id == "xbcloud-probe")
        .map(|matched| matched.count)
        .sum();
    let got_past_dns = |matched: &MatchedLines| match matched.signature.meaning {
        LineMeaning::Cause(cause, _) => {
            // `aws-connect` proves nothing: the AWS CLI prints it for DNS failures too.
            cause.side() == Side::Storage
                && matched.signature.id != "aws-connect"
                && cause != Cause::DnsFailure
        }
        LineMeaning::Succeeded | LineMeaning::Connected => true,
        _ => false,
    };

    let has_failed_for_plain_host = dns_errors.count > failed_checks * BUCKET_HOST_ATTEMPTS
        || log
            .sightings
            .iter()
            .any(|matched| matched.signature.id == "aws-connect");

    failed_checks > 0
        && has_failed_for_plain_host
        && log.last_chunk_upload.is_none()
        && !log.sightings.iter().any(got_past_dns)
}

/// Returns whether the storage accepted parts of an upload before the connection broke, which shows
/// that it is up.
fn accepted_earlier_parts(log: &Log, matched: &MatchedLines) -> bool {
    // The bucket check is the first request of a new run, so no earlier upload belongs to that run.
    if matched.latest_line.fields.step == Some(Step::CheckBucket) {
        return false;
    }

    // S3 numbers parts from 1 (first group), and xbcloud from 0 (second group).
    let is_later_part = |found: regex::Captures<'_>| match (found.get(1), found.get(2)) {
        (Some(number), _) => number.as_str() != "1",
        (None, Some(number)) => number.as_str().bytes().any(|digit| digit != b'0'),
        // `CompleteMultipartUpload` comes after all parts.
        (None, None) => true,
    };
    let mut lines = log
        .sightings
        .iter()
        .flat_map(|matched| &matched.sample_lines);

    // Either an upload is logged before the error, or a line names a later part.
    has_earlier_upload(log, matched)
        || lines.any(|line| UPLOAD_PART.captures(&line.text).is_some_and(is_later_part))
}

/// Returns whether the binlog collector logged an error after its last upload.
pub(super) fn collector_fails(log: &Log) -> bool {
    let mut collector_matches = log
        .sightings
        .iter()
        .filter(|matched| matched.is_from_collector);

    collector_matches.any(|matched| {
        matched.is_relevant_error()
            && log
                .last_binlog_upload
                .is_none_or(|upload| upload < matched.last_position)
    })
}

/// The state of an error at the end of its log.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Resolution {
    Resolved,
    Ongoing,
    /// Something has succeeded, but it is unknown whether that was after the error, or in its cluster.
    Unknown,
}

/// Checks whether a later success or upload in the log resolves the error.
pub(crate) fn resolution(log: &Log, matched: &MatchedLines, cause: Cause) -> Resolution {
    let matches_of = |meaning: LineMeaning| {
        log.sightings
            .iter()
            .filter(move |other| other.signature.meaning == meaning)
    };
    // A later line of the same pod can end the fault, if the fault's signature lists it in
    // `ended_by`. The rows of `kubectl get events` need not be in order, so compare their ages too.
    let endings = matches_of(LineMeaning::Progress).filter(|other| {
        matched.signature.ended_by.contains(&other.signature.id)
            && other.writer_pod == matched.writer_pod
            && other.last_position > matched.last_position
            && event_age(&other.latest_line.text) <= event_age(&matched.latest_line.text)
    });
    // A log from a live cluster has only the lines about that cluster.
    let is_same_cluster: Vec<Option<bool>> = endings
        .map(|other| match log.context.source {
            LogOrigin::Supplied => matched.has_same_cluster(other),
            LogOrigin::Container | LogOrigin::ObjectStatus => Some(true),
        })
        .collect();
    if is_same_cluster.contains(&Some(true)) {
        return Resolution::Resolved;
    }
    if is_same_cluster.contains(&None) {
        return Resolution::Unknown;
    }

    // One entry for each success. `None` if its order relative to the error is unknown.
    let success_is_later: Vec<Option<bool>> = matches_of(LineMeaning::Succeeded)
        .map(|other| is_later(other, matched))
        .collect();
    let has_succeeded = success_is_later.contains(&Some(true));
    let is_same_pod = log.uploader_pod() == matched.writer_pod.as_ref();
    // A backup script reports a missing backup when it clears the folder before its upload.
    let is_from_clearing = matched.signature.id == MISSING_BACKUP_SIGNATURE
        && is_same_pod
        && !log
            .sightings
            .iter()
            .any(|other| other.job.is_some_and(Job::is_restore));
    // An error without a known cause counts as over if the upload went on.
    let is_ended_by_uploads = matches!(cause.side(), Side::Storage | Side::None)
        || cause == Cause::ClientTimeout
        || is_from_clearing;

    if matched.is_from_collector {
        let uploads_resumed = is_upload_after(log.last_binlog_upload, matched)
            && matched.signature.id != GAP_SIGNATURE;
        // A successful backup shows only that the storage is reachable, not that the collector
        // works.
        let is_resolved = uploads_resumed || (cause.is_connection_failure() && has_succeeded);
        return if is_resolved {
            Resolution::Resolved
        } else {
            Resolution::Ongoing
        };
    }

    // Later chunks do not resolve the error if the client abandoned an upload after it.
    let last_abandoned_upload = matches_of(LineMeaning::UploadAbandoned)
        .map(|other| other.last_position)
        .max();
    let uploads_resumed = is_ended_by_uploads
        && is_upload_after(log.last_chunk_upload, matched)
        && last_abandoned_upload.is_none_or(|position| position < matched.last_position);
    let is_order_unknown = success_is_later.contains(&None) || (uploads_resumed && !is_same_pod);

    // xbcloud tries several forms of the address until one connects.
    let has_connected = cause.is_connection_failure()
        && matched.latest_line.fields.client == Some(Client::Xbcloud)
        && matches_of(LineMeaning::Connected).any(|other| {
            other.writer_pod == matched.writer_pod && other.last_position > matched.last_position
        });

    if has_succeeded || has_connected || (uploads_resumed && is_same_pod) {
        Resolution::Resolved
    } else if is_order_unknown {
        Resolution::Unknown
    } else {
        Resolution::Ongoing
    }
}

/// Returns whether `closing` is a closing line that another error of its log explains.
pub(super) fn is_explained_closing_line(
    log: &Log,
    closing: &MatchedLines,
    cause: Cause,
    hosts: &StorageHosts,
) -> bool {
    let explains = |error: &MatchedLines| {
        let error_cause = match interpret(log, error, hosts) {
            Some(meaning) if meaning.relevance == Relevance::Unrelated => return false,
            Some(meaning) => meaning.cause,
            // Without a cause, only the order connects the error to the closing line.
            None if error.first_position > closing.last_position => return false,
            None => Cause::CannotTell,
        };
        error_cause != cause && resolution(log, error, error_cause) == Resolution::Ongoing
    };
    let is_closing = |matched: &MatchedLines| matched.signature.specificity == Specificity::Closing;

    is_closing(closing)
        && log
            .sightings
            .iter()
            .any(|other| other.is_relevant_error() && !is_closing(other) && explains(other))
}

/// Returns whether `matched` ends after `other`, or `None` if that is unknown.
///
/// Timestamps take precedence over line order, because logs get sorted and concatenated. Between
/// different pods, line order means nothing, and a short time gap is not enough: pods that run in
/// parallel can have different outcomes.
fn is_later(matched: &MatchedLines, other: &MatchedLines) -> Option<bool> {
    let is_same_pod = matched.writer_pod == other.writer_pod;
    if let (Some(time), Some(other_time)) = (matched.last_time, other.last_time)
        && time.is_zoned == other_time.is_zoned
        && time.at != other_time.at
    {
        let is_later = time.is_after(other_time, SignedDuration::ZERO);
        let may_be_parallel =
            !is_same_pod && is_later && !time.is_after(other_time, SUPERSEDE_AFTER);
        return if may_be_parallel {
            None
        } else {
            Some(is_later)
        };
    }

    is_same_pod.then_some(matched.last_position > other.last_position)
}
