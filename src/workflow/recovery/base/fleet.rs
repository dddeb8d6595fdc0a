//! Loads the [`Fleet`]: all database clusters that a revision deploys, from all of its roots
//! (deployed folders). The fleet tells clusters with the same name on different API servers apart.

use std::collections::BTreeSet;

use super::BaseState;
use super::root::LoadedRoot;
use crate::builder::Builder;
use crate::discovery::{IndexedTree, Root};
use crate::fleet::Fleet;
use crate::git::Tree;
use crate::kustomize::restrict::Restrictor;
use crate::model::config::Config;
use crate::workflow::roots::BrokenRoot;
use crate::workflow::unread::{GitReading, UnreadSource};

/// The clusters of a revision, and the sources whose clusters it lacks.
#[derive(Default)]
pub(crate) struct SurveyedFleet {
    pub fleet: Fleet,
    pub unread: Vec<UnreadSource>,
}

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

    let mut fleet = Fleet::new(config);
    add_roots(&mut fleet, tree, builder, roots);
    Ok(fleet)
}

/// Like [`load_fleet`], for a result that has to cover every cluster.
pub(crate) fn survey_fleet(
    tree: &Tree<'_>,
    builder: &Builder,
    config: Config,
) -> anyhow::Result<SurveyedFleet> {
    let paths = tree.walk()?;
    let inventory = IndexedTree::read(tree, &paths, &tree.remote_addresses()?)?.inventory(&[])?;
    let mut roots = inventory.unowned_roots.clone();
    roots.extend_from_slice(&inventory.discovery.roots);

    let mut fleet = Fleet::new(config);
    let broken_roots = add_roots(&mut fleet, tree, builder, roots);
    let reading = GitReading {
        files: tree,
        paths: &paths,
        builder,
        config: fleet.config(),
        inventory: &inventory,
        broken_roots: &broken_roots,
        clusters: Some(fleet.clusters().collect()),
    };
    let unread = reading.list_unread();
    Ok(SurveyedFleet { fleet, unread })
}

/// Adds the clusters of `roots`, and returns the roots that do not build.
fn add_roots(
    fleet: &mut Fleet,
    tree: &Tree<'_>,
    builder: &Builder,
    roots: Vec<Root>,
) -> Vec<BrokenRoot> {
    let root_paths: BTreeSet<_> = roots.iter().map(|root| root.path.clone()).collect();
    // These builds are not part of the command's result, so its report does not list them.
    let builder = builder.fork();

    let mut broken_roots = Vec::new();
    for mut root in roots {
        // Build without a load restrictor, so that no cluster is missed because of it.
        root.restrictor = Restrictor::None;
        // Leave out nested roots, whose clusters would otherwise be counted twice.
        root.manifests.retain(|path| !root_paths.contains(path));

        match LoadedRoot::load(tree, &builder, root.clone()) {
            Ok(loaded) => fleet.add_root(&loaded.root, &loaded.clusters),
            Err(error) => {
                fleet.mark_incomplete();
                broken_roots.push(BrokenRoot { root, error });
            }
        }
    }

    broken_roots
}

impl BaseState<'_> {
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
