//! Reads the clusters, targets and open incidents that Git declares, for workflows that may have no
//! live cluster.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::OnceLock;

use anyhow::Context as _;

use crate::discovery::IndexedTree;
use crate::failure::{Failure, usage};
use crate::git::Repository;
use crate::model::cluster::{Cluster, ClusterId};
use crate::model::config::Config;
use crate::model::incident::Incident;
use crate::model::selector::Selector;
use crate::model::target_entry::TargetEntry;
use crate::suggestion::{Flag, Hint};
use crate::workflow::BuildOptions;
use crate::workflow::errors::to_external_failure;
use crate::workflow::recovery::{read_committed_config, select_one_cluster};
use crate::workflow::roots::{BrokenRoot, load_root_clusters};
use crate::workflow::unread::{GitReading, UnreadSource};

/// A repository that is read on first use, because building its clusters is slow and often
/// unnecessary.
pub(crate) struct LazyRepository<'a> {
    repo: &'a Path,
    base: Option<&'a str>,
    cache: OnceLock<DeclaredClusters>,
    /// The reason why [`Self::preload`] failed.
    failure: Option<Failure>,
}

/// The clusters, configuration and incidents at one revision.
pub(crate) struct DeclaredClusters {
    pub(crate) clusters: Vec<Cluster>,
    /// The indices into `clusters` for each `NAMESPACE/NAME`.
    by_name: BTreeMap<String, Vec<usize>>,
    /// `leeward.yaml`.
    config: Config,
    /// The incidents that are open.
    pub(crate) incidents: Vec<Incident>,
    pub(crate) unreadable_roots: Vec<BrokenRoot>,
    /// Everything whose clusters were not read, including `unreadable_roots`.
    pub(crate) unread: Vec<UnreadSource>,
}

impl<'a> LazyRepository<'a> {
    pub(crate) fn new(repo: &'a Path, base: Option<&'a str>) -> Self {
        Self {
            repo,
            base,
            cache: OnceLock::new(),
            failure: None,
        }
    }

    /// Reads the repository now. Later calls reuse the result, even if it is an error.
    pub(crate) fn preload(mut self) -> Self {
        self.failure = self.declared().err().as_ref().map(to_external_failure);
        self
    }

    /// Returns the declared clusters. A successful result is cached.
    ///
    /// # Errors
    /// Fails if there is no repository, or if any root cannot be built.
    pub(crate) fn declared(&self) -> anyhow::Result<&DeclaredClusters> {
        if let Some(declared) = self.cache.get() {
            return Ok(declared);
        }
        if let Some(failure) = &self.failure {
            return Err(failure.clone().into());
        }
        let mut declared = DeclaredClusters::read(self.repo, self.base)?;
        if !declared.unreadable_roots.is_empty() {
            return Err(declared.unreadable_roots.swap_remove(0).error);
        }
        Ok(self.cache.get_or_init(|| declared))
    }
}

impl DeclaredClusters {
    /// Reads a repository. A root that cannot be built goes to `unreadable_roots` and is no error.
    pub(crate) fn read(repo: &Path, base: Option<&str>) -> anyhow::Result<Self> {
        let repository = Repository::open(repo)?;
        let base = repository.base(base)?;
        let tree = repository.tree(&base.commit)?;
        let builder = BuildOptions::default().create_builder();
        let paths = tree.walk()?;
        let inventory =
            IndexedTree::read(&tree, &paths, &tree.remote_addresses()?)?.inventory(&[])?;
        let discovered = &inventory.discovery;

        let mut clusters = Vec::new();
        let mut unreadable_roots = Vec::new();
        for root in &discovered.roots {
            let result = load_root_clusters(&tree, root, &builder);
            match result.with_context(|| format!("failed to read the clusters of {}", base.name)) {
                Ok(root_clusters) => clusters.extend(root_clusters),
                Err(error) => unreadable_roots.push(BrokenRoot {
                    root: root.clone(),
                    error,
                }),
            }
        }

        let incidents = discovered
            .incidents
            .iter()
            .filter_map(|file| file.parse().ok())
            .collect();
        let mut by_name: BTreeMap<String, Vec<usize>> = BTreeMap::new();
        for (index, cluster) in clusters.iter().enumerate() {
            let namesakes = by_name.entry(cluster.id.namespaced_name()).or_default();
            namesakes.push(index);
        }

        let config = read_committed_config(&tree)?.unwrap_or_default();
        let reading = GitReading {
            files: &tree,
            paths: &paths,
            builder: &builder,
            config: &config,
            inventory: &inventory,
            broken_roots: &unreadable_roots,
            clusters: Some(clusters.iter().map(|cluster| &cluster.id).collect()),
        };

        Ok(Self {
            unread: reading.list_unread(),
            clusters,
            by_name,
            config,
            incidents,
            unreadable_roots,
        })
    }

    /// Returns the named cluster, or the only cluster if `names` is empty. Refuses anything but
    /// exactly one match.
    pub(crate) fn select_one(&self, names: &[String]) -> Result<&Cluster, Failure> {
        if let [only] = self.select(names).as_slice()
            && names.len() <= 1
        {
            return Ok(*only);
        }
        match names {
            [] | [_] => select_one_cluster(&self.clusters, names.first().map(String::as_str)),
            [first, ..] => Err(usage("only one cluster can be probed at a time")
                .hint(Hint::flag(Flag::CLUSTER, first))),
        }
    }

    /// Returns the clusters that match any of `names`, or all clusters if `names` is empty.
    pub(crate) fn select(&self, names: &[String]) -> Vec<&Cluster> {
        let is_selected = |cluster: &&Cluster| {
            names.is_empty() || names.iter().any(|name| cluster.id.matches_selector(name))
        };
        if let [name] = names {
            let without_root = Selector::new(name).without_root;
            if without_root.contains('/') {
                return self.namesakes(without_root).filter(is_selected).collect();
            }
        }
        self.clusters.iter().filter(is_selected).collect()
    }

    fn namesakes(&self, namespaced_name: &str) -> impl Iterator<Item = &Cluster> + use<'_> {
        let indices = self.by_name.get(namespaced_name).into_iter().flatten();
        indices.map(|&index| &self.clusters[index])
    }

    /// Returns `NAMESPACE/NAME`, with the root in front if that is ambiguous.
    pub(crate) fn display_name(&self, id: &ClusterId) -> String {
        let is_unique = self.namesakes(&id.namespaced_name()).take(2).count() == 1;
        if is_unique {
            id.namespaced_name()
        } else {
            id.to_string()
        }
    }

    /// Returns the operator's version that `leeward.yaml` gives for a cluster.
    pub(crate) fn operator_version(&self, cluster: &Cluster) -> Option<&str> {
        self.config
            .cluster(&cluster.id)?
            .operator_version
            .as_deref()
    }

    /// Returns the targets of a cluster in `leeward.yaml`: its own, then the global ones that it
    /// does not override. A target is a named destination that backups can be moved to.
    pub(crate) fn targets(&self, cluster: &Cluster) -> Vec<(&str, &TargetEntry)> {
        let cluster_targets = self
            .config
            .cluster(&cluster.id)
            .into_iter()
            .flat_map(|entry| &entry.targets);

        let mut targets: Vec<(&str, &TargetEntry)> = Vec::new();
        for (name, entry) in cluster_targets.chain(&self.config.targets) {
            if !targets.iter().any(|(listed, _)| listed == name) {
                targets.push((name, entry));
            }
        }
        targets
    }
}
