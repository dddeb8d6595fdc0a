//! Turns the review of a cluster's deletions into the findings of its cleanup.

use super::ClusterPlan;
use crate::backups::{ALL_BACKUPS, DeletionPlan, Expiry, Hold};
use crate::model::backup::Storage;
use crate::model::cluster::ClusterId;
use crate::model::finding::{Finding, Level, ids};
use crate::model::observed::BackupObject;
use crate::suggestion::{Arguments, Flag, Subcommand, SuggestedCommand};

/// Returns the command that prints the deletion script of a cluster.
pub(super) fn script_command(cluster: &ClusterId, access_flags: &Arguments) -> SuggestedCommand {
    SuggestedCommand::leeward(Subcommand::Backups)
        .flag(Flag::CLUSTER, cluster)
        .append(access_flags)
        .switch(Flag::READ_SECRETS)
        .switch(Flag::DELETE_SCRIPT)
}

impl ClusterPlan {
    /// Returns whether this cleanup is refused until Backups are deleted.
    pub fn awaits_deletion(&self) -> bool {
        self.findings.iter().any(is_deletion_refusal)
    }

    /// Adds to that refusal whether the Backups on `storages` may go now, and otherwise what it waits for.
    pub fn explain_held_backups(&mut self, deletions: &DeletionPlan, storages: &[String]) {
        let mut findings = self.findings.iter_mut();
        let Some(refusal) = findings.find(|finding| is_deletion_refusal(finding)) else {
            return;
        };

        // The incident waits for the hold that ends last. One that never ends needs a person.
        let is_awaited = |hold: &Hold| hold.is_expected() && hold.expiry() != Some(Expiry::Never);
        let last = deletions
            .held()
            .filter(|(backup, _)| storages.contains(&backup.storage))
            .max_by_key(|(_, hold)| {
                let is_restore = matches!(hold, Hold::Restore(_));
                (is_awaited(hold), is_restore, hold.expiry())
            });
        let explanation = match last {
            None => "All of that can be deleted now: the command below prints a script for it"
                .to_owned(),
            Some((backup, hold)) if is_awaited(hold) => {
                refusal.id = ids::RESTORE_POINTS_KEPT;
                refusal.message = format!("it is too early for the cleanup: {}", refusal.message);
                describe_wait(backup, hold)
            }
            Some((backup, hold)) if hold.is_expected() => describe_wait(backup, hold),
            Some((backup, hold)) => describe_obstacle(backup, hold, deletions),
        };
        refusal.message = format!("{}. {explanation}", refusal.message);
    }

    /// Reports the binlogs on a storage that this cleanup removes. `hold` is the reason to keep them.
    pub fn report_binlogs(&mut self, storage: &Storage, hold: Option<&str>, access: &Arguments) {
        let location = storage.resolved(storage.binlog_location().unwrap_or_default());
        let finding = if let Some(reason) = hold {
            let message = format!("keep the binlogs in `{location}`: {reason}");
            Finding::warn(ids::BINLOGS_LEFT, message)
        } else {
            let message = format!(
                "no remaining Backup needs the binlogs in `{location}`: before the merge, the command prints a script that deletes them"
            );
            Finding::warn(ids::BINLOGS_LEFT, message).hint(script_command(&self.cluster.id, access))
        };
        self.findings.push(finding);
    }
}

fn is_deletion_refusal(finding: &Finding) -> bool {
    finding.id == ids::BACKUPS_HELD && finding.level == Level::Refuse
}

/// Says until when the cleanup waits, and how to end that sooner.
fn describe_wait(backup: &BackupObject, hold: &Hold) -> String {
    let name = &backup.meta.name;
    let storage = &backup.storage;
    let mut wait = format!("Backup `{name}` on `{storage}` has to stay, because {hold}");
    if hold.expiry() == Some(Expiry::Never) {
        wait.push_str(". It does not expire by itself");
    }
    if matches!(hold, Hold::Restore(_)) {
        return format!(
            "{wait}. A failed Restore counts until a later one succeeds, or you delete it"
        );
    }
    if !hold.can_be_lifted() {
        return wait;
    }
    format!(
        "{wait}. The command below lists the Backups that stay. To delete them early, add `--storage {storage} --delete-script {ALL_BACKUPS}` to it"
    )
}

fn describe_obstacle(backup: &BackupObject, hold: &Hold, deletions: &DeletionPlan) -> String {
    let mut sentences = vec![format!("`{}` stays, because {hold}", backup.meta.name)];
    if *hold == Hold::NoCompleteBackup {
        sentences.extend(deletions.failed_check.clone());
        sentences.push(
            "If leeward cannot read the newer backup, test it with a restore before you delete any yourself"
                .to_owned(),
        );
    }
    sentences.join(". ")
}
