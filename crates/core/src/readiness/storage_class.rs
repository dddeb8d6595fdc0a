//! Checks that a site has the `StorageClass` for a buffer of volumes.

use serde_json::Value;

use super::{CheckKind, CheckResult};
use crate::model::backup::Storage;
use crate::model::evidence::Trust;

const DEFAULT_ANNOTATIONS: [&str; 2] = [
    "storageclass.kubernetes.io/is-default-class",
    "storageclass.beta.kubernetes.io/is-default-class",
];

/// Looks for the class of `storage` among all `classes` of its site.
pub fn check_storage_class(storage: &Storage, classes: &[Value]) -> CheckResult {
    let check = CheckKind::Objects;
    let claim = &storage.value["volume"]["persistentVolumeClaim"];
    let name = claim["storageClassName"].as_str();
    let subject = match name {
        Some("") => {
            return check.trusted(
                Trust::Unsupported,
                "the claims need volumes that were created by hand",
            );
        }
        Some(name) => format!("StorageClass `{name}`"),
        None => "a default StorageClass".to_owned(),
    };

    if find_storage_class(name, classes).is_some() {
        return check.ready(format!("the site has {subject}"));
    }
    check
        .not_ready("storage-class-missing", format!("the site lacks {subject}"))
        .hint("create it, or edit leeward.yaml: set the buffer's `storageClass`, or remove the buffer")
}

/// Returns the class that a claim with this `storageClassName` gets. Of several defaults, Kubernetes
/// uses the newest.
pub(crate) fn find_storage_class<'a>(
    name: Option<&str>,
    classes: &'a [Value],
) -> Option<&'a Value> {
    match name {
        Some(name) => classes
            .iter()
            .find(|class| class["metadata"]["name"] == name),
        None => classes
            .iter()
            .filter(|class| is_default(class))
            .max_by_key(|class| class["metadata"]["creationTimestamp"].as_str()),
    }
}

fn is_default(class: &Value) -> bool {
    let annotations = &class["metadata"]["annotations"];
    DEFAULT_ANNOTATIONS
        .iter()
        .any(|name| annotations[name] == "true")
}
