//! The results of discovery: a [`Root`] is a folder or a file of Helm values that is deployed as a
//! unit, and its [`Owner`] is the Flux or Argo CD object that deploys it.

use std::fmt;

use leeward_kustomize::is_remote;
use leeward_kustomize::restrict::Restrictor;

use super::documents::is_non_empty;
use super::manifest_file::extension;
use crate::failure::{Failure, refused};
use crate::model::argo::argo_sources;
use crate::model::declaration::Declaration;
use crate::model::helm::Release;
use crate::model::path::RepoPath;
use crate::model::substitution::Substitution;
use crate::suggestion::{Flag, Hint};

/// A GitOps controller.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Controller {
    Flux,
    ArgoCd,
}

impl fmt::Display for Controller {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Flux => "Flux",
            Self::ArgoCd => "Argo CD",
        })
    }
}

/// The Flux Kustomization or Argo CD Application that deploys a root. Unrelated to Kubernetes'
/// `ownerReferences`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Owner {
    pub controller: Controller,
    /// The kind and name, such as `Kustomization flux-system/pxc` or `Application argocd/pxc`.
    pub display_name: String,
    pub file: RepoPath,
    /// The object's full manifest.
    pub manifest: serde_json::Value,
    /// Flux: `spec.targetNamespace`, which overrides every namespace of the build. Argo CD:
    /// `spec.destination.namespace`, which only fills missing ones.
    pub namespace: Option<String>,
    /// The variables of Flux's `spec.postBuild`, if set.
    pub substitution: Option<Substitution>,
    /// The settings whose effect no build shows, such as ignore rules and plugins.
    pub transforms: Vec<Transform>,
    /// Why the controller will not apply a merged change automatically, such as
    /// `spec.suspend: true`.
    pub suspension_reason: Option<String>,
}

impl Owner {
    /// Returns whether both owners have the same controller, kind, namespace and name.
    pub(crate) fn is_same(&self, other: &Self) -> bool {
        (&self.display_name, self.controller) == (&other.display_name, other.controller)
    }
}

/// A setting of an owner whose effect on the applied objects no build shows.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Transform {
    /// The owner's field with the setting, such as `spec.ignoreDifferences[0]`.
    pub(crate) field: String,
    pub(crate) effect: TransformEffect,
}

/// How a transform can interfere with a recovery. Ordered from most to least severe.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum TransformEffect {
    /// It can change, remove or ignore a cluster's `spec.backup`.
    BackupBlock,
    Other,
}

/// A part of the repository that is deployed as a unit.
///
/// There are three kinds of root:
///
/// - A folder with a kustomization.
/// - A "plain" folder, which has manifests but no kustomization. See [`Self::is_plain`].
/// - A file of Helm values. See [`Self::is_values_file`].
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Root {
    /// The path of the folder, or that of the values file without its extension.
    pub path: RepoPath,
    /// The kustomization file, or `None` for a plain folder or a values file.
    pub kustomization: Option<RepoPath>,
    /// The object that deploys the folder, if the repository has one.
    pub owner: Option<Owner>,
    /// Further objects that deploy the same folder.
    pub other_owners: Vec<Owner>,
    /// Whether the build may read files outside the folder.
    pub restrictor: Restrictor,
    /// For plain folders: the files that the controller applies, and the subfolders that have a
    /// kustomization.
    pub manifests: Vec<RepoPath>,
    /// Those of `manifests` that contain a cluster.
    pub cluster_manifests: Vec<RepoPath>,
    /// For plain folders with an unknown controller: further manifests that only some controllers
    /// apply.
    pub possible_manifests: Vec<RepoPath>,
    /// The field that makes Argo CD ignore any kustomization in the folder, such as
    /// `spec.source.directory`.
    pub forced_plain_by: Option<String>,
    /// Why `manifests` may differ from the files that the controller applies.
    pub manifests_ambiguity: Option<String>,
    /// The Helm releases whose values the root has, before Flux substitutes variables.
    pub releases: Vec<Release>,
    /// For folders without an owner: a script that applies the cluster without kustomize.
    pub applying_script: Option<RepoPath>,
}

impl Root {
    /// Creates a root without owners.
    pub(super) fn new(path: RepoPath, kustomization: Option<RepoPath>) -> Self {
        Self {
            path,
            kustomization,
            ..Self::default()
        }
    }

    pub(super) fn add_owner(&mut self, owner: Owner) {
        // Flux always lets a build read files outside its folder.
        if owner.controller == Controller::Flux {
            self.restrictor = Restrictor::None;
        }
        if self.owner.is_none() {
            self.owner = Some(owner);
        } else if !self.owners().any(|known| *known == owner) {
            self.other_owners.push(owner);
        }
    }

    /// Returns the root as one of its owners deploys it.
    #[must_use]
    pub fn with_only_owner(&self, owner: Option<&Owner>) -> Self {
        // List the fields instead of using `..self.clone()`. This is called once for each owner,
        // and that would clone all owners every time.
        Self {
            path: self.path.clone(),
            kustomization: self.kustomization.clone(),
            owner: owner.cloned(),
            other_owners: Vec::new(),
            restrictor: self.restrictor,
            manifests: self.manifests.clone(),
            cluster_manifests: self.cluster_manifests.clone(),
            possible_manifests: self.possible_manifests.clone(),
            forced_plain_by: self.forced_plain_by.clone(),
            manifests_ambiguity: self.manifests_ambiguity.clone(),
            releases: self.releases.clone(),
            applying_script: self.applying_script.clone(),
        }
    }

