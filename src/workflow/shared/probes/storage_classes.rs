//! Reads the `StorageClasses` of a site, which stand in for a probe of a target with volumes.

use leeward_adapters::kubernetes::{KubeClient, ListRequest, ListResult};

pub(crate) fn list_storage_classes(client: &KubeClient) -> ListResult {
    client.list(&ListRequest {
        group: "storage.k8s.io".to_owned(),
        version: "v1".to_owned(),
        kind: "StorageClass".to_owned(),
        ..ListRequest::default()
    })
}
