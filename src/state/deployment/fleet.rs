//! Computes the [`Fleet`] of a commit, which tells clusters with the same name on different sites
//! apart.

use std::sync::Arc;

use leeward_adapters::threads::parallel;
use leeward_core::discovery::{Inventory, Root};
use leeward_core::fleet::Fleet;
use leeward_core::model::cluster::Cluster;
use leeward_core::model::config::Config;
use leeward_core::redact::secret_filter;

use super::{BrokenRoot, BuiltFleet, Deployment, RootResults, cached};
use crate::state::unread::UnreadSource;

/// The clusters of a commit, and the sources whose clusters it lacks.
pub(crate) struct SurveyedFleet {
    pub(crate) fleet: Arc<Fleet>,
    pub(crate) unread: Vec<UnreadSource>,
}

impl Deployment {
    /// Returns all clusters. A root that does not build makes the fleet incomplete.
    ///
    /// # Errors
    /// Fails if Git or `leeward.yaml` cannot be read.
    pub(crate) fn fleet(&self) -> anyhow::Result<&Arc<Fleet>> {
        Ok(&self.cached_fleet()?.fleet)
    }

    /// Like [`Self::fleet`], with other settings than those of the commit.
    pub(crate) fn fleet_with_config(&self, config: Config) -> anyhow::Result<Fleet> {
        let (fleet, _broken_roots) = self.build_fleet(self.add_former_ids(config))?;
        Ok(fleet)
    }

    /// Like [`Self::fleet`], for a result that has to cover every cluster.
    pub(crate) fn survey_fleet(&self) -> anyhow::Result<SurveyedFleet> {
        let BuiltFleet {
            fleet,
            broken_roots,
        } = self.cached_fleet()?;
        let unread = self.list_unread(RootResults {
            config: fleet.config(),
            inventory: self.inventory()?,
            broken_roots,
            clusters: Some(fleet.clusters().collect()),
        })?;
        Ok(SurveyedFleet {
            fleet: Arc::clone(fleet),
            unread,
        })
    }

    fn cached_fleet(&self) -> anyhow::Result<&BuiltFleet> {
        cached(&self.fleet, || {
            let (fleet, broken_roots) = self.build_fleet(self.config()?.clone())?;
            Ok(BuiltFleet {
                fleet: Arc::new(fleet),
                broken_roots,
            })
        })
        .inspect_err(|_| secret_filter().declare_unread_root())
    }

    fn build_fleet(&self, config: Config) -> anyhow::Result<(Fleet, Vec<BrokenRoot>)> {
        Ok(collect_fleet(self.inventory()?, config, |roots| {
            parallel::map_on_cores(roots, |root| self.load_clusters_unrestricted(root))
        }))
    }
}

/// Returns the fleet and the roots that it lacks. `load` returns one result for each root.
pub(crate) fn collect_fleet(
    inventory: &Inventory,
    config: Config,
    load: impl FnOnce(&[&Root]) -> Vec<anyhow::Result<Vec<Cluster>>>,
) -> (Fleet, Vec<BrokenRoot>) {
    // No controller in Git deploys an unowned root, but one that is configured elsewhere may.
    let roots: Vec<&Root> = inventory
        .unowned_roots
        .iter()
        .chain(&inventory.discovery.roots)
        .collect();

    let mut fleet = Fleet::new(config);
    let mut broken_roots = Vec::new();
    for (&root, result) in roots.iter().zip(load(&roots)) {
        match result {
            Ok(clusters) => fleet.add_root(root, &clusters),
            Err(error) => {
                fleet.mark_incomplete();
                broken_roots.push(BrokenRoot {
                    root: root.clone(),
                    error,
                });
            }
        }
    }
    secret_filter().declare_all_roots();
    (fleet, broken_roots)
}
