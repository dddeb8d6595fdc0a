//! The warnings about a cluster that change neither answer of `check`.

use jiff::Timestamp;

use super::failover::{OutageRehearsal, check_target_choice};
use crate::integrity::Restorability;
use crate::model::backup::{BackupSpec, Schedule};
use crate::model::cluster::Cluster;
use crate::model::config::Config;
use crate::model::cron::Cron;
use crate::model::finding::{Finding, ids};
use crate::model::name::abbreviate_list;
use crate::model::observed::{BackupObject, ClusterState};
use crate::model::symptoms::has_symptoms;
use crate::model::target_entry::{TargetEntry, TargetType};
use crate::model::version::Version;
use crate::plan::has_storages_of_git;
use crate::preview::flux::find_exclusion;
use crate::redact::Resolved;

/// The first minor version of the operator whose image has the files of the time zones.
const FIRST_WITH_ZONE_FILES: u32 = 19;

/// Repeats the problem of several targets, because programs may look for it among the findings.
pub fn warn_ambiguous_target(config: &Config, outages: &[OutageRehearsal]) -> Option<Finding> {
    let choice = check_target_choice(config, outages)?;
    Some(Finding::warn(ids::TARGET_AMBIGUOUS, choice.message).optional_hint(choice.hint))
}

/// Warns if only volumes are left for an outage, because each S3 target is on the server that would fail.
pub fn warn_target_on_own_server(
    config: &Config,
    cluster: &Cluster,
    outages: &[OutageRehearsal],
) -> Option<Finding> {
    let is_s3 = |name: &str| {
        let entry = config.target(&cluster.id, name);
        entry.is_some_and(|entry| entry.r#type == TargetType::S3)
    };
    let has_s3_target = |storage: &str| {
        let mut outages = outages.iter();
        outages.any(|outage| outage.storage == storage && is_s3(&outage.target))
    };

    outages.iter().find_map(|outage| {
        let storage = cluster.backup.storages.get(&outage.storage)?;
        let is_on_its_server = |name: &&String| {
            let entry = config.target(&cluster.id, name);
            entry
                .and_then(TargetEntry::canonical_endpoint)
                .is_some_and(|endpoint| cluster.server_at(&endpoint) == cluster.server_of(storage))
        };
        let mut names = config.all_targets().map(|(name, _)| name);
        let target = names.find(is_on_its_server)?;
        // After a failover, the backups are on the target on purpose.
        if has_s3_target(&storage.name) || *target == storage.name {
            return None;
        }

        let message = format!(
            "target `{target}` is on the same server as `{}`, so an outage would send the backups to volumes, without point-in-time recovery",
            storage.name
        );
        let hint = "add a bucket on a second server to `targets` in leeward.yaml";
        Some(Finding::warn(ids::TARGET_IS_FAILED_PLACE, message).hint(hint))
    })
}

/// Warns if the live cluster is not the one that was rehearsed.
pub fn warn_drift(
    declared: &Cluster,
    live_spec: &BackupSpec,
    live_cr_version: &str,
) -> Option<Finding> {
    // The planner compares a Helm release with its live cluster itself.
    if declared.backup_source.release().is_some() {
        return None;
    }

    let difference = match &declared.cr_version {
        Some(version) if version != live_cr_version => "has another `crVersion`",
        _ if !has_storages_of_git(live_spec, &declared.backup) => "writes to other storages",
        _ => return None,
    };
    let message = format!("the failover was rehearsed from Git, but the live cluster {difference}");
    Some(
        Finding::warn(ids::LIVE_DIFFERS, message)
            .hint("check that the controller applies the cluster's folder"),
    )
}

/// Warns if Flux skips the live cluster, for example because nobody resumed it after a restore.
pub fn warn_excluded_from_flux(state: &ClusterState) -> Option<Finding> {
    let exclusion = find_exclusion(&state.value)?;
    let message = format!(
        "the live cluster has `{exclusion}`, so a Flux Kustomization would not apply a failover"
    );
    let hint = "remove that annotation or label, unless a restore or a direct change is under way";
    Some(Finding::warn(ids::CONTROLLER_SUSPENDED, message).hint(hint))
}

/// Warns about each schedule with a time zone that the operator's image cannot look up, unless one of
/// `backups` shows that it runs (docs/internals/operator.md 12.32).
pub fn warn_missing_zone_files(
    spec: &BackupSpec,
    operator: Option<Version>,
    backups: &[BackupObject],
) -> Vec<Finding> {
    let Some(operator) = operator.filter(|version| version.minor < FIRST_WITH_ZONE_FILES) else {
        return Vec::new();
    };

    let warn = |schedule: &Schedule| {
        let cron = Cron::parse(&schedule.cron)?;
        let zone = cron.zone().filter(|zone| !matches!(*zone, "" | "UTC"))?;
        let mut names = backups.iter().flat_map(|backup| &backup.schedule);
        if names.any(|name| *name == schedule.name) {
            return None;
        }

        let message = format!(
            "schedule `{}` names the time zone `{}`, but the image of operator {operator} has no zone files, so it may never run",
            schedule.name,
            Resolved::new(zone)
        );
        let hint = "write the schedule in UTC, or upgrade the operator to 1.19.0 or newer";
        Some(Finding::warn(ids::CRON_HAZARD, message).hint(hint))
    };
    spec.schedules.iter().filter_map(warn).collect()
}

/// Warns if `advance` would diagnose the cluster now.
pub fn warn_failing_backups(
    state: &ClusterState,
    backups: &[BackupObject],
    spec: &BackupSpec,
    now: Timestamp,
) -> Option<Finding> {
    if !has_symptoms(state, backups, spec, None, now) {
        return None;
    }
    let message = if state.is_in_error() {
        "the cluster is in state `error`"
    } else {
        "the latest Backup on a storage in use has failed or is stuck"
    };
    Some(Finding::warn(ids::BACKUPS_FAILING, message))
}

/// Names the damaged ones among the backups that the newest one has superseded.
pub fn warn_damaged_backups<'a>(
    older: impl Iterator<Item = (&'a str, &'a Restorability)>,
) -> Option<Finding> {
    let names: Vec<String> = older
        .filter(|(_, restorability)| restorability.damage().is_some())
        .map(|(name, _)| format!("`{name}`"))
        .collect();
    if names.is_empty() {
        return None;
    }
    let message = format!(
        "older backups cannot be restored: {}",
        abbreviate_list(&names)
    );
    Some(Finding::warn(ids::BACKUP_DAMAGED, message))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn warns_only_about_policies_that_make_flux_skip_the_cluster() {
        for (field, policy, value, is_skipped) in [
            ("annotations", "reconcile", "disabled", true),
            ("labels", "reconcile", "disabled", true),
            ("annotations", "ssa", "Ignore", true),
            ("annotations", "reconcile", "enabled", false),
            ("annotations", "prune", "disabled", false),
        ] {
            let key = format!("kustomize.toolkit.fluxcd.io/{policy}");
            let cluster = json!({"metadata": {field: {key: value}}});

            let warning = warn_excluded_from_flux(&ClusterState::from_value(&cluster));

            assert_eq!(warning.is_some(), is_skipped, "{cluster}");
        }
    }
}
