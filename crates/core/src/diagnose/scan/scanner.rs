//! Streams a log and records the lines that match a signature (a known message pattern).
//!
//! Few lines matter, so the scanner first searches for triggers (see [`super::triggers`]). A line
//! with a trigger is a *candidate*. It is redacted as a whole, and then parsed and classified.
//! Memory use does not grow with the size of the log.

use std::collections::BTreeMap;

use memchr::{memchr, memchr_iter, memrchr, memrchr_iter};

use super::last_lines::redact_last_lines;
use super::line_match::{CacheKey, LineMatch, MatchCache};
use super::triggers::{Triggers, UPLOAD_END, find_trigger, find_upload, has_known_phrase};
use super::uploads::{LinePosition, Uploads};
use crate::diagnose::classify::find_by_id;
use crate::diagnose::evidence::{Log, LogContext, LogOrigin};
use crate::diagnose::kubectl::{self, ObjectStatus, Reading};
use crate::diagnose::text::line_decoder::{
    LineDecoder, MAX_LINE_BYTES, MAX_PASTE_BYTES, truncate_overlong,
};
use crate::diagnose::text::log_metadata::pod_prefix;
use crate::diagnose::text::log_time::LogTime;
use crate::redact::line::{MultilineRedactor, decode_log_line, redact_line};

/// Parsing is slow, so after this many candidates without a known phrase, such lines are skipped
/// until the last `TAIL_LINES` of the log.
const MAX_UNKNOWN_CANDIDATES: usize = 1000;
const TAIL_LINES: usize = 200;
/// How much of a line is searched for its timestamp.
const MAX_LINE_START_BYTES: usize = 4096;

/// Reads one log.
pub struct Scanner {
    /// The result so far.
    log: Log,
    decoder: LineDecoder,
    /// The redaction state, for secrets that span several lines.
    redactor: MultilineRedactor,
    match_cache: MatchCache,
    /// The last line of each group, by index, if its result came from the cache. These lines are
    /// not redacted or dated until the end of the log.
    deferred_lines: BTreeMap<usize, Vec<u8>>,
    uploads: Uploads<LinePosition>,
    /// The number of candidates without a known phrase so far.
    unknown_count: usize,
    /// The last `TAIL_LINES` so far, which have not been scanned yet.
    tail: Vec<u8>,
    /// The whole input so far, while it may still be the output of `kubectl get` or `describe`.
    short_input: Option<Vec<u8>>,
}

impl Scanner {
    /// Creates a scanner for a user-supplied log or a probe.
    pub fn new(name: impl Into<String>) -> Self {
        Self::with_context(name, LogContext::default())
    }

    /// Creates a scanner for a log whose source is known.
    pub fn with_context(name: impl Into<String>, context: LogContext) -> Self {
        let short_input = (context.source == LogOrigin::Supplied).then(Vec::new);
        let log = Log {
            name: name.into(),
            context,
            ..Log::default()
        };

        Self {
            log,
            decoder: LineDecoder::default(),
            redactor: MultilineRedactor::default(),
            match_cache: MatchCache::default(),
            deferred_lines: BTreeMap::new(),
            uploads: Uploads::NONE,
            unknown_count: 0,
            tail: Vec::new(),
            short_input,
        }
    }

    /// Also undoes copy-and-paste damage, such as wrapped lines.
    #[must_use]
    pub fn with_paste_cleanup(self) -> Self {
        Self {
            decoder: LineDecoder::with_paste_cleanup(),
            ..self
        }
    }

    /// Consumes the next block of the log.
    pub fn feed(&mut self, block: &[u8]) {
        self.log.byte_count += block.len() as u64;
        let lines = self.decoder.feed(block);
        match &mut self.short_input {
            Some(input) if input.len() + lines.len() <= MAX_PASTE_BYTES => input.extend(lines),
            _ => {
                self.start_streaming();
                self.scan_lines(&lines);
            }
        }
    }

    /// Scans the input that was held back, as an ordinary log.
    fn start_streaming(&mut self) {
        if let Some(input) = self.short_input.take() {
            self.scan_lines(&input);
        }
    }

    /// Records the next line as the status of an object.
    pub(in crate::diagnose) fn feed_status(&mut self, status: ObjectStatus) {
        self.scan_tail();
        self.log.line_count += 1;
        self.record_status(status, self.log.line_count);
    }

    fn record_status(&mut self, status: ObjectStatus, line_number: u64) {
        let found = LineMatch {
            job: status.job,
            ..LineMatch::known(status.signature, redact_line(&status.text))
        };
        let index = self.log.record_match(&found, line_number, None);
        self.log.sightings[index].status = Some(status.detail);
    }

