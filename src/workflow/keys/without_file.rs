//! Creates and revokes keys without a key file, as a pipeline has to.
//!
//! The key is computed from the admin credentials and the encrypted files that it replaces. Until
//! those change, every run arrives at the same key, so neither a kill nor a race leaves a second one.

use jiff::SignedDuration;
use secrecy::SecretString;

use super::access_test::{PolicyKind, list_locations};
use super::rotation::{Rotation, list_encrypted_files};
use super::secrets::is_same_key;
use super::{KeyContext, KeyOutcome, key_file};
use crate::failure::{Failure, external, refused};
use crate::kustomize::files::Files as _;
use crate::model::path::RepoPath;
use crate::report::KeyOperation;
use crate::s3::S3Credentials;
use crate::suggestion::{Flag, Hint, Subcommand, SuggestedCommand, placeholder};

/// The time that a merged Secret may take to reach its cluster.
const DELIVERY_TIME: SignedDuration = SignedDuration::from_mins(30);

/// Somebody may have replaced the key in Git already.
#[derive(Debug, thiserror::Error)]
#[error("`{0}` has just changed, and may hold a new key")]
pub(crate) struct RecentChange(RepoPath);

pub(super) fn needs_key_file(reason: impl Into<String>) -> Failure {
    refused(reason.into()).hint(Hint::flag(Flag::CREDENTIALS, placeholder("FILE")))
}

impl Rotation<'_> {
    pub(super) fn run_without_file(&self) -> anyhow::Result<KeyOutcome> {
        let context = self.context;
        self.check_scope()?;
        let deliveries = context.plan_deliveries(self.git, false)?;
        if let Some(manual) = deliveries
            .iter()
            .find(|delivery| delivery.encryption.is_none())
        {
            let reason = format!("a person has to put the key into {}", manual.summary());
            return Err(needs_key_file(reason).into());
        }

        let base = self.workspace.base()?.tree()?;
        let mut seed = context.scope.endpoint.clone().into_bytes();
        for path in list_encrypted_files(&deliveries)?.into_keys() {
            if context.settings.is_unattended && self.was_recently_edited(&path)? {
                return Err(RecentChange(path).into());
            }
            seed.extend_from_slice(&base.read(path.as_str())?);
        }
        context.require_admin()?;
        let admin = context
            .connect_admin()
            .map_err(|error| context.storage_failure(error))?;
        let key = admin.derive_key(&seed);

        // A missing program or a refused plan must not leave a key behind.
        let proposed = self.prepare(&key, &deliveries)?;
        let outcome = context.register_and_test(&key)?;
        if outcome.report.works == Some(true) {
            self.publish(&proposed, outcome)
        } else {
            Ok(outcome)
        }
    }

    /// Returns whether the base had another version of a file within [`DELIVERY_TIME`].
    fn was_recently_edited(&self, path: &RepoPath) -> anyhow::Result<bool> {
        let repository = self.workspace.repository()?;
        let mut commit = self.workspace.base()?.revision.commit.clone();
        while self
            .context
            .now
            .duration_since(repository.commit_time(&commit)?)
            < DELIVERY_TIME
            && let Some(parent) = repository.previous_commit(&commit)?
        {
            if repository
                .changed_paths(&parent, &commit)?
                .iter()
                .any(|changed| changed == path.as_str())
            {
                return Ok(true);
            }
            commit = parent;
        }
        Ok(false)
    }
}

impl KeyContext<'_> {
    fn require_admin(&self) -> Result<(), Failure> {
        if self.admin_keys.is_some() {
            return Ok(());
        }
        Err(
            refused("without a key file, leeward needs the credentials of a MinIO admin")
                .hint(Hint::flag(Flag::ADMIN_CREDENTIALS, placeholder("FILE"))),
        )
    }

    /// Creates the key unless another run has, and tests it. Deletes a key that it has created in vain.
    fn register_and_test(&self, key: &S3Credentials) -> anyhow::Result<KeyOutcome> {
        let policy = PolicyKind::Narrow.policy_for(&list_locations(&self.list_folders()));
        let is_new = self
            .connect_admin()
            .and_then(|admin| admin.create_replacement(key, &policy, &self.current_keys.keys))
            .map_err(|error| self.storage_failure(error))?;

        let mut tests = self.test_key(key)?;
        let mut notes = self.current_keys.notes.clone();
        notes.extend(self.describe_missed_folders());
        notes.extend(self.repair_policy(key, &mut tests)?);
        let folder_warnings = self.downgrade_optional_failures(&mut tests);
        let operation = if is_new {
            KeyOperation::Created
        } else {
            KeyOperation::Tested
        };

        let mut report = self.build_report(operation, &tests);
        match report.works {
            Some(true) => report.warnings = [folder_warnings, self.list_warnings()].concat(),
            Some(false) if is_new => notes.push(
                match self.connect_admin().and_then(|admin| admin.delete_key(key)) {
                    Ok(()) => "leeward has deleted the key again".to_owned(),
                    Err(error) => format!("the key could not be deleted: {}", error.message),
                },
            ),
            Some(false) | None => {}
        }
        Ok(KeyOutcome {
            report,
            notes,
            rotation: None,
        })
    }

    /// Returns the key that all live Secrets of the storage hold.
    pub(super) fn find_key_in_use(&self) -> Result<S3Credentials, Failure> {
        if let Some((id, reason)) = self.live.unread.first_key_value() {
            let message = format!("the key of `{id}` is not known: {}", reason.message);
            return Err(Failure {
                message,
                ..reason.clone()
            });
        }

        let mut keys = Vec::new();
        for cluster in self.live.clusters() {
            let secrets = cluster
                .secrets
                .iter()
                .filter(|(name, _)| cluster.rotated_secrets.contains(*name));
            for (name, secret) in secrets {
                let secret = secret.as_ref().map_err(|error| Failure {
                    hint: error.hint.clone(),
                    ..external(error.message.clone())
                })?;
                keys.push(
                    S3Credentials::from_secret(secret, format!("Secret `{name}`"))
                        .map_err(needs_key_file)?,
                );
            }
        }

        let key = keys
            .pop()
            .ok_or_else(|| needs_key_file("no Secret of the storage exists"))?;
        if keys
            .iter()
            .any(|other| !is_same_key(&other.access_key, &key.access_key))
        {
            let message =
                "the Secrets of the storage hold different keys, so one may still be the old key";
            return Err(refused(message).hint(SuggestedCommand::leeward(Subcommand::Status)));
        }
        Ok(key)
    }

    /// Asks the storage which access keys `key` has replaced.
    pub(super) fn find_replaced_keys(
        &self,
        key: &S3Credentials,
    ) -> Result<Vec<SecretString>, Failure> {
        self.require_admin()?;
        let mut replaced = Vec::new();
        if key_file::is_generated(key) {
            replaced = self
                .connect_admin()
                .and_then(|admin| admin.replaced_keys(key))
                .map_err(|error| self.storage_failure(error))?;
        }
        if replaced.is_empty() {
            return Err(needs_key_file(
                "the storage does not record an old key for the one in the Secrets",
            ));
        }
        Ok(replaced)
    }
}
