//! Uses the results of probes as evidence. A probe is a series of test requests from this machine
//! to a storage.
//!
//! Each probe becomes a [`Log`], which is recognized by its name. A probe of one storage is never
//! evidence about another.

use crate::diagnose::classify::signature::{AccessLevel, LineMeaning};
use crate::diagnose::evidence::{Log, LogOrigin, MatchedLines};
use crate::diagnose::parse::Client;
use crate::diagnose::scan::scanner::Scanner;
use crate::diagnose::text::line_text::{endpoint, truncate_for_display};
use crate::model::cause::{Cause, Confidence};
use crate::model::probe::{ProbeFinding, ProbeLog};
use crate::redact::line::redact_line;
use crate::redact::redact_quoted;

/// The name of a probe's log. It stresses that the requests came from this machine and not from the
/// pods.
pub const PROBE_LOG_NAME: &str = "probe from here";

/// Returns the ids of the signatures for a probe's finding.
fn signature_ids(finding: ProbeFinding) -> &'static [&'static str] {
    match finding {
        ProbeFinding::Context
        | ProbeFinding::Leftover
        | ProbeFinding::Summary
        | ProbeFinding::Proxy
        | ProbeFinding::ProxyFailed => &[],
        ProbeFinding::Note => &["probe-note"],
        ProbeFinding::Responds => &["probe-answers"],
        ProbeFinding::ReadsWork => &["probe-fine", "probe-rights"],
        ProbeFinding::WritesWork => &["probe-fine", "probe-rights", "probe-wrote"],
        ProbeFinding::ServerErrors => &["probe-errors"],
        ProbeFinding::Unanswered => &["probe-unanswered"],
        ProbeFinding::NotS3 => &["probe-no-s3"],
        ProbeFinding::EnvironmentKeys => &["probe-borrowed"],
        ProbeFinding::UnusedStorage => &["probe-apart"],
        ProbeFinding::WrongSetting => &["setting"],
        ProbeFinding::ClockDiffers => &["probe-clock"],
    }
}

/// Returns the log name for a probe of `storage`.
pub fn probe_log_name(storage: &str) -> String {
    format!("{PROBE_LOG_NAME} of `{storage}`")
}

/// Converts the output of a probe into a log.
pub fn scan_probe(name: &str, probe: &ProbeLog) -> Log {
    let quote = |text: &str| truncate_for_display(&redact_quoted(&redact_line(text)));
    let mut scanner = Scanner::new(name);
    let mut summary = String::new();
    let mut leftovers = Vec::new();
    for (line, finding) in probe.lines() {
        match finding {
            Some(finding) => scanner.feed_known_line(signature_ids(finding), line),
            None => scanner.feed(format!("{line}\n").as_bytes()),
        }
        if finding == Some(ProbeFinding::Leftover) {
            let message = line.trim_start_matches(ProbeFinding::Leftover.line_prefix());
            leftovers.push(quote(message));
        }
        if finding == Some(ProbeFinding::Summary) {
            summary = quote(line.trim_start_matches(ProbeFinding::Summary.line_prefix()));
        }
    }

    Log {
        probe_summary: summary,
        proxy: probe
            .proxy()
            .map(|url| truncate_for_display(&redact_line(url))),
        has_proxy_failure: probe.contains(ProbeFinding::ProxyFailed),
        leftover_warnings: leftovers,
        ..scanner.finish()
    }
}

/// Returns whether `name` is the name of a probe's log.
pub fn is_probe(name: &str) -> bool {
    name == PROBE_LOG_NAME || probed_storage(name).is_some()
}

/// Extracts the storage from a name created by [`probe_log_name`].
pub(crate) fn probed_storage(name: &str) -> Option<&str> {
    name.strip_prefix(PROBE_LOG_NAME)?
        .strip_prefix(" of `")?
        .strip_suffix('`')
}

/// Returns whether `log` is a probe of a storage other than the failed one.
pub(crate) fn is_probe_of_other_storage(log: &Log, failed_storage: Option<&str>) -> bool {
    failed_storage
        .zip(probed_storage(&log.name))
        .is_some_and(|(failed_storage, storage)| storage != failed_storage)
}

