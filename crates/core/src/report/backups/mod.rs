//! The report of `leeward backups`: the backups of a cluster, and how long each one is kept.
//!
//! Storages that are no longer written to come first: they cannot be removed from the cluster's
//! manifest while backups still need them.

mod deletions;
mod list;
mod volumes;

use std::collections::BTreeSet;

use jiff::Timestamp;
use serde::Serialize;

use super::clock::format_duration;
use super::phrases::pluralize;
use super::writer::TextWriter;
use super::{Report, StyledText, next_step};
use crate::backups::{BackupVolume, Expiry, Hold, RetainedBackup, RetentionReason, Verdict};
use crate::model::quantity::format_size;
use crate::suggestion::Hint;
pub use deletions::DeletionsReport;
pub use list::{BackupsList, ClusterBackups};

const HEADERS: [&str; 6] = ["BACKUP", "STORAGE", "STATE", "AGE", "SIZE", "STAYS UNTIL"];

/// The backups of a cluster.
#[derive(Debug, Clone, Serialize)]
pub struct BackupsReport {
    /// `NAMESPACE/NAME`.
    pub cluster: String,
    /// The kubeconfig context and the API server that the Backup objects were read from.
    #[serde(rename = "live")]
    pub read_from: String,
    /// The time that the ages of the backups are relative to.
    #[serde(rename = "at")]
    pub read_at: Timestamp,
    /// The storages that backups are on.
    pub storages: Vec<StorageSummary>,
    /// The backups, the oldest first.
    pub backups: Vec<RetainedBackupReport>,
    /// How to delete the backups that are no longer needed.
    #[serde(flatten)]
    pub deletions: DeletionsReport,
    /// The errors of reads that failed.
    #[serde(rename = "trouble")]
    pub read_errors: Vec<String>,
    /// With `--copy-to` or `--delete-script`, the shell script. It replaces the text output.
    #[serde(rename = "script")]
    pub copy_script: Option<String>,
    /// The command that the user should run next.
    #[serde(flatten, serialize_with = "next_step::serialize")]
    pub next: Option<Hint>,
}

/// A storage that backups are on.
#[derive(Debug, Clone, Serialize)]
pub struct StorageSummary {
    pub name: String,
    /// Whether a schedule or the binlog collector writes there.
    #[serde(rename = "is_used")]
    pub is_written_to: bool,
    /// The number of Backup objects on this storage.
    #[serde(rename = "backups")]
    pub backup_count: usize,
    /// The number of backups that stay until a user deletes them.
    #[serde(rename = "for_somebody")]
    pub kept_indefinitely_count: usize,
    /// The estimated time at which retention deletes the last backup that expires by itself.
    #[serde(rename = "about")]
    pub estimated_deletion: Option<Timestamp>,
    /// The Secrets that these Backups need.
    pub secrets: BTreeSet<String>,
}

/// A backup and its retention.
#[derive(Debug, Clone, Serialize)]
pub struct RetainedBackupReport {
    pub(crate) name: String,
    pub(crate) storage: String,
    pub(crate) schedule: Option<String>,
    /// `status.state`.
    pub(crate) state: String,
    pub(crate) created: Option<Timestamp>,
    pub(crate) completed: Option<Timestamp>,
    pub(crate) destination: String,
    /// The total size of its objects; null if the storage was not listed.
    pub(crate) bytes: Option<u64>,
    /// The reason why it is kept: `retention`, `on-demand`, `failed`, `schedule-gone`, `no-limit`,
    /// `legacy-labels`, `unfinished`, `deleting`.
    #[serde(rename = "kept")]
    pub(crate) retention_reason: &'static str,
    /// The number of further successful runs of its schedule after which retention deletes it.
    pub(crate) runs_left: Option<u64>,
    /// The time of that deletion, assuming that every run succeeds.
    #[serde(rename = "about")]
    pub(crate) estimated_deletion: Option<Timestamp>,
    /// Whether its data stays in the storage when the Backup object is deleted.
    pub(crate) leaves_data: bool,
    /// Present if the backup is on a volume.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) volume: Option<BackupVolume>,
    /// Present for a successful backup on a volume: its Restore, as YAML.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) restore_manifest: Option<String>,
    /// Whether it succeeded and is not being deleted.
    #[serde(skip)]
    pub(crate) is_restorable: bool,
    /// The text of the column `STAYS UNTIL`.
    #[serde(skip)]
    pub(crate) stays_until: String,
}

