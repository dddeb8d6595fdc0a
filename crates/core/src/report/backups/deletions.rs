//! The part of the report that says whether Backups may be deleted, and how to print the script for that.

use serde::Serialize;

use crate::backups::{BackupData, DeletionPlan};
use crate::model::backup::BackupSpec;
use crate::report::phrases::pluralize;
use crate::report::writer::TextWriter;
use crate::suggestion::{Hint, SuggestedCommand};

/// What may be deleted of a cluster's test backups, and of the Backups on its unused storages.
#[derive(Debug, Clone, Default, Serialize)]
pub struct DeletionsReport {
    pub(crate) deletions: Vec<DeletionReport>,
    /// The reason why there is no command although an unused storage has backups.
    pub(crate) deletion_blocked: Option<&'static str>,
}

/// A command that deletes Backups.
#[derive(Debug, Clone, Serialize)]
pub(crate) struct DeletionReport {
    /// The names of the Backups.
    pub(crate) backups: Vec<String>,
    /// Whether all of them are leeward's test backups.
    pub(crate) test_backups: bool,
    /// A human-readable description of the Backups and of the data that their deletion destroys.
    pub(crate) description: String,
    /// A shell line that prints the script and runs it.
    pub(crate) command: Hint,
    /// The command that only prints the script.
    pub(crate) script_command: Hint,
}

impl DeletionsReport {
    /// `script_command` prints the script for `plan`.
    pub fn from_plan(
        plan: &DeletionPlan,
        spec: &BackupSpec,
        script_command: SuggestedCommand,
    ) -> Self {
        let released: Vec<_> = plan.released().map(|(backup, _)| backup).collect();
        if released.is_empty() {
            let on_unused = plan
                .held()
                .filter(|(backup, _)| !spec.uses(&backup.storage));
            // A hold is the reason why a Backup stays. Prefer one that somebody has to act on.
            let first = on_unused.min_by_key(|(_, hold)| hold.is_expected());
            return Self {
                deletions: Vec::new(),
                deletion_blocked: first.map(|(_, hold)| hold.summary()),
            };
        }

        let leaves_data = released
            .iter()
            .any(|backup| BackupData::locate(backup, spec) == BackupData::Stays);
        let count = pluralize(released.len(), "Backup is", "Backups are");
        let data = if leaves_data {
            "some data stays in the storage"
        } else {
            "the data is deleted too"
        };
        let lost = plan
            .describe_lost_restore_points()
            .map_or_default(|times| format!("; restore points lost: {times}"));

        let deletion = DeletionReport {
            backups: released
                .iter()
                .map(|backup| backup.meta.name.clone())
                .collect(),
            test_backups: released.iter().all(|backup| backup.tested_change.is_some()),
            description: format!("{count} no longer needed ({data}{lost})"),
            // Store the script in a variable, because piping it to `sh` would hide a failure of
            // leeward.
            command: format!(r#"script=$({script_command}) && sh -c "$script""#).into(),
            script_command: script_command.into(),
        };
        Self {
            deletions: vec![deletion],
            deletion_blocked: None,
        }
    }

    pub(super) fn write(&self, writer: &mut TextWriter) {
        let explain = |reason| {
            format!("delete nothing yet: {reason}. `--delete-script` lists what stays and why")
        };
        writer.rows("keep", self.deletion_blocked.map(explain));

        for deletion in &self.deletions {
            writer.repeat_label();
            let description = format!("{}. This prints the script:", deletion.description);
            writer.rows("delete", [description]);
            writer.unwrapped_rows("delete", [format!("  {}", deletion.script_command)]);
        }
    }
}
