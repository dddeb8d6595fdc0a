//! Creates a generated key on the server, with the narrowest policy that works.

use jiff::tz::TimeZone;
use leeward_adapters::s3::S3Credentials;
use leeward_core::model::live::RequestError;

use super::context::KeyContext;
use super::folder_access::{FolderTest, PolicyKind, list_locations};

impl KeyContext<'_> {
    /// Registers a key on the server, with a policy for the folders that it needs.
    pub(super) fn register_key(
        &self,
        key: &S3Credentials,
        kind: PolicyKind,
        description: Option<&str>,
    ) -> Result<(), RequestError> {
        // The key works until the end of its expiry date.
        let next_day = self.key_expiry().and_then(|day| day.tomorrow().ok());
        let expires_at = next_day
            .and_then(|day| day.to_zoned(TimeZone::UTC).ok())
            .map(|start| start.timestamp());

        let policy = kind.policy_for(&list_locations(&self.list_folders()));
        self.connect_admin()?
            .add_service_account(key, &policy, expires_at, description)
    }

    /// Creates `key` again with a wider policy if `tests` show an older MinIO, and updates them.
    ///
    /// Unlike updating the policy, recreating the key needs no admin right. But the key is missing
    /// for a moment, so call this only for a key that this run has registered.
    pub(super) fn widen_new_key(
        &self,
        key: &S3Credentials,
        description: Option<&str>,
        tests: &mut Vec<FolderTest>,
    ) -> anyhow::Result<()> {
        if tests.iter().any(FolderTest::lacks_only_head) {
            self.delete_key(key)
                .and_then(|()| self.register_key(key, PolicyKind::OldMinio, description))
                .map_err(|error| self.storage_failure(error))?;
            *tests = self.test_key(key)?;
        }
        Ok(())
    }

    pub(super) fn delete_key(&self, key: &S3Credentials) -> Result<(), RequestError> {
        self.connect_admin()?.delete_key(&key.access_key)
    }
}
