//! A *sync* is a Flux Kustomization or an Argo CD Application (the "owner") applying one folder.
//!
//! A [`SyncSpec`] is what the owner declares: "apply the path `apps/db` of this Git source". The
//! source may be another repository. A [`FolderSync`] is a spec whose folder was found in this one.

use std::collections::BTreeSet;

use super::deploy_source::{DeploySource, SourceMatch, ThisRepository};
use super::documents::ComponentEntry;
use super::graph::IncludeGraph;
use super::resolve::{PathKind, resolve};
use super::transform_effect::component_effect;
use super::{Owner, Site, Transform};
use crate::failure::Failure;
use crate::kustomize::files::Files;
use crate::model::path::RepoPath;
use crate::model::revision::Revision;

/// How a controller reads a folder that has no kustomization.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum ManifestScope {
    /// Flux: all manifests, recursively. A subfolder with a kustomization is built instead.
    FluxGenerated,
    /// Argo CD: the manifests in the folder itself.
    FolderOnly,
    /// Argo CD: all manifests, recursively.
    Recursive,
}

/// The sync settings of a Flux Kustomization, or of one source of an Argo CD Application.
#[derive(Clone)]
pub(super) struct SyncSpec {
    pub(super) source: DeploySource,
    /// `spec.path` or a source's `path`.
    pub(super) path: String,
    /// How the folder is read if it has no kustomization.
    pub(super) scope: ManifestScope,
    /// The field that makes Argo CD apply plain manifests even if the folder has a kustomization.
    pub(super) forced_plain_by: Option<String>,
    /// The field that changes which files Argo CD reads, such as `directory.include`.
    pub(super) file_selection_field: Option<String>,
    /// The Kustomize components that the controller adds to the build.
    pub(super) components: Vec<ComponentEntry>,
    /// The `kustomize` options of the Argo CD source.
    pub(super) argo_kustomize: Option<serde_json::Value>,
    pub(super) owner: Owner,
    /// The Kubernetes cluster that the folder is deployed to.
    pub(super) site: Site,
    /// The branch, tag or commit that is deployed, if known.
    pub(super) revision: Option<Revision>,
    /// Whether an `ApplicationSet` generates the owner.
    pub(super) is_generated: bool,
}

impl SyncSpec {
    /// Returns whether the path contains an unresolved template expression or variable.
    pub(super) fn has_template_path(&self) -> bool {
        self.path.contains("{{") || self.path.contains("${")
    }
}

/// A sync spec whose folder is in this tree.
pub(super) struct FolderSync {
    /// The folder, with symbolic links resolved.
    pub(super) folder: RepoPath,
    pub(super) spec: SyncSpec,
    pub(super) source_match: SourceMatch,
}

impl FolderSync {
    /// Finds the folder that `spec` names. Returns `None` if it is not in this tree.
    pub(super) fn locate(
        files: &dyn Files,
        spec: SyncSpec,
        repository: &ThisRepository,
    ) -> anyhow::Result<Option<Self>> {
        if spec.has_template_path() {
            return Ok(None);
        }
        let Some(source_match) = repository.source_match(&spec.source, &spec.path) else {
            return Ok(None);
        };
        let Ok(path) = RepoPath::parse_deployed(&spec.path) else {
            return Ok(None);
        };

        match resolve(files, &path) {
            Ok(Some(resolved)) if resolved.kind == PathKind::Folder => Ok(Some(Self {
                folder: resolved.real,
                spec,
                source_match,
            })),
            Ok(_) => Ok(None),
            // The path is unusable, for example a link that leaves the repository.
            Err(error) if error.is::<Failure>() => Ok(None),
            Err(read_error) => Err(read_error),
        }
    }

    /// Returns the field and the folder of each component that the controller adds.
    pub(super) fn components(&self) -> impl Iterator<Item = (&str, RepoPath)> {
        self.spec
            .components
            .iter()
            .filter_map(|entry| Some((entry.field.as_str(), self.folder.join(&entry.path).ok()?)))
    }

    /// Returns the owner, with a transform added for each of its components.
    pub(super) fn owner(&self, files: &dyn Files) -> anyhow::Result<Owner> {
        let mut owner = self.spec.owner.clone();
        for ComponentEntry { field, path } in &self.spec.components {
            let effect = component_effect(files, &self.folder, path)?;
            owner.transforms.push(Transform {
                field: field.clone(),
                effect,
            });
        }
        Ok(owner)
    }

    /// Returns a note for the user if the source is only assumed to be this repository.
    pub(super) fn assumption(&self) -> Option<String> {
        match self.source_match {
            SourceMatch::Certain => None,
            SourceMatch::Assumed(reason) => Some(format!(
                "assuming that `{}` is this repository: {reason}",
                self.spec.source.display_name()
            )),
        }
    }

    /// Returns whether the controller builds the folder's kustomization.
    pub(super) fn builds_own_kustomization(&self, graph: &IncludeGraph) -> bool {
        self.spec.forced_plain_by.is_none() && graph.kustomizations.contains_key(&self.folder)
    }

    /// Returns whether this sync applies `folder`, directly or not. `includers` are the
    /// kustomizations that include it.
    pub(super) fn covers(
        &self,
        folder: &RepoPath,
        includers: &BTreeSet<RepoPath>,
        graph: &IncludeGraph,
    ) -> bool {
        let top = &self.folder;
        let includes =
            |kustomization: &RepoPath| kustomization == folder || includers.contains(kustomization);
        if self.builds_own_kustomization(graph) {
            return includes(top);
        }

        match self.spec.scope {
            // Below a subfolder with a kustomization, Flux applies only what that includes.
            ManifestScope::FluxGenerated => {
                folder.is_in(top)
                    && graph
                        .outermost_kustomization(folder, top)
                        .is_none_or(|kustomization| includes(&kustomization))
            }
            ManifestScope::Recursive => folder.is_in(top),
            ManifestScope::FolderOnly => folder == top,
        }
    }
}
