//! Takes the roots, the settings and the incidents that a request needs from the base.

use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;

use leeward_adapters::builder::Builder;
use leeward_adapters::git::Tree;
use leeward_adapters::threads::parallel;
use leeward_core::discovery::{CreatedKustomization, Root};
use leeward_core::model::config::{self, Config};
use leeward_core::model::finding::{Finding, ids};
use leeward_core::model::path::RepoPath;
use leeward_core::model::placement::assign_sites;
use leeward_core::model::selector::Selector;
use leeward_core::suggestion::{Flag, Hint};

use super::incidents::parse_incidents;
use super::root::LoadedRoot;
use super::{BuiltRoot, PlanContext};
use crate::state::changes::FileChanges;
use crate::state::config::{config_or_warning, uncommitted_config};
use crate::state::deployment::{BrokenRoot, RootResults};
use crate::state::incidents::Incidents;
use crate::state::{Deployment, Workspace};
use crate::workflow::recovery::request::RecoveryRequest;
use crate::workflow::recovery::selection::requested_incident::RequestedIncident;

impl<'a> PlanContext<'a> {
    /// Discovers and builds the roots of the base.
    pub(crate) fn read(
        workspace: &'a Workspace,
        tree: &'a Tree<'_>,
        request: &'a RecoveryRequest,
        builder: &'a Builder,
    ) -> anyhow::Result<Self> {
        let mut state = Self::read_roots(
            workspace,
            tree,
            request,
            builder,
            named_roots(request).as_deref(),
        )?;

        // A broken root is skipped, unless the user named it or no other root has a cluster.
        let can_skip_broken = state.has_all_roots && !state.clusters.is_empty();
        if !state.broken_roots.is_empty() && !can_skip_broken {
            let broken = state.broken_roots.swap_remove(0);
            let error = state.explain_broken_root(&broken);
            return Err(error.context(format!(
                "failed to read the clusters of {}",
                state.base.name
            )));
        }
        Ok(state)
    }

    /// Builds the `named` roots, or else all, and records those that cannot be read.
    pub(crate) fn read_roots(
        workspace: &'a Workspace,
        tree: &'a Tree<'_>,
        request: &'a RecoveryRequest,
        builder: &'a Builder,
        named: Option<&[&str]>,
    ) -> anyhow::Result<Self> {
        let deployment = workspace.base()?;
        let paths = deployment.paths()?;
        let (config, config_warning) = load_config(deployment, request)?;

        let (discovered, readers) = deployment.inventory_and_readers()?;
        let discovery = &discovered.discovery;
        let (roots, mut findings) = match named {
            Some(named) => (find_named_roots(deployment, named)?, Vec::new()),
            None => (discovery.roots.clone(), discovery.findings.clone()),
        };
        findings.extend(check_created_kustomizations(deployment, &roots)?);
        let inventory = deployment.inventory_including(&roots)?;
        let (incidents, incident_warnings) = parse_incidents(deployment.incident_files()?, &roots)?;

        let mut state = Self {
            request,
            builder,
            deployment,
            workspace,
            probes: workspace.probes(),
            repository: deployment.repository()?,
            base: &deployment.revision,
            files: tree,
            readers,
            paths,
            config,
            roots: BTreeMap::new(),
            clusters: Vec::new(),
            observations: Arc::default(),
            short_name_counts: HashMap::new(),
            has_all_roots: named.is_none(),
            incidents,
            branches: Incidents::read(deployment, request.incident.id.as_deref())?.branches,
            requested: RequestedIncident::default(),
            target: request.target.name.clone(),
            findings: findings
                .into_iter()
                .chain(config_warning)
                .chain(incident_warnings)
                .collect(),
            deployed_roots: deployment.deployed_roots()?,
            inventory,
            unset_variable_warnings: Vec::new(),
            broken_roots: Vec::new(),
            unread: Vec::new(),
            closed_incidents: OnceCell::new(),
            created_kustomizations: FileChanges::new(),
        };

        state.build_roots(roots);
        assign_sites(&mut state.clusters, &state.config, request.context());
        let ids = state.clusters.iter().map(|cluster| &cluster.id);
        if state.has_all_roots {
            for name in state.config.list_unbuilt_names(ids.clone()) {
                *state.short_name_counts.entry(name).or_default() += 1;
            }
        }
        state.unread = deployment.list_unread(RootResults {
            config: &state.config,
            inventory: &state.inventory,
            broken_roots: &state.broken_roots,
            clusters: state.has_all_roots.then(|| ids.collect()),
        })?;
        Ok(state)
    }

