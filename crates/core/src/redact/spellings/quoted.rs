//! Searches the text of another program for the values from Secrets.
//!
//! The longest match wins, so a name from Git stays whole even if a value is a part of it.

use std::cmp::Reverse;

use aho_corasick::AhoCorasick;

use super::Spellings;
use crate::redact::{MIN_SECRET_LENGTH, template};

/// A shorter value matches only a whole word, because it may be a part of an ordinary one.
const MIN_DISTINCTIVE_LENGTH: usize = 8;

pub(super) struct Finder {
    automaton: AhoCorasick,
    /// For each pattern: `None` if it is public.
    replacements: Vec<Option<String>>,
}

impl Spellings {
    /// Replaces the secret forms and words in a text that another program has written.
    pub(in crate::redact) fn redact_quoted(&self, text: &str) -> String {
        let Finder {
            automaton,
            replacements,
        } = self.finder.get_or_init(|| self.build_finder());
        let replacement_of = |found: &aho_corasick::Match| replacements[found.pattern()].as_deref();
        let mut matches: Vec<_> = automaton
            .find_overlapping_iter(text)
            .filter(|found| {
                let is_secret = replacement_of(found).is_some();
                (is_secret && found.len() >= MIN_DISTINCTIVE_LENGTH)
                    || is_whole_word(&text[..found.start()], &text[found.end()..])
            })
            .collect();
        matches.sort_by_key(|found| {
            let is_secret = replacement_of(found).is_some();
            (found.start(), Reverse(found.end()), is_secret)
        });

        let mut output = String::new();
        let mut copied_to = 0;
        let mut matched_to = 0;
        for found in matches {
            if found.end() <= matched_to {
                continue;
            }
            matched_to = found.end();
            if let Some(replacement) = replacement_of(&found) {
                output.extend([&text[copied_to..found.start().max(copied_to)], replacement]);
                copied_to = found.end();
            }
        }
        output + &text[copied_to..]
    }

    fn build_finder(&self) -> Finder {
        let mut forms = Vec::new();
        let mut replacements = Vec::new();
        for (form, spellings) in &self.forms {
            let preferred = spellings
                .iter()
                .min_by_key(|spelling| (spelling.template.is_some(), spelling.is_only_for_quotes));
            if let Some(spelling) = preferred.filter(|_| form.len() >= MIN_SECRET_LENGTH) {
                forms.push(form);
                let template = spelling.template.as_deref();
                replacements.push(template.map(|template| to_replacement(form, template)));
            }
        }

        let automaton = AhoCorasick::builder()
            .ascii_case_insensitive(true)
            .build(forms)
            .expect("input limits keep the settings below the automaton's size limit");
        Finder {
            automaton,
            replacements,
        }
    }
}

/// A URL keeps its scheme even if a variable has it, so that a saved log still names a server.
fn to_replacement(form: &str, template: &str) -> String {
    let shown = template::display(template);
    match form.split_once("://") {
        Some((scheme, _)) if !shown.contains("://") => format!("{scheme}://{shown}"),
        _ => shown,
    }
}

/// Returns whether no letter or digit continues a match. An escape such as `%2F` is a separator.
fn is_whole_word(before: &str, after: &str) -> bool {
    let follows_escape = before.bytes().nth_back(2) == Some(b'%');
    (follows_escape || !before.ends_with(char::is_alphanumeric))
        && !after.starts_with(char::is_alphanumeric)
}
