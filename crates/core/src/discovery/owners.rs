//! Finds all Flux Kustomizations and Argo CD Applications ("owners") in a tree, and indexes the
//! folders that they deploy.
//!
//! Paths that are generated at run time, by an `ApplicationSet` or a template, are reported but
//! give a folder no owner.
//!
//! An owner declares a [`SyncSpec`]: "apply this path of that Git source". If the path is a folder
//! of this tree, the two make a [`FolderSync`], or "sync" for short.

use std::collections::{BTreeMap, BTreeSet};

use super::deploy_source::{DeploySource, ThisRepository};
use super::folder_sync::{FolderSync, SyncSpec};
use super::graph::IncludeGraph;
use super::hierarchy::{self, FileObject, WrittenOwners};
use super::scan::{TreeScan, mentions_controller};
use super::{argo, documents, flux};
use crate::kustomize::files::Files;
use crate::model::finding::Finding;
use crate::model::object::Object;
use crate::model::path::RepoPath;
use crate::suggestion::{Flag, Hint, placeholder};

const MAX_FILES_IN_MESSAGE: usize = 3;

/// The syncs that the owners in a tree declare.
#[derive(Default)]
pub(super) struct Owners {
    pub(super) syncs: Vec<FolderSync>,
    /// The indices into `syncs` for each folder.
    by_folder: BTreeMap<RepoPath, Vec<usize>>,
    /// The predicted syncs of each `ApplicationSet`. They show which Kubernetes clusters
    /// (sites) a folder goes to, but do not make the set an owner of that folder.
    predicted_syncs: Vec<FolderSync>,
    /// The components that controllers add to their builds.
    pub(super) components: BTreeSet<RepoPath>,
    /// Files with an owner whose path is generated at run time.
    dynamic_path_files: Vec<RepoPath>,
    /// Files that may contain an owner but cannot be parsed.
    unreadable_files: Vec<RepoPath>,
    /// Whether Argo CD lets builds read files outside of their folders.
    pub(super) allows_outside_files: bool,
    /// Whether assumptions about sources are worth reporting: there are several sources, or remotes
    /// to compare with.
    pub(super) reports_assumptions: bool,
}

/// The Flux and Argo CD objects as they are written in the files.
struct ControllerObjects {
    /// The owners, `ApplicationSet` objects and `GitRepository` objects, by file.
    objects: BTreeMap<RepoPath, Vec<Object>>,
    /// The `GitRepository` and `AppProject` objects.
    sources_and_projects: Vec<FileObject>,
}

/// Finds the owners in a tree. `remotes` are the Git URLs of this repository.
pub(super) fn find(
    scan: &TreeScan<'_>,
    remotes: &[String],
    graph: &IncludeGraph,
) -> anyhow::Result<Owners> {
    let mut owners = Owners::default();
    let ControllerObjects {
        objects,
        sources_and_projects,
    } = owners.read_objects(scan);

    // First pass: use the unpatched objects to decide which sources are this repository.
    let mut sync_specs = Vec::new();
    for (file, objects) in &objects {
        sync_specs.extend(
            objects
                .iter()
                .flat_map(|object| read_sync_specs(object, file, &sources_and_projects)),
        );
    }

    let repository = ThisRepository::new(remotes, &sync_specs);
    let mut as_written = Owners::default();
    as_written.add_sync_specs(scan.files, sync_specs, &repository)?;
    as_written.rebuild_index();

    // Second pass: read the objects as each site applies them, with its patches and variables.
    let written = WrittenOwners {
        objects: &objects,
        sources_and_projects: &sources_and_projects,
        owners: &as_written,
        repository: &repository,
    };
    owners.add_sync_specs(
        scan.files,
        hierarchy::applied_sync_specs(scan, graph, &written)?,
        &repository,
    )?;
    owners.drop_uncertain_duplicates(graph, &repository);

    Ok(owners)
}

/// Returns the sync specs of an object, completed from the `GitRepository` or `AppProject` that it
/// refers to.
pub(super) fn read_sync_specs(
    object: &Object,
    file: &RepoPath,
    sources_and_projects: &[FileObject],
) -> Vec<SyncSpec> {
    let mut sync_specs = argo::read_sync_specs(&object.value, file);
    sync_specs.extend(flux::read_sync_spec(&object.value, file));

    for sync_spec in &mut sync_specs {
        for candidate in sources_and_projects {
            sync_spec.source.add_url_from(&candidate.object);
            argo::record_signature_requirement(&mut sync_spec.owner, &candidate.object);
        }
    }
    sync_specs
}

impl Owners {
    /// Parses the Flux and Argo CD objects. Also records the files that cannot be followed, and
    /// whether Argo CD allows outside files.
    fn read_objects(&mut self, scan: &TreeScan<'_>) -> ControllerObjects {
        let mut objects: BTreeMap<RepoPath, Vec<Object>> = BTreeMap::new();
        let mut sources_and_projects = Vec::new();
        for file in &scan.controller_candidates {
            let parsed = documents::parse_matching(&file.text, |document| {
                mentions_controller(document.as_bytes())
            });
            let has_application_set = parsed.values.iter().any(argo::is_application_set);
            let is_unreadable = parsed.error.is_some() || file.encoding_error.is_some();
            let is_template = is_unreadable && file.text.contains("{{");
            if has_application_set || is_template {
                self.dynamic_path_files.push(file.path.clone());
            } else if is_unreadable {
                self.unreadable_files.push(file.path.clone());
            }

            if file.encoding_error.is_some() {
                continue;
            }

            for object in parsed.values.into_iter().map(Object::new) {
                let options = object
                    .string_at("/data/kustomize.buildOptions")
                    .unwrap_or_default();
                self.allows_outside_files |=
                    object.id.name == "argocd-cm" && options.contains("LoadRestrictionsNone");
                if DeploySource::is_git_repository(&object) || object.id.kind == "AppProject" {
                    sources_and_projects.push(FileObject {
                        file: file.path.clone(),
                        object: object.clone(),
                    });
                }

                if hierarchy::is_followed(&object) {
                    objects.entry(file.path.clone()).or_default().push(object);
                }
            }
        }

        ControllerObjects {
            objects,
            sources_and_projects,
        }
    }

