//! Creates a key if the key file has none, tests it, and reports how to store it in the Secrets.
//!
//! A new key is written to the file before the server gets it, so running the same command again
//! completes an interrupted run. Once the key has worked, the file says so, and a deleted key stays
//! deleted.

use std::path::Path;

use jiff::SignedDuration;
use jiff::tz::TimeZone;
use leeward_adapters::git::Repository;
use leeward_adapters::s3::{MinioAdmin, S3Credentials};
use leeward_core::failure::{Failure, external, refused};
use leeward_core::model::live::ErrorReason;
use leeward_core::report::KeyOperation;
use leeward_core::suggestion::{Flag, Hint, SuggestedCommand, placeholder};

use super::context::KeyContext;
use super::folder_access::{FolderTest, MISSING_BUCKET, PolicyKind};
use super::users::KeyUsers;
use super::{KeyOutcome, KeyRequest, key_file, key_file_format, random_key, secrets};

/// The S3 error code for an unknown access key.
const UNKNOWN_KEY: &str = "InvalidAccessKeyId";

impl KeyContext<'_> {
    /// Returns the key of the key file, and the result of its test.
    pub(super) fn provide_key(
        &self,
        request: &KeyRequest,
        existing_key: Option<S3Credentials>,
        git: Option<&KeyUsers>,
    ) -> anyhow::Result<(S3Credentials, KeyOutcome)> {
        let path = &request.key_file;
        let (keys, mut operation) = match existing_key {
            Some(keys) => (keys, KeyOperation::Tested),
            None => (self.create_key(request)?, KeyOperation::Created),
        };

        let mut notes = self.current_keys.notes.clone();
        if let Err(note) = self.record_old_keys(path, &keys) {
            notes.push(note);
        }
        notes.extend(self.describe_missed_folders());

        if Repository::work_tree_that_would_add(path).is_some() {
            notes.push(format!(
                "git does not ignore `{}`: its key could be committed",
                path.display()
            ));
        }

        let mut tests = self.test_key(&keys)?;
        if let Some(admin_keys) = &self.admin_keys {
            // An interrupted run may have written the file without registering the key.
            if operation == KeyOperation::Tested
                && tests.iter().any(|test| test.has_code(UNKNOWN_KEY))
            {
                if key_file::was_registered(path) {
                    let message = format!(
                        "the storage no longer accepts the key of `{}`, and leeward does not create a key twice",
                        path.display()
                    );
                    let remove = SuggestedCommand::program("rm").operand(path.display());
                    return Err(refused(message).hint(remove).into());
                }
                self.register_key(&keys, PolicyKind::Narrow, None)
                    .map_err(|error| self.storage_failure(error))?;
                operation = KeyOperation::Created;
                tests = self.test_key(&keys)?;
            }

            // Backups have yet to move to a target, so its bucket may not exist.
            if self.scope.is_target && tests.iter().any(|test| test.has_code(MISSING_BUCKET)) {
                self.create_buckets(admin_keys)?;
                tests = self.test_key(&keys)?;
            }

            if operation == KeyOperation::Created {
                self.widen_new_key(&keys, None, &mut tests)?;
            } else if random_key::is_generated(&keys) {
                notes.extend(self.repair_policy(&keys, &mut tests)?);
            }
            if random_key::is_generated(&keys) && tests.iter().any(FolderTest::has_passed) {
                notes.extend(mark_registered(path, &keys));
            }
        }

        let folder_warnings = self.downgrade_optional_failures(&mut tests);
        let mut report = self.build_report(operation, &tests);
        if report.works == Some(true) {
            report.next = self.propose_command(request).map(Into::into);
            report.warnings.extend(self.warn_about_root(&keys));
        }
        if report.works == Some(true)
            && let Some(git) = git
        {
            report
                .warnings
                .extend([folder_warnings, self.list_warnings()].concat());
            if let Some(warning) = self.warn_about_local_endpoint(git) {
                report.warnings.insert(0, warning);
            }
            // A delivery is the set of shell commands that stores the key in one Secret.
            report.deliveries = self.plan_deliveries(git, keys.token.is_some())?;

            if let Err(advice) = key_file_format::check(path, &keys) {
                notes.push(format!(
                    "commands would not read the tested key from `{}`: {advice}",
                    path.display()
                ));
                for delivery in report
                    .deliveries
                    .iter_mut()
                    .filter(|delivery| !delivery.commands.is_empty())
                {
                    delivery.withhold("no command can read the key file as it is".to_owned());
                }
            }
        }

        Ok((
            keys,
            KeyOutcome {
                report,
                notes,
                rotation: None,
            },
        ))
    }

    /// Adds the access keys that `--read-secrets` found to the key file. The error is a note for
    /// the user.
    fn record_old_keys(&self, path: &Path, new_key: &S3Credentials) -> Result<(), String> {
        let recorded = key_file::recorded_old_keys(path);
        let is_known = |key| {
            recorded
                .iter()
                .chain([&new_key.access_key])
                .any(|known| secrets::is_same_key(known, key))
        };

        let unrecorded: Vec<_> = self
            .current_keys
            .keys
            .iter()
            .filter(|key| !is_known(key))
            .collect();

        let result = if !unrecorded.is_empty() {
            // Appending is safe only if the file consists of plain `NAME=VALUE` lines.
            key_file_format::check(path, new_key).and_then(|()| {
                key_file::append_old_keys(path, &unrecorded).map_err(|error| error.to_string())
            })
        } else if recorded.is_empty() && !self.current_keys.keys.is_empty() {
            // The file names no old key and none is unrecorded, so the current key is the new one.
            Err("the Secrets have the new key already".to_owned())
        } else {
            Ok(())
        };

        result.map_err(|reason| {
            format!(
                "the old key was not written to `{}`: {reason}",
                path.display()
            )
        })
    }

    /// Generates a key, writes it to the key file and registers it on the server.
    ///
    /// The file is removed again only if it is certain that the server has not accepted the key.
    fn create_key(&self, request: &KeyRequest) -> anyhow::Result<S3Credentials> {
        let path = &request.key_file;
        if self.admin_keys.is_none() {
            let message = format!(
                "`{}` does not exist: write a key to it as AWS_ACCESS_KEY_ID and \
                 AWS_SECRET_ACCESS_KEY, or, for leeward to make one on MinIO, name a file with an \
                 admin's key, such as MINIO_ROOT_USER and MINIO_ROOT_PASSWORD",
                path.display()
            );
            return Err(refused(message)
                .hint(Hint::flag(Flag::ADMIN_CREDENTIALS, placeholder("FILE")))
                .into());
        }

        // Check that the server has an admin API before anything is written.
        self.connect_admin()
            .map_err(|error| self.storage_failure(error))?;

        let lifetime = request
            .lifetime_days
            .map(|days| SignedDuration::from_hours(i64::from(days) * 24));
        let expiry = lifetime.map(|lifetime| (self.now + lifetime).to_zoned(TimeZone::UTC).date());
        let keys = key_file::generate(path, &self.current_keys.keys, expiry)?;
        self.register_key(&keys, PolicyKind::Narrow, None)
            .map_err(|error| {
                let is_surely_unregistered = matches!(
                    error.reason,
                    ErrorReason::Forbidden | ErrorReason::Rejected | ErrorReason::NotRequested
                );
                if is_surely_unregistered {
                    drop(std::fs::remove_file(path));
                    return self.storage_failure(error);
                }

                let message = format!(
                    "{}; the storage may have the key of `{}`",
                    error.message,
                    path.display()
                );
                external(message).hint(request.provide_command())
            })?;

        Ok(keys)
    }

    fn create_buckets(&self, admin_keys: &S3Credentials) -> Result<(), Failure> {
        for location in &self.scope.locations {
            MinioAdmin::connect(
                &self.forwards,
                location,
                admin_keys,
                self.settings.timeout,
                self.now,
            )
            .and_then(|admin| admin.make_bucket())
            .map_err(|error| self.storage_failure(error))?;
        }
        Ok(())
    }
}

/// Keeps later runs from creating the key of the file again. Returns a note if that fails.
fn mark_registered(path: &Path, keys: &S3Credentials) -> Option<String> {
    // Appending is safe only if the file consists of plain `NAME=VALUE` lines.
    if key_file::was_registered(path) || key_file_format::check(path, keys).is_err() {
        return None;
    }
    let error = key_file::mark_registered(path).err()?;
    Some(format!("failed to write `{}`: {error}", path.display()))
}
