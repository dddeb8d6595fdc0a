//! Follows nested Flux Kustomizations and Argo CD Applications ("owners"), as in the app-of-apps
//! pattern.
//!
//! The walk starts at each entry point: a file or kustomization that nothing else in the repository
//! applies. Each owner yields a [`SyncSpec`], which says what folder to apply. An owner that two
//! sites (Kubernetes clusters) include yields two, each with the patches and variables of its site.

use std::collections::{BTreeMap, BTreeSet};

use super::application_set::generate_applications;
use super::config_objects::{ConfigObjects, common_depth};
use super::deploy_source::{DeploySource, ThisRepository};
use super::folder_sync::{FolderSync, SyncSpec};
use super::graph::IncludeGraph;
use super::owners::{ControllerObjects, FileObject, Owners, is_followed, read_sync_specs};
use super::rendering::{BuildInput, ResourceIndex, SourceFiles};
use super::scan::TreeScan;
use super::site::{Destination, Site};
use super::{Controller, argo, variables};
use crate::kustomize::Cache;
use crate::model::object::Object;
use crate::model::path::RepoPath;
use crate::model::revision::Revision;

/// Limits the nesting of owners.
const MAX_DEPTH: usize = 32;
/// Limits how often one entry point applies one folder. Owners that patch each other have endless
/// variants.
const MAX_VARIANTS: usize = 1000;

/// The Flux and Argo CD objects as written in the files, before patches and variables are applied.
struct WrittenOwners<'a> {
    objects: &'a BTreeMap<RepoPath, Vec<Object>>,
    /// The `GitRepository` and `AppProject` objects.
    sources_and_projects: &'a [FileObject],
    owners: &'a Owners,
    repository: &'a ThisRepository,
}

/// The state of the walk from one entry point.
#[derive(Default)]
struct Traversal {
    entry_point: RepoPath,
    sync_specs: Vec<SyncSpec>,
    git_repositories: Vec<FileObject>,
    /// The resources and files that an owner applies.
    applied: BTreeSet<RepoPath>,
    /// The combinations of site and settings that each folder was visited with.
    variants: BTreeMap<RepoPath, BTreeSet<String>>,
    /// The folders between the entry point and the current object.
    ancestors: Vec<RepoPath>,
}

struct Walker<'a> {
    scan: &'a TreeScan<'a>,
    graph: &'a IncludeGraph,
    written: &'a WrittenOwners<'a>,
    index: ResourceIndex<'a>,
    config: ConfigObjects<'a>,
    cache: Cache,
}

/// Finds the owners in a tree. `remotes` are the Git URLs of this repository.
pub(super) fn find_owners(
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

    let sources: Vec<_> = sync_specs.iter().map(|spec| &spec.source).collect();
    let repository = ThisRepository::new(remotes, &sources);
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
        applied_sync_specs(scan, graph, &written)?,
        &repository,
    )?;
    owners.drop_uncertain_duplicates(graph, &repository);

    Ok(owners)
}

/// Returns the sync specs as the sites apply them, sorted by file.
fn applied_sync_specs(
    scan: &TreeScan<'_>,
    graph: &IncludeGraph,
    written: &WrittenOwners<'_>,
) -> anyhow::Result<Vec<SyncSpec>> {
    let index = ResourceIndex::new(graph, written.objects.keys());
    let top_level: Vec<RepoPath> = index.top_level_resources().cloned().collect();
    let mut walker = Walker {
        scan,
        graph,
        written,
        index,
        config: ConfigObjects::new(scan),
        cache: Cache::default(),
    };

    // Each top-level resource is a candidate for an entry point. So is each file that is still
    // unvisited after them, because it is inside an include cycle.
    let all_files = written.objects.keys().filter(|file| !graph.is_patch(file));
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
    let mut sync_specs = Vec::new();
    let mut applied = BTreeSet::new();
    for traversal in traversals.into_iter().rev() {
        if !applied.contains(&traversal.entry_point) {
            applied.extend(traversal.applied);
            sync_specs.extend(traversal.sync_specs);
        }
    }

    sync_specs.sort_by(|left, right| {
        (&left.owner.file, &left.site.entry_point)
            .cmp(&(&right.owner.file, &right.site.entry_point))
    });
    Ok(sync_specs)
}

impl Walker<'_> {
    /// Collects the sync specs of all owners that are reachable from `entry_point`.
    fn traverse(&mut self, entry_point: &RepoPath) -> anyhow::Result<Traversal> {
        let site = Site {
            entry_point: entry_point.clone(),
            destination: Destination::Local,
        };
        let mut traversal = Traversal {
            entry_point: entry_point.clone(),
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
            &input.settings,
            &input.components,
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

    /// Returns the Flux and Argo CD objects in `input`. Runs a build only if it could change them.
    fn render(&self, input: &BuildInput) -> anyhow::Result<Vec<FileObject>> {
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

        let sources = SourceFiles::new(written, input);
        let objects = self
            .index
            .render(self.scan.files, input, &self.cache)?
            .objects
            .into_iter();
        Ok(objects
            .filter(is_followed)
            .filter_map(|object| {
                let file = sources.find(&object)?.clone();
                Some(FileObject { file, object })
            })
            .collect())
    }

    /// Returns the sync specs of an object on a site, or records it if it is a `GitRepository`.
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

        let mut sync_specs = read_sync_specs(object, file, self.written.sources_and_projects);
        if argo::is_application_set(&object.value) {
            for application in generate_applications(object, self.scan)? {
                sync_specs.extend(read_sync_specs(
                    &application,
                    file,
                    self.written.sources_and_projects,
                ));
            }
            for sync_spec in &mut sync_specs {
                sync_spec.is_generated = true;
                sync_spec.owner.display_name = object.id.to_string();
            }
        }

        for sync_spec in &mut sync_specs {
            sync_spec.site = site.destination_of(&sync_spec.owner);
            variables::resolve_variables(
                &mut sync_spec.owner,
                &site.entry_point,
                &mut self.config,
            )?;
        }
        Ok(sync_specs)
    }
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
