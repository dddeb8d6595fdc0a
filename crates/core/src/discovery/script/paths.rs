//! Finds the file or folder that a word of a script names. A script is assumed to start in its own
//! folder or at the top of the repository, or else in a folder between them.

use std::collections::{BTreeMap, BTreeSet};

use leeward_kustomize::files::Entry;

use crate::discovery::classify::Tool;
use crate::model::path::RepoPath;

/// Parts of the expansions that usually stand for the script's folder or one above it.
const FOLDER_VARIABLES: [&str; 6] = ["dir", "root", "pwd", "here", "workspace", "script"];
const MAX_LOOP_ITEMS: usize = 100;

#[derive(Clone)]
pub(super) struct PathResolver<'a> {
    entries: &'a BTreeMap<&'a str, &'a Entry>,
    pub(super) script: &'a RepoPath,
    /// The folder of the last `cd`, if it is in the tree.
    folder: Option<RepoPath>,
    is_makefile: bool,
    /// The variable of the last `for` loop as `${NAME}`, and its items.
    last_loop: Option<(String, Vec<String>)>,
}

impl<'a> PathResolver<'a> {
    pub(super) fn new(entries: &'a BTreeMap<&'a str, &'a Entry>, script: &'a RepoPath) -> Self {
        let is_makefile = Tool::from_path(script.as_str()) == Some(Tool::Make);
        Self {
            entries,
            script,
            folder: is_makefile.then(|| script.parent()),
            is_makefile,
            last_loop: None,
        }
    }

    pub(super) fn change_folder(&mut self, word: &str) {
        self.folder = self.resolve(word);
    }

    pub(super) fn start_loop(&mut self, variable: &str, items: &[String]) {
        let items = items.iter().take(MAX_LOOP_ITEMS).cloned().collect();
        self.last_loop = Some((format!("${{{variable}}}"), items));
    }

    /// Returns the paths that a word may name in any round of a loop. A pattern such as `*.yaml`
    /// stands for its folder.
    pub(super) fn expand(&self, word: &str) -> BTreeSet<RepoPath> {
        let words = match &self.last_loop {
            Some((variable, items)) if word.contains(variable) => items
                .iter()
                .map(|item| word.replacen(variable, item, 1))
                .collect(),
            _ => vec![word.to_owned()],
        };
        words
            .iter()
            .flat_map(|word| match word.rsplit_once('/').unwrap_or((".", word)) {
                (folder, "*" | "*.yaml" | "*.yml") => self.candidates(folder),
                _ => self.candidates(word),
            })
            .collect()
    }

    /// Forgets the last `cd` at the end of a line of a Makefile, because Make starts a new shell
    /// for each line.
    pub(super) fn end_line(&mut self) {
        if self.is_makefile {
            self.folder = Some(self.script.parent());
        }
    }

    /// Returns the path that a word names, if there is exactly one candidate.
    pub(super) fn resolve(&self, word: &str) -> Option<RepoPath> {
        let mut candidates = self.candidates(word);
        candidates.pop_first().filter(|_| candidates.is_empty())
    }

    /// Returns the existing paths that a word may name.
    fn candidates(&self, word: &str) -> BTreeSet<RepoPath> {
        let (first, rest) = word.split_once('/').unwrap_or((word, "."));
        if first.starts_with('$') {
            let variable = first.to_ascii_lowercase();
            if variable.contains("dirname") || variable.contains("script") {
                return self.find_in([self.script.parent()], rest);
            }
            if rest != "." && FOLDER_VARIABLES.iter().any(|part| variable.contains(part)) {
                return self.find_in(self.script.ancestors(), rest);
            }
            return BTreeSet::new();
        }

        let found = self.find_in(self.folder.clone(), word);
        if !found.is_empty() {
            return found;
        }
        // `.` exists in every folder, so it does not show where the script runs. Assume the
        // script's own folder.
        if matches!(word, "." | "./") {
            return BTreeSet::from([self.script.parent()]);
        }
        let found = self.find_in([self.script.parent(), RepoPath::default()], word);
        if !found.is_empty() {
            return found;
        }
        self.find_in(self.script.ancestors(), word)
    }

    fn find_in(
        &self,
        folders: impl IntoIterator<Item = RepoPath>,
        path: &str,
    ) -> BTreeSet<RepoPath> {
        folders
            .into_iter()
            .flat_map(|folder| folder.join(path))
            .filter(|found| !path.is_empty() && self.exists(found))
            .collect()
    }

    fn exists(&self, path: &RepoPath) -> bool {
        let prefix = format!("{path}/");
        let mut later = self.entries.range::<&str, _>(prefix.as_str()..);
        path.as_str().is_empty()
            || self.entries.contains_key(path.as_str())
            || later
                .next()
                .is_some_and(|(next, _)| next.starts_with(&prefix))
    }
}
