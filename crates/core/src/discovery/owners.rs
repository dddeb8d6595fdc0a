//! The objects of Flux and Argo CD in a tree: which of its folders they deploy. Paths that a controller makes up at run time
//! (`ApplicationSet`, templates) are counted, never guessed.

use std::collections::{BTreeMap, BTreeSet};

use memchr::memmem;

use super::closure::closure;
use super::deploy_source::{Belonging, DeploySource, ThisRepository};
use super::graph::IncludeGraph;
use super::hierarchy::{self, FileObject, WrittenOwners};
use super::resolve::{PathKind, read, resolve};
use super::scan::{TreeScan, names_owner};
use super::{Owner, Site, Transform, TransformEffect, argo, documents, flux, plain};
use crate::failure::Failure;
use crate::kustomize::encoding::likely_text;
use crate::kustomize::files::{Entry, Files};
use crate::model::finding::Finding;
use crate::model::object::{Object, PXC_KIND};
use crate::model::path::RepoPath;
use crate::model::revision::Revision;

/// How a controller reads a folder that has no kustomization.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum ManifestScope {
    /// Flux: every manifest below, folders with a kustomization as that.
    FluxGenerated,
    /// Argo CD: the manifests in the folder itself.
    FolderOnly,
    /// Argo CD: every manifest below.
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
    /// The field that makes Argo CD apply the manifests as they are, also beside a kustomization.
    pub(super) fixed_by: Option<String>,
    /// A field that narrows what is read there.
    pub(super) narrowed_by: Option<String>,
    /// Components added by the controller: the field and the folder as written.
    pub(super) components: Vec<(String, String)>,
    pub(super) owner: Owner,
    /// The site that the folder is deployed to.
    pub(super) site: Site,
    /// The revision that is deployed, if Git says so.
    pub(super) revision: Option<Revision>,
    /// Whether an `ApplicationSet` generates the owner.
    pub(super) is_generated: bool,
}

impl DeployClaim {
    fn has_template_path(&self) -> bool {
        self.path.contains("{{") || self.path.contains("${")
    }
}

/// A claim whose folder is in this tree.
pub(super) struct Deployment {
    /// The folder, without links.
    pub(super) folder: RepoPath,
    pub(super) claim: DeployClaim,
    belonging: Belonging,
}

impl Deployment {
    /// Returns the deployment of a claim, or `None` if its folder is not in this tree.
    pub(super) fn locate(files: &dyn Files, claim: DeployClaim, this: &ThisRepository) -> anyhow::Result<Option<Self>> {
        let Some(belonging) = this.belonging(&claim).filter(|_| !claim.has_template_path()) else { return Ok(None) };
        let Ok(path) = RepoPath::parse(claim.path.trim_start_matches('/')) else { return Ok(None) };

        match resolve(files, &path) {
            Ok(Some(resolved)) if resolved.kind == PathKind::Folder => {
                Ok(Some(Self { folder: resolved.real, claim, belonging }))
            }
            Err(error) if !error.is::<Failure>() => Err(error),
            _ => Ok(None),
        }
    }

    /// Returns the field and the folder of each component that the controller adds.
    pub(super) fn components(&self) -> impl Iterator<Item = (&str, RepoPath)> {
        self.claim.components.iter().filter_map(|(field, path)| Some((field.as_str(), self.folder.join(path).ok()?)))
    }

    /// Returns the owner, its components looked into.
    pub(super) fn owner(&self, files: &dyn Files) -> anyhow::Result<Owner> {
        let mut owner = self.claim.owner.clone();
        for (field, entry) in &self.claim.components {
            let effect = component_effect(files, &self.folder, entry)?;
            owner.transforms.push(Transform { field: field.clone(), effect });
        }
        Ok(owner)
    }

    /// Returns what is assumed of its source.
    pub(super) fn assumption(&self) -> Option<String> {
        match self.belonging {
            Belonging::ThisRepository => None,
            Belonging::Assumed(why) => {
                Some(format!("assuming that `{}` is this repository: {why}", self.claim.source.shown()))
            }
        }
    }

    /// Returns whether the controller builds the folder's kustomization.
    pub(super) fn is_built(&self, graph: &IncludeGraph) -> bool {
        self.claim.fixed_by.is_none() && graph.nodes.contains_key(&self.folder)
    }

    /// Returns whether it deploys a folder too, by itself or within its own; `above` are the kustomizations that include it.
    fn covers(&self, folder: &RepoPath, above: &BTreeSet<RepoPath>, graph: &IncludeGraph) -> bool {
        let top = &self.folder;
        let includes = |by: &RepoPath| by == folder || above.contains(by);
        match self.claim.scope {
            _ if self.is_built(graph) => includes(top),
            ManifestScope::FluxGenerated => {
                folder.is_in(top) && plain::topmost(folder, top, graph).is_none_or(|by| includes(&by))
            }
            ManifestScope::Recursive => folder.is_in(top),
            ManifestScope::FolderOnly => folder == top,
        }
    }

