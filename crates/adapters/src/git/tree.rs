//! Reads the files of a commit from the object database. Symbolic links and submodules are listed
//! but not followed.
//!
//! A missing or corrupt object is an error that names the path. It is never treated as a file that
//! does not exist.

use std::sync::Arc;

use anyhow::Context as _;
use git2::Oid;
use leeward_kustomize::files::{Entry, Files, ReadError};

use super::blob_cache::BlobCache;
use super::commit_info::Commit;
use super::error::git_error;
use super::folder::{Folder, FolderCache};
use super::open::Repository;
use super::tree_item::{FOLDER, LINK, SUBMODULE, TreeItem};

/// No operating system creates a longer link target.
const MAX_LINK_BYTES: usize = 4096;

/// The files of a tree.
pub struct Tree<'repo> {
    pub(super) raw: &'repo git2::Repository,
    /// The id of the top-level tree object.
    pub(super) root_tree_id: Oid,
    blobs: BlobCache,
    folders: FolderCache,
}

impl Repository {
    /// Returns the files of a commit.
    pub fn tree(&self, commit: &Commit) -> anyhow::Result<Tree<'_>> {
        let tree = self.tree_of(commit.oid()?)?;
        tree.read_folder(tree.root_tree_id, "").with_context(|| {
            format!("failed to read the files of commit `{}`", commit.short_id())
        })?;
        Ok(tree)
    }

    /// Returns the files of a commit, with the caches of this repository.
    pub(super) fn tree_of(&self, commit: Oid) -> anyhow::Result<Tree<'_>> {
        Ok(Tree {
            raw: &self.raw,
            root_tree_id: self.commit_info(commit)?.tree_id,
            blobs: self.blobs.clone(),
            folders: self.folders.clone(),
        })
    }
}

impl<'repo> Tree<'repo> {
    pub(super) fn new(raw: &'repo git2::Repository, root_tree_id: Oid) -> Self {
        Self {
            raw,
            root_tree_id,
            blobs: BlobCache::default(),
            folders: FolderCache::default(),
        }
    }

    /// Returns every file, link and submodule with its path, folder by folder, in git's order.
    pub fn walk(&self) -> Result<Vec<(String, Entry)>, ReadError> {
        let mut entries = Vec::new();
        self.walk_folder(self.root_tree_id, "", &mut entries)?;
        Ok(entries)
    }

