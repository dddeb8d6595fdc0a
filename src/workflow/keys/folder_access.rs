//! Tests an S3 key in every folder (bucket and prefix) that it needs, and repairs the policy of a
//! key that leeward generated.

use leeward_adapters::s3::{
    Bucket, PermissionReport, S3Credentials, S3Location, backup_policy, test_permissions,
};
use leeward_core::failure::external;
use leeward_core::model::live::RequestError;
use leeward_core::model::permission::Permission;
use serde_json::Value;

use super::KeyAction;
use super::context::KeyContext;
use super::extra_folders::{FolderPurpose, RequiredFolder};

/// The error code for a bucket that does not exist.
pub(super) const MISSING_BUCKET: &str = "NoSuchBucket";

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum PolicyKind {
    /// Allows only the calls that backups need.
    Narrow,
    /// Also allows listing the whole bucket, which an older MinIO requires for `HeadBucket`.
    OldMinio,
}

impl PolicyKind {
    pub(super) fn policy_for(self, locations: &[S3Location]) -> Value {
        backup_policy(locations, self == Self::OldMinio)
    }
}

/// What a listing with the admin credentials shows about a folder.
enum FolderContents {
    HasObjects,
    Empty,
    Unknown,
}

/// The result of testing a key in one folder.
pub(super) struct FolderTest {
    pub(super) folder: RequiredFolder,
    pub(super) result: PermissionReport,
}

impl FolderTest {
    /// Returns whether every call was allowed.
    pub(super) fn has_passed(&self) -> bool {
        self.result
            .operations
            .iter()
            .all(|call| call.result == Permission::Allowed)
    }

    /// Returns whether any call failed with this S3 error code.
    pub(super) fn has_code(&self, code: &str) -> bool {
        self.result
            .operations
            .iter()
            .any(|call| call.denial_code() == Some(code))
    }

    fn is_refused(&self) -> bool {
        self.result
            .operations
            .iter()
            .any(|call| call.denial_code().is_some())
    }

    /// Returns whether nothing but `HeadBucket` is refused. An older MinIO needs a wider policy for
    /// that call.
    pub(super) fn lacks_only_head(&self) -> bool {
        self.is_refused()
            && self
                .result
                .operations
                .iter()
                .all(|call| call.denial_code().is_none() || call.operation == "HeadBucket")
    }

    /// Returns the policy that would allow the refused calls, if there are any.
    fn needed_policy(&self) -> Option<PolicyKind> {
        if self.lacks_only_head() {
            Some(PolicyKind::OldMinio)
        } else if self.is_refused() {
            Some(PolicyKind::Narrow)
        } else {
            None
        }
    }
}