    /// Builds the roots and adds their clusters.
    fn build_roots(&mut self, mut roots: Vec<Root>) {
        let Self {
            request,
            deployment,
            builder,
            ..
        } = *self;
        let creates_kustomization = request.create_kustomization;
        let root_paths: BTreeSet<RepoPath> = roots.iter().map(|root| root.path.clone()).collect();

        for root in &mut roots {
            root.restrictor = request.restrictor_override().unwrap_or(root.restrictor);
            // A plain folder (one without a kustomization) can have other roots as subfolders. They
            // stay separate, unless this run creates a kustomization that includes them.
            if !creates_kustomization {
                root.manifests.retain(|path| !root_paths.contains(path));
            }
        }

        let results = parallel::map_on_cores(&roots, |root| {
            LoadedRoot::load(deployment, builder, root.clone())
        });
        let mut absorbed_paths: BTreeSet<RepoPath> = BTreeSet::new();

        for (root, result) in roots.into_iter().zip(results) {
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

fn find_named_roots(deployment: &Deployment, named: &[&str]) -> anyhow::Result<Vec<Root>> {
    let deployed = deployment.deployed_roots()?;
    let mut seen = BTreeSet::new();
    let mut roots = Vec::new();
    for path in named {
        let path = RepoPath::parse(path)?;
        if seen.insert(path.clone()) {
            roots.push(
                match deployed.binary_search_by(|root| root.path.cmp(&path)) {
                    Ok(index) => deployed[index].clone(),
                    Err(_position) => deployment.root_at(&path)?,
                },
            );
        }
    }
    Ok(roots)
}

/// Warns about manifests that are missing from a kustomization that leeward created earlier.
fn check_created_kustomizations(
    deployment: &Deployment,
    roots: &[Root],
) -> anyhow::Result<Vec<Finding>> {
    let tree = deployment.tree()?;
    let mut created = Vec::new();
    for root in roots {
        created.extend(CreatedKustomization::read(&tree, &root.path)?);
    }
    if created.is_empty() {
        return Ok(Vec::new());
    }

    deployment.with_index(|index| {
        let mut findings = Vec::new();
        for kustomization in created {
            findings.extend(kustomization.check_complete(index)?);
        }
        Ok(findings)
    })
}

/// Returns the request's configuration, else that of the base, else an empty one. Warns if
/// uncommitted edits are ignored.
fn load_config(
    deployment: &Deployment,
    request: &RecoveryRequest,
) -> anyhow::Result<(Config, Option<Finding>)> {
    let repository = deployment.repository()?;
    let tree = &deployment.tree()?;
    if let Some(file) = &request.config {
        // Only the base revision can set the defaults for flags.
        let base = config_or_warning(tree).0;
        let mut config = file.config.clone();
        let has_other_sources =
            config.helm_values != base.helm_values || config.sources() != base.sources();
        let warning = has_other_sources.then(|| {
            let message = "changes to `helmValues`, `deployedRoots` and `notClusters` apply only once they are merged";
            Finding::warn(ids::CONFIG_UNCOMMITTED, message)
        });
        config.forge = base.forge;
        config.context = base.context;
        config.reviewers = base.reviewers;
        config.read_secrets = base.read_secrets;
        return Ok((deployment.add_former_ids(config), warning));
    }
    let warning = uncommitted_config(repository, tree)?.map(|path| {
        let is_edited = (config::CONFIG_FILE_NAMES.iter())
            .any(|name| repository.has_uncommitted_changes(name));
        let message = if is_edited {
            "`leeward.yaml` has changes that are not committed, and this run does not use them"
        } else {
            "`leeward.yaml` is committed but not pushed to the base branch, so this run does not use it"
        };
        Finding::warn(ids::CONFIG_UNCOMMITTED, message)
            .hint(Hint::flag(Flag::CONFIG, path.display()))
    });
    Ok((deployment.config()?.clone(), warning))
}
