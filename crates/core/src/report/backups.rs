//! The report of `leeward backups`: the backups of a cluster, and how long each one is kept.
//!
//! Storages that are no longer written to come first, because their backups block a cleanup.

use std::collections::BTreeSet;

use jiff::Timestamp;
use serde::Serialize;

use super::clock::format_duration;
use super::phrases::pluralize;
use super::writer::TextWriter;
use super::{Report, StyledText, next_step};
use crate::backups::{RetainedBackup, RetentionReason};
use crate::suggestion::Hint;
use crate::verify::format_size;

const HEADERS: [&str; 6] = ["BACKUP", "STORAGE", "STATE", "AGE", "SIZE", "STAYS UNTIL"];

/// The backups of a cluster.
#[derive(Debug, Clone, Serialize)]
pub struct BackupsReport {
    /// `NAMESPACE/NAME`.
    pub cluster: String,
    /// The context and the server.
    pub live: String,
    pub at: Timestamp,
    /// The storages that backups are on.
    pub storages: Vec<StorageLine>,
    /// The backups, the oldest first.
    pub backups: Vec<RetainedBackupLine>,
    /// The errors of reads that failed.
    pub trouble: Vec<String>,
    /// The script for `--copy-to`. It replaces the text output.
    pub script: Option<String>,
    #[serde(flatten, serialize_with = "next_step::serialize")]
    pub next: Option<Hint>,
}

/// A storage that backups are on.
#[derive(Debug, Clone, Serialize)]
pub struct StorageLine {
    pub name: String,
    /// Whether a schedule or the binlog collector writes there.
    pub is_used: bool,
    /// How many Backups need it.
    pub backups: usize,
    /// The number of those that stay until a user deletes them.
    #[serde(rename = "for_somebody")]
    pub kept_indefinitely: usize,
    /// The estimated time at which retention deletes the last of the others.
    #[serde(rename = "about")]
    pub estimated_deletion: Option<Timestamp>,
    /// The Secrets that these Backups need.
    pub secrets: BTreeSet<String>,
}

/// A backup and its retention.
#[derive(Debug, Clone, Serialize)]
pub struct RetainedBackupLine {
    pub name: String,
    pub storage: String,
    pub schedule: Option<String>,
    /// `status.state`.
    pub state: String,
    pub created: Option<Timestamp>,
    pub completed: Option<Timestamp>,
    pub destination: String,
    /// The total size of its objects; null if the storage was not listed.
    pub bytes: Option<u64>,
    /// The reason why it is kept: `retention`, `on-demand`, `failed`, `schedule-gone`, `no-limit`, `legacy-labels`, `unfinished`, `deleting`.
    pub kept: &'static str,
    /// The number of further successful runs of its schedule after which retention deletes it.
    pub runs_left: Option<u64>,
    /// The time of that deletion, assuming that every run succeeds.
    #[serde(rename = "about")]
    pub estimated_deletion: Option<Timestamp>,
    /// Whether its data stays in the storage when the Backup object is deleted.
    pub leaves_data: bool,
    /// The text of the column `STAYS UNTIL`.
    #[serde(skip)]
    pub until: String,
}

impl RetainedBackupLine {
    pub fn new(retained: &RetainedBackup, bytes: Option<u64>) -> Self {
        let backup = &retained.backup;
        Self {
            name: backup.meta.name.clone(),
            storage: backup.storage.clone(),
            schedule: backup.schedule.clone().filter(|name| !name.is_empty()),
            state: backup.state.to_string(),
            created: backup.meta.created,
            completed: backup.completed,
            destination: backup.destination.clone(),
            bytes,
            kept: retained.reason.as_str(),
            runs_left: retained.runs_left,
            estimated_deletion: retained.estimated_deletion,
            leaves_data: retained.leaves_data,
            until: describe_retention(retained),
        }
    }
}

