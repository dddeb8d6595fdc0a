//! Reports roots (deployed folders) that cannot be read. They are skipped, so that one broken root
//! does not block the recovery of the clusters in other roots.

use memchr::memmem;

use super::BaseState;
use crate::discovery::{self, Root};
use crate::failure::{Failure, hint_of, kind_of};
use crate::model::finding::Finding;
use crate::model::path::RepoPath;
use crate::model::selector::Selector;
use crate::redact;
use crate::workflow::recovery::selection::clusters::SelectedCluster;
use crate::workflow::recovery::selection::unmanaged::live_plan_command;

/// A root that cannot be read.
pub(crate) struct BrokenRoot {
    pub root: Root,
    pub error: anyhow::Error,
}

impl BrokenRoot {
    /// Flattens and redacts the error.
    pub(crate) fn failure(&self) -> Failure {
        let message = redact::redact_url_credentials(&format!("{:#}", self.error));
        Failure {
            kind: kind_of(&self.error),
            message,
            hint: hint_of(&self.error).cloned(),
        }
    }
}

impl BaseState<'_> {
    /// Returns a broken root that may contain the cluster: its files mention the name, or cannot be
    /// listed.
    pub(crate) fn find_broken_root(&self, cluster: &str) -> Option<&BrokenRoot> {
        let name = Selector::new(cluster).name;
        let has_unknown_files = |broken: &&BrokenRoot| {
            discovery::list_build_inputs(self.files, &broken.root.path).is_err()
        };
        self.broken_roots
            .iter()
            .find(|broken| self.mentions(&broken.root, &[name]))
            .or_else(|| self.broken_roots.iter().find(has_unknown_files))
    }

    /// Returns whether a root fails to build and uses `helmCharts`, which leeward cannot render.
    pub(crate) fn has_root_with_charts(&self) -> bool {
        (self.broken_roots.iter()).any(|broken| self.uses_charts(broken))
    }

    /// Returns whether a root that the user could repair may have a cluster with this name.
    pub(crate) fn may_be_in_broken_root(&self, name: &str) -> bool {
        (self.find_broken_root(name)).is_some_and(|broken| !self.uses_charts(broken))
    }

    pub(crate) fn uses_charts(&self, broken: &BrokenRoot) -> bool {
        self.mentions(&broken.root, &["helmCharts"])
    }

    /// Returns the error of a root. If it uses `helmCharts`, the hint plans from the live cluster.
    pub(super) fn explain_broken_root(&self, broken: BrokenRoot) -> anyhow::Error {
        if !self.uses_charts(&broken) {
            return broken.error;
        }
        let command = live_plan_command(self).without(&["--cluster"]);
        broken.failure().hint(command).into()
    }

    /// Returns a finding for each skipped root. It is a warning if the root's files mention the
    /// failed storage.
    pub(crate) fn describe_broken_roots(
        &self,
        broken_roots: &[BrokenRoot],
        selected: &[SelectedCluster],
    ) -> Vec<Finding> {
        // Search for the name and the endpoint URL of each failed storage.
        let mut words: Vec<String> = selected
            .iter()
            .map(|selected_cluster| selected_cluster.storage.clone())
            .collect();
        let endpoints = selected.iter().filter_map(|selected_cluster| {
            self.cluster(&selected_cluster.id)?
                .backup
                .storages
                .get(&selected_cluster.storage)?
                .string_field("endpointUrl")
                .map(str::to_owned)
        });
        words.extend(endpoints);
        words.sort();
        words.dedup();
        let words: Vec<&str> = words.iter().map(String::as_str).collect();
        let describe = |broken: &BrokenRoot| {
            let Failure { message, hint, .. } = broken.failure();
            let root = &broken.root.path;
            let finding = if self.mentions(&broken.root, &words) {
                let message = format!(
                    "`{root}` is left out, and its files name the storage that failed: {message}"
                );
                Finding::warn("root-unbuildable", message)
            } else {
                Finding::note(
                    "root-unbuildable",
                    format!("`{root}` is left out: {message}"),
                )
            };

            Finding { hint, ..finding }
        };

        broken_roots.iter().map(describe).collect()
    }

    /// Returns whether any file that a root reads contains one of `words`.
    fn mentions(&self, root: &Root, words: &[&str]) -> bool {
        let contains_any = |file: &RepoPath| {
            let Ok(bytes) = discovery::read_build_input(self.files, file) else {
                return false;
            };
            words.iter().any(|word| contains_word(&bytes, word))
        };
        if let Ok(files) = discovery::list_build_inputs(self.files, &root.path) {
            return files.iter().any(contains_any);
        }

        // The root's inputs cannot be listed, so search its whole folder.
        let paths = self
            .paths
            .iter()
            .filter_map(|(path, _)| RepoPath::parse(path).ok());
        paths
            .filter(|path| path.is_in(&root.path))
            .any(|path| contains_any(&path))
    }
}

/// Returns whether `word` occurs in `text` other than as a part of a longer word.
fn contains_word(text: &[u8], word: &str) -> bool {
    memmem::find_iter(text, word).any(|start| {
        let continues_before = text[..start].last().is_some_and(u8::is_ascii_alphanumeric);
        let continues_after = text
            .get(start + word.len())
            .is_some_and(u8::is_ascii_alphanumeric);
        !continues_before && !continues_after
    })
}
