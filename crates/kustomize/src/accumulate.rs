//! Runs a kustomization: loads its resources, then runs generators, components and transformers, in
//! kustomize's order.
//!
//! Included folders are processed depth first. A base builds its own collection of objects, while a
//! component changes the collection of its parent.

use std::cell::Cell;
use std::sync::Arc;

use super::budget::NodeBudget;
use super::cache::Cache;
use super::collection::ObjectCollection;
use super::configuration::{self, TransformerConfiguration};
use super::error::{BuildError, Result, invalid, over_limit, remote};
use super::field_write::SharedIdSource;
use super::files::{Entry, Followed};
use super::json;
use super::kustomization::KustomizationFile;
use super::load::{Loader, is_in_or_below, join};
use super::node::Node;
use super::object::Object;
use super::options::{Extent, Options};
use super::parse::DuplicateKeys;
use super::remote::{is_always_remote, is_remote};
use super::variable::{self, VarEntry};
use super::version::{Version, VersionTracker};

/// The allowed names of a kustomization file. A folder must contain exactly one of them.
const FILE_NAMES: [&str; 3] = ["kustomization.yaml", "kustomization.yml", "Kustomization"];

/// A build in progress.
pub(super) struct Accumulator<'a> {
    pub(super) loader: &'a Loader<'a>,
    pub(super) options: &'a Options,
    pub(super) cache: &'a Cache,
    pub(super) budget: NodeBudget<'a>,
    pub(super) versions: &'a VersionTracker,
    pub(super) shared_ids: SharedIdSource,
    /// The number of folders loaded so far.
    pub(super) loaded_folders: Cell<usize>,
}

/// A loaded kustomization and its location.
#[derive(Clone)]
pub(super) struct BuildTarget {
    /// Its folder, links resolved.
    pub(super) root: String,
    /// The chain of folders that include it, ending with its own. Used to detect cycles.
    pub(super) chain: Vec<String>,
    pub(super) file: String,
    pub(super) kustomization: Arc<KustomizationFile>,
    /// Whether all steps run, or the build stops early. Included kustomizations always run whole.
    pub(super) extent: Extent,
}

/// How a kustomization includes another folder.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Inclusion {
    /// Listed in `resources` or `bases`.
    Base,
    /// Listed in `components`.
    Component,
}

/// The objects, configuration and variables that have been loaded so far.
#[derive(Debug, Default)]
pub(super) struct Accumulated {
    pub(super) collection: ObjectCollection,
    /// The transformer configuration, once there is one.
    configuration: Option<Arc<TransformerConfiguration>>,
    pub(super) variables: Vec<VarEntry>,
}

impl Accumulated {
    /// Adds the result of a base.
    fn add_base(&mut self, base: Self, budget: &NodeBudget<'_>) -> Result<()> {
        self.collection
            .append(base.collection.into_objects(), budget.limits.objects)?;
        if let Some(incoming) = base.configuration {
            self.merge_configuration(&incoming, budget)?;
        }
        variable::merge(&mut self.variables, &base.variables)
    }

    fn merge_configuration(
        &mut self,
        incoming: &Arc<TransformerConfiguration>,
        budget: &NodeBudget<'_>,
    ) -> Result<()> {
        self.configuration = Some(configuration::merge(
            self.configuration.as_ref(),
            incoming,
            budget,
        )?);
        Ok(())
    }

    pub(super) fn configuration(&self) -> Arc<TransformerConfiguration> {
        self.configuration
            .clone()
            .unwrap_or_else(configuration::defaults)
    }
}

