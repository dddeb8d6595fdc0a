//! Reads the files of a build and records their paths.
//!
//! All reads go through [`Loader`], which resolves links, applies the load restrictor and enforces
//! the size limits.

use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;
use std::sync::Arc;

use super::error::{BuildError, Result, invalid, over_limit, unsupported};
use super::files::{Entry, Files, Followed, follow, parent};
use super::options::Options;
use super::remote::is_http_url;
use super::restrict::Restrictor;

/// A file that was read.
pub(super) struct LoadedFile {
    /// Its path, links resolved.
    pub(super) path: String,
    /// Its git blob id.
    pub(super) id: Option<[u8; 20]>,
    pub(super) bytes: Arc<[u8]>,
}

/// The reader of one build.
pub(super) struct Loader<'a> {
    files: &'a dyn Files,
    options: &'a Options,
    /// The paths of the files that were read and the links that were followed.
    paths_read: RefCell<BTreeSet<String>>,
    /// Bytes read so far.
    bytes_read: Cell<usize>,
}

impl<'a> Loader<'a> {
    pub(super) fn new(files: &'a dyn Files, options: &'a Options) -> Self {
        Self {
            files,
            options,
            paths_read: RefCell::default(),
            bytes_read: Cell::new(0),
        }
    }

    pub(super) fn into_paths_read(self) -> BTreeSet<String> {
        self.paths_read.into_inner()
    }

    /// Resolves `path` relative to the folder `root`. Returns `None` if it does not exist.
    pub(super) fn find(&self, root: &str, path: &str) -> Result<Option<Followed>> {
        let wanted = join(root, path).ok_or_else(|| outside_tree_error(root, path))?;
        let found = follow(self.files, &wanted, self.options.limits.links)
            .map_err(|error| error.in_file(&wanted))?;
        self.paths_read
            .borrow_mut()
            .extend(found.iter().flat_map(|found| found.links.iter().cloned()));
        Ok(found)
    }

    /// Reads an already resolved file for the kustomization in `root`.
    pub(super) fn load_resolved(&self, root: &str, resolved: Followed) -> Result<LoadedFile> {
        let Entry::File { id } = resolved.entry else {
            return Err(invalid("it must resolve to a file").in_file(&resolved.path));
        };

        let folder = parent(&resolved.path).unwrap_or("");
        if self.options.restrictor == Restrictor::RootOnly && !is_in_or_below(folder, root) {
            return Err(
                invalid(format!("security: the file is not in or below `{root}`"))
                    .in_file(&resolved.path),
            );
        }

        // Check the size before reading if it is known, and again afterwards in case it was not.
        if let Some(size) = self.files.size(&resolved.path)? {
            self.check_size(usize::try_from(size).unwrap_or(usize::MAX), &resolved.path)?;
        }

        let bytes = self.files.read(&resolved.path)?;
        self.check_size(bytes.len(), &resolved.path)?;
        self.bytes_read.set(self.bytes_read.get() + bytes.len());
        self.paths_read.borrow_mut().insert(resolved.path.clone());
        Ok(LoadedFile {
            path: resolved.path,
            id,
            bytes,
        })
    }

    /// Reads a file named in a kustomization of folder `root`.
    pub(super) fn load(&self, root: &str, path: &str) -> Result<LoadedFile> {
        if is_http_url(path) {
            return Err(unsupported(format!("the remote file `{path}`")).in_file(root));
        }
        match self.find(root, path)? {
            Some(resolved) => self.load_resolved(root, resolved),
            None => Err(invalid("no such file").in_file(&join(root, path).unwrap_or_default())),
        }
    }

    /// Checks a file's size against the limits for one file and for the whole build.
    fn check_size(&self, bytes: usize, path: &str) -> Result<()> {
        let limits = &self.options.limits;
        if bytes > limits.file_bytes {
            return Err(
                over_limit(format!("{} bytes in one file", limits.file_bytes)).in_file(path),
            );
        }

        if self.bytes_read.get().saturating_add(bytes) > limits.total_bytes {
            return Err(
                over_limit(format!("{} bytes in one build", limits.total_bytes)).in_file(path),
            );
        }

        Ok(())
    }
}

fn outside_tree_error(root: &str, path: &str) -> BuildError {
    invalid(format!("the path `{path}` leaves the tree")).in_file(root)
}

/// Joins paths and resolves `..` without following links, as kustomize does. Returns `None` if the
/// result leaves the tree.
pub(super) fn join(folder: &str, path: &str) -> Option<String> {
    if path.starts_with('/') {
        return None;
    }

    let mut parts: Vec<&str> = folder.split('/').filter(|part| !part.is_empty()).collect();
    for part in path.split('/') {
        match part {
            "" | "." => {}
            ".." => {
                parts.pop()?;
            }
            part => parts.push(part),
        }
    }

    Some(parts.join("/"))
}

pub(super) fn is_in_or_below(folder: &str, root: &str) -> bool {
    root.is_empty()
        || folder == root
        || folder
            .strip_prefix(root)
            .is_some_and(|rest| rest.starts_with('/'))
}
