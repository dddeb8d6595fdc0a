//! Streams a log and records the lines that match a signature (a known message pattern).
//!
//! Few lines match, so the scanner first searches for *triggers*: the phrases of which a signature
//! needs at least one. A line with a trigger is a *candidate*. It is redacted as a whole, and then
//! an excerpt around the trigger is matched. Memory use does not grow with the size of the log.

use std::collections::HashMap;
use std::sync::LazyLock;

use memchr::{memchr, memchr_iter, memrchr};
use regex::bytes::Regex;

use super::chronology::LinePosition;
use super::evidence::{Log, LogContext};
use super::line_decoder::{LineDecoder, MAX_LINE_BYTES, truncate_overlong};
use super::line_text::{excerpt_around, unescape_quotes};
use super::log_metadata::pod_prefix;
use super::log_time::LogTime;
use super::matcher::Matcher;
use super::signature::Signature;
use super::signature_table::SIGNATURES;
use super::uploads::Uploads;
use crate::redact::line::{MultilineRedactor, decode_log_line, redact_line};

/// The maximum number of lines in the match cache.
const MAX_CACHED_LINES: usize = 64;
/// The maximum length of a cached line, and how much of a line is searched for its timestamp.
const MAX_SHORT_LINE_LENGTH: usize = 4096;

/// Matches the timestamps at the start of a line. `kubectl logs --timestamps` adds a second one.
static LEADING_TIMESTAMPS: LazyLock<Regex> = LazyLock::new(|| {
    // `2026-11-22`, `2026/11/22` or xbcloud's `261122`.
    let date = r"(?:\d{4}[-/]\d\d[-/]\d\d|\d{6})";
    let time = r"\d{1,2}:\d\d:\d\d(?:[.,]\d+)?";
    let zone = r"(?:Z|[+-]\d\d:?\d\d)?";
    Regex::new(&format!(r"(?-u)^(?:{date}(?:T| +){time}{zone}\s+)+"))
        .expect("the pattern is a constant that the tests compile")
});

/// The result of matching a candidate.
#[derive(Clone, Default)]
struct LineMatch {
    signatures: Vec<&'static Signature>,
    /// The part of the line that was matched, with secrets redacted.
    excerpt: String,
}

/// Reads one log.
pub struct Scanner {
    /// The result so far.
    log: Log,
    decoder: LineDecoder,
    /// The redaction state, for secrets that span several lines.
    redactor: MultilineRedactor,
    /// Caches match results by the line without its timestamp.
    match_cache: HashMap<Vec<u8>, LineMatch>,
    uploads: Uploads<LinePosition>,
}

impl Scanner {
    /// Creates a scanner for a user-supplied log or a probe.
    pub fn new(name: impl Into<String>) -> Self {
        Self::with_context(name, LogContext::default())
    }

