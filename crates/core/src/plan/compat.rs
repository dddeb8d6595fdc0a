//! Keeps programs compiling that were written against an earlier release. leeward uses none of these
//! items.

use super::ClusterPlan;
use crate::backups::LeftBinlogs;
use crate::integrity::CheckedBackup;
use crate::model::backup::Storage;
use crate::model::cluster::Cluster;
use crate::model::finding::{Finding, ids};
use crate::model::incident::{Action, Incident};
use crate::model::location::is_recorded_endpoint;
use crate::suggestion::Arguments;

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

/// A folder with binlogs whose storage a cleanup removes.
pub struct LeftoverBinlogs<'a> {
    pub storage: &'a Storage,
    /// The storages of the target that the cleanup removes.
    pub abandoned_storages: &'a [String],
    /// The successful Backups that remain, each compared with this folder and with the one in use.
    pub backups: &'a [CheckedBackup],
    /// The clusters of all roots.
    pub clusters: &'a [Cluster],
    /// Whether Git may have other clusters than these.
    pub has_unread_clusters: bool,
}

impl LeftoverBinlogs<'_> {
    /// Adds the command that prints the deletion of the binlogs to `plan`, or the reason to keep them.
    pub fn add_to_plan(&self, plan: &mut ClusterPlan) {
        let binlogs = LeftBinlogs {
            cluster: &plan.cluster.id,
            storage: self.storage,
            left_storages: &self.abandoned_storages.iter().cloned().collect(),
            backups: self.backups,
            clusters: self.clusters,
            has_unread_clusters: self.has_unread_clusters,
        };
        let hold = binlogs.find_hold();
        plan.report_binlogs(self.storage, hold.as_deref(), &Arguments::new());
    }
}
