//! Resolves symbolic links in a Git tree. Links that point outside the repository are refused.

use std::sync::Arc;

use leeward_kustomize::files::{Entry, Files, follow};
use leeward_kustomize::{BuildError, FILE_BYTES};

use crate::failure::refused;
use crate::model::path::RepoPath;

/// The maximum number of links in one path, as on Linux.
const MAX_LINKS: usize = 40;

/// The type of a resolved path.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PathKind {
    File,
    Folder,
}

/// The result of following the symbolic links in a path.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ResolvedPath {
    /// The path without links.
    pub real: RepoPath,
    pub kind: PathKind,
    /// The links that were followed.
    pub links: Vec<RepoPath>,
}

/// Follows the symbolic links in `path`. Returns `None` if the target does not exist.
///
/// # Errors
/// Fails on a link that leaves the tree, a link cycle, a submodule, or a read error.
pub fn resolve(files: &dyn Files, path: &RepoPath) -> anyhow::Result<Option<ResolvedPath>> {
    let kind = |entry: &Entry| {
        if *entry == Entry::Folder {
            PathKind::Folder
        } else {
            PathKind::File
        }
    };

    if let Ok(Some(entry @ (Entry::File { .. } | Entry::Folder))) = files.entry(path.as_str()) {
        return Ok(Some(ResolvedPath {
            real: path.clone(),
            kind: kind(&entry),
            links: Vec::new(),
        }));
    }

    // Walk the path one component at a time. This also gives a precise error for a path inside a
    // submodule.
    let found = follow(files, path.as_str(), MAX_LINKS).map_err(|error| match error {
        BuildError::Read(error) => anyhow::Error::new(error),
        BuildError::Limit { .. } => {
            refused(format!("symbolic link `{path}` points to itself")).into()
        }
        BuildError::Invalid { reason, .. } | BuildError::Unsupported { field: reason, .. } => {
            refused(reason).into()
        }
    })?;

    let Some(found) = found else { return Ok(None) };
    let links = found
        .links
        .iter()
        .map(|link| RepoPath::parse(link))
        .collect::<Result<_, _>>()?;

    Ok(Some(ResolvedPath {
        real: RepoPath::parse(&found.path)?,
        kind: kind(&found.entry),
        links,
    }))
}

/// Reads an input file of a build. Symbolic links in `path` must already be resolved.
///
/// # Errors
/// Fails if the file cannot be read or exceeds the builder's size limit. A known size is checked
/// before reading.
pub fn read_build_input(files: &dyn Files, path: &RepoPath) -> anyhow::Result<Arc<[u8]>> {
    let too_long = || {
        refused(format!(
            "`{path}` passes the limit of {FILE_BYTES} bytes in one file"
        ))
    };
    if files
        .size(path.as_str())?
        .is_some_and(|size| size > FILE_BYTES as u64)
    {
        return Err(too_long().into());
    }

    let bytes = files.read(path.as_str())?;
    if bytes.len() > FILE_BYTES {
        Err(too_long().into())
    } else {
        Ok(bytes)
    }
}
