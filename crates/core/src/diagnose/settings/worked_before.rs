//! Decides whether the failing storage ever worked with its current settings.
//!
//! A wrong port and an outage give the same error, but only an outage is a reason to move backups.
//! The settings that Backups record in their status are the best evidence. Then come an upload
//! of the binlog collector or one earlier in the log, and the age of the settings in Git.

use jiff::{SignedDuration, Timestamp};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::failing_storage::FailingStorage;
use super::settings_evidence::{
    CommitSummary, DeclaredStorage, EarlierSettings, SettingsEvidence, SettingsHistory, format_time,
};
use super::storage_settings::{SettingChange, StorageSettings, may_be_a_setting};
use crate::diagnose::diagnosis::Diagnosis;
use crate::diagnose::evidence::Evidence;
use crate::diagnose::objects::history::{LocationHistory, is_collector_failing};
use crate::diagnose::objects::observed::{BACKUPS_LABEL, Observed};
use crate::model::cause::{Cause, Side};
use crate::model::cron::Cron;
use crate::model::observed::{BackupObject, BackupState};

/// Without Backups, a commit of at most this age is taken as the cause.
const RECENT_AGE: SignedDuration = SignedDuration::from_hours(3 * 24);
/// Settings of this age are assumed to have had backups.
const ESTABLISHED_AGE: SignedDuration = SignedDuration::from_hours(7 * 24);
/// The delay with which the operator may create a scheduled Backup.
const SCHEDULE_DELAY: SignedDuration = SignedDuration::from_mins(5);
/// A Backup this soon after the creation of a storage without schedules counts as its first one.
const FIRST_MANUAL_BACKUP: SignedDuration = SignedDuration::from_hours(24);

/// Whether the storage ever worked with its current settings, and the evidence for that.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct WorkedBefore {
    /// The answer. Only `yes` shows an outage.
    pub(crate) answer: TrackRecord,
    /// The evidence in a sentence.
    pub(crate) reason: String,
    /// The changed settings that can explain the failure, the likeliest first.
    #[serde(default)]
    pub(crate) changes: Vec<SettingChange>,
    /// The commit that changed the settings or added the storage.
    pub(crate) commit: Option<CommitSummary>,
    /// A time since which Git has had the same settings, if that is long enough for backups to have
    /// run. It does not show that they succeeded.
    pub(crate) unchanged_since: Option<Timestamp>,
    /// The part of Git's history that was not searched, and why.
    pub(crate) unchecked: Option<String>,
}

/// The record of a storage with its current settings.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum TrackRecord {
    /// A backup or an upload has succeeded with these settings.
    #[serde(rename = "yes")]
    Worked,
    /// Every backup with these settings has failed.
    #[serde(rename = "no")]
    NeverWorked,
    /// A setting changed between the last success and the first failure, or, if no Backups were
    /// read, shortly before the diagnosis.
    #[serde(rename = "changed")]
    Changed,
    /// The evidence does not show it.
    #[serde(rename = "unknown")]
    Unknown,
}

impl WorkedBefore {
    fn new(answer: TrackRecord, reason: impl Into<String>) -> Self {
        Self {
            answer,
            reason: reason.into(),
            changes: Vec::new(),
            commit: None,
            unchanged_since: None,
            unchecked: None,
        }
    }
}

/// Returns whether Git's history could tell an outage from a mistake in this diagnosis.
pub fn needs_git_history(diagnosis: &Diagnosis, evidence: &Evidence) -> bool {
    let settings = SettingsEvidence::default();
    let storage = FailingStorage::new(diagnosis, evidence, &settings);
    find_track_record(diagnosis, evidence, &storage, &settings)
        .is_some_and(|record| record.answer != TrackRecord::Worked)
}

