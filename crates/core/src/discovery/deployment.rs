//! The deployment of a folder by a Flux Kustomization or an Argo CD Application (its "owner").
//!
//! A [`DeployClaim`] is the declaration in the owner, and may refer to another repository. It
//! becomes a [`Deployment`] once its folder has been found in this one.

use std::collections::BTreeSet;

use super::deploy_source::{DeploySource, SourceMatch, ThisRepository};
use super::graph::IncludeGraph;
use super::owners::Owners;
use super::resolve::{PathKind, resolve};
use super::transform_effect::component_effect;
use super::{Owner, Site, Transform, plain};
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

/// A deployment that a Flux Kustomization or an Argo CD Application declares.
#[derive(Clone)]
pub(super) struct DeployClaim {
    pub(super) source: DeploySource,
    /// `spec.path` or a source's `path`.
    pub(super) path: String,
    /// How the folder is read if it has no kustomization.
    pub(super) scope: ManifestScope,
    /// The field that makes Argo CD apply plain manifests even if the folder has a kustomization.
    pub(super) forced_plain_by: Option<String>,
    /// The field that changes which files Argo CD reads, such as `directory.include`.
    pub(super) narrowed_by: Option<String>,
    /// Components added by the controller: the field and the folder as written.
    pub(super) components: Vec<(String, String)>,
    /// The `kustomize` options of the Argo CD source. Null if it has none, and for Flux.
    pub(super) argo_kustomize: serde_json::Value,
    pub(super) owner: Owner,
    /// The site that the folder is deployed to.
    pub(super) site: Site,
    /// The branch, tag or commit that is deployed, if known.
    pub(super) revision: Option<Revision>,
    /// Whether an `ApplicationSet` generates the owner.
    pub(super) is_generated: bool,
}

impl DeployClaim {
    /// Returns whether the path contains an unresolved template expression or variable.
    pub(super) fn has_template_path(&self) -> bool {
        self.path.contains("{{") || self.path.contains("${")
    }
}

/// A claim whose folder is in this tree.
pub(super) struct Deployment {
    /// The folder, with symbolic links resolved.
    pub(super) folder: RepoPath,
    pub(super) claim: DeployClaim,
    source_match: SourceMatch,
}

impl Deployment {
    /// Returns the deployment of a claim, or `None` if its folder is not in this tree.
    pub(super) fn locate(
        files: &dyn Files,
        claim: DeployClaim,
        repository: &ThisRepository,
    ) -> anyhow::Result<Option<Self>> {
        if claim.has_template_path() {
            return Ok(None);
        }
        let Some(source_match) = repository.source_match(&claim) else {
            return Ok(None);
        };
        let Ok(path) = RepoPath::parse(claim.path.trim_start_matches('/')) else {
            return Ok(None);
        };

        match resolve(files, &path) {
            Ok(Some(resolved)) if resolved.kind == PathKind::Folder => Ok(Some(Self {
                folder: resolved.real,
                claim,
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
        self.claim
            .components
            .iter()
            .filter_map(|(field, path)| Some((field.as_str(), self.folder.join(path).ok()?)))
    }

    /// Returns the owner, with a transform added for each of its components.
    pub(super) fn owner(&self, files: &dyn Files) -> anyhow::Result<Owner> {
        let mut owner = self.claim.owner.clone();
        for (field, entry) in &self.claim.components {
            let effect = component_effect(files, &self.folder, entry)?;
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
                self.claim.source.display_name()
            )),
        }
    }

    /// Returns whether the controller builds the folder's kustomization.
    pub(super) fn is_built(&self, graph: &IncludeGraph) -> bool {
        self.claim.forced_plain_by.is_none() && graph.nodes.contains_key(&self.folder)
    }

    /// Returns whether this deployment applies `folder`, directly or not. `includers` are the
    /// kustomizations that include it.
    fn covers(
        &self,
        folder: &RepoPath,
        includers: &BTreeSet<RepoPath>,
        graph: &IncludeGraph,
    ) -> bool {
        let top = &self.folder;
        let includes =
            |kustomization: &RepoPath| kustomization == folder || includers.contains(kustomization);
        if self.is_built(graph) {
            return includes(top);
        }

        match self.claim.scope {
            // Below a subfolder with a kustomization, Flux applies only what that includes.
            ManifestScope::FluxGenerated => {
                folder.is_in(top)
                    && plain::outermost_kustomization(folder, top, graph)
                        .is_none_or(|kustomization| includes(&kustomization))
            }
            ManifestScope::Recursive => folder.is_in(top),
            ManifestScope::FolderOnly => folder == top,
        }
    }

    /// Returns whether this deployment may come from another repository, and overlaps with a
    /// deployment whose source is more likely to be this one.
    pub(super) fn is_uncertain_duplicate(&self, owners: &Owners, graph: &IncludeGraph) -> bool {
        if self.source_match == SourceMatch::Certain {
            return false;
        }

        let includers = graph.includers(&self.folder);
        let is_recursive = !self.is_built(graph) && self.claim.scope != ManifestScope::FolderOnly;
        let mut others = owners.deployments_reaching(&self.folder, &includers);
        if is_recursive {
            others.extend(owners.deployments_below(&self.folder));
        }

        others.retain(|other| !other.claim.source.is_same(&self.claim.source));
        others.iter().any(|other| {
            // If both sources are uncertain, prefer the one whose path has a kustomization.
            let is_likelier = other.source_match == SourceMatch::Certain
                || (self.folder != other.folder && graph.nodes.contains_key(&other.folder));
            let contains_other = is_recursive && other.folder.is_in(&self.folder);
            is_likelier && (contains_other || other.covers(&self.folder, &includers, graph))
        })
    }
}
