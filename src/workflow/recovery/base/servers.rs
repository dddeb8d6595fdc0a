//! Determines the `Placement` of each cluster in a plan: its site, and the endpoints that only its
//! live object shows. One endpoint can lead to different storage servers on different sites, so the
//! servers can be compared only after the clusters are "placed".

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use leeward_adapters::kubernetes::KubeOptions;
use leeward_core::model::cluster::{Cluster, ClusterId};
use leeward_core::model::incident::Incident;
use leeward_core::model::placement::Placement;
use leeward_core::model::server_id::{ServerId, SiteId};

use super::PlanContext;
use crate::state::sites::Observations;

/// The time limit for reading the clusters outside a plan. They are needed only for a warning, so a
/// site that does not answer must not delay the recovery.
const OTHER_SITES_LIMIT: Duration = Duration::from_secs(5);

impl PlanContext<'_> {
    /// Places the clusters of the loaded roots.
    pub(crate) fn resolve_servers(&mut self) {
        let observations = self.observe_servers(&self.clusters, &self.access());
        self.place_clusters(&Arc::new(observations));
    }

    /// Places clusters whose roots this plan has not loaded.
    pub(crate) fn resolve_other_servers(&self, mut clusters: Vec<&mut Cluster>) {
        let mut flags = self.access();
        flags.time_limit = flags.time_limit.min(OTHER_SITES_LIMIT);
        let observations = self.observe_servers(clusters.iter().map(|cluster| &**cluster), &flags);

        for cluster in &mut clusters {
            cluster.set_placement(self.place_unloaded(&cluster.id));
            if let Some(observation) = observations.clusters.get(&cluster.id) {
                cluster.set_placement(observation.place(cluster, &self.config, &flags));
            }
        }
    }

    /// Reads the live objects of the clusters whose storage servers cannot be identified from Git
    /// alone. A cluster that cannot be read keeps a server identity that no other site shares.
    fn observe_servers<'c>(
        &self,
        clusters: impl IntoIterator<Item = &'c Cluster>,
        flags: &KubeOptions,
    ) -> Observations {
        let ids: BTreeSet<ClusterId> = clusters
            .into_iter()
            .filter(|cluster| self.needs_live_object(cluster) && self.may_observe(&cluster.id))
            .map(|cluster| cluster.id.clone())
            .collect();
        if ids.is_empty() {
            return Observations::default();
        }

        // Ignore an unusable kubeconfig here. The later checks of the plan report it.
        self.observe(&ids, flags).unwrap_or_default()
    }

    /// Returns whether Git alone cannot identify the cluster's storage servers. Either an endpoint
    /// is unresolved, or it depends on the site and `leeward.yaml` gives the cluster no context.
    fn needs_live_object(&self, cluster: &Cluster) -> bool {
        let is_site_assumed = self.config.own_context(&cluster.id).is_none();
        let mut storages = cluster.backup.storages.values();
        cluster.has_unresolved_endpoint()
            || (is_site_assumed
                && storages.any(|storage| cluster.server_of(storage).depends_on_site()))
    }

    /// Places the observed clusters, and keeps the observations for later steps.
    pub(crate) fn place_clusters(&mut self, observations: &Arc<Observations>) {
        let flags = self.access();
        for cluster in &mut self.clusters {
            if let Some(observation) = observations.clusters.get(&cluster.id) {
                cluster.set_placement(observation.place(cluster, &self.config, &flags));
            }
        }
        self.observations = Arc::clone(observations);
    }

    /// Places a cluster whose root this plan has not loaded.
    fn place_unloaded(&self, id: &ClusterId) -> Placement {
        let has_namesake = self.short_name_counts.contains_key(&id.namespaced_name());
        if has_namesake && self.config.own_context(id).is_none() {
            return Placement::new(SiteId::Root(id.root.clone()));
        }

        let context = self.config.resolve_context(id, self.request.context());
        Placement::new(SiteId::Context(context.map(str::to_owned)))
    }

    /// Identifies the server that an incident is about.
    pub(crate) fn failed_server(&self, incident: &Incident) -> ServerId {
        self.incident_server_at(incident, &incident.affected.endpoint)
    }

    /// Identifies the server that the cluster of an incident reaches at `endpoint`.
    pub(crate) fn incident_server_at(&self, incident: &Incident, endpoint: &str) -> ServerId {
        if let Some(cluster) = self.find_cluster(incident) {
            return cluster.server_at(endpoint);
        }

        let id = incident.cluster.id();
        self.place_unloaded(&id)
            .server_at(endpoint, id.namespace.as_deref())
    }
}
