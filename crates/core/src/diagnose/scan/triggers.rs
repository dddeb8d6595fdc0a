//! Finds the few lines of a log that are worth parsing, in one pass over its bytes.
//!
//! A *trigger* is a phrase that makes a line a candidate: a word that marks an error, a known S3
//! code or message, or a phrase of a signature.

use std::sync::LazyLock;

use aho_corasick::{AhoCorasick, AhoCorasickKind, Input};

use super::line_subject::SERVICES;
use super::uploads::UploadKind;
use crate::diagnose::classify::signatures;
use crate::diagnose::parse::{ERROR_MARKERS, JOB_MARKERS, response_phrases};

/// xbcloud prints this once it has uploaded every chunk.
pub(super) const UPLOAD_END: &str = "upload completed";
const UPLOAD_PHRASES: [(&str, UploadKind); 5] = [
    // The collector has read the storage, and found nothing missing.
    ("no binlogs to upload", UploadKind::Binlog),
    ("successfully wrote binlog file", UploadKind::Binlog),
    ("successfully written binlog file", UploadKind::Binlog),
    ("successfully uploaded chunk", UploadKind::Chunk),
    (UPLOAD_END, UploadKind::Chunk),
];

/// A DFA searches fastest, but building it takes longer than searching a smaller block with an NFA.
const MIN_DFA_BLOCK_BYTES: usize = 16 * 1024;

static ALL_TRIGGERS_DFA: LazyLock<AhoCorasick> =
    LazyLock::new(|| trigger_automaton(all_phrases(), AhoCorasickKind::DFA));
static ALL_TRIGGERS_NFA: LazyLock<AhoCorasick> =
    LazyLock::new(|| trigger_automaton(all_phrases(), AhoCorasickKind::NoncontiguousNFA));
static KNOWN_TRIGGERS: LazyLock<AhoCorasick> = LazyLock::new(|| {
    trigger_automaton(
        specific_phrases().chain(job_markers()),
        AhoCorasickKind::DFA,
    )
});
static UPLOADS: LazyLock<AhoCorasick> =
    LazyLock::new(|| trigger_automaton(std::iter::empty(), AhoCorasickKind::DFA));
/// This automaton and the next two search only a few lines, so they are NFAs, which build faster.
static SPECIFIC_PHRASES: LazyLock<AhoCorasick> =
    LazyLock::new(|| automaton(specific_phrases(), AhoCorasickKind::ContiguousNFA));
static JOB_PHRASES: LazyLock<AhoCorasick> =
    LazyLock::new(|| automaton(job_markers(), AhoCorasickKind::ContiguousNFA));
static KNOWN_PHRASES: LazyLock<AhoCorasick> = LazyLock::new(|| {
    let patterns = signatures().map(|signature| &signature.pattern);
    let phrases = patterns
        .flat_map(|pattern| {
            [
                pattern.phrases,
                pattern.topics,
                pattern.required,
                pattern.excluded,
            ]
        })
        .chain(SERVICES.iter().map(|service| service.phrases))
        .flat_map(|phrases| phrases.split_terminator('|'))
        .map(str::to_owned);
    automaton(
        phrases.chain(response_phrases()),
        AhoCorasickKind::ContiguousNFA,
    )
});

/// The triggers to search for.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Triggers {
    All,
    /// Leaves out the words that only mark an error.
    KnownPhrases,
}

/// A trigger in a block of lines.
pub(crate) struct Trigger {
    pub(crate) offset: usize,
    /// Set if the trigger is the message of a successful upload. A log may consist almost entirely of those.
    pub(crate) upload: Option<UploadKind>,
}

/// Returns the next trigger at or after `from`.
pub(super) fn find_trigger(block: &[u8], from: usize, triggers: Triggers) -> Option<Trigger> {
    let automaton = match triggers {
        Triggers::All if block.len() < MIN_DFA_BLOCK_BYTES => &ALL_TRIGGERS_NFA,
        Triggers::All => &ALL_TRIGGERS_DFA,
        Triggers::KnownPhrases => &KNOWN_TRIGGERS,
    };
    let hit = automaton.find(Input::new(block).span(from..block.len()))?;
    Some(Trigger {
        offset: hit.start(),
        upload: UPLOAD_PHRASES
            .get(hit.pattern().as_usize())
            .map(|(_, kind)| *kind),
    })
}

