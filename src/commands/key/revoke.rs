//! Disables an old key once the new one works and nothing depends on the old one. A key counts as disabled only after the
//! storage has refused it.

use secrecy::SecretString;

use super::git_state::GitState;
use super::{Run, file, secrets};
use crate::commands::next::Command;
use crate::failure::{Failure, outside, refused};
use crate::report::KeyReport;
use crate::s3::{Account, Keys, is_refused};

const WHOLE_USER: &str = "the old key was a MinIO user, and the whole user is disabled, for every bucket. Other programs that \
    use it are locked out too. To undo: mc admin user enable ALIAS USER";

impl Run<'_> {
    /// Disables the old keys that the file names.
    ///
    /// # Errors
    /// Refuses while something may still use one of them.
    pub(super) fn revoke(&self, new_key: Option<Keys>, git: Option<&GitState>) -> anyhow::Result<KeyReport> {
        let path = &self.args.credentials;
        let old = file::old(path)?;
        let new_key = new_key.ok_or_else(|| refused(format!("`{}` is empty", path.display())))?;
        if old.iter().any(|key| secrets::is_same(key, &new_key.access)) {
            return Err(refused(format!("`{}` has the same key as the old and the new one", path.display())).into());
        }

        // The API servers have a deadline, so they are asked first. A new key that fails is the more useful error.
        let checked = self.check_clusters(&old, &new_key);
        let mut report = self.require_working(&new_key)?;
        report.secrets = checked?;
        if let Some(git) = git {
            self.check_git_secrets(git, &old)?;
        }
        report.operation = "already-revoked";
        report.next = None;

        for (key, account) in self.find_accounts(&old, &new_key)? {
            self.admin().and_then(|admin| admin.disable(key, &account)).map_err(|error| self.failure(error))?;
            if !self.is_disabled(key)? {
                return Err(outside("the storage still takes the old key, although it said that it is disabled").into());
            }

            report.operation = "revoked";
            if matches!(account, Account::User { .. }) {
                report.warnings.push(WHOLE_USER.to_owned());
            }
        }

        report.warnings.dedup();
        Ok(report)
    }

    /// Tests the new key, and refuses unless it works wherever the old one is needed.
    fn require_working(&self, new_key: &Keys) -> anyhow::Result<KeyReport> {
        if let Some(reason) = self.archives.invalid.first() {
            return Err(
                refused(format!("the new key cannot be tested in every folder of the old one: {reason}")).into()
            );
        }

        let mut trials = self.test_key(new_key)?;
        let warnings = self.excuse_unused(&mut trials);

        if let Some(failed) = trials.iter().find(|trial| trial.proof.calls.iter().any(|call| call.answer != Ok(Ok(()))))
        {
            let fact = format!(
                "the new key of `{}` is not known to work in `{}`, so the old one stays",
                self.args.credentials.display(),
                failed.folder.place.path()
            );
            let hint =
                Command::new("key").typed(self.args, &["revoke", "read_secrets"]).switch("--read-secrets", true).line();
            return Err(refused(fact).hint(hint).into());
        }
        Ok(KeyReport { warnings, ..self.report(false, &trials) })
    }

    /// Returns the accounts of the old keys that still work. All are checked before the first one is disabled.
    fn find_accounts<'k>(
        &self,
        old: &'k [SecretString],
        new_key: &Keys,
    ) -> Result<Vec<(&'k SecretString, Account)>, Failure> {
        let mut accounts = Vec::new();
        for key in old {
            if self.is_disabled(key)? {
                continue;
            }

            let account = self.admin().and_then(|admin| admin.find_account(key, &new_key.access));
            let account = account.map_err(|error| self.failure(error))?;
            if let Account::User { active_keys } = &account {
                let others = active_keys.iter().filter(|own| !old.iter().any(|key| secrets::is_same(key, own))).count();
                if others > 0 {
                    let fact =
                        format!("the old key is a MinIO user, and {others} of its access keys would stop with it");
                    return Err(refused(fact).hint("replace and disable them first: mc admin accesskey ls ALIAS USER"));
                }
            }
            accounts.push((key, account));
        }

        accounts.sort_by_key(|(_, account)| matches!(account, Account::User { .. }));
        Ok(accounts)
    }

    fn is_disabled(&self, key: &SecretString) -> Result<bool, Failure> {
        is_refused(&self.subject.places[0], key, self.clock()).map_err(|error| self.failure(error))
    }
}
