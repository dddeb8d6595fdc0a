//! Predicts how long each Backup of a cluster is retained, by the operator's rules, and decides which
//! ones a person may delete.
//!
//! A storage and its Secrets are needed as long as a Backup refers to them. Deletion times are
//! estimates, because they assume that all future backups succeed.

mod binlogs;
mod data;
#[cfg(test)]
pub(crate) mod fixture;
mod rclone;
mod restore_points;
mod review;
mod variable_check;
mod volume;

use jiff::Timestamp;

use crate::failure::Failure;
use crate::model::backup::BackupSpec;
use crate::model::cron::Cron;
use crate::model::observed::{BackupObject, BackupState, ClusterState};
use crate::model::version::{Quirk, Version, VersionRules};
use crate::redact::Resolved;
pub use binlogs::LeftBinlogs;
pub(crate) use data::BackupData;
pub(crate) use rclone::{ClusterSite, delete_file_command};
pub(crate) use review::{ALL_BACKUPS, Hold, Release, Verdict};
pub use review::{DeletionPlan, DeletionReview, Expiry, IncidentFacts, SiteRestores};
pub use variable_check::list_variable_checks;
pub(crate) use volume::{BackupVolume, describe_volumes};

pub(crate) const BACKUP_RESOURCE: &str = "perconaxtradbclusterbackups.pxc.percona.com";

/// There is no estimate for a deletion that is more scheduled runs away than this.
const MAX_ESTIMATED_RUNS: usize = 10_000;

/// An existing Backup, with the prediction of its deletion.
#[derive(Debug, Clone, PartialEq)]
pub struct RetainedBackup {
    pub backup: BackupObject,
    pub reason: RetentionReason,
    /// The number of successful runs of its schedule until retention deletes it. 0 means that it is
    /// due now.
    pub runs_left: Option<u64>,
    /// The time of that deletion, if every run succeeds.
    pub estimated_deletion: Option<Timestamp>,
    /// Whether its data stays in the storage when the object is deleted.
    pub leaves_data: bool,
    /// The Secrets that are needed to restore or delete it. Other clusters in the namespace can use
    /// them too.
    pub secrets: Vec<String>,
}

/// The reason why a Backup still exists (docs/internals/operator.md 2, 5, 12.21).
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum RetentionReason {
    /// The retention limit of its schedule will delete it eventually.
    Retention,
    /// It is not done yet, and must not be deleted until it is (docs/internals/operator.md 12.9).
    Unfinished,
    /// It is being deleted, which never finishes while its storage is down.
    Deleting,
    /// It does not belong to a schedule.
    OnDemand,
    /// It failed: retention counts and deletes only those that succeeded.
    Failed,
    /// The cluster no longer has its schedule.
    ScheduleGone,
    /// Its schedule has no retention limit.
    NoLimit,
    /// It has the labels of crVersion 1.15 or older, which the retention of newer operators does
    /// not select.
    LegacyLabels,
}

impl_as_str! { pub RetentionReason:
    Retention "retention", Unfinished "unfinished", Deleting "deleting", OnDemand "on-demand", Failed "failed",
    ScheduleGone "schedule-gone", NoLimit "no-limit", LegacyLabels "legacy-labels"
}

impl RetentionReason {
    pub(crate) fn needs_manual_deletion(self) -> bool {
        matches!(
            self,
            Self::OnDemand | Self::Failed | Self::ScheduleGone | Self::NoLimit | Self::LegacyLabels
        )
    }
}

impl RetainedBackup {
    /// Returns whether a restore can use it, provided that its storage is available.
    pub fn is_restorable(&self) -> bool {
        self.backup.is_restorable()
    }
}