/// Returns what `line` has uploaded, if it reports a successful upload.
pub(super) fn find_upload(line: &[u8]) -> Option<UploadKind> {
    let (_, kind) = UPLOAD_PHRASES[UPLOADS.find(line)?.pattern().as_usize()];
    Some(kind)
}

pub(super) fn has_known_phrase(line: &[u8]) -> bool {
    SPECIFIC_PHRASES.is_match(line) || JOB_PHRASES.is_match(line)
}

/// Returns the offset of the most telling part of a line: a known phrase, or else an error marker.
pub(super) fn find_reason(line: &str) -> Option<usize> {
    let known = SPECIFIC_PHRASES.find(line).map(|hit| hit.start());
    known.or_else(|| Some(find_trigger(line.as_bytes(), 0, Triggers::All)?.offset))
}

/// Returns the offset at which the last known phrase of a line ends.
pub(crate) fn find_last_known_phrase(line: &str) -> Option<usize> {
    SPECIFIC_PHRASES.find_iter(line).last().map(|hit| hit.end())
}

/// Joins two parts of a line with `separator`, and returns whether a known phrase spans the join.
pub(crate) fn has_phrase_across(left: &str, separator: &str, right: &str) -> bool {
    let line = format!("{left}{separator}{right}");
    KNOWN_PHRASES
        .find_overlapping_iter(&line)
        .any(|hit| hit.start() < left.len() && hit.end() > left.len())
}

/// Returns the phrases of [`Triggers::All`].
fn all_phrases() -> impl Iterator<Item = String> {
    let markers = || ERROR_MARKERS.split('|');
    // A phrase that contains an error marker would only make the automaton larger.
    let specific =
        specific_phrases().filter(move |phrase| !markers().any(|marker| phrase.contains(marker)));
    markers()
        .map(str::to_owned)
        .chain(specific)
        .chain(job_markers())
}

/// Returns the phrases of S3 responses and of all signatures, except those that only suppress
/// other matches.
fn specific_phrases() -> impl Iterator<Item = String> {
    signatures()
        .filter(|signature| signature.is_evidence())
        .flat_map(|signature| [signature.pattern.phrases, signature.pattern.topics])
        .flat_map(|phrases| phrases.split_terminator('|'))
        .map(str::to_owned)
        .chain(response_phrases())
}

fn job_markers() -> impl Iterator<Item = String> {
    JOB_MARKERS.split('|').map(str::to_owned)
}

/// Builds an automaton whose first patterns are the `UPLOAD_PHRASES`.
fn trigger_automaton(phrases: impl Iterator<Item = String>, kind: AhoCorasickKind) -> AhoCorasick {
    let uploads = UPLOAD_PHRASES
        .iter()
        .map(|(phrase, _)| (*phrase).to_owned());
    automaton(uploads.chain(phrases), kind)
}

fn automaton(phrases: impl Iterator<Item = String>, kind: AhoCorasickKind) -> AhoCorasick {
    AhoCorasick::builder()
        .ascii_case_insensitive(true)
        .kind(Some(kind))
        .build(phrases)
        .expect("the tables have no more phrases than an automaton can hold")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_size_of_a_block_does_not_change_its_first_trigger() {
        let find_offset = |block: &str| {
            find_trigger(block.as_bytes(), 0, Triggers::All)
                .unwrap()
                .offset
        };

        for phrase in all_phrases() {
            let small = format!("03:00:14 {}\n", phrase.to_ascii_uppercase());
            let large = small.clone() + &"\n".repeat(MIN_DFA_BLOCK_BYTES);

            assert_eq!(find_offset(&small), find_offset(&large), "{phrase}");
        }
    }
}