    /// Adds the sync specs whose folders are in this tree.
    fn add_sync_specs(
        &mut self,
        files: &dyn Files,
        sync_specs: Vec<SyncSpec>,
        repository: &ThisRepository,
    ) -> anyhow::Result<()> {
        for sync_spec in sync_specs {
            // `read_objects` has already recorded the files of `ApplicationSet`s (`is_generated`).
            if sync_spec.has_template_path()
                && !sync_spec.is_generated
                && repository.source_match(&sync_spec).is_some()
            {
                self.dynamic_path_files.push(sync_spec.owner.file.clone());
            }
            let Some(sync) = FolderSync::locate(files, sync_spec, repository)? else {
                continue;
            };

            self.components
                .extend(sync.components().map(|(_, folder)| folder));
            if sync.spec.is_generated {
                self.predicted_syncs.push(sync);
            } else {
                self.syncs.push(sync);
            }
        }

        self.dynamic_path_files.dedup();
        Ok(())
    }

    /// Returns the syncs, including the predicted ones.
    pub(super) fn all_syncs(&self) -> impl Iterator<Item = &FolderSync> {
        self.syncs.iter().chain(&self.predicted_syncs)
    }

    /// Drops the syncs that may come from another repository and overlap with a more certain
    /// one.
    fn drop_uncertain_duplicates(&mut self, graph: &IncludeGraph, repository: &ThisRepository) {
        let sources: BTreeSet<String> = self
            .syncs
            .iter()
            .map(|sync| sync.spec.source.display_name())
            .collect();
        self.reports_assumptions = !repository.addresses.is_empty() || sources.len() > 1;
        self.rebuild_index();

        // Decide first and remove afterwards, because each decision looks at all syncs.
        let keep: Vec<bool> = self
            .syncs
            .iter()
            .map(|sync| !sync.is_uncertain_duplicate(self, graph))
            .collect();
        let mut keep = keep.into_iter();
        self.syncs.retain(|_| keep.next().unwrap_or(true));
        self.rebuild_index();
    }

    fn rebuild_index(&mut self) {
        self.by_folder.clear();
        for (index, sync) in self.syncs.iter().enumerate() {
            self.by_folder
                .entry(sync.folder.clone())
                .or_default()
                .push(index);
        }
    }

    /// Returns the syncs that could apply `path`: those of the path itself, of the
    /// kustomizations that include it (`includers`), and of all their parent folders.
    pub(super) fn syncs_reaching(
        &self,
        path: &RepoPath,
        includers: &BTreeSet<RepoPath>,
    ) -> Vec<&FolderSync> {
        let mut folders: BTreeSet<RepoPath> = includers
            .iter()
            .chain([path])
            .flat_map(RepoPath::ancestors)
            .collect();
        folders.extend(includers.iter().chain([path]).cloned());
        let mut indices: Vec<usize> = folders
            .iter()
            .filter_map(|folder| self.by_folder.get(folder))
            .flatten()
            .copied()
            .collect();

        indices.sort_unstable();
        indices
            .into_iter()
            .map(|index| &self.syncs[index])
            .collect()
    }

    /// Returns the syncs of `folder` and its subfolders.
    pub(super) fn syncs_below<'a>(
        &'a self,
        folder: &'a RepoPath,
    ) -> impl Iterator<Item = &'a FolderSync> {
        // The sorted range narrows the search, but for `apps` it also has `apps-old`.
        let with_prefix = self
            .by_folder
            .range(folder.clone()..)
            .take_while(|(path, _)| path.as_str().starts_with(folder.as_str()));
        with_prefix
            .filter(|(path, _)| path.is_in(folder))
            .flat_map(|(_, indices)| indices)
            .map(|index| &self.syncs[*index])
    }

    /// Returns notes about the owners that could not be followed.
    pub(super) fn findings(&self) -> Vec<Finding> {
        let mut findings = Vec::new();
        if let Some(files) = format_file_list(&self.dynamic_path_files) {
            let message = format!(
                "leeward does not follow paths that are generated at run time (ApplicationSet, templates): {files}"
            );
            findings.push(Finding::note("owner-generated", message).hint(Hint::flag(
                Flag::CLUSTER,
                placeholder("ROOT:NAMESPACE/NAME"),
            )));
        }

        if let Some(files) = format_file_list(&self.unreadable_files) {
            findings.push(Finding::note(
                "owner-unreadable",
                format!("these files cannot be read, so what they deploy is not known: {files}"),
            ));
        }

        findings
    }
}

/// Names the first few files and counts the rest. Returns `None` if there are none.
fn format_file_list(files: &[RepoPath]) -> Option<String> {
    if files.is_empty() {
        return None;
    }

    let names: Vec<String> = files
        .iter()
        .take(MAX_FILES_IN_MESSAGE)
        .map(|file| format!("`{file}`"))
        .collect();
    match files.len() - names.len() {
        0 => Some(names.join(", ")),
        more => Some(format!("{} and {more} more", names.join(", "))),
    }
}