/// Determines whether the storage ever worked with its current settings. Returns `None` if no
/// setting of the storage can explain the cause.
pub(crate) fn find_track_record(
    diagnosis: &Diagnosis,
    evidence: &Evidence,
    storage: &FailingStorage<'_>,
    settings: &SettingsEvidence,
) -> Option<WorkedBefore> {
    let leading = &diagnosis.leading_suspect;
    if !may_be_a_setting(leading.cause) {
        return None;
    }

    let git = GitRecord::select(storage, settings);
    let backups = StorageBackups::new(evidence, storage, leading.cause);
    let history = git.as_ref().ok().map(|git| git.history);
    let from_log = || {
        let reason = "the log shows a successful upload before the error";
        (leading.has_earlier_upload).then(|| WorkedBefore::new(TrackRecord::Worked, reason))
    };

    let mut record = (backups.as_ref())
        .and_then(|backups| backups.compare_with_last_success(history))
        .or_else(|| backups.as_ref()?.find_binlog_upload())
        .or_else(from_log)
        .or_else(|| backups.as_ref()?.find_failure_from_start(history))
        .or_else(|| Some(git.as_ref().ok()?.judge_age(leading.cause)))
        .unwrap_or_else(|| {
            WorkedBefore::new(TrackRecord::Unknown, unknown_reason(evidence, storage))
        });

    let is_explained = record.answer == TrackRecord::Worked
        || record.commit.is_some()
        || record.unchanged_since.is_some();
    if !is_explained {
        record.unchecked = match git {
            Ok(git) => git.describe_limit(),
            Err(reason) => reason,
        };
    }
    Some(record)
}

/// Returns the newest failed Backup and the changes since, if the current settings have not failed
/// yet. Its error may already be fixed then.
pub(crate) fn find_untried_changes<'a>(
    diagnosis: &Diagnosis,
    evidence: &'a Evidence,
    storage: &'a FailingStorage<'a>,
) -> Option<(&'a str, Vec<SettingChange>)> {
    let backups = StorageBackups::new(evidence, storage, diagnosis.leading_suspect.cause)?;
    let has_failed_probe = (diagnosis.probes.iter())
        .any(|probe| probe.storage == storage.name && probe.cause.side() != Side::None);
    let newest = *backups.failures.last()?;
    let changes = backups.changes_since(newest)?;
    let is_untried = !changes.is_empty()
        && storage.name.as_ref() == Some(&newest.storage)
        && !has_failed_probe
        && !is_collector_failing(backups.observed);
    is_untried.then_some((&newest.meta.name, changes))
}

fn unknown_reason(evidence: &Evidence, storage: &FailingStorage<'_>) -> &'static str {
    match &evidence.observed {
        None => "no Backups were read",
        Some(observed) if observed.failed_to_read(BACKUPS_LABEL) => "the Backups could not be read",
        Some(_) if storage.has_only_binlogs => {
            "no Backup records an upload by the current binlog collector"
        }
        Some(_) => "no successful Backup at this address exists, but one may have been deleted",
    }
}

/// The Backups of the live cluster, for comparing their recorded settings with the current settings
/// of the failing storage.
struct StorageBackups<'a> {
    observed: &'a Observed,
    name: &'a str,
    /// `None` if the cluster could not be read, or no longer has the storage.
    current: Option<&'a StorageSettings>,
    cause: Cause,
    /// The failed and stuck Backups since the last success at the endpoint, oldest first.
    failures: Vec<&'a BackupObject>,
}

impl<'a> StorageBackups<'a> {
    fn new(evidence: &'a Evidence, storage: &'a FailingStorage<'a>, cause: Cause) -> Option<Self> {
        let observed = evidence.observed.as_ref()?;
        let name = storage.name.as_deref()?;
        let history = LocationHistory::new(observed, &observed.storage_location(name));
        Some(Self {
            observed,
            name,
            current: storage.settings.as_ref(),
            cause,
            failures: history.failing_backups,
        })
    }

    /// Returns how the current settings differ from those of `backup`, if both are known.
    fn changes_since(&self, backup: &BackupObject) -> Option<Vec<SettingChange>> {
        let recorded = StorageSettings::from_backup(backup)?;
        // Without the cluster object, the newest failure shows the settings that are in use.
        let last_used = || StorageSettings::from_backup(self.failures.last()?);
        let current = self.current.cloned().or_else(last_used)?;
        Some(current.changes_since(&recorded, self.cause))
    }

