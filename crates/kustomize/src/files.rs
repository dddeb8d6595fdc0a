//! The one door through which a build reads: a small interface over a git tree, a folder, or memory.
//!
//! First stage of a build. `Files` never follow links, never cache, and never take a failed read for an absent file; `follow`
//! goes through links for them, inside the tree.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::error::{Result, invalid, over_limit};

/// What a path holds.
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
        /// What the link says, as written.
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
    /// Returns what `path` holds; `None` when it is absent. The path is relative, '/'-separated and normalised, "" is
    /// the top. Links are not followed.
    fn entry(&self, path: &str) -> Result<Option<Entry>, ReadError>;
    /// Returns the bytes of a file.
    fn read(&self, path: &str) -> Result<Arc<[u8]>, ReadError>;
    /// Returns the names in a folder, sorted.
    fn list(&self, path: &str) -> Result<Vec<(String, Entry)>, ReadError>;
    /// Returns the bytes a file has, where that is known without reading it: what is too long is never read.
    fn size(&self, _path: &str) -> Result<Option<u64>, ReadError> {
        Ok(None)
    }
}

/// Where a path leads.
pub struct Followed {
    /// The path, links resolved.
    pub path: String,
    /// What is there.
    pub entry: Entry,
    /// The links on the way.
    pub links: Vec<String>,
}

/// Follows a path through so many links at most, inside the tree; `None` where nothing is there.
pub fn follow(files: &dyn Files, path: &str, most_links: usize) -> Result<Option<Followed>> {
    let mut todo: Vec<String> = path.split('/').rev().map(str::to_owned).collect();
    let mut found = Followed { path: String::new(), entry: Entry::Folder, links: Vec::new() };
    while let Some(part) = todo.pop() {
        let outside = |link: &str| invalid(format!("symbolic link `{link}` leaves the repository"));
        if part.is_empty() || part == "." {
            continue;
        }
        if found.entry != Entry::Folder {
            return Ok(None);
        }
        if part == ".." {
            let link = found.links.last().map_or(path, String::as_str);
            found.path = parent(&found.path).ok_or_else(|| outside(link))?.to_owned();
            continue;
        }
        let next = if found.path.is_empty() { part } else { format!("{}/{part}", found.path) };
        match files.entry(&next)? {
            None => return Ok(None),
            Some(Entry::Submodule) => {
                let fact = format!("`{next}` is a submodule: its files are not in this repository");
                return Err(invalid(fact));
            }
            Some(Entry::Link { target }) if target.starts_with('/') => return Err(outside(&next)),
            Some(Entry::Link { .. }) if found.links.len() == most_links => {
                return Err(over_limit(format!("{most_links} links")));
            }
            Some(Entry::Link { target }) => {
                todo.extend(target.split('/').rev().map(str::to_owned));
                found.links.push(next);
            }
            Some(entry) => (found.path, found.entry) = (next, entry),
        }
    }
    Ok(Some(found))
}

/// The folder that holds `path`; `None` at the top.
pub(super) fn parent(path: &str) -> Option<&str> {
    if path.is_empty() { None } else { Some(path.rsplit_once('/').map_or("", |(folder, _)| folder)) }
}

/// Files in memory: for tests and overlays.
#[derive(Debug, Clone, Default)]
pub struct Memory(pub BTreeMap<String, Vec<u8>>);

impl<const N: usize> From<[(&str, &str); N]> for Memory {
    fn from(files: [(&str, &str); N]) -> Self {
        Self(files.map(|(path, text)| (path.to_owned(), text.into())).into())
    }
}

impl Files for Memory {
    fn entry(&self, path: &str) -> Result<Option<Entry>, ReadError> {
        if self.0.contains_key(path) {
            return Ok(Some(Entry::File { id: None }));
        }
        Ok((path.is_empty() || below(&self.0, path).next().is_some()).then_some(Entry::Folder))
    }

    fn read(&self, path: &str) -> Result<Arc<[u8]>, ReadError> {
        self.0.get(path).map(|bytes| Arc::from(bytes.as_slice())).ok_or_else(|| absent(path))
    }

    fn list(&self, path: &str) -> Result<Vec<(String, Entry)>, ReadError> {
        let names: BTreeMap<String, Entry> = below(&self.0, path).map(|(path, _)| first(path)).collect();
        Ok(names.into_iter().collect())
    }
}

/// `base` with some files replaced or removed.
pub struct Patched<'a> {
    /// The tree below.
    pub base: &'a dyn Files,
    /// New contents by path; `None` removes the file.
    pub changes: BTreeMap<String, Option<Vec<u8>>>,
}

impl Files for Patched<'_> {
    fn entry(&self, path: &str) -> Result<Option<Entry>, ReadError> {
        match self.changes.get(path) {
            Some(change) => Ok(change.as_ref().map(|_| Entry::File { id: None })),
            None if below(&self.changes, path).any(|(_, change)| change.is_some()) => Ok(Some(Entry::Folder)),
            None => self.base.entry(path),
        }
    }

    fn read(&self, path: &str) -> Result<Arc<[u8]>, ReadError> {
        match self.changes.get(path) {
            Some(change) => change.as_ref().map(|bytes| Arc::from(bytes.as_slice())).ok_or_else(|| absent(path)),
            None => self.base.read(path),
        }
    }

    fn list(&self, path: &str) -> Result<Vec<(String, Entry)>, ReadError> {
        let mut names = BTreeMap::new();
        if self.base.entry(path)? == Some(Entry::Folder) {
            names.extend(self.base.list(path)?);
        }
        for (path, change) in below(&self.changes, path) {
            match (change, first(path)) {
                (Some(_), (name, entry)) => drop(names.insert(name, entry)),
                (None, (name, Entry::File { .. })) => drop(names.remove(&name)),
                (None, _) => {}
            }
        }
        Ok(names.into_iter().collect())
    }

    fn size(&self, path: &str) -> Result<Option<u64>, ReadError> {
        if self.changes.contains_key(path) { Ok(None) } else { self.base.size(path) }
    }
}

/// The files below a folder, by their paths in it.
fn below<'a, T>(files: &'a BTreeMap<String, T>, folder: &str) -> impl Iterator<Item = (&'a str, &'a T)> {
    let prefix = if folder.is_empty() { String::new() } else { format!("{folder}/") };
    files.range(prefix.clone()..).map_while(move |(path, held)| Some((path.strip_prefix(&prefix)?, held)))
}

/// The first name of a path, and what it holds.
fn first(path: &str) -> (String, Entry) {
    match path.split_once('/') {
        Some((name, _)) => (name.to_owned(), Entry::Folder),
        None => (path.to_owned(), Entry::File { id: None }),
    }
}

/// The error for a read of a file that is not there.
fn absent(path: &str) -> ReadError {
    ReadError { path: path.to_owned(), reason: "no such file".to_owned() }
}