/// Returns the Backups of a cluster, oldest first. If the `operator` version is unknown,
/// `crVersion` is used instead.
///
/// # Errors
/// Refuses a `spec.backup` that the operator rejects too.
pub fn list_retained(
    cluster: &ClusterState,
    backups: &[BackupObject],
    operator: Option<Version>,
    now: Timestamp,
) -> Result<Vec<RetainedBackup>, Failure> {
    let spec = cluster.backup()?;
    let cr_version = Version::parse(&cluster.cr_version).ok();
    let has_version = operator.is_some() || cr_version.is_some();
    let rules = if has_version {
        VersionRules::new(operator, cr_version).ok()
    } else {
        None
    };
    // If the version is unknown, assume that retention also deletes Backups with legacy labels, so
    // as never to promise that a backup stays.
    let prunes_legacy = rules.is_none_or(|rules| rules.has_quirk(Quirk::PrunesByLegacyLabels));

    let belongs_to_cluster = |backup: &&BackupObject| {
        backup.cluster == cluster.meta.name && backup.meta.namespace == cluster.meta.namespace
    };
    let mut cluster_backups: Vec<&BackupObject> =
        backups.iter().filter(belongs_to_cluster).collect();
    cluster_backups.sort_by_key(|backup| (backup.meta.created_at, &backup.meta.name));

    let mut retained = Vec::new();
    for &backup in &cluster_backups {
        let (reason, runs_left) = classify(backup, &spec, &cluster_backups, prunes_legacy);
        let schedule = spec
            .schedules
            .iter()
            .find(|schedule| Some(&schedule.name) == backup.schedule.as_ref());
        let cron = if cluster.is_paused {
            None
        } else {
            schedule.and_then(|schedule| Cron::parse(&schedule.cron))
        };

        retained.push(RetainedBackup {
            estimated_deletion: runs_left
                .and_then(|runs| time_after_runs(runs, cron.as_ref(), now)),
            leaves_data: backup.data_finalizer(rules.as_ref()).is_none(),
            secrets: required_secrets(backup, &spec),
            backup: backup.clone(),
            reason,
            runs_left,
        });
    }

    Ok(retained)
}

/// Returns why a Backup is retained, and the number of successful runs until it is deleted.
///
/// `cluster_backups` is sorted oldest first.
fn classify(
    backup: &BackupObject,
    spec: &BackupSpec,
    cluster_backups: &[&BackupObject],
    prunes_legacy: bool,
) -> (RetentionReason, Option<u64>) {
    if backup.meta.deletion_requested_at.is_some() {
        return (RetentionReason::Deleting, None);
    }
    if backup.state == BackupState::Failed {
        return (RetentionReason::Failed, None);
    }
    if !backup.state.is_finished() {
        return (RetentionReason::Unfinished, None);
    }
    let Some(name) = &backup.schedule else {
        return (RetentionReason::OnDemand, None);
    };
    let Some(schedule) = spec.schedule(name) else {
        return (RetentionReason::ScheduleGone, None);
    };
    let (Some(keep_count), _deletes_data) = schedule.retention() else {
        return (RetentionReason::NoLimit, None);
    };

    let is_seen_by_retention = |backup: &BackupObject| prunes_legacy || !backup.has_legacy_labels;
    if !is_seen_by_retention(backup) {
        return (RetentionReason::LegacyLabels, None);
    }

    // Retention deletes a Backup once its schedule has `keep_count` newer successful ones. Like the
    // operator, this also counts those that are being deleted.
    let newer_count = cluster_backups
        .iter()
        .filter(|other| {
            other.schedule == backup.schedule
                && other.state == BackupState::Succeeded
                && is_seen_by_retention(other)
        })
        .skip_while(|other| other.meta.name != backup.meta.name)
        .skip(1)
        .count();

    (
        RetentionReason::Retention,
        Some(keep_count.saturating_sub(newer_count as u64)),
    )
}

/// Returns the time at which a schedule will have run `runs` more times.
fn time_after_runs(runs: u64, cron: Option<&Cron>, now: Timestamp) -> Option<Timestamp> {
    match usize::try_from(runs).ok()? {
        0 => Some(now),
        runs => cron?.runs_after(now).take(MAX_ESTIMATED_RUNS).nth(runs - 1),
    }
}

