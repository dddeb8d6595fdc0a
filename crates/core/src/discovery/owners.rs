//! Reads the Flux Kustomizations and Argo CD Applications ("owners") in a tree, and indexes the
//! folders that they deploy.
//!
//! A path that depends on live data or on a template is reported, but gives no folder an owner.
//!
//! An owner declares a [`SyncSpec`]: "apply this path of that Git source". If the path is a folder
//! of this tree, the two make a [`FolderSync`], or "sync" for short.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

use leeward_kustomize::files::Files;
use regex::Regex;

use super::application_set::{GeneratedSet, UnsettledSet};
use super::chart_inputs::ChartInput;
use super::deploy_source::{DeploySource, SourceMatch, ThisRepository};
use super::documents::FileObject;
use super::folder_sync::{FolderSync, ManifestScope, SyncSpec};
use super::graph::IncludeGraph;
use super::scan::{TreeScan, mentions_controller};
use super::{Controller, argo, artifact, documents, flux};
use crate::model::finding::{Finding, ids};
use crate::model::name::and_more;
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
    /// The components that controllers add to their builds.
    pub(super) components: BTreeSet<RepoPath>,
    /// The files and kustomizations with owners that nothing in the repository applies.
    pub(super) entry_points: BTreeSet<RepoPath>,
    /// The files and folders that Applications pass to Helm.
    pub(super) chart_inputs: Vec<ChartInput>,
    /// The files with an owner whose folder is not known, each with the reason.
    pub(super) unfollowed: BTreeMap<RepoPath, String>,
    pub(super) unsettled_sets: Vec<UnsettledSet>,
    pub(super) generated: Vec<GeneratedSet>,
    /// The owners of this repository whose path leads to no folder.
    pub(super) unlocated: Vec<SyncSpec>,
    /// Files that may contain an owner but cannot be parsed.
    pub(super) unreadable_files: Vec<RepoPath>,
    /// Whether Argo CD lets builds read files outside of their folders.
    pub(super) allows_outside_files: bool,
    /// Whether assumptions about sources are worth reporting: there are several sources, or remotes
    /// to compare with.
    pub(super) reports_assumptions: bool,
}

/// The Flux and Argo CD objects as they are written in the files.
pub(super) struct ControllerObjects {
    /// The owners, `ApplicationSet` objects and `GitRepository` objects, by file.
    pub(super) objects: BTreeMap<RepoPath, Vec<Object>>,
    /// The `GitRepository`, `ArtifactGenerator` and `AppProject` objects.
    pub(super) sources_and_projects: Vec<FileObject>,
}

impl ControllerObjects {
    /// Adds the objects that scripts apply from here-documents. An object that is also in a file is
    /// skipped: a script often bootstraps such an object, and its copy is not a second owner.
    fn add_here_documents(&mut self, scan: &TreeScan<'_>) {
        let name_of = |object: &Object| (object.id.kind.clone(), object.id.name.clone());
        let in_files: BTreeSet<_> = self.objects.values().flatten().map(name_of).collect();
        let mut seen = BTreeSet::new();

        for (script, text) in &scan.scripts.here_documents {
            let parsed =
                documents::parse_matching(text, |part| mentions_controller(part.as_bytes()));
            for mut object in parsed
                .values
                .into_iter()
                .map(Object::new)
                .filter(is_followed)
            {
                if in_files.contains(&name_of(&object)) || !seen.insert(object.value.to_string()) {
                    continue;
                }

                // A variable of the shell must not become the namespace of a cluster.
                for pointer in ["/spec/targetNamespace", "/spec/destination/namespace"] {
                    if let Some(namespace) = object.value.pointer_mut(pointer)
                        && namespace.as_str().is_some_and(|text| text.contains('$'))
                    {
                        namespace.take();
                    }
                }
                if DeploySource::is_git_repository(&object) {
                    self.sources_and_projects.push(FileObject {
                        file: script.clone(),
                        object: object.clone(),
                    });
                }
                self.objects.entry(script.clone()).or_default().push(object);
            }
        }
    }
}

