//! The record in `incident.yaml` of the new key that a rotation delivers.

use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

/// A tested key that the Secrets may not have yet.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NewKey {
    /// The result of [`fingerprint`].
    pub fingerprint: String,
    /// The encrypted files that stage protect changes.
    pub files: Vec<String>,
    /// Whether the storage records which keys this one replaces, so that revoking needs no file.
    pub names_old_keys: bool,
}

/// Identifies an access key without showing it. The secret key is no part of this digest.
pub fn fingerprint(access_key: &[u8]) -> String {
    let digest = Sha256::digest(access_key);
    let prefix = digest.first_chunk().expect("SHA-256 has 32 bytes");
    format!("{:016x}", u64::from_be_bytes(*prefix))
}