impl RetainedBackupReport {
    /// `verdict` is what a deletion script follows for this Backup.
    pub fn new(retained: &RetainedBackup, bytes: Option<u64>, verdict: Option<&Verdict>) -> Self {
        let backup = &retained.backup;
        Self {
            name: backup.meta.name.clone(),
            storage: backup.storage.clone(),
            schedule: backup.schedule.clone().filter(|name| !name.is_empty()),
            state: backup.state.to_string(),
            created: backup.meta.created_at,
            completed: backup.completed_at,
            destination: backup.resolved_destination().to_string(),
            bytes,
            retention_reason: retained.reason.as_str(),
            runs_left: retained.runs_left,
            estimated_deletion: retained.estimated_deletion,
            leaves_data: retained.leaves_data,
            volume: None,
            restore_manifest: None,
            is_restorable: retained.is_restorable(),
            stays_until: verdict
                .filter(|_| retained.reason.needs_manual_deletion())
                .and_then(describe_verdict)
                .unwrap_or_else(|| describe_retention(retained)),
        }
    }
}

impl StorageSummary {
    /// Summarizes the backups on the storage `name`.
    pub fn new(name: &str, is_written_to: bool, retained: &[RetainedBackup]) -> Self {
        let on_storage: Vec<&RetainedBackup> = retained
            .iter()
            .filter(|retained| retained.backup.storage == name)
            .collect();
        Self {
            name: name.to_owned(),
            is_written_to,
            backup_count: on_storage.len(),
            kept_indefinitely_count: on_storage
                .iter()
                .filter(|retained| retained.reason.needs_manual_deletion())
                .count(),
            estimated_deletion: on_storage
                .iter()
                .filter_map(|retained| retained.estimated_deletion)
                .max(),
            secrets: on_storage
                .iter()
                .flat_map(|retained| retained.secrets.clone())
                .collect(),
        }
    }

    /// Explains why a storage that is no longer written to is still needed.
    fn describe_remaining_backups(&self) -> String {
        let mut parts = Vec::new();
        if self.kept_indefinitely_count > 0 {
            parts.push(pluralize(
                self.kept_indefinitely_count,
                "stays until you delete it",
                "stay until you delete them",
            ));
        }

        let expiring_count = self.backup_count - self.kept_indefinitely_count;
        if expiring_count > 0 {
            let last_day = self
                .estimated_deletion
                .map_or_default(|time| format!(", the last about {}", format_day(time)));
            parts.push(pluralize(expiring_count, "expires", "expire") + &last_day);
        }

        let backups = pluralize(self.backup_count, "backup needs it", "backups need it");
        format!(
            "Storage `{}` is no longer written to. {backups}: {}",
            self.name,
            parts.join(", ")
        )
    }
}

/// Formats an estimate as a date. A time of day would suggest too much precision.
fn format_day(time: Timestamp) -> String {
    time.strftime("%Y-%m-%d").to_string()
}

/// Says how long to keep a Backup that the operator never deletes, according to the review for
/// `--delete-script`. Returns `None` if that verdict has no specific text.
fn describe_verdict(verdict: &Verdict) -> Option<String> {
    Some(match verdict {
        Ok(_) => "--delete-script deletes it".to_owned(),
        Err(Hold::Retention(schedule, Expiry::At(time))) => {
            format!(
                "keep until about {}, as {schedule} would",
                format_day(*time)
            )
        }
        Err(Hold::Retention(schedule, _)) => format!("keep it, as {schedule} would"),
        Err(Hold::RestorePoints(Expiry::At(time))) => {
            format!("keep until about {}: test backup", format_day(*time))
        }
        Err(Hold::Incident(id)) => format!("keep while incident {id} is open"),
        Err(Hold::Restore(name)) => format!("keep for Restore {name}"),
        Err(_) => return None,
    })
}

fn describe_retention(retained: &RetainedBackup) -> String {
    let schedule = retained
        .backup
        .schedule
        .as_deref()
        .filter(|name| !name.is_empty())
        .unwrap_or("its schedule");
    let description = match (
        retained.reason,
        retained.runs_left,
        retained.estimated_deletion,
    ) {
        (RetentionReason::Retention, Some(0), _) => {
            format!("retention of {schedule} deletes it now")
        }
        (RetentionReason::Retention, _, Some(time)) => {
            format!("about {}, by retention of {schedule}", format_day(time))
        }
        (RetentionReason::Retention, runs, None) => {
            format!(
                "{} of {schedule}",
                pluralize(
                    runs.unwrap_or_default(),
                    "more good backup",
                    "more good backups"
                )
            )
        }
        (RetentionReason::Unfinished, ..) => "not finished".to_owned(),
        (RetentionReason::Deleting, ..) => "being deleted; needs its storage for that".to_owned(),
        (RetentionReason::OnDemand, ..) if retained.backup.tested_change.is_some() => {
            "test backup: see --delete-script".to_owned()
        }
        (RetentionReason::OnDemand, ..) => "you delete it: on-demand".to_owned(),
        (RetentionReason::Failed, ..) => "you delete it: failed".to_owned(),
        (RetentionReason::ScheduleGone, ..) => {
            format!("you delete it: {schedule} was removed from the schedules")
        }
        (RetentionReason::LegacyLabels, ..) => {
            "you delete it: retention ignores its old labels".to_owned()
        }
        (RetentionReason::NoLimit, ..) => format!("you delete it: {schedule} keeps all"),
    };

    let keeps_data = retained.reason == RetentionReason::Retention && retained.leaves_data;
    if keeps_data {
        format!("{description}; its data stays")
    } else {
        description
    }
}

