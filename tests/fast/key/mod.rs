//! Tests of `leeward key`, which creates, tests and revokes the access keys of S3 storages.

mod create;
mod expiry;
mod partial_revoke;
pub(crate) mod revoke;
