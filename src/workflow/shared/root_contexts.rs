//! Chooses the kubeconfig context in which each root (deployed folder) is previewed.

use std::collections::{BTreeMap, BTreeSet};

use leeward_core::discovery::{Root, Site};
use leeward_core::fleet::Fleet;
use leeward_core::model::cluster::ClusterId;
use leeward_core::model::config::Config;
use leeward_core::model::path::RepoPath;
use leeward_core::preview::changed_roots::ChangedRoot;

use crate::state::Deployment;

/// The source of a root's live objects.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum RootContext<'a> {
    /// The current context of the kubeconfig.
    Current,
    Named(&'a str),
    /// There are several sites, and nothing shows which one has the root.
    Unknown,
}

/// Groups the roots by their context. `find_owner` returns the contexts in which a root's owner has
/// been read. If there are any, the root goes to one of them.
pub(crate) fn group_by_context<'a>(
    base: &Deployment,
    fleet: &'a Fleet,
    changed: Vec<ChangedRoot>,
    find_owner: impl Fn(&ChangedRoot) -> Vec<&'a str>,
) -> anyhow::Result<BTreeMap<RootContext<'a>, Vec<ChangedRoot>>> {
    let roots = changed.iter().map(|change| &change.root);
    let contexts = find_contexts(base, fleet.config(), fleet.clusters(), roots)?;

    let mut groups: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for change in changed {
        let in_git = contexts[&change.built.path];
        let found = find_owner(&change);
        let context = match (in_git, found.first()) {
            (RootContext::Named(name), _) if found.contains(&name) => in_git,
            (_, Some(name)) => RootContext::Named(name),
            (_, None) => in_git,
        };
        groups.entry(context).or_default().push(change);
    }
    Ok(groups)
}

/// Returns the context of each of `roots`.
///
/// A root with a database cluster has the context of that cluster. Any other root has the context
/// of the database clusters that Git deploys to the same site, or else the default context.
///
/// # Errors
/// Fails if `base` cannot be read.
pub(crate) fn find_contexts<'a, 'b>(
    base: &Deployment,
    config: &'a Config,
    clusters: impl Iterator<Item = &'b ClusterId>,
    roots: impl Iterator<Item = &'b Root>,
) -> anyhow::Result<BTreeMap<RepoPath, RootContext<'a>>> {
    let default = (config.context.as_deref()).map_or(RootContext::Current, RootContext::Named);

    let mut contexts: BTreeMap<RepoPath, RootContext<'a>> = BTreeMap::new();
    for id in clusters {
        let context = contexts.entry(id.root.clone()).or_insert(default);
        if let Some(own) = config.own_context(id) {
            *context = RootContext::Named(own);
        }
    }

    let others: Vec<Root> = roots
        .filter(|root| !contexts.contains_key(&root.path))
        .cloned()
        .collect();
    if !others.is_empty() {
        let known: BTreeSet<RootContext<'a>> = contexts.values().copied().collect();
        let fallback = match Vec::from_iter(known).as_slice() {
            [_, _, ..] if default == RootContext::Current => RootContext::Unknown,
            _ => default,
        };
        let inferred = infer_from_sites(base, &contexts, &others)?;
        for root in others {
            let context = inferred.get(&root.path).copied();
            contexts.insert(root.path, context.unwrap_or(fallback));
        }
    }
    Ok(contexts)
}

/// Returns the context of each of `roots` whose sites all have the same one.
fn infer_from_sites<'a>(
    base: &Deployment,
    known: &BTreeMap<RepoPath, RootContext<'a>>,
    roots: &[Root],
) -> anyhow::Result<BTreeMap<RepoPath, RootContext<'a>>> {
    let inventory = base.inventory_including(roots)?;

    let mut by_site: BTreeMap<&Site, RootContext<'a>> = BTreeMap::new();
    for (path, &context) in known {
        for installation in inventory.installations(path) {
            let entry = by_site.entry(&installation.site).or_insert(context);
            if *entry != context {
                *entry = RootContext::Unknown;
            }
        }
    }

    let mut inferred = BTreeMap::new();
    for root in roots {
        let contexts: BTreeSet<Option<&RootContext<'a>>> = (inventory.installations(&root.path))
            .iter()
            .map(|installation| by_site.get(&installation.site))
            .collect();
        if let &[Some(&context)] = Vec::from_iter(contexts).as_slice()
            && context != RootContext::Unknown
        {
            inferred.insert(root.path.clone(), context);
        }
    }
    Ok(inferred)
}
