//! Manages the keys that the admin user owns, which needs no admin right.
//!
//! If leeward creates a key without saving it in a key file, it records in the key's description on
//! the server where the key comes from and which keys it replaces.

use leeward_core::model::live::RequestError;
use leeward_core::model::new_key::fingerprint;
use leeward_core::model::server_key::{KeyOrigin, ServerKey};
use reqwest::Method;
use secrecy::{ExposeSecret as _, SecretString};

use super::api::unreadable_response;
use super::{KEY_NAME, MinioAdmin, NO_SUCH_KEY, NO_SUCH_USER, read_listing};
use crate::s3::S3Credentials;

impl MinioAdmin<'_> {
    /// The longest access key that MinIO accepts.
    pub const ACCESS_KEY_CHARS: usize = 20;
    /// The number of random bytes in a secret key. They give 40 characters of Base64, the longest
    /// secret key that MinIO accepts.
    pub const SECRET_KEY_BYTES: usize = 30;
    pub const MAX_DESCRIPTION_BYTES: usize = 256;

    /// Returns the access keys that the description of `key` names.
    pub fn replaced_keys(&self, key: &S3Credentials) -> Result<Vec<SecretString>, RequestError> {
        let account = self
            .service_account(key.access_key.expose_secret())?
            .unwrap_or_default();
        let (_, old_keys) = KeyOrigin::parse(account["description"].as_str().unwrap_or_default());
        Ok(old_keys.into_iter().map(SecretString::from).collect())
    }

    /// Lists the admin user's keys, each with its access key.
    pub fn list_own_keys(&self) -> Result<Vec<(SecretString, ServerKey)>, RequestError> {
        let response = self
            .api
            .call(Method::GET, "list-service-accounts", &[], None)?;
        let listing = self.api.decrypt(response)?;
        let listed = read_listing(&listing, self.api.now).ok_or_else(unreadable_response)?;

        let keys = listed.into_iter().map(|listed| {
            let description = listed.account["description"].as_str();
            let description = description.filter(|_| listed.account["name"] == KEY_NAME);
            let key = ServerKey {
                fingerprint: fingerprint(listed.access_key.as_bytes()),
                is_active: listed.is_active,
                origin: description.and_then(|text| KeyOrigin::parse(text).0),
            };
            (listed.access_key.into(), key)
        });
        Ok(keys.collect())
    }

    /// Returns whether the owner of `key` is missing among MinIO's users. That holds for the root
    /// user, and for some users of an external identity provider.
    pub fn may_belong_to_root(&self, key: &S3Credentials) -> Result<bool, RequestError> {
        let account = self
            .service_account(key.access_key.expose_secret())?
            .unwrap_or_default();
        let Some(owner) = account["parentUser"].as_str() else {
            return Ok(false);
        };
        let fields = [("accessKey", owner)];
        let response = self.api.call(Method::GET, "user-info", &fields, None)?;
        Ok(response.code == NO_SUCH_USER)
    }

    /// Deletes a key. It is no error if another run has deleted it already.
    pub fn delete_key(&self, access_key: &SecretString) -> Result<(), RequestError> {
        let fields = [("accessKey", access_key.expose_secret())];
        let response = self
            .api
            .call(Method::DELETE, "delete-service-account", &fields, None)?;
        if response.code == NO_SUCH_KEY {
            return Ok(());
        }
        response.require_success()
    }
}
