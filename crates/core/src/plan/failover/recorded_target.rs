//! Reconstructs an incident's target from the patch in its overlay.
//!
//! A target that was given with flags is recorded nowhere else. This lets the user propose the
//! incident again without repeating the flags.

use serde_json::Value;

use super::entry::cluster_folder;
use crate::model::cluster::ClusterId;
use crate::model::incident::Incident;
use crate::model::location_template::{has_variable, segments};
use crate::model::target_entry::{CaEntry, TargetEntry, TargetType};

/// Returns the target that a JSON patch moves backups to, or `None` if the patch adds no storage in
/// leeward's layout.
pub fn target_from_patch(
    patch: &Value,
    incident: &Incident,
    cluster: &ClusterId,
    has_name_clash: bool,
) -> Option<TargetEntry> {
    // Every new storage has the target's settings. If no schedule moved, only the binlogs have one.
    let storage = incident
        .destination
        .storages
        .first()
        .unwrap_or(&incident.destination.binlog_storage);
    let pointer = format!("/spec/backup/storages/{storage}");
    let value = patch
        .as_array()?
        .iter()
        .find(|operation| operation["path"] == pointer.as_str())?
        .get("value")?;
    let string_at = |path: &str| {
        value
            .pointer(path)
            .and_then(Value::as_str)
            .map(str::to_owned)
    };

    if value["type"] == "filesystem" {
        let claim = value.pointer("/volume/persistentVolumeClaim")?;
        let modes = claim["accessModes"].as_array().into_iter().flatten();
        return Some(TargetEntry {
            r#type: TargetType::Filesystem,
            size: claim
                .pointer("/resources/requests/storage")
                .and_then(Value::as_str)
                .map(str::to_owned),
            storage_class: claim["storageClassName"].as_str().map(str::to_owned),
            access_modes: Some(modes.filter_map(Value::as_str).map(str::to_owned).collect()),
            ..TargetEntry::default()
        });
    }

    // The path is `BUCKET/PREFIX/CLUSTER_FOLDER[/SITE_FOLDER][/SUBFOLDER]`. Keep `BUCKET/PREFIX`.
    // The storage that is named like the target has no subfolder. Those for a single schedule or
    // for binlogs have one.
    let storage_path = string_at("/s3/bucket")?;
    let cluster_path = if *storage == incident.destination.target {
        storage_path.as_str()
    } else {
        let (parent, _subfolder) = storage_path.rsplit_once('/')?;
        parent
    };
    let cluster_path = segments(cluster_path)
        .take_while(|part| !has_variable(part))
        .collect::<Vec<_>>()
        .join("/");
    let target_path = cluster_path
        .strip_suffix(&cluster_folder(cluster, has_name_clash))?
        .strip_suffix('/')?;
    let (bucket, prefix) = target_path.split_once('/').unwrap_or((target_path, ""));

    Some(TargetEntry {
        endpoint: string_at("/s3/endpointUrl"),
        bucket: Some(bucket.to_owned()),
        prefix: Some(prefix.to_owned()),
        region: string_at("/s3/region"),
        credentials_secret: string_at("/s3/credentialsSecret"),
        ca: string_at("/s3/caBundle/name")
            .zip(string_at("/s3/caBundle/key"))
            .map(|(secret, key)| CaEntry { secret, key }),
        verify_tls: value["verifyTLS"].as_bool(),
        ..TargetEntry::default()
    })
}
