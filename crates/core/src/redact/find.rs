//! Finds all known secrets in a text in one pass, with an Aho-Corasick automaton.
//!
//! The author of a pull request controls both the text and the secrets, so time and memory must
//! stay linear in the length of the text, however many matches overlap.

use std::ops::Range;

use aho_corasick::Anchored;
use aho_corasick::automaton::Automaton as _;
use aho_corasick::nfa::contiguous::NFA;

pub(super) struct SecretFinder(NFA);

impl SecretFinder {
    pub(super) fn new<'a>(secrets: impl Iterator<Item = &'a String>) -> Self {
        Self(
            NFA::new(secrets)
                .expect("input limits keep the secrets below the automaton's size limit"),
        )
    }

    /// Returns the sorted byte ranges of all secrets in `text`, with overlapping matches merged.
    /// A match that lies entirely inside an `exempt` range is skipped.
    pub(super) fn ranges(&self, text: &str, exempt: &[Range<usize>]) -> Vec<Range<usize>> {
        let is_exempt = |found: &Range<usize>| {
            exempt
                .iter()
                .any(|range| range.start <= found.start && found.end <= range.end)
        };
        let mut ranges: Vec<Range<usize>> = Vec::new();

        for mut found in self.longest_matches(text).filter(|found| !is_exempt(found)) {
            // Matches arrive in the order of their ends, so a long one can absorb several earlier
            // ones.
            while let Some(last) = ranges.pop_if(|last| last.end > found.start) {
                found.start = found.start.min(last.start);
            }
            ranges.push(found);
        }

        ranges
    }

    /// Returns the longest match that ends at each byte. Shorter matches with the same end lie
    /// inside it and add nothing.
    fn longest_matches(&self, text: &str) -> impl Iterator<Item = Range<usize>> {
        let Self(automaton) = self;
        let mut state = automaton
            .start_state(Anchored::No)
            .expect("every automaton starts without an anchor");
        text.bytes().enumerate().filter_map(move |(offset, byte)| {
            state = automaton.next_state(Anchored::No, state, byte);
            if !automaton.is_match(state) {
                return None;
            }
            let end = offset + 1;
            // A state lists its longest pattern first.
            let length = automaton.pattern_len(automaton.match_pattern(state, 0));
            Some(end - length..end)
        })
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn finder(secrets: &[String]) -> SecretFinder {
        SecretFinder::new(secrets.iter())
    }

    #[test]
    fn overlapping_secrets_give_at_most_one_match_per_byte() {
        let secrets: Vec<String> = (4..304).map(|length| "a".repeat(length)).collect();
        let finder = finder(&secrets);
        let text = "a".repeat(100_000);
        // The shortest secret has four bytes, so no match ends in the first three.
        assert_eq!(finder.longest_matches(&text).count(), text.len() - 3);
        assert_eq!(finder.ranges(&text, &[]), vec![0..text.len(); 1]);
    }

    proptest! {
        #[test]
        fn agrees_with_a_naive_search(
            secrets in prop::collection::hash_set("[abü]{1,4}", 1..8), text in "[abcü]{0,24}", exempt in (0_usize..24, 0_usize..24),
        ) {
            let secrets: Vec<String> = secrets.into_iter().collect();
            let exempt = exempt.0.min(exempt.1)..exempt.0.max(exempt.1);
            let mut covered = vec![false; text.len()];
            for secret in &secrets {
                for offset in (0..text.len()).filter(|offset| text.as_bytes()[*offset..].starts_with(secret.as_bytes())) {
                    let end = offset + secret.len();
                    if !(exempt.start <= offset && end <= exempt.end) {
                        covered[offset..end].fill(true);
                    }
                }
            }
            let ranges = finder(&secrets).ranges(&text, std::slice::from_ref(&exempt));
            let mut found = vec![false; text.len()];
            let mut end = 0;
            for range in ranges {
                prop_assert!(end <= range.start && text.is_char_boundary(range.start) && text.is_char_boundary(range.end));
                end = range.end;
                found[range].fill(true);
            }
            prop_assert_eq!(found, covered);
        }
    }
}
