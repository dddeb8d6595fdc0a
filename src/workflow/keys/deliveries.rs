//! Collects what the core needs to plan the commands that store a new key in each Secret.

use leeward_core::keys::DeliveryPlanner;
use leeward_core::keys::delivery::Delivery;

use super::context::KeyContext;
use super::users::KeyUsers;

impl KeyContext<'_> {
    /// Returns the commands or the advice for each Secret.
    pub(super) fn plan_deliveries(
        &self,
        git: &KeyUsers,
        has_token: bool,
    ) -> anyhow::Result<Vec<Delivery>> {
        // The commands run in the top folder of the repository.
        let key_file = self
            .key_file
            .map_or_default(|file| file.canonicalize().unwrap_or_else(|_| file.to_owned()));
        let kubeconfig = self
            .settings
            .kubeconfig
            .as_ref()
            .map(std::path::absolute)
            .transpose()?;
        let kubeconfig = kubeconfig.as_ref().map(|file| file.to_string_lossy());

        let found = self.live.found.iter().map(|(id, deployments)| {
            let contexts = deployments.iter().map(|live| live.client.context());
            (id, contexts.collect())
        });
        let current_context = self.settings.site_flags()[0].current_context();
        let planner = DeliveryPlanner {
            clusters: &self.scope.clusters,
            conflicts: &self.scope.conflicts,
            fleet: git.fleet,
            inventory: git.inventory,
            sources: &git.sources,
            paths: &git.paths,
            found_in: found.collect(),
            mismatched: &self.live.mismatched,
            contexts: &self.settings.contexts,
            current_context: current_context.as_deref(),
            kubeconfig: kubeconfig.as_deref(),
            key_file: &key_file.to_string_lossy(),
            has_token,
        };
        Ok(planner.plan())
    }
}
