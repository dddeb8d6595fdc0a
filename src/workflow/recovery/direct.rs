//! Reads what [`leeward_core::direct_script`] needs for the script of `plan --direct`.

use std::collections::BTreeMap;

use leeward_adapters::kubernetes::KubeOptions;
use leeward_core::direct_script::{
    DirectScript, Kubectl, Parents, Suspender, check_changes_cluster,
};
use leeward_core::discovery;
use leeward_core::suggestion::SuggestedCommand;

use super::Recovery;
use crate::state::deployment::read_clusters;
use crate::state::sites::access_for;

/// The inputs of the script besides the plan.
pub(crate) struct DirectOptions<'a> {
    /// The values of `--context` and `--kubeconfig`.
    pub(crate) access: KubeOptions,
    /// The context of controllers that deploy to another API server.
    pub(crate) controller_context: Option<&'a str>,
    /// The command that brings the same change into Git.
    pub(crate) propose: SuggestedCommand,
}

impl Recovery {
    /// Returns the lines of a script that suspends the controllers and changes the clusters as the
    /// plan does.
    ///
    /// # Errors
    /// Refuses if a command could reach the wrong API server or show a secret, and if no cluster
    /// changes.
    pub(crate) fn render_direct_script(
        &self,
        options: &DirectOptions<'_>,
    ) -> anyhow::Result<Vec<String>> {
        check_changes_cluster(&self.plan)?;

        let base = &self.deployment;
        let tree = base.tree()?;
        let mut roots = base.deployed_roots()?.to_vec();
        roots.extend(self.roots.iter().map(|(root, _)| root.clone()));

        let inventory = base.inventory_including(&roots)?;
        let fleet = base.fleet_with_config(self.config.clone())?;
        let suspender = Suspender {
            parents: Parents::new(&tree, &roots, &inventory),
            inventory: &inventory,
            controller_context: options.controller_context,
            has_application_set: discovery::any_manifest_contains(
                &tree,
                base.paths()?,
                "ApplicationSet",
            )?,
        };

        let mut base_clusters = BTreeMap::new();
        for (root, built) in &self.roots {
            base_clusters.extend(
                read_clusters(root, built)?
                    .into_iter()
                    .map(|cluster| (cluster.id.clone(), (root, cluster))),
            );
        }

        let changed_ids = self
            .plan
            .clusters
            .iter()
            .filter(|plan| !plan.changes_on_merge.is_empty())
            .map(|plan| &plan.cluster.id);
        let access_by_cluster: BTreeMap<_, _> = changed_ids
            .map(|id| (id, access_for(&self.config, id, &options.access)))
            .collect();

        let script = DirectScript {
            fleet: &fleet,
            suspender,
            base_clusters,
            patched_clusters: access_by_cluster
                .iter()
                .map(|(id, access)| (*id, to_kubectl(access)))
                .collect(),
            live_clusters: &self.live_clusters,
            current_context: options.access.current_context(),
            propose: &options.propose,
        };
        script.render(&self.plan)
    }
}

pub(super) fn to_kubectl(access: &KubeOptions) -> Kubectl<'_> {
    Kubectl {
        context: access.context.as_deref(),
        kubeconfig: access.kubeconfig.as_deref(),
    }
}
