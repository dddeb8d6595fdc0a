//! Finds the access keys and the CA for reading a storage of a cluster.
//!
//! The keys come from a file, the storage's own Secret or the environment, in that order. A storage
//! without a Secret falls back on cloud credentials.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::time::Duration;

use jiff::Timestamp;
use leeward_adapters::kubernetes::{ReadDetail, ReadRequest};
use leeward_adapters::s3::{
    Bucket, S3Credentials, S3Location, StalledServers, TlsTrust, UnsupportedStorage,
};
use leeward_core::model::backup::Storage;
use leeward_core::model::live::{ErrorReason, ReadResult, RequestError};
use leeward_core::model::object::ObjectId;
use leeward_core::redact::Resolved;
use leeward_core::suggestion::{Flag, Hint};
use serde_json::Value;

use super::cloud_access;
use crate::state::files;
use crate::state::sites::ClusterStorages;

/// Secrets by name. One that does not exist has an error with [`ErrorReason::Absent`].
pub(crate) type StorageSecrets = BTreeMap<String, Result<Value, RequestError>>;

/// The sources of access keys that the user has allowed.
#[derive(Clone)]
pub(crate) struct StorageKeys {
    pub(crate) reads_secrets: bool,
    /// How long a storage may take for one response.
    pub(crate) timeout: Duration,
    /// The flag that allows reading Secrets. It is suggested if there are no keys.
    hint: Hint,
    /// By the name and the endpoint of a storage.
    by_storage: BTreeMap<(String, String), S3Credentials>,
    file_keys: Option<S3Credentials>,
    environment_keys: Option<S3Credentials>,
    /// The only storages that get the keys from the file or the environment: an endpoint, and the
    /// name of the storage unless all storages there get them.
    recipients: BTreeSet<(String, Option<String>)>,
    /// The Secrets that are not read again.
    secrets: StorageSecrets,
    ca_pem: Option<Vec<u8>>,
    /// The servers that have timed out, on which no further bucket is opened. Clones share this
    /// set.
    stalled: StalledServers,
}

impl StorageKeys {
    /// Uses only the storages' Secrets, if `reads_secrets` allows it.
    pub(crate) fn new(reads_secrets: bool, timeout: Duration) -> Self {
        Self {
            reads_secrets,
            timeout,
            hint: Hint::switch(Flag::READ_SECRETS),
            by_storage: BTreeMap::new(),
            file_keys: None,
            environment_keys: None,
            recipients: BTreeSet::new(),
            secrets: StorageSecrets::new(),
            ca_pem: None,
            stalled: StalledServers::default(),
        }
    }

    /// Suggests `hint` instead of `--read-secrets`.
    pub(crate) fn with_hint(self, hint: Hint) -> Self {
        Self { hint, ..self }
    }

    /// Adds the keys of `--credentials` and of the environment, and the CA of `--ca-file`. The keys
    /// are not used until [`Self::for_storages`] says whose they are.
    ///
    /// # Errors
    /// Fails if a file cannot be read or is invalid.
    pub(crate) fn with_files(
        self,
        credentials_file: Option<&Path>,
        ca_file: Option<&Path>,
    ) -> anyhow::Result<Self> {
        Ok(Self {
            file_keys: credentials_file.map(files::read_keys).transpose()?,
            environment_keys: files::keys_from_environment(),
            ca_pem: files::read_ca_file(ca_file)?,
            ..self
        })
    }

    /// Sets the keys of single storages. They take precedence over all others. A Backup gets them
    /// only if it is on the server that its storage has now.
    pub(crate) fn with_storage_keys(self, keys: Vec<(&Storage, S3Credentials)>) -> Self {
        let by_id =
            |(storage, keys): (&Storage, _)| ((storage.name.clone(), storage.endpoint()), keys);
        Self {
            by_storage: keys.into_iter().map(by_id).collect(),
            ..self
        }
    }