/// Returns the highest confidence that `log` can give to `cause`.
///
/// Only probes are limited: this machine may have another network path and other trusted CAs than
/// the pods, and keys taken from the environment may belong to another storage.
pub(crate) fn max_confidence(log: &Log, cause: Cause) -> Confidence {
    if !is_probe(&log.name) {
        return Confidence::Certain;
    }
    if cause.is_connection_failure() {
        Confidence::Likely
    } else if cause.is_credential_failure()
        && log.has_line_meaning(LineMeaning::UsedEnvironmentKeys)
    {
        Confidence::Possible
    } else {
        Confidence::Certain
    }
}

/// Returns whether `log` is a probe of a storage that the next backup does not depend on.
pub(crate) fn is_unused_storage_probe(log: &Log) -> bool {
    is_probe(&log.name) && log.has_line_meaning(LineMeaning::UnusedStorage)
}

/// Returns whether a request of a probe got an error response, or none.
pub(super) fn has_failed_request(log: &Log) -> bool {
    log.sightings.iter().any(|matched| {
        // A probe logs error responses in the format of the AWS CLI.
        matched.signature.meaning == LineMeaning::Failed
            || matched.latest_line.fields.client == Some(Client::AwsCli)
    })
}

/// Returns whether a success in `log` includes a write. A probe must have written its test object
/// for that.
pub(crate) fn includes_write(log: &Log) -> bool {
    !is_probe(&log.name) || log.has_line_meaning(LineMeaning::Proves(AccessLevel::Write))
}

/// Returns whether the logs show errors, several storages were probed, and it is unknown which one
/// failed. The probes cannot be used as evidence then.
pub(crate) fn is_failed_storage_ambiguous(logs: &[Log], failed_storage: Option<&str>) -> bool {
    let probe_count = logs
        .iter()
        .filter(|log| probed_storage(&log.name).is_some())
        .count();
    failed_storage.is_none() && probe_count > 1 && logs.iter().any(is_user_log_with_errors)
}

/// Returns whether `log` comes from the user, and not from a probe or a cluster.
pub(crate) fn is_user_supplied(log: &Log) -> bool {
    log.context.source == LogOrigin::Supplied && !is_probe(&log.name)
}

fn is_user_log_with_errors(log: &Log) -> bool {
    is_user_supplied(log) && log.sightings.iter().any(MatchedLines::is_relevant_error)
}

/// Returns the matching lines of the user-supplied logs that show errors, each with the endpoint
/// that it mentions. Returns `None` if there is no such log.
pub fn error_lines(logs: &[Log]) -> Option<Vec<(&str, Option<String>)>> {
    let logs: Vec<&Log> = logs
        .iter()
        .filter(|log| is_user_log_with_errors(log))
        .collect();
    if logs.is_empty() {
        return None;
    }

    let lines = logs
        .iter()
        .flat_map(|log| &log.sightings)
        .flat_map(|matched| &matched.sample_lines);

    Some(
        lines
            .map(|line| (line.text.as_str(), endpoint(&line.text)))
            .collect(),
    )
}

/// Returns whether `log` is a probe of a named storage.
pub(crate) fn is_storage_probe(log: &Log) -> bool {
    probed_storage(&log.name).is_some()
}

/// Returns the informational notes of all probes, prefixed with the storage name if there is one.
pub(crate) fn probe_notes(logs: &[Log]) -> Vec<String> {
    let mut notes = Vec::new();
    for log in logs.iter().filter(|log| is_probe(&log.name)) {
        let groups = log
            .sightings
            .iter()
            .filter(|matched| matched.signature.meaning == LineMeaning::ProbeNote);
        for line in groups.flat_map(|matched| &matched.sample_lines) {
            let text = line
                .text
                .trim_start_matches(ProbeFinding::Note.line_prefix());
            notes.push(match probed_storage(&log.name) {
                Some(storage) => format!("`{storage}`: {text}"),
                None => text.to_owned(),
            });
        }
    }

    notes
}

/// Returns the kinds of access that the probe found to work.
pub(super) fn proven_access(log: &Log) -> Vec<AccessLevel> {
    let access_level = |meaning: LineMeaning| match meaning {
        LineMeaning::Proves(level) => Some(level),
        _ => None,
    };
    log.sightings
        .iter()
        .filter_map(|matched| access_level(matched.signature.meaning))
        .collect()
}
