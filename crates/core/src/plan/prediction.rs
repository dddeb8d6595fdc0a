//! Compares the cluster that the chart model predicts from Git with the live one, before a plan
//! relies on the prediction.
//!
//! Only the settings that decide where and when backups go are compared. The API server and the
//! chart fill in defaults for the others.

use serde_json::Value;

use super::ClusterPlan;
use crate::model::backup::{BackupSpec, Schedule, Storage};
use crate::model::cluster::Cluster;
use crate::model::finding::{Finding, ids};
use crate::model::json_fields::items;
use crate::model::observed::ClusterState;
use crate::model::substitution::has_variable_or_placeholder;
use crate::model::version::Version;
use crate::suggestion::{Flag, Subcommand, SuggestedCommand, placeholder};

impl ClusterPlan {
    /// Refuses the plan if `live` differs from `current`, the cluster in the base, for no known
    /// reason. Unless Helm creates the cluster, only the encryption of its backups is compared.
    pub fn check_prediction(&mut self, current: &Cluster, live: &ClusterState) {
        let Ok(live_spec) = live.backup() else {
            return;
        };
        self.check_live_encryption(&live_spec);
        let Some(release) = current.backup_source.release() else {
            return;
        };

        self.check_unread_settings(&live_spec);

        let allows_other_storages = !release.unread.is_empty();
        let differences = |spec: &BackupSpec| {
            let spec = current.fill_unread_settings(spec, &live_spec);
            find_differences(&spec, &live_spec, allows_other_storages)
        };
        let mut paths = differences(&current.backup);

        // If Git gives the chart version as a range, any version in it may be installed. Compare
        // the minor versions, because the operator's behaviour depends on them.
        let minor = |text: &str| Version::parse(text).ok().map(|version| version.minor);
        if let Some(running) = minor(&live.cr_version)
            && current.cr_version.as_deref().and_then(minor) != Some(running)
        {
            let message = format!(
                "the live cluster has `crVersion: {}`, but the chart version in Git gives {}",
                live.cr_version.escape_debug(),
                current.cr_version.as_deref().unwrap_or("none")
            );
            let hint =
                "pin the installed chart version in Git, or as `chartVersion` in leeward.yaml";
            self.findings
                .push(Finding::refuse(ids::HELM_LIVE_DIFFERS, message).hint(hint));
        }
        if paths.is_empty() {
            return;
        }

        let are_manual_edits = paths.iter().all(|path| is_edited_by_hand(live, path));
        paths.truncate(3);
        let paths = paths.join("`, `");
        let finding = if differences(&self.desired_spec).is_empty() {
            Finding::note(
                ids::HELM_LIVE_DIFFERS,
                "the live cluster already has the planned settings",
            )
        } else if differences(&self.cluster.backup).is_empty() {
            let message = format!("the live cluster does not have the merged stage yet: `{paths}`");
            Finding::warn(ids::HELM_LIVE_DIFFERS, message)
        } else if are_manual_edits {
            let message = format!(
                "somebody has edited `{paths}` of the live cluster with kubectl. Helm may keep that edit \
                 or report a conflict when it applies this change"
            );
            Finding::warn(ids::HELM_LIVE_DIFFERS, message)
                .hint("after the merge, check that the release is ready, and undo the edit if it has stayed")
        } else {
            let message = format!(
                "the live cluster differs from the Helm values in Git at `{paths}`: values that leeward \
                 cannot see, a failed upgrade or a manual edit may override this change too"
            );
            let plan_by_hand = SuggestedCommand::leeward(Subcommand::Plan)
                .switch(Flag::MANUAL)
                .flag(Flag::CLUSTER, current.id.namespaced_name())
                .flag(Flag::STORAGE, placeholder("NAME"))
                .flag(Flag::CONTEXT, placeholder("NAME"));
            Finding::refuse(ids::HELM_LIVE_DIFFERS, message).hint(plan_by_hand)
        };
        self.findings.push(finding);
    }
}

/// Returns whether `kubectl edit` or `kubectl patch` has written a field at or below `path` in
/// `spec.backup`. Such a difference says nothing about the values of the release.
fn is_edited_by_hand(live: &ClusterState, path: &str) -> bool {
    const MANAGERS: [&str; 2] = ["kubectl-edit", "kubectl-patch"];

    let owns_path = |entry: &Value| {
        let backup = &entry["fieldsV1"]["f:spec"]["f:backup"];
        // The name of a storage can contain dots.
        let keys = path.splitn(2, '.');
        let owned = keys.fold(backup, |fields, key| &fields[format!("f:{key}")]);
        !owned.is_null()
    };
    items(&live.value["metadata"]["managedFields"])
        .iter()
        .filter(|entry| MANAGERS.iter().any(|manager| entry["manager"] == *manager))
        .any(owns_path)
}

/// Returns the paths in `spec.backup` at which `live` differs from `predicted`.
fn find_differences(
    predicted: &BackupSpec,
    live: &BackupSpec,
    allows_other_storages: bool,
) -> Vec<String> {
    let mut paths = Vec::new();

    for (name, storage) in &predicted.storages {
        if !(live.storages.get(name)).is_some_and(|other| is_same_storage(storage, other)) {
            paths.push(format!("storages.{name}"));
        }
    }
    if !allows_other_storages {
        let others = (live.storages.keys()).filter(|name| !predicted.storages.contains_key(*name));
        paths.extend(others.map(|name| format!("storages.{}", name.escape_debug())));
    }

    let mut schedules = predicted.schedules.iter().zip(&live.schedules);
    if predicted.schedules.len() != live.schedules.len()
        || !schedules.all(|(schedule, other)| is_same_schedule(schedule, other))
    {
        paths.push("schedule".to_owned());
    }
    if !matches(predicted.active_pitr_storage(), live.active_pitr_storage()) {
        paths.push("pitr".to_owned());
    }
    paths
}

fn is_same_storage(predicted: &Storage, live: &Storage) -> bool {
    let fields = [
        "bucket",
        "container",
        "prefix",
        "endpointUrl",
        "credentialsSecret",
    ];

    predicted.kind() == live.kind()
        && (fields.iter())
            .all(|field| matches(predicted.string_field(field), live.string_field(field)))
}

fn is_same_schedule(predicted: &Schedule, live: &Schedule) -> bool {
    let pairs = [
        (&predicted.name, &live.name),
        (&predicted.cron, &live.cron),
        (&predicted.storage, &live.storage),
    ];
    pairs
        .iter()
        .all(|(predicted, live)| matches(Some(predicted), Some(live)))
}

/// A placeholder, or a Flux variable whose value is not in Git, matches any value.
fn matches(predicted: Option<&str>, live: Option<&str>) -> bool {
    predicted == live || predicted.is_some_and(has_variable_or_placeholder)
}
