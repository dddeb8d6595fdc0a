//! A *sync* is a Flux Kustomization or an Argo CD Application (the "owner") applying one folder.
//!
//! A [`SyncSpec`] is what the owner declares: "apply the path `apps/db` of this Git source". The
//! source may be another repository. A [`FolderSync`] is a spec whose folder was found in this one.

use std::collections::BTreeSet;

use leeward_kustomize::files::Files;

use super::deploy_source::{DeploySource, SourceMatch, ThisRepository};
use super::file_filter::FileFilter;
use super::graph::IncludeGraph;
use super::resolve::{PathKind, resolve};
use super::{BuildSettings, Owner, Site};
use crate::failure::Failure;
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
    pub(super) file_filter: FileFilter,
    pub(super) owner: Owner,
    /// The Kubernetes cluster that the folder is deployed to.
    pub(super) site: Site,
    /// The branch, tag or commit that is deployed, if known.
    pub(super) revision: Option<Revision>,
    /// Whether an `ApplicationSet` generates the owner.
    pub(super) is_generated: bool,
    /// Why Git does not settle the name, the source or the destination of a generated owner.
    pub(super) doubt: Option<String>,
    /// Why the path cannot be followed into this repository.
    pub(super) obstacle: Option<String>,
    /// The folders that an `ArtifactGenerator` copies for the owner. Empty for other sources.
    pub(super) copied_folders: Vec<RepoPath>,
    /// The folders that other owners apply on the way from the entry point to this one.
    pub(super) parent_folders: Vec<RepoPath>,
    /// Whether the owner is turned off: its file is in a deployed folder, but no kustomization
    /// there includes it.
    pub(super) is_dormant: bool,
    /// The files with variables of the owner whose values leeward does not read.
    pub(super) secret_files: Vec<RepoPath>,
}

impl SyncSpec {
    /// Returns whether the path contains an unresolved template expression or variable.
    pub(super) fn has_template_path(&self) -> bool {
        self.path.contains("{{") || self.path.contains("${")
    }

    /// Returns the path up to its first template expression or variable.
    pub(super) fn known_path_prefix(&self) -> &str {
        let path = self.path.trim_start_matches("./");
        path.split(['{', '$']).next().unwrap_or_default()
    }

    /// Returns why the owner may deploy a folder of this tree even if its path leads to none.
    pub(super) fn explain_missing_folder(&self) -> Option<String> {
        if self.obstacle.is_some() {
            return self.obstacle.clone();
        }

        let path = &self.path;
        if self.has_template_path() {
            let unknown = || format!("its path `{path}` has an unknown value");
            return Some(self.doubt.clone().unwrap_or_else(unknown));
        }
        (self.source.is_artifact())
            .then(|| format!("its path `{path}` is in an artifact, and not in this repository"))
    }
}

/// A sync spec whose folder is in this tree.
pub(super) struct FolderSync {
    /// The folder, with symbolic links resolved.
    pub(super) folder: RepoPath,
    pub(super) spec: SyncSpec,
    pub(super) source_match: SourceMatch,
    pub(super) settings: BuildSettings,
}

impl FolderSync {
    /// Finds the folder that `spec` names. Returns `None` if it is not in this tree.
    pub(super) fn locate(
        files: &dyn Files,
        spec: SyncSpec,
        repository: &ThisRepository,
    ) -> anyhow::Result<Option<Self>> {
        if spec.has_template_path() || spec.obstacle.is_some() {
            return Ok(None);
        }
        let Some(source_match) = repository.source_match(&spec.source, &spec.path) else {
            return Ok(None);
        };
        let Ok(path) = RepoPath::parse_deployed(&spec.path) else {
            return Ok(None);
        };

        let folder = match resolve(files, &path) {
            Ok(Some(resolved)) if resolved.kind == PathKind::Folder => resolved.real,
            Ok(_) => return Ok(None),
            // The path is unusable, for example a link that leaves the repository.
            Err(error) if error.is::<Failure>() => return Ok(None),
            Err(read_error) => return Err(read_error),
        };
        let settings = match BuildSettings::read(files, &spec.owner, &folder) {
            // Ignore an invalid `.argocd-source*.yaml` here. The build of the folder reports it.
            Err(error) if error.is::<Failure>() => BuildSettings::default(),
            result => result?,
        };

        Ok(Some(Self {
            folder,
            spec,
            source_match,
            settings,
        }))
    }

    /// Returns the owner, unless it is generated and Git does not settle it.
    pub(super) fn owner(&self) -> Option<Owner> {
        self.spec.doubt.is_none().then(|| self.spec.owner.clone())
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
