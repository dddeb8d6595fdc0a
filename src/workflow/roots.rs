//! Builds roots, the folders that Flux or Argo CD deploys, and reads their clusters.

use crate::builder::{BuildOutput, Builder, Extent};
use crate::discovery::Root;
use crate::kustomize::files::{Entry, Files};
use crate::model::cluster::Cluster;
use crate::workflow::recovery::{build_manifests, read_clusters};

/// Builds a root and returns its clusters.
pub(crate) fn load_root_clusters(
    files: &dyn Files,
    root: &Root,
    builder: &Builder,
) -> anyhow::Result<Vec<Cluster>> {
    read_clusters(
        root,
        &build_clusters(files, root, builder)?.with_flux_changes(root),
    )
}

/// Builds a root in order to read its clusters. Other files of a plain folder cannot affect them, and are not read.
pub(crate) fn build_clusters(
    files: &dyn Files,
    root: &Root,
    builder: &Builder,
) -> anyhow::Result<BuildOutput> {
    match root.kustomization {
        Some(_) => build_deployed_root(files, root, builder),
        None => build_manifests(files, root, &root.cluster_manifests, builder),
    }
}

/// Builds a root. For a folder of plain manifests, the result has the objects that the controller applies.
pub(crate) fn build_deployed_root(
    files: &dyn Files,
    root: &Root,
    builder: &Builder,
) -> anyhow::Result<BuildOutput> {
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