    /// Declares that the keys from the file or the environment belong to the servers of these
    /// storages.
    pub(crate) fn for_storages<'a>(self, storages: impl IntoIterator<Item = &'a Storage>) -> Self {
        let to_recipient = |storage: &Storage| (storage.endpoint(), None);
        Self {
            recipients: storages.into_iter().map(to_recipient).collect(),
            ..self
        }
    }

    /// Like [`Self::for_storages`], but other storages on the same servers do not get the keys.
    pub(crate) fn only_for<'a>(self, storages: impl IntoIterator<Item = &'a Storage>) -> Self {
        let to_recipient = |storage: &Storage| (storage.endpoint(), Some(storage.name.clone()));
        Self {
            recipients: storages.into_iter().map(to_recipient).collect(),
            ..self
        }
    }

    /// Adds the results of [`read_secrets`]. The keys must then be used only for that cluster.
    pub(crate) fn with_secrets(self, secrets: StorageSecrets) -> Self {
        Self { secrets, ..self }
    }

    /// Shares the servers that have timed out with other readers.
    pub(crate) fn with_stalled_servers(self, stalled: StalledServers) -> Self {
        Self { stalled, ..self }
    }

    /// Opens a bucket on the server of a storage. Without a `cluster`, no Secret is read.
    pub(crate) fn open<'a>(
        &self,
        cluster: impl Into<Option<ClusterStorages<'a>>>,
        storage: &Storage,
        bucket_name: &str,
        now: Timestamp,
    ) -> Result<Bucket, RequestError> {
        let cluster = cluster.into();
        let mut location = parse_location(cluster, storage)?;
        self.load_ca(cluster, &mut location)?;
        bucket_name.clone_into(&mut location.bucket);

        let forwards = cluster.map_or_default(|cluster| cluster.client.forwards().clone());
        let bucket = if let Some(credentials) = self.cloud_credentials(cluster, storage, &location)
        {
            Bucket::open(&forwards, &location, &credentials?, self.timeout, now)?
                .renewing_cloud_credentials()
        } else {
            Bucket::open(
                &forwards,
                &location,
                &self.credentials(cluster, storage)?,
                self.timeout,
                now,
            )?
        };
        bucket.unless_stalled(&self.stalled)
    }

    /// Returns the cloud credentials of this machine, or `None` if the storage has a Secret or the
    /// user has given keys for it.
    pub(crate) fn cloud_credentials(
        &self,
        cluster: Option<ClusterStorages<'_>>,
        storage: &Storage,
        location: &S3Location,
    ) -> Option<Result<S3Credentials, RequestError>> {
        if !cloud_access::uses_role(storage) || self.credentials(cluster, storage).is_ok() {
            return None;
        }
        Some(cloud_access::load_credentials(cluster?, storage, location))
    }

    /// Returns the address of a storage for a probe, which also works without the CA. If that cannot
    /// be read, the trust stays [`TlsTrust::UnreadBundle`], and [`Self::read_ca`] says why.
    pub(crate) fn locate(
        &self,
        cluster: Option<ClusterStorages<'_>>,
        storage: &Storage,
    ) -> Result<S3Location, RequestError> {
        Ok(self.trust_ca(cluster, parse_location(cluster, storage)?))
    }

    /// Adds the storage's CA to `location`, if it can be read.
    pub(crate) fn trust_ca(
        &self,
        cluster: Option<ClusterStorages<'_>>,
        mut location: S3Location,
    ) -> S3Location {
        if let Err(error) = self.load_ca(cluster, &mut location) {
            tracing::debug!("probing without the CA: {}", error.message);
        }
        location
    }

    /// Loads the CA that a storage names. `--ca-file` takes precedence over its Secret.
    fn load_ca(
        &self,
        cluster: Option<ClusterStorages<'_>>,
        location: &mut S3Location,
    ) -> Result<(), RequestError> {
        let TlsTrust::UnreadBundle { secret, key } = &location.trust else {
            return Ok(());
        };

        let given = self.ca_pem.clone().map(Ok);
        match given.or_else(|| self.read_ca(cluster, secret, key)) {
            Some(Ok(pem)) => location.trust = TlsTrust::Bundle(pem),
            Some(Err(error)) if location.uses_tls() => return Err(error),
            Some(Err(_)) | None => {}
        }
        Ok(())
    }

    /// Reads a CA bundle from a Secret. Returns `None` if Secrets may not be read. The errors are
    /// those of [`Self::credentials`].
    pub(crate) fn read_ca(
        &self,
        cluster: Option<ClusterStorages<'_>>,
        name: &str,
        key: &str,
    ) -> Option<Result<Vec<u8>, RequestError>> {
        let decode = |secret: Value| {
            files::decode_secret_entry(&secret, key).ok_or_else(|| {
                let message = format!("Secret `{}` has no entry `{key}`", Resolved::new(name));
                RequestError::new(ErrorReason::Rejected, message)
            })
        };
        Some(self.read_secret(cluster, name)?.and_then(decode))
    }

    /// Returns the keys for a storage.
    ///
    /// # Errors
    /// The reason is [`ErrorReason::Absent`] if its Secret does not exist, and
    /// [`ErrorReason::Rejected`] if that Secret lacks a key.
    pub(crate) fn credentials(
        &self,
        cluster: Option<ClusterStorages<'_>>,
        storage: &Storage,
    ) -> Result<S3Credentials, RequestError> {
        let may_use_given_keys = [None, Some(storage.name.clone())]
            .into_iter()
            .any(|name| self.recipients.contains(&(storage.endpoint(), name)));
        let own_keys = (self.by_storage).get(&(storage.name.clone(), storage.endpoint()));
        if let Some(keys) = own_keys.or(self.file_keys.as_ref().filter(|_| may_use_given_keys)) {
            return Ok(keys.clone());
        }

        let name = storage.credentials_secret().unwrap_or_default();
        if let Some(secret) = self.read_secret(cluster, name) {
            return S3Credentials::from_secret(
                &secret?,
                format!("Secret `{}`", Resolved::new(name)),
            )
            .map_err(|reason| RequestError::new(ErrorReason::Rejected, reason));
        }

        let from_environment = self.environment_keys.clone().filter(|_| may_use_given_keys);
        from_environment.ok_or_else(|| {
            RequestError::new(ErrorReason::NotRequested, "no key of the storage was given")
                .optional_hint((!self.reads_secrets).then_some(&self.hint))
        })
    }

    /// Returns `None` if Secrets may not be read, or if the name is empty.
    fn read_secret(
        &self,
        cluster: Option<ClusterStorages<'_>>,
        name: &str,
    ) -> Option<Result<Value, RequestError>> {
        if let Some(known) = self.secrets.get(name) {
            return Some(known.clone());
        }
        let cluster = cluster?;
        if !self.reads_secrets || name.is_empty() {
            return None;
        }

        let secret = read_secrets(cluster, [name]).remove(name)?;
        Some(secret.map_err(|mut error| {
            if error.reason == ErrorReason::CannotTell {
                error.message = format!(
                    "failed to read Secret `{}`: {}",
                    Resolved::new(name),
                    error.message
                );
            }
            error
        }))
    }
}

