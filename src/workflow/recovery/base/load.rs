//! Loads the base, the Git revision that a recovery starts from: discovers its roots (deployed
//! folders), builds them in parallel, and reads its configuration and incidents.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use super::incidents::parse_incidents;
use super::readers::ReaderIndex;
use super::root::LoadedRoot;
use super::{BaseState, BuiltRoot};
use crate::builder::Builder;
use crate::discovery::{self, CreatedKustomization, IndexedTree, RepoDiscovery, Root};
use crate::git::{Base, Repository, Tree};
use crate::kustomize::files::Entry;
use crate::model::path::RepoPath;
use crate::model::selector::Selector;
use crate::workflow::incidents::read_branches;
use crate::workflow::recovery::changes::FileChanges;
use crate::workflow::recovery::config::load_config;
use crate::workflow::recovery::parallel::map_in_parallel;
use crate::workflow::recovery::request::RecoveryRequest;
use crate::workflow::recovery::selection::buffer::RequestedIncident;
use crate::workflow::roots::BrokenRoot;
use crate::workflow::unread::GitReading;

impl<'a> BaseState<'a> {
    /// Discovers and builds the roots of the base.
    pub(crate) fn read(
        repository: &'a Repository,
        base: &'a Base,
        tree: &'a Tree<'_>,
        request: &'a RecoveryRequest,
        builder: &'a Builder,
    ) -> anyhow::Result<Self> {
        let mut state = Self::read_roots(
            repository,
            base,
            tree,
            request,
            builder,
            named_roots(request).as_deref(),
        )?;

        // A broken root is skipped, unless the user named it or no other root has a cluster.
        let can_skip_broken = state.has_all_roots && !state.clusters.is_empty();
        if !state.broken_roots.is_empty() && !can_skip_broken {
            let broken = state.broken_roots.swap_remove(0);
            let error = state.explain_broken_root(broken);
            return Err(error.context(format!("failed to read the clusters of {}", base.name)));
        }
        Ok(state)
    }

    /// Builds the `named` roots, or else all, and records those that cannot be read.
    pub(crate) fn read_roots(
        repository: &'a Repository,
        base: &'a Base,
        tree: &'a Tree<'_>,
        request: &'a RecoveryRequest,
        builder: &'a Builder,
        named: Option<&[&str]>,
    ) -> anyhow::Result<Self> {
        let paths = tree.walk()?;
        let remotes = tree.remote_addresses()?;
        let (config, config_warning) = load_config(repository, tree, request)?;

        let index = IndexedTree::read(tree, &paths, &remotes)?;
        let deployed_roots = index.deployed_roots()?;
        let RepoDiscovery {
            roots,
            mut findings,
            incidents: incident_files,
            ..
        } = match named {
            Some(named) => discover_named_roots(&index, tree, &paths, &deployed_roots, named)?,
            None => index.discover()?,
        };

        // Warn about manifests that are missing from a kustomization that leeward created earlier.
        for root in &roots {
            if let Some(created) = CreatedKustomization::read(tree, &root.path)? {
                findings.extend(created.check_complete(&index)?);
            }
        }

        let inventory = index.inventory(&roots)?;
        // Free the text of all kustomizations before the builds start.
        drop(index);

        let (incidents, incident_warnings) = parse_incidents(&incident_files, &roots)?;
        let mut state = Self {
            request,
            builder,
            repository,
            base,
            files: tree,
            readers: ReaderIndex::index(tree, &paths)?,
            paths,
            config,
            roots: BTreeMap::new(),
            clusters: Vec::new(),
            short_name_counts: HashMap::new(),
            has_all_roots: named.is_none(),
            incidents,
            branches: read_branches(repository, base, request.incident.id.as_deref())?,
            requested: RequestedIncident::default(),
            target: request.target.name.clone(),
            findings: findings
                .into_iter()
                .chain(config_warning)
                .chain(incident_warnings)
                .collect(),
            deployed_roots,
            inventory,
            unset_variable_warnings: Vec::new(),
            broken_roots: Vec::new(),
            unread: Vec::new(),
            created_kustomizations: FileChanges::new(),
        };

        state.build_roots(roots)?;
        let ids = state.clusters.iter().map(|cluster| &cluster.id);
        let reading = GitReading {
            files: tree,
            paths: &state.paths,
            builder,
            config: &state.config,
            inventory: &state.inventory,
            broken_roots: &state.broken_roots,
            clusters: state.has_all_roots.then(|| ids.collect()),
        };
        state.unread = reading.list_unread();
        Ok(state)
    }

