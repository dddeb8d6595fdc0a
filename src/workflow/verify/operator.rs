//! Reads the operator's schemas, and two things that can block a backup: running restores and the
//! storages' Secrets.

use std::collections::{BTreeMap, BTreeSet};

use leeward_adapters::kubernetes::{KubeClient, ReadDetail};
use leeward_core::model::incident::Stage;
use leeward_core::model::live::{ReadResult, RequestError};
use leeward_core::model::new_key::{NewKey, fingerprint};
use leeward_core::model::object::{PXC_GROUP, RESTORE_KIND};
use leeward_core::model::observed::RestoreObject;
use leeward_core::verify::{ExpectedChange, ObservedSecret, SecretState, UnfinishedRestore};
use serde_json::Value;

use super::reader::PollReader;
use crate::state::files::decode_secret_entry;

const ACCESS_KEY: &str = "AWS_ACCESS_KEY_ID";

/// Reads the schemas of the operator's kinds. Errors are ignored, because leeward can fall back to
/// its embedded schemas.
pub(super) fn read_schemas(client: &KubeClient) -> BTreeMap<String, Value> {
    let documents = client.openapi_documents(&[format!("{PXC_GROUP}/v1")]);
    documents
        .into_iter()
        .filter_map(|(version, document)| Some((version, document.ok()?)))
        .collect()
}

/// Returns the name and the state of each unfinished restore of a cluster.
pub(super) fn read_unfinished_restores(
    reader: &mut PollReader<'_>,
    cluster_name: &str,
) -> Result<Vec<UnfinishedRestore>, RequestError> {
    let mut unfinished = Vec::new();

    for object in reader.list_custom_resources(RESTORE_KIND)? {
        let restore = RestoreObject::from_value(&object);
        if restore.cluster == cluster_name && !restore.is_finished() {
            unfinished.push(UnfinishedRestore {
                name: restore.meta.name,
                state: restore.state,
            });
        }
    }

    Ok(unfinished)
}

/// Returns the state of each Secret that the new storages use. If `detail` is `None`, none of them
/// is read.
pub(super) fn read_secrets(
    reader: &mut PollReader<'_>,
    change: &ExpectedChange<'_>,
    detail: Option<ReadDetail>,
) -> Vec<ObservedSecret> {
    let mut secrets = Vec::new();
    // Require the incident's new key only in stage `protect`. Once the collector runs again, people
    // may replace the key as they like.
    let new_key = change
        .incident
        .cause
        .new_key
        .as_ref()
        .filter(|_| change.stage == Stage::Protect);

    for (name, required_keys) in change.required_secrets() {
        let state = match detail {
            Some(detail) => read_secret(reader, name, &required_keys, new_key, detail),
            None => SecretState::NotChecked,
        };
        secrets.push(ObservedSecret {
            name: format!("{}/{name}", reader.namespace),
            required_keys: required_keys.into_iter().map(str::to_owned).collect(),
            state,
        });
    }

    secrets
}

fn read_secret(
    reader: &mut PollReader<'_>,
    name: &str,
    required_keys: &BTreeSet<&str>,
    new_key: Option<&NewKey>,
    detail: ReadDetail,
) -> SecretState {
    let id = reader.object_id("", "Secret", name);
    reader.load([id.clone()], detail);

    match &reader.cache.objects[&id] {
        ReadResult::Absent(_) => SecretState::Absent,
        ReadResult::Unread(error) => SecretState::Unread(error.clone()),
        ReadResult::Found(_) if detail == ReadDetail::MetadataOnly => SecretState::Exists,
        ReadResult::Found(secret) => {
            let is_missing = |key: &&str| secret["data"][*key].as_str().is_none_or(str::is_empty);
            let missing: Vec<String> = required_keys
                .iter()
                .copied()
                .filter(is_missing)
                .map(str::to_owned)
                .collect();
            let lacks_key = |key: &NewKey| {
                let access_key = decode_secret_entry(secret, ACCESS_KEY).unwrap_or_default();
                required_keys.contains(ACCESS_KEY) && fingerprint(&access_key) != key.fingerprint
            };
            if new_key.is_some_and(lacks_key) {
                SecretState::AwaitsNewKey
            } else if missing.is_empty() {
                SecretState::Complete
            } else {
                SecretState::MissingKeys(missing)
            }
        }
    }
}
