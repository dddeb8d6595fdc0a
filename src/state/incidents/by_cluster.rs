//! An index of incidents by their cluster.

use std::collections::BTreeMap;

use leeward_core::model::cluster::ClusterId;
use leeward_core::model::incident::{Incident, IncidentCluster};

#[derive(Default)]
pub(crate) struct IncidentsByCluster {
    incidents: Vec<Incident>,
    /// The indexes of `incidents`, by root and name and then by recorded namespace.
    indexes: BTreeMap<ClusterId, BTreeMap<String, Vec<usize>>>,
}

impl IncidentsByCluster {
    pub(crate) fn iter(&self) -> impl Iterator<Item = &Incident> {
        self.incidents.iter()
    }

    /// Returns the incidents of [the same cluster](IncidentCluster::is_same_cluster), in the order
    /// in which they were added.
    pub(crate) fn of(&self, cluster: &IncidentCluster) -> Vec<&Incident> {
        let Some(by_namespace) = self.indexes.get(&cluster.group_key()) else {
            return Vec::new();
        };

        // An empty namespace is unknown, and matches any other.
        let mut indexes: Vec<usize> = if cluster.namespace.is_empty() {
            by_namespace.values().flatten().copied().collect()
        } else {
            let namespaces = ["", cluster.namespace.as_str()].into_iter();
            let groups = namespaces.filter_map(|namespace| by_namespace.get(namespace));
            groups.flatten().copied().collect()
        };
        indexes.sort_unstable();
        indexes
            .into_iter()
            .map(|index| &self.incidents[index])
            .collect()
    }
}

impl FromIterator<Incident> for IncidentsByCluster {
    fn from_iter<I: IntoIterator<Item = Incident>>(incidents: I) -> Self {
        let mut all = Self::default();
        for incident in incidents {
            let by_namespace = all.indexes.entry(incident.cluster.group_key()).or_default();
            by_namespace
                .entry(incident.cluster.namespace.clone())
                .or_default()
                .push(all.incidents.len());
            all.incidents.push(incident);
        }
        all
    }
}
