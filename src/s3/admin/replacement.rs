//! Manages keys for which no file exists. Every run can compute such a key again, and its description
//! on the server names the access keys that it replaces.

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use reqwest::Method;
use secrecy::{ExposeSecret as _, SecretString};
use serde_json::Value;

use super::encryption::argon2;
use super::{KEY_NAME, MinioAdmin};
use crate::model::live::{ErrorReason, RequestError};
use crate::model::new_key::fingerprint;
use crate::s3::S3Credentials;

const DESCRIPTION_PREFIX: &str = "replaces ";
const MAX_DESCRIPTION_BYTES: usize = 256;

impl MinioAdmin<'_> {
    /// The longest access key that MinIO accepts.
    pub(crate) const ACCESS_KEY_CHARS: usize = 20;
    /// Gives 40 characters of Base64, the longest secret key that MinIO accepts.
    pub(crate) const SECRET_KEY_BYTES: usize = 30;

    /// Computes the key for `seed`, which need not be secret. Sends no request.
    ///
    /// Only the secret key depends on the admin's password. Otherwise the fingerprint in Git would
    /// let its readers test guesses of that password.
    pub(crate) fn derive_key(&self, seed: &[u8]) -> S3Credentials {
        let admin = self.api.credentials;
        let digest = fingerprint(&[admin.access_key.expose_secret().as_bytes(), seed].concat());
        let mut access_key = format!("{KEY_NAME}{digest}");
        access_key.truncate(Self::ACCESS_KEY_CHARS);
        // The salts of request bodies have another length, so no body is encrypted with this result.
        let secret = argon2(admin.secret_key.expose_secret(), access_key.as_bytes())
            .expect("the salt has a valid length");

        S3Credentials {
            access_key: access_key.into(),
            secret_key: URL_SAFE_NO_PAD
                .encode(&secret[..Self::SECRET_KEY_BYTES])
                .into(),
            token: None,
            origin: "that leeward created".to_owned(),
            is_from_environment: false,
        }
    }

    /// Creates a key that names `old_keys`. Returns `false` if its access key exists already.
    pub(crate) fn create_replacement(
        &self,
        key: &S3Credentials,
        policy: &Value,
        old_keys: &[SecretString],
    ) -> Result<bool, RequestError> {
        let names: Vec<&str> = old_keys.iter().map(SecretString::expose_secret).collect();
        let description = format!("{DESCRIPTION_PREFIX}{}", names.join(" "));
        if description.len() > MAX_DESCRIPTION_BYTES {
            let message = format!(
                "MinIO cannot record {} old keys with the new one",
                names.len()
            );
            return Err(RequestError::new(ErrorReason::NotModelled, message));
        }

        match self.add_service_account(
            key,
            policy,
            None,
            (!names.is_empty()).then_some(description),
        ) {
            Ok(()) => Ok(true),
            Err(error) if error.reason == ErrorReason::Conflict => Ok(false),
            Err(error) => Err(error),
        }
    }

    /// Returns the access keys that [`Self::create_replacement`] has recorded for `key`.
    pub(crate) fn replaced_keys(
        &self,
        key: &S3Credentials,
    ) -> Result<Vec<SecretString>, RequestError> {
        let account = self
            .service_account(key.access_key.expose_secret())?
            .unwrap_or_default();
        let description = account["description"].as_str().unwrap_or_default();
        let names = description
            .strip_prefix(DESCRIPTION_PREFIX)
            .unwrap_or_default();
        Ok(names.split_whitespace().map(SecretString::from).collect())
    }

    /// Deletes a key. Its owner needs no admin right for that.
    pub(crate) fn delete_key(&self, key: &S3Credentials) -> Result<(), RequestError> {
        let fields = [("accessKey", key.access_key.expose_secret())];
        self.api
            .call(Method::DELETE, "delete-service-account", &fields, None)?
            .require_success()
    }
}
