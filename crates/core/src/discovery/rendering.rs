//! Renders selected files as Flux or Argo CD would apply them, with the patches of overlays and of
//! the controller.
//!
//! Discovery needs this for objects that deploy other objects, such as Flux Kustomizations and Helm
//! releases. The caller selects the files with such objects, and only the resources that contain
//! them are built.

use std::collections::{BTreeMap, BTreeSet};

use leeward_kustomize::files::Files;
use leeward_kustomize::{Cache, Options, Restrictor, encoding};

use super::folder_sync::{FolderSync, ManifestScope};
use super::graph::IncludeGraph;
use super::kustomization::KUSTOMIZATION_FILE_NAMES;
use super::{BuildSettings, PreparedBuild, documents, plain};
use crate::model::object::Object;
use crate::model::path::RepoPath;

/// Tells the user what is missing from a result whose build failed.
pub(super) const UNAPPLIED_PATCHES: &str =
    "the patches of a kustomization that leeward cannot build";

/// Selected files, indexed by the resources that contain them. A resource is a file or a
/// kustomization's folder.
pub(super) struct ResourceIndex<'a> {
    graph: &'a IncludeGraph,
    files_by_resource: BTreeMap<RepoPath, Vec<RepoPath>>,
    /// The selected files that a kustomization may modify.
    transformed_files: BTreeSet<RepoPath>,
}

/// The part of a build that contains selected files.
#[derive(Default)]
pub(super) struct BuildInput {
    pub(super) resources: Vec<RepoPath>,
    /// The components that the controller adds.
    pub(super) components: Vec<RepoPath>,
    pub(super) settings: BuildSettings,
    /// Whether the only resource is the kustomization into which the controller writes `settings`.
    pub(super) is_own_kustomization: bool,
    /// The selected files among the resources and components.
    pub(super) files: BTreeSet<RepoPath>,
}

/// The result of a build, before Flux substitutes variables.
pub(super) struct Rendered {
    pub(super) objects: Vec<Object>,
    /// False if a build failed. The objects then lack the patches of that build.
    pub(super) is_exact: bool,
}

impl<'a> ResourceIndex<'a> {
    pub(super) fn new<'f>(
        graph: &'a IncludeGraph,
        files: impl IntoIterator<Item = &'f RepoPath>,
    ) -> Self {
        let mut index = Self {
            graph,
            files_by_resource: BTreeMap::new(),
            transformed_files: BTreeSet::new(),
        };
        for file in files {
            // A kustomization file stands for the objects that it generates.
            let is_generator = KUSTOMIZATION_FILE_NAMES.contains(&file.name())
                && graph.kustomizations.contains_key(&file.parent());
            let own_resource = if is_generator {
                file.parent()
            } else {
                file.clone()
            };

            let includers = graph.includers(&own_resource);
            let mut folders = includers.iter();
            if is_generator || folders.any(|folder| graph.kustomizations[folder].has_transformers) {
                index.transformed_files.insert(file.clone());
            }

            for resource in includers.into_iter().chain([own_resource]) {
                index
                    .files_by_resource
                    .entry(resource)
                    .or_default()
                    .push(file.clone());
            }
        }

        index
    }

    /// Returns the resources that no kustomization includes or uses as a patch.
    pub(super) fn top_level_resources(&self) -> impl Iterator<Item = &RepoPath> {
        self.files_by_resource
            .keys()
            .filter(|path| !self.graph.is_included(path) && !self.graph.is_patch(path))
    }

    /// Returns the input for a resource that is applied from outside the repository.
    pub(super) fn resource_input(&self, resource: &RepoPath) -> BuildInput {
        let files = self.files_in(resource).cloned().collect();
        BuildInput {
            resources: vec![resource.clone()],
            files,
            ..BuildInput::default()
        }
    }

    /// Returns the input for a folder that a controller deploys.
    pub(super) fn sync_input(&self, sync: &FolderSync) -> BuildInput {
        let folder = &sync.folder;
        let is_own_kustomization = sync.builds_own_kustomization(self.graph);
        let resources: Vec<RepoPath> = if is_own_kustomization {
            vec![folder.clone()]
        } else {
            // The keys are sorted, so those that start with the folder's path are adjacent.
            self.files_by_resource
                .range(folder.clone()..)
                .map(|(resource, _)| resource)
                .take_while(|resource| resource.as_str().starts_with(folder.as_str()))
                .filter(|resource| self.is_applied_directly(sync, resource))
                .cloned()
                .collect()
        };

        let components: Vec<RepoPath> = (sync.settings.components())
            .map(|(_, component)| component)
            .collect();
        let files = resources
            .iter()
            .chain(&components)
            .flat_map(|path| self.files_in(path))
            .cloned()
            .collect();

        BuildInput {
            resources,
            components,
            settings: sync.settings.clone(),
            is_own_kustomization,
            files,
        }
    }

    /// Returns whether the applied objects can differ from the files.
    pub(super) fn needs_build(&self, input: &BuildInput) -> bool {
        !input.settings.is_empty()
            || input
                .files
                .iter()
                .any(|file| self.transformed_files.contains(file))
    }

    /// Builds the resources with the controller's settings. If the build of a resource fails, its
    /// selected files are used as written.
    pub(super) fn render(
        &self,
        files: &dyn Files,
        input: &BuildInput,
        cache: &Cache,
    ) -> anyhow::Result<Rendered> {
        let options = Options {
            restrictor: Restrictor::None,
            ..Options::default()
        };
        let build = |prepared: anyhow::Result<PreparedBuild<'_>>| {
            let PreparedBuild { files, folder } = prepared.ok()?;
            leeward_kustomize::build(&files, folder.as_str(), &options, cache).ok()
        };

        let mut is_exact = true;
        if let [folder] = input.resources.as_slice()
            && input.is_own_kustomization
            && !input.settings.is_empty()
        {
            if let Some(built) = build(input.settings.prepare_kustomization(files, folder)) {
                let objects = parse_objects(&built.text);
                return Ok(Rendered { objects, is_exact });
            }
            is_exact = false;
        }

        let mut texts = Vec::new();
        for resource in &input.resources {
            if self.graph.kustomizations.contains_key(resource) {
                if let Ok(built) =
                    leeward_kustomize::build(files, resource.as_str(), &options, cache)
                {
                    texts.push(built.text);
                    continue;
                }
                is_exact = false;
            }
            for file in self.files_in(resource) {
                texts.push(read_text(files, file)?);
            }
        }

        if !input.settings.is_empty() {
            if let Some(built) = build(input.settings.prepare_text(files, texts.join("\n---\n"))) {
                texts = vec![built.text];
            } else {
                is_exact = false;
                for file in input
                    .components
                    .iter()
                    .flat_map(|component| self.files_in(component))
                {
                    texts.push(read_text(files, file)?);
                }
            }
        }

        Ok(Rendered {
            objects: texts.iter().flat_map(|text| parse_objects(text)).collect(),
            is_exact,
        })
    }

    fn files_in(&self, resource: &RepoPath) -> std::slice::Iter<'_, RepoPath> {
        self.files_by_resource
            .get(resource)
            .map_or_default(|files| files.iter())
    }

    /// Returns whether the controller picks up `resource` from a folder without a kustomization.
    fn is_applied_directly(&self, sync: &FolderSync, resource: &RepoPath) -> bool {
        if !self.graph.kustomizations.contains_key(resource) {
            return plain::applies_file(sync, resource, self.graph);
        }
        // The resource is a kustomization. Only Flux builds those, and only the outermost ones.
        sync.spec.scope == ManifestScope::FluxGenerated
            && resource.is_in(&sync.folder)
            && self
                .graph
                .outermost_kustomization(resource, &sync.folder)
                .as_ref()
                == Some(resource)
    }
}

