//! Generates a random key, and recognizes such a key by its prefix.

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use leeward_adapters::s3::{MinioAdmin, S3Credentials};
use leeward_core::failure::{Failure, external};
use secrecy::ExposeSecret as _;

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
