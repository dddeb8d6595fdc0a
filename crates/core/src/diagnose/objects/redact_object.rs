//! Strips secrets from a Kubernetes object so that it can be saved and shared.
//!
//! Only an allowlist of fields is kept. In `spec`, only the text of the known fields remains. Messages
//! in `status` and events are masked like a log.

use serde_json::{Map, Value};

use crate::model::object::{BACKUP_KIND, PXC_KIND};
use crate::redact::known_fields::hide_unknown_text;
use crate::redact::{REDACTED, Redactor};

const MYSQL_CONFIG_PATH: &str = "spec/pxc/configuration";
/// The space-separated field paths to keep in every object.
const COMMON_PATHS: &str = "apiVersion kind metadata/name metadata/namespace metadata/uid metadata/creationTimestamp \
    metadata/deletionTimestamp metadata/finalizers metadata/generation metadata/labels metadata/ownerReferences";
/// The labels that a diagnosis reads, and the prefixes of those that the operator and leeward set.
const LABELS: [&str; 8] = [
    "ancestor",
    "backup-name",
    "job-name",
    "type",
    "app.kubernetes.io/",
    "batch.kubernetes.io/",
    "leeward/",
    "percona.com/",
];
/// The further paths to keep for each kind.
const PATHS_BY_KIND: [(&str, &str); 8] = [
    (
        "PerconaXtraDBCluster",
        "spec/crVersion spec/pause spec/unsafeFlags spec/backup spec/pxc/size spec/pxc/image spec/pxc/configuration status",
    ),
    ("PerconaXtraDBClusterBackup", "spec status"),
    (
        "PerconaXtraDBClusterRestore",
        "spec/pxcCluster status/state status/comments status/clusterSize",
    ),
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

/// Reduces `object` to the allowed fields and redacts the secrets in them.
pub(crate) fn redact_object(object: &mut Value) {
    let redactor = Redactor::from_objects([&*object]);
    let mut kept = Value::Object(Map::new());
    let has_free_text = object["kind"] == PXC_KIND || object["kind"] == BACKUP_KIND;
    let paths_of_kind = PATHS_BY_KIND
        .iter()
        .filter(|(kind, _)| object["kind"] == *kind)
        .flat_map(|(_, paths)| paths.split(' '));
    for path in COMMON_PATHS.split(' ').chain(paths_of_kind) {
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
        if has_free_text && path.starts_with("spec") && path != MYSQL_CONFIG_PATH {
            hide_unknown_text(target, &format!("/{path}"));
        }
    }

    remove_other_labels(&mut kept);
    redact_strings(&mut kept, &redactor);
    *object = kept;
}

/// Removes the labels that are not among [`LABELS`].
fn remove_other_labels(object: &mut Value) {
    if let Some(Value::Object(labels)) = object.pointer_mut("/metadata/labels") {
        labels.retain(|key, _| {
            let matches =
                |label: &&str| key == label || (label.ends_with('/') && key.starts_with(label));
            LABELS.iter().any(matches)
        });
    }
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

/// Recursively redacts secrets in strings, removes annotations, and hides the values of all
/// environment variables.
fn redact_strings(value: &mut Value, redactor: &Redactor) {
    match value {
        Value::String(text) => *text = redactor.redact_external_output(text),
        Value::Array(items) => items
            .iter_mut()
            .for_each(|item| redact_strings(item, redactor)),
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
                .for_each(|field| redact_strings(field, redactor));
        }
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_pod_loses_its_annotations_and_containers_and_its_status_is_redacted() {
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
    }

    #[test]
    fn a_cluster_keeps_its_storages_without_their_secrets() {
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
    }

    #[test]
    fn an_unlisted_kind_keeps_only_the_common_fields() {
        let mut config_map = json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "m"}, "data": {"a": "b"}});
        redact_object(&mut config_map);
        assert_eq!(
            config_map,
            json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "m"}})
        );
    }
}
