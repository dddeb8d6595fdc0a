//! What one commit deploys: its roots, their builds, its clusters and its `leeward.yaml`.
//!
//! A *root* is a folder or a file of Helm values that Flux or Argo CD deploys.

mod build_cache;
mod builds;
mod cluster_set;
mod clusters;
mod fleet;
mod former_ids;
mod operator_rules;
mod operators;
mod read_clusters;
mod readers;
mod roots;
mod unread;

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, OnceLock};

use leeward_adapters::builder::{Builder, list_chart_entries};
use leeward_adapters::errors::borrow_result;
use leeward_adapters::git::{Base, Repository, Tree};
use leeward_adapters::threads::memo::Memo;
use leeward_adapters::threads::parallel;
use leeward_core::discovery::{
    self, Deployers, FormerRoot, IncidentFile, IndexedTree, Inventory, LiveApplications, Root,
};
use leeward_core::fleet::Fleet;
use leeward_core::model::config::Config;
use leeward_core::model::former_ids::FormerIds;
use leeward_core::model::incident::FoundIncident;
use leeward_core::model::path::RepoPath;
use leeward_core::version_check::DeclaredOperator;
use leeward_kustomize::files::Entry;

use super::config::read_committed_config;
use super::shared_repository::SharedRepository;
use build_cache::BuildCache;
pub(crate) use builds::{apply_flux_changes, may_be_restricted};
pub(crate) use cluster_set::{ClusterSet, select_one_cluster};
pub(crate) use fleet::SurveyedFleet;
pub(crate) use read_clusters::read_clusters;
pub(crate) use readers::ReaderIndex;
pub(crate) use roots::{
    BrokenRoot, build_manifests, load_root_clusters, render_kustomization, root_mentions,
    uses_helm_charts,
};
pub(crate) use unread::RootResults;

/// In a smaller commit, a second thread saves too little to be worth opening the repository again.
const MIN_FILES_TO_READ_AHEAD: usize = 2000;

/// A value that is read on first use. A failed read is not repeated.
type Cached<T> = OnceLock<anyhow::Result<T>>;

/// The clusters of all roots that build, and the roots that do not.
struct BuiltFleet {
    fleet: Arc<Fleet>,
    broken_roots: Vec<BrokenRoot>,
}

/// The operator for each root with a cluster.
type DeclaredOperators = BTreeMap<RepoPath, DeclaredOperator>;

/// One commit. Each of its parts is read at most once, and never changes.
pub(crate) struct Deployment {
    pub(crate) revision: Base,
    repository: Arc<SharedRepository>,
    /// For the builds that no report lists.
    builder: Builder,
    /// The live Applications that `ApplicationSet` objects have generated. Empty except in a
    /// preview, so that the id of a cluster depends only on Git.
    live_applications: LiveApplications,
    paths: Cached<Vec<(String, Entry)>>,
    stored_config: Cached<Config>,
    config: Cached<Config>,
    stored_incident_files: Cached<Vec<IncidentFile>>,
    stored_incidents: Cached<Vec<FoundIncident>>,
    incident_files: Cached<Vec<IncidentFile>>,
    parsed_incidents: Cached<Vec<FoundIncident>>,
    inventory: Cached<Inventory>,
    deployers: Cached<Deployers>,
    readers: Cached<ReaderIndex>,
    builds: BuildCache,
    former_roots: Memo<RepoPath, anyhow::Result<Option<FormerRoot>>>,
    former_ids: Memo<RepoPath, FormerIds>,
    clusters: Cached<ClusterSet>,
    fleet: Cached<BuiltFleet>,
    operators: Cached<DeclaredOperators>,
}

impl Deployment {
    pub(super) fn new(repository: Arc<SharedRepository>, revision: Base, builder: Builder) -> Self {
        Self {
            revision,
            repository,
            builder,
            live_applications: LiveApplications::default(),
            paths: Cached::new(),
            stored_config: Cached::new(),
            config: Cached::new(),
            stored_incident_files: Cached::new(),
            stored_incidents: Cached::new(),
            incident_files: Cached::new(),
            parsed_incidents: Cached::new(),
            inventory: Cached::new(),
            deployers: Cached::new(),
            readers: Cached::new(),
            builds: BuildCache::default(),
            former_roots: Memo::default(),
            former_ids: Memo::default(),
            clusters: Cached::new(),
            fleet: Cached::new(),
            operators: Cached::new(),
        }
    }

