//! Matches log lines against the table of signatures (known message patterns), searching for all
//! phrases in one pass.
//!
//! Each line is matched on its own. The `judge` module combines the results.

use std::sync::LazyLock;

use aho_corasick::{AhoCorasick, AhoCorasickKind, Input, MatchKind};

use super::cause::Confidence;
use super::line_subject::SERVICES;
use super::line_text::without_names;
use super::log_metadata::strip_metadata;
use super::signature::{LineMeaning, Signature, split_phrases};
use super::signature_table::SIGNATURES;

/// Phrases that report a successful upload: the first for binlogs, the others for backups.
/// They have their own automaton, because a log may consist almost entirely of them.
const UPLOAD_PHRASES: [&str; 3] = [
    "successfully wrote binlog file",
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
    /// Finds candidate lines: those with an `any` phrase of some signature.
    triggers: AhoCorasick,
    /// Finds the `PROGRESS` phrases.
    upload_phrases: AhoCorasick,
    /// Finds every phrase. Its pattern ids are indices into `texts`.
    all_phrases: AhoCorasick,
    texts: Vec<&'static str>,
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
        let mut all: Vec<&str> = signature_phrases.chain(service_phrases).collect();
        all.sort_unstable();
        all.dedup();

        // Signatures that only suppress other matches do not make a line a candidate.
        let triggers = SIGNATURES
            .iter()
            .filter(|signature| signature.meaning != LineMeaning::FalseAlarm)
            .flat_map(|signature| split_phrases(signature.any_of));
        Self {
            triggers: automaton(triggers, AhoCorasickKind::DFA),
            upload_phrases: automaton(UPLOAD_PHRASES.into_iter(), AhoCorasickKind::DFA),
            all_phrases: automaton(all.iter().copied(), AhoCorasickKind::ContiguousNFA),
            texts: all,
        }
    }

    /// Returns the offset of the next trigger phrase at or after `from`.
    pub(super) fn find_trigger(&self, block: &[u8], from: usize) -> Option<usize> {
        self.triggers
            .find(Input::new(block).span(from..block.len()))
            .map(|found| found.start())
    }

    /// Returns the offsets of the first and last upload message, for binlogs and then for backup
    /// chunks.
    pub(super) fn find_uploads(&self, block: &[u8]) -> [Option<[usize; 2]>; 2] {
        let mut found: [Option<[usize; 2]>; 2] = [None; 2];
        for text in self.upload_phrases.find_iter(block) {
            // Phrase 0 is for binlogs (slot 0). All others are for backup chunks (slot 1).
            let seen = &mut found[usize::from(text.pattern().as_usize() > 0)];
            *seen = Some([seen.map_or(text.start(), |[first, _]| first), text.start()]);
        }
        found
    }

    /// Joins two parts of a line with `separator`, and returns whether a known phrase spans the
    /// join.
    pub(super) fn has_phrase_across(&self, [left, separator, right]: [&str; 3]) -> bool {
        let line = format!("{left}{separator}{right}");
        let mut found = self.all_phrases.find_overlapping_iter(&line);
        found.any(|text| text.start() < left.len() && text.end() > left.len())
    }

    /// Returns the signatures that a line matches, or none if the line is a known false alarm.
    pub(super) fn matching_signatures(&self, line: &str) -> Vec<&'static Signature> {
        let found = without_names(&strip_metadata(line));
        let found_phrases: Vec<&str> = self
            .all_phrases
            .find_overlapping_iter(&found)
            .map(|found| self.texts[found.pattern().as_usize()])
            .collect();
        let contains_any = |list| split_phrases(list).any(|text| found_phrases.contains(&text));
        let is_match = |signature: &&Signature| {
            contains_any(signature.any_of)
                && (signature.and_any_of.is_empty() || contains_any(signature.and_any_of))
                && !contains_any(signature.none_of)
        };
        let matching: Vec<&Signature> = SIGNATURES.iter().filter(is_match).collect();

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
        let kept = matching
            .into_iter()
            .filter(|signature| !has_specific_match || !signature.is_general);

        // Fall back to a truncated error code only if no signature gave a cause.
        kept.chain(match_truncated_code(line).filter(|_| !names_cause))
            .collect()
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
    let mut candidates = SIGNATURES.iter().filter(is_certain);
    let mut next_match = || {
        candidates
            .find(|signature| split_phrases(signature.any_of).any(|text| text.starts_with(&code)))
    };
    // Accept the first match only if there is no second one.
    next_match().filter(|_| next_match().is_none())
}