    /// Scans a whole input. The rows of a table have a meaning only together, so they are not matched
    /// one by one.
    fn scan_short_input(&mut self, input: &[u8]) {
        let mut readings = kubectl::read(&String::from_utf8_lossy(input));
        let mut others = Vec::new();
        for (index, line) in input.split_inclusive(|byte| *byte == b'\n').enumerate() {
            match readings.remove(&index) {
                None => others.extend_from_slice(line),
                Some(reading) => {
                    // Leave an empty line in its place, so that the other lines keep their numbers.
                    others.extend(line.last().filter(|byte| **byte == b'\n'));
                    if let Reading::Status(status) = reading {
                        self.record_status(status, index as u64 + 1);
                    }
                }
            }
        }
        self.scan_lines(&others);
    }

    /// Records a line under the given signatures, without matching its text.
    pub(crate) fn feed_known_line(&mut self, signature_ids: &[&str], line: &str) {
        self.start_streaming();
        self.scan_tail();
        self.log.byte_count += line.len() as u64 + 1;
        self.log.line_count += 1;
        let text = redact_line(line);
        for signature in signature_ids.iter().filter_map(|id| find_by_id(id)) {
            let found = LineMatch::known(signature, text.clone());
            self.log
                .record_match(&found, self.log.line_count, LogTime::from_line(&text));
        }
    }

    /// Scans the remaining buffered input and returns the result.
    pub fn finish(mut self) -> Log {
        self.log.has_overlong_line |= self.decoder.has_overlong_line;
        let rest = std::mem::take(&mut self.decoder).finish();
        match self.short_input.take() {
            Some(input) => self.scan_short_input(&[&input[..], &rest].concat()),
            None => self.scan_lines(&rest),
        }
        self.log.last_lines =
            redact_last_lines(&self.tail, self.log.line_count, self.redactor.fork());
        self.scan_tail();
        // Count a last line that has no line break.
        self.log.line_count += u64::from(!rest.is_empty() && !rest.ends_with(b"\n"));
        for (index, line) in &self.deferred_lines {
            let matched = &mut self.log.sightings[*index];
            matched.last_time = LogTime::from_line(&decode_line_start(line));
            let redacted = MultilineRedactor::default().redact_next(&decode_log_line(line));
            if let Some(found) = LineMatch::find(redacted) {
                matched.latest_line.text = found.excerpt;
            }
        }
        self.log.order_by_time(self.uploads);
        self.log.drop_false_successes();
        self.log.assign_jobs();
        self.log
    }

    /// Scans whole lines, except those that may be the last of the log.
    fn scan_lines(&mut self, block: &[u8]) {
        let mut lines = std::mem::take(&mut self.tail);
        lines.extend_from_slice(block);

        if let Some(line_end) = memrchr_iter(b'\n', &lines).nth(TAIL_LINES) {
            let scanned_length = self.scan_block(&lines[..=line_end], Triggers::All);
            if scanned_length <= line_end {
                self.scan_block(&lines[scanned_length..=line_end], Triggers::KnownPhrases);
                self.log.partly_read_until = Some(self.log.line_count);
            }
            lines.drain(..=line_end);
        }
        self.tail = lines;
    }

    fn scan_tail(&mut self) {
        self.unknown_count = 0;
        let tail = std::mem::take(&mut self.tail);
        self.scan_block(&tail, Triggers::All);
    }

    /// Scans a block of whole lines, jumping from one candidate line to the next. The lines between
    /// them are only counted and shown to the redactor, because a multiline secret may start there.
    ///
    /// Returns the length of the scanned part. With `Triggers::All`, that ends at the limit of
    /// unknown candidates.
    fn scan_block(&mut self, mut block: &[u8], triggers: Triggers) -> usize {
        let mut uploads = Uploads::NONE;
        let mut line_number = self.log.line_count + 1;
        // The start of the first line that has not been counted yet.
        let mut cursor = 0;
        let mut search_start = 0;
        loop {
            if triggers == Triggers::All && self.unknown_count >= MAX_UNKNOWN_CANDIDATES {
                block = &block[..search_start];
                break;
            }
            let Some(trigger) = find_trigger(block, search_start, triggers) else {
                break;
            };

            let (start, end) = line_bounds(block, trigger.offset);
            search_start = (end + 1).min(block.len());
            // Search the rest of the line for an upload message too, because the trigger may be
            // only a part of the pod's name at the start of the line.
            if let Some(kind) = trigger
                .upload
                .or_else(|| find_upload(&block[trigger.offset..end]))
            {
                uploads.push(kind, trigger.offset);
                continue;
            }

            let skipped_lines = &block[cursor..start];
            line_number += count_lines(skipped_lines);
            self.redactor.skip(skipped_lines);

            let line = &block[start..end];
            self.unknown_count += usize::from(triggers == Triggers::All && !has_known_phrase(line));
            self.scan_candidate(line, line_number);
            line_number += 1;
            cursor = search_start;
        }
        self.redactor.skip(&block[cursor..]);

        self.record_uploads(block, uploads);
        self.log.line_count += count_lines(block);
        block.len()
    }

