//! Takes the steps of a [`KeyReplacement`] with a throwaway key, and stops before the commit.

use anyhow::Context as _;
use jiff::Timestamp;
use leeward_adapters::errors::to_failure;
use leeward_adapters::s3::{MinioAdmin, S3Credentials};
use leeward_core::model::live::ErrorReason;
use leeward_core::readiness::KeyRehearsal;

use super::rotation::Rotation;
use super::{KeyReplacement, KeyUsers, admins, random_key};
use crate::state::Workspace;

impl KeyReplacement {
    /// # Errors
    /// Fails if a site or the storage cannot be read, or if only a person can replace this key.
    pub(crate) fn rehearse(
        &self,
        workspace: &Workspace,
        git: &KeyUsers,
        may_write: bool,
        now: Timestamp,
    ) -> anyhow::Result<KeyRehearsal> {
        let mut scope = self.resolve_scope(git)?;
        let key = random_key::generate()?;
        // Find out whether the server is a MinIO. That request is not signed, so any key will do.
        match MinioAdmin::connect(
            workspace.forwards(),
            scope.server(),
            &key,
            self.settings.timeout,
            now,
        ) {
            Ok(_) => {}
            Err(error) if error.reason == ErrorReason::NotModelled => {
                return Ok(KeyRehearsal::NotMinio);
            }
            Err(error) => anyhow::bail!(error.message),
        }

        let admin_keys = admins::find_listed(&mut scope);
        let mut context = self.read_context(workspace, git, &scope, now)?;
        context.admin_keys = admin_keys.clone().ok();
        let rotation = Rotation {
            context: &context,
            workspace,
            git,
            options: &self.rotation,
        };
        let deliveries = rotation.plan_encrypted_deliveries()?;

        if let Err(failure) = admin_keys.and_then(|_| context.list_owned_keys()) {
            return Ok(KeyRehearsal::NoAdmin(failure));
        }
        if let Err(error) = rotation.prepare(&key, &deliveries, true) {
            return Ok(KeyRehearsal::NoProposal(to_failure(&error)));
        }
        let test = may_write.then(|| rotation.try_key(&key).map_err(|error| to_failure(&error)));
        Ok(KeyRehearsal::Prepared(test))
    }
}

impl Rotation<'_> {
    /// Creates, tests and deletes a key. The key's description on the server records its origin, so
    /// `advance` can delete the key later if this run fails to.
    fn try_key(&self, key: &S3Credentials) -> anyhow::Result<()> {
        let context = self.context;
        let repository = self.workspace.repository()?;
        let remote = repository.open_remote(None, context.settings.timeout)?;

        let outcome = context.register_and_test(key, &self.key_origin(&remote)?)?;
        if outcome.report.works != Some(true) {
            return Err(outcome.into_failure().into());
        }
        context
            .delete_key(key)
            .map_err(|error| context.storage_failure(error))
            .context("failed to delete the test key")
    }
}