/// Builds a case-insensitive automaton. A DFA searches faster and suits whole logs. An NFA builds
/// faster and suits the few candidate lines.
fn automaton<'a>(texts: impl Iterator<Item = &'a str>, kind: AhoCorasickKind) -> AhoCorasick {
    AhoCorasick::builder()
        .ascii_case_insensitive(true)
        .match_kind(MatchKind::Standard)
        .kind(Some(kind))
        .build(texts)
        .expect("the table has no more texts than an automaton can hold")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_row_has_texts_in_lower_case_a_name_of_its_own_and_a_source() {
        let mut names = std::collections::BTreeSet::new();
        for signature in SIGNATURES {
            assert!(
                names.insert(signature.id),
                "`{}` is there twice",
                signature.id
            );
            assert!(!signature.source.is_empty(), "{}", signature.id);

            for text in [signature.any_of, signature.and_any_of, signature.none_of]
                .into_iter()
                .flat_map(split_phrases)
            {
                assert!(
                    !text.is_empty() && text == text.to_lowercase(),
                    "`{text}` of {}",
                    signature.id
                );
            }
        }
    }

    #[test]
    fn knows_a_code_by_its_start_and_guesses_none() {
        let signature_id = |line: &str| match_truncated_code(line).map(|signature| signature.id);
        assert_eq!(
            signature_id("An error occurred (SignatureDoesN"),
            Some("wrong-secret")
        );
        assert_eq!(
            signature_id("An error occurred (InvalidAccess…"),
            Some("unknown-key")
        );
        assert_eq!(signature_id("An error occurred (Inval"), None);
        assert_eq!(signature_id("An error occurred (SlowDo"), None);
        assert_eq!(signature_id("An error occurred (AccessDenied) when"), None);
    }

    #[test]
    fn host_and_bucket_names_do_not_match() {
        let signature_ids = |line: &str| {
            Matcher::get()
                .matching_signatures(line)
                .iter()
                .map(|signature| signature.id)
                .collect::<Vec<_>>()
        };
        let refused = r#"Head "https://mysql-gcomm.example:9000/accessdenied-webhook/": dial tcp 10.0.0.1:9000: connect: connection refused"#;

        assert_eq!(signature_ids(refused), ["network-broken"]);
        let nameless =
            r#"Head "https://wsrep.x/": dial tcp: lookup wsrep.x on 10.96.0.10:53: no such host"#;
        assert_eq!(signature_ids(nameless), ["no-such-host"]);
        assert_eq!(
            signature_ids("aws s3 ls s3://accessdenied/slowdown/"),
            ["typed"]
        );

        let kubernetes = r#"Get "https://10.96.0.1:443/api/v1/namespaces": dial tcp 10.96.0.1:443: connect: connection refused"#;
        assert_eq!(signature_ids(kubernetes), [""; 0]);
    }

    #[test]
    fn a_row_can_match_its_own_texts() {
        for signature in SIGNATURES
            .iter()
            .filter(|signature| !signature.any_of.is_empty())
        {
            let more = split_phrases(signature.and_any_of)
                .next()
                .unwrap_or_default();
            let has_no_excluded_phrase = |line: &String| {
                !split_phrases(signature.none_of).any(|without| line.contains(without))
            };
            let lines = split_phrases(signature.any_of)
                .map(|text| format!("{text} {more}"))
                .filter(has_no_excluded_phrase);
            assert!(lines.count() > 0, "no line can match {}", signature.id);
        }
    }
}
