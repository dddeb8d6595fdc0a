//! Extracts the backup settings from the live objects that have any.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::origin::{list_fields, storage_settings, to_settings};
use super::source::Applier;
use crate::model::object::{BACKUP_KIND, PXC_KIND, RESTORE_KIND};

/// The name of the binlog collector's container, which is also the suffix of its Deployment's name.
const COLLECTOR: &str = "pitr";

/// The settings of a live cluster, or a location that another object of the cluster has recorded.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Observation {
    pub(super) namespace: String,
    pub(super) cluster: String,
    /// `None` for a recorded location.
    pub(super) applier: Option<Applier>,
    /// As JSON, which can be ordered.
    settings: String,
}

impl Observation {
    pub(super) fn of_cluster(object: &Value) -> Self {
        let spec = &object["spec"];
        Self {
            namespace: to_text(&object["metadata"]["namespace"]),
            cluster: to_text(&object["metadata"]["name"]),
            applier: Some(Applier::of(object)),
            settings: to_settings(&spec["backup"], &spec["pxc"]["image"]).to_string(),
        }
    }

    /// Returns the settings in a live object of this `kind`.
    pub(super) fn list(kind: &str, object: &Value) -> Vec<Self> {
        let spec = &object["spec"];
        // `location` has the field `s3` or `azure`.
        let record = |cluster: &Value, name: &Value, location: &Value| {
            let kind = if location["azure"].is_object() {
                "azure"
            } else {
                "s3"
            };
            let storage = json!({"type": kind, kind: location[kind]});
            Self {
                namespace: to_text(&object["metadata"]["namespace"]),
                cluster: to_text(cluster),
                applier: None,
                settings: storage_settings(&to_text(name), &storage).to_string(),
            }
        };

        match kind {
            PXC_KIND => vec![Self::of_cluster(object)],
            BACKUP_KIND => vec![record(
                &spec["pxcCluster"],
                &spec["storageName"],
                &object["status"],
            )],
            RESTORE_KIND => [&spec["backupSource"], &spec["pitr"]["backupSource"]]
                .into_iter()
                .filter(|source| source.is_object())
                .map(|source| {
                    record(
                        &spec["pxcCluster"],
                        &source["storageName"],
                        &with_bucket(source),
                    )
                })
                .collect(),
            "Deployment" | "Pod" => {
                let pod = spec.get("template").unwrap_or(object);
                let name = to_text(&object["metadata"]["name"]);
                let cluster = &match name.strip_suffix(&format!("-{COLLECTOR}")) {
                    Some(cluster) => cluster.into(),
                    None => pod["metadata"]["labels"]["app.kubernetes.io/instance"].clone(),
                };
                let location = find_collector_location(&pod["spec"]);
                Vec::from_iter(location.map(|location| record(cluster, &Value::Null, &location)))
            }
            _ => Vec::new(),
        }
    }

    /// Returns whether this is a recorded location, as that of a Backup, and not the cluster itself.
    pub(super) fn is_backup(&self) -> bool {
        self.applier.is_none()
    }

    pub(super) fn cluster_key(&self) -> (String, String) {
        (self.namespace.clone(), self.cluster.clone())
    }

    pub(super) fn parse_settings(&self) -> Value {
        serde_json::from_str(&self.settings).unwrap_or_default()
    }

    pub(super) fn values(&self) -> BTreeSet<String> {
        let fields = list_fields(&self.parse_settings());
        fields.into_iter().map(|(_, value)| value).collect()
    }
}

/// Returns the source of a Restore with a bucket. It may name that only in its `destination`.
fn with_bucket(source: &Value) -> Value {
    let mut source = source.clone();
    let destination = to_text(&source["destination"]);
    if let Some((folder, _name)) = destination
        .strip_prefix("s3://")
        .and_then(|path| path.trim_end_matches('/').rsplit_once('/'))
        && source["s3"]["bucket"].is_null()
        && (source["s3"].is_object() || source["s3"].is_null())
    {
        source["s3"]["bucket"] = folder.into();
    }
    source
}

/// Returns where a pod uploads binlogs, if it is a collector (docs/internals/operator.md 9).
fn find_collector_location(pod_spec: &Value) -> Option<Value> {
    let mut containers = pod_spec["containers"].as_array()?.iter();
    let variables =
        containers.find(|container| container["name"] == COLLECTOR)?["env"].as_array()?;
    let value_of = |name: &str| {
        let mut variables = variables.iter();
        variables
            .find(|variable| variable["name"] == name)?
            .get("value")
    };

    Some(json!({"s3": {
        "bucket": value_of("S3_BUCKET_URL")?,
        "endpointUrl": value_of("ENDPOINT"),
        "region": value_of("DEFAULT_REGION"),
    }}))
}

fn to_text(value: &Value) -> String {
    value.as_str().unwrap_or_default().to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn list_values(kind: &str, object: &Value) -> BTreeSet<String> {
        let observations = Observation::list(kind, object);
        observations.iter().flat_map(Observation::values).collect()
    }

    #[test]
    fn a_restore_shows_the_buckets_of_its_backup_and_its_binlogs() {
        let restore = json!({"spec": {
            "pxcCluster": "db",
            "backupSource": {"destination": "s3://vault/eu/db-1-full"},
            "pitr": {"backupSource": {"s3": {"bucket": "safe/binlogs"}}},
        }});

        let values = list_values(RESTORE_KIND, &restore);

        assert!(values.contains("vault/eu") && values.contains("safe/binlogs"));
    }

    #[test]
    fn only_a_collector_shows_a_bucket_in_its_variables() {
        for (container, expected) in [(COLLECTOR, true), ("app", false)] {
            let variable = json!({"name": "S3_BUCKET_URL", "value": "vault/binlogs"});
            let pod = json!({"spec": {"containers": [{"name": container, "env": [variable]}]}});
            let deployment = json!({"spec": {"template": pod}});

            for (kind, object) in [("Pod", &pod), ("Deployment", &deployment)] {
                let values = list_values(kind, object);
                assert_eq!(values.contains("vault/binlogs"), expected, "{kind}");
            }
        }
    }
}
