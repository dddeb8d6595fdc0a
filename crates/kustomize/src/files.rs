//! The file system interface of a build, which can be backed by a Git tree, a folder or memory.
//!
//! An implementation of [`Files`] does not follow links or cache, and never reports a failed read
//! as a missing file. [`follow`] resolves symbolic links and keeps them inside the tree.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::error::{Result, invalid, over_limit};

/// The type of a directory entry.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Entry {
    /// A file; `id` is its git blob id where there is one (the key of the shared parse cache).
    File {
        /// The git blob id.
        id: Option<[u8; 20]>,
    },
    /// A folder.
    Folder,
    /// A symbolic link.
    Link {
        /// The unresolved target of the link.
        target: String,
    },
    /// A git submodule: its content is not in this tree.
    Submodule,
}

/// A read that failed: never the same as "absent".
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("failed to read `{path}`: {reason}")]
pub struct ReadError {
    /// The path that was read.
    pub path: String,
    /// Why it failed.
    pub reason: String,
}

/// A read-only tree of files: a git tree, a folder, or memory.
pub trait Files {
    /// Returns the entry at `path`, or `None` if it does not exist. Links are not followed.
    /// The path is relative, normalised and separated by `/`. The empty path is the top folder.
    fn entry(&self, path: &str) -> Result<Option<Entry>, ReadError>;
    /// Returns the bytes of a file.
    fn read(&self, path: &str) -> Result<Arc<[u8]>, ReadError>;
    /// Returns the names in a folder, sorted.
    fn list(&self, path: &str) -> Result<Vec<(String, Entry)>, ReadError>;
    /// Returns the size of a file if it is known without reading, so that an oversized file is
    /// never read.
    fn size(&self, _path: &str) -> Result<Option<u64>, ReadError> {
        Ok(None)
    }
}

/// The result of resolving a path.
pub struct Followed {
    /// The path, links resolved.
    pub path: String,
    /// The entry at that path.
    pub entry: Entry,
    /// The paths of the links that were followed.
    pub links: Vec<String>,
}

/// Resolves a path through at most `max_links` symbolic links. Returns `None` if it does not exist.
pub fn follow(files: &dyn Files, path: &str, max_links: usize) -> Result<Option<Followed>> {
    // A stack with the next component on top. A link pushes the components of its target.
    let mut remaining: Vec<String> = path.split('/').rev().map(str::to_owned).collect();
    let mut found = Followed {
        path: String::new(),
        entry: Entry::Folder,
        links: Vec::new(),
    };

    while let Some(part) = remaining.pop() {
        let outside_error =
            |link: &str| invalid(format!("symbolic link `{link}` leaves the repository"));
        if part.is_empty() || part == "." {
            continue;
        }
        if found.entry != Entry::Folder {
            return Ok(None);
        }

        if part == ".." {
            let link = found.links.last().map_or(path, String::as_str);
            found.path = parent(&found.path)
                .ok_or_else(|| outside_error(link))?
                .to_owned();
            continue;
        }

        let next = if found.path.is_empty() {
            part
        } else {
            format!("{}/{part}", found.path)
        };
        match files.entry(&next)? {
            None => return Ok(None),
            Some(Entry::Submodule) => {
                let message =
                    format!("`{next}` is a submodule: its files are not in this repository");
                return Err(invalid(message));
            }
            Some(Entry::Link { target }) if target.starts_with('/') => {
                return Err(outside_error(&next));
            }
            Some(Entry::Link { .. }) if found.links.len() == max_links => {
                return Err(over_limit(format!("{max_links} links")));
            }
            Some(Entry::Link { target }) => {
                remaining.extend(target.split('/').rev().map(str::to_owned));
                found.links.push(next);
            }
            Some(entry) => {
                found.path = next;
                found.entry = entry;
            }
        }
    }

    Ok(Some(found))
}

/// The folder that holds `path`; `None` at the top.
pub(super) fn parent(path: &str) -> Option<&str> {
    if path.is_empty() {
        None
    } else {
        Some(path.rsplit_once('/').map_or("", |(folder, _)| folder))
    }
}

