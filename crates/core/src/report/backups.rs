//! The backups of a cluster for people: first what keeps a storage that nothing writes to, then each backup, and until when it
//! stays. A day that hangs on runs to come is called an estimate. Or the script that copies them.

use std::collections::BTreeSet;

use jiff::Timestamp;
use serde::Serialize;

use super::clock::lasting;
use super::text::{Page, counted};
use super::{Report, next_step};
use crate::backups::{HeldBackup, Kept};
use crate::suggestion::Hint;
use crate::verify::size;

/// The heads of the table.
const HEADS: [&str; 6] = ["BACKUP", "STORAGE", "STATE", "AGE", "SIZE", "STAYS UNTIL"];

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
    /// What could not be read, and why.
    pub trouble: Vec<String>,
    /// The script that copies them, where that was asked for.
    pub script: Option<String>,
    /// What to type next.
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
    /// How many of them stay until somebody deletes them.
    pub for_somebody: usize,
    /// When retention deletes the last of the others: an estimate.
    pub about: Option<Timestamp>,
    /// The Secrets that these Backups need.
    pub secrets: BTreeSet<String>,
}

/// A backup.
#[derive(Debug, Clone, Serialize)]
pub struct HeldLine {
    pub name: String,
    pub storage: String,
    pub schedule: Option<String>,
    /// `status.state`.
    pub state: String,
    pub created: Option<Timestamp>,
    pub completed: Option<Timestamp>,
    pub destination: String,
    /// What all its objects take; null where nobody listed them.
    pub bytes: Option<u64>,
    /// The reason why it is kept: `retention`, `on-demand`, `failed`, `schedule-gone`, `no-limit`, `legacy-labels`, `unfinished`, `deleting`.
    pub kept: &'static str,
    /// After how many more good backups of its schedule retention deletes it.
    pub runs_left: Option<u64>,
    /// When that is, if every run succeeds: an estimate.
    pub about: Option<Timestamp>,
    /// Whether its data stays when the object goes.
    pub leaves_data: bool,
    /// The same for people.
    #[serde(skip)]
    pub until: String,
}

impl HeldLine {
    pub fn of(held: &HeldBackup, bytes: Option<u64>) -> Self {
        let backup = &held.backup;
        Self {
            name: backup.meta.name.clone(),
            storage: backup.storage.clone(),
            schedule: backup.schedule.clone().filter(|name| !name.is_empty()),
            state: backup.state.to_string(),
            created: backup.meta.created,
            completed: backup.completed,
            destination: backup.destination.clone(),
            bytes,
            kept: held.kept.word(),
            runs_left: held.runs_left,
            about: held.about,
            leaves_data: held.leaves_data,
            until: until(held),
        }
    }
}

impl StorageLine {
    /// Returns a storage with the backups that are on it.
    pub fn of(name: &str, is_used: bool, held: &[HeldBackup]) -> Self {
        let own: Vec<&HeldBackup> = held.iter().filter(|held| held.backup.storage == name).collect();
        Self {
            name: name.to_owned(),
            is_used,
            backups: own.len(),
            for_somebody: own.iter().filter(|held| held.kept.is_for_somebody()).count(),
            about: own.iter().filter_map(|held| held.about).max(),
            secrets: own.iter().flat_map(|held| held.secrets.clone()).collect(),
        }
    }

    /// Says what still keeps a storage.
    fn said(&self) -> String {
        let pruned = self.backups - self.for_somebody;
        let by = self.about.map(|at| format!(", the last about {}", day(at))).unwrap_or_default();
        let parts = [
            (self.for_somebody > 0)
                .then(|| counted(self.for_somebody, "stays until you delete it", "stay until you delete them")),
            (pruned > 0).then(|| counted(pruned, "goes by itself", "go by themselves") + &by),
        ];
        let parts: Vec<String> = parts.into_iter().flatten().collect();
        let backups = counted(self.backups, "backup needs it", "backups need it");
        format!("{}: nothing writes there any more. {backups}: {}", self.name, parts.join(", "))
    }
}

/// Returns a day: more would be more than an estimate is worth.
fn day(at: Timestamp) -> String {
    at.strftime("%Y-%m-%d").to_string()
}

/// Says until when a backup stays.
fn until(held: &HeldBackup) -> String {
    let schedule = held.backup.schedule.as_deref().filter(|name| !name.is_empty()).unwrap_or("its schedule");
    let ends = match (held.kept, held.runs_left, held.about) {
        (Kept::Retention, Some(0), _) => format!("retention of {schedule} deletes it now"),
        (Kept::Retention, _, Some(at)) => format!("about {}, by retention of {schedule}", day(at)),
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
    let is_pruned = held.kept == Kept::Retention && held.leaves_data;
    if is_pruned { format!("{ends}; its data stays") } else { ends }
}

impl Report for BackupsReport {
    const KIND: &'static str = "Backups";

    fn heading(&self) -> String {
        format!("Backups of {}", self.cluster)
    }

    fn text(&self, _: bool) -> String {
        if let Some(script) = &self.script {
            return script.clone();
        }
        let mut page = Page::default();
        if self.backups.is_empty() {
            page.line(&format!("No backup of {} on {}.", self.cluster, self.live));
        }
        for storage in self.storages.iter().filter(|storage| !storage.is_used) {
            page.sentence(&storage.said());
        }
        let age = |line: &HeldLine| line.created.map(|at| lasting(self.at.duration_since(at).as_secs()));
        let or_dash = |text: Option<String>| text.unwrap_or_else(|| "-".to_owned());
        let row = |line: &HeldLine| {
            let name = line.name.clone();
            let storage = line.storage.clone();
            let state = line.state.clone();
            vec![name, storage, state, or_dash(age(line)), or_dash(line.bytes.map(size)), line.until.clone()]
        };
        if !self.backups.is_empty() {
            page.table(&HEADS, self.backups.iter().map(row));
        }
        page.label = "";
        page.rows("unchecked", &self.trouble);
        page.next(&self.next);
        page.text
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::model::observed::BackupObject;

    #[test]
    fn says_of_each_backup_until_when_it_stays_and_calls_no_estimate_a_date() {
        let said = |kept, runs_left, about: Option<&str>, leaves_data| {
            let labels = json!({"percona.com/backup-ancestor": "1a2b3-daily"});
            let backup = BackupObject::read(&json!({"metadata": {"name": "b", "labels": labels}}));
            let about = about.map(|at| at.parse().unwrap());
            until(&HeldBackup { backup, kept, runs_left, about, leaves_data, secrets: Vec::new() })
        };
        let day = Some("2026-11-23T03:00:00Z");
        assert_eq!(said(Kept::Retention, Some(1), day, false), "about 2026-11-23, by retention of daily");
        assert_eq!(
            said(Kept::Retention, Some(1), day, true),
            "about 2026-11-23, by retention of daily; its data stays"
        );
        assert_eq!(said(Kept::Retention, Some(2), None, false), "2 more good backups of daily");
        assert_eq!(said(Kept::Retention, Some(0), day, false), "retention of daily deletes it now");
        assert_eq!(said(Kept::ScheduleGone, None, None, true), "you delete it: daily is no schedule any more");
        assert_eq!(said(Kept::NoLimit, None, None, false), "you delete it: daily keeps all");
        assert_eq!(said(Kept::Deleting, None, None, false), "being deleted; needs its storage for that");
        assert_eq!(said(Kept::Unfinished, None, None, false), "not finished");
    }
}
