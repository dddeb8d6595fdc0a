//! The Secrets of a cluster's storages, each by its name, for the probes from here. Only where a flag allows it.
//! Must never list Secrets, and never hand one to anything but a probe.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::super::probe::Secrets;
use crate::diagnose::{Observed, Unseen};
use crate::kubernetes::{Cluster, How, Wanted};
use crate::model::backup::Storage;
use crate::model::live::Reading;
use crate::model::object::ObjectId;
use crate::model::version::Version;

/// Reads the Secrets with keys and CAs; returns them with what could not be seen.
pub(super) fn read(cluster: &Cluster, observed: &Observed) -> (Secrets, Vec<Unseen>) {
    let storages = observed.block.iter().flat_map(|block| block.storages.values());
    let names: BTreeSet<&str> = storages.flat_map(named).collect();
    let id = |name: &str| ObjectId::within(("", "v1", "Secret"), (&observed.namespace, name));
    let wanted = names.iter().map(|name| Wanted { id: id(name), how: How::Whole });
    let version = observed.cluster.as_ref().map_or("", |cluster| cluster.cr_version.as_str());
    let mut secrets = BTreeMap::new();
    let mut unseen = Vec::new();
    for (id, reading) in cluster.read(&wanted.collect::<Vec<_>>()) {
        match reading {
            Reading::Found(secret) => drop(secrets.insert(id.name, Ok(as_backups_read(secret, version)))),
            Reading::Absent(_) => drop(secrets.insert(id.name, Err("not found".to_owned()))),
            Reading::Unread(trouble) => unseen.push(Unseen { what: format!("Secret `{}`", id.name), trouble }),
        }
    }
    (Secrets(secrets), unseen)
}

/// Returns a Secret as the backups of a cluster read it: before 1.20 without a session token. Else a probe would succeed with
/// keys that backups fail with.
fn as_backups_read(mut secret: Value, cr_version: &str) -> Value {
    if Version::parse(cr_version).is_ok_and(|version| version.minor <= 19) {
        secret["data"].as_object_mut().into_iter().for_each(|data| drop(data.remove("AWS_SESSION_TOKEN")));
    }
    secret
}

/// Returns the Secrets that a storage names.
fn named(storage: &Storage) -> impl Iterator<Item = &str> {
    let ca = storage.value["s3"]["caBundle"]["name"].as_str().filter(|name| !name.is_empty());
    storage.credentials_secret().into_iter().chain(ca)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_session_token_counts_where_backups_get_it() {
        let secret = || json!({"data": {"AWS_ACCESS_KEY_ID": "YQ==", "AWS_SESSION_TOKEN": "dA=="}});
        assert_eq!(as_backups_read(secret(), "1.20.0"), secret());
        assert_eq!(as_backups_read(secret(), "1.19.0"), json!({"data": {"AWS_ACCESS_KEY_ID": "YQ=="}}));
    }
}
