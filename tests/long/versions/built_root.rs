//! The kustomize output for the test repository, with accessors for the backup settings of its
//! cluster.

use std::collections::BTreeMap;

use serde_json::Value;

use crate::reference_build::build_root;
use crate::support::repo::TestRepo;
use crate::versions::repository::ROOT;

#[derive(Debug, Clone, PartialEq)]
pub(crate) struct BuiltRoot {
    pub(crate) objects: Vec<Value>,
}

impl BuiltRoot {
    /// Builds the branch `main` with the real kustomize.
    pub(crate) fn from_main(repo: &TestRepo) -> Self {
        Self {
            objects: build_root(repo, "main", ROOT).into_values().collect(),
        }
    }

    pub(crate) fn cluster(&self) -> &Value {
        self.objects
            .iter()
            .find(|object| object["kind"] == "PerconaXtraDBCluster")
            .unwrap()
    }

    /// Returns `spec.backup` of the cluster.
    pub(crate) fn backup(&self) -> &Value {
        &self.cluster()["spec"]["backup"]
    }

    pub(crate) fn backup_mut(&mut self) -> &mut Value {
        let cluster = self
            .objects
            .iter_mut()
            .find(|object| object["kind"] == "PerconaXtraDBCluster")
            .unwrap();
        &mut cluster["spec"]["backup"]
    }

    pub(crate) fn storages(&self) -> BTreeMap<&str, &Value> {
        self.backup()["storages"]
            .as_object()
            .unwrap()
            .iter()
            .map(|(name, value)| (name.as_str(), value))
            .collect()
    }

    pub(crate) fn schedules(&self) -> &[Value] {
        self.backup()["schedule"].as_array().unwrap()
    }

    /// Returns the name of the binlog storage, or `None` if point-in-time recovery is off.
    pub(crate) fn binlog_storage(&self) -> Option<&str> {
        let pitr = &self.backup()["pitr"];
        if pitr["enabled"] == true {
            pitr["storageName"].as_str()
        } else {
            None
        }
    }

    /// Returns all objects by kind and name, with `spec.backup` removed from the cluster.
    pub(crate) fn without_backup_spec(&self) -> BTreeMap<String, Value> {
        let entry = |object: &Value| {
            let mut object = object.clone();
            if object["kind"] == "PerconaXtraDBCluster" {
                object["spec"].as_object_mut().unwrap().remove("backup");
            }

            (
                format!(
                    "{}/{}",
                    text(&object["kind"]),
                    text(&object["metadata"]["name"])
                ),
                object,
            )
        };

        self.objects.iter().map(entry).collect()
    }
}

/// Returns a JSON string, or an empty string for any other value.
pub(crate) fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

/// Returns `ENDPOINT/BUCKET/PREFIX` as the operator joins them, or `None` for a storage that is not
/// S3.
pub(crate) fn destination(storage: &Value) -> Option<String> {
    let s3 = storage.get("s3")?;
    let prefix = s3["prefix"]
        .as_str()
        .map_or_default(|prefix| format!("/{prefix}"));
    Some(format!(
        "{}/{}{prefix}",
        text(&s3["endpointUrl"]),
        text(&s3["bucket"])
    ))
}
