//! The fields that describe a storage in the operator's CRD. The guards and the redaction derive
//! their lists from this table.
//!
//! A field that the table lacks is treated with caution: a failover warns if it drops the field, and
//! text that only the live cluster has there is hidden.

use self::Content::{Address, Other, PlainText, SecretReference};
use self::Purpose::{Location, ServerOption};

/// A field of a storage, or of its block `s3` or `azure`.
pub(crate) struct StorageField {
    pub(crate) name: &'static str,
    pub(crate) purpose: Purpose,
    pub(crate) content: Content,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Purpose {
    /// The field locates the storage or its key, so every target replaces it.
    Location,
    /// The field adapts the clients to one server, so a target may lack it.
    ServerOption,
}

/// The kind of value in a field. It decides when leeward shows the live value.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Content {
    /// A name or an address. It is hidden if it may come from a Secret.
    Address,
    /// Text that is shown unless Git has a reference to a Secret there.
    PlainText,
    /// The name of a Secret and one of its keys.
    SecretReference,
    /// A boolean, a number, or a field with rules of its own.
    Other,
}

const STORAGE_FIELDS: &[StorageField] = &[
    field("type", Location, Other),
    field("volume", Location, Other),
    field("bucket", Location, Address),
    field("container", Location, Address),
    field("prefix", Location, Address),
    field("region", Location, Address),
    field("endpointUrl", Location, Address),
    field("credentialsSecret", Location, Address),
    field("verifyTLS", ServerOption, Other),
    field("caBundle", ServerOption, SecretReference),
    field("forcePathStyle", ServerOption, Other),
    field("checksumAlgorithm", ServerOption, PlainText),
    field("skipBucketExistsCheck", ServerOption, Other),
    field("blockSize", ServerOption, Other),
    field("concurrency", ServerOption, Other),
    field("storageClass", ServerOption, PlainText),
];

const fn field(name: &'static str, purpose: Purpose, content: Content) -> StorageField {
    StorageField {
        name,
        purpose,
        content,
    }
}

impl StorageField {
    pub(crate) fn find(name: &str) -> Option<&'static Self> {
        STORAGE_FIELDS.iter().find(|field| field.name == name)
    }

    /// Returns the names of the fields that have one of `contents`.
    pub(crate) fn names_with(contents: &[Content]) -> Vec<&'static str> {
        let fields = STORAGE_FIELDS.iter();
        fields
            .filter(|field| contents.contains(&field.content))
            .map(|field| field.name)
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::setting::Setting;

    #[test]
    fn has_every_field_of_a_storage_that_a_repair_can_change() {
        for setting in Setting::all().filter(|setting| !setting.is_of_collector()) {
            assert!(StorageField::find(setting.key()).is_some(), "{setting:?}");
        }
    }
}
