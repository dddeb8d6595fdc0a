//! Loads the [`Fleet`] of a revision.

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
    let discovered = IndexedTree::read(tree, &files, &tree.remote_addresses()?)?;
    let survey = discovered.discover()?;
    // A controller that is configured elsewhere may deploy these roots to another site.
    let mut roots = discovered.unowned_roots(&survey)?;
    roots.extend(survey.roots);

    let paths: BTreeSet<_> = roots.iter().map(|root| root.path.clone()).collect();
    // These builds are not part of the command's result, so its report does not list them.
    let builder = builder.fork();

    let mut fleet = Fleet::new(config);
    for mut root in roots {
        // A cluster counts whichever load restrictor its controller uses, and counts for its innermost root only.
        root.restrictor = Restrictor::None;
        root.manifests.retain(|path| !paths.contains(path));

        match LoadedRoot::load(tree, &builder, root) {
            Ok(loaded) => fleet.add_root(&loaded.root, &loaded.clusters),
            Err(_) => fleet.mark_incomplete(),
        }
    }

    Ok(fleet)
}

impl BaseState<'_> {
    /// Warns about each configured context whose key matches no cluster, unless a cluster may be unread.
    pub(crate) fn find_unused_contexts(&self) -> Vec<Finding> {
        if !self.has_all_roots || !self.broken.is_empty() || !self.inventory.unowned.is_empty() {
            return Vec::new();
        }

        let is_used = |key: &str| {
            self.clusters
                .iter()
                .any(|cluster| cluster.id.matches_selector(key))
                || self
                    .inventory
                    .unmanaged
                    .iter()
                    .any(|cluster| cluster.matches_selector(key))
        };

        let unused = self
            .config
            .clusters
            .iter()
            .filter(|(key, entry)| entry.context.is_some() && !is_used(key));
        let messages = unused.map(|(key, _)| {
            format!(
                "`{}` in leeward.yaml matches no cluster, so its `context` has no effect",
                key.escape_debug()
            )
        });

        messages
            .map(|message| Finding::warn("context-ignored", message))
            .collect()
    }

    /// Returns the fleet of the base, including the roots that `--cluster` leaves out.
    pub(crate) fn fleet(&self) -> anyhow::Result<Fleet> {
        let mut fleet = if self.has_all_roots && self.inventory.unowned.is_empty() {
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
        if !self.broken.is_empty() {
            fleet.mark_incomplete();
        }

        Ok(fleet)
    }
}
