//! Converts a storage into the context that `backup-patch.yaml.j2` expects.
//!
//! Known fields are passed by name and the others as a list. A field that the template would drop
//! is refused.

use serde_json::{Map, Value, json};

use super::{OperationKind, PatchOperation};
use crate::failure::{Failure, refused};

/// The fields of `s3` that the template writes by name.
const S3_FIELDS: [&str; 5] = [
    "bucket",
    "region",
    "endpointUrl",
    "credentialsSecret",
    "caBundle",
];

/// Returns the operation that adds the storage `value` at `path`.
pub(super) fn add_operation(path: &str, value: &Value) -> Result<PatchOperation, Failure> {
    let path = path.to_owned();
    match value.get("type").and_then(Value::as_str) {
        Some("s3") => Ok(PatchOperation {
            kind: OperationKind::AddS3,
            path,
            value: s3_context(value),
        }),
        Some("filesystem") => volume_context(value).map(|value| PatchOperation {
            kind: OperationKind::AddVolume,
            path,
            value,
        }),
        other => Err(refused(format!(
            "storage of type `{}` is not one leeward adds",
            other.unwrap_or_default()
        ))),
    }
}

fn s3_context(value: &Value) -> Value {
    let s3 = &value["s3"];
    json!({
        "verify_tls": value.get("verifyTLS"),
        "bucket": s3.get("bucket"),
        "region": s3.get("region"),
        "endpoint": s3.get("endpointUrl"),
        "secret": s3.get("credentialsSecret"),
        "ca": s3.get("caBundle"),
        "s3_rest": other_fields(s3.as_object(), &S3_FIELDS),
        "rest": other_fields(value.as_object(), &["type", "verifyTLS", "s3"]),
    })
}

fn volume_context(value: &Value) -> Result<Value, Failure> {
    let claim = value
        .pointer("/volume/persistentVolumeClaim")
        .unwrap_or(&Value::Null);
    let unsupported = other_fields(
        claim.as_object(),
        &["storageClassName", "accessModes", "resources"],
    );

    if let Some(field) = unsupported.first() {
        return Err(refused(format!(
            "field {} of a claim is not one leeward writes",
            field["name"]
        )));
    }

    Ok(json!({
        "storage_class": claim.get("storageClassName"),
        "access_modes": claim.get("accessModes"),
        "size": claim.pointer("/resources/requests/storage"),
        "rest": other_fields(value.as_object(), &["type", "volume"]),
    }))
}

/// Returns the name and value of each field that is not in `known`.
fn other_fields(value: Option<&Map<String, Value>>, known: &[&str]) -> Vec<Value> {
    let fields = value
        .into_iter()
        .flatten()
        .filter(|(name, _)| !known.contains(&name.as_str()));
    fields
        .map(|(name, value)| json!({"name": name, "value": value}))
        .collect()
}