    /// Records the upload messages in a block that `log.line_count` does not include yet.
    fn record_uploads(&mut self, block: &[u8], offsets: Uploads<usize>) {
        let first_line_number = self.log.line_count + 1;
        let uploads = offsets.map_positions(|offset| {
            let (start, end) = line_bounds(block, offset);
            let line = decode_line_start(&block[start..end]);
            LinePosition {
                number: first_line_number + count_lines(&block[..offset]),
                at: LogTime::from_line(&line),
                writer_pod: pod_prefix(&line).map(str::to_owned),
                ends_upload: line.to_ascii_lowercase().contains(UPLOAD_END),
            }
        });
        self.uploads.append(uploads);
    }

    /// Records the signature that a candidate matches. A line that starts or continues a multiline
    /// secret bypasses the cache, because the redactor has to see it.
    fn scan_candidate(&mut self, line: &[u8], line_number: u64) {
        self.log.has_overlong_line |= line.len() > MAX_LINE_BYTES;

        let cache_key = CacheKey::new(line).filter(|_| self.redactor.is_idle());
        if let Some(cached) = cache_key.as_ref().and_then(|key| self.match_cache.get(key)) {
            if let Some(found) = cached {
                let index = self.log.record_match(found, line_number, None);
                line.clone_into(self.deferred_lines.entry(index).or_default());
            }
            return;
        }

        let text = decode_log_line(&truncate_overlong(line));
        let found = LineMatch::find(self.redactor.redact_next(&text));
        if let Some(found) = &found {
            let time = LogTime::from_line(&decode_line_start(line));
            let index = self.log.record_match(found, line_number, time);
            self.deferred_lines.remove(&index);
        }
        if let Some(key) = cache_key.filter(|_| self.redactor.is_idle()) {
            self.match_cache.insert(key, found);
        }
    }
}

/// Decodes enough of a line to read its timestamp and its pod.
fn decode_line_start(line: &[u8]) -> String {
    decode_log_line(&line[..line.len().min(MAX_LINE_START_BYTES)])
}

/// Returns the start and end of the line that contains `offset`.
fn line_bounds(block: &[u8], offset: usize) -> (usize, usize) {
    let start = memrchr(b'\n', &block[..offset]).map_or(0, |end| end + 1);
    (
        start,
        memchr(b'\n', &block[offset..]).map_or(block.len(), |end| offset + end),
    )
}