    /// Reads files into the cache until it is full. A later read reports any error.
    pub fn preload<'a>(&self, entries: impl Iterator<Item = &'a (String, Entry)>) {
        for (path, entry) in entries.take_while(|_| self.blobs.has_room()) {
            if let Entry::File { id: Some(id) } = entry
                && let Ok(id) = Oid::from_bytes(id)
            {
                drop(self.read_blob(id, path));
            }
        }
    }

    fn walk_folder(
        &self,
        id: Oid,
        prefix: &str,
        entries: &mut Vec<(String, Entry)>,
    ) -> Result<(), ReadError> {
        let folder = self
            .raw
            .find_tree(id)
            .map_err(|error| read_error(prefix, error))?;
        for entry in &folder {
            let item = TreeItem::from_entry(&entry);
            let path = join_path(prefix, &String::from_utf8_lossy(entry.name_bytes()));
            if item.is_folder() {
                self.walk_folder(item.id, &path, entries)?;
            } else {
                let entry = self.describe_entry(item, &path)?;
                entries.push((path, entry));
            }
        }

        Ok(())
    }

    /// Returns the entry at `path`, if there is one. A path inside a submodule is an error.
    pub(super) fn find_item(&self, path: &str) -> Result<Option<TreeItem>, ReadError> {
        self.follow_path(path, |submodule| Err(submodule_error(path, submodule)))
    }

    /// Like [`Self::find_item`], but a path inside a submodule has no entry.
    pub(super) fn find_own_item(&self, path: &str) -> Result<Option<TreeItem>, ReadError> {
        self.follow_path(path, |_| Ok(None))
    }

    fn follow_path(
        &self,
        path: &str,
        in_submodule: impl FnOnce(&str) -> Result<Option<TreeItem>, ReadError>,
    ) -> Result<Option<TreeItem>, ReadError> {
        let mut current = TreeItem {
            id: self.root_tree_id,
            mode: FOLDER,
        };
        let mut walked = String::with_capacity(path.len());
        for name in path.split('/').filter(|name| !name.is_empty()) {
            match current.file_type() {
                FOLDER => {}
                SUBMODULE => return in_submodule(&walked),
                _ => return Ok(None),
            }
            let Some(next) = self.read_folder(current.id, &walked)?.find(name) else {
                return Ok(None);
            };
            current = next;
            if !walked.is_empty() {
                walked.push('/');
            }
            walked.push_str(name);
        }

        Ok(Some(current))
    }

    /// Returns a folder by its id; `path` names it in errors.
    fn read_folder(&self, id: Oid, path: &str) -> Result<Arc<Folder>, ReadError> {
        self.folders
            .read(self.raw, id)
            .map_err(|error| read_error(path, error))
    }

    fn describe_entry(&self, item: TreeItem, path: &str) -> Result<Entry, ReadError> {
        match item.file_type() {
            FOLDER => Ok(Entry::Folder),
            SUBMODULE => Ok(Entry::Submodule),
            LINK if self.blob_size(item.id, path)? > MAX_LINK_BYTES => {
                let reason = format!("it is a symbolic link of more than {MAX_LINK_BYTES} bytes");
                Err(ReadError {
                    path: path.to_owned(),
                    reason,
                })
            }
            LINK => Ok(Entry::Link {
                target: String::from_utf8_lossy(&self.read_blob(item.id, path)?).into_owned(),
            }),
            _ => Ok(Entry::File {
                id: item.id.as_bytes().try_into().ok(),
            }),
        }
    }

    /// Returns the size of a blob without loading its content.
    fn blob_size(&self, id: Oid, path: &str) -> Result<usize, ReadError> {
        if let Some(cached) = self.blobs.get(id) {
            return Ok(cached.len());
        }
        let header = self.raw.odb().and_then(|objects| objects.read_header(id));
        header
            .map(|(length, _)| length)
            .map_err(|error| read_error(path, error))
    }

    pub(super) fn read_blob(&self, id: Oid, path: &str) -> Result<Arc<[u8]>, ReadError> {
        if let Some(cached) = self.blobs.get(id) {
            return Ok(cached);
        }
        let blob = self
            .raw
            .find_blob(id)
            .map_err(|error| read_error(path, error))?;
        let bytes = Arc::from(blob.content());
        self.blobs.insert(id, &bytes);
        Ok(bytes)
    }
}

impl Files for Tree<'_> {
    fn entry(&self, path: &str) -> Result<Option<Entry>, ReadError> {
        self.find_item(path)?
            .map(|item| self.describe_entry(item, path))
            .transpose()
    }

    fn read(&self, path: &str) -> Result<Arc<[u8]>, ReadError> {
        let error = |reason: &str| {
            Err(ReadError {
                path: path.to_owned(),
                reason: reason.to_owned(),
            })
        };

        match self.find_item(path)? {
            None => error("no such file"),
            Some(item) => match item.file_type() {
                FOLDER => error("it is a folder"),
                LINK => error("it is a symbolic link"),
                SUBMODULE => error("it is a submodule"),
                _ => self.read_blob(item.id, path),
            },
        }
    }

    fn list(&self, path: &str) -> Result<Vec<(String, Entry)>, ReadError> {
        let error = |reason: &str| ReadError {
            path: path.to_owned(),
            reason: reason.to_owned(),
        };
        let item = self
            .find_item(path)?
            .ok_or_else(|| error("no such folder"))?;
        if !item.is_folder() {
            return Err(error("it is not a folder"));
        }

        let mut names = Vec::new();
        for (name, item) in self.read_folder(item.id, path)?.entries() {
            let entry = self.describe_entry(item, &join_path(path, name))?;
            names.push((name.to_owned(), entry));
        }

        Ok(names)
    }

    fn size(&self, path: &str) -> Result<Option<u64>, ReadError> {
        let file = self
            .find_item(path)?
            .filter(|item| !item.is_folder() && item.file_type() != SUBMODULE);
        file.map(|item| self.blob_size(item.id, path).map(|length| length as u64))
            .transpose()
    }
}

fn join_path(folder: &str, name: &str) -> String {
    if folder.is_empty() {
        name.to_owned()
    } else {
        format!("{folder}/{name}")
    }
}

fn read_error(path: &str, error: git2::Error) -> ReadError {
    ReadError {
        path: if path.is_empty() { "." } else { path }.to_owned(),
        reason: git_error(error).message,
    }
}

fn submodule_error(path: &str, submodule: &str) -> ReadError {
    let reason = format!("`{submodule}` is a submodule: its files are in another repository");
    ReadError {
        path: path.to_owned(),
        reason,
    }
}
