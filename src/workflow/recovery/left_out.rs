//! Roots that cannot be read: left out, and named with the reason, so that none of them stops the recovery of another.

use memchr::memmem;

use super::base::BaseState;
use super::clusters::Choice;
use crate::discovery::{self, Root};
use crate::failure::{Failure, hint_of, kind_of};
use crate::model::finding::Finding;
use crate::model::path::RepoPath;
use crate::redact;

/// A root that cannot be read.
pub(super) struct Broken {
    /// The root.
    pub root: Root,
    /// Why.
    pub error: anyhow::Error,
}

impl Broken {
    /// Returns the reason as one failure.
    pub(super) fn failure(&self) -> Failure {
        let fact = redact::text(&format!("{:#}", self.error));
        Failure { kind: kind_of(&self.error), fact, hint: hint_of(&self.error).cloned() }
    }
}

impl BaseState<'_> {
    /// Returns the broken root that a cluster may be in: one of its files has the name, or what it reads is not known.
    pub(super) fn broken_with(&self, cluster: &str) -> Option<&Broken> {
        let name = cluster.rsplit(['/', ':']).next().unwrap_or(cluster);
        let is_unknown = |broken: &&Broken| discovery::closure(self.files, &broken.root.path).is_err();
        let named = self.broken.iter().find(|broken| self.mentions(&broken.root, &[name]));
        named.or_else(|| self.broken.iter().find(is_unknown))
    }

    /// Says which roots are left out. It is a warning if the files of a root name the failed storage.
    pub(super) fn left_out(&self, broken: &[Broken], chosen: &[Choice]) -> Vec<Finding> {
        let mut words: Vec<String> = chosen.iter().map(|choice| choice.storage.clone()).collect();
        let clusters = chosen.iter().filter_map(|choice| {
            self.cluster(&choice.cluster)?.backup.storages.get(&choice.storage)?.text("endpointUrl").map(str::to_owned)
        });
        words.extend(clusters);
        words.sort();
        words.dedup();
        let words: Vec<&str> = words.iter().map(String::as_str).collect();
        let finding = |broken: &Broken| {
            let Failure { fact, hint, .. } = broken.failure();
            let root = &broken.root.path;
            let finding = if self.mentions(&broken.root, &words) {
                let fact = format!("`{root}` is left out, and its files name the storage that failed: {fact}");
                Finding::warn("root-unbuildable", fact)
            } else {
                Finding::note("root-unbuildable", format!("`{root}` is left out: {fact}"))
            };
            Finding { hint, ..finding }
        };
        broken.iter().map(finding).collect()
    }

    /// Returns whether a file that a root reads has one of some words in it.
    fn mentions(&self, root: &Root, words: &[&str]) -> bool {
        let has = |file: &RepoPath| {
            let Ok(bytes) = discovery::read(self.files, file) else { return false };
            words.iter().any(|word| contains_word(&bytes, word))
        };
        if let Ok(files) = discovery::closure(self.files, &root.path) {
            return files.iter().any(has);
        }
        // What it reads is not known: everything in its folder counts.
        let paths = self.paths.iter().filter_map(|(path, _)| RepoPath::parse(path).ok());
        paths.filter(|path| path.is_in(&root.path)).any(|path| has(&path))
    }
}

/// Returns whether `word` occurs in `text` other than as a part of a longer word.
fn contains_word(text: &[u8], word: &str) -> bool {
    memmem::find_iter(text, word).any(|start| {
        let neighbours = [text[..start].last(), text.get(start + word.len())];
        !neighbours.into_iter().flatten().any(u8::is_ascii_alphanumeric)
    })
}
