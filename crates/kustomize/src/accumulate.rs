//! One kustomization after another: resources, components, transformers, in kustomize's order.
//!
//! Depth first. A base gets a collection of its own, a component works on its parent's.

use std::cell::Cell;
use std::sync::Arc;

use super::budget::Budget;
use super::cache::Cache;
use super::collection::Collection;
use super::configuration::{self, Configuration};
use super::error::{BuildError, Result, invalid, over_limit, remote};
use super::files::{Entry, Followed};
use super::json;
use super::kustomization::Kustomization;
use super::load::{Loader, is_in_or_below, join};
use super::node::Node;
use super::object::Object;
use super::options::{Extent, Options};
use super::remote::{is_remote, outranks_folders};
use super::variable::{self, Variable};
use super::version::{Version, Versions};

/// The names of a kustomization file; exactly one must be there.
const NAMES: [&str; 3] = ["kustomization.yaml", "kustomization.yml", "Kustomization"];

/// A build in progress.
pub(super) struct Accumulator<'a> {
    pub(super) loader: &'a Loader<'a>,
    pub(super) options: &'a Options,
    pub(super) cache: &'a Cache,
    pub(super) budget: Budget<'a>,
    pub(super) versions: &'a Versions,
    /// Scalars that several fields share so far.
    pub(super) shares: Cell<u32>,
    /// Folders loaded so far.
    pub(super) folders: Cell<usize>,
}

/// A kustomization and where it stands.
#[derive(Clone)]
pub(super) struct Target {
    /// Its folder, links resolved.
    pub(super) root: String,
    /// The folders it was reached through, itself last.
    pub(super) chain: Vec<String>,
    pub(super) file: String,
    pub(super) kustomization: Arc<Kustomization>,
    /// How far it is run.
    pub(super) extent: Extent,
}

/// What has been accumulated so far.
#[derive(Debug, Default)]
pub(super) struct Accumulated {
    pub(super) collection: Collection,
    /// The transformer configuration, once there is one.
    configuration: Option<Arc<Configuration>>,
    pub(super) variables: Vec<Variable>,
}

impl Accumulated {
    /// Takes over what a base has accumulated.
    fn take(&mut self, base: Self, budget: &Budget<'_>) -> Result<()> {
        self.collection.append(base.collection.objects, budget.limits.objects)?;
        if let Some(incoming) = base.configuration {
            self.configure(&incoming, budget)?;
        }
        variable::merge(&mut self.variables, &base.variables)
    }

    /// Merges a transformer configuration.
    fn configure(&mut self, incoming: &Arc<Configuration>, budget: &Budget<'_>) -> Result<()> {
        self.configuration = Some(configuration::merge(self.configuration.as_ref(), incoming, budget)?);
        Ok(())
    }

    pub(super) fn configuration(&self) -> Arc<Configuration> {
        self.configuration.clone().unwrap_or_else(configuration::defaults)
    }
}