    /// Replaces the `leeward.yaml` of the commit. Call this before anything is read.
    pub(crate) fn with_config(self, config: Config) -> Self {
        Self {
            stored_config: Cached::from(Ok(config)),
            ..self
        }
    }

    /// Adds the live Applications that an `ApplicationSet` has generated, for the owners that
    /// leeward cannot fully resolve from Git. Call this before anything is read.
    pub(crate) fn with_live_applications(self, live_applications: LiveApplications) -> Self {
        Self {
            live_applications,
            ..self
        }
    }

    pub(crate) fn repository(&self) -> anyhow::Result<&Repository> {
        self.repository.handle()
    }

    pub(crate) fn tree(&self) -> anyhow::Result<Tree<'_>> {
        self.repository()?.tree(&self.revision.commit)
    }

    /// Returns every file, link and submodule, in Git's order.
    pub(crate) fn paths(&self) -> anyhow::Result<&[(String, Entry)]> {
        cached(&self.paths, || Ok(self.tree()?.walk()?)).map(Vec::as_slice)
    }

    /// Returns the entries of `helmCharts` in all kustomizations of the commit.
    pub(crate) fn helm_charts(&self) -> anyhow::Result<Vec<serde_json::Value>> {
        let paths = self.paths()?.iter().map(|(path, _)| path.as_str());
        Ok(list_chart_entries(&self.tree()?, paths))
    }

    /// Returns the addresses in `helmCharts`. Charts are downloaded only from those of the base, so that a
    /// pull request cannot choose a server.
    pub(crate) fn chart_repositories(&self) -> anyhow::Result<BTreeSet<String>> {
        let charts = self.helm_charts()?;
        let repositories = charts.iter().filter_map(|chart| chart["repo"].as_str());
        Ok(repositories
            .filter(|repository| !repository.is_empty())
            .map(str::to_owned)
            .collect())
    }

    /// Returns `leeward.yaml`, or the defaults if the commit has none.
    pub(crate) fn config(&self) -> anyhow::Result<&Config> {
        cached(&self.config, || {
            Ok(self.add_former_ids(self.stored_config()?.clone()))
        })
    }

    /// Like [`Self::config`], without the former ids, which depend on discovery.
    fn stored_config(&self) -> anyhow::Result<&Config> {
        cached(&self.stored_config, || {
            Ok(read_committed_config(&self.tree()?)?.unwrap_or_default())
        })
    }

    /// Returns the incident records, with the ids that their clusters have now.
    pub(crate) fn incident_files(&self) -> anyhow::Result<&[IncidentFile]> {
        cached(&self.incident_files, || {
            let files = self.stored_incident_files()?.iter();
            files.map(|file| self.update_file(file)).collect()
        })
        .map(Vec::as_slice)
    }

    fn stored_incident_files(&self) -> anyhow::Result<&[IncidentFile]> {
        cached(&self.stored_incident_files, || {
            discovery::find_incident_files(&self.tree()?, self.paths()?)
        })
        .map(Vec::as_slice)
    }

    /// Returns those of [`Self::incident_files`] that parse.
    pub(crate) fn parsed_incidents(&self) -> anyhow::Result<&[FoundIncident]> {
        cached(&self.parsed_incidents, || {
            let files = self.incident_files()?;
            Ok(files.iter().filter_map(IncidentFile::to_found).collect())
        })
        .map(Vec::as_slice)
    }

    /// Returns the roots that have a cluster, their sites, and the clusters outside all roots.
    pub(crate) fn inventory(&self) -> anyhow::Result<&Inventory> {
        self.inventory_beside(|| ())
    }

    /// Like [`Self::inventory`] and [`Self::readers`], which a large commit computes in parallel.
    pub(crate) fn inventory_and_readers(&self) -> anyhow::Result<(&Inventory, &ReaderIndex)> {
        let inventory = self.inventory_beside(|| drop(self.readers()))?;
        Ok((inventory, self.readers()?))
    }

    /// Returns the inventory. While a large commit is indexed, a second thread preloads its files
    /// and then calls `prepare`. For a small commit, or on one core, `prepare` is not called.
    fn inventory_beside(&self, prepare: impl FnOnce() + Send) -> anyhow::Result<&Inventory> {
        cached(&self.inventory, || {
            let take_inventory = || {
                self.with_index(|index| {
                    // Building the index is most of the work, so compute the deployers from it too.
                    self.deployers.get_or_init(|| index.deployers());
                    index.inventory(&[])
                })
                .inspect(read_clusters::declare_unmanaged)
            };
            let paths = self.paths()?;
            if paths.len() < MIN_FILES_TO_READ_AHEAD || parallel::core_count() == 1 {
                return take_inventory();
            }

            let read_ahead = || {
                // The index starts at the first file, so this thread starts at the last.
                let files = paths.iter().rev();
                if let Ok(tree) = self.tree() {
                    tree.preload(files.filter(|(path, _)| discovery::has_yaml_or_json_name(path)));
                }
                prepare();
            };
            let ((), inventory) = parallel::join(read_ahead, take_inventory);
            inventory
        })
    }

    /// Like [`Self::inventory`], but also covers `roots` that discovery has not found.
    pub(crate) fn inventory_including(&self, roots: &[Root]) -> anyhow::Result<Cow<'_, Inventory>> {
        for root in roots {
            if self.discovered_root(&root.path)?.is_none() {
                return self
                    .with_index(|index| index.inventory(roots))
                    .map(Cow::Owned);
            }
        }
        self.inventory().map(Cow::Borrowed)
    }

    /// Returns every root that a controller deploys or that has a cluster, sorted by path.
    pub(crate) fn deployed_roots(&self) -> anyhow::Result<&[Root]> {
        Ok(&self.deployers()?.roots)
    }

    /// Returns [`Self::deployed_roots`] with their owners on each site.
    #[expect(
        clippy::redundant_closure_for_method_calls,
        reason = "the method is not generic over the lifetime of the index"
    )]
    pub(crate) fn deployers(&self) -> anyhow::Result<&Deployers> {
        cached(&self.deployers, || {
            self.with_index(|index| index.deployers())
        })
    }

    /// Returns which kustomizations read each file.
    pub(crate) fn readers(&self) -> anyhow::Result<&ReaderIndex> {
        cached(&self.readers, || {
            ReaderIndex::index(&self.tree()?, self.paths()?)
        })
    }

    /// Returns the root at `path` if discovery has found a cluster in it.
    pub(crate) fn discovered_root(&self, path: &RepoPath) -> anyhow::Result<Option<&Root>> {
        let inventory = self.inventory()?;
        let lists = [&inventory.discovery.roots, &inventory.unowned_roots];
        Ok(lists.into_iter().find_map(|roots| {
            let index = roots.binary_search_by(|root| root.path.cmp(path)).ok()?;
            Some(&roots[index])
        }))
    }

    /// Returns the root that a user or an incident names, even if discovery has not found it.
    pub(crate) fn root_at(&self, path: &RepoPath) -> anyhow::Result<Root> {
        match self.discovered_root(path)? {
            Some(root) => Ok(root.clone()),
            None => self.with_index(|index| index.root_at(path)),
        }
    }

    /// Runs `query` on an index of the commit, for data that the inventory lacks. The index is not
    /// cached, because it holds the text of all kustomizations.
    pub(crate) fn with_index<T>(
        &self,
        query: impl FnOnce(&IndexedTree<'_>) -> anyhow::Result<T>,
    ) -> anyhow::Result<T> {
        let tree = self.tree()?;
        let (paths, remotes) = (self.paths()?, tree.remote_addresses()?);
        // If `leeward.yaml` is invalid, use the defaults. Discovery works without the settings, and
        // the workflows report the invalid file.
        let defaults = Config::default();
        let config = self.stored_config().unwrap_or(&defaults);
        let mut index =
            IndexedTree::read_with(&tree, paths, &remotes, config, &self.live_applications)?;
        if let Some(source) = self.builder.remotes() {
            index.add_remote_clusters(source);
        }
        query(&index)
    }
}

fn cached<T>(cell: &Cached<T>, read: impl FnOnce() -> anyhow::Result<T>) -> anyhow::Result<&T> {
    borrow_result(cell.get_or_init(read))
}
