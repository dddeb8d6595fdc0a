//! The settings of a storage probe: its location, its keys and its test object.

use std::net::SocketAddr;

use leeward_core::failure::{Failure, external};

use super::credentials::S3Credentials;
use super::location::S3Location;

/// The settings for probing one location.
#[derive(Debug, Clone)]
pub struct StorageProbe {
    pub location: S3Location,
    /// The credentials, or the reason why there are none. Permissions are only tested with
    /// credentials.
    pub keys: Result<S3Credentials, String>,
    /// The name of a test object to write, read and delete under the prefix. With `None`, nothing
    /// is written.
    pub test_object: Option<String>,
    /// Whether the location is a candidate for a new storage. Adds `ListObjects` (v1) and a
    /// multipart upload.
    pub is_new_target: bool,
    /// The address to connect to in place of the one that the host name resolves to.
    pub address: Option<SocketAddr>,
}

/// Returns a random name for [`StorageProbe::test_object`].
pub fn test_object_name() -> Result<String, Failure> {
    let random = getrandom::u64()
        .map_err(|error| external(format!("no random name for the test object: {error}")))?;
    Ok(format!("leeward-probe-{random:016x}"))
}
