//! Builds roots, the folders that Flux or Argo CD deploys, into Kubernetes objects.
//!
//! A root either has a `kustomization.yaml`, or is a "plain" folder whose manifests are applied as
//! they are. In this file, a cluster is a `PerconaXtraDBCluster` object.

use leeward_adapters::builder::{BuildOutput, Builder, Extent};
use leeward_adapters::errors::clone_error;
use leeward_core::discovery::kustomization::KUSTOMIZATION_FILE_NAMES;
use leeward_core::discovery::{self, BuildSettings, Root};
use leeward_core::failure::{Failure, hint_of, kind_of};
use leeward_core::model::cluster::Cluster;
use leeward_core::model::path::RepoPath;
use leeward_core::redact;
use leeward_core::render::overlay::render_new_kustomization;
use leeward_kustomize::files::{Entry, Files};
use leeward_kustomize::restrict::Restrictor;
use memchr::memmem;

use super::read_clusters;
use crate::state::changes::{FileChanges, with_changes};

/// A root that cannot be read.
pub(crate) struct BrokenRoot {
    pub(crate) root: Root,
    pub(crate) error: anyhow::Error,
}

impl Clone for BrokenRoot {
    fn clone(&self) -> Self {
        Self {
            root: self.root.clone(),
            error: clone_error(&self.error),
        }
    }
}

impl BrokenRoot {
    /// Flattens and redacts the error.
    pub(crate) fn failure(&self) -> Failure {
        let message = redact::redact_url_credentials(&format!("{:#}", self.error));
        Failure {
            kind: kind_of(&self.error),
            message,
            hint: hint_of(&self.error).cloned(),
        }
    }
}

/// Returns the database clusters of a root in `files`, which need not be those of a commit.
pub(crate) fn load_root_clusters(
    files: &dyn Files,
    root: &Root,
    builder: &Builder,
) -> anyhow::Result<Vec<Cluster>> {
    let built = build_cluster_manifests(files, root, builder)?;
    read_clusters(root, &built.with_flux_changes(root))
}

/// Builds only as much of a root as is needed to get its cluster objects. Use
/// [`build_deployed_root`] to get all objects.
pub(super) fn build_cluster_manifests(
    files: &dyn Files,
    root: &Root,
    builder: &Builder,
) -> anyhow::Result<BuildOutput> {
    if !root.is_plain() {
        // Any part of a kustomization can patch a cluster, so all of it has to be built.
        return builder.build_root(files, root, Extent::Whole);
    }

    // Plain manifests cannot affect each other, so the files that contain a cluster are enough.
    build_manifests(files, root, &root.cluster_manifests, builder)
}

/// Builds all objects that Flux or Argo CD applies from a root.
pub(super) fn build_deployed_root(
    files: &dyn Files,
    root: &Root,
    builder: &Builder,
) -> anyhow::Result<BuildOutput> {
    if !root.is_plain() {
        return builder.build_root(files, root, Extent::Whole);
    }

    // Besides files, `root.manifests` lists the subfolders that have a kustomization. Skip those,
    // because each is built as a root of its own.
    let mut manifest_files = Vec::new();
    for path in &root.manifests {
        let is_subfolder = files.entry(path.as_str())? == Some(Entry::Folder);
        if !is_subfolder {
            manifest_files.push(path.clone());
        }
    }

    build_manifests(files, root, &manifest_files, builder)
}

/// Returns whether a root uses kustomize's `helmCharts`.
pub(crate) fn uses_helm_charts(
    files: &dyn Files,
    paths: &[(String, Entry)],
    root: &RepoPath,
) -> bool {
    root_mentions(files, paths, root, &["helmCharts"])
}

/// Returns whether any file that a root reads contains one of `words`.
pub(crate) fn root_mentions(
    files: &dyn Files,
    paths: &[(String, Entry)],
    root: &RepoPath,
    words: &[&str],
) -> bool {
    let contains_any = |file: &RepoPath| {
        let Ok(bytes) = discovery::read_build_input(files, file) else {
            return false;
        };
        words.iter().any(|word| contains_word(&bytes, word))
    };
    if let Ok(inputs) = discovery::list_build_inputs(files, root) {
        return inputs.iter().any(contains_any);
    }

    // The root's inputs cannot be listed, so search its whole folder.
    let paths = paths
        .iter()
        .filter_map(|(path, _)| RepoPath::parse(path).ok());
    paths
        .filter(|path| path.is_in(root))
        .any(|path| contains_any(&path))
}

/// Returns whether `word` occurs in `text` other than as a part of a longer word.
fn contains_word(text: &[u8], word: &str) -> bool {
    memmem::find_iter(text, word).any(|start| {
        let continues_before = text[..start].last().is_some_and(u8::is_ascii_alphanumeric);
        let continues_after = text
            .get(start + word.len())
            .is_some_and(u8::is_ascii_alphanumeric);
        !continues_before && !continues_after
    })
}

/// Builds some manifests of a plain root through a temporary kustomization, with the settings of its
/// first owner. That may change the objects, so use the result only for reading.
///
/// # Errors
/// As [`Builder::build`].
pub(crate) fn build_manifests(
    files: &dyn Files,
    root: &Root,
    manifests: &[RepoPath],
    builder: &Builder,
) -> anyhow::Result<BuildOutput> {
    let settings = BuildSettings::of_root(files, root)?;
    if manifests.is_empty() && !settings.has_components() {
        return Ok(BuildOutput::default());
    }
    if !settings.is_empty() {
        return builder.build_resources(files, root, &settings, manifests);
    }
    if let Some(built) = builder.build_in_whole_folder(files, root, &settings, manifests) {
        return Ok(built);
    }

    let changes = render_kustomization(root, manifests)?;
    builder.build(
        &with_changes(files, &changes),
        &root.path,
        Restrictor::None,
        Extent::Whole,
    )
}

/// Returns a kustomization that lists `manifests`.
pub(crate) fn render_kustomization(
    root: &Root,
    manifests: &[RepoPath],
) -> anyhow::Result<FileChanges> {
    let bytes = render_new_kustomization(&root.to_resource_entries(manifests))?;
    let [default_name, ..] = KUSTOMIZATION_FILE_NAMES;
    let file = root.path.join(default_name)?;
    Ok(FileChanges::from([(file, Some(bytes))]))
}
