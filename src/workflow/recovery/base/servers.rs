//! Places the clusters of a plan on their sites, so that their servers can be compared.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::PlanContext;
use crate::model::cluster::{Cluster, ClusterId};
use crate::model::incident::Incident;
use crate::model::placement::Placement;
use crate::model::server_id::{ServerId, SiteId};
use crate::state::sites::Observations;

impl PlanContext<'_> {
    /// Reads the clusters whose servers Git does not identify. One that cannot be read keeps an
    /// identity that no other site shares.
    pub(crate) fn resolve_servers(&mut self) {
        let clusters = self
            .clusters
            .iter()
            .filter(|cluster| self.needs_live_object(cluster) && self.may_observe(&cluster.id));
        let ids: BTreeSet<ClusterId> = clusters.map(|cluster| cluster.id.clone()).collect();

        // The checks of the plan report an unusable kubeconfig.
        if !ids.is_empty()
            && let Ok(observations) = self.observe(&ids, &self.access())
        {
            self.place_clusters(&Arc::new(observations));
        }
    }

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
    pub(crate) fn place_unloaded(&self, id: &ClusterId) -> Placement {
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

    /// Returns those of `clusters` that run on the site of `--context`, or all if none does.
    pub(crate) fn prefer_selected_site<'c>(&self, clusters: &[&'c Cluster]) -> Vec<&'c Cluster> {
        let selected = self
            .request
            .context()
            .map(|name| SiteId::Context(Some(name.to_owned())));
        let mut on_site = clusters.to_vec();
        on_site.retain(|cluster| Some(&cluster.placement().site) == selected.as_ref());

        if on_site.is_empty() {
            clusters.to_vec()
        } else {
            on_site
        }
    }
}
