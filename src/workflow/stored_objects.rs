//! Lists the S3 objects in a cluster's storage, to check that a backup exists and to measure its
//! size.
//!
//! The access keys come from a file, the storage's own Secret or the environment, in that order.

use std::collections::BTreeMap;
use std::time::Duration;

use jiff::Timestamp;
use serde_json::Value;

use crate::kubernetes::{KubeClient, ReadDetail, ReadRequest};
use crate::model::backup::Storage;
use crate::model::live::{ErrorReason, ReadResult, RequestError};
use crate::model::object::ObjectId;
use crate::s3::{
    S3Credentials, S3Location, StoredObject, TlsTrust, UnsupportedStorage, list_objects,
};
use crate::suggestion::Hint;
use crate::verify::BackupFileTotals;
use crate::workflow::files;

const LIST_TIMEOUT: Duration = Duration::from_mins(1);

pub(crate) struct ObjectLister<'a> {
    pub(crate) client: &'a KubeClient,
    /// The namespace of the Secrets.
    pub(crate) namespace: &'a str,
    /// Whether Secrets may be read.
    pub(crate) reads_secrets: bool,
    /// The keys from `--credentials`.
    pub(crate) file_keys: Option<&'a S3Credentials>,
    /// The keys from the environment. They come last, because they may belong to another storage.
    pub(crate) environment_keys: Option<&'a S3Credentials>,
    /// The certificates from `--ca-file`.
    pub(crate) ca_pem: Option<&'a Vec<u8>>,
    /// The flag that allows reading Secrets. It is suggested if there are no keys.
    pub(crate) hint: Hint,
    pub(crate) now: Timestamp,
}

impl ObjectLister<'_> {
    /// Lists the objects of a storage whose names start with `path`.
    pub(crate) fn list(
        &self,
        storage: &Storage,
        path: &str,
    ) -> Result<Vec<StoredObject>, RequestError> {
        let mut location = S3Location::from_storage(storage).map_err(|error| match error {
            UnsupportedStorage::Kind(kind) => RequestError::new(
                ErrorReason::NotModelled,
                format!("leeward does not read storages of type `{kind}`"),
            ),
            UnsupportedStorage::Setting(reason) => RequestError::new(ErrorReason::Rejected, reason),
        })?;
        let secrets = self.read_secrets(storage);

        // The storage names a Secret with its CA. `--ca-file` takes precedence over that Secret.
        if let TlsTrust::UnreadBundle { secret, key: entry } = &location.trust {
            let ca_secret = secrets.get(secret).and_then(|result| result.as_ref().ok());
            if let Some(pem) = self
                .ca_pem
                .cloned()
                .or_else(|| files::decode_secret_entry(ca_secret?, entry))
            {
                location.trust = TlsTrust::Bundle(pem);
            }
        }

        let name = storage.credentials_secret().unwrap_or_default();
        let keys = if let Some(keys) = self.file_keys {
            keys.clone()
        } else if let Some(secret) = secrets.get(name) {
            S3Credentials::from_secret(
                secret.as_ref().map_err(Clone::clone)?,
                format!("Secret `{name}`"),
            )
            .map_err(|reason| {
                RequestError::new(ErrorReason::Rejected, format!("Secret `{name}`: {reason}"))
            })?
        } else if let Some(keys) = self.environment_keys {
            keys.clone()
        } else {
            return Err(RequestError::new(
                ErrorReason::NotRequested,
                "no key of the storage was given",
            )
            .hint(&self.hint));
        };

        list_objects(&location, &keys, path, LIST_TIMEOUT, self.now)
    }

    /// Reads the Secrets with the keys and the CA of a storage, if that is allowed. Returns them by
    /// name.
    fn read_secrets(&self, storage: &Storage) -> BTreeMap<String, Result<Value, RequestError>> {
        let mut secrets = BTreeMap::new();
        if !self.reads_secrets {
            return secrets;
        }

        let ca_secret = storage.value["s3"]["caBundle"]["name"].as_str();
        for name in storage
            .credentials_secret()
            .into_iter()
            .chain(ca_secret)
            .filter(|name| !name.is_empty())
        {
            let id = ObjectId::namespaced("", "v1", "Secret", self.namespace, name);
            let request = ReadRequest {
                id: id.clone(),
                detail: ReadDetail::Whole,
            };
            let result = match self.client.read(&[request]).remove(&id) {
                Some(ReadResult::Found(secret)) => Ok(secret),
                Some(ReadResult::Absent(_)) => Err(RequestError::new(
                    ErrorReason::Absent,
                    format!("Secret `{name}` does not exist"),
                )),
                Some(ReadResult::Unread(error)) => Err(error),
                None => continue,
            };

            secrets.insert(name.to_owned(), result);
        }

        secrets
    }
}

/// Counts the objects of the backup at `path`: the parts in `PATH/` and `PATH.sst_info/`, and the
/// file `PATH.md5`.
pub(crate) fn count_backup_objects(objects: &[StoredObject], path: &str) -> BackupFileTotals {
    let part_folders = [format!("{path}/"), format!("{path}.sst_info/")];
    let md5_name = format!("{path}.md5");

    let mut total = BackupFileTotals {
        part_count: 0,
        bytes: 0,
        md5_bytes: None,
    };
    for object in objects {
        if object.key == md5_name {
            total.md5_bytes = Some(object.size);
        } else if part_folders
            .iter()
            .any(|folder| object.key.starts_with(folder))
        {
            total.part_count += 1;
            total.bytes += object.size;
        }
    }

    total
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn counts_only_the_objects_of_the_backup() {
        let stored = |(key, size): (&str, u64)| StoredObject {
            key: key.to_owned(),
            size,
        };
        let objects = [
            ("p/c1-x-full.md5", 30_000),
            ("p/c1-x-full.sst_info/sst_info.00000000000000000000", 40),
            ("p/c1-x-full/ibdata1.00000000000000000000", 100),
            ("p/c1-x-full/ibdata1.00000000000000000001", 7),
            ("p/c1-x-fuller/other", 5),
        ];

        let counted = count_backup_objects(&objects.map(stored), "p/c1-x-full");
        assert_eq!(
            counted,
            BackupFileTotals {
                part_count: 3,
                bytes: 147,
                md5_bytes: Some(30_000)
            }
        );
    }
}
