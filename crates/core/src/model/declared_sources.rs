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

    /// Returns whether `notClusters` names the path or a folder above it. The nearest entry decides, so
    /// a folder in `deployedRoots` may be inside an excluded one.
    pub fn is_excluded(&self, path: &RepoPath) -> bool {
        let nearest = std::iter::once(path.clone())
            .chain(path.ancestors())
            .find(|path| self.not_clusters.contains(path) || self.deployed_roots.contains(path));
        nearest.is_some_and(|path| self.not_clusters.contains(&path))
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_nearest_entry_decides() {
        let deployed = ["shared/prod".to_owned()];
        let excluded = ["shared".to_owned(), "shared/prod/old.yaml".to_owned()];
        let sources = DeclaredSources::parse(&deployed, &excluded).unwrap();

        for (path, expected) in [
            ("shared/cluster.yaml", true),
            ("shared/prod", false),
            ("shared/prod/cluster.yaml", false),
            ("shared/prod/old.yaml", true),
            ("other", false),
        ] {
            let is_excluded = sources.is_excluded(&RepoPath::parse(path).unwrap());
            assert_eq!(is_excluded, expected, "{path}");
        }
    }
}
