//! Checks that a site has the `StorageClass` for a buffer of volumes.

use serde_json::Value;

use super::{CheckKind, CheckResult};
use crate::model::backup::Storage;

const DEFAULT_ANNOTATIONS: [&str; 2] = [
    "storageclass.kubernetes.io/is-default-class",
    "storageclass.beta.kubernetes.io/is-default-class",
];

/// Looks for the class of `storage` among all `classes` of its site.
pub fn check_storage_class(storage: &Storage, classes: &[Value]) -> CheckResult {
    let check = CheckKind::Objects;
    let claim = &storage.value["volume"]["persistentVolumeClaim"];
    let (subject, exists) = match claim["storageClassName"].as_str() {
        Some("") => return check.not_checked("the claims need volumes that were created by hand"),
        Some(name) => (
            format!("StorageClass `{name}`"),
            classes
                .iter()
                .any(|class| class["metadata"]["name"] == name),
        ),
        None => (
            "a default StorageClass".to_owned(),
            classes.iter().any(is_default),
        ),
    };

    if exists {
        return check.ready(format!("the site has {subject}"));
    }
    check
        .not_ready("storage-class-missing", format!("the site lacks {subject}"))
        .hint("create it, or set `storageClass` of the target in leeward.yaml")
}

fn is_default(class: &Value) -> bool {
    let annotations = &class["metadata"]["annotations"];
    DEFAULT_ANNOTATIONS
        .iter()
        .any(|name| annotations[name] == "true")
}
