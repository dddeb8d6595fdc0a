//! Chooses the S3 keys with which a storage is probed.
//!
//! A `--credentials` file comes first, then the storage's Secret. The environment comes last,
//! because its keys may belong to something else.

use std::collections::BTreeMap;

use serde_json::Value;

use crate::files;
use crate::model::backup::{BackupSpec, Storage};
use crate::s3::{S3Credentials, S3Location};
use crate::workflow::diagnose::ProbeOptions;

pub(super) const NO_KEY: &str = "no key was given";
const TOKEN_NEEDS_TLS: &str =
    "leeward does not send the environment's session token over plain http";

/// The Secrets that were looked up, by name. The value is `None` if the Secret does not exist.
pub(in crate::workflow::diagnose) type StorageSecrets = BTreeMap<String, Option<Value>>;

/// Keys that were given without the name of a storage.
pub(super) struct DefaultKeys {
    pub(super) file: Option<S3Credentials>,
    pub(super) environment: Option<S3Credentials>,
}

impl DefaultKeys {
    pub(super) fn read(options: &ProbeOptions) -> anyhow::Result<Self> {
        Ok(Self {
            file: read_credentials_file(options, None)?,
            environment: files::keys_from_environment(),
        })
    }
}

/// Reads the `--credentials` file for `storage`. `None` selects the file that names no storage.
fn read_credentials_file(
    options: &ProbeOptions,
    storage: Option<&str>,
) -> anyhow::Result<Option<S3Credentials>> {
    let file = options
        .credentials
        .iter()
        .find(|file| file.storage.as_deref() == storage);
    file.map(|file| files::read_keys(&file.path)).transpose()
}

pub(super) enum KeyChoice {
    Found(S3Credentials),
    /// The storage is probed without keys, for this reason.
    Anonymous(&'static str),
    /// The storage's Secret is missing or incomplete. The message is worded like the event of a pod
    /// that needs it.
    BrokenSecret(String),
}

pub(super) struct KeySources<'a> {
    pub(super) options: &'a ProbeOptions,
    pub(super) secrets: &'a StorageSecrets,
    pub(super) defaults: DefaultKeys,
    pub(super) spec: &'a BackupSpec,
    pub(super) failing_storage: Option<&'a str>,
}

impl KeySources<'_> {
    pub(super) fn choose(
        &self,
        storage: &Storage,
        location: &S3Location,
    ) -> anyhow::Result<KeyChoice> {
        if let Some(keys) = read_credentials_file(self.options, Some(&storage.name))? {
            return Ok(KeyChoice::Found(keys));
        }

        let defaults_apply = self.defaults_apply_to(storage);
        if defaults_apply && let Some(keys) = &self.defaults.file {
            return Ok(KeyChoice::Found(keys.clone()));
        }

        if let Some(name) = storage.credentials_secret()
            && let Some(secret) = self.secrets.get(name)
        {
            let keys = match secret {
                Some(secret) => S3Credentials::from_secret(secret, format!("Secret `{name}`")),
                None => Err(format!("secret \"{name}\": not found")),
            };
            return Ok(keys.map_or_else(KeyChoice::BrokenSecret, KeyChoice::Found));
        }

        if !defaults_apply {
            return Ok(KeyChoice::Anonymous(NO_KEY));
        }
        Ok(match &self.defaults.environment {
            Some(keys) if keys.would_expose_token(location) => {
                KeyChoice::Anonymous(TOKEN_NEEDS_TLS)
            }
            Some(keys) => KeyChoice::Found(keys.clone()),
            None => KeyChoice::Anonymous(NO_KEY),
        })
    }

    /// Default keys apply to the failing storage and to those that share its Secret. If the failing
    /// storage is unknown, they apply only if all S3 storages share one Secret.
    fn defaults_apply_to(&self, storage: &Storage) -> bool {
        let secret = storage.credentials_secret();
        if let Some(failing) = self
            .failing_storage
            .and_then(|name| self.spec.storages.get(name))
        {
            return failing.name == storage.name
                || (secret.is_some() && failing.credentials_secret() == secret);
        }

        self.spec
            .storages
            .values()
            .filter(|other| other.kind() == "s3")
            .all(|other| other.credentials_secret() == secret)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// Returns the origin of the chosen keys, or the problem with the Secret `keys`. The
    /// environment always has keys.
    fn chosen_origin(
        file_origin: Option<&str>,
        secrets: &StorageSecrets,
    ) -> Result<String, String> {
        let keys_from =
            |origin: &str| S3Credentials::from_variables(|_| Some("sesame".to_owned()), origin);
        let defaults = DefaultKeys {
            file: file_origin.and_then(keys_from),
            environment: keys_from("of the environment"),
        };
        let s3 =
            json!({"bucket": "b", "endpointUrl": "https://minio", "credentialsSecret": "keys"});
        let spec =
            BackupSpec::from_value(&json!({"storages": {"a": {"type": "s3", "s3": s3}}})).unwrap();
        let sources = KeySources {
            options: &ProbeOptions::default(),
            secrets,
            defaults,
            spec: &spec,
            failing_storage: None,
        };

        let storage = &spec.storages["a"];
        match sources
            .choose(storage, &S3Location::from_storage(storage).unwrap())
            .unwrap()
        {
            KeyChoice::Found(keys) => Ok(keys.origin),
            KeyChoice::BrokenSecret(message) => Err(message),
            KeyChoice::Anonymous(reason) => panic!("{reason}"),
        }
    }

    #[test]
    fn prefers_a_file_then_the_secret_then_the_environment() {
        let secret =
            json!({"data": {"AWS_ACCESS_KEY_ID": "YQ==", "AWS_SECRET_ACCESS_KEY": "Yg=="}});
        let existing = StorageSecrets::from([("keys".to_owned(), Some(secret))]);
        let missing = StorageSecrets::from([("keys".to_owned(), None)]);

        assert_eq!(
            chosen_origin(Some("of file `x`"), &existing).unwrap(),
            "of file `x`"
        );
        assert_eq!(chosen_origin(None, &existing).unwrap(), "of Secret `keys`");
        assert_eq!(
            chosen_origin(None, &StorageSecrets::new()).unwrap(),
            "of the environment"
        );
        assert_eq!(
            chosen_origin(None, &missing).unwrap_err(),
            "secret \"keys\": not found"
        );
    }
}
