//! Matches log lines against the table of signatures (known message patterns), searching for all phrases in one pass.
//!
//! Each line is matched on its own. The `judge` module combines the results.

use std::sync::LazyLock;

use aho_corasick::{AhoCorasick, AhoCorasickKind, Input, MatchKind};

use super::cause::Confidence;
use super::line_subject::SERVICES;
use super::line_text::without_names;
use super::log_metadata::strip_metadata;
use super::signature::{Says, Signature, texts};
use super::signature_table::SIGNATURES;

/// Phrases that report a successful upload: the first for binlogs, the others for backups.
/// They have their own automaton, because a log may consist almost entirely of them.
const PROGRESS: [&str; 3] = [
    "successfully wrote binlog file",
    "successfully uploaded chunk",
    "upload completed",
];
/// The text before an error code in AWS CLI output.
const BEFORE_CODE: &str = "error occurred (";
/// The minimum length at which a truncated error code is recognized.
const CODE_MIN: usize = 6;

static MATCHER: LazyLock<Matcher> = LazyLock::new(Matcher::compile);

/// The signature table, compiled into Aho-Corasick automata.
pub(super) struct Matcher {
    /// Finds candidate lines: those with an `any` phrase of some signature.
    triggers: AhoCorasick,
    /// Finds the `PROGRESS` phrases.
    progress: AhoCorasick,
    /// Finds every phrase. Its pattern ids are indices into `texts`.
    all: AhoCorasick,
    texts: Vec<&'static str>,
}

impl Matcher {
    /// Returns the compiled table.
    pub(super) fn get() -> &'static Self {
        &MATCHER
    }

    /// Compiles the table.
    fn compile() -> Self {
        let of_rows = SIGNATURES
            .iter()
            .flat_map(|row| [row.any, row.with, row.without])
            .flat_map(texts);

        // Include the phrases that identify other services, so that `crosses` can rejoin them in wrapped lines.
        let of_parties = SERVICES.iter().flat_map(|service| service.words.split('|'));
        let mut all: Vec<&str> = of_rows.chain(of_parties).collect();
        all.sort_unstable();
        all.dedup();

        // Signatures that only suppress other matches do not make a line a candidate.
        let triggers = SIGNATURES
            .iter()
            .filter(|row| row.says != Says::Nothing)
            .flat_map(|row| texts(row.any));
        Self {
            triggers: automaton(triggers, AhoCorasickKind::DFA),
            progress: automaton(PROGRESS.into_iter(), AhoCorasickKind::DFA),
            all: automaton(all.iter().copied(), AhoCorasickKind::ContiguousNFA),
            texts: all,
        }
    }

    /// Returns the offset of the next trigger phrase at or after `from`.
    pub(super) fn next(&self, block: &[u8], from: usize) -> Option<usize> {
        self.triggers
            .find(Input::new(block).span(from..block.len()))
            .map(|found| found.start())
    }

    /// Returns the offsets of the first and last upload message, for binlogs and then for backup chunks.
    pub(super) fn progress(&self, block: &[u8]) -> [Option<[usize; 2]>; 2] {
        let mut found: [Option<[usize; 2]>; 2] = [None; 2];
        for text in self.progress.find_iter(block) {
            let seen = &mut found[usize::from(text.pattern().as_usize() > 0)];
            *seen = Some([seen.map_or(text.start(), |[first, _]| first), text.start()]);
        }
        found
    }

    /// Joins two parts of a line with `between`, and returns whether a known phrase spans the join.
    pub(super) fn crosses(&self, [one, between, next]: [&str; 3]) -> bool {
        let line = format!("{one}{between}{next}");
        let mut found = self.all.find_overlapping_iter(&line);
        found.any(|text| text.start() < one.len() && text.end() > one.len())
    }

    /// Returns the signatures that a line matches, or none if the line is a known false alarm.
    pub(super) fn rows(&self, line: &str) -> Vec<&'static Signature> {
        let found = without_names(&strip_metadata(line));
        let has: Vec<&str> = self
            .all
            .find_overlapping_iter(&found)
            .map(|found| self.texts[found.pattern().as_usize()])
            .collect();
        let one_of = |list| texts(list).any(|text| has.contains(&text));
        let is_met = |row: &&Signature| {
            one_of(row.any) && (row.with.is_empty() || one_of(row.with)) && !one_of(row.without)
        };
        let matching: Vec<&Signature> = SIGNATURES.iter().filter(is_met).collect();

        if matching
            .iter()
            .any(|signature| signature.says == Says::Nothing)
        {
            return Vec::new();
        }

        let tells = |signature: &Signature| {
            matches!(signature.says, Says::Cause(..)) || signature.look.is_some()
        };
        let is_told = matching
            .iter()
            .any(|signature| tells(signature) && !signature.is_general);
        let names_cause = matching
            .iter()
            .any(|signature| matches!(signature.says, Says::Cause(..)));
        let told = matching
            .into_iter()
            .filter(|signature| !is_told || !signature.is_general);

        told.chain(cut_code(line).filter(|_| !names_cause))
            .collect()
    }
}

