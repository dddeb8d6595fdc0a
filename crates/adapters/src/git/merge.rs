//! Computes the result of merging a pull request, for a preview. No branch is moved to the
//! resulting commit.

use super::commit_info::Commit;
use super::diff::path_text;
use super::error::git_error;
use super::open::Repository;
use super::trailers::belongs_to_incident;
use super::tree::Tree;

pub enum MergeResult {
    Merged(Commit),
    /// The paths that both sides have changed in different ways.
    Conflicts(Vec<String>),
    /// The clone is read-only, so the result cannot be stored.
    Unwritable,
}

impl Repository {
    /// Merges `tip` into `base`. Unlike [`Self::predict_merge`], this follows renamed files, as a forge
    /// does, because `tip` can be anybody's branch.
    pub fn merge_commits(&self, base: &Commit, tip: &Commit) -> anyhow::Result<MergeResult> {
        match self.try_merge_commits(base, tip) {
            Err(_) if !self.can_write_objects() => Ok(MergeResult::Unwritable),
            result => result,
        }
    }

    fn try_merge_commits(&self, base: &Commit, tip: &Commit) -> anyhow::Result<MergeResult> {
        let ours = self.read_commit(base.oid()?)?;
        let theirs = self.read_commit(tip.oid()?)?;
        let mut index = (self.raw.merge_commits(&ours, &theirs, None)).map_err(git_error)?;

        let mut paths = Vec::new();
        for conflict in index.conflicts().map_err(git_error)? {
            let conflict = conflict.map_err(git_error)?;
            let entry = conflict.their.or(conflict.our).or(conflict.ancestor);
            paths.extend(entry.map(|entry| path_text(&entry.path)));
        }
        if !paths.is_empty() {
            return Ok(MergeResult::Conflicts(paths));
        }

        let tree = index.write_tree_to(&self.raw).map_err(git_error)?;
        let merged = self.write_merge_result(&Tree::new(&self.raw, tree), base, tip)?;
        Ok(MergeResult::Merged(merged))
    }

    fn can_write_objects(&self) -> bool {
        tempfile::tempfile_in(self.raw.commondir().join("objects")).is_ok()
    }

    /// Returns whether leeward has written one of the commits in `base..tip` for `incident`.
    pub fn has_incident_commit(
        &self,
        base: &Commit,
        tip: &Commit,
        incident: &str,
    ) -> anyhow::Result<bool> {
        for commit in self.walk_commits(tip.oid()?, &[base.oid()?])? {
            if belongs_to_incident(&commit?, incident) {
                return Ok(true);
            }
        }
        Ok(false)
    }
}
