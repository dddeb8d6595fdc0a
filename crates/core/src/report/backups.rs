//! The report of `leeward backups`: the backups of a cluster, and how long each one is kept.
//!
//! Storages that are no longer written to come first, because their backups block a cleanup.

use std::collections::BTreeSet;

use jiff::Timestamp;
use serde::Serialize;

use super::clock::lasting;
use super::phrases::counted;
use super::writer::TextWriter;
use super::{Report, StyledText, next_step};
use crate::backups::{HeldBackup, Kept};
use crate::suggestion::Hint;
use crate::verify::size;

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
    pub backups: Vec<HeldLine>,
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
    // RENAME: kept_indefinitely
    pub for_somebody: usize,
    /// The estimated time at which retention deletes the last of the others.
    #[serde(rename = "about")]
    // RENAME: estimated_deletion
    pub about: Option<Timestamp>,
    /// The Secrets that these Backups need.
    pub secrets: BTreeSet<String>,
}

/// A backup and its retention.
#[derive(Debug, Clone, Serialize)]
// RENAME: RetainedBackupLine
pub struct HeldLine {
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
    // RENAME: estimated_deletion
    pub about: Option<Timestamp>,
    /// Whether its data stays in the storage when the Backup object is deleted.
    pub leaves_data: bool,
    /// The text of the column `STAYS UNTIL`.
    #[serde(skip)]
    pub until: String,
}

impl HeldLine {
    // RENAME: new
    pub fn of(retained: &HeldBackup, bytes: Option<u64>) -> Self {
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
            kept: retained.kept.as_str(),
            runs_left: retained.runs_left,
            about: retained.about,
            leaves_data: retained.leaves_data,
            until: describe_retention(retained),
        }
    }
}

impl StorageLine {
    /// Summarizes the backups on the storage `name`.
    // RENAME: new
    pub fn of(name: &str, is_used: bool, retained: &[HeldBackup]) -> Self {
        let on_storage: Vec<&HeldBackup> = retained.iter().filter(|retained| retained.backup.storage == name).collect();
        Self {
            name: name.to_owned(),
            is_used,
            backups: on_storage.len(),
            for_somebody: on_storage.iter().filter(|retained| retained.kept.is_for_somebody()).count(),
            about: on_storage.iter().filter_map(|retained| retained.about).max(),
            secrets: on_storage.iter().flat_map(|retained| retained.secrets.clone()).collect(),
        }
    }

    /// Explains why a storage that is no longer written to is still needed.
    fn describe_remaining_backups(&self) -> String {
        let mut parts = Vec::new();
        if self.for_somebody > 0 {
            parts.push(counted(self.for_somebody, "stays until you delete it", "stay until you delete them"));
        }

        let expiring = self.backups - self.for_somebody;
        if expiring > 0 {
            let last_day = self.about.map(|time| format!(", the last about {}", format_day(time))).unwrap_or_default();
            parts.push(counted(expiring, "goes by itself", "go by themselves") + &last_day);
        }

        let backups = counted(self.backups, "backup needs it", "backups need it");
        format!("{}: nothing writes there any more. {backups}: {}", self.name, parts.join(", "))
    }
}

/// Formats an estimate as a date. A time of day would suggest too much precision.
fn format_day(time: Timestamp) -> String {
    time.strftime("%Y-%m-%d").to_string()
}

fn describe_retention(retained: &HeldBackup) -> String {
    let schedule = retained.backup.schedule.as_deref().filter(|name| !name.is_empty()).unwrap_or("its schedule");
    let description = match (retained.kept, retained.runs_left, retained.about) {
        (Kept::Retention, Some(0), _) => format!("retention of {schedule} deletes it now"),
        (Kept::Retention, _, Some(time)) => format!("about {}, by retention of {schedule}", format_day(time)),
        (Kept::Retention, runs, None) => {
            format!("{} of {schedule}", counted(runs.unwrap_or_default(), "more good backup", "more good backups"))
        }
        (Kept::Unfinished, ..) => "not finished".to_owned(),
        (Kept::Deleting, ..) => "being deleted; needs its storage for that".to_owned(),
        (Kept::OnDemand, ..) => "you delete it: on-demand".to_owned(),
        (Kept::Failed, ..) => "you delete it: failed".to_owned(),
        (Kept::ScheduleGone, ..) => format!("you delete it: {schedule} is no schedule any more"),
        (Kept::LegacyLabels, ..) => "you delete it: retention ignores its old labels".to_owned(),
        (Kept::NoLimit, ..) => format!("you delete it: {schedule} keeps all"),
    };
    let keeps_data = retained.kept == Kept::Retention && retained.leaves_data;
    if keeps_data { format!("{description}; its data stays") } else { description }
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
        let age = |line: &HeldLine| line.created.map(|time| lasting(self.at.duration_since(time).as_secs()));
        let or_dash = |text: Option<String>| text.unwrap_or_else(|| "-".to_owned());
        let row = |line: &HeldLine| {
            let name = line.name.clone();
            let storage = line.storage.clone();
            let state = line.state.clone();
            vec![name, storage, state, or_dash(age(line)), or_dash(line.bytes.map(size)), line.until.clone()]
        };
        if !self.backups.is_empty() {
            writer.table(&HEADERS, self.backups.iter().map(row));
        }
        writer.rows("unchecked", &self.trouble);
        writer.next(&self.next);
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
            let backup = BackupObject::read(&json!({"metadata": {"name": "b", "labels": labels}}));
            let about = about.map(|at| at.parse().unwrap());
            describe_retention(&HeldBackup { backup, kept, runs_left, about, leaves_data, secrets: Vec::new() })
        };
        let day = Some("2026-11-23T03:00:00Z");
        assert_eq!(describe(Kept::Retention, Some(1), day, false), "about 2026-11-23, by retention of daily");
        assert_eq!(
            describe(Kept::Retention, Some(1), day, true),
            "about 2026-11-23, by retention of daily; its data stays"
        );
        assert_eq!(describe(Kept::Retention, Some(2), None, false), "2 more good backups of daily");
        assert_eq!(describe(Kept::Retention, Some(0), day, false), "retention of daily deletes it now");
        assert_eq!(describe(Kept::ScheduleGone, None, None, true), "you delete it: daily is no schedule any more");
        assert_eq!(describe(Kept::NoLimit, None, None, false), "you delete it: daily keeps all");
        assert_eq!(describe(Kept::Deleting, None, None, false), "being deleted; needs its storage for that");
        assert_eq!(describe(Kept::Unfinished, None, None, false), "not finished");
    }
}
