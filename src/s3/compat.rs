//! Keeps programs compiling that use the storage functions of an earlier release. Unlike the `_via`
//! functions that they call, these share no port forwards between calls.

use std::time::Duration;

use jiff::Timestamp;
use secrecy::SecretString;

use super::{
    Bucket, MinioAdmin, PermissionReport, S3Credentials, S3Location, StorageProbe,
    is_access_key_rejected_via, probe_via, test_permissions_via,
};
use crate::failure::Failure;
use crate::kubernetes::PortForwards;
use crate::model::live::RequestError;
use crate::model::probe::ProbeLog;

impl Bucket {
    /// Prepares the requests without sending one to the storage. `now` is the time of this call.
    ///
    /// # Errors
    /// Fails if the location or the credentials are invalid, if the CA bundle is missing, or if there
    /// is no route to the storage.
    pub fn open(
        location: &S3Location,
        credentials: &S3Credentials,
        timeout: Duration,
        now: Timestamp,
    ) -> Result<Self, RequestError> {
        Self::open_via(
            &PortForwards::default(),
            location,
            credentials,
            timeout,
            now,
        )
    }
}

impl<'a> MinioAdmin<'a> {
    /// Checks that the server of `location` is MinIO and returns a client for it.
    ///
    /// # Errors
    /// Fails if the server is not MinIO, is not ready, or does not respond.
    pub fn connect(
        location: &'a S3Location,
        admin_credentials: &'a S3Credentials,
        timeout: Duration,
        now: Timestamp,
    ) -> Result<Self, RequestError> {
        Self::connect_via(
            &PortForwards::default(),
            location,
            admin_credentials,
            timeout,
            now,
        )
    }
}

/// Probes all locations in parallel and returns one log for each, within `timeout`.
///
/// # Errors
/// An entry is an error only if no request could be made, for example because the CA bundle is
/// invalid.
pub fn probe(
    requests: &[StorageProbe],
    timeout: Duration,
    now: Timestamp,
) -> Vec<Result<ProbeLog, Failure>> {
    probe_via(&PortForwards::default(), requests, timeout, now)
}

/// Tests `credentials` at every location, using a test object called `object_name`.
///
/// # Errors
/// Fails if a location or the credentials cannot be used to build a request.
pub fn test_permissions(
    locations: &[S3Location],
    credentials: &S3Credentials,
    object_name: &str,
    timeout: Duration,
    now: Timestamp,
) -> Result<Vec<PermissionReport>, Failure> {
    let forwards = PortForwards::default();
    test_permissions_via(&forwards, locations, credentials, object_name, timeout, now)
}

/// Returns whether the server rejects an access key. The secret key is not needed.
///
/// The request is signed with a wrong secret. The server only complains about the signature if the
/// key is active.
///
/// # Errors
/// Fails if the response is missing or inconclusive.
pub fn is_access_key_rejected(
    location: &S3Location,
    access_key: &SecretString,
    timeout: Duration,
    now: Timestamp,
) -> Result<bool, RequestError> {
    is_access_key_rejected_via(&PortForwards::default(), location, access_key, timeout, now)
}
