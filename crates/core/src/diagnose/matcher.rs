//! Matches log lines against the table of signatures (known message patterns), searching for all
//! phrases in one pass.
//!
//! A signature needs one of its `any_of` phrases. These are called *triggers*, because a line
//! without any of them need not be examined. Each line is matched on its own. The `judge`
//! module combines the results.

use std::sync::LazyLock;

use aho_corasick::{AhoCorasick, AhoCorasickKind, Input, MatchKind};

use super::cause::Confidence;
use super::line_subject::SERVICES;
use super::line_text::without_names;
use super::log_metadata::strip_metadata;
use super::signature::{LineMeaning, Signature, split_phrases};
use super::signature_table::SIGNATURES;
use super::uploads::{FirstAndLast, Uploads};

const BINLOG_UPLOAD_PHRASE: &str = "successfully wrote binlog file";
/// Phrases that report a successful upload of a binlog, or of a chunk of a full backup. They have
/// their own automaton, because a log may consist almost entirely of them.
const UPLOAD_PHRASES: [&str; 3] = [
    BINLOG_UPLOAD_PHRASE,
    "successfully uploaded chunk",
    "upload completed",
];
/// The text before an error code in AWS CLI output.
const BEFORE_CODE: &str = "error occurred (";
/// The minimum length at which a truncated error code is recognized.
const MIN_TRUNCATED_CODE_LENGTH: usize = 6;

static MATCHER: LazyLock<Matcher> = LazyLock::new(Matcher::compile);

/// The signature table, compiled into Aho-Corasick automata.
pub(super) struct Matcher {
    trigger_finder: AhoCorasick,
    /// Its pattern ids are indices into `UPLOAD_PHRASES`.
    upload_finder: AhoCorasick,
    /// Its pattern ids are indices into `phrases`.
    phrase_finder: AhoCorasick,
    /// Every phrase of the signatures and of `SERVICES`.
    phrases: Vec<&'static str>,
}

impl Matcher {
    /// Returns the compiled table.
    pub(super) fn get() -> &'static Self {
        &MATCHER
    }

    /// Compiles the table.
    fn compile() -> Self {
        let signature_phrases = SIGNATURES
            .iter()
            .flat_map(|signature| [signature.any_of, signature.and_any_of, signature.none_of])
            .flat_map(split_phrases);

        // Include the phrases that identify other services, so that wrapped lines can be rejoined
        // in the middle of those too.
        let service_phrases = SERVICES
            .iter()
            .flat_map(|service| service.phrases.split('|'));
        let mut phrases: Vec<&str> = signature_phrases.chain(service_phrases).collect();
        phrases.sort_unstable();
        phrases.dedup();

        // Signatures that only suppress other matches have no triggers.
        let triggers = SIGNATURES
            .iter()
            .filter(|signature| signature.meaning != LineMeaning::FalseAlarm)
            .flat_map(|signature| split_phrases(signature.any_of));
        Self {
            trigger_finder: automaton(triggers, AhoCorasickKind::DFA),
            upload_finder: automaton(UPLOAD_PHRASES.into_iter(), AhoCorasickKind::DFA),
            phrase_finder: automaton(phrases.iter().copied(), AhoCorasickKind::ContiguousNFA),
            phrases,
        }
    }

    /// Returns the offset of the next trigger phrase at or after `from`.
    pub(super) fn find_trigger(&self, block: &[u8], from: usize) -> Option<usize> {
        self.trigger_finder
            .find(Input::new(block).span(from..block.len()))
            .map(|hit| hit.start())
    }

    /// Returns the byte offsets of the upload messages in `block`.
    pub(super) fn find_uploads(&self, block: &[u8]) -> Uploads<usize> {
        let mut uploads = Uploads::<usize>::NONE;
        for hit in self.upload_finder.find_iter(block) {
            let offsets = if UPLOAD_PHRASES[hit.pattern().as_usize()] == BINLOG_UPLOAD_PHRASE {
                &mut uploads.binlogs
            } else {
                &mut uploads.chunks
            };
            let first = offsets.as_ref().map_or(hit.start(), |known| known.first);
            *offsets = Some(FirstAndLast {
                first,
                last: hit.start(),
            });
        }
        uploads
    }

    /// Joins two parts of a line with `separator`, and returns whether a known phrase spans the
    /// join.
    pub(super) fn has_phrase_across(&self, left: &str, separator: &str, right: &str) -> bool {
        let line = format!("{left}{separator}{right}");
        self.phrase_finder
            .find_overlapping_iter(&line)
            .any(|hit| hit.start() < left.len() && hit.end() > left.len())
    }

    /// Returns the signatures that a line matches, or none if the line is a known false alarm.
    pub(super) fn matching_signatures(&self, line: &str) -> Vec<&'static Signature> {
        let message = without_names(&strip_metadata(line));
        let phrases_in_line: Vec<&str> = self
            .phrase_finder
            .find_overlapping_iter(&message)
            .map(|hit| self.phrases[hit.pattern().as_usize()])
            .collect();
        let contains_any =
            |list| split_phrases(list).any(|phrase| phrases_in_line.contains(&phrase));
        let is_match = |signature: &&Signature| {
            contains_any(signature.any_of)
                && (signature.and_any_of.is_empty() || contains_any(signature.and_any_of))
                && !contains_any(signature.none_of)
        };
        let mut matching: Vec<&Signature> = SIGNATURES.iter().filter(is_match).collect();

        if matching
            .iter()
            .any(|signature| signature.meaning == LineMeaning::FalseAlarm)
        {
            return Vec::new();
        }

        // Drop general signatures, such as a bare 403, if a specific one gives a cause or advice.
        let is_informative = |signature: &Signature| {
            matches!(signature.meaning, LineMeaning::Cause(..))
                || signature.investigation_advice.is_some()
        };
        let has_specific_match = matching
            .iter()
            .any(|signature| is_informative(signature) && !signature.is_general);
        let names_cause = matching
            .iter()
            .any(|signature| matches!(signature.meaning, LineMeaning::Cause(..)));
        if has_specific_match {
            matching.retain(|signature| !signature.is_general);
        }

        if !names_cause {
            matching.extend(match_truncated_code(line));
        }
        matching
    }
}

