//! The paths that `leeward.yaml` declares to be the source of a cluster, or not to be one.

use std::collections::BTreeSet;

use super::path::RepoPath;
use super::target_entry::with_context;
use crate::failure::{Failure, refused};

/// The validated fields `deployedRoots` and `notClusters`.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct DeclaredSources {
    pub deployed_roots: BTreeSet<RepoPath>,
    pub not_clusters: BTreeSet<RepoPath>,
}

impl DeclaredSources {
    pub(super) fn parse(
        deployed_roots: &[String],
        not_clusters: &[String],
    ) -> Result<Self, Failure> {
        let sources = Self {
            deployed_roots: parse_paths("deployedRoots", deployed_roots)?,
            not_clusters: parse_paths("notClusters", not_clusters)?,
        };

        // A deployed overlay may be inside an excluded folder, such as its base.
        if let Some(root) = sources
            .deployed_roots
            .intersection(&sources.not_clusters)
            .next()
        {
            let message = format!("`{root}` is in `deployedRoots`, but `notClusters` excludes it");
            return Err(refused(message).hint("remove one of the entries"));
        }
        Ok(sources)
    }

    /// Returns whether `notClusters` names the path or a folder above it.
    pub fn is_excluded(&self, path: &RepoPath) -> bool {
        self.not_clusters.contains(path)
            || path
                .ancestors()
                .any(|folder| self.not_clusters.contains(&folder))
    }
}

fn parse_paths(field: &str, paths: &[String]) -> Result<BTreeSet<RepoPath>, Failure> {
    paths
        .iter()
        .map(|path| {
            RepoPath::parse(path).map_err(|failure| {
                with_context(
                    field,
                    failure.hint("write the path from the top of the repository"),
                )
            })
        })
        .collect()
}