/// Returns the only signature that fits a truncated error code, as in `An error occurred (SignatureDoesN`.
/// Terminals and `--limit-bytes` cut lines this way.
fn cut_code(line: &str) -> Option<&'static Signature> {
    let (_, code) = line.rsplit_once(BEFORE_CODE)?;
    let code = code.trim_end_matches(['.', '…']).to_ascii_lowercase();
    if code.len() < CODE_MIN || !code.chars().all(char::is_alphanumeric) {
        return None;
    }
    let is_sure = |row: &&Signature| matches!(row.says, Says::Cause(_, Confidence::Certain));
    let mut rows = SIGNATURES.iter().filter(is_sure);
    let mut next = || rows.find(|row| texts(row.any).any(|text| text.starts_with(&code)));
    next().filter(|_| next().is_none())
}

/// Builds a case-insensitive automaton. A DFA searches faster and suits whole logs. An NFA builds faster and suits
/// the few candidate lines.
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

            for text in [signature.any, signature.with, signature.without]
                .into_iter()
                .flat_map(texts)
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
        let of = |line: &str| cut_code(line).map(|row| row.id);
        assert_eq!(
            of("An error occurred (SignatureDoesN"),
            Some("wrong-secret")
        );
        assert_eq!(of("An error occurred (InvalidAccess…"), Some("unknown-key"));
        assert_eq!(of("An error occurred (Inval"), None);
        assert_eq!(of("An error occurred (SlowDo"), None);
        assert_eq!(of("An error occurred (AccessDenied) when"), None);
    }

    #[test]
    fn host_and_bucket_names_do_not_match() {
        let said = |line: &str| {
            Matcher::get()
                .rows(line)
                .iter()
                .map(|row| row.id)
                .collect::<Vec<_>>()
        };
        let refused = r#"Head "https://mysql-gcomm.example:9000/accessdenied-webhook/": dial tcp 10.0.0.1:9000: connect: connection refused"#;

        assert_eq!(said(refused), ["network-broken"]);
        let nameless =
            r#"Head "https://wsrep.x/": dial tcp: lookup wsrep.x on 10.96.0.10:53: no such host"#;
        assert_eq!(said(nameless), ["no-such-host"]);
        assert_eq!(said("aws s3 ls s3://accessdenied/slowdown/"), ["typed"]);

        let kubernetes = r#"Get "https://10.96.0.1:443/api/v1/namespaces": dial tcp 10.96.0.1:443: connect: connection refused"#;
        assert_eq!(said(kubernetes), [""; 0]);
    }

    #[test]
    fn a_row_can_match_its_own_texts() {
        for signature in SIGNATURES.iter().filter(|row| !row.any.is_empty()) {
            let more = texts(signature.with).next().unwrap_or_default();
            let is_free =
                |line: &String| !texts(signature.without).any(|without| line.contains(without));
            let lines = texts(signature.any)
                .map(|text| format!("{text} {more}"))
                .filter(is_free);
            assert!(lines.count() > 0, "no line can match {}", signature.id);
        }
    }
}
