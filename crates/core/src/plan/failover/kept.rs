//! The target of an incident, read back from the patch of its overlay: one that was typed inline stands nowhere else, and
//! the incident can be rendered again without its flags.

use serde_json::Value;

use super::entry::cluster_part;
use crate::model::cluster::ClusterId;
use crate::model::incident::Incident;
use crate::model::target_entry::{CaEntry, TargetEntry, TargetType};

/// Returns the target that a patch moves backups to; none if it adds no storage of leeward's.
pub fn kept_target(
    patch: &Value,
    incident: &Incident,
    (cluster, has_namesake): (&ClusterId, bool),
) -> Option<TargetEntry> {
    let storage = incident.to.storages.first().unwrap_or(&incident.to.binlogs);
    let added = format!("/spec/backup/storages/{storage}");
    let value = patch.as_array()?.iter().find(|op| op["path"] == added.as_str())?.get("value")?;
    let text = |path: &str| value.pointer(path).and_then(Value::as_str).map(str::to_owned);
    if value["type"] == "filesystem" {
        let claim = value.pointer("/volume/persistentVolumeClaim")?;
        let modes = claim["accessModes"].as_array().into_iter().flatten();
        return Some(TargetEntry {
            r#type: TargetType::Filesystem,
            size: claim.pointer("/resources/requests/storage").and_then(Value::as_str).map(str::to_owned),
            storage_class: claim["storageClassName"].as_str().map(str::to_owned),
            access_modes: Some(modes.filter_map(Value::as_str).map(str::to_owned).collect()),
            ..TargetEntry::default()
        });
    }
    let whole = text("/s3/bucket")?;
    // An entry for one schedule, or for binlogs, has a part of its own behind the cluster's.
    let shared = if *storage == incident.to.target { whole.as_str() } else { whole.rsplit_once('/')?.0 };
    let place = shared.strip_suffix(&cluster_part(cluster, has_namesake))?.strip_suffix('/')?;
    let (bucket, prefix) = place.split_once('/').unwrap_or((place, ""));
    Some(TargetEntry {
        endpoint: text("/s3/endpointUrl"),
        bucket: Some(bucket.to_owned()),
        prefix: Some(prefix.to_owned()),
        region: text("/s3/region"),
        credentials_secret: text("/s3/credentialsSecret"),
        ca: text("/s3/caBundle/name").zip(text("/s3/caBundle/key")).map(|(secret, key)| CaEntry { secret, key }),
        verify_tls: value["verifyTLS"].as_bool(),
        ..TargetEntry::default()
    })
}