    /// Returns whether one of another source, which is more likely this repository, deploys the same already.
    pub(super) fn is_doubtful_beside(&self, owners: &Owners, graph: &IncludeGraph) -> bool {
        if self.belonging == Belonging::ThisRepository {
            return false;
        }
        let above = graph.above(&self.folder);
        let takes_all_below = !self.is_built(graph) && self.claim.scope != ManifestScope::FolderOnly;
        let below = takes_all_below.then(|| owners.below(&self.folder)).into_iter().flatten();
        let others = owners.around(&self.folder, &above).into_iter().chain(below);
        others.filter(|other| !other.claim.source.is_same(&self.claim.source)).any(|other| {
            // Of two that may both be other repositories, the one that names a kustomization counts.
            let is_likelier = other.belonging == Belonging::ThisRepository
                || self.folder != other.folder && graph.nodes.contains_key(&other.folder);
            let is_same = || other.covers(&self.folder, &above, graph);
            is_likelier && (takes_all_below && other.folder.is_in(&self.folder) || is_same())
        })
    }
}

/// Every object of a controller in a tree.
#[derive(Default)]
pub(super) struct Owners {
    /// What is deployed from this tree.
    pub(super) deployments: Vec<Deployment>,
    /// Where the deployments of each folder are among them.
    by_folder: BTreeMap<RepoPath, Vec<usize>>,
    /// The predicted deployments of each `ApplicationSet`. They count as sites, but own no root.
    predicted: Vec<Deployment>,
    /// The components that controllers add to their builds.
    pub(super) components: BTreeSet<RepoPath>,
    /// Files whose paths are made up at run time.
    generated: Vec<RepoPath>,
    unreadable: Vec<RepoPath>,
    /// Whether Argo CD lets builds read files outside of their folders.
    pub(super) is_loose: bool,
    /// Whether it matters which source is taken for this repository: there are others, or remotes to compare with.
    pub(super) has_choice: bool,
}

/// Reads the objects of the controllers; `remotes` are the addresses of this repository.
pub(super) fn find(scan: &TreeScan<'_>, remotes: &[String], graph: &IncludeGraph) -> anyhow::Result<Owners> {
    let mut owners = Owners::default();
    let mut objects: BTreeMap<RepoPath, Vec<Object>> = BTreeMap::new();
    let mut settings = Vec::new();
    for blob in &scan.owners {
        let read = documents::read(&blob.text, |part| names_owner(part.as_bytes()));
        let is_set = read.values.iter().any(argo::is_set);
        let is_unreadable = read.error.is_some() || blob.fault.is_some();
        if is_set || (is_unreadable && blob.text.contains("{{")) {
            owners.generated.push(blob.path.clone());
        } else if is_unreadable {
            owners.unreadable.push(blob.path.clone());
        }

        for object in read.values.into_iter().map(Object::new).filter(|_| blob.fault.is_none()) {
            let options = object.text("/data/kustomize.buildOptions").unwrap_or_default();
            owners.is_loose |= object.id.name == "argocd-cm" && options.contains("LoadRestrictionsNone");
            if DeploySource::is_told_by(&object) || object.id.kind == "AppProject" {
                settings.push((blob.path.clone(), object.clone()));
            }
            if hierarchy::is_followed(&object) {
                objects.entry(blob.path.clone()).or_default().push(object);
            }
        }
    }

    // The objects as written decide which sources are this repository.
    let mut claims = Vec::new();
    for (file, objects) in &objects {
        claims.extend(objects.iter().flat_map(|object| read_claims(object, file, &settings)));
    }
    let this = ThisRepository::of(remotes, &claims);
    let mut as_written = Owners::default();
    as_written.add_claims(scan.files, claims, &this)?;
    as_written.index();

    let written = WrittenOwners { objects: &objects, settings: &settings, owners: &as_written, repository: &this };
    owners.add_claims(scan.files, hierarchy::applied_claims(scan, graph, &written)?, &this)?;
    owners.settle(graph, &this);
    Ok(owners)
}

/// Returns the claims of an object. `settings` are the sources and projects that it may refer to.
pub(super) fn read_claims(object: &Object, file: &RepoPath, settings: &[FileObject]) -> Vec<DeployClaim> {
    let mut claims = argo::claims(&object.value, file);
    claims.extend(flux::claim(&object.value, file));

    for claim in &mut claims {
        for (_, setting) in settings {
            claim.source.learn(setting);
            argo::learn(&mut claim.owner, setting);
        }
    }
    claims
}

impl Owners {
    /// Adds the claims whose folders are in this tree.
    fn add_claims(&mut self, files: &dyn Files, claims: Vec<DeployClaim>, this: &ThisRepository) -> anyhow::Result<()> {
        for claim in claims {
            if claim.has_template_path() && !claim.is_generated && this.belonging(&claim).is_some() {
                self.generated.push(claim.owner.file.clone());
            }
            let Some(deployment) = Deployment::locate(files, claim, this)? else { continue };

            self.components.extend(deployment.components().map(|(_, folder)| folder));
            if deployment.claim.is_generated {
                self.predicted.push(deployment);
            } else {
                self.deployments.push(deployment);
            }
        }
        self.generated.dedup();
        Ok(())
    }

