//! Follows nested Flux Kustomizations and Argo CD Applications ("owners"), as in the app-of-apps
//! pattern.
//!
//! The walk starts at each entry point: a file or kustomization that nothing else in the repository
//! applies. Each owner yields a [`SyncSpec`], which says what folder to apply. An owner that two
//! sites (Kubernetes clusters) include yields two, each with the patches and variables of its site.

use std::collections::{BTreeMap, BTreeSet};

use leeward_kustomize::Cache;

use super::application_set::{
    self, GeneratedApplication, GeneratedSet, LiveApplications, UnsettledSet,
};
use super::chart_inputs::{ChartInput, read_chart_inputs};
use super::config_objects::{ConfigObjects, common_depth};
use super::deploy_source::{DeploySource, ThisRepository};
use super::documents::FileObject;
use super::folder_sync::{FolderSync, SyncSpec};
use super::graph::IncludeGraph;
use super::owners::{Owners, is_followed, read_sync_specs};
use super::rendering::{BuildInput, ResourceIndex, SourceFiles};
use super::scan::TreeScan;
use super::site::{Destination, Site};
use super::{Controller, argo, variables};
use crate::model::argo::ARGO_GROUP;
use crate::model::object::Object;
use crate::model::path::RepoPath;
use crate::model::revision::Revision;

/// Limits the nesting of owners.
const MAX_DEPTH: usize = 32;
/// Limits how often one entry point applies one folder. Owners that patch each other have endless
/// variants.
const MAX_VARIANTS: usize = 1000;
/// Limits the walks from one entry point. Each can reveal a `ConfigMap` with variables that change
/// what the next one finds.
const MAX_ROUNDS: usize = 4;

/// The Flux and Argo CD objects as written in the files, before patches and variables are applied.
pub(super) struct WrittenOwners<'a> {
    pub(super) objects: &'a BTreeMap<RepoPath, Vec<Object>>,
    /// The `GitRepository`, `ArtifactGenerator` and `AppProject` objects.
    pub(super) sources_and_projects: &'a [FileObject],
    pub(super) owners: &'a Owners,
    pub(super) repository: &'a ThisRepository,
    pub(super) live_applications: &'a LiveApplications,
}

type ConfigMapsBySite = BTreeMap<Site, Vec<FileObject>>;

/// The state of the walk from one entry point.
#[derive(Default)]
pub(super) struct Traversal {
    pub(super) entry_point: RepoPath,
    pub(super) sync_specs: Vec<SyncSpec>,
    git_repositories: Vec<FileObject>,
    /// Whether there is an Application or an `ApplicationSet`, even one without a folder.
    pub(super) has_application: bool,
    pub(super) chart_inputs: Vec<ChartInput>,
    /// The `ApplicationSet` files whose Applications may deploy any folder, each with the reason.
    pub(super) unfollowed: Vec<(RepoPath, String)>,
    pub(super) unsettled_sets: Vec<UnsettledSet>,
    pub(super) generated: Vec<GeneratedSet>,
    /// The `ConfigMap` objects with variables that each site applies.
    config_maps: ConfigMapsBySite,
    /// The `config_maps` of the previous round, from which variables are read.
    known_config_maps: ConfigMapsBySite,
    /// The resources and files that an owner applies.
    applied: BTreeSet<RepoPath>,
    /// The combinations of site and settings that each folder was visited with.
    variants: BTreeMap<RepoPath, BTreeSet<String>>,
    /// The folders between the entry point and the current object.
    ancestors: Vec<RepoPath>,
}

struct Walker<'a, 'w, 's> {
    scan: &'a TreeScan<'a>,
    graph: &'a IncludeGraph,
    written: &'a WrittenOwners<'a>,
    index: ResourceIndex<'a>,
    shared: &'w mut SharedState<'s>,
}

/// The results that all walks of a tree reuse.
pub(super) struct SharedState<'a> {
    pub(super) config: ConfigObjects<'a>,
    cache: Cache,
    /// The Flux and Argo CD objects and the `ConfigMap` objects of each exact build.
    builds: BTreeMap<String, Vec<Object>>,
}

impl<'a> SharedState<'a> {
    pub(super) fn new(scan: &'a TreeScan<'a>) -> Self {
        Self {
            config: ConfigObjects::new(scan),
            cache: Cache::default(),
            builds: BTreeMap::new(),
        }
    }
}

