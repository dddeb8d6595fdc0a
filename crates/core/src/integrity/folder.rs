//! Recognizes backups in the listing of one folder, for checks that have no Backup objects.

use std::collections::BTreeSet;

use super::layout::{NAME_TIME_LENGTH, backup_start_time, split_chunk_name};
use crate::model::stored_object::StoredObject;

const SST_INFO_SUFFIX: &str = ".sst_info";

/// The direct children of a folder. All paths are complete keys without a final slash.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct FolderContents {
    /// Whether the folder has chunks, and so is a backup itself.
    pub is_backup: bool,
    pub backups: BTreeSet<String>,
    /// The subfolders that only their own listing can identify.
    pub other_folders: Vec<String>,
}

impl FolderContents {
    pub fn from_listing(objects: &[StoredObject], subfolders: &[String]) -> Self {
        let keys = || objects.iter().map(|object| object.key.as_str());
        let folders = || subfolders.iter().map(String::as_str);

        // Other programs write `.md5` files too. So a name that the operator did not choose counts
        // as a backup only if it also has a `.meta.json` or an `.sst_info` folder.
        let with_metadata: BTreeSet<&str> = keys()
            .filter_map(|key| key.strip_suffix(".meta.json"))
            .chain(folders().filter_map(|path| path.strip_suffix(SST_INFO_SUFFIX)))
            .collect();
        let backups: BTreeSet<String> = keys()
            .filter_map(|key| key.strip_suffix(".md5"))
            .filter(|path| has_operator_name(path) || with_metadata.contains(path))
            .chain(folders().filter(|path| has_operator_name(path)))
            .map(str::to_owned)
            .collect();

        Self {
            is_backup: backups.is_empty() && keys().any(|key| split_chunk_name(key).is_some()),
            other_folders: folders()
                .filter(|path| !backups.contains(*path) && !path.ends_with(SST_INFO_SUFFIX))
                .map(str::to_owned)
                .collect(),
            backups,
        }
    }
}

/// Returns whether a path ends in `CLUSTER-2026-11-22-10:00:00-full`.
fn has_operator_name(path: &str) -> bool {
    backup_start_time(path).is_some()
}

/// Returns the backup that `path` names or is a part of, if the operator chose its name.
pub fn enclosing_backup(path: &str) -> Option<&str> {
    let ends = path.match_indices(['/', '.']).map(|(index, _)| index);
    let mut starts = ends.chain([path.len()]).map(|end| &path[..end]);
    starts.find(|start| has_operator_name(start))
}

/// Returns the cluster in the name of a backup, or the whole name if the operator did not choose it.
pub fn cluster_in_name(name: &str) -> &str {
    let cluster = name
        .strip_suffix("-full")
        .filter(|_| has_operator_name(name))
        .and_then(|stem| stem[..stem.len() - NAME_TIME_LENGTH].strip_suffix('-'));
    cluster.unwrap_or(name)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn contents(keys: &[&str], subfolders: &[&str]) -> FolderContents {
        let object = |key: &&str| StoredObject {
            key: (*key).to_owned(),
            size: 1,
            etag: None,
            modified_at: None,
        };
        let objects: Vec<_> = keys.iter().map(object).collect();
        let subfolders: Vec<_> = subfolders.iter().map(ToString::to_string).collect();
        FolderContents::from_listing(&objects, &subfolders)
    }

    #[test]
    fn a_backup_has_a_folder_or_a_manifest() {
        let found = contents(
            &["a/db-2026-11-20-03:00:00-full.md5", "a/renamed.md5"],
            &["a/db-2026-11-21-03:00:00-full", "a/renamed.sst_info", "a/b"],
        );

        assert_eq!(
            Vec::from_iter(found.backups),
            [
                "a/db-2026-11-20-03:00:00-full",
                "a/db-2026-11-21-03:00:00-full",
                "a/renamed"
            ]
        );
        assert_eq!(found.other_folders, ["a/b"]);
    }

    #[test]
    fn leftovers_and_other_checksum_files_are_no_backups() {
        let found = contents(
            &[
                "db-2026-11-20-03:00:00-full.pitr-not-ready",
                "db-2026-11-20-03:00:00-full.restore.yaml",
                "db-2026-11-20-03:00:00-full.sst_info.md5",
                "photos.tar.md5",
            ],
            &["db-2026-11-20-03:00:00-full.sst_info"],
        );

        assert_eq!(found, FolderContents::default());
    }

    #[test]
    fn a_part_of_a_backup_stands_for_the_backup() {
        let backup = "a.b/db-2026-11-20-03:00:00-full";
        for suffix in ["", ".md5", ".sst_info", "/shop"] {
            assert_eq!(enclosing_backup(&format!("{backup}{suffix}")), Some(backup));
        }
        assert_eq!(enclosing_backup("a.b/db"), None);
    }

    #[test]
    fn finds_the_cluster_in_a_name() {
        assert_eq!(cluster_in_name("my-db-2026-11-20-03:00:00-full"), "my-db");
        assert_eq!(cluster_in_name("renamed-full"), "renamed-full");
    }
}
