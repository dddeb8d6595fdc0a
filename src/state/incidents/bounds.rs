//! Determines which backups can prove that an overlay (an incident's patch for a cluster) works:
//! those taken since its storages and keys were merged into the base branch.
//!
//! Only Git is read, so the result does not depend on when or how often a controller applied the
//! overlay.

use jiff::Timestamp;
use leeward_adapters::git::{ChangeStatus, Commit, Repository, Tree};
use leeward_core::model::incident::{Action, Incident};
use leeward_core::model::path::RepoPath;
use leeward_core::model::yaml;
use leeward_core::render::json_patch::backup_operations;
use leeward_core::render::patch::NO_OP_PATH;
use leeward_kustomize::files::{Entry, Files as _};
use serde_json::Value;
use sha2::{Digest as _, Sha256};

/// The files that define the effect of an overlay.
const CONTENT_FILES: [&str; 2] = ["incident.yaml", "backup-patch.yaml"];

/// The fields of `incident.yaml` that do not change where backups go.
const IGNORED_FIELDS: [&str; 3] = ["stage", "confirmed_backup", "cause"];

/// The path in a patch that turns point-in-time recovery on or off.
const PITR_ENABLED: &str = "/spec/backup/pitr/enabled";

/// Tells which backups were taken with the current version of an overlay. A test backup has to
/// carry `change_digest` as a label. Any other backup has to be newer than `merged_at`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct BackupBounds {
    /// The commit time at which the current storages reached the base, but not before the incident
    /// was opened. A time in the future is not clamped to now, because it would then differ from
    /// run to run.
    pub(crate) merged_at: Option<Timestamp>,
    /// A digest of the overlay's settings that decide where backups go.
    pub(crate) change_digest: String,
}

/// Returns the bounds for the merged overlay in `folder`.
pub(crate) fn find_backup_bounds(
    repository: &Repository,
    base: &Commit,
    folder: &RepoPath,
    incident: &Incident,
) -> anyhow::Result<BackupBounds> {
    let tree = repository.tree(base)?;
    let mut merged_at: Option<Timestamp> = incident.opening_time();
    for name in CONTENT_FILES {
        let file = folder.join(name)?;

        let Some(Entry::File { .. }) = tree.entry(file.as_str())? else {
            continue;
        };

        // Find the commit since which the file has had its current settings.
        let current = tree.read(file.as_str())?;
        let settings = destination_settings(&current, incident.action);
        let has_same_settings = |bytes: &[u8]| {
            bytes == &current[..]
                || (settings.is_some() && destination_settings(bytes, incident.action) == settings)
        };
        let ChangeStatus::Merged { commit, merge } =
            repository.change_status(base, file.as_str(), &incident.id, &has_same_settings)?
        else {
            continue;
        };

        // A squash, a rebase or a fast-forward has no merge commit.
        if let Some(merging_commit) = merge.or(commit) {
            merged_at = merged_at.max(Some(repository.commit_time(&merging_commit)?));
        }
    }

    Ok(BackupBounds {
        merged_at,
        change_digest: overlay_digest(&tree, folder, incident.action)?,
    })
}

/// Hashes the settings of the overlay in `folder` that decide where backups go.
pub(crate) fn overlay_digest(
    tree: &Tree<'_>,
    folder: &RepoPath,
    action: Action,
) -> anyhow::Result<String> {
    let mut digest = Sha256::new();
    for name in CONTENT_FILES {
        let file = folder.join(name)?;
        let Some(Entry::File { .. }) = tree.entry(file.as_str())? else {
            continue;
        };

        let bytes = tree.read(file.as_str())?;
        let content = destination_settings(&bytes, action).map_or_else(
            || bytes.to_vec(),
            |content| content.to_string().into_bytes(),
        );
        digest.update(format!("{name} {}\n", content.len()));
        digest.update(&content);
    }

    // Sixteen hex digits fit into a label, and are enough to tell the versions of one overlay
    // apart.
    let digest = digest.finalize();
    let first_bytes = digest.first_chunk().expect("a digest has 32 bytes");
    Ok(format!("{:016x}", u64::from_be_bytes(*first_bytes)))
}

/// Extracts the settings that decide where backups go from a file of an overlay.
///
/// The stage and the cause are ignored, so a backup from stage protect still counts after stage
/// resume. A planned move tests its storages before it switches the schedules, so only the patch
/// operations on storages count for a move.
fn destination_settings(bytes: &[u8], action: Action) -> Option<Value> {
    let mut value = yaml::parse_documents(std::str::from_utf8(bytes).ok()?)
        .ok()?
        .pop()?;
    // `incident.yaml` is a mapping.
    if let Some(fields) = value.as_object_mut() {
        for field in IGNORED_FIELDS {
            fields.remove(field);
        }
    }

    // `backup-patch.yaml` is a list of JSON patch operations.
    if let Some(operations) = value.as_array_mut() {
        *operations = backup_operations(operations);
        let is_storage = |path: &Value| {
            path.as_str()
                .is_some_and(|path| path.contains("/backup/storages/"))
        };
        operations.retain(|operation| match action {
            Action::Move => is_storage(&operation["path"]),
            // Stages protect and resume differ only in these operations.
            _ => operation["path"] != PITR_ENABLED && operation["path"] != NO_OP_PATH,
        });
    }

    Some(value)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn settings_of_a_patch_depend_on_the_storage_but_not_on_pitr() {
        let patch = |bucket: &str, extra_operations: &str| {
            let text = format!(
                "- {{op: add, path: /spec/backup/storages/b, value: {{bucket: {bucket}}}}}\n{extra_operations}"
            );
            destination_settings(text.as_bytes(), Action::Failover).unwrap()
        };
        let disable_pitr = "- {op: test, path: /spec/backup/pitr/enabled, value: true}\n\
                   - {op: replace, path: /spec/backup/pitr/enabled, value: false}\n";

        assert_eq!(patch("dr", disable_pitr), patch("dr", ""));
        assert_ne!(patch("dr", ""), patch("dr-2", ""));
    }

    #[test]
    fn settings_of_an_incident_file_ignore_stage_backup_and_cause() {
        let file = |stage: &str, backup: &str, reason: &str, to: &str| {
            let text = format!(
                "stage: {stage}\nconfirmed_backup: {backup}\ncause: {{reason: {reason}}}\nto: {to}\n"
            );
            destination_settings(text.as_bytes(), Action::Failover).unwrap()
        };

        assert_eq!(
            file("protect", "null", "disks", "b"),
            file("resume", "x-1", "fire", "b")
        );
        assert_ne!(
            file("protect", "null", "disks", "b"),
            file("protect", "null", "disks", "c")
        );
    }

    #[test]
    fn invalid_yaml_has_no_settings() {
        assert_eq!(destination_settings(b"a: [\n", Action::Failover), None);
    }
}
