//! Builds roots, the folders that Flux or Argo CD deploys, and reads their clusters.

use std::time::Duration;

use crate::builder::{Builder, Built, Extent};
use crate::cli::{BuilderArgs, LoadRestrictor};
use crate::discovery::Root;
use crate::kustomize::files::{Entry, Files};
use crate::kustomize::restrict::Restrictor;
use crate::model::cluster::Cluster;
use crate::workflow::recovery::{build_manifests, read_clusters};

/// Returns the builder that flags ask for.
#[expect(clippy::disallowed_methods, reason = "PATH is where programs are; it is no setting of leeward")]
pub(crate) fn builder(args: &BuilderArgs) -> Builder {
    Builder::new(args.builder, std::env::var_os("PATH").as_deref()).with_deadline(Duration::from_secs(args.timeout))
}

/// Returns the restrictor that a flag asks for.
pub(crate) fn restrictor(restrictor: LoadRestrictor) -> Restrictor {
    match restrictor {
        LoadRestrictor::RootOnly => Restrictor::RootOnly,
        LoadRestrictor::None => Restrictor::None,
    }
}

/// Builds a root and returns its clusters.
// RENAME: load_root_clusters
pub(crate) fn clusters_of(files: &dyn Files, root: &Root, builder: &Builder) -> anyhow::Result<Vec<Cluster>> {
    read_clusters(root, &build_clusters(files, root, builder)?.applied(root))
}

/// Builds a root in order to read its clusters. Other files of a plain folder cannot affect them, and are not read.
pub(crate) fn build_clusters(files: &dyn Files, root: &Root, builder: &Builder) -> anyhow::Result<Built> {
    match root.kustomization {
        Some(_) => built(files, root, builder),
        None => build_manifests(files, root, &root.cluster_manifests, builder),
    }
}

/// Builds a root. For a folder of plain manifests, the result has the objects that the controller applies.
// RENAME: build_deployed_root
pub(crate) fn built(files: &dyn Files, root: &Root, builder: &Builder) -> anyhow::Result<Built> {
    if root.kustomization.is_some() {
        return builder.build(files, &root.path, root.restrictor, Extent::Whole);
    }
    let mut manifests = Vec::new();
    for file in &root.manifests {
        // A subfolder with a kustomization is a separate root.
        if files.entry(file.as_str())? != Some(Entry::Folder) {
            manifests.push(file.clone());
        }
    }
    build_manifests(files, root, &manifests, builder)
}
