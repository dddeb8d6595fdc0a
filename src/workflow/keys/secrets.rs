//! Finds and compares the access keys in Kubernetes Secrets. No message contains a key.
//!
//! A key rotation records the old access keys in the key file (`--credentials`), next to the new
//! key, so that it can revoke them later.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use leeward_adapters::s3::S3Credentials;
use secrecy::{ExposeSecret as _, SecretString};
use serde_json::Value;

use super::key_file::OLD_KEY_VARIABLE;
use super::live::DeployedClusters;

/// `S3Credentials::from_secret` takes a label for its errors, which this module discards.
const NO_ORIGIN: &str = "";

/// The access keys that a rotation is about to replace.
#[derive(Default)]
pub(super) struct OldKeys {
    pub(super) keys: Vec<SecretString>,
    /// A message for each cluster whose key is unknown.
    pub(super) notes: Vec<String>,
}

impl OldKeys {
    pub(super) fn collect(live: &DeployedClusters) -> Self {
        let mut old = Self::default();
        for (id, reason) in &live.unread {
            old.notes.push(format!(
                "the old key of {id} is not known: {}",
                reason.message
            ));
        }

        for (id, clusters) in &live.found {
            let rotated_secrets = clusters.iter().flat_map(|cluster| {
                cluster
                    .rotated_secrets
                    .iter()
                    .filter_map(|name| cluster.secrets.get(name))
            });
            for secret in rotated_secrets {
                match secret {
                    Ok(secret) => {
                        // A Secret without keys has nothing to revoke.
                        if let Ok(keys) = S3Credentials::from_secret(secret, NO_ORIGIN) {
                            old.add(keys.access_key.expose_secret().trim());
                        }
                    }
                    Err(error) => old.notes.push(format!(
                        "the old key of {id} is not known: {}",
                        error.message
                    )),
                }
            }
        }

        if old.keys.is_empty() && old.notes.is_empty() {
            old.notes.push(
                "the old key is not known: its Secret does not exist, or has no key".to_owned(),
            );
        }
        old
    }

    fn add(&mut self, access_key: &str) {
        // The value becomes a line of the key file, so it must not be empty or contain whitespace.
        if access_key.is_empty() || access_key.contains(char::is_whitespace) {
            self.notes
                .push("an old key is not known: its Secret holds no valid access key".to_owned());
        } else if !self
            .keys
            .iter()
            .any(|known| known.expose_secret() == access_key)
        {
            self.keys.push(access_key.into());
        }
    }
}

/// Returns whether a Secret holds the `expected` access key, but its credentials differ, for
/// example by a wrong secret key or a trailing newline.
pub(super) fn is_inexact_copy(secret: &Value, expected: &S3Credentials) -> bool {
    fn expose(keys: &S3Credentials) -> [Option<&str>; 3] {
        [
            Some(&keys.access_key),
            Some(&keys.secret_key),
            keys.token.as_ref(),
        ]
        .map(|part| part.map(SecretString::expose_secret))
    }

    let is_exact_copy = S3Credentials::from_secret(secret, NO_ORIGIN)
        .is_ok_and(|stored| expose(&stored) == expose(expected));
    contains_key(secret, std::slice::from_ref(&expected.access_key)) && !is_exact_copy
}

/// Returns whether any entry of a Secret holds one of the access keys.
///
/// Ignores `OLD_ACCESS_KEY_ID`, which a Secret has if it was created from the whole key file.
pub(super) fn contains_key(secret: &Value, keys: &[SecretString]) -> bool {
    let entries_in = |field: &'static str| {
        let entries = secret[field].as_object().into_iter().flatten();
        entries
            .filter(|(name, _)| *name != OLD_KEY_VARIABLE)
            .filter_map(|(_, value)| value.as_str())
    };

    let decoded = entries_in("data").filter_map(|text| STANDARD.decode(text).ok());
    let mut values = decoded.chain(entries_in("stringData").map(Vec::from));
    values.any(|value| {
        keys.iter()
            .any(|key| value.trim_ascii() == key.expose_secret().as_bytes())
    })
}

pub(super) fn is_same_key(left: &SecretString, right: &SecretString) -> bool {
    left.expose_secret() == right.expose_secret()
}