    /// Creates a scanner for a log whose source is known.
    pub fn with_context(name: impl Into<String>, context: LogContext) -> Self {
        let log = Log {
            name: name.into(),
            context,
            ..Log::default()
        };

        Self {
            log,
            decoder: LineDecoder::default(),
            redactor: MultilineRedactor::default(),
            match_cache: HashMap::new(),
            uploads: Uploads::NONE,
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
        self.scan_lines(&lines);
    }

    /// Records a line under the given signatures, without matching its text.
    pub(super) fn feed_known_line(&mut self, signature_ids: &[&str], line: &str) {
        self.log.byte_count += line.len() as u64 + 1;
        self.log.line_count += 1;
        let text = redact_line(line);
        for signature in SIGNATURES
            .iter()
            .filter(|signature| signature_ids.contains(&signature.id))
        {
            self.log.record_match(
                signature,
                self.log.line_count,
                &text,
                LogTime::from_line(&text),
            );
        }
    }

    /// Scans the remaining buffered input and returns the result.
    pub fn finish(mut self) -> Log {
        self.log.has_overlong_line |= self.decoder.has_overlong_line;
        let rest = std::mem::take(&mut self.decoder).finish();
        self.scan_lines(&rest);
        // Count a last line that has no line break.
        self.log.line_count += u64::from(!rest.is_empty() && !rest.ends_with(b"\n"));
        self.log.order_by_time(self.uploads);
        self.log
    }

    /// Scans a block of whole lines, jumping from one candidate line to the next. The lines between
    /// them are only counted and shown to the redactor, because a multiline secret may start there.
    fn scan_lines(&mut self, block: &[u8]) {
        let matcher = Matcher::get();
        let mut line_number = self.log.line_count + 1;
        // The start of the first line that has not been counted yet.
        let mut cursor = 0;
        while let Some(trigger_offset) = matcher.find_trigger(block, cursor) {
            let (start, end) = line_bounds(block, trigger_offset);
            let skipped_lines = &block[cursor..start];
            line_number += count_lines(skipped_lines);
            self.redactor.skip(skipped_lines);

            self.scan_candidate(&block[start..end], line_number);
            line_number += 1;
            cursor = (end + 1).min(block.len());
        }
        self.redactor.skip(&block[cursor..]);

        self.record_uploads(block);
        self.log.line_count += count_lines(block);
    }

    /// Records the upload messages in a block that `log.line_count` does not include yet.
    fn record_uploads(&mut self, block: &[u8]) {
        let first_line_number = self.log.line_count + 1;
        let uploads = Matcher::get().find_uploads(block).map_positions(|offset| {
            let (start, end) = line_bounds(block, offset);
            let line = decode_line_start(&block[start..end]);
            LinePosition {
                number: first_line_number + count_lines(&block[..offset]),
                at: LogTime::from_line(&line),
                writer_pod: pod_prefix(&line).map(str::to_owned),
            }
        });
        self.uploads.append(uploads);
    }

    /// Records the signatures that a candidate matches.
    fn scan_candidate(&mut self, line: &[u8], line_number: u64) {
        self.log.has_overlong_line |= line.len() > MAX_LINE_BYTES;

        let LineMatch {
            signatures,
            excerpt,
        } = self.match_with_cache(line);
        let time = LogTime::from_line(&decode_line_start(line));
        for signature in signatures {
            self.log
                .record_match(signature, line_number, &excerpt, time);
        }
    }

    /// Redacts and matches a candidate. Errors tend to repeat, so results are cached. Lines that
    /// start or continue a multiline secret are not, because the redactor has to see them.
    fn match_with_cache(&mut self, line: &[u8]) -> LineMatch {
        let cache_key = strip_timestamps(line);
        let starts_outside_secret = self.redactor.is_idle();
        if starts_outside_secret && let Some(cached) = self.match_cache.get(cache_key) {
            return cached.clone();
        }

        let text = decode_log_line(&truncate_overlong(line));
        let line_match = match_line(self.redactor.redact_next(&text));

        let ends_outside_secret = self.redactor.is_idle();
        let fits_in_cache =
            line.len() < MAX_SHORT_LINE_LENGTH && self.match_cache.len() < MAX_CACHED_LINES;
        if starts_outside_secret && ends_outside_secret && fits_in_cache {
            self.match_cache
                .insert(cache_key.to_vec(), line_match.clone());
        }
        line_match
    }
}

/// Decodes enough of a line to read its timestamp and its pod.
fn decode_line_start(line: &[u8]) -> String {
    decode_log_line(&line[..line.len().min(MAX_SHORT_LINE_LENGTH)])
}

/// Matches a redacted line against the signatures.
fn match_line(line: String) -> LineMatch {
    // Unescaping can make another secret recognizable, so redact the line again.
    let line = if line.contains('\\') {
        redact_line(&unescape_quotes(&line))
    } else {
        line
    };
    let matcher = Matcher::get();
    let Some(trigger_offset) = matcher.find_trigger(line.as_bytes(), 0) else {
        return LineMatch::default();
    };

    let excerpt = excerpt_around(&line, trigger_offset);
    LineMatch {
        signatures: matcher.matching_signatures(excerpt),
        excerpt: excerpt.to_owned(),
    }
}

/// Returns the start and end of the line that contains `offset`.
fn line_bounds(block: &[u8], offset: usize) -> (usize, usize) {
    let start = memrchr(b'\n', &block[..offset]).map_or(0, |end| end + 1);
    (
        start,
        memchr(b'\n', &block[offset..]).map_or(block.len(), |end| offset + end),
    )
}

/// Returns a line without its leading timestamps.
fn strip_timestamps(line: &[u8]) -> &[u8] {
    LEADING_TIMESTAMPS
        .find(line)
        .map_or(line, |timestamps| &line[timestamps.end()..])
}

/// Returns how many lines end in a block.
fn count_lines(block: &[u8]) -> u64 {
    memchr_iter(b'\n', block).count() as u64
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the signature id, count, first line and last line of each sighting.
    fn scan(text: &[u8], block_size: usize) -> Vec<(&'static str, u64, u64, u64)> {
        let mut scanner = Scanner::new("x");
        text.chunks(block_size).for_each(|part| scanner.feed(part));
        let log = scanner.finish();
        log.sightings
            .iter()
            .map(|sighting| {
                (
                    sighting.signature.id,
                    sighting.count,
                    sighting.first_position,
                    sighting.last_position,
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
        let sighting = scanner.finish().sightings.remove(0);

        assert_eq!(
            (
                sighting.count,
                sighting.first_position,
                sighting.last_position,
                sighting.sample_lines.len()
            ),
            (61, 1, 61, 2)
        );
        assert_eq!(
            sighting.sample_lines[0].text,
            "2026-11-22T10:00:00.5Z password=*** (AccessDenied)"
        );
    }

    #[test]
    fn lines_that_differ_in_an_address_after_the_timestamp_are_matched_separately() {
        // Port 3306 is the database's, so only the second line is about a storage.
        let log = b"2026-11-22T10:00:00Z 10.0.0.1:3306 curl: connection refused\n\
                    2026-11-22T10:00:01Z 10.0.0.2:9000 curl: connection refused\n";
        let sightings = scan(log, log.len());
        assert!(
            sightings.contains(&("network-broken", 1, 2, 2)),
            "{sightings:?}"
        );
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
