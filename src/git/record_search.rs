//! Searches every version of the incident records for a text, such as the fingerprint of a key.

use std::collections::BTreeSet;

use anyhow::{Context as _, ensure};
use git2::Oid;

use super::diff::diff_trees;
use super::error::git_error;
use super::open::Repository;
use super::revision::Commit;

impl Repository {
    /// Removes from `texts` those that an `incident.yaml` contains anywhere in the history of `tips`.
    ///
    /// # Errors
    /// Fails if a part of that history is missing, as in a shallow clone.
    pub(crate) fn remove_recorded(
        &self,
        tips: &[Commit],
        texts: &mut BTreeSet<String>,
    ) -> anyhow::Result<()> {
        let mut searched: Vec<Oid> = Vec::new();
        for tip in tips {
            for commit in self.walk_commits(tip.oid()?, &searched)? {
                if texts.is_empty() {
                    return Ok(());
                }
                self.remove_recorded_by(&commit?, texts)?;
            }
            searched.push(tip.oid()?);
        }
        ensure!(
            texts.is_empty() || !self.is_shallow(),
            "the clone is shallow"
        );
        Ok(())
    }

    fn remove_recorded_by(
        &self,
        commit: &git2::Commit<'_>,
        texts: &mut BTreeSet<String>,
    ) -> anyhow::Result<()> {
        let parent = commit.parent_ids().next().map(|id| self.read_commit(id));
        let before = parent.transpose()?.map(|parent| parent.tree_id());
        for (path, change) in diff_trees(&self.raw, before, Some(commit.tree_id()))? {
            if let Some(file) = change.after.filter(|_| path.ends_with(b"/incident.yaml")) {
                let blob = (self.raw.find_blob(file.id).map_err(git_error))
                    .with_context(|| format!("failed to read a file of `{}`", commit.id()))?;
                let content = String::from_utf8_lossy(blob.content());
                texts.retain(|text| !content.contains(text.as_str()));
            }
        }
        Ok(())
    }
}
