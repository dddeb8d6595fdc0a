//! Searches the text of another program for the values from Secrets.
//!
//! The longest match wins, so a name from Git stays whole even if a value is a part of it.

use std::cmp::Reverse;
use std::ops::Range;

use aho_corasick::AhoCorasick;

use super::Spellings;
use crate::model::raw_url::RawUrl;
use crate::redact::{MIN_SECRET_LENGTH, template};

/// A shorter value matches only a whole word, because it may be a part of an ordinary one.
const MIN_DISTINCTIVE_LENGTH: usize = 8;

/// Finds the forms in a text, regardless of their case.
#[derive(Default)]
pub(super) struct Finder {
    /// The forms in groups, each with its own automaton. Each group is at least twice as large as
    /// the next, so adding a form rebuilds the automata of only a few forms.
    groups: Vec<(Vec<String>, AhoCorasick)>,
    new_forms: Vec<String>,
}

impl Finder {
    pub(super) fn add(&mut self, form: &str) {
        if form.len() >= MIN_SECRET_LENGTH {
            self.new_forms.push(form.to_owned());
        }
    }

    fn index_new_forms(&mut self) {
        let mut forms = std::mem::take(&mut self.new_forms);
        if forms.is_empty() {
            return;
        }
        while let Some((mut smallest, _)) =
            self.groups.pop_if(|(last, _)| last.len() < 2 * forms.len())
        {
            forms.append(&mut smallest);
        }

        let automaton = AhoCorasick::builder()
            .ascii_case_insensitive(true)
            .build(&forms)
            .expect("input limits keep the settings below the automaton's size limit");
        self.groups.push((forms, automaton));
    }

    /// Returns each place of each form, also if they overlap.
    fn find_all<'a>(&'a self, text: &'a str) -> impl Iterator<Item = (Range<usize>, &'a str)> {
        self.groups.iter().flat_map(move |(forms, automaton)| {
            let matches = automaton.find_overlapping_iter(text);
            matches.map(|found| (found.range(), forms[found.pattern()].as_str()))
        })
    }
}

impl Spellings {
    /// Replaces the secret forms and words in a text that another program has written.
    pub(in crate::redact) fn redact_quoted(&mut self, text: &str) -> String {
        if !self.has_secret_form {
            return text.to_owned();
        }

        self.finder.index_new_forms();
        let mut matches: Vec<_> = self
            .finder
            .find_all(text)
            .map(|(range, form)| (range, form, self.quoted_template(form)))
            .filter(|(range, _, template)| {
                (template.is_some() && range.len() >= MIN_DISTINCTIVE_LENGTH)
                    || is_whole_word(&text[..range.start], &text[range.end..])
            })
            .collect();
        matches.sort_by_key(|(range, form, template)| {
            (range.start, Reverse(range.end), template.is_some(), *form)
        });

        let mut output = String::new();
        let mut copied_to = 0;
        let mut matched_to = 0;
        for (range, form, template) in matches {
            if range.end <= matched_to {
                continue;
            }
            matched_to = range.end;
            if let Some(template) = template {
                output.push_str(&text[copied_to..range.start.max(copied_to)]);
                output.push_str(&to_replacement(form, template));
                copied_to = range.end;
            }
        }
        output + &text[copied_to..]
    }

    /// Returns `None` if quoted text may keep `form`.
    fn quoted_template(&self, form: &str) -> Option<&str> {
        let spellings = self.forms.get(form)?.iter();
        let preferred = spellings
            .min_by_key(|spelling| (spelling.template.is_some(), spelling.is_only_for_quotes))?;
        preferred.template.as_deref()
    }
}

/// Returns the text that replaces `form`. A URL keeps its scheme even if the scheme is part of a
/// variable, so that a diagnosis of the saved log still recognizes the URL.
fn to_replacement(form: &str, template: &str) -> String {
    let shown = template::display(template);
    match RawUrl::new(form).scheme() {
        Some(scheme) if RawUrl::new(&shown).scheme().is_none() => format!("{scheme}://{shown}"),
        _ => shown,
    }
}

/// Returns whether no letter or digit continues a match. An escape such as `%2F` is a separator.
fn is_whole_word(before: &str, after: &str) -> bool {
    let follows_escape = before.bytes().nth_back(2) == Some(b'%');
    (follows_escape || !before.ends_with(char::is_alphanumeric))
        && !after.starts_with(char::is_alphanumeric)
}
