//! Reads the Secrets with the keys and CAs of a cluster's storages, for requests to these storages.
//!
//! Each Secret is fetched by its name, so leeward needs no permission to list Secrets.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::super::probe::StorageSecrets;
use crate::diagnose::{FailedRead, Observed};
use crate::kubernetes::{KubeClient, ReadDetail, ReadRequest};
use crate::model::backup::Storage;
use crate::model::live::ReadResult;
use crate::model::object::ObjectId;
use crate::model::version::{Quirk, Version, VersionRules};

/// Returns the Secrets, and an entry for each one that could not be read.
/// A Secret that does not exist has the value `None`.
pub(super) fn read(client: &KubeClient, observed: &Observed) -> (StorageSecrets, Vec<FailedRead>) {
    let storages = observed
        .backup_spec
        .iter()
        .flat_map(|spec| spec.storages.values());
    let names: BTreeSet<&str> = storages.flat_map(secret_names).collect();
    let id = |name: &str| ObjectId::namespaced("", "v1", "Secret", &observed.namespace, name);
    let requests = names.iter().map(|name| ReadRequest {
        id: id(name),
        detail: ReadDetail::Whole,
    });
    let cr_version = observed
        .cluster
        .as_ref()
        .map_or("", |cluster| cluster.cr_version.as_str());
    let mut secrets = BTreeMap::new();
    let mut gaps = Vec::new();

    for (id, reading) in client.read(&requests.collect::<Vec<_>>()) {
        match reading {
            ReadResult::Found(secret) => {
                secrets.insert(id.name, Some(remove_ignored_token(secret, cr_version)));
            }
            ReadResult::Absent(_) => {
                secrets.insert(id.name, None);
            }
            ReadResult::Unread(error) => gaps.push(FailedRead {
                label: format!("Secret `{}`", id.name),
                error,
            }),
        }
    }

    (secrets, gaps)
}

/// Removes the session token if backups of this `crVersion` ignore it. Otherwise a probe could
/// succeed with keys that fail for backups.
fn remove_ignored_token(mut secret: Value, cr_version: &str) -> Value {
    if ignores_session_token(cr_version)
        && let Some(data) = secret["data"].as_object_mut()
    {
        data.remove("AWS_SESSION_TOKEN");
    }
    secret
}

fn ignores_session_token(cr_version: &str) -> bool {
    // Without a valid `crVersion`, assume a current operator.
    let Ok(cr_version) = Version::parse(cr_version) else {
        return false;
    };

    let operator_version = None;
    match VersionRules::new(operator_version, Some(cr_version)) {
        Ok(rules) => rules.has_quirk(Quirk::IgnoresSessionToken),
        // leeward has no rules for this version, so it cannot rely on the token being used.
        Err(_) => true,
    }
}

fn secret_names(storage: &Storage) -> impl Iterator<Item = &str> {
    let ca = storage.value["s3"]["caBundle"]["name"]
        .as_str()
        .filter(|name| !name.is_empty());
    storage.credentials_secret().into_iter().chain(ca)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn keeps_the_session_token_only_if_backups_use_it() {
        let secret = || json!({"data": {"AWS_ACCESS_KEY_ID": "YQ==", "AWS_SESSION_TOKEN": "dA=="}});
        assert_eq!(remove_ignored_token(secret(), "1.20.0"), secret());
        assert_eq!(
            remove_ignored_token(secret(), "1.19.0"),
            json!({"data": {"AWS_ACCESS_KEY_ID": "YQ=="}})
        );
    }
}