    /// Returns whether the root is a file of Helm values, which leeward edits in place. Its path is
    /// that of the file without the extension.
    pub fn is_values_file(&self) -> bool {
        (self.releases.iter()).any(|release| release.location.file.is_some())
    }

    /// Returns whether the root is a folder of manifests without a kustomization.
    pub fn is_plain(&self) -> bool {
        self.kustomization.is_none() && !self.is_values_file()
    }

    pub fn owners(&self) -> impl Iterator<Item = &Owner> {
        self.owner.iter().chain(&self.other_owners)
    }

    /// Returns paths below the root as entries of `resources`.
    pub fn to_resource_entries(&self, paths: &[RepoPath]) -> Vec<String> {
        let relative = paths.iter().filter_map(|path| path.relative_to(&self.path));
        // kustomize would try to fetch a name such as `db@eu.yaml`.
        relative
            .map(|path| {
                if is_remote(path) {
                    format!("./{path}")
                } else {
                    path.to_owned()
                }
            })
            .collect()
    }

    /// Returns the JSON manifests, which Argo CD applies from a plain folder and Flux does not.
    pub fn find_json_manifests(&self) -> impl Iterator<Item = &RepoPath> {
        self.manifests
            .iter()
            .filter(|file| extension(file.as_str()) == "json")
    }

    /// Returns an Application whose `kustomize` settings make Argo CD fail on a folder without a
    /// kustomization.
    pub fn find_owner_requiring_kustomization(&self) -> Option<&Owner> {
        self.owners().find(|owner| {
            argo_sources(&owner.manifest["spec"])
                .iter()
                .any(|(_, source)| is_non_empty(&source["kustomize"]))
        })
    }

    /// Returns an error with a hint if leeward cannot safely create a kustomization in this plain
    /// folder.
    pub fn conversion_refusal(&self) -> Option<Failure> {
        if let (Some(field), Some(owner)) = (&self.forced_plain_by, &self.owner) {
            let message = format!(
                "Argo CD applies the files in `{}` as they are, because of `{field}` in `{}`: a kustomization there has no effect",
                self.path, owner.file
            );

            // Removing only the field would make Argo CD skip the subfolders and prune their
            // objects.
            let resources = self.to_resource_entries(&self.manifests);
            let content = match self.manifests_ambiguity {
                Some(_) => "lists all that is applied from there today".to_owned(),
                None => format!("says only `resources: {}`", serde_json::json!(resources)),
            };
            return Some(refused(message).hint(format!(
                "in one commit, remove `{field}` from {} and write a kustomization.yaml in `{}` that {content}",
                owner.file, self.path
            )));
        }

        if let Some(script) = &self.applying_script {
            let message = format!(
                "`{script}` applies the files in `{}` as they are: a kustomization there has no effect",
                self.path
            );
            return Some(refused(message).hint(script_advice(script, &self.path)));
        }

        let reason = self.manifests_ambiguity.as_ref()?;
        let folder = &self.path;
        let candidates =
            self.to_resource_entries(&[&self.manifests[..], &self.possible_manifests[..]].concat());
        let message = format!("cannot tell what is applied from `{folder}` today: {reason}");
        let mut hint = format!(
            "commit a kustomization.yaml in `{folder}` that lists exactly what is deployed, and no \
             Restore; the candidates are `resources: {}`",
            serde_json::json!(candidates)
        );
        if self.owner.is_none() {
            let entry = Declaration::NotCluster(folder.clone());
            hint = format!(
                "if nothing deploys the folder, commit `{entry}` in leeward.yaml, below `version: 1`; otherwise {hint}"
            );
        }
        Some(refused(message).hint(hint))
    }

    /// Returns an error with a hint if the root has no kustomization to add an overlay to.
    pub fn missing_kustomization_error(&self) -> Option<Failure> {
        if self.kustomization.is_some() {
            return None;
        }
        if let Some(refusal) = self.conversion_refusal() {
            return Some(refusal);
        }

        let Some(owner) = &self.owner else {
            let message = format!(
                "`{}` has no kustomization, and no Flux or Argo CD object in the repository deploys it",
                self.path
            );
            return Some(refused(message).hint(format!(
                "only if Flux, Argo CD or `kubectl apply -k` deploys this folder, add {}. `kubectl apply -f` would ignore that commit: \
                 then edit the manifest as `plan --manual` shows",
                Flag::CREATE_KUSTOMIZATION.name()
            )));
        };

        let message = format!(
            "`{}` has no kustomization: {} `{}` applies its manifests as they are",
            self.path, owner.controller, owner.display_name
        );

        Some(refused(message).hint(Hint::switch(Flag::CREATE_KUSTOMIZATION)))
    }
}

/// Says how to recover a cluster in `folder`, whose manifest `script` applies without kustomize.
pub(super) fn script_advice(script: &RepoPath, folder: &RepoPath) -> String {
    format!(
        "commit a kustomization.yaml in `{folder}` that lists what `{script}` applies, but no Restore, and deploy it with \
         `kubectl apply -k`, or edit the manifest as `plan --manual` shows; if the script is not used, add \
         `{}` to leeward.yaml",
        Declaration::NotCluster(script.clone())
    )
}
