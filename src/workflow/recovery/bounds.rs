//! Which backups prove a change: those made since the base has the current storages and keys. Only Git is read, so the
//! answer is the same in every run, however often a controller applies the change.

use jiff::Timestamp;
use serde_json::Value;
use sha2::{Digest as _, Sha256};

use crate::git::{Commit, Landing, Repository, Tree};
use crate::kustomize::files::{Entry, Files as _};
use crate::model::incident::{Action, Incident};
use crate::model::path::RepoPath;
use crate::model::yaml;
use crate::render::patch::IDLE;

/// The files of an overlay that say what it does.
const FILES: [&str; 2] = ["incident.yaml", "backup-patch.yaml"];

/// The fields of `incident.yaml` that do not change where backups go.
const UNMOVED: [&str; 3] = ["stage", "confirmed_backup", "cause"];

/// The path in a patch that turns point-in-time recovery on or off.
const SWITCH: &str = "/spec/backup/pitr/enabled";

/// The limits for backups that prove a change.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Bounds {
    /// Since when the base has the current storages, by the clocks of the committers. A clock that runs ahead is not
    /// corrected, or this would change from run to run.
    pub since: Option<Timestamp>,
    /// The digest of where the overlay sends backups.
    pub change: String,
}

/// Returns the limits for backups that prove an overlay of the base. They are never before its incident was opened.
///
/// # Errors
/// Fails where git cannot be read.
pub fn bounds(
    repository: &Repository,
    base: &Commit,
    (folder, incident): (&RepoPath, &Incident),
) -> anyhow::Result<Bounds> {
    let tree = repository.tree(base)?;
    let mut since: Option<Timestamp> = incident.opened_at.parse().ok();
    for name in FILES {
        let file = folder.join(name)?;
        let Some(Entry::File { .. }) = tree.entry(file.as_str())? else { continue };
        let current = tree.read(file.as_str())?;
        let wanted = moved(&current, incident.action);
        let holds = |bytes: &[u8]| bytes == &current[..] || wanted.is_some() && moved(bytes, incident.action) == wanted;
        let Landing::Stands { commit, merge } = repository.landing(base, file.as_str(), &incident.id, &holds)? else {
            continue;
        };
        if let Some(by) = merge.or(commit) {
            since = since.max(Some(repository.made_at(&by)?));
        }
    }
    Ok(Bounds { since, change: change(&tree, (folder, incident.action))? })
}

/// Returns the digest of where an overlay of a tree sends backups.
///
/// # Errors
/// Fails where git cannot be read.
pub(super) fn change(tree: &Tree<'_>, (folder, action): (&RepoPath, Action)) -> anyhow::Result<String> {
    let mut digest = Sha256::new();
    for name in FILES {
        let file = folder.join(name)?;
        let Some(Entry::File { .. }) = tree.entry(file.as_str())? else { continue };
        let bytes = tree.read(file.as_str())?;
        let said = moved(&bytes, action).map_or_else(|| bytes.to_vec(), |said| said.to_string().into_bytes());
        digest.update(format!("{name} {}\n", said.len()));
        digest.update(&said);
    }
    // Sixteen letters, which fit a label and are enough to tell the states of one overlay apart.
    let digest = digest.finalize();
    let first = digest.first_chunk().expect("a digest has 32 bytes");
    Ok(format!("{:016x}", u64::from_be_bytes(*first)))
}

/// Returns the part of an overlay's file that decides where backups go. Stage resume moves no backup, so a backup from stage
/// protect still counts after it. The cause does not matter either. A planned move tries its storages first, so they alone
/// count.
fn moved(bytes: &[u8], action: Action) -> Option<Value> {
    let mut value = yaml::documents(std::str::from_utf8(bytes).ok()?).ok()?.pop()?;
    if let Some(fields) = value.as_object_mut() {
        for field in UNMOVED {
            fields.remove(field);
        }
    }
    if let Some(operations) = value.as_array_mut() {
        let is_storage = |path: &Value| path.as_str().is_some_and(|path| path.contains("/backup/storages/"));
        operations.retain(|operation| match action {
            Action::Move => is_storage(&operation["path"]),
            _ => operation["path"] != SWITCH && operation["path"] != IDLE,
        });
    }
    Some(value)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_next_stage_moves_nothing_and_another_bucket_does() {
        let patch = |bucket: &str, more: &str| {
            let text = format!("- {{op: add, path: /spec/backup/storages/b, value: {{bucket: {bucket}}}}}\n{more}");
            moved(text.as_bytes(), Action::Failover).unwrap()
        };
        let off = "- {op: test, path: /spec/backup/pitr/enabled, value: true}\n\
                   - {op: replace, path: /spec/backup/pitr/enabled, value: false}\n";
        assert_eq!(patch("dr", off), patch("dr", ""));
        assert_ne!(patch("dr", ""), patch("dr-2", ""));
        let file = |stage: &str, proof: &str, why: &str, to: &str| {
            let text = format!("stage: {stage}\nconfirmed_backup: {proof}\ncause: {{reason: {why}}}\nto: {to}\n");
            moved(text.as_bytes(), Action::Failover).unwrap()
        };
        assert_eq!(file("protect", "null", "disks", "b"), file("resume", "x-1", "fire", "b"));
        assert_ne!(file("protect", "null", "disks", "b"), file("protect", "null", "disks", "c"));
        assert_eq!(moved(b"a: [\n", Action::Failover), None);
    }
}