/// Files in memory: for tests and overlays.
#[derive(Debug, Clone, Default)]
pub struct Memory(pub BTreeMap<String, Vec<u8>>);

impl<const N: usize> From<[(&str, &str); N]> for Memory {
    fn from(files: [(&str, &str); N]) -> Self {
        Self(
            files
                .map(|(path, text)| (path.to_owned(), text.into()))
                .into(),
        )
    }
}

impl Files for Memory {
    fn entry(&self, path: &str) -> Result<Option<Entry>, ReadError> {
        if self.0.contains_key(path) {
            return Ok(Some(Entry::File { id: None }));
        }
        // Folders are not stored. One exists if it is the top folder or contains a file.
        let is_folder = path.is_empty() || files_under(&self.0, path).next().is_some();
        Ok(is_folder.then_some(Entry::Folder))
    }

    fn read(&self, path: &str) -> Result<Arc<[u8]>, ReadError> {
        self.0
            .get(path)
            .map(|bytes| Arc::from(bytes.as_slice()))
            .ok_or_else(|| not_found_error(path))
    }

    fn list(&self, path: &str) -> Result<Vec<(String, Entry)>, ReadError> {
        let names: BTreeMap<String, Entry> = files_under(&self.0, path)
            .map(|(path, _)| first_component(path))
            .collect();
        Ok(names.into_iter().collect())
    }
}

/// `base` with some files replaced or removed.
pub struct Patched<'a> {
    /// The unchanged tree.
    pub base: &'a dyn Files,
    /// New contents by path; `None` removes the file.
    pub changes: BTreeMap<String, Option<Vec<u8>>>,
}

impl Files for Patched<'_> {
    fn entry(&self, path: &str) -> Result<Option<Entry>, ReadError> {
        match self.changes.get(path) {
            Some(change) => Ok(change.as_ref().map(|_| Entry::File { id: None })),
            None if files_under(&self.changes, path).any(|(_, change)| change.is_some()) => {
                Ok(Some(Entry::Folder))
            }
            None => self.base.entry(path),
        }
    }

    fn read(&self, path: &str) -> Result<Arc<[u8]>, ReadError> {
        match self.changes.get(path) {
            Some(change) => change
                .as_ref()
                .map(|bytes| Arc::from(bytes.as_slice()))
                .ok_or_else(|| not_found_error(path)),
            None => self.base.read(path),
        }
    }

    fn list(&self, path: &str) -> Result<Vec<(String, Entry)>, ReadError> {
        let mut names = BTreeMap::new();
        if self.base.entry(path)? == Some(Entry::Folder) {
            names.extend(self.base.list(path)?);
        }

        for (relative_path, new_content) in files_under(&self.changes, path) {
            let (name, entry) = first_component(relative_path);
            if new_content.is_some() {
                names.insert(name, entry);
            } else if matches!(entry, Entry::File { .. }) {
                // Only a direct child disappears. A subfolder stays listed when its files are
                // removed.
                names.remove(&name);
            }
        }

        Ok(names.into_iter().collect())
    }

    fn size(&self, path: &str) -> Result<Option<u64>, ReadError> {
        if self.changes.contains_key(path) {
            Ok(None)
        } else {
            self.base.size(path)
        }
    }
}

/// Returns all files under a folder, with paths relative to it.
fn files_under<'a, T>(
    files: &'a BTreeMap<String, T>,
    folder: &str,
) -> impl Iterator<Item = (&'a str, &'a T)> {
    let prefix = if folder.is_empty() {
        String::new()
    } else {
        format!("{folder}/")
    };
    // The keys are sorted, so the paths with this prefix are adjacent.
    files
        .range(prefix.clone()..)
        .map_while(move |(path, content)| Some((path.strip_prefix(&prefix)?, content)))
}

/// Returns the first component of a file's path, and whether it is a folder or the file itself.
fn first_component(path: &str) -> (String, Entry) {
    match path.split_once('/') {
        Some((name, _)) => (name.to_owned(), Entry::Folder),
        None => (path.to_owned(), Entry::File { id: None }),
    }
}

fn not_found_error(path: &str) -> ReadError {
    ReadError {
        path: path.to_owned(),
        reason: "no such file".to_owned(),
    }
}
