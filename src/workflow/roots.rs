//! Builds roots, the folders that Flux or Argo CD deploys, into Kubernetes objects.
//!
//! A root either has a `kustomization.yaml`, or is a "plain" folder whose manifests are applied as
//! they are. In this file, a cluster is a `PerconaXtraDBCluster` object.

use memchr::memmem;

use crate::builder::{BuildOutput, Builder, Extent};
use crate::discovery::{self, Root};
use crate::failure::{Failure, hint_of, kind_of};
use crate::kustomize::files::{Entry, Files};
use crate::kustomize::restrict::Restrictor;
use crate::model::cluster::Cluster;
use crate::model::finding::Finding;
use crate::model::path::RepoPath;
use crate::redact;
use crate::suggestion::{Hint, Subcommand, SuggestedCommand};
use crate::workflow::RepositoryOptions;
use crate::workflow::errors::{to_failure, with_hint};
use crate::workflow::recovery::{build_manifests, read_clusters};

/// A root that cannot be read.
pub(crate) struct BrokenRoot {
    pub root: Root,
    pub error: anyhow::Error,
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

/// Returns the database clusters that a root deploys.
pub(crate) fn load_root_clusters(
    files: &dyn Files,
    root: &Root,
    builder: &Builder,
) -> anyhow::Result<Vec<Cluster>> {
    let built = build_cluster_manifests(files, root, builder).map_err(|error| {
        if needs_outside_files(files, &root.path, root.restrictor, builder) {
            let hint = "if its controller allows that, set `loadRestrictor: none` in leeward.yaml";
            with_hint(&error, hint)
        } else {
            error
        }
    })?;
    // Flux sets `targetNamespace` and substitutes variables after kustomize has run.
    let deployed = built.with_flux_changes(root);
    read_clusters(root, &deployed)
}

/// Reports that the clusters of a root could not be read. Unless the error has its own fix, the hint
/// shows the build.
pub(crate) fn unbuildable_root_warning(
    root: &RepoPath,
    error: &anyhow::Error,
    repository: &RepositoryOptions,
) -> Finding {
    let Failure { message, hint, .. } = to_failure(error);
    Finding::warn("root-unbuildable", message).hint(build_hint(&root.to_string(), hint, repository))
}

/// Returns `hint` if it works with any command, or else the command that builds `root`.
pub(crate) fn build_hint(root: &str, hint: Option<Hint>, repository: &RepositoryOptions) -> Hint {
    let build = SuggestedCommand::leeward(Subcommand::Build).operand(root);
    hint.filter(|hint| !matches!(hint, Hint::Flags(_)))
        .unwrap_or_else(|| repository.apply_to(build).into())
}

/// Returns whether a kustomization that has failed to build with `restrictor` builds without one.
pub(crate) fn needs_outside_files(
    files: &dyn Files,
    folder: &RepoPath,
    restrictor: Restrictor,
    builder: &Builder,
) -> bool {
    restrictor != Restrictor::None
        && (builder.build(files, folder, Restrictor::None, Extent::Whole)).is_ok()
}

/// Builds only as much of a root as is needed to get its cluster objects. Use
/// [`build_deployed_root`] to get all objects.
pub(crate) fn build_cluster_manifests(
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
pub(crate) fn build_deployed_root(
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

/// Returns whether a root uses kustomize's `helmCharts`, which leeward cannot render.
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
