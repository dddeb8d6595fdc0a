//! Matches one candidate line: parses and classifies it, and caches the result.

use std::collections::HashMap;
use std::sync::LazyLock;

use regex::bytes::Regex;

use super::line_subject::LineSubject;
use super::reconciled::ReconciledObject;
use super::triggers::find_reason;
use crate::diagnose::classify::signature::{LineMeaning, Signature};
use crate::diagnose::classify::{classify, classify_job_marker};
use crate::diagnose::parse::{ErrorFields, ParsedLine, Peer, detect_job, without_stack_trace};
use crate::diagnose::text::event_row::event_object;
use crate::diagnose::text::line_text::{EXCERPT_BYTES, excerpt_around, unescape_quotes};
use crate::diagnose::text::log_metadata::pod_prefix;
use crate::model::job::Job;
use crate::redact::line::redact_line;

/// The maximum number of lines in the cache.
const MAX_CACHED_LINES: usize = 1024;
/// The maximum length of a cached line.
const MAX_CACHED_LINE_BYTES: usize = 16 << 10;
/// Numbers of this length are counters and ids. Shorter ones may be ports, statuses or error numbers.
const MIN_ID_LENGTH: usize = 6;

/// Matches a timestamp: `2026-11-22T03:00:00.5Z`, `2026/11/22 03:00:00` or xbcloud's `261122 3:00:00`.
static TIMESTAMP: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(r"(?-u)\d[\d/-]{5,9}(?:T| +)\d{1,2}:\d\d:\d\d(?:[.,]\d+)?")
        .expect("the pattern is a constant that the tests compile")
});

/// A line that matches a signature.
#[derive(Debug, Clone)]
pub(crate) struct LineMatch {
    pub(crate) signature: &'static Signature,
    /// The part of the line that was matched, with secrets redacted.
    pub(crate) excerpt: String,
    pub(crate) fields: ErrorFields,
    pub(crate) subject: LineSubject,
    /// The pod that wrote the line, if the log combines several pods, or the object of an event.
    pub(crate) writer_pod: Option<String>,
    /// Set only for a line of the operator that shows a wait, or that can end one.
    pub(crate) object: Option<ReconciledObject>,
    pub(crate) is_from_collector: bool,
    pub(crate) job: Option<Job>,
    pub(crate) peer: Peer,
}

impl LineMatch {
    /// Parses and classifies a redacted line.
    pub(crate) fn find(line: String) -> Option<Self> {
        // Unescaping can make another secret recognizable, so redact the line again.
        let line = if line.contains('\\') {
            redact_line(&unescape_quotes(&line))
        } else {
            line
        };
        let reason_offset = if line.len() > EXCERPT_BYTES {
            find_reason(&line)?
        } else {
            0
        };

        let excerpt = excerpt_around(&line, reason_offset);
        let parsed = ParsedLine::parse(excerpt);
        let job = detect_job(without_stack_trace(&line));
        let signature = classify(&parsed)
            .filter(|signature| signature.is_evidence())
            .or_else(|| job.and(classify_job_marker(&parsed)))?;
        Some(Self {
            job,
            peer: parsed.peer,
            fields: parsed.fields,
            is_from_collector: parsed.is_from_collector,
            ..Self::known(signature, excerpt.to_owned())
        })
    }

    /// Assigns a redacted line to `signature` without parsing it.
    pub(crate) fn known(signature: &'static Signature, excerpt: String) -> Self {
        let is_about_waiting =
            signature.meaning == LineMeaning::Progress || !signature.ended_by.is_empty();
        Self {
            signature,
            object: is_about_waiting
                .then(|| ReconciledObject::from_line(&excerpt))
                .flatten(),
            fields: ErrorFields::default(),
            subject: LineSubject::from_line(&excerpt),
            writer_pod: pod_prefix(&excerpt)
                .map(str::to_owned)
                .or_else(|| event_object(&excerpt)),
            is_from_collector: false,
            job: None,
            peer: Peer::Unknown,
            excerpt,
        }
    }
}

/// Caches the results for lines that differ only in timestamps and ids, because errors repeat.
#[derive(Default)]
pub(crate) struct MatchCache(HashMap<CacheKey, Option<LineMatch>>);

/// A line without its timestamps and ids.
#[derive(PartialEq, Eq, Hash)]
pub(crate) struct CacheKey(Vec<u8>);

impl CacheKey {
    /// Returns `None` for a line that is too long to cache.
    pub(crate) fn new(line: &[u8]) -> Option<Self> {
        if line.len() > MAX_CACHED_LINE_BYTES {
            return None;
        }

        let line = TIMESTAMP.replace_all(line, b"T");
        let is_id_byte = |byte: &u8| byte.is_ascii_hexdigit() || *byte == b'-';
        let mut key = Vec::with_capacity(line.len());
        for token in line.split_inclusive(|byte| !is_id_byte(byte)) {
            let digit_count = token.iter().filter(|byte| byte.is_ascii_digit()).count();
            match token.last() {
                // Replace an id with `0`. Keep it before a dot or a slash, because it may then be
                // part of the name of a host or a pod.
                Some(end) if digit_count >= MIN_ID_LENGTH && !b"./".contains(end) => {
                    key.extend([b'0', *end]);
                }
                _ => key.extend_from_slice(token),
            }
        }
        Some(Self(key))
    }
}

impl MatchCache {
    /// Returns the cached result, which is itself `None` for a line without a signature.
    pub(crate) fn get(&self, key: &CacheKey) -> Option<&Option<LineMatch>> {
        self.0.get(key)
    }

    pub(crate) fn insert(&mut self, key: CacheKey, result: Option<LineMatch>) {
        // Starting over adapts the cache to a log whose messages change.
        if self.0.len() == MAX_CACHED_LINES {
            self.0.clear();
        }
        self.0.insert(key, result);
    }
}
