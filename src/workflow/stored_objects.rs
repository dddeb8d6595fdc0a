//! What lies in a storage of a cluster: listed with the keys that this run was given, of a file, the Secret, or the
//! environment. Must never send a key to another storage than its own, nor show one.

use std::time::Duration;

use jiff::Timestamp;
use serde_json::Value;

use crate::kubernetes::{Cluster, How, Wanted};
use crate::model::backup::Storage;
use crate::model::live::{Reading, Reason, Trouble};
use crate::model::object::ObjectId;
use crate::s3::{Keys, Place, Stored, Trust, Unasked, list};
use crate::verify::Count;
use crate::workflow::files::of_secret as secret_bytes;

/// How long one list of objects may take.
const LISTING: Duration = Duration::from_mins(1);

/// Who lists, and with what.
pub(crate) struct Lister<'a> {
    pub(crate) cluster: &'a Cluster,
    /// The namespace of the Secrets.
    pub(crate) namespace: &'a str,
    /// Whether Secrets may be read.
    pub(crate) reads_secrets: bool,
    /// The keys that a flag names.
    pub(crate) keys: Option<&'a Keys>,
    /// The keys of the environment, which may be those of another storage: the last to be tried.
    pub(crate) environment: Option<&'a Keys>,
    /// The certificates that a flag names.
    pub(crate) pem: Option<&'a Vec<u8>>,
    /// The flag that lets Secrets be read.
    pub(crate) hint: &'static str,
    pub(crate) now: Timestamp,
}

impl Lister<'_> {
    /// Lists the objects of a storage whose keys start with a path.
    pub(crate) fn list(&self, storage: &Storage, path: &str) -> Result<Vec<Stored>, Trouble> {
        let mut place = Place::of(storage).map_err(|unasked| match unasked {
            Unasked::Kind(kind) => {
                Trouble::new(Reason::NotModelled, format!("leeward does not read storages of type `{kind}`"))
            }
            Unasked::Setting(why) => Trouble::new(Reason::Rejected, why),
        })?;
        let secrets = self.secrets(storage);
        let read = |name: &str| secrets.iter().find(|(known, _)| known == name).map(|(_, read)| read);
        let of_secret = |name: &str| read(name).and_then(|read| read.as_ref().ok());
        if let Trust::Unread { secret, key } = &place.trust {
            let of_cluster = of_secret(secret).and_then(|secret| secret_bytes(secret, key));
            place.trust = self.pem.cloned().or(of_cluster).map_or(place.trust.clone(), Trust::Bundle);
        }
        let name = storage.credentials_secret().unwrap_or_default();
        let keys = match (self.keys, read(name), self.environment) {
            (Some(keys), ..) | (None, None, Some(keys)) => keys.clone(),
            (None, Some(Ok(secret)), _) => Keys::of_secret(secret, format!("Secret `{name}`"))
                .map_err(|why| Trouble::new(Reason::Rejected, format!("Secret `{name}`: {why}")))?,
            (None, Some(Err(trouble)), _) => return Err(trouble.clone()),
            (None, None, None) => {
                return Err(Trouble::new(Reason::NotAsked, "no key of the storage was given").hint(self.hint));
            }
        };
        list(&place, &keys, path, (LISTING, self.now))
    }

    /// Returns the Secrets of a storage, where they may be read, or why they were not.
    fn secrets(&self, storage: &Storage) -> Vec<(String, Result<Value, Trouble>)> {
        if !self.reads_secrets {
            return Vec::new();
        }
        let bundle = storage.value["s3"]["caBundle"]["name"].as_str();
        let names = storage.credentials_secret().into_iter().chain(bundle).filter(|name| !name.is_empty());
        let read = |name: &str| {
            let id = ObjectId::within(("", "v1", "Secret"), (self.namespace, name));
            let wanted = Wanted { id: id.clone(), how: How::Whole };
            let read = match self.cluster.read(&[wanted]).remove(&id)? {
                Reading::Found(value) => Ok(value),
                Reading::Absent(_) => Err(Trouble::new(Reason::Absent, format!("Secret `{name}` does not exist"))),
                Reading::Unread(trouble) => Err(trouble),
            };
            Some((name.to_owned(), read))
        };
        names.filter_map(read).collect()
    }
}

/// Counts the objects of a backup: its parts below `…-full/` and `…-full.sst_info/`, its `…-full.md5`.
pub(crate) fn count(objects: &[Stored], path: &str) -> Count {
    let below = [format!("{path}/"), format!("{path}.sst_info/")];
    let parts = objects.iter().filter(|object| below.iter().any(|start| object.key.starts_with(start)));
    let (parts, bytes) = parts.fold((0, 0), |(parts, bytes): (u64, u64), object| (parts + 1, bytes + object.size));
    let md5 = format!("{path}.md5");
    let md5 = objects.iter().find(|object| object.key == md5).map(|object| object.size);
    Count { parts, bytes, md5 }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn counts_what_is_of_the_backup_and_nothing_beside_it() {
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
