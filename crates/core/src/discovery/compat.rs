//! Keeps programs compiling that were written against an earlier release. leeward uses none of these
//! items.

use super::{IndexedTree, Root};
use crate::kustomize::files::{Entry, Files};
use crate::model::path::RepoPath;

/// Returns every root that a controller deploys or that contains a cluster, sorted by path.
///
/// # Errors
/// Fails when a file cannot be read.
pub fn find_deployed_roots(
    files: &dyn Files,
    paths: &[(String, Entry)],
    remotes: &[String],
) -> anyhow::Result<Vec<Root>> {
    IndexedTree::read(files, paths, remotes)?.deployed_roots()
}

/// Returns the root at `path`, with its owners.
///
/// # Errors
/// Fails if `path` is not a folder, has two kustomization files, or has neither a kustomization nor
/// a cluster.
pub fn find_root_at(
    files: &dyn Files,
    paths: &[(String, Entry)],
    remotes: &[String],
    path: &RepoPath,
) -> anyhow::Result<Root> {
    IndexedTree::read(files, paths, remotes)?.root_at(path)
}