/// Returns the Secrets in a Backup's status, or those of its storage if it has not started yet.
fn required_secrets(backup: &BackupObject, spec: &BackupSpec) -> Vec<String> {
    let s3 = match spec.storages.get(&backup.storage) {
        Some(storage) if backup.s3.is_null() => &storage.value["s3"],
        _ => &backup.s3,
    };
    let names = [&s3["credentialsSecret"], &s3["caBundle"]["name"]]
        .into_iter()
        .filter_map(|name| name.as_str());

    names
        .filter(|name| !name.is_empty())
        .map(|name| Resolved::new(name).to_string())
        .collect()
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    /// Returns a cluster whose schedule `daily` keeps two backups.
    fn cluster() -> Value {
        json!({
            "metadata": {"namespace": "pxc", "name": "c1"},
            "spec": {"backup": {
                "storages": {"a": {"type": "s3", "s3": {"bucket": "a", "credentialsSecret": "a-keys"}}},
                "schedule": [
                    {"name": "daily", "schedule": "0 3 * * *", "storageName": "b", "retention": {"type": "count", "count": 2}},
                    {"name": "all", "schedule": "0 4 * * *", "storageName": "b"},
                ],
            }},
        })
    }

    /// Returns a successful Backup that was created on the given day of November.
    fn backup(name: &str, day: u8, schedule: Option<&str>) -> Value {
        let mut labels = json!({});
        if let Some(schedule) = schedule {
            labels = json!({"percona.com/backup-ancestor": format!("1a2b3-{schedule}"), "percona.com/backup-type": "cron"});
        }
        json!({
            "metadata": {"namespace": "pxc", "name": name, "creationTimestamp": format!("2026-11-{day:02}T03:00:00Z"),
                "labels": labels, "finalizers": ["percona.com/delete-backup"]},
            "spec": {"pxcCluster": "c1", "storageName": "a"},
            "status": {"state": "Succeeded", "s3": {"credentialsSecret": "old-keys", "caBundle": {"name": "ca"}}},
        })
    }

    fn retained_in(cluster: &Value, backups: &[Value]) -> Vec<RetainedBackup> {
        let backups = BackupObject::from_namespace_list(backups, "1.20.0");
        list_retained(
            &ClusterState::from_value(cluster),
            &backups,
            None,
            "2026-11-22T10:00:00Z".parse().unwrap(),
        )
        .unwrap()
    }

    #[test]
    fn legacy_labels_and_finalizers_count_only_for_operators_that_know_them() {
        let mut legacy = backup("old", 20, None);
        legacy["metadata"]["labels"] =
            json!({"ancestor": "1a2b3-daily", "cluster": "c1", "type": "cron"});
        legacy["metadata"]["finalizers"] = json!(["delete-s3-backup"]);
        // (crVersion, why the Backup stays, whether deleting it leaves its data)
        let cases = [
            ("", RetentionReason::Retention, false),
            ("1.15.1", RetentionReason::Retention, false),
            ("1.16.0", RetentionReason::LegacyLabels, false),
            ("1.17.0", RetentionReason::LegacyLabels, false),
            ("1.18.0", RetentionReason::LegacyLabels, true),
        ];

        for (version, reason, leaves_data) in cases {
            let mut cluster = cluster();
            cluster["spec"]["crVersion"] = json!(version);
            let retained = retained_in(&cluster, std::slice::from_ref(&legacy)).remove(0);

            assert_eq!(
                (retained.reason, retained.leaves_data),
                (reason, leaves_data),
                "{version}"
            );
            assert_eq!(
                retained.estimated_deletion.is_some(),
                reason == RetentionReason::Retention,
                "{version}"
            );
        }
    }

    #[test]
    fn retention_deletes_the_oldest_successful_backup_first() {
        let mut deleting = backup("d0", 17, Some("daily"));
        deleting["metadata"]["deletionTimestamp"] = json!("2026-11-20T03:00:00Z");
        let mut failed = backup("d2", 19, Some("daily"));
        failed["status"]["state"] = json!("Failed");
        let backups = [
            backup("d3", 20, Some("daily")),
            backup("d1", 18, Some("daily")),
            failed,
            deleting,
        ];

        let retained = retained_in(&cluster(), &backups);
        let actual = retained.iter().map(|entry| {
            (
                entry.backup.meta.name.as_str(),
                entry.reason,
                entry.runs_left,
                entry.estimated_deletion.map(|time| time.to_string()),
            )
        });

        let day = |day: &str| Some(format!("2026-11-{day}T03:00:00Z"));
        // (name, reason, runs left, estimated deletion). Today is the 22nd, and `daily` keeps two.
        let expected = [
            ("d0", RetentionReason::Deleting, None, None),
            ("d1", RetentionReason::Retention, Some(1), day("23")),
            ("d2", RetentionReason::Failed, None, None),
            ("d3", RetentionReason::Retention, Some(2), day("24")),
        ];

        assert_eq!(actual.collect::<Vec<_>>(), expected);
        assert_eq!(
            retained
                .iter()
                .filter(|entry| entry.is_restorable())
                .count(),
            2
        );
    }

    #[test]
    fn a_surplus_backup_is_due_now_and_a_paused_cluster_has_no_estimate() {
        let backups = [18, 19, 20].map(|day| backup(&format!("d{day}"), day, Some("daily")));
        let retained = retained_in(&cluster(), &backups);
        assert_eq!(
            retained
                .iter()
                .map(|entry| entry.runs_left)
                .collect::<Vec<_>>(),
            [Some(0), Some(1), Some(2)]
        );
        assert_eq!(
            retained[0]
                .estimated_deletion
                .map(|time| time.to_string())
                .as_deref(),
            Some("2026-11-22T10:00:00Z")
        );

        let mut paused = cluster();
        paused["spec"]["pause"] = json!(true);
        assert_eq!(retained_in(&paused, &backups)[1].estimated_deletion, None);
    }

    #[test]
    fn backups_outside_a_retention_limit_are_never_pruned() {
        let mut running = backup("running", 21, Some("daily"));
        running["status"] = json!({"state": "Running"});
        let backups = [
            backup("mine", 18, None),
            backup("renamed", 19, Some("weekly")),
            backup("all", 20, Some("all")),
            running,
        ];

        let retained = retained_in(&cluster(), &backups);
        let reasons: Vec<RetentionReason> = retained.iter().map(|entry| entry.reason).collect();
        assert_eq!(
            reasons,
            [
                RetentionReason::OnDemand,
                RetentionReason::ScheduleGone,
                RetentionReason::NoLimit,
                RetentionReason::Unfinished
            ]
        );
        assert!(
            reasons[..3]
                .iter()
                .all(|reason| reason.needs_manual_deletion())
                && !reasons[3].needs_manual_deletion()
        );
        assert!(
            retained
                .iter()
                .all(|entry| entry.runs_left.is_none() && entry.estimated_deletion.is_none())
        );
    }

    #[test]
    fn a_backup_names_the_secrets_that_deleting_and_restoring_it_need() {
        let mut starting = backup("new", 21, None);
        starting["status"] = json!({});
        starting["metadata"]["finalizers"] = json!([]);
        let mut of_other_cluster = backup("other", 21, None);
        of_other_cluster["spec"]["pxcCluster"] = json!("c2");
        let retained = retained_in(
            &cluster(),
            &[backup("old", 20, None), starting, of_other_cluster],
        );

        assert_eq!(
            retained
                .iter()
                .map(|entry| entry.secrets.clone())
                .collect::<Vec<_>>(),
            [vec!["old-keys", "ca"], vec!["a-keys"]]
        );
        assert_eq!(
            retained
                .iter()
                .map(|entry| entry.leaves_data)
                .collect::<Vec<_>>(),
            [false, true]
        );
    }
}