    /// Returns the newest successful Backup of this storage, or of another with the same settings.
    fn last_success(&self) -> Option<&'a BackupObject> {
        let location = self.observed.storage_location(self.name);
        let has_same_settings = |backup: &BackupObject| match self.changes_since(backup) {
            Some(changes) => changes.is_empty(),
            None => self.observed.storage_location(&backup.storage) == location,
        };
        self.observed.backups.iter().rfind(|backup| {
            backup.state == BackupState::Succeeded
                && (backup.storage == self.name || has_same_settings(backup))
        })
    }

    fn compare_with_last_success(&self, history: Option<&SettingsHistory>) -> Option<WorkedBefore> {
        let success = self.last_success()?;
        let time = (success.ended_at())
            .map_or_else(String::new, |time| format!(" ({})", format_time(time)));
        let Some(changes) = self.changes_since(success) else {
            let reason = format!("a backup to this storage has succeeded{time}");
            return Some(WorkedBefore::new(TrackRecord::Worked, reason));
        };
        if changes.is_empty() {
            let reason = format!("a backup has succeeded with the same settings{time}");
            return Some(WorkedBefore::new(TrackRecord::Worked, reason));
        }

        let commit = history
            .filter(|history| matches!(history.before, EarlierSettings::Different(_)))
            .map(|history| history.commit.clone());
        let change = describe_change(commit.as_ref(), &changes);
        let first_failure = self.failures.first();
        let failed_before_change = first_failure.is_some_and(|failure| {
            let had_old_settings = self.changes_since(failure).as_ref() == Some(&changes);
            let failed_at = failure.meta.created_at.unwrap_or(Timestamp::MAX);
            had_old_settings || (commit.iter()).any(|commit| commit.committed_at > failed_at)
        });

        let record = if failed_before_change {
            let reason = format!(
                "no backup has succeeded since {change}; backups failed before that too, so the old settings may not help"
            );
            WorkedBefore::new(TrackRecord::NeverWorked, reason)
        } else {
            let reason = format!("after the last successful backup{time}, {change}");
            WorkedBefore::new(TrackRecord::Changed, reason)
        };
        Some(WorkedBefore {
            changes,
            commit,
            ..record
        })
    }

    /// Checks whether the collector has uploaded binlogs to this storage. Its pod never changes its
    /// settings, so a restorable time after the pod's creation shows that they have worked.
    fn find_binlog_upload(&self) -> Option<WorkedBefore> {
        if self.observed.backup_spec.as_ref()?.active_pitr_storage() != Some(self.name) {
            return None;
        }

        let collectors = self.observed.collectors.iter();
        let created_at = collectors.filter_map(|pod| pod.meta.created_at).max()?;
        let backups = self.observed.backups.iter();
        let restorable_until = backups
            .filter_map(|backup| backup.latest_restorable_time)
            .max()?;

        let time = format_time(restorable_until);
        let reason = format!("the same collector pod has uploaded binlogs (up to {time})");
        (restorable_until > created_at).then(|| WorkedBefore::new(TrackRecord::Worked, reason))
    }

    /// Checks whether the very first backup to the storage is among the failures. Otherwise,
    /// successful Backups may have existed and been deleted.
    fn find_failure_from_start(&self, history: Option<&SettingsHistory>) -> Option<WorkedBefore> {
        let failed_at = self.failures.first()?.meta.created_at?;
        let schedules = self.observed.backup_spec.as_ref()?.schedules_on(self.name);
        let crons: Vec<String> = schedules.map(|schedule| schedule.cron.clone()).collect();
        let is_first_backup = |start: Timestamp| {
            let Some(first_run) = runs_after(&crons, start).min() else {
                return crons.is_empty() && failed_at.duration_since(start) <= FIRST_MANUAL_BACKUP;
            };
            failed_at.duration_since(first_run) <= SCHEDULE_DELAY
        };

        let added_by = history
            .filter(|history| history.before == EarlierSettings::NoStorage)
            .map(|history| history.commit.clone())
            .filter(|commit| is_first_backup(commit.committed_at));
        let start = if let Some(commit) = &added_by {
            format!("{commit} added the storage")
        } else {
            let created_at = self.observed.cluster.as_ref()?.meta.created_at;
            let created_at = created_at.filter(|time| is_first_backup(*time))?;
            format!("the cluster was created ({})", format_time(created_at))
        };

        let reason = format!("no backup to this address has succeeded since {start}");
        Some(WorkedBefore {
            commit: added_by,
            ..WorkedBefore::new(TrackRecord::NeverWorked, reason)
        })
    }
}

/// The history of the storage in one cluster of Git.
struct GitRecord<'a> {
    storage: &'a DeclaredStorage,
    history: &'a SettingsHistory,
    now: Timestamp,
}