/// Returns the only signature that fits a truncated error code, as in
/// `An error occurred (SignatureDoesN`. Terminals and `--limit-bytes` cut lines this way.
fn match_truncated_code(line: &str) -> Option<&'static Signature> {
    let (_, code) = line.rsplit_once(BEFORE_CODE)?;
    let code = code.trim_end_matches(['.', '…']).to_ascii_lowercase();
    if code.len() < MIN_TRUNCATED_CODE_LENGTH || !code.chars().all(char::is_alphanumeric) {
        return None;
    }
    let is_certain = |signature: &&Signature| {
        matches!(
            signature.meaning,
            LineMeaning::Cause(_, Confidence::Certain)
        )
    };
    let completes_code = |signature: &&Signature| {
        split_phrases(signature.any_of).any(|phrase| phrase.starts_with(&code))
    };
    let mut fitting = SIGNATURES.iter().filter(is_certain).filter(completes_code);
    match (fitting.next(), fitting.next()) {
        (Some(only), None) => Some(only),
        _ => None,
    }
}

/// Builds a case-insensitive automaton. A DFA searches faster and suits whole logs. An NFA builds
/// faster and suits the few lines with a trigger.
fn automaton<'a>(phrases: impl Iterator<Item = &'a str>, kind: AhoCorasickKind) -> AhoCorasick {
    AhoCorasick::builder()
        .ascii_case_insensitive(true)
        .match_kind(MatchKind::Standard)
        .kind(Some(kind))
        .build(phrases)
        .expect("the table has no more phrases than an automaton can hold")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_signature_has_a_unique_id_a_source_and_lower_case_phrases() {
        let mut ids = std::collections::BTreeSet::new();
        for signature in SIGNATURES {
            assert!(
                ids.insert(signature.id),
                "`{}` is there twice",
                signature.id
            );
            assert!(!signature.source.is_empty(), "{}", signature.id);

            for phrase in [signature.any_of, signature.and_any_of, signature.none_of]
                .into_iter()
                .flat_map(split_phrases)
            {
                assert!(
                    !phrase.is_empty() && phrase == phrase.to_lowercase(),
                    "`{phrase}` of {}",
                    signature.id
                );
            }
        }
    }

    #[test]
    fn a_truncated_code_matches_only_if_it_fits_one_signature() {
        let signature_id = |line: &str| match_truncated_code(line).map(|signature| signature.id);
        assert_eq!(
            signature_id("An error occurred (SignatureDoesN"),
            Some("wrong-secret")
        );
        assert_eq!(
            signature_id("An error occurred (InvalidAccess…"),
            Some("unknown-key")
        );
        // Too short.
        assert_eq!(signature_id("An error occurred (Inval"), None);
        // Ambiguous: `SlowDown` means throttling, but `SlowDownRead` a lost quorum.
        assert_eq!(signature_id("An error occurred (SlowDo"), None);
        // Not truncated.
        assert_eq!(signature_id("An error occurred (AccessDenied) when"), None);
    }

    #[test]
    fn names_in_urls_are_ignored_except_for_the_kubernetes_api() {
        let signature_ids = |line: &str| {
            Matcher::get()
                .matching_signatures(line)
                .iter()
                .map(|signature| signature.id)
                .collect::<Vec<_>>()
        };
        let refused = r#"Head "https://mysql-gcomm.example:9000/accessdenied-webhook/": dial tcp 10.0.0.1:9000: connect: connection refused"#;

        assert_eq!(signature_ids(refused), ["network-broken"]);
        let unresolved =
            r#"Head "https://wsrep.x/": dial tcp: lookup wsrep.x on 10.96.0.10:53: no such host"#;
        assert_eq!(signature_ids(unresolved), ["no-such-host"]);
        assert_eq!(
            signature_ids("aws s3 ls s3://accessdenied/slowdown/"),
            ["typed"]
        );

        let kubernetes = r#"Get "https://10.96.0.1:443/api/v1/namespaces": dial tcp 10.96.0.1:443: connect: connection refused"#;
        assert_eq!(signature_ids(kubernetes), Vec::<&str>::new());
    }

    #[test]
    fn no_signature_excludes_all_of_its_own_phrases() {
        for signature in SIGNATURES
            .iter()
            .filter(|signature| !signature.any_of.is_empty())
        {
            let required = split_phrases(signature.and_any_of)
                .next()
                .unwrap_or_default();
            let has_no_excluded_phrase = |line: &String| {
                !split_phrases(signature.none_of).any(|excluded| line.contains(excluded))
            };
            let lines = split_phrases(signature.any_of)
                .map(|phrase| format!("{phrase} {required}"))
                .filter(has_no_excluded_phrase);
            assert!(lines.count() > 0, "no line can match {}", signature.id);
        }
    }
}
