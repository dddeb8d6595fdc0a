//! Disables an old S3 key once the new one works and nothing depends on the old one. A key counts
//! as disabled only after the storage has rejected it.
//!
//! On MinIO, a key is either a user or one of a user's access keys. Both are called accounts here.

use anyhow::Context as _;
use leeward_adapters::s3::{Account, S3Credentials, is_access_key_rejected};
use leeward_core::failure::{Failure, external, refused};
use leeward_core::report::{KeyOperation, KeyReport};
use leeward_core::suggestion::{Flag, Subcommand, SuggestedCommand};
use secrecy::SecretString;

use super::context::KeyContext;
use super::users::KeyUsers;
use super::{KeyRequest, key_file, secrets};
use crate::state::Workspace;

const USER_DISABLED_WARNING: &str = "the old key was a MinIO user, and the whole user is disabled, for every bucket. Other programs that \
    use it are locked out too. To undo: mc admin user enable ALIAS USER";

impl KeyContext<'_> {
    /// Disables the old keys that the key file (`--credentials`) names, or else `recorded`.
    ///
    /// # Errors
    /// Refuses while something may still use one of them.
    pub(super) fn revoke(
        &self,
        workspace: &Workspace,
        request: &KeyRequest,
        new_key: Option<S3Credentials>,
        recorded: Vec<SecretString>,
        git: Option<&KeyUsers>,
    ) -> anyhow::Result<KeyReport> {
        let path = &request.key_file;
        let old_keys = if request.has_key_file() {
            key_file::read_old_keys(path)?
        } else {
            recorded
        };
        let new_key = new_key.ok_or_else(|| refused(format!("`{}` is empty", path.display())))?;
        if old_keys
            .iter()
            .any(|key| secrets::is_same_key(key, &new_key.access_key))
        {
            return Err(refused(format!(
                "`{}` has the same key as the old and the new one",
                path.display()
            ))
            .into());
        }

        // Check the clusters first, because testing the key could use up the time limit of the
        // Kubernetes clients. Report their error second, because a broken new key matters more.
        let checked_secrets = self.check_clusters(request, &old_keys, &new_key);
        let mut report = self.require_working_key(request, &new_key)?;
        report.secrets = checked_secrets?;
        if let Some(git) = git {
            self.check_git_secrets(git, &old_keys)?;
            self.check_other_addresses(workspace, git, &old_keys)?;
        }

        let accounts = self.find_accounts(&old_keys, &new_key)?;
        self.disable_accounts(&accounts)?;

        report.operation = if accounts.is_empty() {
            KeyOperation::AlreadyRevoked
        } else {
            KeyOperation::Revoked
        };
        if accounts.iter().any(|(_, account)| is_user(account)) {
            report.warnings.push(USER_DISABLED_WARNING.to_owned());
        }
        Ok(report)
    }

    /// Disables each account, and checks that the storage then rejects its key.
    ///
    /// An error after a user was disabled includes the warning about that, because the next run
    /// skips the user and cannot warn any more.
    fn disable_accounts(&self, accounts: &[(&SecretString, Account)]) -> anyhow::Result<()> {
        let mut has_disabled_user = false;
        let result = accounts.iter().try_for_each(|(key, account)| {
            self.connect_admin()
                .and_then(|admin| admin.disable(key, account))
                .map_err(|error| self.storage_failure(error))?;
            has_disabled_user |= is_user(account);

            if self.is_disabled(key)? {
                Ok(())
            } else {
                Err(external(
                    "the storage still takes the old key, although it said that it is disabled",
                ))
            }
        });

        if has_disabled_user {
            result.with_context(|| format!("failed to finish, but {USER_DISABLED_WARNING}"))
        } else {
            Ok(result?)
        }
    }

    /// Tests the new key, and refuses unless it works wherever the old one is needed.
    fn require_working_key(
        &self,
        request: &KeyRequest,
        new_key: &S3Credentials,
    ) -> anyhow::Result<KeyReport> {
        if let Some(reason) = self.extra_folders.untestable.first() {
            return Err(refused(format!(
                "the new key cannot be tested in every folder of the old one: {reason}"
            ))
            .into());
        }

        let mut tests = self.test_key(new_key)?;
        let warnings = self.downgrade_optional_failures(&mut tests);

        if let Some(failed_test) = tests.iter().find(|test| !test.has_passed()) {
            let source = if request.has_key_file() {
                format!("`{}`", request.key_file.display())
            } else {
                "the Secrets".to_owned()
            };
            let message = format!(
                "the new key of {source} is not known to work in `{}`, so the old one stays",
                failed_test.folder.location.resolved_path()
            );
            // With `--read-secrets`, `leeward key` finds every folder of the old key, and can grant
            // them to the new one. The user's flags may have that switch already.
            let flags = request
                .provide_flags
                .clone()
                .without(&[Flag::READ_SECRETS])
                .switch(Flag::READ_SECRETS);

            let hint = SuggestedCommand::leeward(Subcommand::Key).append(&flags);
            return Err(refused(message).hint(hint).into());
        }

        Ok(KeyReport {
            warnings,
            ..self.build_report(KeyOperation::Tested, &tests)
        })
    }

    /// Returns the accounts of the old keys that still work. All are checked before the first one
    /// is disabled.
    fn find_accounts<'k>(
        &self,
        old_keys: &'k [SecretString],
        new_key: &S3Credentials,
    ) -> Result<Vec<(&'k SecretString, Account)>, Failure> {
        let mut accounts = Vec::new();
        for key in old_keys {
            if self.is_disabled(key)? {
                continue;
            }

            let account = self
                .connect_admin()
                .and_then(|admin| admin.find_account(key, &new_key.access_key));
            let account = account.map_err(|error| self.storage_failure(error))?;
            if let Account::User { active_keys } = &account {
                // Disabling a MinIO user stops all its access keys, so each has to be an old key.
                let is_old =
                    |key: &SecretString| old_keys.iter().any(|old| secrets::is_same_key(old, key));
                let other_key_count = active_keys.iter().filter(|key| !is_old(key)).count();

                if other_key_count > 0 {
                    let message = format!(
                        "the old key is a MinIO user, and {other_key_count} of its access keys would stop with it"
                    );
                    return Err(refused(message)
                        .hint("replace and disable them first: mc admin accesskey ls ALIAS USER"));
                }
            }

            accounts.push((key, account));
        }

        // Users come last, because disabling one also affects its access keys.
        accounts.sort_by_key(|(_, account)| is_user(account));
        Ok(accounts)
    }

    fn is_disabled(&self, key: &SecretString) -> Result<bool, Failure> {
        is_access_key_rejected(
            &self.forwards,
            self.scope.server(),
            key,
            self.settings.timeout,
            self.now,
        )
        .map_err(|error| self.storage_failure(error))
    }
}

fn is_user(account: &Account) -> bool {
    matches!(account, Account::User { .. })
}
