//! Compares the storages of a live cluster with those in Git.

use crate::model::backup::{BackupSpec, Storage};

/// Returns whether the live cluster writes to every storage that is in use in Git. Otherwise it is
/// behind Git, and may still write to the old storage, or it is a cluster from another repository.
///
/// If Git has no storage in use, the live cluster has to define all of them instead.
pub fn has_storages_of_git(live: &BackupSpec, git: &BackupSpec) -> bool {
    let is_git_idle = !git.storages.keys().any(|name| git.uses(name));
    let is_compared =
        |spec: &BackupSpec, storage: &Storage| is_git_idle || spec.uses(&storage.name);
    let is_live = |git_storage: &Storage| {
        live.storages
            .values()
            .filter(|storage| is_compared(live, storage))
            .any(|live_storage| git_storage.matches_live(live_storage))
    };

    git.storages
        .values()
        .filter(|storage| is_compared(git, storage))
        .all(is_live)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// Returns a spec with one S3 storage and no schedule.
    fn idle_spec(storage: &str, bucket: &str) -> BackupSpec {
        let s3 = json!({"bucket": bucket, "endpointUrl": "https://minio.example"});
        BackupSpec::from_value(&json!({"storages": {storage: {"type": "s3", "s3": s3}}})).unwrap()
    }

    /// Returns a spec with one S3 storage and a schedule that writes there.
    fn active_spec(storage: &str, bucket: &str) -> BackupSpec {
        let mut value = idle_spec(storage, bucket).value;
        value["schedule"] =
            json!([{"name": "daily", "schedule": "0 3 * * *", "storageName": storage}]);
        BackupSpec::from_value(&value).unwrap()
    }

    #[test]
    fn the_live_cluster_has_to_write_to_the_location_in_git() {
        let git = active_spec("new", "ours");

        assert!(has_storages_of_git(&active_spec("new", "ours"), &git));
        assert!(!has_storages_of_git(&active_spec("new", "theirs"), &git));
        assert!(!has_storages_of_git(&idle_spec("new", "theirs"), &git));
        assert!(!has_storages_of_git(&idle_spec("new", "ours"), &git));
    }

    #[test]
    fn a_location_with_a_variable_is_compared_by_the_name_of_its_storage() {
        let git = active_spec("new", "${BUCKET}");

        assert!(has_storages_of_git(&active_spec("new", "ours"), &git));
        assert!(!has_storages_of_git(&active_spec("old", "ours"), &git));
    }

    #[test]
    fn a_cluster_that_is_idle_in_git_is_compared_by_the_storages_that_it_defines() {
        let git = idle_spec("new", "ours");

        assert!(has_storages_of_git(&idle_spec("new", "ours"), &git));
        assert!(!has_storages_of_git(&idle_spec("new", "theirs"), &git));
    }
}
