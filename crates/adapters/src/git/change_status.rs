//! The results of searching the history of the base branch for a change or for deleted files.

use super::commit_info::Commit;

/// Whether a change is in the base branch.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ChangeStatus {
    Merged {
        /// The commit that made the change, if the available history identifies it.
        commit: Option<Commit>,
        /// The merge commit, unless the change was squashed, rebased or fast-forwarded.
        merge: Option<Commit>,
    },
    /// The change was merged, and this commit removed it.
    Reverted(Commit),
    /// The available history never contained the change.
    NeverMerged,
}

/// A file that `commit` deleted from the base branch.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DeletedFile {
    pub commit: Commit,
    pub path: String,
    /// The content before the deletion.
    pub bytes: Vec<u8>,
}
