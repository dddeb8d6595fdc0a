//! Paths through symbolic links, inside the tree. Must never leave it.

use std::sync::Arc;

use crate::failure::refused;
use crate::kustomize::files::{Entry, Files, follow};
use crate::kustomize::{BuildError, FILE_BYTES};
use crate::model::path::RepoPath;

/// The most links on one way, as Linux counts them.
const LINKS_MAX: usize = 40;

/// What a path leads to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PathKind {
    File,
    Folder,
}

/// Where a path leads to.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Resolved {
    /// The path without links.
    pub real: RepoPath,
    pub kind: PathKind,
    pub links: Vec<RepoPath>,
}

/// Follows the links of a path; `None` when there is nothing.
///
/// # Errors
/// Refuses links that leave the tree or go round in circles, and submodules; fails when the tree cannot be read.
pub fn resolve(files: &dyn Files, path: &RepoPath) -> anyhow::Result<Option<Resolved>> {
    let kind = |entry: &Entry| if *entry == Entry::Folder { PathKind::Folder } else { PathKind::File };
    if let Ok(Some(entry @ (Entry::File { .. } | Entry::Folder))) = files.entry(path.as_str()) {
        return Ok(Some(Resolved { real: path.clone(), kind: kind(&entry), links: Vec::new() }));
    }
    // A path through a submodule cannot be read as a whole; part by part says why, or fails again.
    let found = follow(files, path.as_str(), LINKS_MAX).map_err(|error| match error {
        BuildError::Read(error) => anyhow::Error::new(error),
        BuildError::Limit { .. } => refused(format!("symbolic link `{path}` points to itself")).into(),
        BuildError::Invalid { reason, .. } | BuildError::Unsupported { field: reason, .. } => refused(reason).into(),
    })?;
    let Some(found) = found else { return Ok(None) };
    let links = found.links.iter().map(|link| RepoPath::parse(link)).collect::<Result<_, _>>()?;
    Ok(Some(Resolved { real: RepoPath::parse(&found.path)?, kind: kind(&found.entry), links }))
}

/// Returns the bytes of a file that a build reads, links resolved.
///
/// # Errors
/// Refuses what is longer than the builder takes, before it is read; fails when the tree cannot be read.
pub fn read(files: &dyn Files, path: &RepoPath) -> anyhow::Result<Arc<[u8]>> {
    let too_long = || refused(format!("`{path}` passes the limit of {FILE_BYTES} bytes in one file"));
    if files.size(path.as_str())?.is_some_and(|size| size > FILE_BYTES as u64) {
        return Err(too_long().into());
    }
    let bytes = files.read(path.as_str())?;
    if bytes.len() > FILE_BYTES { Err(too_long().into()) } else { Ok(bytes) }
}