impl Report for BackupsReport {
    const KIND: &'static str = "Backups";

    fn heading(&self) -> String {
        format!("Backups of {}", self.cluster)
    }

    fn styled_text(&self, _with_details: bool) -> StyledText {
        if let Some(script) = &self.copy_script {
            return StyledText::plain(script.clone());
        }

        let mut writer = TextWriter::default();
        self.write_backups(&mut writer);
        writer.next_commands(&self.next);
        writer.finish()
    }
}

impl BackupsReport {
    fn write_backups(&self, writer: &mut TextWriter) {
        if self.backups.is_empty() {
            writer.line(&format!(
                "No backup of {} on {}.",
                self.cluster, self.read_from
            ));
        }
        for storage in self
            .storages
            .iter()
            .filter(|storage| !storage.is_written_to)
        {
            writer.sentence(&storage.describe_remaining_backups());
        }

        let age = |backup: &RetainedBackupReport| {
            backup
                .created
                .map(|time| format_duration(self.read_at.duration_since(time).as_secs()))
        };
        let or_dash = |text: Option<String>| text.unwrap_or_else(|| "-".to_owned());
        let row = |backup: &RetainedBackupReport| {
            vec![
                backup.name.clone(),
                backup.storage.clone(),
                backup.state.clone(),
                or_dash(age(backup)),
                or_dash(backup.bytes.map(format_size)),
                backup.stays_until.clone(),
            ]
        };

        if !self.backups.is_empty() {
            writer.table(&HEADERS, self.backups.iter().map(row));
        }

        volumes::write_volumes(writer, &self.cluster, &self.backups);
        writer.rows("unchecked", &self.read_errors);
        self.deletions.write(writer);
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::model::observed::BackupObject;

    /// Returns a backup of the schedule `daily`, without a forecast of its deletion.
    fn kept_because(reason: RetentionReason) -> RetainedBackup {
        let labels = json!({"percona.com/backup-ancestor": "1a2b3-daily"});
        RetainedBackup {
            backup: BackupObject::from_value(&json!({"metadata": {"name": "b", "labels": labels}})),
            reason,
            runs_left: None,
            estimated_deletion: None,
            leaves_data: false,
            secrets: Vec::new(),
        }
    }

    #[test]
    fn a_verdict_replaces_only_the_advice_to_delete_a_backup() {
        let until = Expiry::At("2031-01-01T03:00:00Z".parse().unwrap());
        let verdict = Err(Hold::Retention("yearly".to_owned(), until));
        let describe = |reason| {
            RetainedBackupReport::new(&kept_because(reason), None, Some(&verdict)).stays_until
        };

        assert_eq!(
            describe(RetentionReason::ScheduleGone),
            "keep until about 2031-01-01, as yearly would"
        );
        assert_eq!(
            describe(RetentionReason::Retention),
            describe_retention(&kept_because(RetentionReason::Retention))
        );
    }

    #[test]
    fn describes_how_long_each_backup_is_kept() {
        let expiring = || RetainedBackup {
            runs_left: Some(1),
            estimated_deletion: Some("2026-11-23T03:00:00Z".parse().unwrap()),
            ..kept_because(RetentionReason::Retention)
        };

        for (backup, expected) in [
            (expiring(), "about 2026-11-23, by retention of daily"),
            (
                RetainedBackup {
                    leaves_data: true,
                    ..expiring()
                },
                "about 2026-11-23, by retention of daily; its data stays",
            ),
            (
                RetainedBackup {
                    runs_left: Some(2),
                    estimated_deletion: None,
                    ..expiring()
                },
                "2 more good backups of daily",
            ),
            (
                RetainedBackup {
                    runs_left: Some(0),
                    ..expiring()
                },
                "retention of daily deletes it now",
            ),
            (
                RetainedBackup {
                    leaves_data: true,
                    ..kept_because(RetentionReason::ScheduleGone)
                },
                "you delete it: daily was removed from the schedules",
            ),
            (
                kept_because(RetentionReason::NoLimit),
                "you delete it: daily keeps all",
            ),
            (
                kept_because(RetentionReason::Deleting),
                "being deleted; needs its storage for that",
            ),
            (kept_because(RetentionReason::Unfinished), "not finished"),
        ] {
            assert_eq!(describe_retention(&backup), expected);
        }
    }
}
