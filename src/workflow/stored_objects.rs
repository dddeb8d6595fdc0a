//! Lists the S3 objects in a cluster's storage, to check that a backup exists and to measure its size.
//!
//! The keys come from a file, the storage's own Secret or the environment, in that order.

use std::collections::BTreeMap;
use std::time::Duration;

use jiff::Timestamp;
use serde_json::Value;

use crate::kubernetes::{Cluster, How, Wanted};
use crate::model::backup::Storage;
use crate::model::live::{Reading, Reason, Trouble};
use crate::model::object::ObjectId;
use crate::s3::{Keys, Place, Stored, Trust, Unasked, list};
use crate::suggestion::Hint;
use crate::verify::Count;
use crate::workflow::files;

const LIST_TIMEOUT: Duration = Duration::from_mins(1);

// RENAME: ObjectLister
pub(crate) struct Lister<'a> {
    // RENAME: client
    pub(crate) cluster: &'a Cluster,
    /// The namespace of the Secrets.
    pub(crate) namespace: &'a str,
    /// Whether Secrets may be read.
    pub(crate) reads_secrets: bool,
    /// The keys from `--credentials`.
    // RENAME: file_keys
    pub(crate) keys: Option<&'a Keys>,
    /// The keys from the environment. They come last, because they may belong to another storage.
    // RENAME: environment_keys
    pub(crate) environment: Option<&'a Keys>,
    /// The certificates from `--ca-file`.
    // RENAME: ca_pem
    pub(crate) pem: Option<&'a Vec<u8>>,
    /// The flag that allows reading Secrets. It is suggested if there are no keys.
    pub(crate) hint: Hint,
    pub(crate) now: Timestamp,
}

impl Lister<'_> {
    /// Lists the objects of a storage whose keys start with a path.
    pub(crate) fn list(&self, storage: &Storage, path: &str) -> Result<Vec<Stored>, Trouble> {
        let mut location = Place::of(storage).map_err(|error| match error {
            Unasked::Kind(kind) => {
                Trouble::new(Reason::NotModelled, format!("leeward does not read storages of type `{kind}`"))
            }
            Unasked::Setting(reason) => Trouble::new(Reason::Rejected, reason),
        })?;
        let secrets = self.read_secrets(storage);
        if let Trust::Unread { secret, key } = &location.trust {
            let ca_secret = secrets.get(secret).and_then(|result| result.as_ref().ok());
            if let Some(pem) = self.pem.cloned().or_else(|| files::of_secret(ca_secret?, key)) {
                location.trust = Trust::Bundle(pem);
            }
        }

        let name = storage.credentials_secret().unwrap_or_default();
        let keys = if let Some(keys) = self.keys {
            keys.clone()
        } else if let Some(secret) = secrets.get(name) {
            Keys::of_secret(secret.as_ref().map_err(Clone::clone)?, format!("Secret `{name}`"))
                .map_err(|reason| Trouble::new(Reason::Rejected, format!("Secret `{name}`: {reason}")))?
        } else if let Some(keys) = self.environment {
            keys.clone()
        } else {
            return Err(Trouble::new(Reason::NotAsked, "no key of the storage was given").hint(&self.hint));
        };
        list(&location, &keys, path, LIST_TIMEOUT, self.now)
    }

    /// Reads the Secrets with the keys and the CA of a storage, if that is allowed. Returns them by name.
    fn read_secrets(&self, storage: &Storage) -> BTreeMap<String, Result<Value, Trouble>> {
        let mut secrets = BTreeMap::new();
        if !self.reads_secrets {
            return secrets;
        }

        let ca_secret = storage.value["s3"]["caBundle"]["name"].as_str();
        for name in storage.credentials_secret().into_iter().chain(ca_secret).filter(|name| !name.is_empty()) {
            let id = ObjectId::namespaced("", "v1", "Secret", self.namespace, name);
            let request = Wanted { id: id.clone(), how: How::Whole };
            let result = match self.cluster.read(&[request]).remove(&id) {
                Some(Reading::Found(secret)) => Ok(secret),
                Some(Reading::Absent(_)) => {
                    Err(Trouble::new(Reason::Absent, format!("Secret `{name}` does not exist")))
                }
                Some(Reading::Unread(error)) => Err(error),
                None => continue,
            };
            secrets.insert(name.to_owned(), result);
        }
        secrets
    }
}

/// Counts the objects of the backup at `path`: the parts in `PATH/` and `PATH.sst_info/`, and the file `PATH.md5`.
// RENAME: count_backup_objects
pub(crate) fn count(objects: &[Stored], path: &str) -> Count {
    let part_folders = [format!("{path}/"), format!("{path}.sst_info/")];
    let md5_key = format!("{path}.md5");

    let mut total = Count { parts: 0, bytes: 0, md5: None };
    for object in objects {
        if object.key == md5_key {
            total.md5 = Some(object.size);
        } else if part_folders.iter().any(|folder| object.key.starts_with(folder)) {
            total.parts += 1;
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
        let stored = |(key, size): (&str, u64)| Stored { key: key.to_owned(), size };
        let objects = [
            ("p/c1-x-full.md5", 30_000),
            ("p/c1-x-full.sst_info/sst_info.00000000000000000000", 40),
            ("p/c1-x-full/ibdata1.00000000000000000000", 100),
            ("p/c1-x-full/ibdata1.00000000000000000001", 7),
            ("p/c1-x-fuller/other", 5),
        ];
        let counted = count(&objects.map(stored), "p/c1-x-full");
        assert_eq!(counted, Count { parts: 3, bytes: 147, md5: Some(30_000) });
    }
}
