//! Applies a cluster with the labels, field ownership and status that Flux would leave.

use serde_json::{Value, json};

use super::api_server::{ApiServer, CLUSTER};
use super::text_at;

/// Applies `cluster`, which is the build of `commit`, and marks Flux's own objects as ready.
pub(super) fn reconcile(api: &mut ApiServer, mut cluster: Value, commit: &str) {
    let revision = format!("main@sha1:{commit}");
    let conditions = json!([{"type": "Ready", "status": "True", "lastTransitionTime": api.now}]);
    let inventory_id = format!(
        "{}_{}_pxc.percona.com_{CLUSTER}",
        text_at(&cluster, "/metadata/namespace"),
        text_at(&cluster, "/metadata/name"),
    );

    for mut source in api.list("GitRepository") {
        source["status"] = json!({"conditions": conditions, "artifact": {"revision": revision}});
        api.put(source);
    }

    for mut kustomization in api.list("Kustomization") {
        cluster["metadata"]["labels"] = json!({
            "kustomize.toolkit.fluxcd.io/name": kustomization["metadata"]["name"],
            "kustomize.toolkit.fluxcd.io/namespace": kustomization["metadata"]["namespace"],
        });
        kustomization["status"] = json!({
            "conditions": conditions,
            "lastAppliedRevision": revision,
            "inventory": {"entries": [{"id": inventory_id, "v": "v1"}]},
        });
        api.put(kustomization);
    }

    cluster["metadata"]["managedFields"] = json!([{
        "manager": "kustomize-controller",
        "operation": "Apply",
        "apiVersion": cluster["apiVersion"],
        "fieldsType": "FieldsV1",
        "fieldsV1": {"f:spec": field_set(&cluster["spec"])},
    }]);
    api.put(cluster);
}

/// Returns all fields of `value` in the format `FieldsV1`. A list counts as one field, and the key
/// `.` stands for a map itself.
fn field_set(value: &Value) -> Value {
    let Some(fields) = value.as_object() else {
        return json!({});
    };

    let mut set = json!({".": {}});
    for (name, child) in fields {
        set[format!("f:{name}")] = field_set(child);
    }
    set
}
