//! The cache of a commit's builds, and the key that tells which builds are the same.

use std::sync::Arc;

use leeward_adapters::builder::{BuildOutput, Builder};
use leeward_adapters::threads::memo::Memo;
use leeward_core::discovery::Root;
use leeward_core::model::path::RepoPath;
use leeward_kustomize::restrict::Restrictor;

/// The builds by their source and by the key of their owner's settings.
pub(super) type BuildCache = Memo<(BuildKey, String), CachedBuild>;

/// Everything besides the commit and the owner that the output of a build depends on.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum BuildKey {
    Kustomization {
        path: RepoPath,
        is_restricted: bool,
    },
    ValuesFile(RepoPath),
    PlainFolder {
        path: RepoPath,
        manifests: Vec<RepoPath>,
    },
}

impl BuildKey {
    /// `manifests` are the files to build if the root is a plain folder.
    pub(super) fn new(root: &Root, manifests: &[RepoPath]) -> Self {
        let path = root.path.clone();
        if root.is_plain() {
            Self::PlainFolder {
                path,
                manifests: manifests.to_vec(),
            }
        } else if root.is_values_file() {
            Self::ValuesFile(path)
        } else {
            Self::Kustomization {
                path,
                is_restricted: root.restrictor != Restrictor::None,
            }
        }
    }
}

pub(super) struct CachedBuild {
    pub(super) output: anyhow::Result<Arc<BuildOutput>>,
    /// The builder that ran this build and no other, so that its notes can be added to each report
    /// that uses the output.
    pub(super) builder: Builder,
}
