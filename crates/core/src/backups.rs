//! The Backups of a cluster that are still there: what keeps each, and until when. Whoever leaves a storage asks here what it
//! still holds. Must call a day that hangs on runs to come an estimate.

use jiff::Timestamp;

use crate::failure::Failure;
use crate::model::backup::Backup;
use crate::model::cron::Cron;
use crate::model::observed::{BackupObject, BackupState, ClusterState};
use crate::model::version::{Quirk, Rules, Version};

/// The most runs to come that are counted for an estimate.
const MOST: usize = 10_000;

/// A Backup that is still there.
#[derive(Debug, Clone, PartialEq)]
pub struct HeldBackup {
    pub backup: BackupObject,
    /// What keeps it.
    pub kept: Kept,
    /// After how many more good backups of its schedule retention deletes it; 0: at once.
    pub runs_left: Option<u64>,
    /// When that is, by the cron and if every run succeeds: an estimate.
    pub about: Option<Timestamp>,
    /// Whether its data stays when the object goes.
    pub leaves_data: bool,
    /// The Secrets that restoring and deleting it read. A Backup of another cluster of the namespace can name the same.
    pub secrets: Vec<String>,
}

/// What keeps a Backup (docs/operator.md 2, 5, 12.21).
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Kept {
    /// The retention of its schedule deletes it in time.
    Retention,
    /// It is not done yet, and must not be deleted until it is (docs/operator.md 12.9).
    Unfinished,
    /// It is being deleted; where its storage does not answer, it stays for ever.
    Deleting,
    /// No schedule made it: somebody has to delete it, as all that follow.
    OnDemand,
    /// It failed: retention counts and deletes only those that succeeded.
    Failed,
    /// The cluster no longer has its schedule.
    ScheduleGone,
    /// Its schedule keeps all.
    NoLimit,
    /// It has the labels of crVersion 1.15 or older, which the retention of newer operators does not select.
    LegacyLabels,
}

words! { Kept:
    Retention "retention", Unfinished "unfinished", Deleting "deleting", OnDemand "on-demand", Failed "failed",
    ScheduleGone "schedule-gone", NoLimit "no-limit", LegacyLabels "legacy-labels"
}

impl Kept {
    /// Returns whether it stays until somebody deletes it.
    pub fn is_for_somebody(self) -> bool {
        matches!(self, Self::OnDemand | Self::Failed | Self::ScheduleGone | Self::NoLimit | Self::LegacyLabels)
    }
}

impl HeldBackup {
    /// Returns whether a restore can use it, as long as its storage is there.
    pub fn is_restorable(&self) -> bool {
        self.backup.state == BackupState::Succeeded && self.backup.meta.deleted.is_none()
    }
}

/// Returns the Backups of a cluster that are still there, the oldest first. As long as one is left, its storage and its
/// Secrets are needed: to restore it, or to delete it. Without `operator`, its version is taken from `crVersion`.
///
/// # Errors
/// Refuses a backup block that the operator refuses too.
pub fn held(
    cluster: &ClusterState,
    backups: &[BackupObject],
    operator: Option<Version>,
    now: Timestamp,
) -> Result<Vec<HeldBackup>, Failure> {
    let block = cluster.backup()?;
    let cr_version = Version::parse(&cluster.cr_version).ok();
    // With unknown versions, never promise that a backup stays.
    let rules = operator.or(cr_version).and_then(|_| Rules::new(operator, cr_version).ok());
    let prunes_legacy = rules.is_none_or(|rules| rules.has(Quirk::PrunesByLegacyLabels));

    let is_own =
        |backup: &&BackupObject| backup.cluster == cluster.meta.name && backup.meta.namespace == cluster.meta.namespace;
    let mut own: Vec<&BackupObject> = backups.iter().filter(is_own).collect();
    own.sort_by_key(|backup| (backup.meta.created, &backup.meta.name));
    let held = |backup: &&BackupObject| {
        let (kept, runs_left) = kept(backup, &block, &own, prunes_legacy);
        let of = block.schedules.iter().find(|schedule| Some(&schedule.name) == backup.schedule.as_ref());
        let cron = of.filter(|_| !cluster.is_paused).and_then(|schedule| Cron::parse(&schedule.cron));
        HeldBackup {
            about: runs_left.and_then(|runs| about(runs, cron.as_ref(), now)),
            leaves_data: backup.data_finalizer(rules.as_ref()).is_none(),
            secrets: secrets(backup, &block),
            backup: (*backup).clone(),
            kept,
            runs_left,
        }
    };
    Ok(own.iter().map(held).collect())
}

