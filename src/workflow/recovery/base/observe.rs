//! Reads the live state of the clusters in a plan.

use std::collections::BTreeSet;

use leeward_adapters::kubernetes::KubeOptions;
use leeward_core::fleet::Fleet;
use leeward_core::model::cluster::ClusterId;
use leeward_core::redact::secret_filter;

use super::PlanContext;
use crate::state::sites::Observations;

impl PlanContext<'_> {
    /// Returns the access that the flags select. A context in `leeward.yaml` takes precedence.
    pub(crate) fn access(&self) -> KubeOptions {
        let request = self.request;
        let default = || KubeOptions::new(None, None, request.build.timeout);
        request.access.clone().unwrap_or_else(default)
    }

    /// Returns whether an API server is selected for a cluster.
    pub(crate) fn may_observe(&self, id: &ClusterId) -> bool {
        let request = self.request;
        // `--confirmed-backup` and `--verdict` name a successful backup. Contexts from
        // `leeward.yaml` are then not contacted, so that the command also works offline, unless
        // the user asks for their Secrets.
        let names_backup =
            request.incident.confirmed_backup.is_some() || !request.verdicts.is_empty();
        let uses_configured = !names_backup || request.keys.reads_secrets;
        request.access.is_some() || (uses_configured && self.config.context(id).is_some())
    }

    pub(crate) fn observe(
        &self,
        ids: &BTreeSet<ClusterId>,
        access: &KubeOptions,
    ) -> anyhow::Result<Observations> {
        self.workspace.sites().observe(&self.fleet()?, ids, access)
    }

    /// Returns the fleet of the base, including the roots that `--cluster` leaves out.
    pub(crate) fn fleet(&self) -> anyhow::Result<Fleet> {
        // Add the plan's own roots last. The plan may have loaded a root that does not build as it
        // is committed, such as one with a stale overlay.
        let mut fleet = if self.has_all_roots && self.inventory.unowned_roots.is_empty() {
            secret_filter().declare_all_roots();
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