    /// Builds the roots and adds their clusters.
    fn build_roots(&mut self, mut roots: Vec<Root>) -> anyhow::Result<()> {
        let Self {
            request,
            repository,
            base,
            builder,
            ..
        } = *self;
        let creates_kustomization = request.create_kustomization;
        let root_paths: BTreeSet<RepoPath> = roots.iter().map(|root| root.path.clone()).collect();

        for root in &mut roots {
            root.restrictor = request.restrictor.unwrap_or(root.restrictor);
            // A plain folder (one without a kustomization) can have other roots as subfolders. They
            // stay separate, unless this run creates a kustomization that includes them.
            if !creates_kustomization {
                root.manifests.retain(|path| !root_paths.contains(path));
            }
        }

        let results = map_in_parallel(repository, base, builder, &roots, |tree, builder, roots| {
            roots
                .iter()
                .map(|root| LoadedRoot::load(tree, builder, root.clone()))
                .collect()
        });
        let mut absorbed_paths: BTreeSet<RepoPath> = BTreeSet::new();

        for (root, result) in roots.into_iter().zip(results?) {
            // Skip a root that became part of an enclosing folder's new kustomization.
            if creates_kustomization && self.has_all_roots && absorbed_paths.contains(&root.path) {
                continue;
            }

            // If the only problem is that a merged patch no longer fits the manifests, the root can
            // still be loaded.
            match result.or_else(|error| self.load_with_stale_overlays(&root).ok_or(error)) {
                Ok(loaded) => {
                    if loaded.conversion_refusal.is_none() {
                        absorbed_paths.extend(root.manifests);
                    }
                    self.add_root(loaded);
                }
                Err(error) => self.broken_roots.push(BrokenRoot { root, error }),
            }
        }

        Ok(())
    }

    fn add_root(&mut self, loaded: LoadedRoot) {
        let LoadedRoot {
            root,
            built,
            clusters,
            created_kustomization,
            conversion_refusal,
            unset_variable_warning,
        } = loaded;

        self.unset_variable_warnings.extend(unset_variable_warning);
        for cluster in &clusters {
            *self
                .short_name_counts
                .entry(cluster.id.namespaced_name())
                .or_default() += 1;
        }

        let first_index = self.clusters.len();
        self.clusters.extend(clusters);
        self.created_kustomizations.extend(created_kustomization);
        self.roots.insert(
            root.path.clone(),
            BuiltRoot {
                root,
                built,
                cluster_range: first_index..self.clusters.len(),
                conversion_refusal,
            },
        );
    }
}

/// Returns the `ROOT` of each `--cluster ROOT:NAME`. Returns `None` if no cluster is named or one
/// lacks its root, because all roots have to be searched then.
pub(crate) fn named_roots(request: &RecoveryRequest) -> Option<Vec<&str>> {
    let named: Option<Vec<&str>> = request
        .selection
        .clusters
        .iter()
        .map(|text| Selector::new(text).root)
        .collect();
    named.filter(|named| !named.is_empty())
}

fn discover_named_roots(
    index: &IndexedTree<'_>,
    tree: &Tree<'_>,
    paths: &[(String, Entry)],
    deployed_roots: &[Root],
    named: &[&str],
) -> anyhow::Result<RepoDiscovery> {
    let mut roots: Vec<Root> = Vec::new();
    for path in named {
        let path = RepoPath::parse(path)?;
        if !roots.iter().any(|root| root.path == path) {
            roots.push(match deployed_roots.iter().find(|root| root.path == path) {
                Some(root) => root.clone(),
                None => index.root_at(&path)?,
            });
        }
    }

    Ok(RepoDiscovery {
        roots,
        unreadable_roots: BTreeMap::new(),
        findings: Vec::new(),
        incidents: discovery::find_incident_files(tree, paths)?,
    })
}
