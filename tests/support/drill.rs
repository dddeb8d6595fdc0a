//! Prepares a fake API server for a drill, and does the work of its controllers.

use serde_json::{Value, json};

use crate::support::kube_api::{FakeKubeApi, pxc_path, responses};

pub(crate) const NAME: &str = "leeward-drill";
pub(crate) const CLUSTERS: &str = "perconaxtradbclusters";
pub(crate) const RESTORES: &str = "perconaxtradbclusterrestores";

/// Creates the objects of the namespace `drills`, with a copy of the Secret `key`.
pub(crate) fn create_namespace(api: &FakeKubeApi, mut key: Value) {
    key["metadata"] = json!({"name": "leeward-drill-key", "namespace": "drills"});
    api.put(key);
    api.put(json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": NAME, "namespace": "drills"}}));

    // The fake has no events of its own.
    let kinds = [
        "ConfigMap",
        "Event",
        "PersistentVolumeClaim",
        "Pod",
        "Secret",
    ];
    let resources =
        kinds.map(|kind| responses::api_resource(&format!("{}s", kind.to_lowercase()), kind));
    api.add_route("/api/v1", responses::resource_list("v1", &resources));
    api.add_route(
        "/api/v1/namespaces/drills/events",
        responses::object_list("v1", "Event", &[]),
    );
}

/// Completes each object of a drill as soon as it exists.
pub(crate) fn play_controllers(api: &FakeKubeApi, verdict: &'static str) {
    api.before_request(move |_, objects| {
        for (resource, state) in [(CLUSTERS, "ready"), (RESTORES, "Succeeded")] {
            if let Some(object) = objects.get_mut(&pxc_path("drills", resource, NAME)) {
                object["status"] = json!({"state": state});
            }
        }

        let pod_path = "/api/v1/namespaces/drills/pods/check";
        let Some(job) = objects.get_mut("/apis/batch/v1/namespaces/drills/jobs/leeward-drill") else {
            objects.remove(pod_path);
            return;
        };
        job["status"] = json!({"conditions": [{"type": "Complete", "status": "True"}]});
        let pod = json!({
            "metadata": {"name": "check", "namespace": "drills", "ownerReferences": [{"uid": job["metadata"]["uid"]}]},
            "status": {"containerStatuses": [{"state": {"terminated": {"exitCode": 0, "message": verdict}}}]},
        });
        objects.insert(pod_path.to_owned(), pod);
    });
}
