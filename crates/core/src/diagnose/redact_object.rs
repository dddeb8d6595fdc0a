//! Strips secrets from a Kubernetes object so that it can be saved and shared.
//!
//! Only an allowlist of fields is kept, and secrets are masked in every remaining string.

use serde_json::{Map, Value};

use crate::redact::{REDACTED, Redactor};

const MYSQL_CONFIG_PATH: &str = "spec/pxc/configuration";
/// The space-separated field paths to keep for each kind. The entry with an empty kind applies to
/// all objects.
const ALLOWED_PATHS: [(&str, &str); 8] = [
    (
        "",
        "apiVersion kind metadata/name metadata/namespace metadata/uid metadata/creationTimestamp \
         metadata/deletionTimestamp metadata/finalizers metadata/generation metadata/labels metadata/ownerReferences",
    ),
    (
        "PerconaXtraDBCluster",
        "spec/crVersion spec/pause spec/unsafeFlags spec/backup spec/pxc/size spec/pxc/image spec/pxc/configuration status",
    ),
    ("PerconaXtraDBClusterBackup", "spec status"),
    (
        "Job",
        "spec/backoffLimit spec/activeDeadlineSeconds spec/suspend status",
    ),
    ("Pod", "spec/nodeName status"),
    (
        "Event",
        "involvedObject regarding type reason message note count series firstTimestamp lastTimestamp eventTime \
         deprecatedCount deprecatedLastTimestamp",
    ),
    (
        "PersistentVolumeClaim",
        "spec/storageClassName spec/accessModes spec/resources status",
    ),
    ("Lease", "spec"),
];

/// Reduces `object` to the allowed fields and masks the secrets in them.
pub(super) fn redact_object(object: &mut Value) {
    let redactor = Redactor::from_objects([&*object]);
    let mut kept = Value::Object(Map::new());
    let paths = ALLOWED_PATHS
        .iter()
        .filter(|(kind, _)| kind.is_empty() || object["kind"] == *kind);
    for path in paths.flat_map(|(_, paths)| paths.split(' ')) {
        let Some(value) = object.pointer(&format!("/{path}")) else {
            continue;
        };

        // Indexing creates the missing parent objects.
        let mut target = &mut kept;
        for field in path.split('/') {
            target = &mut target[field];
        }

        *target = match value {
            Value::String(text) if path == MYSQL_CONFIG_PATH => binlog_expiry_settings(text).into(),
            _ => value.clone(),
        };
    }

    mask_strings(&mut kept, &redactor);
    *object = kept;
}

/// Keeps the section headers and binlog expiry settings of a MySQL configuration. Other lines may
/// contain secrets.
fn binlog_expiry_settings(configuration: &str) -> String {
    let is_kept = |line: &&str| {
        let line = line.trim_start().replace('-', "_").to_ascii_lowercase();
        line.starts_with('[') || line.contains("expire_logs")
    };
    configuration
        .lines()
        .filter(is_kept)
        .collect::<Vec<_>>()
        .join("\n")
}

/// Recursively masks secrets in strings, removes annotations, and hides the values of all
/// environment variables.
fn mask_strings(value: &mut Value, redactor: &Redactor) {
    match value {
        Value::String(text) => *text = redactor.redact_external_output(text),
        Value::Array(items) => items
            .iter_mut()
            .for_each(|item| mask_strings(item, redactor)),
        Value::Object(fields) => {
            fields.remove("annotations");
            for variable in fields
                .get_mut("env")
                .and_then(Value::as_array_mut)
                .into_iter()
                .flatten()
            {
                if let Some(value) = variable.get_mut("value") {
                    *value = REDACTED.into();
                }
            }

            fields
                .values_mut()
                .for_each(|field| mask_strings(field, redactor));
        }
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn removes_or_masks_every_field_that_may_hold_a_secret() {
        let mut pod = json!({
            "apiVersion": "v1", "kind": "Pod",
            "metadata": {"name": "p", "annotations": {"kubectl.kubernetes.io/last-applied-configuration": "sesame"},
                "managedFields": [{"manager": "sesame"}]},
            "spec": {"nodeName": "n1", "containers": [{"env": [{"name": "X", "value": "sesame"}]}]},
            "status": {"message": "line one\ntoken: sesame-street"},
        });
        redact_object(&mut pod);
        let expected = json!({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "p"}, "spec": {"nodeName": "n1"},
            "status": {"message": "line one\ntoken: ***"}});

        assert_eq!(pod, expected);

        let env = json!([{"name": "ANY", "value": "sesame"}]);
        let mut cluster = json!({
            "apiVersion": "pxc.percona.com/v1", "kind": "PerconaXtraDBCluster", "metadata": {"name": "c"},
            "spec": {"secretsName": "x",
                "pxc": {"configuration": "[mysqld]\nwsrep_sst_auth=x:sesame\nloose-binlog-expire-logs-seconds=5"}, "backup": {"storages": {"a": {
                "annotations": {"x": "sesame"},
                "containerOptions": {"env": env, "args": {"xbcloud": ["--s3-secret-key=sesame12"]}},
                "s3": {"endpointUrl": "https://u:sesame@minio:9000", "credentialsSecret": "keys"}}}}},
        });

        redact_object(&mut cluster);
        assert!(!cluster.to_string().contains("sesame"), "{cluster}");
        let s3 = &cluster["spec"]["backup"]["storages"]["a"]["s3"];
        assert_eq!(
            s3,
            &json!({"endpointUrl": "https://***@minio:9000", "credentialsSecret": "keys"})
        );

        let mut other = json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "m"}, "data": {"a": "b"}});
        redact_object(&mut other);
        assert_eq!(
            other,
            json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "m"}})
        );
    }
}
