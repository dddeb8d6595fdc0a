//! Guards for the storage settings from unread Helm values, which only the live cluster shows.

use super::missing_location::require_locations;
use crate::model::backup::{BackupSpec, Storage};
use crate::model::finding::{Finding, ids};
use crate::model::incident::{Incident, Stage};
use crate::plan::ClusterPlan;
use crate::plan::binlog_switch::refuse_missing_secret;
use crate::redact::Resolved;

impl ClusterPlan {
    /// Checks the settings that were unknown when the plan was made from Git.
    pub(in crate::plan) fn check_unread_settings(&mut self, live: &BackupSpec) {
        let Some(incident) = &self.incident else {
            return;
        };
        if self.cluster.unread_values().is_empty() || self.is_refused() {
            return;
        }

        let desired = self.cluster.fill_unread_settings(&self.desired_spec, live);
        self.findings.extend(match incident.stage {
            Stage::Protect => check_target_endpoint(incident, &desired),
            Stage::Failback => check_binlog_secret(&desired),
            Stage::Resume | Stage::Cleanup => None,
        });
        require_locations(
            &desired,
            |storage| !storage.has_location(),
            &mut self.findings,
        );
    }
}

/// Refuses a target on the endpoint that the backups leave.
fn check_target_endpoint(incident: &Incident, desired: &BackupSpec) -> Option<Finding> {
    if incident.action.is_in_place() {
        return None;
    }

    let endpoint_of = |name: &String| desired.storages.get(name).map(Storage::endpoint);
    let destination = &incident.destination;
    let endpoint = (destination.storages.iter())
        .chain([&destination.binlog_storage])
        .find_map(endpoint_of)?;
    let storage = (incident.affected.storages.iter())
        .find(|name| endpoint_of(name).as_ref() == Some(&endpoint))?;

    let message = format!(
        "target `{}` is on `{}`, as is `{storage}` in the live cluster",
        destination.target,
        Resolved::new(endpoint)
    );
    Some(
        Finding::refuse(ids::TARGET_IS_FAILED_PLACE, message)
            .hint("choose a target on another endpoint"),
    )
}

/// Refuses binlogs on a storage without a Secret.
fn check_binlog_secret(desired: &BackupSpec) -> Option<Finding> {
    let storage = desired.storages.get(desired.active_pitr_storage()?)?;
    (storage.credentials_secret().is_none()).then(|| refuse_missing_secret(storage))
}
