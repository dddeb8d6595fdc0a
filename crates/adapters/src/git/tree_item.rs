//! An entry of a Git tree: the id of an object, and the mode that gives its file type.

use git2::Oid;

// The file types in a Git mode.
const FILE_TYPE_MASK: i32 = 0o170_000;

pub(super) const REGULAR_FILE: i32 = 0o100_000;

pub(super) const FOLDER: i32 = 0o040_000;

pub(super) const LINK: i32 = 0o120_000;

pub(super) const SUBMODULE: i32 = 0o160_000;

pub(super) const NEW_FILE_MODE: i32 = 0o100_644;

/// An entry of a Git tree without its name.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct TreeItem {
    pub(super) id: Oid,
    pub(super) mode: i32,
}

impl TreeItem {
    pub(super) fn from_entry(entry: &git2::TreeEntry<'_>) -> Self {
        Self {
            id: entry.id(),
            mode: entry.filemode_raw(),
        }
    }

    /// Returns the mode without the permission bits.
    pub(super) fn file_type(self) -> i32 {
        self.mode & FILE_TYPE_MASK
    }

    pub(super) fn is_folder(self) -> bool {
        self.file_type() == FOLDER
    }
}
