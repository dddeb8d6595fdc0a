//! Marks the objects of a site as Flux does when it applies a commit.

use jiff::Timestamp;
use leeward_core::model::yaml;
use serde_json::{Value, json};

use crate::support::advance::site::Site;
use crate::support::repo::TestRepo;

pub(super) fn record_reconciliation(site: &Site, repo: &TestRepo, now: Timestamp) {
    let release = site.api.objects("helmreleases").pop();
    let mut applied = release.unwrap_or_else(|| site.cluster());
    applied["metadata"]["managedFields"] = json!([{
        "manager": "kustomize-controller",
        "operation": "Apply",
        "apiVersion": applied["apiVersion"],
        "fieldsType": "FieldsV1",
        "fieldsV1": {"f:spec": field_set(&applied["spec"])},
    }]);
    applied["metadata"]["labels"] = json!({
        "kustomize.toolkit.fluxcd.io/name": "shop",
        "kustomize.toolkit.fluxcd.io/namespace": "flux-system",
    });
    site.api.put(applied);

    let revision = format!("main@sha1:{}", repo.rev_parse("main"));
    let manifests = repo.read(&format!("flux/{}.yaml", site.name));
    for mut object in yaml::parse_documents(&manifests).unwrap() {
        object["metadata"]["generation"] = 1.into();
        object["status"] = json!({
            "observedGeneration": 1,
            "conditions": [{"type": "Ready", "status": "True", "lastTransitionTime": now}],
            "artifact": {"revision": revision},
            "lastAppliedRevision": revision,
        });
        site.api.put(object);
    }
}

/// Returns all fields of `value` in the format `FieldsV1`.
fn field_set(value: &Value) -> Value {
    let fields = value.as_object().into_iter().flatten();
    let children = fields.map(|(name, child)| (format!("f:{name}"), field_set(child)));
    let itself = value.is_object().then(|| (".".to_owned(), json!({})));
    children.chain(itself).collect()
}
