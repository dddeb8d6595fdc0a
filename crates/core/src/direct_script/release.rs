//! The steps of `plan --direct` that differ for a cluster from a Helm release.

use serde_json::{Value, json};

use crate::model::backup_source::BACKUP_POINTER;
use crate::model::cluster::Cluster;
use crate::model::object::Object;
use crate::plan::ClusterPlan;

/// Returns the cluster as the API server has it, so that a patch tests only fields that exist there.
pub(super) fn as_deployed(cluster: &Cluster) -> anyhow::Result<Cluster> {
    let Some(predicted) = cluster.backup_source.predicted_object() else {
        return Ok(cluster.clone());
    };

    let mut object: Object = predicted.clone();
    // The chart writes an empty list as null, which the API server drops.
    if let Some(Value::Object(fields)) = object.value.pointer_mut(BACKUP_POINTER) {
        fields.retain(|_, value| !value.is_null());
    }
    Ok(Cluster::from_partial_object(
        &cluster.id.root,
        &object,
        None,
    )?)
}

/// Adjusts the operations on `pitr`, which the chart reduces to `enabled: false` while
/// point-in-time recovery is off. The result then equals what the chart renders after the merge.
pub(super) fn adjust_pitr(operations: &mut Vec<Value>, plan: &ClusterPlan, current: &Cluster) {
    let Some(predicted) = current.backup_source.predicted_object() else {
        return;
    };
    let pointer = format!("{BACKUP_POINTER}/pitr");
    let was_enabled = predicted.value.pointer(&format!("{pointer}/enabled")) == Some(&json!(true));
    let desired = &plan.desired_spec.value["pitr"];
    let is_enabled = desired["enabled"] == true;
    if was_enabled && is_enabled {
        return;
    }

    operations.retain(|operation| {
        let is_pitr = (operation["path"].as_str()).is_some_and(|path| path.starts_with(&pointer));
        !is_pitr || operation["op"] == "test"
    });
    if was_enabled != is_enabled {
        let value = if is_enabled {
            desired.clone()
        } else {
            json!({"enabled": false})
        };
        operations.push(json!({"op": "replace", "path": pointer, "value": value}));
    }
}
