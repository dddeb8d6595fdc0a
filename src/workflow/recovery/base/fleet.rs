//! Loads the [`Fleet`]: all database clusters that a revision deploys, from all of its roots
//! (deployed folders). The fleet tells clusters with the same name on different API servers apart.

use std::collections::BTreeSet;

use super::BaseState;
use super::root::LoadedRoot;
use crate::builder::Builder;
use crate::discovery::IndexedTree;
use crate::fleet::Fleet;
use crate::git::Tree;
use crate::kustomize::restrict::Restrictor;
use crate::model::config::Config;
use crate::model::finding::Finding;

/// Builds every root that has a cluster. A root that does not build makes the fleet incomplete.
///
/// # Errors
/// Fails if Git cannot be read.
pub fn load_fleet(tree: &Tree<'_>, builder: &Builder, config: Config) -> anyhow::Result<Fleet> {
    let files = tree.walk()?;
    let index = IndexedTree::read(tree, &files, &tree.remote_addresses()?)?;
    let discovery = index.discover()?;
    // No Flux or Argo CD object in Git deploys an unowned root, but one that is configured
    // elsewhere may.
    let mut roots = index.unowned_roots(&discovery)?;
    roots.extend(discovery.roots);

    let root_paths: BTreeSet<_> = roots.iter().map(|root| root.path.clone()).collect();
    // These builds are not part of the command's result, so its report does not list them.
    let builder = builder.fork();

    let mut fleet = Fleet::new(config);
    for mut root in roots {
        // Build without a load restrictor, so that no cluster is missed because of it.
        root.restrictor = Restrictor::None;
        // Leave out nested roots, whose clusters would otherwise be counted twice.
        root.manifests.retain(|path| !root_paths.contains(path));

        match LoadedRoot::load(tree, &builder, root) {
            Ok(loaded) => fleet.add_root(&loaded.root, &loaded.clusters),
            Err(_) => fleet.mark_incomplete(),
        }
    }

    Ok(fleet)
}

impl BaseState<'_> {
    /// Warns about each entry of `clusters` in `leeward.yaml` that sets a context but matches no
    /// cluster. Does not warn if the entry could be about a cluster that this run has not read.
    pub(crate) fn find_unused_contexts(&self) -> Vec<Finding> {
        let knows_all_clusters = self.has_all_roots
            && self.broken_roots.is_empty()
            && self.inventory.unowned_roots.is_empty();
        if !knows_all_clusters {
            return Vec::new();
        }

        let ids = self.clusters.iter().map(|cluster| &cluster.id);
        let unused = self.config.unmatched_context_keys(ids).filter(|selector| {
            !(self.inventory.unmanaged.iter()).any(|cluster| cluster.matches_selector(selector))
        });
        let messages = unused.map(|selector| {
            format!(
                "`{}` in leeward.yaml matches no cluster, so its `context` has no effect",
                selector.escape_debug()
            )
        });

        messages
            .map(|message| Finding::warn("context-ignored", message))
            .collect()
    }

    /// Returns the fleet of the base, including the roots that `--cluster` leaves out.
    pub(crate) fn fleet(&self) -> anyhow::Result<Fleet> {
        // If this run has built every root, the loop below adds all clusters without another build.
        let mut fleet = if self.has_all_roots && self.inventory.unowned_roots.is_empty() {
            Fleet::new(self.config.clone())
        } else {
            load_fleet(
                &self.repository.tree(&self.base.commit)?,
                self.builder,
                self.config.clone(),
            )?
        };

        for (path, built) in &self.roots {
            fleet.add_root(&built.root, self.clusters_of(path));
        }
        if !self.broken_roots.is_empty() {
            fleet.mark_incomplete();
        }

        Ok(fleet)
    }
}