impl StorageLine {
    /// Summarizes the backups on the storage `name`.
    pub fn new(name: &str, is_used: bool, retained: &[RetainedBackup]) -> Self {
        let on_storage: Vec<&RetainedBackup> = retained
            .iter()
            .filter(|retained| retained.backup.storage == name)
            .collect();
        Self {
            name: name.to_owned(),
            is_used,
            backups: on_storage.len(),
            kept_indefinitely: on_storage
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
        if self.kept_indefinitely > 0 {
            parts.push(pluralize(
                self.kept_indefinitely,
                "stays until you delete it",
                "stay until you delete them",
            ));
        }

        let expiring = self.backups - self.kept_indefinitely;
        if expiring > 0 {
            let last_day = self
                .estimated_deletion
                .map(|time| format!(", the last about {}", format_day(time)))
                .unwrap_or_default();
            parts.push(pluralize(expiring, "goes by itself", "go by themselves") + &last_day);
        }

        let backups = pluralize(self.backups, "backup needs it", "backups need it");
        format!(
            "{}: nothing writes there any more. {backups}: {}",
            self.name,
            parts.join(", ")
        )
    }
}

/// Formats an estimate as a date. A time of day would suggest too much precision.
fn format_day(time: Timestamp) -> String {
    time.strftime("%Y-%m-%d").to_string()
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
        (RetentionReason::OnDemand, ..) => "you delete it: on-demand".to_owned(),
        (RetentionReason::Failed, ..) => "you delete it: failed".to_owned(),
        (RetentionReason::ScheduleGone, ..) => {
            format!("you delete it: {schedule} is no schedule any more")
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

    fn styled_text(&self, _: bool) -> StyledText {
        if let Some(script) = &self.script {
            return StyledText::plain(script.clone());
        }

        let mut writer = TextWriter::default();
        if self.backups.is_empty() {
            writer.line(&format!("No backup of {} on {}.", self.cluster, self.live));
        }
        for storage in self.storages.iter().filter(|storage| !storage.is_used) {
            writer.sentence(&storage.describe_remaining_backups());
        }

        let age = |line: &RetainedBackupLine| {
            line.created
                .map(|time| format_duration(self.at.duration_since(time).as_secs()))
        };
        let or_dash = |text: Option<String>| text.unwrap_or_else(|| "-".to_owned());
        let row = |line: &RetainedBackupLine| {
            let name = line.name.clone();
            let storage = line.storage.clone();
            let state = line.state.clone();
            vec![
                name,
                storage,
                state,
                or_dash(age(line)),
                or_dash(line.bytes.map(format_size)),
                line.until.clone(),
            ]
        };

        if !self.backups.is_empty() {
            writer.table(&HEADERS, self.backups.iter().map(row));
        }

        writer.rows("unchecked", &self.trouble);
        writer.next_commands(&self.next);
        writer.finish()
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::model::observed::BackupObject;

    #[test]
    fn describes_how_long_each_backup_is_kept() {
        let describe = |kept, runs_left, about: Option<&str>, leaves_data| {
            let labels = json!({"percona.com/backup-ancestor": "1a2b3-daily"});
            let backup =
                BackupObject::from_value(&json!({"metadata": {"name": "b", "labels": labels}}));
            let about = about.map(|at| at.parse().unwrap());
            describe_retention(&RetainedBackup {
                backup,
                reason: kept,
                runs_left,
                estimated_deletion: about,
                leaves_data,
                secrets: Vec::new(),
            })
        };

        let day = Some("2026-11-23T03:00:00Z");
        assert_eq!(
            describe(RetentionReason::Retention, Some(1), day, false),
            "about 2026-11-23, by retention of daily"
        );
        assert_eq!(
            describe(RetentionReason::Retention, Some(1), day, true),
            "about 2026-11-23, by retention of daily; its data stays"
        );
        assert_eq!(
            describe(RetentionReason::Retention, Some(2), None, false),
            "2 more good backups of daily"
        );
        assert_eq!(
            describe(RetentionReason::Retention, Some(0), day, false),
            "retention of daily deletes it now"
        );
        assert_eq!(
            describe(RetentionReason::ScheduleGone, None, None, true),
            "you delete it: daily is no schedule any more"
        );
        assert_eq!(
            describe(RetentionReason::NoLimit, None, None, false),
            "you delete it: daily keeps all"
        );
        assert_eq!(
            describe(RetentionReason::Deleting, None, None, false),
            "being deleted; needs its storage for that"
        );
        assert_eq!(
            describe(RetentionReason::Unfinished, None, None, false),
            "not finished"
        );
    }
}
