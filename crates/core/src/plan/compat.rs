//! Keeps programs compiling that were written against an earlier release. leeward uses none of these
//! items.

use super::ClusterPlan;
use crate::model::finding::{Finding, ids};
use crate::model::incident::{Action, Incident};
use crate::model::location::is_recorded_endpoint;

/// Returns the newest incident with this action and endpoint.
pub fn find_open_incident<'a>(
    known: impl Iterator<Item = &'a Incident>,
    action: Action,
    endpoint: &str,
) -> Option<&'a Incident> {
    let matching = known.filter(|incident| {
        incident.action == action && is_recorded_endpoint(&incident.affected.endpoint, endpoint)
    });
    matching.max_by(|a, b| a.opened_at.cmp(&b.opened_at))
}

impl ClusterPlan {
    /// Refuses the plan if the cluster's name is only assumed. Call this if no live cluster has it.
    pub fn refuse_assumed_name(&mut self) {
        let release = self.cluster.backup_source.release();
        if !release.is_some_and(|release| release.is_name_assumed) {
            return;
        }

        let message = format!(
            "no live cluster has the assumed name `{}`",
            self.cluster.id.name
        );
        let hint = "name the release and its namespace under `helmValues` in leeward.yaml";
        self.findings
            .push(Finding::refuse(ids::HELM_LIVE_DIFFERS, message).hint(hint));
    }
}
