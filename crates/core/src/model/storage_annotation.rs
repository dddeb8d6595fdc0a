//! The annotations that leeward writes on a storage when it changes its key.

/// Changing this annotation restarts the binlog collector (docs/internals/operator.md 12.18). Its
/// value is the incident id.
pub(crate) const REVISION_ANNOTATION: &str = "leeward/credentials-revision";

/// The storage annotation with the date on which the access key expires.
pub const EXPIRY_ANNOTATION: &str = "leeward/key-expires";
