//! Generates a random key, and creates it on the server with the narrowest policy that works.

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use jiff::tz::TimeZone;
use secrecy::ExposeSecret as _;

use super::KeyContext;
use super::folder_access::{FolderTest, PolicyKind, list_locations};
use crate::failure::{Failure, external};
use crate::model::live::RequestError;
use crate::s3::{MinioAdmin, S3Credentials};

const ACCESS_KEY_PREFIX: &str = "leeward";

pub(super) fn generate() -> Result<S3Credentials, Failure> {
    let to_failure = |error| external(format!("no random bytes: {error}"));
    let random = getrandom::u64().map_err(to_failure)?;
    let mut access_key = format!("{ACCESS_KEY_PREFIX}{random:016x}");
    access_key.truncate(MinioAdmin::ACCESS_KEY_CHARS);
    let mut secret = [0; MinioAdmin::SECRET_KEY_BYTES];
    getrandom::fill(&mut secret).map_err(to_failure)?;

    Ok(S3Credentials {
        access_key: access_key.into(),
        secret_key: URL_SAFE_NO_PAD.encode(secret).into(),
        token: None,
        origin: "that leeward created".to_owned(),
        is_from_environment: false,
    })
}

/// Returns whether leeward generated the key.
pub(super) fn is_generated(key: &S3Credentials) -> bool {
    key.access_key
        .expose_secret()
        .starts_with(ACCESS_KEY_PREFIX)
}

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
    /// Unlike an update, this needs no admin right. But the key is missing for a moment, so this run
    /// must have registered it.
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