/// Returns the walk from each entry point.
pub(super) fn walk_entry_points(
    scan: &TreeScan<'_>,
    graph: &IncludeGraph,
    written: &WrittenOwners<'_>,
    shared: &mut SharedState<'_>,
) -> anyhow::Result<Vec<Traversal>> {
    let index = ResourceIndex::new(graph, written.objects.keys());
    let top_level: Vec<RepoPath> = index.top_level_resources().cloned().collect();
    let mut walker = Walker {
        scan,
        graph,
        written,
        index,
        shared,
    };

    // Each top-level resource is a candidate for an entry point. So is each file that is still
    // unvisited after them, because it is inside an include cycle.
    let all_files = (written.objects.iter())
        .filter(|(file, objects)| !graph.is_patch(file) && objects.iter().any(is_followed))
        .map(|(file, _)| file);
    let mut traversals = Vec::new();
    let mut visited = BTreeSet::new();
    for candidate in top_level.iter().chain(all_files) {
        if !visited.contains(candidate) {
            let traversal = walker.traverse(candidate)?;
            visited.extend(traversal.applied.iter().cloned());
            traversals.push(traversal);
        }
    }

    // Drop the candidates that a later candidate applies: they are not entry points.
    let mut kept = Vec::new();
    let mut applied = BTreeSet::new();
    for mut traversal in traversals.into_iter().rev() {
        if !applied.contains(&traversal.entry_point) {
            applied.append(&mut traversal.applied);
            kept.push(traversal);
        }
    }
    Ok(kept)
}

