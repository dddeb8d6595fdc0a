//! A log, block by block, into what its lines say. Keeps one unfinished line and a few cited ones, however long the log is; a
//! line is masked whole before anything is cut from it or looked for in it.
//! Must never judge: what lines mean together is for the ranking.

use std::collections::HashMap;

use memchr::{memchr, memchr_iter, memrchr};

use super::evidence::{About, Log};
use super::line::{around, unquoted};
use super::lines::{Lines, readable};
use super::matcher::Matcher;
use super::order::Moment;
use super::origin::writer;
use super::signature::Signature;
use super::stamp::Stamp;
use super::table::SIGNATURES;
use crate::redact::line::{Before, bare, masked_line};

/// The shortest start of a line that is taken for a time.
const TIME_MIN: usize = 15;
/// How many lines are known again.
const KNOWN_MAX: usize = 64;
/// The longest of them.
const KNOWN_LENGTH: usize = 4096;

/// What a line says: the rows that it matches, and its text, masked.
type Said = (Vec<&'static Signature>, String);

/// Reads one log.
pub struct Scanner {
    /// What it says.
    log: Log,
    lines: Lines,
    /// What the lines before say.
    before: Before,
    /// What lines say that came already.
    known: HashMap<Vec<u8>, Said>,
    /// The first and the last line that say that a binlog, and a part of a backup, was uploaded.
    progress: [Option<(Moment, Moment)>; 2],
}

impl Scanner {
    /// Returns a scanner of a log that starts.
    pub fn new(name: impl Into<String>) -> Self {
        Self::about(name, About::default())
    }

    /// Returns a scanner of a log of which it is known what it is about.
    pub fn about(name: impl Into<String>, about: About) -> Self {
        let log = Log { name: name.into(), about, ..Log::default() };
        let lines = Lines::new(false);
        let before = Before::default();
        Self { log, lines, before, known: HashMap::new(), progress: [None, None] }
    }

    /// Returns the scanner for a log that may have been pasted.
    #[must_use]
    pub fn pasted(self) -> Self {
        Self { lines: Lines::new(true), ..self }
    }

    /// Takes in a block.
    pub fn feed(&mut self, block: &[u8]) {
        self.log.bytes += block.len() as u64;
        let lines = self.lines.feed(block);
        self.read(&lines);
    }

    /// Takes in a line whose meaning is known, by the names of its rows.
    pub(super) fn state(&mut self, rows: &[&str], line: &str) {
        self.log.bytes += line.len() as u64 + 1;
        self.log.lines += 1;
        let text = masked_line(line);
        for row in SIGNATURES.iter().filter(|row| rows.contains(&row.id)) {
            self.log.take(row, self.log.lines, &text, Stamp::of(&text));
        }
    }

    /// Returns what the log says.
    pub fn finish(mut self) -> Log {
        self.log.has_long_line = self.lines.has_long;
        let rest = std::mem::replace(&mut self.lines, Lines::new(false)).finish();
        self.read(&rest);
        self.log.lines += u64::from(!rest.is_empty() && !rest.ends_with(b"\n"));
        self.log.order(self.progress);
        self.log
    }

    /// Reads whole lines.
    fn read(&mut self, block: &[u8]) {
        let matcher = Matcher::get();
        let mut number = self.log.lines + 1;
        let mut counted = 0;
        let mut from = 0;
        while let Some(at) = matcher.next(block, from) {
            let (start, end) = bounds(block, at);
            number += count(&block[counted..start]);
            self.before.skip(&block[counted..start]);
            counted = (end + 1).min(block.len());
            self.line(&block[start..end], number);
            number += 1;
            from = end;
        }
        self.before.skip(&block[counted..]);
        for (known, found) in self.progress.iter_mut().zip(matcher.progress(block)) {
            let Some(found) = found else { continue };
            let [first, last] = found.map(|at| {
                let (start, end) = bounds(block, at);
                let line = bare(&block[start..end.min(start + KNOWN_LENGTH)]);
                let number = self.log.lines + 1 + count(&block[..at]);
                Moment { number, at: Stamp::of(&line), writer: writer(&line).map(str::to_owned) }
            });
            *known = Some((known.take().map_or(first, |(first, _)| first), last));
        }
        self.log.lines += count(block);
    }

    /// Reads a line in which something was found. Trouble repeats itself: a line that was read before, at another time, says
    /// what it said then.
    fn line(&mut self, line: &[u8], number: u64) {
        let is_silent = self.before.is_silent();
        let known = self.known.get(untimed(line)).filter(|_| is_silent).cloned();
        let (rows, text) = known.unwrap_or_else(|| {
            let said = said(self.before.line(&bare(&readable(line))));
            if is_silent && self.before.is_silent() && line.len() < KNOWN_LENGTH && self.known.len() < KNOWN_MAX {
                self.known.insert(untimed(line).to_vec(), said.clone());
            }
            said
        });
        let at = Stamp::of(&bare(&line[..line.len().min(KNOWN_LENGTH)]));
        for row in rows {
            self.log.take(row, number, &text, at);
        }
    }
}

/// Returns what a masked line says.
fn said(line: String) -> Said {
    let line = if line.contains('\\') { masked_line(&unquoted(&line)) } else { line };
    let matcher = Matcher::get();
    let Some(at) = matcher.next(line.as_bytes(), 0) else { return Said::default() };
    let text = around(&line, at);
    (matcher.rows(text), text.to_owned())
}

/// Returns where the line starts and ends in which an offset lies.
fn bounds(block: &[u8], at: usize) -> (usize, usize) {
    let start = memrchr(b'\n', &block[..at]).map_or(0, |end| end + 1);
    (start, memchr(b'\n', &block[at..]).map_or(block.len(), |end| at + end))
}

/// Returns a line without the time at its start, which is another one each time.
fn untimed(line: &[u8]) -> &[u8] {
    let end = line.iter().position(|byte| !byte.is_ascii_digit() && !b" .,:/+-TZ".contains(byte));
    &line[end.filter(|end| *end >= TIME_MIN).unwrap_or_default()..]
}

/// Returns how many lines end in a block.
fn count(block: &[u8]) -> u64 {
    memchr_iter(b'\n', block).count() as u64
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns what a log says: ids with count, first and last line.
    fn said(text: &[u8], block: usize) -> Vec<(&'static str, u64, u64, u64)> {
        let mut scanner = Scanner::new("x");
        text.chunks(block).for_each(|part| scanner.feed(part));
        let log = scanner.finish();
        log.sightings.iter().map(|seen| (seen.signature.id, seen.count, seen.first, seen.last)).collect()
    }

    #[test]
    fn says_the_same_however_the_log_is_cut() {
        let text = b"a\nb AccessDenied\nc\nfoo NoSuchBucket\nAccess Denied\xff\n\nlast RequestTimeTooSkewed";
        let want = vec![("denied", 2, 2, 5), ("no-such-bucket", 1, 4, 4), ("skewed", 1, 7, 7)];
        for block in [1, 2, 3, 7, 16, 1000] {
            assert_eq!(said(text, block), want, "{block}");
        }
    }

    #[test]
    fn a_line_that_comes_again_has_the_time_of_the_last_one() {
        let line = |minute: u32| format!("2026-11-22T10:{minute:02}:00Z (AccessDenied)\n");
        let mut scanner = Scanner::new("x");
        scanner.feed((line(1) + &line(2) + &line(9)).as_bytes());
        let at = scanner.finish().sightings[0].at.map(|stamp| stamp.at.to_string());
        assert_eq!(at.as_deref(), Some("2026-11-22T10:09:00Z"));
    }

    #[test]
    fn a_line_that_comes_again_at_another_time_is_counted_again() {
        let line = |second: u32| format!("2026-11-22T10:00:{second:02}.5Z password=sesame (AccessDenied)\n");
        let log: String = (0..60).map(line).chain(["AccessDenied\n".to_owned()]).collect();
        let mut scanner = Scanner::new("x");
        scanner.feed(log.as_bytes());
        let seen = scanner.finish().sightings.remove(0);
        assert_eq!((seen.count, seen.first, seen.last, seen.lines.len()), (61, 1, 61, 2));
        assert_eq!(seen.lines[0].text, "2026-11-22T10:00:00.5Z password=*** (AccessDenied)");
    }

    #[test]
    fn of_a_line_without_end_the_start_is_read_and_that_is_known() {
        let text = [b"AccessDenied ".to_vec(), vec![b'x'; 5 << 20], b" NoSuchBucket".to_vec()].concat();
        assert_eq!(said(&text, 65_536), [("denied", 1, 1, 1)]);
        let mut scanner = Scanner::new("x");
        scanner.feed(&text);
        assert!(scanner.finish().has_long_line);
    }

    #[test]
    fn knows_the_last_line_that_was_uploaded() {
        let mut scanner = Scanner::new("x");
        scanner.feed(b"successfully uploaded chunk: a\nx\nsuccessfully uploaded chunk: AccessDenied.ibd\ny\n");
        let log = scanner.finish();
        assert_eq!((log.progress_at, log.lines, log.sightings.len()), (3, 4, 0));
    }
}
