//! The facts that `key` needs from Git: the clusters, their sites and the sources of their Secrets.

use std::collections::BTreeSet;

use super::outsiders::{Outsider, find_outsiders};
use crate::builder::Choice;
use crate::cli::{BuilderArgs, KeyArgs};
use crate::discovery::{Inventory, Root, SecretSources, SecretTree, SurveyedTree};
use crate::fleet::Fleet;
use crate::git::Repository;
use crate::model::cluster::ClusterId;
use crate::workflow::declared_clusters::Known;
use crate::workflow::recovery::{config_in, load_fleet};
use crate::workflow::roots::{builder, built};

pub(super) struct GitState {
    pub(super) known: Known,
    pub(super) fleet: Fleet,
    pub(super) sources: SecretSources,
    /// A message for each folder that may hold more clusters.
    pub(super) unread: Vec<String>,
    /// Every file of the repository.
    pub(super) paths: BTreeSet<String>,
    pub(super) outsiders: Vec<Outsider>,
    inventory: Inventory,
}

impl GitState {
    pub(super) fn read(args: &KeyArgs) -> anyhow::Result<Self> {
        let known = Known::read(&args.repo, args.base.as_deref())?;
        let repository = Repository::open(&args.repo)?;
        let tree = repository.tree(&repository.base(args.base.as_deref())?.commit)?;
        let paths = tree.walk()?;
        let surveyed = SurveyedTree::read(&tree, &paths, &tree.remote_addresses()?)?;
        let deployed = surveyed.deployed()?;
        let inventory = surveyed.inventory(&[])?;

        let broken =
            known.unread.iter().map(|(root, error)| format!("`{root}` cannot be read: {}", error.root_cause()));
        let skipped = inventory.survey.findings.iter().filter(|finding| finding.id == "kustomization-unreadable");
        let unread: Vec<String> = broken.chain(skipped.map(|finding| finding.fact.clone())).collect();

        let config = config_in(&tree)?.unwrap_or_default();
        let ids = known.clusters.iter().map(|cluster| &cluster.id);
        let contexts = ids.filter_map(|id| Some((id.clone(), config.context(id)?.to_owned()))).collect();

        let builder = builder(&BuilderArgs { builder: Choice::Auto, timeout: 60 });
        let build = |root: &Root| {
            let applied = built(&tree, root, &builder).ok()?.applied(root);
            Some(applied.objects.into_iter().map(|built| built.object).collect())
        };
        let sources = SecretSources::read(&SecretTree {
            files: &tree,
            paths: &paths,
            roots: &deployed,
            clusters: &known.clusters,
            contexts: &contexts,
            build: &build,
        })?;

        let outsiders = find_outsiders(&tree, &inventory, &builder);
        let fleet = load_fleet(&tree, &builder, config)?;
        let paths = paths.iter().map(|(path, _)| path.clone()).collect();
        Ok(Self { known, fleet, sources, unread, paths, outsiders, inventory })
    }

    /// Returns how many live clusters a cluster of Git stands for: several sites can deploy one folder.
    /// Returns `None` if an `ApplicationSet` generates any number of them.
    pub(super) fn count_deployments(&self, cluster: &ClusterId) -> Option<usize> {
        let installations = self.inventory.installations(&cluster.root);
        let distinct: BTreeSet<_> = installations.iter().map(|one| (&one.site, &one.owner.object)).collect();

        installations.iter().all(|one| !one.is_template).then_some(distinct.len().max(1))
    }
}