impl<'a> GitRecord<'a> {
    /// Returns the history that holds for every cluster in question, or else the reason why there
    /// is none, if it is worth showing.
    fn select(
        storage: &FailingStorage<'a>,
        settings: &SettingsEvidence,
    ) -> Result<Self, Option<String>> {
        let mut records: Vec<Self> = (storage.declared.iter())
            .filter_map(|storage| {
                Some(Self {
                    storage,
                    history: storage.history.as_ref()?,
                    now: settings.read_at,
                })
            })
            .collect();
        records.sort_by_key(|record| record.history.commit.committed_at);

        let Some(newest) = records.pop() else {
            let differs_from_live = storage.declared.len() < settings.declared.len();
            let reason = "Git's history: the live cluster has other settings than Git";
            return Err((settings.unchecked.clone()).or(differs_from_live.then(|| reason.into())));
        };
        let agrees = |other: &Self| {
            other.history == newest.history || (other.is_established() && newest.is_established())
        };
        if records.iter().all(agrees) {
            return Ok(newest);
        }
        Err(Some(format!(
            "Git's history, which differs between the clusters with this storage; the newest is that of `{}`: select one with `--cluster`",
            newest.storage.cluster
        )))
    }

    fn age(&self) -> SignedDuration {
        self.now.duration_since(self.history.commit.committed_at)
    }

    /// Returns whether the storage has schedules, and at most one run was due since the commit.
    fn is_first_run(&self) -> bool {
        let runs = runs_after(&self.storage.crons, self.history.commit.committed_at);
        !self.storage.crons.is_empty() && runs.filter(|run| *run <= self.now).count() <= 1
    }

    fn is_established(&self) -> bool {
        self.age() >= ESTABLISHED_AGE && !self.is_first_run()
    }

    /// Judges by the age of the settings alone.
    fn judge_age(&self, cause: Cause) -> WorkedBefore {
        let commit = &self.history.commit;
        let since = format_time(commit.committed_at);
        let unknown = |reason: String| WorkedBefore::new(TrackRecord::Unknown, reason);
        if self.is_established() {
            return WorkedBefore {
                unchanged_since: Some(commit.committed_at),
                ..unknown(format!(
                    "Git has had the same settings since at least {since}"
                ))
            };
        }

        match &self.history.before {
            EarlierSettings::Different(earlier) => {
                let changes = self.storage.settings.changes_since(earlier, cause);
                let is_recent = self.age() <= RECENT_AGE || self.is_first_run();
                let answer = if is_recent {
                    TrackRecord::Changed
                } else {
                    TrackRecord::Unknown
                };
                let change = describe_change(Some(commit), &changes);
                WorkedBefore {
                    changes,
                    commit: Some(commit.clone()),
                    ..WorkedBefore::new(answer, format!("{change}; no later success is known"))
                }
            }
            EarlierSettings::NoStorage => WorkedBefore {
                commit: Some(commit.clone()),
                ..unknown(format!("{commit} added the storage; no success is known"))
            },
            EarlierSettings::NoCluster | EarlierSettings::Unchecked(_) => unknown(format!(
                "Git shows these settings only since {since}; no success is known"
            )),
        }
    }

    fn describe_limit(&self) -> Option<String> {
        let EarlierSettings::Unchecked(reason) = &self.history.before else {
            return None;
        };
        let commit = self.history.commit.short_id();
        Some(format!("Git's history before commit {commit}: {reason}"))
    }
}

/// Returns the next two runs of each schedule after `start`.
fn runs_after(crons: &[String], start: Timestamp) -> impl Iterator<Item = Timestamp> {
    let crons = crons.iter().filter_map(|cron| Cron::parse(cron));
    crons.flat_map(move |cron| cron.runs_after(start).take(2).collect::<Vec<_>>())
}

fn describe_change(commit: Option<&CommitSummary>, changes: &[SettingChange]) -> String {
    let changes = list_changes(changes);
    match commit {
        Some(commit) => format!("{commit} changed {changes}"),
        None => format!("the settings changed: {changes}"),
    }
}

pub(crate) fn list_changes(changes: &[SettingChange]) -> String {
    let changes: Vec<String> = changes.iter().map(ToString::to_string).collect();
    changes.join(", ")
}