/// Returns what keeps a Backup, and after how many more good ones of its schedule it goes; `own` are all of the cluster, the
/// oldest first. The operator counts those that it is deleting too, which are the oldest.
fn kept(backup: &BackupObject, block: &Backup, own: &[&BackupObject], prunes_legacy: bool) -> (Kept, Option<u64>) {
    let is_good = |other: &&&BackupObject| other.schedule == backup.schedule && other.state == BackupState::Succeeded;
    if backup.meta.deleted.is_some() {
        return (Kept::Deleting, None);
    }
    if backup.state == BackupState::Failed {
        return (Kept::Failed, None);
    }
    if !backup.state.is_over() {
        return (Kept::Unfinished, None);
    }
    let Some(name) = &backup.schedule else { return (Kept::OnDemand, None) };
    let Some(schedule) = block.schedule(name) else { return (Kept::ScheduleGone, None) };
    let (Some(count), _) = schedule.keeps() else { return (Kept::NoLimit, None) };
    let is_selected = |backup: &BackupObject| prunes_legacy || !backup.has_legacy_labels;
    if !is_selected(backup) {
        return (Kept::LegacyLabels, None);
    }
    let good = own.iter().filter(is_good).filter(|other| is_selected(other));
    let newer = good.skip_while(|other| other.meta.name != backup.meta.name).skip(1).count();
    (Kept::Retention, Some(count.saturating_sub(newer as u64)))
}

/// Returns when a schedule has run so many times more.
fn about(runs: u64, cron: Option<&Cron>, now: Timestamp) -> Option<Timestamp> {
    match usize::try_from(runs).ok()? {
        0 => Some(now),
        runs => cron?.runs_after(now).take(MOST).nth(runs - 1),
    }
}