/// Returns how many lines end in a block.
fn count_lines(block: &[u8]) -> u64 {
    memchr_iter(b'\n', block).count() as u64
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the signature id, count, first line and last line of each group.
    fn scan(text: &[u8], block_size: usize) -> Vec<(&'static str, u64, u64, u64)> {
        let mut scanner = Scanner::new("x");
        text.chunks(block_size).for_each(|part| scanner.feed(part));
        let log = scanner.finish();
        log.sightings
            .iter()
            .map(|matched| {
                (
                    matched.signature.id,
                    matched.count,
                    matched.first_position,
                    matched.last_position,
                )
            })
            .collect()
    }

    #[test]
    fn result_does_not_depend_on_block_size() {
        let text = b"a\nb AccessDenied\nc\nfoo NoSuchBucket\nAccess Denied\xff\n\nlast RequestTimeTooSkewed";
        let expected = vec![
            ("denied", 2, 2, 5),
            ("no-such-bucket", 1, 4, 4),
            ("skewed", 1, 7, 7),
        ];
        for block_size in [1, 2, 3, 7, 16, 1000] {
            assert_eq!(scan(text, block_size), expected, "{block_size}");
        }
    }

    #[test]
    fn a_repeated_line_has_the_time_of_its_last_occurrence() {
        let line = |minute: u32| format!("2026-11-22T10:{minute:02}:00Z (AccessDenied)\n");
        let mut scanner = Scanner::new("x");
        scanner.feed((line(1) + &line(2) + &line(9)).as_bytes());
        let at = scanner.finish().sightings[0]
            .last_time
            .map(|stamp| stamp.at.to_string());
        assert_eq!(at.as_deref(), Some("2026-11-22T10:09:00Z"));
    }

    #[test]
    fn repeated_lines_are_all_counted_but_kept_as_one_redacted_sample() {
        let line = |second: u32| {
            format!("2026-11-22T10:00:{second:02}.5Z password=sesame (AccessDenied)\n")
        };
        let log: String = (0..60)
            .map(line)
            .chain(["AccessDenied\n".to_owned()])
            .collect();
        let mut scanner = Scanner::new("x");
        scanner.feed(log.as_bytes());
        let matched = scanner.finish().sightings.remove(0);

        assert_eq!(
            (
                matched.count,
                matched.first_position,
                matched.last_position,
                matched.sample_lines.len()
            ),
            (61, 1, 61, 2)
        );
        assert_eq!(
            matched.sample_lines[0].text,
            "2026-11-22T10:00:00.5Z password=*** (AccessDenied)"
        );
    }

    #[test]
    fn lines_that_differ_in_an_address_after_the_timestamp_are_matched_separately() {
        // Port 3306 is the database's, so only the second line is about a storage.
        let log = b"2026-11-22T10:00:00Z 10.0.0.1:3306 curl: connection refused\n\
                    2026-11-22T10:00:01Z 10.0.0.2:9000 curl: connection refused\n";
        let groups = scan(log, log.len());
        assert!(groups.contains(&("network-broken", 1, 2, 2)), "{groups:?}");
    }

    #[test]
    fn the_latest_line_is_quoted_as_written_even_if_its_match_was_cached() {
        let line = |second: u32| {
            format!(
                "2026-11-22T10:00:{second:02}Z ERROR request 12345{second} password=sesame broke\n"
            )
        };
        let mut scanner = Scanner::new("x");
        scanner.feed((line(1) + &line(2) + &line(3)).as_bytes());
        let latest = scanner.finish().sightings.remove(0).latest_line;

        assert_eq!(
            (latest.number, latest.text.as_str()),
            (
                3,
                "2026-11-22T10:00:03Z ERROR request 123453 password=*** broke"
            )
        );
    }

    #[test]
    fn an_upload_counts_although_the_name_of_its_pod_has_an_error_marker() {
        let mut scanner = Scanner::new("x");
        scanner.feed(b"[pod/xb-failed-over/xtrabackup] xbcloud: successfully uploaded chunk: a\n");
        let log = scanner.finish();
        assert_eq!((log.last_chunk_upload, log.sightings.len()), (Some(1), 0));
    }

    #[test]
    fn a_flood_of_unknown_errors_hides_neither_a_known_error_nor_the_last_line() {
        let flood = "ERROR something new\n".repeat(2 * MAX_UNKNOWN_CANDIDATES);
        let log = format!("{flood}(NoSuchBucket)\n{flood}ERROR the last one\n");
        let last_line = 4 * MAX_UNKNOWN_CANDIDATES as u64 + 2;
        let parsed_count = (MAX_UNKNOWN_CANDIDATES + TAIL_LINES) as u64;

        for block_size in [7, 4096, log.len()] {
            assert_eq!(
                scan(log.as_bytes(), block_size),
                [
                    ("unexplained", parsed_count, 1, last_line),
                    ("no-such-bucket", 1, last_line / 2, last_line / 2)
                ]
            );
        }
    }

    #[test]
    fn overlong_line_is_truncated_and_flagged() {
        let text = [
            b"AccessDenied ".to_vec(),
            vec![b'x'; 5 << 20],
            b" NoSuchBucket".to_vec(),
        ]
        .concat();
        assert_eq!(scan(&text, 65_536), [("denied", 1, 1, 1)]);
        let mut scanner = Scanner::new("x");
        scanner.feed(&text);
        assert!(scanner.finish().has_overlong_line);
    }

    #[test]
    fn overlong_line_in_the_middle_of_a_block_is_flagged() {
        let log = format!("a\nAccessDenied {}\nb\n", "x".repeat(MAX_LINE_BYTES));
        let mut scanner = Scanner::new("x");
        scanner.feed(log.as_bytes());
        assert!(scanner.finish().has_overlong_line);
    }

    #[test]
    fn records_the_last_upload_and_ignores_error_codes_in_chunk_names() {
        let mut scanner = Scanner::new("x");
        scanner.feed(b"successfully uploaded chunk: a\nx\nsuccessfully uploaded chunk: AccessDenied.ibd\ny\n");
        let log = scanner.finish();
        assert_eq!(
            (log.last_chunk_upload, log.line_count, log.sightings.len()),
            (Some(3), 4, 0)
        );
    }
}