impl BuildInput {
    /// Returns a text that is equal for two inputs only if they render the same objects.
    pub(super) fn cache_key(&self) -> String {
        format!("{:?} {}", self.resources, self.settings.cache_key())
    }
}

/// Reads a file as text, replacing invalid characters.
pub(super) fn read_text(files: &dyn Files, file: &RepoPath) -> anyhow::Result<String> {
    Ok(encoding::lossy_text(&files.read(file.as_str())?).into_owned())
}

/// Returns the valid documents of a YAML stream.
pub(super) fn parse_objects(text: &str) -> Vec<Object> {
    documents::parse_matching(text, |_| true)
        .values
        .into_iter()
        .map(Object::new)
        .collect()
}

/// How closely an object in a file resembles a rendered one. The derived order compares the fields
/// from top to bottom.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
#[expect(
    clippy::struct_excessive_bools,
    reason = "independent signs, in order of strength"
)]
struct Similarity {
    has_same_spec: bool,
    is_name_contained: bool,
    has_same_path: bool,
    has_same_namespace: bool,
}

/// Finds the file that a rendered object came from.
pub(super) struct SourceFiles<'a> {
    by_name: BTreeMap<&'a str, Vec<(&'a RepoPath, &'a Object)>>,
}

impl<'a> SourceFiles<'a> {
    pub(super) fn new(written: &'a BTreeMap<RepoPath, Vec<Object>>, input: &'a BuildInput) -> Self {
        let mut by_name: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for file in &input.files {
            for object in &written[file] {
                by_name
                    .entry(object.id.name.as_str())
                    .or_default()
                    .push((file, object));
            }
        }
        Self { by_name }
    }

    /// Returns whether the files have a `ConfigMap` with this name, or generate one.
    pub(super) fn has_config_map(&self, name: &str) -> bool {
        let mut objects = self.by_name.get(name).into_iter().flatten();
        objects.any(|(_, object)| object.id.kind == "ConfigMap")
    }

    /// Returns the file with the most similar object of the same kind. A build may have renamed the
    /// object.
    pub(super) fn find(&self, rendered: &Object) -> Option<&'a RepoPath> {
        let has_kind = |(_, object): &&(&RepoPath, &Object)| object.id.kind == rendered.id.kind;
        let similarity = |(_, object): &&(&RepoPath, &Object)| Similarity {
            has_same_spec: object.value["spec"] == rendered.value["spec"],
            is_name_contained: rendered.id.name.contains(&object.id.name),
            has_same_path: object.string_at("/spec/path") == rendered.string_at("/spec/path"),
            has_same_namespace: object.id.namespace == rendered.id.namespace,
        };

        let same_name = self
            .by_name
            .get(rendered.id.name.as_str())
            .into_iter()
            .flatten();

        // Comparing specs is slow, and an object that the build has not changed is the best match.
        let is_unchanged = |(_, object): &&(&RepoPath, &Object)| {
            object.id.namespace == rendered.id.namespace
                && object.value["spec"] == rendered.value["spec"]
        };
        if let Some((file, _)) = same_name.clone().filter(has_kind).rfind(is_unchanged) {
            return Some(*file);
        }

        let any_name = self.by_name.values().flatten();
        let (file, _) = same_name
            .filter(has_kind)
            .max_by_key(similarity)
            .or_else(|| any_name.filter(has_kind).max_by_key(similarity))?;
        Some(*file)
    }
}
