//! Lists everything in a repository that may be the source of a cluster, and asks the sites about it.

use std::collections::{BTreeMap, BTreeSet};

use leeward_adapters::kubernetes::KubeOptions;
use leeward_adapters::threads::parallel;
use leeward_core::discovery::{ClusterOrigin, Root, UnmanagedCluster};
use leeward_core::fleet::Fleet;
use leeward_core::model::cluster::{Cluster, ClusterId};
use leeward_core::model::path::RepoPath;
use leeward_core::setup::{FoundSource, SourceKind, combine_provenances};
use leeward_core::source_proof::{LiveView, Provenance, Source};

use super::contexts::{ContextSearch, select_contexts};
use super::subject::SetupSubject;
use crate::state::Deployment;
use crate::state::source_proof::Provenances;

/// A root that builds, with its clusters.
struct Candidate {
    root: Root,
    clusters: Vec<Cluster>,
}

/// Returns each possible source of a cluster, with the evidence on whether it is deployed. Without
/// a `search`, only Git is read.
pub(super) fn find_sources(
    repository: &SetupSubject,
    search: Option<&ContextSearch>,
) -> anyhow::Result<Vec<FoundSource>> {
    let base = &repository.base;
    let (candidates, other_tools) = find_candidates(base)?;
    let tree = base.tree()?;
    let facts = base.repository_facts(&tree, base.inventory()?, base.config()?)?;
    let incidents = &base.clusters()?.incidents;
    let roots_with_incident: BTreeSet<&str> = incidents
        .iter()
        .map(|incident| incident.cluster.root.as_str())
        .collect();

    let mut fleet = Fleet::new(base.config()?.clone());
    let mut sources = Vec::new();
    for Candidate { root, clusters } in candidates.values() {
        fleet.add_root(root, clusters);
        sources.extend(clusters.iter().map(|cluster| Source {
            repository: &facts,
            root,
            cluster,
            expects_drift: roots_with_incident.contains(root.path.to_string().as_str()),
        }));
    }

    let mut by_context = match search {
        Some(search) if !search.is_offline => read_sites(repository, &fleet, &sources, search)?,
        _ => Vec::new(),
    };

    let mut found = Vec::new();
    for source in &sources {
        let id = &source.cluster.id;
        let from_sites = by_context
            .iter_mut()
            .filter_map(|site| site.remove(id))
            .collect();
        let provenance = combine_provenances(source.decide(LiveView::NotRead)?, from_sites);
        found.push(FoundSource {
            path: source.path().clone(),
            kind: if source.cluster.is_unnamed() {
                SourceKind::Values(provenance)
            } else {
                SourceKind::Root {
                    cluster: id.clone(),
                    provenance,
                }
            },
            is_in_use: source.expects_drift || source.applying_script().is_some(),
        });
    }
    found.extend(other_tools.into_iter().map(|cluster| {
        FoundSource {
            path: cluster
                .settings_files
                .last()
                .filter(|_| cluster.helm_values_entry.is_some())
                .unwrap_or(&cluster.file)
                .clone(),
            kind: SourceKind::OtherTool {
                description: format!("leeward cannot change {cluster}"),
                entry: cluster.helm_values_entry.clone(),
            },
            is_in_use: cluster.is_deployed,
        }
    }));
    Ok(found)
}

/// Returns the roots, including those that other commands leave out unless they are declared, and
/// the sources that cannot become a root.
fn find_candidates(
    base: &Deployment,
) -> anyhow::Result<(BTreeMap<RepoPath, Candidate>, Vec<&UnmanagedCluster>)> {
    let inventory = base.inventory()?;
    let mut roots: Vec<Root> = [
        inventory.discovery.roots.as_slice(),
        &inventory.unowned_roots,
    ]
    .concat();

    let possible_roots: BTreeSet<RepoPath> = inventory
        .unmanaged
        .iter()
        .filter_map(possible_root)
        .collect();
    if !possible_roots.is_empty() {
        base.with_index(|index| {
            roots.extend(possible_roots.iter().flat_map(|path| index.root_at(path)));
            Ok(())
        })?;
    }

    // Skip a root that does not build. `SetupSubject::findings` already reports it.
    let mut candidates = BTreeMap::new();
    for root in roots {
        if let Ok(clusters) = base.load_clusters_unrestricted(&root) {
            candidates
                .entry(root.path.clone())
                .or_insert(Candidate { root, clusters });
        }
    }

    let is_candidate = |path: RepoPath| candidates.contains_key(&path);
    let other_tools = inventory
        .unmanaged
        .iter()
        .filter(|cluster| !possible_root(cluster).is_some_and(is_candidate))
        .collect();
    Ok((candidates, other_tools))
}

/// Returns the root that an entry in `leeward.yaml` could make of a source.
fn possible_root(cluster: &UnmanagedCluster) -> Option<RepoPath> {
    if cluster.origin == ClusterOrigin::Manifest {
        return Some(cluster.file.parent());
    }
    let (stem, _extension) = cluster.settings_files.last()?.as_str().rsplit_once('.')?;
    RepoPath::parse(stem).ok()
}

/// Returns the answers of each context about the sources that Git does not prove.
fn read_sites(
    repository: &SetupSubject,
    fleet: &Fleet,
    sources: &[Source<'_>],
    search: &ContextSearch,
) -> anyhow::Result<Vec<Provenances>> {
    let mut assumed = Vec::new();
    for source in sources {
        if matches!(source.decide(LiveView::NotRead)?, Provenance::Assumed(_)) {
            assumed.push(*source);
        }
    }
    if assumed.is_empty() {
        return Ok(Vec::new());
    }

    // Other contexts are searched only for a first draft, or if the user names them.
    let config = fleet.config();
    let contexts: BTreeSet<String> = if repository.config.is_none() || !search.contexts.is_empty() {
        select_contexts(search)?.into_iter().collect()
    } else {
        let own = config.clusters.values().map(|entry| &entry.context);
        own.chain([&config.context]).flatten().cloned().collect()
    };

    let requests: Vec<(KubeOptions, BTreeSet<ClusterId>)> = contexts
        .into_iter()
        .map(|context| {
            let ids = assumed.iter().map(|source| source.cluster.id.clone());
            let ids = ids
                .filter(|id| fleet.check_context(id, Some(&context)).is_ok())
                .collect();
            (
                KubeOptions {
                    context: Some(context),
                    ..search.access.clone()
                },
                ids,
            )
        })
        .collect();
    let sites = repository.sites;
    let results = parallel::map(&requests, |(access, ids)| sites.observe(fleet, ids, access));

    let mut by_context = Vec::new();
    for ((access, _), result) in requests.iter().zip(results) {
        // A context that cannot be used proves nothing, so the sources stay assumed.
        let Ok(observations) = result else { continue };
        let mut provenances = sites.find_provenances(&assumed, &observations, access)?;

        // A cluster need not run in every context that was searched. So if the cluster was not
        // found here, drop a contradiction, unless `leeward.yaml` gives the cluster its own
        // context.
        provenances.retain(|id, provenance| {
            let is_found = observations
                .clusters
                .get(id)
                .is_some_and(|observation| observation.state.is_ok());
            is_found
                || config.own_context(id).is_some()
                || !matches!(provenance, Provenance::Contradicted(_))
        });
        by_context.push(provenances);
    }
    Ok(by_context)
}
