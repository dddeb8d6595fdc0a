//! Merges one file in memory. Merge drivers and attributes are ignored, and conflicts are never
//! resolved automatically.

use anyhow::Context as _;
use git2::{MergeFileInput, MergeFileOptions};

use super::error::git_error;
use super::open::Repository;
use super::tree_item::{REGULAR_FILE, TreeItem};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum FileMerge {
    /// The merged entry, or `None` if the file is deleted.
    Clean(Option<TreeItem>),
    /// Both sides changed the same lines, or changed something that cannot be merged as text.
    Conflict,
}

impl Repository {
    /// Merges two versions of `path`, where `None` means that it does not exist. New content is
    /// written as a blob.
    pub(super) fn merge_file(
        &self,
        path: &str,
        ancestor: Option<TreeItem>,
        ours: Option<TreeItem>,
        theirs: Option<TreeItem>,
    ) -> anyhow::Result<FileMerge> {
        if ours == theirs || theirs == ancestor {
            return Ok(FileMerge::Clean(ours));
        }
        if ours == ancestor {
            return Ok(FileMerge::Clean(theirs));
        }
        let (Some(ancestor), Some(ours), Some(theirs)) = (ancestor, ours, theirs) else {
            return Ok(FileMerge::Conflict);
        };

        if [ancestor, ours, theirs]
            .iter()
            .any(|item| item.file_type() != REGULAR_FILE)
        {
            return Ok(FileMerge::Conflict);
        }

        // Take the permissions from the side that changed them.
        let mode = if ours.mode == ancestor.mode {
            theirs.mode
        } else {
            ours.mode
        };
        let text = self.merge_text(ancestor, ours, theirs).map_err(git_error);

        match text.with_context(|| format!("failed to merge `{path}`"))? {
            Some(bytes) => Ok(FileMerge::Clean(Some(TreeItem {
                id: self.write_blob(path, &bytes)?,
                mode,
            }))),
            None => Ok(FileMerge::Conflict),
        }
    }

    /// Returns the merged content, or `None` for a binary file or a conflict.
    fn merge_text(
        &self,
        ancestor: TreeItem,
        ours: TreeItem,
        theirs: TreeItem,
    ) -> Result<Option<Vec<u8>>, git2::Error> {
        let ancestor = self.raw.find_blob(ancestor.id)?;
        let ours = self.raw.find_blob(ours.id)?;
        let theirs = self.raw.find_blob(theirs.id)?;
        if [&ancestor, &ours, &theirs]
            .iter()
            .any(|blob| blob.is_binary())
        {
            return Ok(None);
        }

        let mut ancestor_input = MergeFileInput::new();
        let mut our_input = MergeFileInput::new();
        let mut their_input = MergeFileInput::new();
        let result = git2::merge_file(
            ancestor_input.content(ancestor.content()),
            our_input.content(ours.content()),
            their_input.content(theirs.content()),
            Some(&mut MergeFileOptions::new()),
        )?;

        Ok(result.is_automergeable().then(|| result.content().to_vec()))
    }
}
