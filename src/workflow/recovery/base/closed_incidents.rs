//! The ended incidents of the clusters in a plan.

use std::collections::BTreeMap;

use leeward_core::model::cluster::ClusterId;
use leeward_core::model::finding::{Finding, ids};
use leeward_core::model::incident::Incident;

use super::PlanContext;
use crate::state::incidents::read_closed_incidents;

/// The incidents by the root of their cluster, or the reason why the history is unreadable.
pub(super) type ClosedIncidents = anyhow::Result<BTreeMap<String, Vec<Incident>>>;

impl PlanContext<'_> {
    /// Returns the ended incidents of a cluster. An unreadable history must not hold up a failover,
    /// so [`Self::warn_unread_history`] reports it instead.
    pub(crate) fn closed_incidents_of(&self, cluster: &ClusterId) -> Vec<Incident> {
        let by_root = self
            .closed_incidents
            .get_or_init(|| self.read_closed_incidents());
        by_root
            .iter()
            .filter_map(|by_root| by_root.get(cluster.root.as_str()))
            .flatten()
            .map(|incident| self.deployment.update_incident(incident.clone()))
            .filter(|incident| incident.cluster.matches_id(cluster))
            .collect()
    }

    pub(crate) fn warn_unread_history(&self) -> Option<Finding> {
        let error = self.closed_incidents.get()?.as_ref().err()?;
        let message = format!(
            "an earlier incident may have used the same binlog folder, because the history was not read: {error:#}"
        );
        Some(Finding::warn(ids::BINLOGS_NOT_DECLARED_EMPTY, message).hint("use a full clone"))
    }

    fn read_closed_incidents(&self) -> ClosedIncidents {
        let mut by_root: BTreeMap<String, Vec<Incident>> = BTreeMap::new();
        for incident in read_closed_incidents(self.deployment)? {
            let root = incident.cluster.root.clone();
            by_root.entry(root).or_default().push(incident);
        }
        Ok(by_root)
    }
}