/// Returns whether `object` is one of the Flux or Argo CD kinds that the walk follows.
pub(super) fn is_followed(object: &Object) -> bool {
    [
        "Kustomization",
        "GitRepository",
        "Application",
        "ApplicationSet",
    ]
    .contains(&object.id.kind.as_str())
        && mentions_controller(object.id.api_version().as_bytes())
}

/// Returns the sync specs of an object, completed from the source or the `AppProject` that it
/// refers to.
pub(super) fn read_sync_specs(
    object: &Object,
    file: &RepoPath,
    sources_and_projects: &[FileObject],
    files: &dyn Files,
) -> anyhow::Result<Vec<SyncSpec>> {
    let mut sync_specs = argo::read_sync_specs(&object.value, file);
    sync_specs.extend(flux::read_sync_spec(&object.value, file));

    for sync_spec in &mut sync_specs {
        artifact::follow(sync_spec, sources_and_projects, files)?;
        for candidate in sources_and_projects {
            sync_spec.source.add_url_from(&candidate.object);
            argo::record_signature_requirement(&mut sync_spec.owner, &candidate.object);
        }
    }
    Ok(sync_specs)
}

/// Returns whether a text may define an owner, and does not only have an annotation for one.
pub(super) fn mentions_owner_kind(text: &str) -> bool {
    static KIND: LazyLock<Regex> = LazyLock::new(|| {
        Regex::new(r#"kind["']? *: *["']?(?:Application|Kustomization)"#)
            .expect("the pattern is constant")
    });
    KIND.is_match(text)
}

impl Owners {
    /// Parses the Flux and Argo CD objects. Also records the files that cannot be followed, and
    /// whether Argo CD allows outside files.
    pub(super) fn read_objects(&mut self, scan: &TreeScan<'_>) -> ControllerObjects {
        let mut objects: BTreeMap<RepoPath, Vec<Object>> = BTreeMap::new();
        let mut sources_and_projects = Vec::new();
        for file in &scan.controller_candidates {
            let parsed = documents::parse_matching(&file.text, |document| {
                mentions_controller(document.as_bytes())
            });
            let is_unreadable = parsed.error.is_some() || file.encoding_error.is_some();
            // A `ResourceSet` of Flux Operator holds templates of objects.
            let is_template = (is_unreadable && file.text.contains("{{"))
                || (parsed.values.iter()).any(|value| value["kind"] == "ResourceSet");
            if is_template && mentions_owner_kind(&file.text) {
                let reason = "it is a template".to_owned();
                self.unfollowed.insert(file.path.clone(), reason);
            } else if is_unreadable && !is_template {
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
                if DeploySource::is_git_repository(&object)
                    || artifact::is_generator(&object)
                    || object.id.kind == "AppProject"
                {
                    sources_and_projects.push(FileObject {
                        file: file.path.clone(),
                        object: object.clone(),
                    });
                }

                if is_followed(&object) {
                    objects.entry(file.path.clone()).or_default().push(object);
                }
            }
        }

        let mut found = ControllerObjects {
            objects,
            sources_and_projects,
        };
        found.add_here_documents(scan);
        found
    }

    /// Adds the sync specs whose folders are in this tree.
    pub(super) fn add_sync_specs(
        &mut self,
        files: &dyn Files,
        sync_specs: Vec<SyncSpec>,
        repository: &ThisRepository,
    ) -> anyhow::Result<()> {
        for sync_spec in sync_specs {
            if (repository.source_match(&sync_spec.source, &sync_spec.path)).is_none() {
                continue;
            }

            if let Some(sync) = FolderSync::locate(files, sync_spec.clone(), repository)? {
                let components = sync.settings.components();
                self.components.extend(components.map(|(_, folder)| folder));
                self.syncs.push(sync);
                continue;
            }

            if let Some(reason) = sync_spec.explain_missing_folder() {
                let file = sync_spec.owner.file.clone();
                self.unfollowed.entry(file).or_insert(reason);
            }
            self.unlocated.push(sync_spec);
        }
        Ok(())
    }

    /// Drops the syncs that may come from another repository and overlap with a more certain
    /// one.
    pub(super) fn drop_uncertain_duplicates(
        &mut self,
        graph: &IncludeGraph,
        repository: &ThisRepository,
    ) {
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
            .map(|sync| !self.is_uncertain_duplicate(sync, graph))
            .collect();
        let mut keep = keep.into_iter();
        self.syncs.retain(|_| keep.next().unwrap_or(true));
        self.rebuild_index();
    }

    /// Returns whether `sync` may come from another repository, and overlaps with a
    /// sync whose source is more likely to be this one.
    ///
    /// For example, two owners both apply `apps`, but only one has this repository's URL. The other
    /// probably means a folder of the same name elsewhere.
    pub(super) fn is_uncertain_duplicate(&self, sync: &FolderSync, graph: &IncludeGraph) -> bool {
        if sync.source_match == SourceMatch::Certain {
            return false;
        }

        let includers = graph.includers(&sync.folder);
        let is_recursive =
            !sync.builds_own_kustomization(graph) && sync.spec.scope != ManifestScope::FolderOnly;
        let mut others = self.syncs_reaching(&sync.folder, &includers);
        if is_recursive {
            others.extend(self.syncs_below(&sync.folder));
        }

        others.retain(|other| !other.spec.source.is_same(&sync.spec.source));
        others.iter().any(|other| {
            // If both sources are uncertain, prefer the one whose path has a kustomization.
            let is_likelier = other.source_match == SourceMatch::Certain
                || (sync.folder != other.folder
                    && graph.kustomizations.contains_key(&other.folder));
            let contains_other = is_recursive && other.folder.is_in(&sync.folder);
            is_likelier && (contains_other || other.covers(&sync.folder, &includers, graph))
        })
    }

    /// Marks the owners whose entry point is inside a folder that another entry point deploys. The
    /// kustomizations there leave it out, which is the usual way to turn an application off.
    pub(super) fn mark_dormant(&mut self, graph: &IncludeGraph) {
        let is_dormant = |entry_point: &&RepoPath| {
            let folders = entry_point.ancestors();
            folders
                .filter(|folder| !folder.as_str().is_empty())
                .filter_map(|folder| self.by_folder.get(&folder))
                .flatten()
                .map(|index| &self.syncs[*index])
                .filter(|outer| outer.spec.site.entry_point != **entry_point)
                .any(|outer| {
                    // For Argo CD, count only a file directly in the deployed folder. Its
                    // subfolders often hold Applications that are applied by hand.
                    outer.spec.owner.controller == Controller::Flux
                        || (outer.folder == entry_point.parent()
                            && !graph.kustomizations.contains_key(entry_point))
                })
        };
        let dormant: BTreeSet<RepoPath> = self
            .entry_points
            .iter()
            .filter(is_dormant)
            .cloned()
            .collect();

        for sync in &mut self.syncs {
            sync.spec.is_dormant = dormant.contains(&sync.spec.site.entry_point);
        }
        self.entry_points.retain(|path| !dormant.contains(path));
    }

    pub(super) fn rebuild_index(&mut self) {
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
    fn syncs_below<'a>(&'a self, folder: &'a RepoPath) -> impl Iterator<Item = &'a FolderSync> {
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
    pub(super) fn findings(&self, is_excluded: impl Fn(&RepoPath) -> bool) -> Vec<Finding> {
        let list = |files: &[RepoPath]| {
            let mut files = files.to_vec();
            files.retain(|file| !is_excluded(file));
            format_file_list(&files)
        };

        let mut findings = Vec::new();
        let unfollowed: Vec<RepoPath> = self.unfollowed.keys().cloned().collect();
        if let Some(files) = list(&unfollowed) {
            let message = format!(
                "Git does not show which folders the owners in these files deploy: {files}"
            );
            findings.push(
                Finding::note(ids::OWNER_GENERATED, message).hint(Hint::flag(
                    Flag::CLUSTER,
                    placeholder("ROOT:NAMESPACE/NAME"),
                )),
            );
        }

        if let Some(files) = list(&self.unreadable_files) {
            findings.push(Finding::note(
                ids::OWNER_UNREADABLE,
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
    Some(names.join(", ") + &and_more(files.len() - names.len()))
}