impl Accumulator<'_> {
    /// Loads the kustomization of a folder that is reached through others.
    pub(super) fn target(&self, root: &str, above: &[String]) -> Result<Target> {
        let limit = self.options.limits.folders;
        self.folders.set(self.folders.get() + 1);
        if self.folders.get() > limit {
            return Err(over_limit(format!("{limit} kustomizations")).at(root));
        }
        let mut found = Vec::new();
        for name in NAMES {
            let place = self.loader.find(root, name)?.filter(|place| matches!(place.entry, Entry::File { .. }));
            match place.map(|place| self.loader.load_place(root, place)) {
                Some(Ok(loaded)) => found.push(loaded),
                // A file the restrictor refuses counts as absent here, as in kustomize.
                None | Some(Err(BuildError::Invalid { .. })) => {}
                Some(Err(error)) => return Err(error),
            }
        }
        let [loaded] = found.as_slice() else {
            let count = if found.is_empty() { "no" } else { "more than one" };
            return Err(invalid(format!("there is {count} kustomization file")).at(root));
        };
        let kustomization = self.cache.kustomization(loaded, &self.budget)?;
        let root = root.to_owned();
        let file = loaded.path.clone();
        let chain = above.iter().chain([&root]).cloned().collect();
        Ok(Target { root, chain, file, kustomization, extent: Extent::Whole })
    }

    /// Runs a kustomization over what is accumulated.
    pub(super) fn run(&self, target: &Target, so_far: &mut Accumulated) -> Result<()> {
        let kustomization = &target.kustomization;
        so_far.collection.index();
        for path in kustomization.resources.iter().chain(&kustomization.bases) {
            self.resource(target, path, so_far)?;
        }
        self.configure(target, so_far)?;
        for generator in &kustomization.config_map_generator {
            self.generate(target, "ConfigMap", generator, &mut so_far.collection)?;
        }
        for generator in &kustomization.secret_generator {
            self.generate(target, "Secret", generator, &mut so_far.collection)?;
        }
        self.generate_by_objects(target, &mut so_far.collection)?;
        for path in &kustomization.components {
            self.folder(target, path, true, so_far)?;
        }
        let configuration = so_far.configuration();
        self.transform(target, &mut so_far.collection, &configuration)?;
        if target.extent == Extent::Whole {
            self.transform_by_objects(target, &mut so_far.collection)?;
        }
        variable::refer(&mut so_far.collection, &kustomization.vars)?;
        variable::merge(&mut so_far.variables, &kustomization.vars)
    }

    /// Merges the transformer configuration of a kustomization.
    fn configure(&self, target: &Target, so_far: &mut Accumulated) -> Result<()> {
        let mut own = configuration::defaults();
        let mut files = Configuration::default();
        for path in &target.kustomization.configurations {
            let loaded = self.loader.load(&target.root, path)?;
            files = json::read(&loaded.bytes, true, &self.budget)
                .and_then(|data| files.merged(&Configuration::read(&data)?, &self.budget))
                .map_err(|error| error.at(&loaded.path))?;
        }
        if !target.kustomization.configurations.is_empty() {
            own = Arc::new(own.merged(&files, &self.budget)?);
        }
        so_far.configure(&own, &self.budget)
    }

    /// Adds one entry of `resources`.
    pub(super) fn resource(&self, target: &Target, path: &str, so_far: &mut Accumulated) -> Result<()> {
        // A remote entry need not be a path that stays in the tree.
        let is_path = !is_remote(path) || join(&target.root, path).is_some();
        let place = if is_path { self.loader.find(&target.root, path)? } else { None };
        match place {
            Some(place) if matches!(place.entry, Entry::File { .. }) => self.file(target, place, so_far),
            _ => self.folder(target, path, false, so_far),
        }
    }

    /// Adds the objects of a file.
    fn file(&self, target: &Target, place: Followed, so_far: &mut Accumulated) -> Result<()> {
        let loaded = self.loader.load_place(&target.root, place)?;
        let trees = self.cache.trees(&loaded, &self.budget)?;
        let object =
            |node: &Node| Object { has_hint: trees.has_hint, ..Object::new(node.clone(), loaded.path.clone()) };
        let objects = trees.nodes.iter().map(object).collect();
        so_far.collection.append(objects, self.options.limits.objects).map_err(|error| error.at(&loaded.path))
    }

    /// Adds a base, or runs a component.
    fn folder(&self, target: &Target, path: &str, is_component: bool, so_far: &mut Accumulated) -> Result<()> {
        if outranks_folders(path) {
            return Err(remote(path));
        }
        // Two entries of a list that became one by wrong indentation: `../a - ../b`.
        let is_odd = |part: &str| part != ".." && part.contains("..");
        if path.split('/').any(is_odd) && self.versions.has(Version::V5_8_3, "a path with `..` inside a name") {
            return Err(invalid(format!("`{path}` has `..` inside a name")));
        }
        let place = self.loader.find(&target.root, path)?;
        let root = match place.filter(|place| place.entry == Entry::Folder && !path.is_empty()) {
            Some(place) => place.path,
            None if is_remote(path) => return Err(remote(path)),
            None => return Err(invalid(format!("`{path}` is neither a file nor a folder"))),
        };
        let limit = self.options.limits.includes;
        if target.chain.iter().any(|visited| is_in_or_below(visited, &root)) {
            return Err(invalid(format!("cycle: `{root}` contains a folder it is reached through")));
        }
        if target.chain.len() >= limit {
            return Err(over_limit(format!("{limit} bases inside each other")));
        }
        let child = self.target(&root, &target.chain)?;
        if child.kustomization.is_component() != is_component {
            let wanted = if is_component { "a Component" } else { "no Component" };
            return Err(invalid(format!("expected {wanted} in `{root}`")));
        }
        let run = |so_far: &mut Accumulated| self.run(&child, so_far).map_err(|error| error.at(&child.file));
        if !is_component {
            let mut own = Accumulated::default();
            run(&mut own)?;
            return so_far.take(own, &self.budget);
        }
        run(so_far)?;
        // kustomize merges all of it into an empty accumulator afterwards.
        if let Some(known) = so_far.configuration.take() {
            so_far.configure(&known, &self.budget)?;
        }
        so_far.collection.check_unique()
    }
}