/// Reads Secrets as the cluster's backups see them, so that no request succeeds with a key that
/// fails for backups. Each is fetched by its name, which needs no permission to list Secrets.
pub(crate) fn read_secrets<'a>(
    cluster: ClusterStorages<'_>,
    names: impl IntoIterator<Item = &'a str>,
) -> StorageSecrets {
    let requests = names.into_iter().map(|name| ReadRequest {
        id: ObjectId::namespaced("", "v1", "Secret", cluster.namespace, name),
        detail: ReadDetail::Whole,
    });

    let mut secrets = StorageSecrets::new();
    for (id, result) in cluster.client.read(&requests.collect::<Vec<_>>()) {
        let secret = match result {
            ReadResult::Found(secret) => Ok(cluster.filter_secret(secret)),
            ReadResult::Absent(_) => Err(RequestError::new(
                ErrorReason::Absent,
                format!("Secret `{}` does not exist", Resolved::new(&id.name)),
            )),
            ReadResult::Unread(error) => Err(error),
        };
        secrets.insert(id.name, secret);
    }
    secrets
}

fn parse_location(
    cluster: Option<ClusterStorages<'_>>,
    storage: &Storage,
) -> Result<S3Location, RequestError> {
    let mut location = S3Location::from_storage(storage).map_err(|error| match error {
        UnsupportedStorage::Kind(kind) => RequestError::new(
            ErrorReason::NotModelled,
            format!("leeward does not read storages of type `{kind}`"),
        ),
        UnsupportedStorage::Setting(reason) => RequestError::new(ErrorReason::Rejected, reason),
    })?;
    location
        .endpoint
        .set_namespace(cluster.map(|cluster| cluster.namespace));
    location
        .endpoint
        .set_site(cluster.map(|cluster| cluster.client.site()));
    Ok(location)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn storage(name: &str, endpoint: &str) -> Storage {
        let s3 = json!({"bucket": "b", "endpointUrl": endpoint, "credentialsSecret": "keys"});
        Storage {
            name: name.to_owned(),
            value: json!({"type": "s3", "s3": s3}),
        }
    }

    fn given(origin: &str) -> Option<S3Credentials> {
        S3Credentials::from_variables(|_| Some("sesame".to_owned()), origin)
    }

    fn with_environment() -> StorageKeys {
        StorageKeys {
            environment_keys: given("environment"),
            ..StorageKeys::new(false, Duration::ZERO).with_hint("allow it".into())
        }
    }

    #[test]
    fn prefers_a_file_then_the_secret_then_the_environment() {
        let storage = storage("a", "https://minio");
        let origin = |keys: &StorageKeys| keys.credentials(None, &storage).map(|keys| keys.origin);
        let mut keys = with_environment().for_storages([&storage]);
        assert_eq!(origin(&keys).unwrap(), "environment");

        let absent = RequestError::new(ErrorReason::Absent, "absent");
        keys.secrets.insert("keys".to_owned(), Err(absent));
        assert_eq!(origin(&keys).unwrap_err().reason, ErrorReason::Absent);

        let secret =
            json!({"data": {"AWS_ACCESS_KEY_ID": "YQ==", "AWS_SECRET_ACCESS_KEY": "Yg=="}});
        keys.secrets.insert("keys".to_owned(), Ok(secret));
        assert_eq!(origin(&keys).unwrap(), "of Secret `keys`");

        keys.file_keys = given("file");
        assert_eq!(origin(&keys).unwrap(), "file");
    }

    #[test]
    fn given_keys_go_only_to_their_recipients() {
        let storages = [
            storage("a", "https://eu"),
            storage("b", "https://eu"),
            storage("a", "https://us"),
        ];
        let receives = |keys: StorageKeys| {
            storages
                .each_ref()
                .map(|storage| keys.credentials(None, storage).is_ok())
        };

        assert_eq!(receives(with_environment()), [false; 3]);
        assert_eq!(
            receives(with_environment().for_storages(&storages[..1])),
            [true, true, false]
        );
        assert_eq!(
            receives(with_environment().only_for(&storages[..1])),
            [true, false, false]
        );
    }
}
