//! The fields of Kubernetes objects that hold backup settings, whose values may come from a Secret.

use std::sync::LazyLock;

use crate::model::storage_field::{Content, StorageField};

/// The fields that name or locate a storage. Their values are hidden unless Git shows their origin.
pub(crate) static ADDRESS_FIELDS: LazyLock<Vec<&str>> = LazyLock::new(|| {
    let mut fields = StorageField::names_with(&[Content::Address]);
    // The status of a Backup repeats the bucket and the prefix there.
    fields.push("destination");
    fields
});

/// Returns whether `name` is an address, or another setting that Git can take from a Secret.
pub(super) fn is_setting_field(name: &str) -> bool {
    let has_text = |field: &StorageField| field.content != Content::Other;
    ADDRESS_FIELDS.contains(&name)
        || StorageField::find(name).is_some_and(has_text)
        || matches!(name, "schedule" | "storageClassName")
}
