//! Writes the comment at the top of a deletion script: what goes, what stays, and why.

use super::DeletionScript;
use super::steps::Steps;
use crate::backups::{ALL_BACKUPS, BackupData, Hold, Release};
use crate::model::backup::Storage;
use crate::model::observed::BackupObject;
use crate::suggestion::Flag;

/// Backups of one storage that are deleted, or kept, for the same reason. The summary abbreviates
/// them, because the script's steps name each one that is deleted.
struct Group<'a> {
    /// Backups with the same key share an entry.
    key: String,
    members: Vec<&'a BackupObject>,
    /// The text after the names that says what happens to the data, such as ", with the volume".
    remark: &'static str,
    reason: String,
}

/// Returns the lines without their `#`.
pub(super) fn summarize(script: &DeletionScript<'_>, steps: &Steps) -> Vec<String> {
    let meta = &script.cluster.meta;
    let mut lines = vec![format!(
        " The deletion plan for {}/{} on {}.",
        meta.namespace, meta.name, script.server
    )];
    if steps.functions.uses_rclone {
        lines.push(" It needs leeward, kubectl and rclone, and reads the keys of the storages from their Secrets.".to_owned());
    }
    let caveats = script.list_caveats().into_iter();
    lines.extend(caveats.map(|caveat| format!(" Note: {caveat}.")));

    for (heading, entries) in [
        ("Goes", list_going(script)),
        ("Stays", list_staying(script)),
    ] {
        if !entries.is_empty() {
            lines.extend([String::new(), format!(" {heading}:")]);
            lines.extend(entries.iter().map(|entry| format!("   {entry}")));
        }
    }
    if script.plan.held().any(|(_, hold)| hold.can_be_lifted()) {
        lines.push(format!(
            " To give one up sooner, add its name after {}. `{ALL_BACKUPS}` gives up those of {} NAME.",
            Flag::DELETE_SCRIPT,
            Flag::STORAGE
        ));
    }

    // Replace line breaks, so that text from a server or a label cannot end the shell comment.
    let on_one_line =
        |line: &String| line.replace(|c: char| c.is_control() || c.is_whitespace(), " ");
    lines.iter().map(on_one_line).collect()
}

fn list_going(script: &DeletionScript<'_>) -> Vec<String> {
    let groups = script.plan.released().map(|(backup, release)| {
        let remark = match BackupData::locate(backup, script.spec) {
            BackupData::Stays => ", but not the data, which you have to delete yourself",
            BackupData::Claim(_) => ", with the volume",
            BackupData::GoesWithBackup | BackupData::Objects { .. } => ", with the data",
        };
        let kind = match release {
            Release::GivenUp(hold) => kind_of(hold),
            _ => release.to_string(),
        };
        Group {
            key: kind + remark,
            members: vec![backup],
            remark,
            reason: release.to_string(),
        }
    });

    let mut entries = describe_groups(groups);
    for storage in script.plan.released_binlogs() {
        entries.push(name_binlogs(storage));
        entries.push("  because no remaining Backup needs them".to_owned());
    }
    if entries.is_empty() {
        entries.push("nothing".to_owned());
    }
    if let Some(times) = script.plan.describe_lost_restore_points() {
        entries.push(format!(
            "Afterwards, no backup is known to restore {times}."
        ));
    }
    entries
}

fn list_staying(script: &DeletionScript<'_>) -> Vec<String> {
    let groups = script.plan.held().map(|(backup, hold)| Group {
        key: kind_of(hold),
        members: vec![backup],
        remark: "",
        reason: hold.to_string(),
    });

    let mut entries = describe_groups(groups);
    if script.plan.needs_checks() {
        entries.extend(
            script
                .plan
                .failed_check
                .iter()
                .map(|text| format!("  ({text})")),
        );
    }
    for storage in &script.plan.used_storages {
        entries.push(format!("all other Backups on {storage}"));
        entries.push("  because the cluster writes there".to_owned());
    }
    for (storage, hold) in &script.plan.binlogs {
        if let Some(reason) = hold {
            entries.extend([name_binlogs(storage), format!("  because {reason}")]);
        }
    }
    entries
}

/// Returns the key by which backups with this reason to stay are grouped. Backups that one
/// schedule's retention keeps share a key, although each has its own expiry date.
fn kind_of(hold: &Hold) -> String {
    match hold {
        Hold::Retention(schedule, _) => schedule.clone(),
        _ => hold.to_string(),
    }
}

/// Merges the groups that belong together, and returns two lines for each.
fn describe_groups<'a>(singles: impl Iterator<Item = Group<'a>>) -> Vec<String> {
    let mut groups: Vec<Group<'a>> = Vec::new();
    for single in singles {
        let belongs = |group: &&mut Group<'a>| {
            group.key == single.key && group.members[0].storage == single.members[0].storage
        };
        match groups.iter_mut().find(belongs) {
            Some(group) => {
                group.members.extend(single.members);
                group.reason = single.reason;
            }
            None => groups.push(single),
        }
    }

    let describe = |group: Group<'a>| {
        let (newest, older) = group.members.split_last().expect("a group has a member");
        let others = match older {
            [] => String::new(),
            [only] => format!(" and {}", only.meta.name),
            several => format!(" and {} older ones", several.len()),
        };
        [
            format!(
                "{}{others} on {}{}",
                newest.meta.name, newest.storage, group.remark
            ),
            format!("  because {}", group.reason),
        ]
    };
    groups.into_iter().flat_map(describe).collect()
}

fn name_binlogs(storage: &Storage) -> String {
    let location = storage.binlog_location().unwrap_or_default();
    format!("the binlogs in {}", storage.resolved(location))
}
