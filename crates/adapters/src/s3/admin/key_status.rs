//! Tests whether an access key still works, for example after it was disabled. This uses the plain
//! S3 API and needs no admin credentials.

use std::time::{Duration, Instant};

use jiff::Timestamp;
use leeward_core::model::live::{ErrorReason, RequestError};
use reqwest::Method;
use secrecy::SecretString;

use super::api::{new_client, require_response, setup_error};
use crate::kubernetes::PortForwards;
use crate::s3::request::{RequestSigner, S3Request};
use crate::s3::request_kind::RequestKind;
use crate::s3::runtime::block_on;
use crate::s3::send::send;
use crate::s3::{S3Credentials, S3Location};

/// Returns whether the server rejects an access key. The secret key is not needed.
///
/// The request is signed with a wrong secret. The server only complains about the signature if the
/// key is active.
///
/// # Errors
/// Fails if the response is missing or inconclusive.
pub fn is_access_key_rejected(
    forwards: &PortForwards,
    location: &S3Location,
    access_key: &SecretString,
    timeout: Duration,
    now: Timestamp,
) -> Result<bool, RequestError> {
    let credentials = S3Credentials {
        access_key: access_key.clone(),
        secret_key: SecretString::from("no-secret-key"),
        token: None,
        origin: String::new(),
        is_from_environment: false,
    };

    let client = new_client(forwards, location, timeout)?;
    let signer = RequestSigner::new(location, Some(&credentials), now).map_err(setup_error)?;
    let request = signer.sign(S3Request::unsigned(
        RequestKind::Admin,
        Method::GET,
        signer.server_url.clone(),
    ));
    let exchange =
        block_on(send(&client, request, Instant::now() + timeout)).map_err(setup_error)?;

    let response = require_response(location, &client, exchange)?;
    match response.code.as_deref().unwrap_or_default() {
        "InvalidAccessKeyId" => Ok(true),
        "SignatureDoesNotMatch" => Ok(false),
        code => Err(RequestError::new(
            ErrorReason::CannotTell,
            format!("the storage does not say if it takes the old key ({code})"),
        )),
    }
}