impl KeyContext<'_> {
    /// Returns the folders of the storages, then all others.
    pub(super) fn list_folders(&self) -> Vec<RequiredFolder> {
        let storages = self.scope.locations.iter().map(|location| RequiredFolder {
            location: location.clone(),
            purpose: FolderPurpose::Storage,
        });
        storages
            .chain(self.extra_folders.folders.values().cloned())
            .collect()
    }

    /// Tests a key. A missing bucket matters only if a storage writes to it.
    pub(super) fn test_key(&self, keys: &S3Credentials) -> anyhow::Result<Vec<FolderTest>> {
        let mut tests = self.test_folders(self.list_folders(), keys)?;
        tests.retain(|test| {
            test.folder.purpose == FolderPurpose::Storage || !test.has_code(MISSING_BUCKET)
        });
        Ok(tests)
    }

    /// Grants the generated key of an earlier run the permissions that it lacks, and updates `tests`.
    /// Returns notes for the user.
    ///
    /// The key may be in use, so it is changed in place and never deleted.
    pub(super) fn repair_policy(
        &self,
        keys: &S3Credentials,
        tests: &mut Vec<FolderTest>,
    ) -> anyhow::Result<Vec<String>> {
        let storage_tests = || {
            tests
                .iter()
                .filter(|test| test.folder.purpose == FolderPurpose::Storage)
        };

        // An older MinIO refuses `HeadBucket` on a storage although it allows everything else. No
        // backup can use such a key yet, so replacing its policy takes nothing away.
        let is_old_minio = storage_tests().any(FolderTest::lacks_only_head)
            && storage_tests().all(|test| test.lacks_only_head() || !test.is_refused());
        if is_old_minio {
            let policy = PolicyKind::OldMinio.policy_for(&list_locations(&self.list_folders()));
            if let Err(error) = self
                .connect_admin()
                .and_then(|admin| admin.set_policy(keys, &policy))
            {
                return Ok(vec![policy_error_note(&error)]);
            }
            *tests = self.test_key(keys)?;
            return Ok(Vec::new());
        }

        // Do not widen the policy of a key that fails on the storages themselves, because the key
        // may be meant for something else.
        if !storage_tests().all(FolderTest::has_passed) {
            return Ok(Vec::new());
        }

        let mut notes = self.grant_refused_folders(keys, tests)?;
        match self
            .connect_admin()
            .and_then(|admin| admin.confine_key(keys))
        {
            Ok(true) => {
                notes.push("the policy of the key now forbids it to create keys".to_owned());
            }
            Ok(false) => {}
            Err(error) => notes.push(format!(
                "the key may be able to create other keys: {}",
                error.message
            )),
        }
        Ok(notes)
    }

    /// Adds the refused folders to the key's policy, and updates `tests`. Returns notes for the
    /// user.
    fn grant_refused_folders(
        &self,
        keys: &S3Credentials,
        tests: &mut Vec<FolderTest>,
    ) -> anyhow::Result<Vec<String>> {
        let mut notes = Vec::new();

        // Grant the narrow policy first. The test after that shows where `HeadBucket` still fails,
        // and only those folders get the wider policy.
        for kind in [PolicyKind::Narrow, PolicyKind::OldMinio] {
            let locations: Vec<S3Location> = tests
                .iter()
                .filter(|test| test.needed_policy() == Some(kind))
                .map(|test| test.folder.location.clone())
                .collect();
            if locations.is_empty() {
                continue;
            }

            if let Err(error) = self
                .connect_admin()
                .and_then(|admin| admin.extend_policy(keys, &kind.policy_for(&locations)))
            {
                notes.push(policy_error_note(&error));
                break;
            }

            let paths: Vec<String> = locations
                .iter()
                .map(|location| location.resolved_path().to_string())
                .collect();
            notes.push(format!(
                "added `{}` to the policy of the key",
                paths.join("`, `")
            ));
            *tests = self.test_key(keys)?;
        }

        notes.dedup();
        Ok(notes)
    }

    /// Removes the failed tests of folders that the key can do without, and returns a warning for
    /// each. These are the folders of `leeward backups --copy-to` that hold no copies. Except for
    /// `--revoke`, a folder whose contents are unknown counts as empty.
    pub(super) fn downgrade_optional_failures(&self, tests: &mut Vec<FolderTest>) -> Vec<String> {
        let mut warnings = Vec::new();
        tests.retain(|test| {
            let is_refused_copy_folder =
                test.folder.purpose == FolderPurpose::Copies && test.is_refused();
            // A test object that could not be deleted has to appear in the report.
            let left_test_object = test.result.leftover_key.is_some();
            if !is_refused_copy_folder || left_test_object {
                return true;
            }

            // The folder is needed if it holds copies. If that is unknown, `--revoke` assumes that
            // it does, because only the old key could read them.
            let is_needed = match self.folder_contents(&test.folder) {
                FolderContents::HasObjects => true,
                FolderContents::Empty => false,
                FolderContents::Unknown => self.settings.action == KeyAction::Revoke,
            };
            if !is_needed {
                warnings.push(format!(
                    "the key does not work in {}, where copies of backups go",
                    test.folder.location.resolved_path()
                ));
            }
            is_needed
        });

        warnings
    }

    /// Returns whether a folder holds objects, if the admin credentials can tell.
    fn folder_contents(&self, folder: &RequiredFolder) -> FolderContents {
        let Some(admin) = self.admin_keys.as_ref() else {
            return FolderContents::Unknown;
        };
        let listing = Bucket::open(
            &self.forwards,
            &folder.location,
            admin,
            self.settings.timeout,
            self.now,
        )
        .and_then(|bucket| bucket.has_objects(&format!("{}/", folder.location.prefix)));
        if let Ok(has_objects) = listing {
            return if has_objects {
                FolderContents::HasObjects
            } else {
                FolderContents::Empty
            };
        }

        // The listing failed. A missing bucket has no objects, and any other error leaves it open.
        match self.test_folders(vec![folder.clone()], admin).as_deref() {
            Ok([test]) if test.has_code(MISSING_BUCKET) => FolderContents::Empty,
            _ => FolderContents::Unknown,
        }
    }

    fn test_folders(
        &self,
        folders: Vec<RequiredFolder>,
        keys: &S3Credentials,
    ) -> anyhow::Result<Vec<FolderTest>> {
        let random =
            getrandom::u64().map_err(|error| external(format!("no random bytes: {error}")))?;
        let results = test_permissions(
            &self.forwards,
            &list_locations(&folders),
            keys,
            &format!("leeward-probe-{random:016x}"),
            self.settings.timeout,
            self.now,
        )?;

        Ok(folders
            .into_iter()
            .zip(results)
            .map(|(folder, result)| FolderTest { folder, result })
            .collect())
    }
}

fn policy_error_note(error: &RequestError) -> String {
    format!(
        "the policy of the key could not be changed: {}",
        error.message
    )
}

pub(super) fn list_locations(folders: &[RequiredFolder]) -> Vec<S3Location> {
    folders
        .iter()
        .map(|folder| folder.location.clone())
        .collect()
}