    /// Returns the deployments, including the predicted ones.
    pub(super) fn all_deployments(&self) -> impl Iterator<Item = &Deployment> {
        self.deployments.iter().chain(&self.predicted)
    }

    /// Drops what may be about another repository and would deploy a second time what is deployed already.
    fn settle(&mut self, graph: &IncludeGraph, this: &ThisRepository) {
        let sources: BTreeSet<String> = self.deployments.iter().map(|one| one.claim.source.shown()).collect();
        self.has_choice = !this.addresses.is_empty() || sources.len() > 1;
        self.index();
        let stays = |one: &Deployment| !one.is_doubtful_beside(self, graph);
        let stays: Vec<bool> = self.deployments.iter().map(stays).collect();
        let mut stays = stays.into_iter();
        self.deployments.retain(|_| stays.next().unwrap_or(true));
        self.index();
    }

    fn index(&mut self) {
        self.by_folder.clear();
        for (index, one) in self.deployments.iter().enumerate() {
            self.by_folder.entry(one.folder.clone()).or_default().push(index);
        }
    }

    /// Returns the deployments that can reach a path: of the kustomizations `above` that include it, and of the folders around
    /// it and them.
    pub(super) fn around(&self, path: &RepoPath, above: &BTreeSet<RepoPath>) -> Vec<&Deployment> {
        let mut folders: BTreeSet<RepoPath> = above.iter().chain([path]).flat_map(RepoPath::folders).collect();
        folders.extend(above.iter().chain([path]).cloned());
        let mut found: Vec<usize> =
            folders.iter().filter_map(|folder| self.by_folder.get(folder)).flatten().copied().collect();
        found.sort_unstable();
        found.into_iter().map(|index| &self.deployments[index]).collect()
    }

    /// Returns the deployments of a folder and of those in it.
    fn below<'a>(&'a self, folder: &'a RepoPath) -> impl Iterator<Item = &'a Deployment> {
        let near =
            self.by_folder.range(folder.clone()..).take_while(|(path, _)| path.as_str().starts_with(folder.as_str()));
        near.filter(|(path, _)| path.is_in(folder)).flat_map(|(_, found)| found).map(|index| &self.deployments[*index])
    }

    /// Returns what could not be followed, said only where something may hang on it.
    pub(super) fn findings(&self) -> Vec<Finding> {
        let mut findings = Vec::new();
        if let Some(files) = several(&self.generated) {
            let fact = format!(
                "leeward does not follow paths that are generated at run time (ApplicationSet, templates): {files}"
            );
            findings.push(Finding::note("owner-generated", fact).hint("--cluster ROOT:NAMESPACE/NAME"));
        }
        if let Some(files) = several(&self.unreadable) {
            findings.push(Finding::note(
                "owner-unreadable",
                format!("these files cannot be read, so what they deploy is not known: {files}"),
            ));
        }
        findings
    }
}

/// Returns some files as text, the first three by name.
fn several(files: &[RepoPath]) -> Option<String> {
    let names: Vec<String> = files.iter().take(3).map(|file| format!("`{file}`")).collect();
    match (names.is_empty(), files.len().saturating_sub(3)) {
        (true, _) => None,
        (false, 0) => Some(names.join(", ")),
        (false, more) => Some(format!("{} and {more} more", names.join(", "))),
    }
}

/// Returns what a component can undo, from the words in its files; what cannot be read counts as the worst.
fn component_effect(files: &dyn Files, folder: &RepoPath, entry: &str) -> anyhow::Result<TransformEffect> {
    let needed = folder.join(entry).map_err(anyhow::Error::from).and_then(|folder| closure(files, &folder));
    let needed = match needed {
        Ok(needed) => needed,
        Err(error) if error.is::<Failure>() => return Ok(TransformEffect::BackupBlock),
        Err(error) => return Err(error),
    };
    let mut effect = TransformEffect::Other;
    for file in needed {
        if let Some(Entry::File { .. }) = files.entry(file.as_str())? {
            effect = effect.min(words_effect(&read(files, &file)?));
        }
    }
    Ok(effect)
}

/// Returns what a file of a component can undo.
fn words_effect(bytes: &[u8]) -> TransformEffect {
    let text = likely_text(bytes);
    let has = |word: &str| memmem::find(text.as_bytes(), word.as_bytes()).is_some();
    if has(PXC_KIND) || has("/spec") || has("backup") {
        TransformEffect::BackupBlock
    } else if has("namePrefix") || has("nameSuffix") || has("/metadata/name") {
        TransformEffect::Names
    } else {
        TransformEffect::Other
    }
}