impl Walker<'_, '_, '_> {
    /// Collects the sync specs of all owners that are reachable from `entry_point`.
    ///
    /// An owner can come before the `ConfigMap` with its variables, so the walk is repeated until
    /// those no longer change.
    fn traverse(&mut self, entry_point: &RepoPath) -> anyhow::Result<Traversal> {
        let mut traversal = self.traverse_once(entry_point, ConfigMapsBySite::new())?;
        for _ in 1..MAX_ROUNDS {
            if traversal.config_maps == traversal.known_config_maps {
                break;
            }
            traversal = self.traverse_once(entry_point, traversal.config_maps)?;
        }
        Ok(traversal)
    }

    fn traverse_once(
        &mut self,
        entry_point: &RepoPath,
        known_config_maps: ConfigMapsBySite,
    ) -> anyhow::Result<Traversal> {
        let site = Site {
            entry_point: entry_point.clone(),
            destination: Destination::Local,
        };
        let mut traversal = Traversal {
            entry_point: entry_point.clone(),
            known_config_maps,
            ..Traversal::default()
        };
        let input = self.index.resource_input(entry_point);

        let mut bootstrap_specs = Vec::new();
        let mut other_specs = Vec::new();
        for object in self.render(&input)? {
            for sync_spec in self.read_object(object, &site, &mut traversal)? {
                let children = self
                    .locate(&sync_spec)?
                    .map(|sync| self.index.sync_input(&sync));
                let applies_itself =
                    children.is_some_and(|children| children.files.contains(&sync_spec.owner.file));
                if applies_itself {
                    bootstrap_specs.push(sync_spec);
                } else {
                    other_specs.push(sync_spec);
                }
            }
        }

        // Discard the `ConfigMap` objects that were read directly from the files. Following the
        // bootstrap object records them again, as that object applies them.
        if !bootstrap_specs.is_empty() {
            traversal.config_maps.clear();
        }

        // A bootstrap object, such as `flux-system`, applies the folder that it is in. Follow it
        // first, because it may patch its neighbors. `descend` records the patched specs and marks
        // their files as applied, so the unpatched specs that were read above are skipped.
        for sync_spec in bootstrap_specs.into_iter().chain(other_specs) {
            if !traversal.applied.contains(&sync_spec.owner.file) {
                self.descend(&sync_spec, &mut traversal)?;
            }
            // Check again: if the owner applies its own file, `descend` has added its sync spec.
            if !traversal.applied.contains(&sync_spec.owner.file) {
                traversal.sync_specs.push(sync_spec);
            }
        }
        traversal.applied.extend(input.files);

        for sync_spec in traversal
            .sync_specs
            .iter_mut()
            .filter(|sync_spec| sync_spec.owner.controller == Controller::Flux)
        {
            sync_spec.revision = flux_revision(sync_spec, &traversal.git_repositories)
                .or_else(|| flux_revision(sync_spec, self.written.sources_and_projects));
        }
        Ok(traversal)
    }

    /// Adds the sync specs of the objects that `parent` applies, recursively.
    fn descend(&mut self, parent: &SyncSpec, traversal: &mut Traversal) -> anyhow::Result<()> {
        let Some(sync) = self.locate(parent)? else {
            return Ok(());
        };

        if traversal.ancestors.len() >= MAX_DEPTH || traversal.ancestors.contains(&sync.folder) {
            return Ok(());
        }

        let input = self.index.sync_input(&sync);
        if input.files.is_empty()
            || self
                .written
                .owners
                .is_uncertain_duplicate(&sync, self.graph)
        {
            return Ok(());
        }

        let substitution = parent.owner.substitution.as_ref();
        // Visit a folder once for each combination of inputs. Not all of them implement `Ord`, so
        // their debug text serves as the key. It is never parsed.
        let inputs = (
            &parent.site,
            parent.scope,
            input.settings.cache_key(),
            substitution,
        );
        let variant = format!("{inputs:?}");

        let variants = traversal.variants.entry(sync.folder.clone()).or_default();
        if variants.len() >= MAX_VARIANTS || variants.contains(&variant) {
            return Ok(());
        }
        variants.insert(variant);

        traversal.applied.extend(
            input
                .resources
                .iter()
                .chain(&input.components)
                .chain(&input.files)
                .cloned(),
        );

        traversal.ancestors.push(sync.folder);
        for FileObject { file, object } in self.render(&input)? {
            let mut value = object.value;
            if let Some(substitution) = substitution {
                substitution.apply(&mut value);
            }
            let child = FileObject {
                file,
                object: Object::new(value),
            };
            for sync_spec in self.read_object(child, &parent.site, traversal)? {
                self.descend(&sync_spec, traversal)?;
                traversal.sync_specs.push(sync_spec);
            }
        }

        traversal.ancestors.pop();
        Ok(())
    }

    fn locate(&self, sync_spec: &SyncSpec) -> anyhow::Result<Option<FolderSync>> {
        FolderSync::locate(self.scan.files, sync_spec.clone(), self.written.repository)
    }

    /// Returns the selected objects in `input`. Runs a build only if it could change them.
    fn render(&mut self, input: &BuildInput) -> anyhow::Result<Vec<FileObject>> {
        let written = self.written.objects;
        if !self.index.needs_build(input) {
            let objects = input
                .files
                .iter()
                .flat_map(|file| written[file].iter().map(move |object| (file, object)));
            return Ok(objects
                .map(|(file, object)| FileObject {
                    file: file.clone(),
                    object: object.clone(),
                })
                .collect());
        }

        let key = input.cache_key();
        let objects = if let Some(objects) = self.shared.builds.get(&key) {
            objects.clone()
        } else {
            let mut rendered = (self.index).render(self.scan.files, input, &self.shared.cache)?;
            (rendered.objects).retain(|object| is_followed(object) || is_config_map(object));
            // Cache only exact builds. The result of a failed build has only the objects of the
            // files that this pass selects, and a later pass may select others.
            if rendered.is_exact && input.is_own_kustomization {
                self.shared.builds.insert(key, rendered.objects.clone());
            }
            rendered.objects
        };

        let sources = SourceFiles::new(written, input);
        Ok(objects
            .into_iter()
            .filter(|object| !is_config_map(object) || sources.has_config_map(&object.id.name))
            .filter_map(|object| {
                let file = sources.find(&object)?.clone();
                Some(FileObject { file, object })
            })
            .collect())
    }

    /// Returns the sync specs of an object on a site. A `GitRepository` or `ConfigMap` has none,
    /// and is recorded in `traversal` for the owners that refer to it.
    fn read_object(
        &mut self,
        file_object: FileObject,
        site: &Site,
        traversal: &mut Traversal,
    ) -> anyhow::Result<Vec<SyncSpec>> {
        let FileObject { file, object } = &file_object;
        if DeploySource::is_git_repository(object) {
            traversal.git_repositories.push(file_object);
            return Ok(Vec::new());
        }
        if is_config_map(object) {
            let on_site = traversal.config_maps.entry(site.clone()).or_default();
            on_site.push(file_object);
            return Ok(Vec::new());
        }

        traversal.has_application |= object.id.group == ARGO_GROUP;
        let mut sync_specs = if argo::is_application_set(&object.value) {
            self.read_application_set(object, file, traversal)?
        } else {
            self.read_owner(object, file, traversal)?
        };

        let config_maps = traversal.known_config_maps.get(site);
        for sync_spec in &mut sync_specs {
            sync_spec.site = site.destination_of(&sync_spec.owner);
            sync_spec.parent_folders.clone_from(&traversal.ancestors);
            variables::resolve_variables(
                sync_spec,
                site,
                config_maps.map_or(&[], Vec::as_slice),
                &mut self.shared.config,
            )?;
        }
        Ok(sync_specs)
    }

    fn read_owner(
        &self,
        owner: &Object,
        file: &RepoPath,
        traversal: &mut Traversal,
    ) -> anyhow::Result<Vec<SyncSpec>> {
        let chart_inputs = read_chart_inputs(owner, self.scan, self.written.repository);
        traversal.chart_inputs.extend(chart_inputs);
        let sources = self.written.sources_and_projects;
        read_sync_specs(owner, file, sources, self.scan.files)
    }

    /// Returns the sync specs of the Applications that `set` generates.
    fn read_application_set(
        &self,
        set: &Object,
        file: &RepoPath,
        traversal: &mut Traversal,
    ) -> anyhow::Result<Vec<SyncSpec>> {
        let is_this_repository = |url: &str| self.written.repository.may_have_url(url);
        let mut applications = application_set::expand(set, self.scan, &is_this_repository)?;
        let has_patch = set.value["spec"].get("templatePatch").is_some();
        if has_patch {
            // `templatePatch` is not evaluated and can replace any source path, so the Applications
            // may deploy any folder.
            let doubts = applications.iter().filter_map(|entry| entry.doubt.clone());
            (traversal.unfollowed).extend(doubts.map(|reason| (file.clone(), reason)));
        } else {
            (applications.iter_mut()).for_each(GeneratedApplication::ignore_unknown_metadata);
        }
        traversal
            .generated
            .push(GeneratedSet::new(set, &applications));
        let unsettled = UnsettledSet::new(set, &applications);
        (self.written.live_applications).settle(set, &mut applications);

        let mut sync_specs = Vec::new();
        for generated in applications {
            let GeneratedApplication {
                mut object,
                doubt,
                is_open_ended,
                ..
            } = generated;
            if doubt.is_some() && !is_open_ended {
                application_set::number_destination(&mut object.value, sync_specs.len() + 1);
            }

            for mut sync_spec in self.read_owner(&object, file, traversal)? {
                sync_spec.is_generated = true;
                if doubt.is_some() {
                    sync_spec.owner.display_name = set.id.to_string();
                    sync_spec.doubt.clone_from(&doubt);
                }
                sync_specs.push(sync_spec);
            }
        }

        let repository = self.written.repository;
        let may_be_here =
            |spec: &SyncSpec| repository.source_match(&spec.source, &spec.path).is_some();
        if let Some(mut unsettled) = unsettled {
            unsettled.may_have_root = has_patch || sync_specs.iter().any(may_be_here);
            traversal.unsettled_sets.push(unsettled);
        }
        Ok(sync_specs)
    }
}

fn is_config_map(object: &Object) -> bool {
    object.id.group.is_empty() && object.id.kind == "ConfigMap"
}

/// Returns the revision of the `GitRepository` that a sync spec names. The one nearest to its site
/// wins.
fn flux_revision(sync_spec: &SyncSpec, sources: &[FileObject]) -> Option<Revision> {
    sources
        .iter()
        .filter(|source| sync_spec.source.refers_to(&source.object))
        .filter(|source| source.object.string_at("/spec/url").is_some())
        .max_by_key(|source| common_depth(&source.file, &sync_spec.site.entry_point))
        .map(|source| Revision::from_flux_ref(&source.object.value["spec"]["ref"]))
}
