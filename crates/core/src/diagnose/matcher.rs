//! The table, compiled: every text of it is looked for at once. Finds the lines of a block that may say something, and
//! tells what one line says. Must never decide what follows from several lines.

use std::sync::LazyLock;

use aho_corasick::{AhoCorasick, AhoCorasickKind, Input, MatchKind};

use super::cause::Confidence;
use super::line::without_names;
use super::origin::without_origin;
use super::party::PARTIES;
use super::signature::{Says, Signature, texts};
use super::table::SIGNATURES;

/// What uploads say when a part of them is done: the collector's first, then the backup's. Looked for by itself: a log may
/// consist of nothing else.
const PROGRESS: [&str; 3] = ["successfully wrote binlog file", "successfully uploaded chunk", "upload completed"];
/// What stands before a code.
const BEFORE_CODE: &str = "error occurred (";
/// The fewest characters of a code by which it is known.
const CODE_MIN: usize = 6;

/// The compiled table.
static MATCHER: LazyLock<Matcher> = LazyLock::new(Matcher::compile);

/// The compiled table.
pub(super) struct Matcher {
    /// Looks for texts of which a line needs one.
    triggers: AhoCorasick,
    /// Looks for what uploads say.
    progress: AhoCorasick,
    /// Looks for every text.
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
        let of_rows = SIGNATURES.iter().flat_map(|row| [row.any, row.with, row.without]).flat_map(texts);
        // Whom a line is about is told by texts, too, which must not be broken.
        let of_parties = PARTIES.iter().flat_map(|party| party.words.split('|'));
        let mut all: Vec<&str> = of_rows.chain(of_parties).collect();
        all.sort_unstable();
        all.dedup();
        // Who only ever says nothing needs no look at the line.
        let triggers = SIGNATURES.iter().filter(|row| row.says != Says::Nothing).flat_map(|row| texts(row.any));
        Self {
            triggers: automaton(triggers, AhoCorasickKind::DFA),
            progress: automaton(PROGRESS.into_iter(), AhoCorasickKind::DFA),
            all: automaton(all.iter().copied(), AhoCorasickKind::ContiguousNFA),
            texts: all,
        }
    }

    /// Returns where, from an offset on, the next text stands of which a line needs one.
    pub(super) fn next(&self, block: &[u8], from: usize) -> Option<usize> {
        self.triggers.find(Input::new(block).span(from..block.len())).map(|found| found.start())
    }

    /// Returns where the first and the last text stand that say that something was uploaded: a binlog, a part of a backup.
    pub(super) fn progress(&self, block: &[u8]) -> [Option<[usize; 2]>; 2] {
        let mut found: [Option<[usize; 2]>; 2] = [None; 2];
        for text in self.progress.find_iter(block) {
            let seen = &mut found[usize::from(text.pattern().as_usize() > 0)];
            *seen = Some([seen.map_or(text.start(), |[first, _]| first), text.start()]);
        }
        found
    }

    /// Returns whether a text of the table begins in one part of a line and ends in the next.
    pub(super) fn crosses(&self, [one, between, next]: [&str; 3]) -> bool {
        let line = format!("{one}{between}{next}");
        let mut found = self.all.find_overlapping_iter(&line);
        found.any(|text| text.start() < one.len() && text.end() > one.len())
    }

    /// Returns the rows that a line matches; none where it is known to say nothing.
    pub(super) fn rows(&self, line: &str) -> Vec<&'static Signature> {
        let found = without_names(&without_origin(line));
        let has: Vec<&str> =
            self.all.find_overlapping_iter(&found).map(|found| self.texts[found.pattern().as_usize()]).collect();
        let one_of = |list| texts(list).any(|text| has.contains(&text));
        let is_met =
            |row: &&Signature| one_of(row.any) && (row.with.is_empty() || one_of(row.with)) && !one_of(row.without);
        let matching: Vec<&Signature> = SIGNATURES.iter().filter(is_met).collect();
        if matching.iter().any(|signature| signature.says == Says::Nothing) {
            return Vec::new();
        }
        let tells = |signature: &Signature| matches!(signature.says, Says::Cause(..)) || signature.look.is_some();
        let is_told = matching.iter().any(|signature| tells(signature) && !signature.is_general);
        let names_cause = matching.iter().any(|signature| matches!(signature.says, Says::Cause(..)));
        let told = matching.into_iter().filter(|signature| !is_told || !signature.is_general);
        told.chain(cut_code(line).filter(|_| !names_cause)).collect()
    }
}

/// Returns the row of the one cause whose codes start as that of a line that ends too soon, as `--limit-bytes` and terminals leave
/// it: `An error occurred (SignatureDoesN`.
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

/// Returns what looks for texts at once, without regard to case: through every line by a full table, through the few in which
/// something was found by what is built sooner.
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
            assert!(names.insert(signature.id), "`{}` is there twice", signature.id);
            assert!(!signature.source.is_empty(), "{}", signature.id);
            for text in [signature.any, signature.with, signature.without].into_iter().flat_map(texts) {
                assert!(!text.is_empty() && text == text.to_lowercase(), "`{text}` of {}", signature.id);
            }
        }
    }

    #[test]
    fn knows_a_code_by_its_start_and_guesses_none() {
        let of = |line: &str| cut_code(line).map(|row| row.id);
        assert_eq!(of("An error occurred (SignatureDoesN"), Some("wrong-secret"));
        assert_eq!(of("An error occurred (InvalidAccess…"), Some("unknown-key"));
        assert_eq!(of("An error occurred (Inval"), None);
        assert_eq!(of("An error occurred (SlowDo"), None);
        assert_eq!(of("An error occurred (AccessDenied) when"), None);
    }

    #[test]
    fn names_that_people_chose_say_nothing() {
        let said = |line: &str| Matcher::get().rows(line).iter().map(|row| row.id).collect::<Vec<_>>();
        let refused = r#"Head "https://mysql-gcomm.example:9000/accessdenied-webhook/": dial tcp 10.0.0.1:9000: connect: connection refused"#;
        assert_eq!(said(refused), ["network-broken"]);
        let nameless = r#"Head "https://wsrep.x/": dial tcp: lookup wsrep.x on 10.96.0.10:53: no such host"#;
        assert_eq!(said(nameless), ["no-such-host"]);
        assert_eq!(said("aws s3 ls s3://accessdenied/slowdown/"), ["typed"]);
        let kubernetes =
            r#"Get "https://10.96.0.1:443/api/v1/namespaces": dial tcp 10.96.0.1:443: connect: connection refused"#;
        assert_eq!(said(kubernetes), [""; 0]);
    }

    #[test]
    fn a_row_can_match_its_own_texts() {
        for signature in SIGNATURES.iter().filter(|row| !row.any.is_empty()) {
            let more = texts(signature.with).next().unwrap_or_default();
            let is_free = |line: &String| !texts(signature.without).any(|without| line.contains(without));
            let lines = texts(signature.any).map(|text| format!("{text} {more}")).filter(is_free);
            assert!(lines.count() > 0, "no line can match {}", signature.id);
        }
    }
}
