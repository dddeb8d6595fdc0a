//! Reads the live state of the clusters in a plan.

use std::collections::BTreeSet;

use super::PlanContext;
use crate::fleet::Fleet;
use crate::kubernetes::KubeOptions;
use crate::model::cluster::ClusterId;
use crate::state::sites::Observations;

impl PlanContext<'_> {
    pub(crate) fn observe(
        &self,
        ids: &BTreeSet<ClusterId>,
        access: &KubeOptions,
    ) -> anyhow::Result<Observations> {
        self.sites.observe(&self.fleet()?, ids, access)
    }

    /// Returns the fleet of the base, including the roots that `--cluster` leaves out.
    pub(crate) fn fleet(&self) -> anyhow::Result<Fleet> {
        // The plan may read a root that does not build as committed, so its own roots come last.
        let mut fleet = if self.has_all_roots && self.inventory.unowned_roots.is_empty() {
            Fleet::new(self.config.clone())
        } else {
            self.deployment.fleet_with_config(self.config.clone())?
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
