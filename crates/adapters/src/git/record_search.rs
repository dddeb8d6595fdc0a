//! Searches the history for access keys that may have been committed. The files of Secrets are
//! encrypted, so only an incident record (`incident.yaml`) shows which key they contain.

use std::collections::BTreeMap;

use anyhow::{Context as _, ensure};
use git2::Oid;
use jiff::{SignedDuration, Timestamp};

use super::commit_info::Commit;
use super::diff::diff_trees;
use super::error::git_error;
use super::open::Repository;

/// The text that identifies the file of a storage's Secret. It is found even in an encrypted file,
/// because SOPS and Sealed Secrets leave the names of a Secret's entries readable.
const ACCESS_KEY_ENTRY: &str = "AWS_ACCESS_KEY_ID";
/// The tolerated difference between the clocks of a committer and of the run that created a key.
const MAX_CLOCK_SKEW: SignedDuration = SignedDuration::from_mins(15);

impl Repository {
    /// Removes from `keys` each key that may have been committed in the history of `tips`. `keys`
    /// maps the fingerprint of each key to its creation time.
    ///
    /// A key counts as committed if an `incident.yaml` names its fingerprint. It also counts if a
    /// commit made after the key's creation changes the file of a storage's Secret, but no
    /// `incident.yaml`. Somebody may have copied that file from the branch that proposed the key.
    ///
    /// # Errors
    /// Fails if a part of that history is missing, as in a shallow clone.
    pub fn remove_committed(
        &self,
        tips: &[Commit],
        keys: &mut BTreeMap<String, Timestamp>,
    ) -> anyhow::Result<()> {
        let mut searched: Vec<Oid> = Vec::new();
        for tip in tips {
            for commit in self.walk_commits(tip.oid()?, &searched)? {
                if keys.is_empty() {
                    return Ok(());
                }
                self.remove_committed_by(&commit?, keys)?;
            }
            searched.push(tip.oid()?);
        }
        ensure!(
            keys.is_empty() || !self.is_shallow(),
            "the clone is shallow"
        );
        Ok(())
    }

    fn remove_committed_by(
        &self,
        commit: &git2::Commit<'_>,
        keys: &mut BTreeMap<String, Timestamp>,
    ) -> anyhow::Result<()> {
        let parent = commit.parent_ids().next().map(|id| self.read_commit(id));
        let before = parent.transpose()?.map(|parent| parent.tree_id());
        let changes = diff_trees(&self.raw, before, Some(commit.tree_id()))?;
        let is_record = |path: &[u8]| path.ends_with(b"/incident.yaml");

        let latest_creation = Timestamp::from_second(commit.time().seconds())? + MAX_CLOCK_SKEW;
        let may_be_copy = !changes.iter().any(|(path, _)| is_record(path))
            && keys
                .values()
                .any(|created_at| *created_at <= latest_creation);

        for (path, change) in &changes {
            let Some(file) = change
                .after
                .as_ref()
                .filter(|_| may_be_copy || is_record(path))
            else {
                continue;
            };
            // A submodule has no blob.
            if file.mode == i32::from(git2::FileMode::Commit) {
                continue;
            }

            let blob = (self.raw.find_blob(file.id).map_err(git_error))
                .with_context(|| format!("failed to read a file of `{}`", commit.id()))?;
            let content = String::from_utf8_lossy(blob.content());
            if is_record(path) {
                keys.retain(|fingerprint, _| !content.contains(fingerprint.as_str()));
            } else if content.contains(ACCESS_KEY_ENTRY) {
                keys.retain(|_, created_at| *created_at > latest_creation);
            }
        }
        Ok(())
    }
}