/// Returns the Secrets of a Backup: those that it wrote down, else those of its storage, which it takes once it starts.
fn secrets(backup: &BackupObject, block: &Backup) -> Vec<String> {
    let storage = block.storages.get(&backup.storage).map(|storage| &storage.value["s3"]);
    let s3 = if backup.s3.is_null() { storage.unwrap_or(&backup.s3) } else { &backup.s3 };
    let names = [&s3["credentialsSecret"], &s3["caBundle"]["name"]].into_iter().filter_map(|name| name.as_str());
    names.filter(|name| !name.is_empty()).map(str::to_owned).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    /// Returns a cluster whose schedule `daily` keeps two.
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

    /// Returns a Backup that succeeded, of a day of November.
    fn backup(name: &str, day: u8, schedule: Option<&str>) -> Value {
        let mut labels = json!({});
        if let Some(schedule) = schedule {
            labels =
                json!({"percona.com/backup-ancestor": format!("1a2b3-{schedule}"), "percona.com/backup-type": "cron"});
        }
        json!({
            "metadata": {"namespace": "pxc", "name": name, "creationTimestamp": format!("2026-11-{day:02}T03:00:00Z"),
                "labels": labels, "finalizers": ["percona.com/delete-backup"]},
            "spec": {"pxcCluster": "c1", "storageName": "a"},
            "status": {"state": "Succeeded", "s3": {"credentialsSecret": "old-keys", "caBundle": {"name": "ca"}}},
        })
    }

    fn of(cluster: &Value, backups: &[Value]) -> Vec<HeldBackup> {
        let backups = BackupObject::read_all(backups, "1.20.0");
        held(&ClusterState::read(cluster), &backups, None, "2026-11-22T10:00:00Z".parse().unwrap()).unwrap()
    }

    #[test]
    fn legacy_labels_and_finalizers_count_only_for_operators_that_know_them() {
        let mut legacy = backup("old", 20, None);
        legacy["metadata"]["labels"] = json!({"ancestor": "1a2b3-daily", "cluster": "c1", "type": "cron"});
        legacy["metadata"]["finalizers"] = json!(["delete-s3-backup"]);
        let cases = [
            ("", Kept::Retention, false),
            ("1.15.1", Kept::Retention, false),
            ("1.16.0", Kept::LegacyLabels, false),
            ("1.17.0", Kept::LegacyLabels, false),
            ("1.18.0", Kept::LegacyLabels, true),
        ];

        for (version, kept, leaves_data) in cases {
            let mut cluster = cluster();
            cluster["spec"]["crVersion"] = json!(version);
            let found = of(&cluster, std::slice::from_ref(&legacy)).remove(0);

            assert_eq!((found.kept, found.leaves_data), (kept, leaves_data), "{version}");
            assert_eq!(found.about.is_some(), kept == Kept::Retention, "{version}");
        }
    }

    #[test]
    fn retention_deletes_the_oldest_first_after_as_many_good_runs_as_are_missing() {
        let mut deleting = backup("d0", 17, Some("daily"));
        deleting["metadata"]["deletionTimestamp"] = json!("2026-11-20T03:00:00Z");
        let mut failed = backup("d2", 19, Some("daily"));
        failed["status"]["state"] = json!("Failed");
        let backups = [backup("d3", 20, Some("daily")), backup("d1", 18, Some("daily")), failed, deleting];
        let found = of(&cluster(), &backups);
        let said = found.iter().map(|held| {
            (held.backup.meta.name.as_str(), held.kept, held.runs_left, held.about.map(|at| at.to_string()))
        });
        let day = |day: &str| Some(format!("2026-11-{day}T03:00:00Z"));
        let want = [
            ("d0", Kept::Deleting, None, None),
            ("d1", Kept::Retention, Some(1), day("23")),
            ("d2", Kept::Failed, None, None),
            ("d3", Kept::Retention, Some(2), day("24")),
        ];
        assert_eq!(said.collect::<Vec<_>>(), want);
        assert_eq!(found.iter().filter(|held| held.is_restorable()).count(), 2);
    }

    #[test]
    fn one_beyond_the_count_goes_at_once_and_a_paused_cluster_makes_no_estimate() {
        let backups = [18, 19, 20].map(|day| backup(&format!("d{day}"), day, Some("daily")));
        let found = of(&cluster(), &backups);
        assert_eq!(found.iter().map(|held| held.runs_left).collect::<Vec<_>>(), [Some(0), Some(1), Some(2)]);
        assert_eq!(found[0].about.map(|at| at.to_string()).as_deref(), Some("2026-11-22T10:00:00Z"));
        let mut paused = cluster();
        paused["spec"]["pause"] = json!(true);
        assert_eq!(of(&paused, &backups)[1].about, None);
    }

    #[test]
    fn nothing_prunes_what_no_schedule_counts() {
        let mut running = backup("running", 21, Some("daily"));
        running["status"] = json!({"state": "Running"});
        let backups =
            [backup("mine", 18, None), backup("renamed", 19, Some("weekly")), backup("all", 20, Some("all")), running];
        let found = of(&cluster(), &backups);
        let kept: Vec<Kept> = found.iter().map(|held| held.kept).collect();
        assert_eq!(kept, [Kept::OnDemand, Kept::ScheduleGone, Kept::NoLimit, Kept::Unfinished]);
        assert!(kept[..3].iter().all(|kept| kept.is_for_somebody()) && !kept[3].is_for_somebody());
        assert!(found.iter().all(|held| held.runs_left.is_none() && held.about.is_none()));
    }

    #[test]
    fn a_backup_names_the_secrets_that_deleting_and_restoring_it_need() {
        let mut starting = backup("new", 21, None);
        starting["status"] = json!({});
        starting["metadata"]["finalizers"] = json!([]);
        let mut others = backup("other", 21, None);
        others["spec"]["pxcCluster"] = json!("c2");
        let found = of(&cluster(), &[backup("old", 20, None), starting, others]);
        assert_eq!(
            found.iter().map(|held| held.secrets.clone()).collect::<Vec<_>>(),
            [vec!["old-keys", "ca"], vec!["a-keys"]]
        );
        assert_eq!(found.iter().map(|held| held.leaves_data).collect::<Vec<_>>(), [false, true]);
    }
}