impl Accumulator<'_> {
    /// Loads the kustomization in `root`. `parents` is the chain of folders that include it.
    pub(super) fn load_target(&self, root: &str, parents: &[String]) -> Result<BuildTarget> {
        let limit = self.options.limits.folders;
        self.loaded_folders.set(self.loaded_folders.get() + 1);
        if self.loaded_folders.get() > limit {
            return Err(over_limit(format!("{limit} kustomizations")).in_file(root));
        }

        let mut kustomization_files = Vec::new();
        for name in FILE_NAMES {
            let resolved = self
                .loader
                .find(root, name)?
                .filter(|resolved| matches!(resolved.entry, Entry::File { .. }));
            match resolved.map(|resolved| self.loader.load_resolved(root, resolved)) {
                Some(Ok(loaded)) => kustomization_files.push(loaded),
                // As in kustomize, a link that `--load-restrictor` forbids counts as a missing
                // file.
                None | Some(Err(BuildError::Invalid { .. })) => {}
                Some(Err(error)) => return Err(error),
            }
        }

        let [loaded] = kustomization_files.as_slice() else {
            let count = if kustomization_files.is_empty() {
                "no"
            } else {
                "more than one"
            };
            return Err(invalid(format!("there is {count} kustomization file")).in_file(root));
        };

        let kustomization = self.cache.kustomization(loaded, &self.budget)?;
        let root = root.to_owned();
        let file = loaded.path.clone();
        let chain = parents.iter().chain([&root]).cloned().collect();
        Ok(BuildTarget {
            root,
            chain,
            file,
            kustomization,
            extent: Extent::Whole,
        })
    }

    /// Runs all steps of a kustomization.
    pub(super) fn run(&self, target: &BuildTarget, accumulated: &mut Accumulated) -> Result<()> {
        let kustomization = &target.kustomization;
        for path in kustomization.resources.iter().chain(&kustomization.bases) {
            self.add_resource(target, path, accumulated)?;
        }

        self.load_configurations(target, accumulated)?;
        for generator in &kustomization.config_map_generator {
            self.generate(target, "ConfigMap", generator, &mut accumulated.collection)?;
        }
        for generator in &kustomization.secret_generator {
            self.generate(target, "Secret", generator, &mut accumulated.collection)?;
        }
        self.run_generator_plugins(target, &mut accumulated.collection)?;

        for path in &kustomization.components {
            self.add_folder(target, path, Inclusion::Component, accumulated)?;
        }

        let configuration = accumulated.configuration();
        self.transform(target, &mut accumulated.collection, &configuration)?;
        if target.extent == Extent::Whole {
            self.run_transformer_plugins(target, &mut accumulated.collection)?;
        }

        variable::bind_to_objects(&mut accumulated.collection, &kustomization.vars)?;
        variable::merge(&mut accumulated.variables, &kustomization.vars)
    }

    /// Merges the default transformer configuration and the files in `configurations`.
    fn load_configurations(
        &self,
        target: &BuildTarget,
        accumulated: &mut Accumulated,
    ) -> Result<()> {
        let mut combined = configuration::defaults();
        let mut from_files = TransformerConfiguration::default();
        for path in &target.kustomization.configurations {
            let loaded = self.loader.load(&target.root, path)?;
            from_files = json::read(&loaded.bytes, DuplicateKeys::Reject, &self.budget)
                .and_then(|data| {
                    from_files.merged(&TransformerConfiguration::read(&data)?, &self.budget)
                })
                .map_err(|error| error.in_file(&loaded.path))?;
        }

        if !target.kustomization.configurations.is_empty() {
            combined = Arc::new(combined.merged(&from_files, &self.budget)?);
        }

        accumulated.merge_configuration(&combined, &self.budget)
    }

    /// Adds one entry of `resources`.
    pub(super) fn add_resource(
        &self,
        target: &BuildTarget,
        path: &str,
        accumulated: &mut Accumulated,
    ) -> Result<()> {
        // An entry that looks remote may still be a local file, so it is looked up too. But if it
        // leaves the tree, the lookup would fail with a path error. Let `add_folder` handle that
        // entry.
        let leaves_tree = join(&target.root, path).is_none();
        let resolved = if is_remote(path) && leaves_tree {
            None
        } else {
            self.loader.find(&target.root, path)?
        };

        match resolved {
            Some(resolved) if matches!(resolved.entry, Entry::File { .. }) => {
                self.add_file(target, resolved, accumulated)
            }
            _ => self.add_folder(target, path, Inclusion::Base, accumulated),
        }
    }

    /// Adds the objects of a file.
    fn add_file(
        &self,
        target: &BuildTarget,
        resolved: Followed,
        accumulated: &mut Accumulated,
    ) -> Result<()> {
        let loaded = self.loader.load_resolved(&target.root, resolved)?;
        let resources = self.cache.resources(&loaded, &self.budget)?;
        let object = |node: &Node| Object {
            has_schema_comment: resources.has_schema_comment,
            ..Object::new(node.clone(), loaded.path.clone())
        };
        let objects = resources.nodes.iter().map(object).collect();

        accumulated
            .collection
            .append(objects, self.options.limits.objects)
            .map_err(|error| error.in_file(&loaded.path))
    }

    /// Adds a base, or runs a component.
    fn add_folder(
        &self,
        target: &BuildTarget,
        path: &str,
        inclusion: Inclusion,
        accumulated: &mut Accumulated,
    ) -> Result<()> {
        if is_always_remote(path) {
            return Err(remote(path));
        }

        // Wrong indentation can join two list entries into one path: `../a - ../b`.
        // Newer versions of kustomize reject such a path.
        let has_inner_dots = |part: &str| part != ".." && part.contains("..");
        if path.split('/').any(has_inner_dots)
            && self
                .versions
                .record_use("a path with `..` inside a name")
                .is_at_least(Version::V5_8_3)
        {
            return Err(invalid(format!("`{path}` has `..` inside a name")));
        }

        let resolved = self.loader.find(&target.root, path)?;
        let root =
            match resolved.filter(|resolved| resolved.entry == Entry::Folder && !path.is_empty()) {
                Some(resolved) => resolved.path,
                None if is_remote(path) => return Err(remote(path)),
                None => return Err(invalid(format!("`{path}` is neither a file nor a folder"))),
            };

        if target
            .chain
            .iter()
            .any(|visited| is_in_or_below(visited, &root))
        {
            return Err(invalid(format!(
                "cycle: `{root}` contains a folder it is reached through"
            )));
        }

        let limit = self.options.limits.includes;
        if target.chain.len() >= limit {
            return Err(over_limit(format!("{limit} bases inside each other")));
        }

        let child = self.load_target(&root, &target.chain)?;
        match inclusion {
            Inclusion::Component if !child.kustomization.is_component() => {
                return Err(invalid(format!("expected a Component in `{root}`")));
            }
            Inclusion::Base if child.kustomization.is_component() => {
                return Err(invalid(format!("expected no Component in `{root}`")));
            }
            _ => {}
        }

        let in_child_file = |error: BuildError| error.in_file(&child.file);
        if inclusion == Inclusion::Base {
            let mut base = Accumulated::default();
            self.run(&child, &mut base).map_err(in_child_file)?;
            return accumulated.add_base(base, &self.budget);
        }

        self.run(&child, accumulated).map_err(in_child_file)?;
        // kustomize now merges the component's result into an empty accumulator. That has two
        // effects: overlapping field specs are dropped from the configuration, and duplicate ids
        // are an error.
        if let Some(configuration) = accumulated.configuration.take() {
            accumulated.merge_configuration(&configuration, &self.budget)?;
        }
        accumulated.collection.check_unique()
    }
}
